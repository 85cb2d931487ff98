//! A queue delivers each value at least once, as in Jepsen's checker `total-queue`.
//!
//! A value that has not come out is only lost if the queue was found empty afterwards: by a drain,
//! or by a dequeue that follows all enqueues.

use seedbed_histories::history::{Call, History, Value};
use seedbed_histories::object::unordered_queue::Op;
use seedbed_support::interner::Interner;
use seedbed_support::plural::counted;

use super::definition::{Checked, Invariant};
use super::final_reads::FinalReads;
use super::findings::{Example, Findings, listed};
use crate::verdict::{Vacuous, Verdict};

const ABOUT: &str = "each acknowledged value comes out of a queue at least once, and no other does";

pub static INVARIANT: Invariant = Invariant {
    name: "total-queue",
    object: "unordered-queue",
    about: ABOUT,
    about_eventual: ABOUT,
    implied_by: &["eventual"],
    // In a linearization, a dequeue of unknown outcome may take a value that is lost here.
    is_eventual_implied: false,
    needs_timing: true,
    has_specification: true,
};

type Ret = Option<Vec<Value>>;

/// The calls with one value, by their indices.
#[derive(Clone, Default)]
struct Tally {
    first_put: Option<usize>,
    puts: usize,
    acknowledged: Vec<usize>,
    takes: Vec<usize>,
}

fn tallies(calls: &[Call<Op<Value>, Ret>]) -> (Vec<&Value>, Vec<Tally>) {
    let (mut values, mut tallies) = (Interner::new(0), Vec::new());
    for (index, call) in calls.iter().enumerate() {
        let put = if let Op::Put(value) = &call.op { Some(value) } else { None };
        for value in put.into_iter().chain(call.op.taken().unwrap_or_default().0) {
            let id = values.id(value) as usize;
            tallies.resize(values.values.len(), Tally::default());
            let tally = &mut tallies[id];
            if put.is_some() {
                tally.first_put.get_or_insert(index);
                tally.puts += 1;
                tally.acknowledged.extend(call.returned.map(|_| index));
            } else {
                tally.takes.push(index);
            }
        }
    }
    (values.values, tallies)
}

/// The last call that shows that nothing is left, unless a drain of unknown outcome may have taken
/// anything.
fn last_emptying(history: &History<Op<Value>, Ret>) -> Option<usize> {
    let calls = history.calls();
    let first_final = FinalReads::of(history, |op| matches!(op, Op::Put(_))).first;
    let last = (0..calls.len()).rfind(|call| match calls[*call].op {
        Op::Take(Some(None)) => *call >= first_final,
        Op::Drain(Some(_)) => true,
        _ => false,
    });
    last.filter(|_| calls.iter().all(|call| call.op != Op::Drain(None)))
}

/// Checks the history of a queue.
pub fn judge(history: &History<Op<Value>, Ret>) -> Checked {
    let calls = history.calls();
    let (values, tallies) = tallies(calls);
    let emptying = last_emptying(history);
    let mut findings = Findings::default();
    let (mut waiting, mut repeated) = (Vec::new(), Vec::new());
    for (value, Tally { first_put, puts, acknowledged, takes }) in values.iter().zip(&tallies) {
        let example = |why: &str, calls| Example {
            subject: format!("{value:?}"),
            sentence: format!("{value:?} {why}."),
            calls,
        };
        let is_early =
            |take: &&usize| first_put.is_none_or(|put| calls[**take].precedes(&calls[put]));
        if let Some(&take) = takes.iter().find(is_early) {
            let why = "comes out, but nobody had enqueued it by then, or its enqueue failed";
            let calls = || first_put.iter().copied().chain([take]).collect();
            findings.add("Unexpected values", &|| example(why, calls()));
        } else if takes.len() > *puts {
            repeated.push(value);
        }
        if takes.len() < acknowledged.len() {
            let precede = |end: &usize| {
                acknowledged.iter().filter(|put| calls[**put].precedes(&calls[*end])).count()
            };
            match emptying.filter(|end| precede(end) > takes.len()) {
                Some(end) => findings.add("Lost values", &|| {
                    let why = "is lost: the queue is found empty, and it has not come out once \
                               for each acknowledged enqueue";
                    example(why, [&acknowledged[..], takes, &[end]].concat())
                }),
                None => waiting.push(value),
            }
        }
    }
    let list = |name, values: &[&&Value]| {
        let words = values.iter().map(|value| format!("{value:?}"));
        (!values.is_empty()).then(|| listed(name, values.len(), words))
    };
    let delivered = tallies.iter().filter(|tally| !tally.takes.is_empty()).count();
    match list("Not yet dequeued", &waiting) {
        _ if !findings.is_empty() => (),
        Some(waiting) => {
            let why = "no drain shows whether all values come out";
            return Ok(Verdict::NotApplicable(format!("{why}. {}", waiting.trim_end_matches('.'))));
        }
        None if delivered == 0 => return Err(Vacuous::NoMessage),
        None => (),
    }
    let success =
        format!("The queue delivers {}; none is lost or invented.", counted(delivered, "value"));
    Ok(findings.verdict(success, Vec::from_iter(list("Duplicate values", &repeated))))
}
