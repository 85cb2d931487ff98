//! A liveness property as it stands in one run.

use crate::world::base::Liveness;
use crate::world::system::{Instance, Machine, System};

use super::global_state::World;

/// The most times between the events of a run at which a goal is evaluated.
const TIMES_MAX: u32 = 10_000;

/// A liveness property that a single run can violate, and whether a run still waits for its goal.
#[derive(Clone, Copy, Debug)]
pub struct Goal {
    /// The index of the property.
    pub index: usize,
    /// The name of the property.
    pub name: &'static str,
    pub(crate) liveness: Liveness,
    /// Whether the property is `eventually_always`.
    pub is_persistence: bool,
    /// Whether the run has yet to reach the goal. For `eventually_always`, whether the goal is
    /// false in the last state.
    pub is_open: bool,
    /// Whether the open goal has read a clock, and so may have been reached between two events.
    pub(crate) reads_clock: bool,
    /// The field `now` of the last state.
    pub(crate) now: Option<u32>,
}

impl Goal {
    /// The goals of an instance, before the first state of a run.
    pub fn all(instance: &Instance) -> impl Iterator<Item = Goal> {
        let of_runs =
            instance.liveness().filter(|it| !matches!(it.2, Liveness::AlwaysReachable(_)));
        of_runs.map(|(index, name, liveness)| Goal {
            index,
            name,
            liveness,
            is_persistence: instance.is_persistence(index),
            is_open: liveness != Liveness::LeadsTo,
            reads_clock: false,
            now: None,
        })
    }

    /// Whether the goal is a condition on states, and not a mark.
    pub fn is_condition(self) -> bool {
        self.liveness.mark().is_none()
    }

    /// This goal after a run has entered a world. Its conditions may panic.
    #[must_use]
    pub fn after(mut self, world: &World) -> Goal {
        match self.liveness.mark() {
            Some(mark) => self.is_open = world.waiting.marks.iter().all(|(_, it)| it.name != mark),
            None => self.observe(world.system.instance.machine(), &world.system),
        }
        self
    }

    /// Updates a goal that is a condition, for the next state of a run. If several ticks have led
    /// there, the states between them count too, since a condition may read the field `now`.
    pub(crate) fn observe(&mut self, machine: &dyn Machine, system: &System) {
        let between = self.now.replace(system.now).map_or(0..0, |last| last + 1..system.now);
        let can_change = self.is_open || self.liveness == Liveness::LeadsTo;
        if !between.is_empty() && can_change && !self.is_persistence {
            let (units, scale) = (system.instance.horizon(), system.instance.scale());
            let are_few = system.instance.ticks(units) <= TIMES_MAX;
            let stride = if are_few { 1 } else { scale * units.div_ceil(TIMES_MAX) };
            let mut earlier = system.clone();
            for now in
                (between.start.next_multiple_of(stride)..between.end).step_by(stride as usize)
            {
                earlier.set_time(now.into());
                self.evaluate(machine, &earlier);
            }
        }
        self.evaluate(machine, system);
    }

    fn evaluate(&mut self, machine: &dyn Machine, system: &System) {
        let is_triggered = self.is_open
            || self.is_persistence
            || self.liveness == Liveness::LeadsTo && machine.is_owed(self.index, system);
        self.is_open = is_triggered && !machine.holds(self.index, system);
        self.reads_clock = self.is_open
            && !self.is_persistence
            && (self.reads_clock
                || system.instance.timed() && machine.goal_reads_clock(self.index, system));
    }

    /// Whether a run that repeats some states for ever violates the property, given for each of
    /// them whether the goal is open.
    pub(crate) fn is_missed_in(self, mut are_open: impl Iterator<Item = bool>) -> bool {
        if self.is_persistence { are_open.any(|it| it) } else { are_open.all(|it| it) }
    }
}
