//! Named faults: their budgets, their timers, and the steps in which they happen.

use crate::protocol::named_fault::{FaultPoint, NAMED_FAULTS_MAX};
use crate::protocol::{Layers, NodeId};

use super::probe::Probe;
use super::{Faults, Input, Instance, Msg, Part, Refused, Timer, World};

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
    pub(super) fn packed_with(self, others: &Faults) -> Faults {
        let mut packed = others.clone();
        for (field, pair) in carriers(&mut packed).into_iter().zip(self.0.as_chunks().0) {
            *field |= u32::from(u16::from_le_bytes(*pair)) << 16;
        }
        packed
    }

    /// The inverse of [`NamedBudgets::packed_with`].
    pub(super) fn unpacked(packed: &Faults) -> (NamedBudgets, Faults) {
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

/// A timer that need not fire, and that `rare_timers` does not pay for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultTimer {
    /// The index of the named fault that its firing is; `None` if it never fires.
    pub(crate) fault: Option<u8>,
    /// If it belongs to a connection: the peer, and the reset that a crash sends there.
    pub(crate) reset: Option<(NodeId, Msg)>,
}

impl Instance {
    /// The scenario's layers.
    #[doc(hidden)]
    pub fn layers(&self) -> &Layers {
        self.machine.layers()
    }

    /// Whether the scenario has any fault budget.
    pub(crate) fn has_faults(&self) -> bool {
        self.params.faults != Faults::default() || self.layers().possible_faults().next().is_some()
    }

    /// The named fault that a node's timer is, unless the schedule spares that node or link.
    #[doc(hidden)]
    pub fn fault_of(&self, node: NodeId, timer: FaultTimer) -> Option<u8> {
        let may_fail = match timer.reset {
            Some((peer, _)) => self.schedule().connection_may_fail(node, peer),
            None => self.schedule().node_may_fail(node),
        };
        timer.fault.filter(|_| may_fail)
    }
}

impl super::System {
    /// Whether the budgets allow a rare timer or a fault timer to fire.
    pub(crate) fn may_fire_rare(&self, node: NodeId, timer: Timer) -> bool {
        match self.instance.machine.fault_timer(timer) {
            Some(timer) => {
                self.instance.fault_of(node, timer).is_some_and(|it| self.named_left.left(it) > 0)
            }
            None => self.left.rare_timers > 0,
        }
    }

    /// Takes one from the budget of a named fault.
    pub(super) fn pay_named(&mut self, fault: u8) -> Result<(), Refused> {
        self.seen.note(Part::Left);
        let none = || {
            let name = self.instance.layers().fault(fault).name;
            Refused(format!("there is no budget left for {name}"))
        };
        self.named_left = self.named_left.after([fault]).ok_or_else(none)?;
        Ok(())
    }

    /// Empties all budgets.
    #[doc(hidden)]
    pub fn end_faults(&mut self) {
        self.left = Faults::default();
        self.named_left = NamedBudgets::default();
    }
}

impl World {
    /// The results of a step for each list of choices, and for each set of named faults that the
    /// budgets allow. Those without a fault come first.
    pub(super) fn probes_with_faults(&self, me: NodeId, input: Input) -> Vec<Probe> {
        let (mut probes, mut sets) = (Vec::new(), vec![Vec::<FaultPoint>::new()]);
        let mut next = 0;
        while let Some(faults) = sets.get(next).cloned() {
            next += 1;
            let first_extension = sets.len();
            // With other choices, a step may not get to all faults of the set.
            for probe in self.probes_under(me, input, &faults).filter(|it| it.faults == faults) {
                let last = probe.points.iter().rposition(|point| faults.contains(point));
                for point in &probe.points[last.map_or(0, |last| last + 1)..] {
                    let more = [&faults[..], &[*point]].concat();
                    if self.can_afford(input, &more) && !sets[first_extension..].contains(&more) {
                        sets.push(more);
                    }
                }
                probes.push(probe);
            }
        }
        probes
    }

    /// Whether the budgets suffice for the named faults of a step, and for a fault timer.
    pub(super) fn can_afford(&self, input: Input, faults: &[FaultPoint]) -> bool {
        if faults.is_empty() {
            return true;
        }
        let timer = match input {
            Input::Fired(timer) => self.system.instance.machine.fault_timer(timer),
            _ => None,
        };
        let faults = faults.iter().map(|point| point.fault);
        self.system.seen.note(Part::Left);
        self.system.named_left.after(faults.chain(timer.and_then(|it| it.fault))).is_some()
    }
}
