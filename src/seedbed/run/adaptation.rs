//! Reads a saved trace as a run of a scenario, unless it is a trace of another protocol.

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::trace::adapted::Adapted;
use crate::world::{Cause, Evaluator, Settings, World};

use super::Unsupported;

/// Each function copies some bounds on time from one world to another. A protocol's timeouts and
/// leases are chosen for these bounds.
const BOUNDS: [fn(&Settings, &mut Settings); 6] = [
    |from, to| (to.clocks, to.drift, to.delay) = (from.clocks, from.drift, from.delay),
    |from, to| to.pause = from.pause,
    |from, to| to.patience = from.patience,
    |from, to| (to.skew, to.jump, to.horizon) = (from.skew, from.jump, from.horizon),
    |from, to| to.shortest_partition = from.shortest_partition,
    |from, to| to.bandwidth = from.bandwidth,
];

/// The protocol in the name of a scenario: `lock` of `lock/fenced`, and of `lock@linearizable`.
fn protocol_of(name: &str) -> &str {
    name.split(['/', '@']).next().unwrap_or_default()
}

/// Whether a run shows by itself that the times of its trace may no longer fit.
fn may_have_other_times(run: &Adapted) -> bool {
    run.change.is_some() && run.instance.timed()
}

impl AnyScenario {
    /// Parses the steps of a trace file into actions of this scenario.
    ///
    /// A trace whose scenario names this protocol is always adapted. Any other trace is adapted if
    /// it resembles the runs of this protocol, which may have been renamed.
    pub(crate) fn read(&self, file: &Trace) -> Result<Adapted, Unsupported> {
        let run = Adapted::read(self.world_of(file, &file.settings)?, file);
        if protocol_of(&file.scenario) != protocol_of(&self.name) && !run.resembles(file) {
            return Err(self.other_protocol(file));
        }
        let run = if may_have_other_times(&run) { run.retimed(file) } else { run };
        let is_outdated = run.change.as_ref().is_some_and(|change| change.is_all);
        if is_outdated { Err(Unsupported::Outdated) } else { Ok(run) }
    }

    /// A kept trace with the bounds on time that this scenario has changed since. It keeps its size
    /// and its budgets, which its steps need, unless the protocol now needs further nodes.
    pub(crate) fn with_current_bounds(&self, file: &Trace) -> Trace {
        let mut current = file.clone();
        let Some(owner) = file.test.as_ref().filter(|_| !file.lacks_clocks()) else {
            return current;
        };
        // A campaign also runs seeds of the small world.
        let has_delay_of = |world: &Settings| world.delay == file.settings.delay;
        let is_large =
            file.seed.is_some() && (has_delay_of(&owner.large) || !has_delay_of(&owner.small));
        let (before, now) = match is_large {
            true => (&owner.large, self.large_settings()),
            false => (&owner.small, self.small_settings()),
        };
        for copy in BOUNDS {
            let updated = |world: &Settings| world.with(|it| copy(&now, it));
            let own = current.hosted.as_ref().unwrap_or(&current.settings);
            // A bound on a fault that the trace lacks would be refused.
            if updated(before) != *before && self.effective_settings(&updated(own)).is_ok() {
                current.settings = updated(&current.settings);
                current.hosted = current.hosted.as_ref().map(updated);
            }
        }
        let nodes = self.small_settings().nodes;
        if nodes > owner.small.nodes.max(current.settings.nodes) && self.lacks_node(&current) {
            current.settings.nodes = nodes;
            current.hosted.iter_mut().for_each(|own| own.nodes = nodes);
        }
        current
    }

    /// Whether the replay of a trace names a node that its world does not have.
    fn lacks_node(&self, file: &Trace) -> bool {
        let Ok(instance) = self.world_of(file, &file.settings) else { return false };
        // If already the start is not well-formed, no step of the trace is left to replay.
        let start = World::initial_states(&instance).next();
        let at_start = start.and_then(|(world, _)| Evaluator::new(&instance).so_far(&world));
        let violation = at_start.or_else(|| self.reproduce(file).ok()??.violation);
        violation.is_some_and(|found| found.cause == Cause::NoSuchNode)
    }

    /// Reads a regression trace. A changed time constant may hide its violation even if every saved
    /// step is still enabled, so other times are always tried.
    pub(crate) fn read_kept(&self, file: &Trace) -> Result<Adapted, Unsupported> {
        let run = self.read(file)?;
        Ok(if may_have_other_times(&run) { run } else { run.retimed(file) })
    }

    /// Refuses a trace whose own scenario is in the catalogue, and belongs to another protocol.
    /// That scenario was not renamed, so it does not matter how similar the steps are.
    #[cfg(feature = "cli")]
    pub(crate) fn accepts_origin(
        &self,
        catalogue: &[AnyScenario],
        file: &Trace,
    ) -> Result<(), Unsupported> {
        let Some(origin) = crate::scenario::named(catalogue, &file.scenario) else { return Ok(()) };
        if protocol_of(&origin.name) == protocol_of(&self.name) {
            return Ok(());
        }
        // A name without a variant says nothing about its protocol, but the type does.
        let names_protocols = origin.name.contains('/') && self.name.contains('/');
        let needs_no_change = || self.read(file).is_ok_and(|run| run.change.is_none());
        if self.has_type_of(origin) && (!names_protocols || needs_no_change()) {
            return Ok(());
        }
        Err(self.other_protocol(file))
    }

    fn other_protocol(&self, file: &Trace) -> Unsupported {
        Unsupported::OtherProtocol(self.name.clone(), file.scenario.clone())
    }
}
