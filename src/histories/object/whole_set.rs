//! The set that can also be read as a whole, as in Jepsen's set test.
//!
//! Most tests only add to the set. The reads then form a chain, in which each read includes the
//! previous one, and each add is placed just before the first read that contains its value. That
//! gives an order of all calls. If this order does not respect real time, no legal order does.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use seedbed_support::sorting::SortByInteger;
use serde::{Deserialize, Serialize};

use super::{Object, Set, Shortcut, Value, set};
use crate::call::Call;

/// A set that is initially empty, and can be read as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WholeSet<V>(PhantomData<V>);

/// An operation on a set that can be read as a whole.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op<V> {
    /// An operation on a single value.
    One(set::Op<V>),
    /// Returns all values.
    Read,
}

/// A response of a set that can be read as a whole.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret<V> {
    /// The response to an operation on a single value.
    One(set::Ret),
    /// All values, sorted.
    All(Vec<V>),
}

impl<V: Value + Default> Object for WholeSet<V> {
    type State = BTreeSet<V>;
    type Op = Op<V>;
    type Ret = Ret<V>;
    type Held = V;

    fn init(&self) -> BTreeSet<V> {
        BTreeSet::new()
    }

    fn apply(&self, values: &mut BTreeSet<V>, op: &Op<V>) -> Ret<V> {
        match op {
            Op::One(op) => Ret::One(Set::default().apply(values, op)),
            Op::Read => Ret::All(values.iter().cloned().collect()),
        }
    }

    fn reads(&self, op: &Op<V>) -> bool {
        matches!(op, Op::Read | Op::One(set::Op::Has(_)))
    }

    fn shortcut(&self, calls: &[&Call<Op<V>, Ret<V>>]) -> Option<Shortcut> {
        let (mut adds, mut reads) = (BTreeMap::new(), Vec::new());
        for (place, call) in calls.iter().enumerate() {
            match (&call.op, &call.ret) {
                (Op::One(set::Op::Add(value)), None | Some(Ret::One(set::Ret(true)))) => {
                    adds.insert(value, place).is_none().then_some(())?;
                }
                (Op::Read, Some(Ret::All(values))) => reads.push((&values[..], place)),
                (Op::Read, _) => (),
                _ => return None,
            }
        }
        reads.sort_by_integer(|(values, _)| values.len());
        Some(match ranks(calls.len(), &adds, &reads) {
            Ok(ranks) => in_order(calls, &ranks),
            Err(contradiction) => contradiction,
        })
    }
}

/// The place of each call in the chain, and for an add the first read that has its value.
type Ranks = Vec<(usize, Option<usize>)>;

fn ranks<V: Value>(
    calls: usize,
    adds: &BTreeMap<&V, usize>,
    reads: &[(&[V], usize)],
) -> Result<Ranks, Shortcut> {
    let mut ranks = vec![(usize::MAX, None); calls];
    let mut before: (&[V], usize) = (&[], 0);
    for &(values, read) in reads {
        let mut old = before.0.iter().peekable();
        let mut new = values.iter().filter(|value| old.next_if_eq(value).is_none());
        if let Some(twice) = values.windows(2).find(|two| two[0] == two[1]) {
            let why = format!("A read has {:?} twice.", twice[0]);
            return Err(Shortcut::Contradiction(vec![read], why));
        }
        let strange = new.find(|value| {
            adds.get(value).map(|add| ranks[*add] = (2 * values.len(), Some(read))).is_none()
        });
        if let Some(value) = strange {
            let why = format!("A read has {value:?}, which nobody added.");
            return Err(Shortcut::Contradiction(vec![read], why));
        }
        if let Some(lacks) = old.next() {
            let other = values.iter().find(|value| before.0.binary_search(value).is_err());
            let other = other.expect("the second read is no smaller");
            let why = format!("One read has {lacks:?} without {other:?}, and one the reverse.");
            return Err(Shortcut::Contradiction(vec![before.1, read], why));
        }
        ranks[read].0 = 2 * values.len() + 1;
        before = (values, read);
    }
    Ok(ranks)
}

/// The calls by their ranks, or two that this order has the wrong way round.
fn in_order<V: Value>(calls: &[&Call<Op<V>, Ret<V>>], ranks: &Ranks) -> Shortcut {
    let is_unknown_read = |call: usize| calls[call].op == Op::Read && ranks[call].0 == usize::MAX;
    let counts = |call: &usize| calls[*call].returned.is_some() || ranks[*call].1.is_some();
    let mut order: Vec<usize> = (0..calls.len()).filter(counts).collect();
    order.sort_by_integer(|call| ranks[*call].0);
    // A read says most of what is wrong, so reads are compared first.
    for only_reads in [true, false] {
        let mut latest: Option<usize> = None;
        for &call in order.iter().filter(|call| !is_unknown_read(**call)) {
            if let Some(later) = latest.filter(|later| calls[call].precedes(calls[*later])) {
                return wrong_way_round(calls, call, (later, ranks[later].1));
            }
            if !only_reads || calls[call].op == Op::Read {
                latest = latest.max(Some(call));
            }
        }
    }
    // A read whose response is unknown fits wherever real time puts it.
    let mut moment = 0;
    let mut timed = Vec::from_iter(order.into_iter().map(|call| {
        if !is_unknown_read(call) {
            moment = moment.max(calls[call].invoked);
        }
        (if is_unknown_read(call) { calls[call].invoked } else { moment }, call)
    }));
    timed.sort_by_integer(|(moment, _)| *moment);
    Shortcut::Order(timed.into_iter().map(|(_, call)| call).collect())
}

/// Says whether a value that a read lacks is lost, or only stale because the last read has it.
fn missing<V: Value>(calls: &[&Call<Op<V>, Ret<V>>], value: &V, evidence: &str) -> String {
    let is_in_last_read = calls.iter().rev().find_map(|call| match &call.ret {
        Some(Ret::All(values)) => Some(values.contains(value)),
        _ => None,
    });
    match is_in_last_read {
        Some(true) => format!("{value:?} is stale: {evidence}, but the last read has it."),
        _ => format!("{value:?} is lost: {evidence}."),
    }
}

/// `first` returned before `later` was invoked, but the reads show the reverse.
fn wrong_way_round<V: Value>(
    calls: &[&Call<Op<V>, Ret<V>>],
    first: usize,
    (later, seen_by): (usize, Option<usize>),
) -> Shortcut {
    let why = match (&calls[first].op, &calls[first].ret, &calls[later].op, &calls[later].ret) {
        (Op::One(one), _, Op::One(other), _) => {
            let (one, other) = (one.value(), other.value());
            format!("A read has {other:?} without {one:?}, which was added before it.")
        }
        (Op::One(add), ..) => {
            missing(calls, add.value(), "it was added, and a later read lacks it")
        }
        (_, _, Op::One(add), _) => format!("A read has {:?} before it is added.", add.value()),
        (_, Some(Ret::All(more)), _, Some(Ret::All(fewer))) => {
            let lost = more.iter().find(|value| fewer.binary_search(value).is_err());
            let lost = lost.expect("the earlier read is larger");
            missing(calls, lost, "a read has it, and a later one lacks it")
        }
        _ => unreachable!("reads with a rank have a response"),
    };
    let seen_by = seen_by.filter(|_| calls[first].op != Op::Read);
    Shortcut::Contradiction([first, later].into_iter().chain(seen_by).collect(), why)
}
