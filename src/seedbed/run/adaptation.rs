//! Reads a saved trace as a run of a scenario, unless it is a trace of another protocol.

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::trace::adapted::Adapted;

use super::Unsupported;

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

    /// Reads a regression trace, and searches its neighbourhood for its violation. A changed time
    /// constant may hide that even if every saved step is still enabled.
    pub(super) fn read_and_search(&self, file: &Trace) -> Result<Adapted, Unsupported> {
        let run = self.read(file)?;
        let run = if may_have_other_times(&run) { run } else { run.retimed(file) };
        Ok(run.searched(file))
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
