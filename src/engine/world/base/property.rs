//! The kinds of property, and the verdict that a scenario expects.

use std::fmt;

/// The name of the built-in property that every call returns.
///
/// The model checker reports a deadlock or an unanswered call as a violation of this property. A
/// simulated run violates it if a call can no longer return after all faults have healed.
#[doc(alias("deadlock", "termination"))]
pub const CALLS_RETURN: &str = "every call returns";

/// What a property reads. An engine can judge a property once for each distinct value of that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The state of each node that is up.
    EachNode,
    /// The states of each two nodes that are up, in both orders.
    EachPair,
    /// The whole system, without pending events.
    System,
    /// The history.
    History,
    /// The events: the property has a monitor.
    Events,
    /// The quiescent system: faults have stopped, everything has healed, and one more fair round
    /// changes nothing.
    Quiescent,
    /// Whole runs: a liveness property. Only the checker can prove it.
    Liveness(Liveness),
}

/// What every fair run must do, or be able to do.
///
/// No single state violates a liveness property, but only a run that ends or goes on for ever. The
/// checker decides it once it has all states. It assumes weak fairness: an action that stays
/// enabled eventually happens. That covers each message's arrival, each timer, each client's next
/// call, the passing of time and the end of faults. It covers no fault, and only the choices that
/// the scenario declares fair.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// The run reaches a state where the property holds.
    Eventually,
    /// After each state that triggers it, the property holds, then or later.
    LeadsTo,
    /// As long as a run goes on, this mark is emitted again and again.
    InfinitelyOften(&'static str),
    /// As long as some client is not done, this mark can still be reached without a fault.
    AlwaysReachable(&'static str),
}

impl Liveness {
    /// The mark of this property, if it has one.
    pub fn mark(self) -> Option<&'static str> {
        match self {
            Liveness::InfinitelyOften(mark) | Liveness::AlwaysReachable(mark) => Some(mark),
            Liveness::Eventually | Liveness::LeadsTo => None,
        }
    }
}

/// A property: its name, and what it reads. Its condition is in the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Property {
    /// Its name.
    pub name: &'static str,
    /// What it reads.
    pub kind: Kind,
}

impl Property {
    /// Makes nothing evaluate the property, while it keeps its index. `Kind` is released and can
    /// get no variant for that, so the property becomes one of events that has no monitor.
    pub(crate) fn turn_off(&mut self) {
        self.kind = Kind::Events;
    }
}

/// The expected verdict of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "expected failure")]
pub enum Expect {
    /// Every property holds.
    Holds,
    /// The model checker finds a violation of the named property. A simulation may need many seeds
    /// to find one.
    Violates(&'static str),
    /// The model checker finds a violation in a correct protocol, because the scenario breaks one
    /// of the assumptions of the protocol.
    ViolatesWithout {
        /// The name of the violated property.
        property: &'static str,
        /// The assumption that does not hold in the scenario.
        assumption: &'static str,
    },
}

impl Expect {
    /// Returns the name of the property that is expected to be violated, if any.
    pub fn violated(self) -> Option<&'static str> {
        match self {
            Expect::Holds => None,
            Expect::Violates(property) | Expect::ViolatesWithout { property, .. } => Some(property),
        }
    }
}

impl fmt::Display for Expect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Expect::Holds => write!(f, "holds"),
            Expect::Violates(property) => write!(f, "violates \"{property}\""),
            Expect::ViolatesWithout { property, assumption } => {
                write!(f, "violates \"{property}\" without {assumption}")
            }
        }
    }
}
