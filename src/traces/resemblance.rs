//! How much of a saved trace is left in its adaptation.
//!
//! Only steps with a message, a timer or a call count. Every protocol has the others: crashes,
//! partitions and the passing of time.

use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;

use super::saved::{Frame, Name, Outline};

/// An adaptation says little about its trace if it keeps fewer than one in `KEPT_ONE_IN` steps.
const KEPT_ONE_IN: usize = 3;

/// How many of a saved trace's messages, timers and calls an adaptation keeps.
#[derive(Clone, Copy, Debug, Default)]
pub struct Kept {
    kept: usize,
    saved: usize,
}

impl Kept {
    /// Counts a saved step.
    pub(super) fn count(&mut self, step: &str, is_kept: bool) {
        if Outline::parse(step).is_some() {
            self.saved += 1;
            self.kept += usize::from(is_kept);
        }
    }

    /// Whether so little is left that a run without a violation says nothing about the trace.
    pub fn is_little(self) -> bool {
        self.kept * KEPT_ONE_IN < self.saved
    }
}

impl fmt::Display for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Kept { kept, saved } = self;
        write!(
            f,
            "this scenario can replay only {kept} of the trace's {saved} calls, messages and timers"
        )
    }
}

/// Compares the share of a saved trace's names that its adaptation has with one half. The share is
/// the lesser of two: that of the operations, and that of the messages and timers.
pub(super) fn shared_names_to_half(saved: &[String], adapted: &[String]) -> Ordering {
    let compared = |of_calls| {
        let saved = names(saved, of_calls);
        let shared = saved.intersection(&names(adapted, of_calls)).count();
        if saved.is_empty() { Ordering::Greater } else { (2 * shared).cmp(&saved.len()) }
    };
    compared(true).min(compared(false))
}

/// The names in the calls of a trace, or in its other steps. `None` stands for unnamed values.
fn names(trace: &[String], of_calls: bool) -> HashSet<Option<Name>> {
    let outlines = trace.iter().filter_map(|step| Outline::parse(step));
    let wanted = outlines.filter(|step| matches!(step.frame, Frame::Call(_)) == of_calls);
    wanted.map(|step| step.name).collect()
}
