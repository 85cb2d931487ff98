//! The counter that `seedbed judge` uses, whose adds may return the sum.
//!
//! Redis's `INCR` returns the sum after the add, and a fetch-and-add returns the sum before the
//! add. In Jepsen's tests an add echoes its argument, which carries no information.

use serde::{Deserialize, Serialize};

use super::counter::{self, Counter};
use super::{Object, Shortcut};
use crate::call::Call;

/// Which sum the adds of a counter return.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum SummingCounter {
    AfterTheAdd,
    BeforeTheAdd,
}

/// An operation of [`Counter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[doc(hidden)]
pub struct Op {
    pub plain: counter::Op,
    /// The number that the invocation of an add has, if it has one.
    pub argument: Option<i64>,
    /// Whether the response shows that an add returns a sum.
    pub returns_sum: bool,
}

type Calls<'a> = [&'a Call<Op, Option<i64>>];

/// Converts `calls` to calls on a counter whose adds return nothing.
#[doc(hidden)]
pub fn plain_calls(calls: &Calls<'_>) -> Vec<Call<counter::Op, Option<i64>>> {
    let plain = |call: &&Call<Op, Option<i64>>| {
        let ret = call.ret.map(|sum| sum.filter(|_| !call.op.returns_sum));
        call.with(call.op.plain, ret)
    };
    calls.iter().map(plain).collect()
}

/// The amount of an add that has returned a sum, and that sum.
fn amount_and_sum(call: &Call<Op, Option<i64>>) -> Option<(i64, i64)> {
    let counter::Op::Add(amount) = call.op.plain else { return None };
    Some((amount, call.ret??))
}

impl SummingCounter {
    /// How much of its own amount is in the sum that an add returns.
    pub fn own_share(self, amount: i128) -> i128 {
        if self == SummingCounter::AfterTheAdd { amount } else { 0 }
    }

    /// The first add whose sum is not within the bounds that the other adds give.
    fn out_of_bounds(self, calls: &Calls<'_>) -> Option<Shortcut> {
        // The sums of the positive and of the negative amounts.
        let mut invoked = [0_i128; 2];
        let mut returned = [0_i128; 2];
        let mut at_invocation = vec![returned; calls.len()];
        for (place, returns) in super::events(calls) {
            let counter::Op::Add(amount) = calls[place].op.plain else { continue };
            let sign = usize::from(amount < 0);
            let amount = i128::from(amount);
            if !returns {
                invoked[sign] += amount;
                at_invocation[place] = returned;
                continue;
            }
            returned[sign] += amount;
            let Some((_, sum)) = amount_and_sum(calls[place]) else { continue };
            let mut others = invoked;
            others[sign] -= amount;
            let own = self.own_share(amount);
            let least = own + at_invocation[place][0] + others[1];
            let most = own + others[0] + at_invocation[place][1];
            if !(least..=most).contains(&sum.into()) {
                let why = format!(
                    "An add returns {sum}, but the adds give at least {least} and at most {most} \
                     at that time, whether or not those of unknown outcome count."
                );
                return Some(Shortcut::Contradiction(vec![place], why));
            }
        }
        None
    }
}

/// Two adds that take the counter over the same numbers, although all adds go in one direction.
fn overlapping_adds(counter: SummingCounter, calls: &Calls<'_>) -> Option<Shortcut> {
    let has_sign = |sign: i64| {
        let is_such = |op| matches!(op, counter::Op::Add(amount) if amount.signum() == sign);
        calls.iter().any(|call| is_such(call.op.plain))
    };
    if has_sign(1) && has_sign(-1) {
        return None;
    }
    let step = |(place, call): (usize, &&Call<Op, Option<i64>>)| {
        let (amount, sum) = amount_and_sum(call).filter(|(amount, _)| *amount != 0)?;
        let amount = i128::from(amount);
        let before = i128::from(sum) - counter.own_share(amount);
        let after = before + amount;
        Some(Step { low: before.min(after), high: before.max(after), sum, place })
    };
    let mut steps = Vec::from_iter(calls.iter().enumerate().filter_map(step));
    steps.sort_unstable_by_key(|step| (step.low, step.place));
    let pair = steps.windows(2).find(|pair| pair[1].low < pair[0].high)?;
    let why = format!(
        "Two adds return {} and {}, so neither has counted the other.",
        pair[0].sum, pair[1].sum
    );
    Some(Shortcut::Contradiction(vec![pair[0].place, pair[1].place], why))
}

/// Two reads of which the later has the smaller sum, although the counter only grows.
fn read_goes_back(calls: &Calls<'_>) -> Option<Shortcut> {
    calls.iter().try_fold(0_i64, |total, call| match call.op.plain {
        counter::Op::Add(amount) => total.checked_add(amount).filter(|_| amount >= 0),
        counter::Op::Read => Some(total),
    })?;
    let mut highest = None;
    for (place, returns) in super::events(calls) {
        let (counter::Op::Read, Some(Some(sum))) = (calls[place].op.plain, calls[place].ret) else {
            continue;
        };
        if returns {
            highest = highest.max(Some((sum, place)));
        } else if let Some((earlier, other)) = highest.filter(|(earlier, _)| sum < *earlier) {
            let why =
                format!("A read returns {earlier} and a later one {sum}, but no add is negative.");
            return Some(Shortcut::Contradiction(vec![other, place], why));
        }
    }
    None
}

/// The sums before and after an add, the lesser first, and the one that it returned.
struct Step {
    low: i128,
    high: i128,
    sum: i64,
    place: usize,
}

impl Object for SummingCounter {
    type State = i64;
    type Op = Op;
    type Ret = Option<i64>;
    type Held = ();

    fn init(&self) -> i64 {
        0
    }

    fn apply(&self, sum: &mut i64, op: &Op) -> Option<i64> {
        let before = *sum;
        let plain = Counter.apply(sum, &op.plain);
        match self {
            _ if !op.returns_sum => plain,
            SummingCounter::AfterTheAdd => Some(*sum),
            SummingCounter::BeforeTheAdd => Some(before),
        }
    }

    fn could_be_wrong(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        calls.iter().any(|call| call.ret.flatten().is_some())
    }

    fn reads(&self, op: &Op) -> bool {
        Counter.reads(&op.plain)
    }

    fn shortcut(&self, calls: &Calls<'_>) -> Option<Shortcut> {
        let plain = plain_calls(calls);
        let plain = Vec::from_iter(&plain);
        if calls.iter().all(|call| !call.op.returns_sum) {
            return counter::out_of_bounds(&plain)
                .or_else(|| read_goes_back(calls))
                .or_else(|| Counter.shortcut(&plain));
        }
        let contradiction = overlapping_adds(*self, calls).or_else(|| self.out_of_bounds(calls));
        contradiction.or_else(|| counter::out_of_bounds(&plain)).or_else(|| read_goes_back(calls))
    }
}
