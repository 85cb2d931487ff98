//! The faults whose absence a property assumes.

use std::fmt;

use crate::protocol::NamedFault;
use crate::protocol::connections::BREAKS;
use crate::world::{Budget, Exclusion, InFlight, Links, Settings};

/// The absence of a kind of fault, which a property may assume. See
/// [`Scenario::assumes`](super::Scenario::assumes).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Assumption {
    /// Links are FIFO. This can't be combined with `ignored=deferred`, which needs unordered links.
    NoReordering,
    /// The network loses no message by `losses`, by a partition or by a connection that `breaks`.
    NoLoss,
    /// No message is lost by the budget `losses`.
    NoRandomLoss,
    /// No partition begins that drops its messages, instead of holding them until it heals.
    NoDroppingPartition,
    /// No message is duplicated.
    NoDuplication,
    /// No partition begins.
    NoPartition,
    /// No node pauses.
    NoPause,
    /// No node crashes.
    NoCrash,
    /// No node crashes in the middle of a step.
    NoTornStep,
    /// No client cancels a call.
    NoCancel,
    /// This named fault does not happen.
    No(NamedFault),
}

impl Assumption {
    /// The budgets of a world that pay for the faults which this excludes, if any is above 0.
    fn budgets_in(self, world: &Settings) -> impl Iterator<Item = Budget> {
        let drops = world.in_flight != InFlight::Held;
        let budgets: &[Budget] = match self {
            Assumption::NoLoss if drops => &[Budget::Losses, Budget::Partitions],
            Assumption::NoLoss | Assumption::NoRandomLoss => &[Budget::Losses],
            Assumption::NoDroppingPartition if !drops => &[],
            Assumption::NoDroppingPartition | Assumption::NoPartition => &[Budget::Partitions],
            Assumption::NoDuplication => &[Budget::Duplicates],
            Assumption::NoPause => &[Budget::Pauses],
            Assumption::NoCrash => &[Budget::Crashes],
            Assumption::NoTornStep => &[Budget::Torn],
            Assumption::NoCancel => &[Budget::Cancels],
            Assumption::NoReordering | Assumption::No(_) => &[],
        };
        budgets.iter().copied().filter(|budget| world.faults.get(*budget) > 0)
    }

    /// The name of the named fault that this excludes, if a world has a budget for it.
    fn named_fault_in(self, world: &Settings) -> Option<&'static str> {
        let fault = match self {
            Assumption::No(fault) => fault,
            Assumption::NoLoss => BREAKS,
            _ => return None,
        };
        (world.budget(fault.name)? > 0).then_some(fault.name)
    }

    fn is_met(self, world: &Settings) -> bool {
        match self {
            Assumption::NoReordering => world.links == Links::Fifo,
            _ => self.budgets_in(world).next().is_none() && self.named_fault_in(world).is_none(),
        }
    }
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = match self {
            Assumption::NoReordering => "reordering",
            Assumption::NoLoss => "lost messages",
            Assumption::NoRandomLoss => "losses",
            Assumption::NoDroppingPartition => "partition that drops messages",
            Assumption::NoDuplication => "duplicates",
            Assumption::NoPartition => "partitions",
            Assumption::NoPause => "pauses",
            Assumption::NoCrash => "crashes",
            Assumption::NoTornStep => "torn steps",
            Assumption::NoCancel => "cancelled calls",
            Assumption::No(fault) => fault.name,
        };
        write!(f, "no {faults}")
    }
}

/// The assumptions of a scenario, each with the name of its property.
#[derive(Clone, Default)]
pub(super) struct Assumptions(Vec<(&'static str, Assumption)>);

impl Assumptions {
    pub(super) fn add(&mut self, property: &'static str, assumptions: &[Assumption]) {
        self.0.extend(assumptions.iter().map(|assumption| (property, *assumption)));
    }

    /// The names of the properties that have assumptions, each once.
    pub(super) fn properties(&self) -> impl Iterator<Item = &'static str> {
        let is_first = |n: usize, name| self.0[..n].iter().all(|(other, _)| *other != name);
        let names = self.0.iter().map(|(name, _)| *name).enumerate();
        names.filter(move |(n, name)| is_first(*n, *name)).map(|(_, name)| name)
    }

    fn unmet(&self, property: &str, world: &Settings) -> Vec<Assumption> {
        let own = self.0.iter().filter(|(name, _)| *name == property);
        own.map(|(_, assumption)| *assumption).filter(|it| !it.is_met(world)).collect()
    }

    /// Whether a property assumes FIFO links, and the world has none.
    pub(super) fn needs_fifo(&self, property: &str, world: &Settings) -> bool {
        self.unmet(property, world).contains(&Assumption::NoReordering)
    }

    /// The faults of a world that a property excludes; `None` if the world has none of them.
    pub(super) fn exclusion(&self, property: &'static str, world: &Settings) -> Option<Exclusion> {
        let unmet = self.unmet(property, world);
        let named = unmet.iter().filter_map(|assumption| assumption.named_fault_in(world));
        (!unmet.is_empty()).then(|| Exclusion {
            property,
            budgets: unmet.iter().flat_map(|assumption| assumption.budgets_in(world)).collect(),
            named_faults: named.collect(),
            assumption: Vec::from_iter(unmet.iter().map(Assumption::to_string)).join(" and "),
        })
    }
}
