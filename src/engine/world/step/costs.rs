//! Which fault budgets each step uses.

use crate::world::settings::{Budget, Budgets};

use super::effect_sink::Refused;
use super::transition::{Transition, TransitionKind};

#[doc(hidden)]
impl TransitionKind {
    /// The budgets from which this action takes one each.
    #[inline]
    pub fn costs(self) -> &'static [Budget] {
        use TransitionKind::*;
        match self {
            Lose(..) => &[Budget::Losses],
            Duplicate(..) => &[Budget::Duplicates],
            Partition(_) => &[Budget::Partitions],
            Crash(_, false) => &[Budget::Crashes],
            Crash(_, true) => &[Budget::Crashes, Budget::LostSaves],
            Pause(_) => &[Budget::Pauses],
            Jump(..) => &[Budget::Jumps],
            Cancel(_) => &[Budget::Cancels],
            Join(_) => &[Budget::Joins],
            FireRare(..) => &[Budget::RareTimers],
            // Named faults have budgets of their own.
            FireFault(..) | Break(..) => &[],
            Start | Tick(_) | Deliver(..) | Fire(..) | Call(..) | Heal | Restart(_) | Resume(_) => {
                &[]
            }
        }
    }
}

/// The cost of a crash in the middle of a step.
pub(crate) fn torn_step_costs(loses_saves: bool) -> &'static [Budget] {
    let all = &[Budget::Crashes, Budget::Torn, Budget::LostSaves];
    if loses_saves { all } else { &all[..2] }
}

impl Budgets {
    /// Takes one from each of these budgets.
    ///
    /// # Errors
    /// If one of them is empty.
    #[inline]
    pub fn pay(&mut self, budgets: &[Budget]) -> Result<(), Refused> {
        for budget in budgets {
            let left = self.of(*budget);
            let less = left.checked_sub(1);
            *left = less.ok_or_else(|| {
                Refused(format!("there is no budget left for {}", budget.words()))
            })?;
        }
        Ok(())
    }

    /// What these transitions cost in total, without their named faults.
    pub fn spent(actions: &[Transition]) -> Budgets {
        let mut spent = Budgets::default();
        for action in actions {
            let torn = action.torn.map_or(&[][..], |torn| torn_step_costs(torn.loses_saves));
            action.kind.costs().iter().chain(torn).for_each(|budget| *spent.of(*budget) += 1);
        }
        spent
    }
}
