//! The definition of a counter's checks, by every subset of the adds.

use std::collections::BTreeSet;

use super::sample::{Anomalies, Call, Operation, Sample, compare};
use crate::random::TestRng;

enum Op {
    Add(i64),
    Read(i64),
}

/// The sum of each set of adds that a read may have counted.
fn sums(sample: &Sample<Op>, read: &Call<Op>, may_be_stale: bool) -> Vec<i64> {
    let mut sums = vec![0];
    for add in sample.calls().filter(|add| !read.precedes(add)) {
        let Op::Add(amount) = add.op else { continue };
        let with = Vec::from_iter(sums.iter().map(|sum| sum + amount));
        sums.retain(|_| may_be_stale || !add.precedes(read));
        sums.extend(with);
    }
    sums
}

impl Operation for Op {
    const OBJECT: &str = "counter";
    const MODEL: &str = "counter-bounds";
    const KINDS: &[&str] = &["Reads out of bounds", "Wrong final reads", "Diverged final reads"];

    fn random(rng: &mut TestRng, earlier: &[Call<Op>], is_late: bool) -> Op {
        if rng.percent(if is_late { 10 } else { 80 }) {
            return Op::Add(rng.below(9) as i64 - 3);
        }
        let error = if rng.percent(10) { rng.below(5) as i64 - 2 } else { 0 };
        let counted = earlier.iter().map(|call| match call.op {
            Op::Add(amount) if rng.percent(if call.end.is_some() { 90 } else { 50 }) => amount,
            _ => 0,
        });
        Op::Read(counted.sum::<i64>() + error)
    }

    fn is_update(&self) -> bool {
        matches!(self, Op::Add(_))
    }

    fn edn(&self, has_returned: bool) -> String {
        match self {
            Op::Add(amount) => format!("add :value {amount}"),
            Op::Read(sum) if has_returned => format!("read :value {sum}"),
            Op::Read(_) => "read".to_owned(),
        }
    }

    fn anomalies(sample: &Sample<Op>, is_eventual: bool) -> Anomalies {
        let reads = sample.returned().filter_map(|call| match call.op {
            Op::Read(sum) => Some((call, sum)),
            Op::Add(_) => None,
        });
        reads.clone().next()?;
        let is_out = |may_be_stale| {
            reads.clone().any(|(read, sum)| {
                let sums = sums(sample, read, may_be_stale);
                sums.iter().all(|other| *other < sum) || sums.iter().all(|other| *other > sum)
            })
        };
        let mut kinds = BTreeSet::from_iter(is_out(is_eventual).then_some("Reads out of bounds"));
        let finals = reads.clone().filter(|(read, _)| is_eventual && sample.is_final(read));
        let (possible, wrong): (Vec<_>, Vec<_>) =
            finals.partition(|(read, sum)| sums(sample, read, false).contains(sum));
        kinds.extend(wrong.first().map(|_| "Wrong final reads"));
        for (first, before) in &possible {
            for (_, after) in possible.iter().filter(|(second, _)| first.precedes(second)) {
                let leads_there = |add: &Call<Op>| {
                    add.end.is_none() && matches!(add.op, Op::Add(by) if by * (after - before) > 0)
                };
                if after != before && !sample.calls().any(leads_there) {
                    kinds.insert("Diverged final reads");
                }
            }
        }
        (!kinds.is_empty() || !possible.is_empty() || !is_eventual).then_some(kinds)
    }
}

#[test]
fn a_counter_agrees_with_the_definition() {
    compare::<Op>(20_000);
}

#[test]
#[ignore = "full size"]
fn full_size_a_counter_agrees_with_the_definition_in_more_histories() {
    compare::<Op>(100_000);
}
