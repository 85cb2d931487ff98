//! The counter, with adds and reads.
//!
//! An add with an unknown outcome may or may not count, so each read has bounds: it includes all
//! adds that returned before the read began, and at most those that began before the read returned.
//! If the counter only grows, the values also order the reads, and it only remains to choose the
//! adds between consecutive reads.

use std::cmp::Reverse;
use std::collections::VecDeque;

use seedbed_support::limit;
use serde::{Deserialize, Serialize};

use super::{Object, Shortcut};
use crate::call::Call;

/// A counter that starts at 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Counter;

/// An operation on a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Adds a number, which may be negative. The response is `None`.
    Add(i64),
    /// Returns the sum.
    Read,
}

impl Object for Counter {
    type State = i64;
    type Op = Op;
    type Ret = Option<i64>;
    type Held = ();

    fn init(&self) -> i64 {
        0
    }

    fn apply(&self, sum: &mut i64, op: &Op) -> Option<i64> {
        let Op::Add(number) = op else { return Some(*sum) };
        *sum = sum.wrapping_add(*number);
        None
    }

    fn could_be_wrong(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        calls.iter().any(|call| call.ret.flatten().is_some())
    }

    fn reads(&self, op: &Op) -> bool {
        matches!(op, Op::Read | Op::Add(0))
    }

    fn shortcut(&self, calls: &[&Call<Op, Option<i64>>]) -> Option<Shortcut> {
        out_of_bounds(calls).or_else(|| growing(calls).map(Shortcut::Order))
    }
}

type Calls<'a> = [&'a Call<Op, Option<i64>>];

/// The first read that is not within its bounds.
#[doc(hidden)]
pub fn out_of_bounds(calls: &Calls<'_>) -> Option<Shortcut> {
    let events = super::events(calls);
    // The sums of what raises the counter and of what lowers it, as far as it is invoked, and
    // as far as it has returned.
    let (mut invoked, mut returned) = ([0_i128; 2], [0_i128; 2]);
    let mut before = vec![returned; calls.len()];
    for (call, returns) in events {
        match (calls[call].op, returns, calls[call].ret) {
            (Op::Add(number), ..) => {
                let sums = if returns { &mut returned } else { &mut invoked };
                sums[usize::from(number < 0)] += i128::from(number);
            }
            (Op::Read, false, _) => before[call] = returned,
            (Op::Read, true, Some(Some(sum))) => {
                let (least, most) = (before[call][0] + invoked[1], invoked[0] + before[call][1]);
                if !(least..=most).contains(&sum.into()) {
                    let why = format!(
                        "A read returns {sum}, but the adds give at least {least} and at most \
                             {most} at that time, whether or not those of unknown outcome count."
                    );
                    return Some(Shortcut::Contradiction(vec![call], why));
                }
            }
            (Op::Read, true, _) => (),
        }
    }
    None
}

/// The number of choices that are followed, for each try at one read. After each dead end there are
/// more, from further back.
const WIDTHS: [usize; 3] = [4, 24, 128];

/// The most adds of unknown outcome that a choice has left.
const UNKNOWN: usize = 64;

/// Limits the recursion.
const DEEPEST: usize = 5_000;

/// One choice of the adds before the reads so far.
#[derive(Clone, Default)]
struct Way {
    /// The adds that are invoked and not chosen, each after the time of its return and its amount.
    left: Vec<(u64, i64, usize)>,
    /// The time of the last read, and the last call in the trail.
    moment: u64,
    last: Option<usize>,
}

/// An order for a counter that only grows, if the most urgent adds lead to one.
fn growing(calls: &Calls<'_>) -> Option<Vec<usize>> {
    let (mut adds, mut reads) = (Vec::new(), Vec::new());
    for (place, call) in calls.iter().enumerate() {
        match (call.op, call.ret.flatten(), call.returned) {
            (Op::Add(amount @ 1..), _, by) => adds.push((by.unwrap_or(u64::MAX), amount, place)),
            (Op::Read, Some(sum), Some(returned)) => reads.push((sum, place, returned)),
            (Op::Read, _, None) => (),
            _ => return None,
        }
    }
    reads.sort_unstable();
    (1..reads.len()).rev().for_each(|at| reads[at - 1].2 = reads[at - 1].2.min(reads[at].2));
    // The choices before each read, and how many adds they know.
    let (mut before, mut trail) = (VecDeque::from([(vec![Way::default()], 0)]), Vec::new());
    let (mut at, mut stuck, mut tries) = (0_usize, 0, 0);
    while let Some(&(sum, read, by)) = reads.get(at) {
        let (ways, known) = before.back().filter(|_| !limit::is_over(None))?;
        let new = &adds[*known..adds.partition_point(|it| calls[it.2].invoked <= by).max(*known)];
        let lacks = sum.checked_sub(at.checked_sub(1).map_or(0, |it| reads[it].0))?;
        let ways = choose(calls, (ways, new), (read, lacks, by), *WIDTHS.get(tries)?, &mut trail);
        if ways.is_empty() {
            (stuck, tries) = (stuck.max(at), tries + 1);
            let back = (4 << (2 * tries)).min(before.len() - 1);
            before.truncate(before.len() - back);
            at -= back;
        } else {
            before.push_back((ways, known + new.len()));
            before.drain(..before.len().saturating_sub(300));
            (at, tries) = (at + 1, if at > stuck { 0 } else { tries });
        }
    }
    let (ways, known) = before.back()?;
    let (way, adds) = (&ways[0], adds[*known..].iter().copied());
    let mut order =
        Vec::from_iter(std::iter::successors(way.last, |it| trail[*it].1).map(|it| trail[it].0));
    order.reverse();
    let mut rest = Vec::from_iter(way.left.iter().copied().chain(adds).map(|it| it.2));
    rest.sort_unstable();
    order.extend(rest.into_iter().filter(|it| calls[*it].returned.is_some()));
    Some(order)
}

