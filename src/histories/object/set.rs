//! The set, with add, remove and a membership test.
//!
//! Values are independent, so a history can be checked value by value. A response only says whether
//! the value was present.

use std::collections::BTreeSet;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::{AbstractOp, Kind, Object, Value};

/// A set that is initially empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Set<V>(PhantomData<V>);

/// An operation on a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op<V> {
    /// Adds a value. The response is true if the value was absent.
    Add(V),
    /// Removes a value. The response is true if the value was present.
    Remove(V),
    /// Tests whether a value is present.
    #[doc(alias = "contains")]
    Has(V),
}

/// The boolean response of a set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ret(pub bool);

impl<V> Op<V> {
    pub(super) fn value(&self) -> &V {
        match self {
            Op::Add(value) | Op::Remove(value) | Op::Has(value) => value,
        }
    }
}

impl<V: Value> Object for Set<V> {
    type State = BTreeSet<V>;
    type Op = Op<V>;
    type Ret = Ret;
    type Held = V;

    fn init(&self) -> BTreeSet<V> {
        BTreeSet::new()
    }

    fn apply(&self, state: &mut BTreeSet<V>, op: &Op<V>) -> Ret {
        Ret(match op {
            Op::Add(value) => state.insert(value.clone()),
            Op::Remove(value) => state.remove(value),
            Op::Has(value) => state.contains(value),
        })
    }

    fn reads(&self, op: &Op<V>) -> bool {
        matches!(op, Op::Has(_))
    }

    fn silent(&self, op: &Op<V>, ret: &Ret) -> bool {
        self.reads(op) || !ret.0
    }

    fn part(&self, op: &Op<V>) -> Option<String> {
        Some(format!("{:?}", op.value()))
    }

    fn kind(&self) -> Kind {
        Kind::Set
    }

    fn abstract_op(&self, op: &Op<V>, ret: Option<&Ret>) -> AbstractOp<V> {
        let answer = ret.map(|ret| ret.0);
        match op {
            Op::Add(value) => AbstractOp::Add(value.clone(), answer),
            Op::Remove(value) => AbstractOp::Remove(value.clone(), answer),
            Op::Has(value) => AbstractOp::Has(value.clone(), answer),
        }
    }
}
