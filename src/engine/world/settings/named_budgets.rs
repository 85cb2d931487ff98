//! The budgets of named faults.

use crate::protocol::Layers;
use crate::protocol::named_fault::NAMED_FAULTS_MAX;

use super::faults::Faults;

/// What is left of the budgets of the named faults, by their indices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct NamedBudgets([u8; NAMED_FAULTS_MAX]);

impl NamedBudgets {
    /// The budgets at the start of a run.
    pub fn of(layers: &Layers) -> NamedBudgets {
        let mut budgets = NamedBudgets::default();
        for (left, (_, budget)) in budgets.0.iter_mut().zip(&layers.faults) {
            *left = *budget;
        }
        budgets
    }

    pub fn is_empty(self) -> bool {
        self == NamedBudgets::default()
    }

    pub fn left(self, fault: u8) -> u8 {
        self.0.get(usize::from(fault)).copied().unwrap_or(0)
    }

    /// The budgets after these faults, if they suffice.
    pub fn after(mut self, faults: impl IntoIterator<Item = u8>) -> Option<NamedBudgets> {
        for fault in faults {
            let left = self.0.get_mut(usize::from(fault))?;
            *left = left.checked_sub(1)?;
        }
        Some(self)
    }

    /// These budgets and the others as one value, for [`Content::Left`](super::Content::Left),
    /// which can't get a further field. A budget is at most 10,000, so the upper halves of four
    /// fields are free. The checker only compares those fields with 0.
    pub(crate) fn packed_with(self, others: &Faults) -> Faults {
        let mut packed = others.clone();
        for (field, pair) in carriers(&mut packed).into_iter().zip(self.0.as_chunks().0) {
            *field |= u32::from(u16::from_le_bytes(*pair)) << 16;
        }
        packed
    }

    /// The inverse of [`NamedBudgets::packed_with`].
    pub(crate) fn unpacked(packed: &Faults) -> (NamedBudgets, Faults) {
        let (mut named, mut others) = (NamedBudgets::default(), packed.clone());
        for (field, pair) in carriers(&mut others).into_iter().zip(named.0.as_chunks_mut().0) {
            *pair = ((*field >> 16) as u16).to_le_bytes();
            *field &= 0xffff;
        }
        (named, others)
    }
}

/// The fields that carry two named budgets each. The runtime's log may have any number of `jumps`.
fn carriers(faults: &mut Faults) -> [&mut u32; NAMED_FAULTS_MAX / 2] {
    [&mut faults.pauses, &mut faults.cancels, &mut faults.joins, &mut faults.rare_timers]
}
