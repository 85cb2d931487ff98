//! A livelock in which numbers grow, as a check reports it.

use std::fmt;

use serde::Serialize;

use crate::world::Growth;

/// A fair run without further faults that misses a goal, while its states repeat except for numbers
/// that grow. That is no proof of a violation, because such a number may still reach a bound.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SuspectedLivelock {
    /// The name of the liveness property.
    pub property: &'static str,
    /// How often the cycle was repeated, and the numbers that have grown.
    #[serde(flatten)]
    pub growth: Growth,
    /// The start, the stem and one repetition of the cycle, as a trace file spells them.
    pub trace: Vec<String>,
    /// The number of steps before the cycle.
    pub cycle: usize,
    /// The steps in the protocol's words.
    #[serde(skip)]
    pub(super) lines: Vec<String>,
}

impl fmt::Display for SuspectedLivelock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.growth.suspicion(self.property))?;
        self.lines.iter().try_for_each(|line| write!(f, "\n{line}"))
    }
}
