//! Runs a scenario: [`AnyScenario`]'s methods that check, simulate, replay and
//! shrink, and the types that they take and return. The command line and the test harness both
//! call these methods.
//!
//! [`Report`] and [`SimulationReport`] hold the results of one scenario, and [`Agreement`] says
//! whether a result is the expected one.

mod adaptation;
mod agreement;
mod bound;
pub(crate) mod campaign;
mod caveats;
mod check;
mod check_report;
pub(crate) mod checked_properties;
pub(crate) mod clockless;
mod combined;
mod conditional;
mod explore;
#[cfg(feature = "cli")]
mod idle_nodes;
mod library;
mod missed_goals;
mod novelty;
mod novelty_summary;
mod other_properties;
mod portfolio;
pub(crate) mod remedy;
mod replay;
mod runner;
mod settings;
mod shrink;
mod simulate;
mod simulate_report;
mod suspicion;
mod try_schedule;
mod vacuity;
#[cfg(feature = "cli")]
mod wording;

pub use crate::released::reports::{
    CheckReport, FailedSeed, SimulateReport, check_agrees, simulate_agrees,
};
pub use crate::released::shrinking::Shrinking;
pub use agreement::Agreement;
pub use bound::BoundSummary;
#[cfg(feature = "cli")]
pub(crate) use caveats::unchecked_in_replay;
pub use check_report::Report;
pub(crate) use check_report::agreement_of_check;
pub use novelty::Novelty;
pub use novelty_summary::NoveltySummary;
pub use replay::Description;
pub use runner::Runner;
pub(crate) use shrink::ShrunkTrace;
pub(crate) use simulate_report::agreement_of_seeds;
pub use simulate_report::{Log, SeedFailure, SimulationReport};
pub use suspicion::SuspectedLivelock;
pub(crate) use vacuity::untested_properties;

use std::sync::Arc;

use crate::scenario::AnyScenario;
use crate::trace::BadTrace;
use crate::trace::shrink::Unshrinkable;
use crate::world::refine::NotRefined;
use crate::world::{BadParam, Expect, Instance, Settings};

/// Why an engine can't process a scenario.
#[derive(Debug, thiserror::Error)]
pub enum Unsupported {
    /// The scenario's states can't be compared, so it can be simulated but not model-checked.
    #[error(
        "{0} can only be simulated: its states belong to another library and can't be compared"
    )]
    OnlySimulated(String),
    /// The runner `madsim` was requested in a build without madsim.
    #[error(
        "this program was built without madsim: build or install it again on Linux with \
         RUSTFLAGS='--cfg madsim', and with the feature `runtime`"
    )]
    NoMadsim,
    /// The scenario's messages can't be serialized, so the runtime can't send them.
    #[error("{0} does not run on madsim: its messages can't be serialized (see `deployable`)")]
    NotDeployable(String),
    /// The first scenario can't replay a trace of the second, which belongs to another protocol.
    #[error(
        "{0} can't replay a trace of {1}: the trace is of another protocol; if the protocol was \
         only renamed, write its new name into the file"
    )]
    OtherProtocol(String, String),
    /// stateright's searches are not in this build.
    #[error("stateright's searches are not in this build: enable the feature `stateright`")]
    NoStateright,
    /// The trace can't be read or replayed.
    #[error(transparent)]
    Trace(#[from] BadTrace),
    /// So few steps of the trace are still possible in the scenario that a replay tests nothing.
    #[error(
        "the scenario has changed so much that hardly any or none of these steps happens any more, \
         so this tests nothing; delete it"
    )]
    Outdated,
    /// The settings are not valid.
    #[error(transparent)]
    Params(#[from] BadParam),
    /// A simulated run is not a path of the model checker.
    #[error(transparent)]
    Log(#[from] NotRefined),
    /// The trace can't be shrunk.
    #[error(transparent)]
    Shrink(#[from] Unshrinkable),
    /// The explorer can't listen on its address.
    #[cfg(feature = "stateright")]
    #[error(transparent)]
    Address(#[from] crate::stateright::explore::Unbindable),
}

impl AnyScenario {
    /// The expected result for the world with these settings.
    pub(crate) fn expected(&self, settings: &Settings) -> Expect {
        self.instantiate(settings).expect
    }

    /// The names of the scenario's properties under these settings.
    pub(crate) fn property_names(&self, settings: &Settings) -> Vec<&'static str> {
        self.instantiate(settings).property_names()
    }

    /// Refuses an instance whose states can't be compared.
    pub(crate) fn searchable(&self, instance: Arc<Instance>) -> Result<Arc<Instance>, Unsupported> {
        let only = || Unsupported::OnlySimulated(self.name.clone());
        if instance.machine.keeps_states() { Ok(instance) } else { Err(only()) }
    }

    /// Whether another scenario has the same protocol.
    pub fn is_kin(&self, other: &AnyScenario) -> bool {
        self.protocol() == other.protocol() && self.has_type_of(other)
    }
}

/// Uses fine ticks, unless other ones were requested: this allows more orders of events.
pub(crate) fn fine_grained(settings: &Settings) -> Settings {
    let scale = if settings.scale == 1 { 100 } else { settings.scale };
    settings.with(|it| it.scale = scale)
}
