//! The entries of an action's choices that are not the protocol's: how many unsynced saves survive
//! a power loss, and which named faults happen.
//!
//! [`Action`](super::Action) can't get further fields. So each of these is a pair of entries: an
//! escape value, which `choose` never returns, and a payload.

use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{Choice, Chooser};

const ESCAPE: u32 = u32::MAX;

/// The payload of a named fault has this bit, the fault's index in bits 16 to 23, and the ordinal
/// of its opportunity below. Any other payload is a number of surviving saves.
const FAULT: u32 = 1 << 31;

/// The choices of an action, taken apart.
#[derive(Default)]
#[doc(hidden)]
pub struct Choices {
    /// The values that `choose` returned.
    pub own: Vec<u32>,
    pub faults: Vec<FaultPoint>,
    pub survivors: u32,
}

impl Choices {
    pub fn of(entries: &[u32]) -> Choices {
        let (mut choices, mut rest) = (Choices::default(), entries);
        loop {
            rest = match *rest {
                [] => return choices,
                [ESCAPE, payload @ (FAULT..), ref later @ ..] => {
                    let (fault, ordinal) = ((payload >> 16) as u8, payload as u16);
                    choices.faults.push(FaultPoint { fault, ordinal });
                    later
                }
                [ESCAPE, survivors, ref later @ ..] => {
                    choices.survivors = survivors;
                    later
                }
                [value, ref later @ ..] => {
                    choices.own.push(value);
                    later
                }
            };
        }
    }

    /// The entries of an action.
    pub fn entries(self) -> Vec<u32> {
        let mut entries = self.own;
        entries.extend(self.faults.into_iter().flat_map(fault_entries));
        with_survivors(entries, self.survivors)
    }
}

fn fault_entries(FaultPoint { fault, ordinal }: FaultPoint) -> [u32; 2] {
    [ESCAPE, FAULT | u32::from(fault) << 16 | u32::from(ordinal)]
}

/// Whether the choices of an action have a named fault.
#[inline]
pub(crate) fn has_fault(entries: &[u32]) -> bool {
    entries.windows(2).any(|pair| pair[0] == ESCAPE && pair[1] >= FAULT)
}

/// Records a named fault after the choices of its step.
#[doc(hidden)]
pub fn record_fault(chooser: &mut Chooser, point: FaultPoint) {
    chooser.choices.extend(fault_entries(point).map(|taken| Choice { taken, of: 1 }));
}

/// The choices of a step that ends in a power loss, which so many unsynced saves survive.
#[doc(hidden)]
pub fn with_survivors(mut entries: Vec<u32>, survivors: u32) -> Vec<u32> {
    if survivors > 0 {
        entries.extend([ESCAPE, survivors]);
    }
    entries
}

/// The list of choices after `taken` in lexicographic order; `None` after the last list.
///
/// `arities` has the number of values of each choice. The result ends at the choice that changed,
/// because later choices may depend on it. They then take their first value.
pub(crate) fn next_choices(taken: &[u32], arities: &[u32]) -> Option<Vec<u32>> {
    let last = (0..taken.len()).rev().find(|n| taken[*n] + 1 < arities[*n])?;
    let mut next = taken[..=last].to_vec();
    next[last] += 1;
    Some(next)
}
