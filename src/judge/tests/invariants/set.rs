//! The definition of a set's checks, element by element and call by call.

use std::collections::BTreeSet;

use super::sample::{Anomalies, Call, HARMLESS, Operation, Sample, compare};
use crate::random::TestRng;

#[derive(PartialEq)]
enum Op {
    Add(usize),
    Remove(usize),
    Contains(usize, bool),
    Read(Vec<usize>),
}

const ELEMENTS: usize = 3;

/// How often a call found an element, if it looked for it.
fn found(call: &Call<Op>, element: usize) -> Option<usize> {
    match &call.op {
        Op::Read(all) => Some(all.iter().filter(|other| **other == element).count()),
        Op::Contains(other, answer) if *other == element => Some(usize::from(*answer)),
        _ => None,
    }
}

/// Adds the anomalies of one element. Returns whether a read shows the result of an update.
fn check(
    sample: &Sample<Op>,
    element: usize,
    is_eventual: bool,
    kinds: &mut BTreeSet<&str>,
) -> bool {
    let adds = || sample.calls().filter(|call| call.op == Op::Add(element));
    let removes = || sample.calls().filter(|call| call.op == Op::Remove(element));
    let reads = || sample.returned().filter(|call| found(call, element).is_some());
    let finals = || reads().filter(|read| is_eventual && sample.is_final(read));
    let has = |read: &Call<Op>| found(read, element) > Some(0);
    let is_added = adds().count() > 0;
    let Some(last) = reads().next_back() else { return false };
    let in_time = |update: &&Call<Op>| !last.precedes(update);
    let must_have = |read: &Call<Op>| {
        adds().any(|add| add.precedes(read) && removes().filter(in_time).all(|it| it.precedes(add)))
            || is_added
                && removes().filter(in_time).count() == 0
                && reads().any(|other| has(other) && other.precedes(read))
    };
    let must_lack = |read: &Call<Op>| {
        removes().any(|remove| {
            remove.precedes(read) && adds().filter(in_time).all(|add| add.precedes(remove))
        })
    };
    let is_wrong = |read: &Call<Op>| if has(read) { must_lack(read) } else { must_have(read) };
    if reads().any(|read| has(read) && adds().all(|add| read.precedes(add))) {
        kinds.insert("Unexpected elements");
    }
    if reads().any(|read| found(read, element) > Some(1)) {
        kinds.insert("Duplicate elements");
    }
    if has(last) && reads().any(|read| !has(read) && must_have(read)) {
        kinds.insert("Stale elements");
    }
    let is_settled = is_added && adds().chain(removes()).all(|update| update.end.is_some());
    if is_wrong(last) {
        kinds.insert(if has(last) { "Lost removes" } else { "Lost elements" });
    } else if finals().any(is_wrong) || is_settled && finals().any(has) && !finals().all(has) {
        kinds.insert("Diverged elements");
    }
    has(last) || must_lack(last)
}

impl Operation for Op {
    const OBJECT: &str = "set";
    const MODEL: &str = "set-full";
    const KINDS: &[&str] = &[
        "Unexpected elements",
        "Duplicate elements",
        "Stale elements",
        "Lost elements",
        "Lost removes",
        "Diverged elements",
    ];

    fn random(rng: &mut TestRng, earlier: &[Call<Op>], is_late: bool) -> Op {
        let element = rng.below(ELEMENTS);
        match (rng.percent(if is_late { 10 } else { 80 }), rng.percent(85)) {
            (true, true) => Op::Add(element),
            (true, false) => Op::Remove(element),
            (false, false) => Op::Contains(element, rng.percent(40)),
            (false, true) => {
                let extra = rng.percent(5).then_some(element);
                let is_seen = |element: &usize| {
                    earlier.iter().any(|call| call.op == Op::Add(*element)) && rng.percent(80)
                };
                Op::Read((0..ELEMENTS).filter(is_seen).chain(extra).collect())
            }
        }
    }

    fn is_update(&self) -> bool {
        matches!(self, Op::Add(_) | Op::Remove(_))
    }

    fn edn(&self, has_returned: bool) -> String {
        match (self, has_returned) {
            (Op::Add(element), _) => format!("add :value {element}"),
            (Op::Remove(element), _) => format!("remove :value {element}"),
            (Op::Contains(element, _), false) => format!("contains :value {element}"),
            (Op::Contains(_, answer), true) => format!("contains :value {answer}"),
            (Op::Read(_), false) => "read".to_owned(),
            (Op::Read(all), true) => format!("read :value {all:?}"),
        }
    }

    fn anomalies(sample: &Sample<Op>, is_eventual: bool) -> Anomalies {
        let mut kinds = BTreeSet::new();
        let shown =
            (0..ELEMENTS).filter(|element| check(sample, *element, is_eventual, &mut kinds));
        let is_read_at_end = |element| {
            sample.returned().any(|read| sample.is_final(read) && found(read, element).is_some())
        };
        let converges = sample.calls().all(|call| match call.op {
            Op::Add(element) | Op::Remove(element) => !is_eventual || is_read_at_end(element),
            _ => true,
        });
        (shown.count() > 0 && converges || kinds.iter().any(|kind| !HARMLESS.contains(kind)))
            .then_some(kinds)
    }
}

#[test]
fn a_set_agrees_with_the_definition() {
    compare::<Op>(20_000);
}

#[test]
#[ignore = "full size"]
fn full_size_a_set_agrees_with_the_definition_in_more_histories() {
    compare::<Op>(100_000);
}
