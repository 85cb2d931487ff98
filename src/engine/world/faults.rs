//! Fault budgets: how many faults of each kind may happen, and which budgets each action uses.

use serde::{Deserialize, Serialize};

use super::{Action, ActionKind, Machine, Refused};

/// The fault budgets: the maximum number of faults of each kind in a run.
#[doc(alias("fault budget", "fault injection"))]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Faults {
    /// The number of messages that may be lost.
    #[doc(alias = "message loss")]
    pub losses: u32,
    /// The number of messages that may be duplicated.
    pub duplicates: u32,
    /// The number of partitions, of which there is at most one at a time.
    pub partitions: u32,
    /// The number of crashes.
    pub crashes: u32,
    /// The number of crashes that may happen in the middle of a step.
    #[doc(alias = "torn write")]
    pub torn: u32,
    /// The number of crashes that may lose unsynced saves.
    #[doc(alias("lost write", "power loss"))]
    pub lost_saves: u32,
    /// The number of pauses.
    pub pauses: u32,
    /// The number of clock jumps, each of at most `jump` units.
    pub jumps: u32,
    /// The number of calls that clients may cancel.
    pub cancels: u32,
    /// The number of nodes that join late.
    pub joins: u32,
    /// The number of times that rare timers may fire.
    #[serde(default)]
    pub rare_timers: u32,
}

/// One of the budgets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "they are the fields of `Faults`")]
pub enum Budget {
    Losses,
    Duplicates,
    Partitions,
    Crashes,
    Torn,
    LostSaves,
    Pauses,
    Jumps,
    Cancels,
    Joins,
    RareTimers,
}

impl Budget {
    /// All budgets.
    pub const ALL: [Budget; 11] = {
        use Budget::*;
        [
            Losses, Duplicates, Partitions, Crashes, Torn, LostSaves, Pauses, Jumps, Cancels,
            Joins, RareTimers,
        ]
    };

    /// Its name, as a parameter.
    pub fn name(self) -> &'static str {
        match self {
            Budget::Losses => "losses",
            Budget::Duplicates => "duplicates",
            Budget::Partitions => "partitions",
            Budget::Crashes => "crashes",
            Budget::Torn => "torn",
            Budget::LostSaves => "lost_saves",
            Budget::Pauses => "pauses",
            Budget::Jumps => "jumps",
            Budget::Cancels => "cancels",
            Budget::Joins => "joins",
            Budget::RareTimers => "rare_timers",
        }
    }

    /// The faults that it pays for, as text.
    pub fn words(self) -> &'static str {
        match self {
            Budget::Torn => "torn steps",
            Budget::LostSaves => "lost saves",
            Budget::Cancels => "cancelled calls",
            Budget::RareTimers => "rare timers",
            _ => self.name(),
        }
    }
}

#[doc(hidden)]
impl Faults {
    /// One of the budgets.
    pub fn of(&mut self, budget: Budget) -> &mut u32 {
        match budget {
            Budget::Losses => &mut self.losses,
            Budget::Duplicates => &mut self.duplicates,
            Budget::Partitions => &mut self.partitions,
            Budget::Crashes => &mut self.crashes,
            Budget::Torn => &mut self.torn,
            Budget::LostSaves => &mut self.lost_saves,
            Budget::Pauses => &mut self.pauses,
            Budget::Jumps => &mut self.jumps,
            Budget::Cancels => &mut self.cancels,
            Budget::Joins => &mut self.joins,
            Budget::RareTimers => &mut self.rare_timers,
        }
    }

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

    /// What these actions cost in total, without their named faults.
    #[doc(hidden)]
    pub fn spent_in(machine: &dyn Machine, actions: &[Action]) -> Faults {
        let is_named = |action: &&Action| match action.did {
            ActionKind::FireRare(_, timer) => machine.fault_timer(timer).is_some(),
            _ => false,
        };
        let mut spent = Faults::spent(actions);
        spent.rare_timers -= actions.iter().filter(is_named).count() as u32;
        spent
    }

    /// What these actions cost in total. A fault timer counts as a rare timer.
    pub fn spent(actions: &[Action]) -> Faults {
        let mut spent = Faults::default();
        for action in actions {
            let torn = action.torn.map_or(&[][..], |torn| tearing(torn.loses_saves));
            action.did.costs().iter().chain(torn).for_each(|budget| *spent.of(*budget) += 1);
        }
        spent
    }
}

#[doc(hidden)]
impl ActionKind {
    /// The budgets from which this action takes one each.
    #[inline]
    pub fn costs(self) -> &'static [Budget] {
        use ActionKind::*;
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
            Start | Tick(_) | Deliver(..) | Fire(..) | Call(..) | Heal | Restart(_) | Resume(_) => {
                &[]
            }
        }
    }
}

/// The cost of a crash in the middle of a step.
pub(super) fn tearing(loses_saves: bool) -> &'static [Budget] {
    let all = &[Budget::Crashes, Budget::Torn, Budget::LostSaves];
    if loses_saves { all } else { &all[..2] }
}
