//! Scenarios: a protocol together with its settings, workload, fault budgets, properties and
//! expected result.
//!
//! Start with [`Scenario`], whose builder methods declare all of these. A property reads the global
//! state through [`System`] and [`Node`], or observes [`Event`]s as a [`Monitor`].
//!
//! With concrete settings, a scenario becomes an [`Instance`], which refers to the protocol's
//! values by interned ids. The engines see only instances, so they are compiled once and not for
//! each protocol.

mod any;
mod assumption;
mod at_the_end;
mod bound;
mod builder;
mod claims;
mod client;
mod codec;
mod conditional;
mod deployment;
mod draft;
mod fairness;
mod handlers;
mod instance;
mod isolation;
mod layers;
mod linearizations;
mod monitor;
mod node;
mod profile;
mod property;
mod schema;
mod symmetry;
mod system;
mod unknown;

pub use any::{AnyScenario, any, catalogue, named};
pub use assumption::Assumption;
pub use claims::{Bound, Profile};
pub use client::{Client, NextCall, Workload};
#[cfg(feature = "runtime")]
pub(crate) use deployment::DeployedWorld;
pub use isolation::MicroOp;
pub use monitor::{Event, Monitor, Watch};
pub use node::Node;
pub use profile::{AsObject, Label};
pub use property::{Judge, Liveness, Property};
pub use symmetry::{Interchange, Symmetry};
pub use system::{Entry, Record, System};

pub use crate::protocol::Topology;
pub use crate::world::{
    CALLS_RETURN, Clocks, Expect, FINAL_CALLS, FINAL_PHASE, Faults, HistoryForm, Ignored, InFlight,
    Instance, Link, Links, Params, Partition, PartitionKind, Renaming, Schedule, Settings, Status,
};

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use crate::protocol::{Context, Protocol};

use draft::Declared;
use handlers::StateFunctions;

/// A known bug of a real system, which `seedbed bugs` lists.
#[doc(alias = "reproduced bug")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownBug {
    /// The name under which the bug is listed.
    pub name: &'static str,
    /// One sentence that says what the bug is, and where it was observed.
    pub seen: &'static str,
}

/// A test of a protocol: its settings, workload, fault budgets, properties and expected result.
///
/// A scenario is a plain value, which builder methods consume and return. By default it has 3
/// nodes, 2 clients that make 1 call each, no faults, asynchronous clocks and unordered links.
///
/// The order of the builder methods matters in two cases. A property must be added before a variant
/// names it. And the last of `drift`, `clocks` and `asynchronous` selects the timing model.
///
/// A scenario describes two configurations. [`check`](Self::check) model-checks the *small world*,
/// which the builder methods set. [`simulate`](Self::simulate) runs seeds of the *large world*,
/// which [`large`](Self::large) derives from the small one.
///
/// There are further ways to run a scenario. [`run`](Self::run) takes one particular order of
/// steps, [`simulate_seeds`](Self::simulate_seeds) runs fixed seeds, and
/// [`simulate_for`](Self::simulate_for) runs seeds for a given time.
#[doc(alias("test case", "model", "specification"))]
pub struct Scenario<P: Protocol> {
    /// The name, as `protocol/variant`.
    pub name: Cow<'static, str>,
    /// A one-sentence description of the variant and its result.
    pub about: &'static str,
    /// The protocol's configuration.
    pub config: P::Config,
    /// The settings of the small world, which `check` explores.
    pub params: Params,
    /// The properties, in the order in which they are evaluated.
    pub properties: Vec<Property<P>>,
    /// The coverage points: marks that some run must emit. Otherwise the result is vacuous.
    pub covers: Vec<&'static str>,
    /// The expected result.
    pub expect: Expect,
    /// The known bugs that this scenario reproduces.
    pub known_bugs: Vec<KnownBug>,
    /// The known bugs that no scenario of this protocol reproduces yet.
    pub missing_bugs: Vec<KnownBug>,
    /// The kinds of fault that are declared to change no call's outcome, each with the reason.
    pub unaffected: Vec<(&'static str, &'static str)>,
    /// The properties that `violates` has removed, for `--property`.
    set_aside: Vec<Property<P>>,
    workload: Workload<P>,
    /// The functions on the protocol's states; `None` if the scenario can't be model-checked.
    states: Option<&'static StateFunctions<P>>,
    /// Recovers a node's files before it boots, if the scenario has files.
    recover: Option<fn(&mut Context<'_, P>)>,
    /// What the builder methods have declared. Copies of a scenario share it until one of them
    /// changes it.
    declared: Arc<Declared>,
}

impl<P: Protocol> Scenario<P> {
    fn declare(&mut self) -> &mut Declared {
        Declared::edit(&mut self.declared)
    }
}

/// A derived implementation would require `P: Clone`.
impl<P: Protocol> Clone for Scenario<P> {
    fn clone(&self) -> Self {
        Scenario {
            name: self.name.clone(),
            config: self.config.clone(),
            params: self.params.clone(),
            properties: self.properties.clone(),
            covers: self.covers.clone(),
            known_bugs: self.known_bugs.clone(),
            missing_bugs: self.missing_bugs.clone(),
            unaffected: self.unaffected.clone(),
            set_aside: self.set_aside.clone(),
            workload: Arc::clone(&self.workload),
            declared: Arc::clone(&self.declared),
            ..*self
        }
    }
}

impl<P: Protocol> fmt::Debug for Scenario<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {:?} with {}", self.name, self.config, self.params)
    }
}
