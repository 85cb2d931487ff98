//! Times as people read them: in the units in which a scenario states its timers and delays.

use crate::world::system::Instance;

/// Formats ticks as units of time, with as many decimals as tell two ticks apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct TimeFormat {
    /// The number of ticks in a unit.
    scale: u32,
}

impl Default for TimeFormat {
    fn default() -> Self {
        TimeFormat { scale: 1 }
    }
}

impl TimeFormat {
    /// The format of a world's times.
    pub fn of(instance: &Instance) -> TimeFormat {
        TimeFormat { scale: instance.scale() }
    }

    /// The number of ticks in a unit.
    pub fn scale(self) -> u32 {
        self.scale
    }

    /// A time or a duration in units, rounded down.
    pub fn units(self, ticks: u64) -> String {
        let scale = u64::from(self.scale);
        if scale == 1 {
            return ticks.to_string();
        }
        let decimals = (scale - 1).ilog10() + 1;
        let fraction = ticks % scale * 10_u64.pow(decimals) / scale;
        format!("{}.{fraction:0width$}", ticks / scale, width = decimals as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_as_many_decimals_as_its_scale_needs() {
        let shown = [(1, 27), (100, 2_807), (100, 500), (10, 3), (4, 7), (3, 2), (101, 1)]
            .map(|(scale, ticks)| TimeFormat { scale }.units(ticks));
        assert_eq!(shown, ["27", "28.07", "5.00", "0.3", "1.7", "0.6", "0.009"]);
    }
}