/// The best choices for one more read, which lacks an amount and takes effect by some time.
fn choose(
    calls: &Calls<'_>,
    (ways, new): (&[Way], &[(u64, i64, usize)]),
    (read, lacks, by): (usize, i64, u64),
    width: usize,
    trail: &mut Vec<(usize, Option<usize>)>,
) -> Vec<Way> {
    let mut next = Vec::new();
    for mut way in ways.iter().cloned() {
        way.admit(new);
        let (chosen, found, steps) = (Vec::new(), Vec::new(), 10 * width + 2 * way.left.len());
        let mut choice = Choice { calls, left: &way.left, chosen, found, steps };
        choice.go_on(0, lacks, (way.moment.max(calls[read].invoked), by));
        next.extend(
            choice.found.into_iter().map(|(chosen, moment)| (way.after(&chosen, moment), chosen)),
        );
    }
    next.sort_by_cached_key(|(way, _)| (way.rank(), way.moment));
    next.dedup_by_key(|(way, _)| way.rank());
    let recorded = |(way, mut chosen): (Way, Vec<usize>)| {
        chosen.sort_unstable();
        let last = chosen.into_iter().chain([read]).fold(way.last, |last, call| {
            trail.push((call, last));
            Some(trail.len() - 1)
        });
        Way { last, ..way }
    };
    next.into_iter().take(width).map(recorded).collect()
}

impl Way {
    fn admit(&mut self, new: &[(u64, i64, usize)]) {
        self.left.extend(new);
        // Small amounts fill any gap, so they are used last.
        self.left.sort_unstable_by_key(|it| (it.0, -it.1, it.2));
        let known = self.left.partition_point(|it| it.0 < u64::MAX);
        while self.left.len() > known + UNKNOWN {
            let equal = self.left[known..].chunk_by(|one, other| one.1 == other.1);
            let most = equal.max_by_key(|all| (all.len(), Reverse(all[0].2))).map(|all| all[0]);
            self.left.retain(|it| Some(*it) != most);
        }
    }

    fn after(&self, chosen: &[usize], moment: u64) -> Way {
        let left = self.left.iter().filter(|it| !chosen.contains(&it.2)).copied().collect();
        Way { left, moment, last: self.last }
    }

    /// The more adds of unknown outcome it has left, and the less it owes, the better.
    /// Ways of equal rank differ in nothing that matters.
    fn rank(&self) -> impl Ord + use<> {
        let owed: i128 =
            self.left.iter().filter(|it| it.0 < u64::MAX).map(|it| i128::from(it.1)).sum();
        (
            Reverse(self.left.iter().filter(|it| it.0 == u64::MAX).count()),
            owed,
            Vec::from_iter(self.left.iter().map(|it| (Reverse(it.0), it.1))),
        )
    }
}

/// Looks for sets of adds with a sum, the most urgent first.
struct Choice<'a> {
    calls: &'a Calls<'a>,
    left: &'a [(u64, i64, usize)],
    chosen: Vec<usize>,
    /// The sets, each with the earliest time of the read after them.
    found: Vec<(Vec<usize>, u64)>,
    /// How many steps are left.
    steps: usize,
}

impl Choice<'_> {
    /// The read comes after the invocations of those that are chosen, and before the returns of the
    /// others.
    fn go_on(&mut self, at: usize, lacks: i64, (from, by): (u64, u64)) {
        self.steps = self.steps.saturating_sub(1);
        let next = self.left.get(at).copied();
        if from > by || lacks < 0 || self.steps == 0 || at > DEEPEST {
            return;
        }
        match next {
            _ if lacks == 0 && next.is_none_or(|it| from <= it.0) => {
                self.found.push((self.chosen.clone(), from))
            }
            Some((returned, amount, add)) => {
                self.chosen.push(add);
                self.go_on(at + 1, lacks - amount, (from.max(self.calls[add].invoked), by));
                self.chosen.pop();
                let equal =
                    self.left[at..].partition_point(|it| (it.0, it.1) == (returned, amount));
                self.go_on(at + equal, lacks, (from, by.min(returned)));
            }
            None => (),
        }
    }
}
