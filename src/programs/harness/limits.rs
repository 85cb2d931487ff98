//! The limits on the memory and the CPU time of each node.

use std::time::Duration;

/// A step of a node that is starting may compute `BOOT_FACTOR` times as long as any other.
const BOOT_FACTOR: u32 = 12;

/// What one node may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The resident bytes that a node may use.
    pub memory_max: u64,
    /// The CPU time that a node may take without waiting, once it has started.
    pub cpu_max: Duration,
}

/// The defaults of the command line.
impl Default for Limits {
    fn default() -> Limits {
        Limits { memory_max: 1 << 30, cpu_max: Duration::from_secs(5) }
    }
}

impl Limits {
    /// The limits of a file, which has `cpu_max` only if that is not the default.
    pub fn stored(memory_max: u64, cpu_max: Option<Duration>) -> Limits {
        Limits { memory_max, cpu_max: cpu_max.unwrap_or(Limits::default().cpu_max) }
    }

    /// Refuses a limit on CPU time that is too short for the watchdog of a node.
    pub fn validated(self) -> Result<Limits, String> {
        if self.cpu_max < Duration::from_millis(100) {
            return Err("`--cpu-limit`: the least limit is 0.1s".to_owned());
        }
        Ok(self)
    }

    /// The limit on CPU time as a file stores it: `None` for the default.
    pub fn stored_cpu_max(self) -> Option<Duration> {
        Some(self.cpu_max).filter(|limit| *limit != Limits::default().cpu_max)
    }

    /// The CPU time that the next step of a node may take, if it `is_starting` or not.
    pub fn of_step(self, is_starting: bool) -> Duration {
        let factor = if is_starting { BOOT_FACTOR } else { 1 };
        // The watchdog adds to this time, which may come from a file.
        self.cpu_max.min(Duration::from_secs(u32::MAX.into())) * factor
    }
}
