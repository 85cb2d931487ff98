//! The register with compare-and-set, which replaces the value only if it is the expected one.
//!
//! Its consensus number is unbounded (Herlihy, "Wait-free Synchronisation", 1991), so locks,
//! elections and coordination services are built on it. A failed comparison is a response, not a
//! failed call: it shows that the register held a different value.

use serde::{Deserialize, Serialize};

use super::{AbstractOp, Kind, Object, Value};

/// A compare-and-set register with an initial value. If `V` is an `Option`, `default()` starts with
/// `None`.
#[doc(alias = "compare-and-swap")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CasRegister<V> {
    /// The value before the first write.
    pub initial: V,
}

/// An operation on a compare-and-set register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op<V> {
    /// Returns the value.
    Read,
    /// Sets the value.
    Write(V),
    /// Sets the value to `to` if the current value is `from`.
    Cas {
        /// The expected value.
        from: V,
        /// The new value.
        to: V,
    },
}

impl<V> Op<V> {
    /// Creates a compare-and-set operation.
    pub fn cas(from: V, to: V) -> Self {
        Op::Cas { from, to }
    }
}

/// A response of a compare-and-set register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret<V> {
    /// The value that a read returned.
    Value(V),
    /// The response to a write.
    Done,
    /// Whether a compare-and-set succeeded.
    Swapped(bool),
}

impl<V: Value> Object for CasRegister<V> {
    type State = V;
    type Op = Op<V>;
    type Ret = Ret<V>;
    type Held = V;

    fn init(&self) -> V {
        self.initial.clone()
    }

    fn apply(&self, state: &mut V, op: &Op<V>) -> Ret<V> {
        match op {
            Op::Read => Ret::Value(state.clone()),
            Op::Write(value) => {
                state.clone_from(value);
                Ret::Done
            }
            Op::Cas { from, to } => {
                let as_expected = state == from;
                if as_expected {
                    state.clone_from(to);
                }
                Ret::Swapped(as_expected)
            }
        }
    }

    fn reads(&self, op: &Op<V>) -> bool {
        match op {
            Op::Read => true,
            Op::Write(_) => false,
            Op::Cas { from, to } => from == to,
        }
    }

    fn silent(&self, op: &Op<V>, ret: &Ret<V>) -> bool {
        self.reads(op) || *ret == Ret::Swapped(false)
    }

    fn kind(&self) -> Kind {
        Kind::Memory
    }

    fn initial(&self) -> Option<V> {
        Some(self.initial.clone())
    }

    fn abstract_op(&self, op: &Op<V>, ret: Option<&Ret<V>>) -> AbstractOp<V> {
        match (op, ret) {
            (Op::Read, None) => AbstractOp::Read(None),
            (Op::Read, Some(Ret::Value(value))) => AbstractOp::Read(Some(value.clone())),
            (Op::Write(value), None | Some(Ret::Done)) => AbstractOp::Write(value.clone()),
            (Op::Cas { from, to }, None | Some(Ret::Swapped(_))) => {
                let done = ret.map(|ret| *ret == Ret::Swapped(true));
                AbstractOp::Swap { from: from.clone(), to: to.clone(), done }
            }
            _ => AbstractOp::Other,
        }
    }
}
