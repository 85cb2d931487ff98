//! The longest linearizable orders of a history, which a page draws as Porcupine does.

use crate::search::{FIRST, Limits, PreparedCall, PreparedHistory};
use crate::subject::{NONE, Subject};

use super::classifier::{self, Decided};

/// The steps that the searches of all parts share, and the least that a part gets.
const STEPS: u64 = 2_000_000;
const STEPS_MIN: u64 = 20_000;

/// A legal order of calls on one part of an object. It respects real time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LongestOrder {
    /// The calls in the order in which they take effect.
    pub calls: Vec<usize>,
    /// The calls that real time allows next. Each has a response that is illegal there. There are
    /// none if the order has every call that has returned.
    pub illegal: Vec<usize>,
}

impl LongestOrder {
    /// This order with other numbers for its calls, and without the calls that get none.
    #[must_use]
    pub fn renumbered(&self, number: &dyn Fn(usize) -> Option<usize>) -> LongestOrder {
        let all = |calls: &[usize]| calls.iter().filter_map(|call| number(*call)).collect();
        LongestOrder { calls: all(&self.calls), illegal: all(&self.illegal) }
    }
}

/// An order for each independent part of the object: a linearization, if the part has one.
/// Otherwise the order gets as far into the history as any other, and no call that has returned can
/// extend it. It may end earlier if the search runs out of steps.
pub fn longest_orders(subject: &dyn Subject) -> Vec<LongestOrder> {
    let parts = subject.numbered().split();
    let limits = Limits::steps(STEPS_MIN.max(STEPS / parts.len().max(1) as u64));
    let mut orders = Vec::new();
    for (_, part) in &parts {
        let order = match classifier::decide(subject, part, limits).decided {
            Decided::Order(calls) => LongestOrder { calls, illegal: Vec::new() },
            // The order in a core has only the few calls that were suspected.
            Decided::Core(_) | Decided::OutOfBudget(_) => {
                let mut history = PreparedHistory::new(subject, part);
                let furthest = history.furthest_order(limits);
                extended(&mut history, furthest)
            }
        };
        orders.push(order.renumbered(&|call| Some(part[call])));
    }
    orders
}

/// Appends calls that have returned to a legal order, for as long as one is legal. The search stops
/// at a return that it can't pass, without the calls that are concurrent with it.
fn extended(history: &mut PreparedHistory<'_>, mut order: Vec<usize>) -> LongestOrder {
    let PreparedHistory { machine, calls, .. } = history;
    let mut is_left = Vec::from_iter(calls.iter().map(|call| call.returned.is_some()));
    let mut state = FIRST;
    for call in &order {
        is_left[*call] = false;
        state = machine.step(state, calls[*call].op).0;
    }
    loop {
        let candidates = allowed_next(calls, &is_left);
        let legal = candidates.iter().find_map(|call| {
            let PreparedCall { op, ret, .. } = calls[*call];
            let (after, response) = machine.step(state, op);
            (ret == NONE || ret == response).then_some((*call, after))
        });
        let Some((call, after)) = legal else {
            return LongestOrder { calls: order, illegal: candidates };
        };
        order.push(call);
        is_left[call] = false;
        state = after;
    }
}

/// The calls that are left, and that no other call that is left precedes.
fn allowed_next(calls: &[PreparedCall], is_left: &[bool]) -> Vec<usize> {
    let left = || (0..calls.len()).filter(|call| is_left[*call]);
    let first_return = left().filter_map(|call| calls[call].returned).min();
    left().filter(|call| Some(calls[*call].invoked) <= first_return).collect()
}
