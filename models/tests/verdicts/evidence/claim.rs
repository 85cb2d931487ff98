//! A claim that a protocol survives a fault, with its evidence.

use seedbed::protocol::NamedFault;
use seedbed::report::fault_matrix::Fault;
use seedbed::scenario::AnyScenario;

use crate::guarantees::{signs, signs_with, survived, survives_named};

/// A fault that a row can claim.
#[derive(Clone, Copy, PartialEq)]
pub enum ClaimedFault {
    /// A column of the guarantee matrix.
    Column(Fault),
    /// A fault of files or connections.
    Named(NamedFault),
}

impl ClaimedFault {
    /// The faults that a scenario survives, according to the guarantee matrix.
    pub fn survived_by(scenario: &AnyScenario, matrix: &str) -> Vec<ClaimedFault> {
        let name = &scenario.name;
        let columns = survived(matrix, name).into_iter().filter(|fault| *fault != Fault::None);
        let named = scenario.named_faults().into_iter();
        let named = named.filter(|fault| survives_named(matrix, name, *fault));
        columns.map(ClaimedFault::Column).chain(named.map(ClaimedFault::Named)).collect()
    }

    pub fn name(self) -> &'static str {
        match self {
            ClaimedFault::Column(fault) => fault.name(),
            ClaimedFault::Named(fault) => fault.description,
        }
    }

    pub fn is_partition(self) -> bool {
        use Fault::{Bridge, Isolate, OneWay, Ring, Split};
        matches!(self, ClaimedFault::Column(Split | Isolate | OneWay | Bridge | Ring))
    }

    /// The sign of the guarantee matrix for a scenario under this fault alone.
    pub fn sign<'a>(self, scenario: &AnyScenario, matrix: &'a str) -> &'a str {
        let (row, column) = match self {
            ClaimedFault::Column(fault) => (signs(matrix, &scenario.name), fault),
            ClaimedFault::Named(fault) => (signs_with(matrix, &scenario.name, fault), Fault::None),
        };
        row.into_iter().find(|(fault, _)| *fault == column).map_or("", |(_, sign)| sign)
    }
}

/// The engine that supports a claim, and the world that it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// The model checker, in the small world with this fault alone.
    Proved,
    /// The model checker, in the small world with all of its own faults.
    ProvedTogether,
    /// The simulator, in the large world with this fault alone.
    Sampled,
}

impl Method {
    /// All methods, the preferred one first.
    pub const ALL: [Method; 3] = [Method::Proved, Method::ProvedTogether, Method::Sampled];

    pub fn name(self) -> &'static str {
        match self {
            Method::Proved => "proved",
            Method::ProvedTogether => "proved with its other faults",
            Method::Sampled => "sampled",
        }
    }
}

pub struct Claim {
    pub fault: ClaimedFault,
    pub method: Method,
    /// The name of the correct scenario that survives the fault.
    pub scenario: String,
    /// The number of states, if the claim is proved.
    pub states: Option<usize>,
    pub challenge: Option<Challenge>,
}

/// A bug that a claim's scenario catches with the fault, and not without it.
pub struct Challenge {
    /// The name of the broken variant that has the bug.
    pub variant: String,
    /// The property of the claim's scenario that the bug violates.
    pub property: String,
}
