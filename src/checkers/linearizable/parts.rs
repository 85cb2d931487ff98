//! Checks the independent parts of an object, the expensive ones in parallel.
//!
//! Every part first gets a small share of the step budget in the calling thread, which is enough
//! for most parts. The undecided parts then get growing shares, in rounds, and are distributed over
//! the threads. So a hard part does not hide a violated one, and the budget of each part, and
//! therefore the verdict, is the same for any number of threads.

use std::borrow::Cow;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use seedbed_support::memory_limit;
use seedbed_support::small::SmallSet;
use seedbed_support::sorting::SortByInteger;

use super::Effort;
use super::classifier::{self, Decided, Decision};
use crate::search::{Limits, Spent};
use crate::subject::Subject;
use crate::subject::numbered::NumberedHistory;
use crate::verdict::{Progress, Unknown, Verdict, Witness};

/// A part: its number, if it has one, and its calls.
type Part = (Option<u32>, Vec<usize>);

/// The steps that every part gets at first.
const FIRST_STEPS: u64 = 20_000;

/// The factor by which the steps grow from one round to the next.
const GROWTH: u64 = 8;

/// The greatest number of parallel searches. They share the memory.
const MOST_THREADS: usize = 16;

/// Checks a history for linearizability, with the cheapest applicable algorithm for each part.
pub fn judge(subject: &dyn Subject, effort: Effort) -> Verdict {
    judge_by(subject, subject.numbered().split(), effort, classifier::decide)
}

/// Checks a history for linearizability with the general search, without splitting the object into
/// parts.
pub fn judge_as_a_whole(subject: &dyn Subject, effort: Effort) -> Verdict {
    let all = (0..subject.size()).collect();
    judge_by(subject, vec![(None, all)], effort, |subject, part, limits| {
        classifier::by_search(subject, part, limits, None)
    })
}

/// A function that judges one part.
type Decide = fn(&dyn Subject, &[usize], Limits) -> Decision;

/// Judges the parts of a history with `decide`.
fn judge_by(
    subject: &dyn Subject,
    mut parts: Vec<Part>,
    effort: Effort,
    decide: Decide,
) -> Verdict {
    // Small parts come first: they leave more of the budget to those that need it.
    parts.sort_by_integer(|(_, calls)| calls.len());
    let mut judging = Judging { subject, found: Found::default(), count: parts.len() };
    let share = effort.steps / parts.len().max(1) as u64;
    // A single part gets the whole budget at once, so it never starts again.
    let steps = if parts.len() == 1 { share } else { share.min(FIRST_STEPS) };
    let moment = Limits { steps, bytes: effort.bytes, until: effort.until };
    let mut undecided = Vec::new();
    for part in parts {
        let decision = decide(subject, &part.1, moment);
        if matches!(decision.decided, Decided::OutOfBudget(_)) && moment.steps < effort.steps {
            judging.found.steps += decision.steps;
            undecided.push(part);
        } else if let Some(violated) = judging.record(part, decision) {
            return violated;
        }
    }
    let mut steps = moment.steps;
    while !undecided.is_empty() {
        let share = effort.steps.saturating_sub(judging.found.steps) / undecided.len() as u64;
        let is_last = undecided.len() == 1 || steps.saturating_mul(GROWTH * GROWTH) > share;
        steps = if is_last { share } else { steps * GROWTH };
        let threads = effort.threads.clamp(1, MOST_THREADS).min(undecided.len());
        let bytes = effort.bytes / undecided.len().min(MOST_THREADS);
        let limits = Limits { steps, bytes, until: effort.until };
        let decisions = in_parallel(&undecided, threads, |part| decide(subject, &part.1, limits));
        for (part, decision) in std::mem::take(&mut undecided).into_iter().zip(decisions) {
            if !is_last
                && matches!(&decision.decided, Decided::OutOfBudget(it) if it.spent == Spent::Steps)
            {
                judging.found.steps += decision.steps;
                undecided.push(part);
            } else if let Some(violated) = judging.record(part, decision) {
                return violated;
            }
        }
    }
    judging.finish()
}

/// Decides parts in parallel. Parts after the first violated one are left out.
fn in_parallel(
    parts: &[Part],
    threads: usize,
    decide: impl Fn(&Part) -> Decision + Sync,
) -> Vec<Decision> {
    let (next, violated) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
    let decisions: Vec<Mutex<Option<Decision>>> = parts.iter().map(|_| Mutex::default()).collect();
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(part) = parts.get(index) else { return };
            if index > violated.load(Ordering::Relaxed) {
                return;
            }
            let decision = decide(part);
            if matches!(decision.decided, Decided::Core(_)) {
                violated.fetch_min(index, Ordering::Relaxed);
            }
            *decisions[index].lock().expect("nobody panics with a lock") = Some(decision);
        }
    };
    match threads {
        0 | 1 => work(),
        _ => std::thread::scope(|scope| {
            for _ in 0..threads {
                let inherited = memory_limit::current();
                scope.spawn(move || {
                    memory_limit::enter(inherited);
                    work();
                });
            }
        }),
    }
    let decided = decisions.into_iter().map(|one| one.into_inner().expect("as above"));
    decided.map_while(|one| one).collect()
}

/// The results so far.
#[derive(Default)]
struct Found {
    steps: u64,
    /// The calls of explained parts, with the times at which they take effect.
    points: Vec<(u64, u32, u32)>,
    /// For each undecided part the number of explained calls.
    undecided: Vec<usize>,
    spent: Spent,
    procedures: SmallSet<&'static str>,
    refuted: SmallSet<&'static str>,
}

struct Judging<'a> {
    subject: &'a dyn Subject,
    found: Found,
    count: usize,
}

impl Judging<'_> {
    /// Records a decision. If the part is violated, returns the verdict.
    fn record(&mut self, (part, calls): Part, decision: Decision) -> Option<Verdict> {
        let found = &mut self.found;
        found.steps += decision.steps;
        found.refuted.extend(decision.refuted);
        match decision.decided {
            Decided::Order(order) => {
                found.procedures.insert(decision.procedure);
                found.points.extend(linearization_points(self.subject.numbered(), &calls, &order));
            }
            Decided::OutOfBudget(unfinished) => {
                found.undecided.push(unfinished.order.len());
                found.spent = found.spent.max(unfinished.spent);
            }
            Decided::Core(mut core) => {
                found.procedures = SmallSet::from_iter([decision.procedure]);
                core.algorithm = self.algorithm();
                if let Some(stuck) = &mut core.stuck {
                    let name = |part| self.subject.numbered().part_name(part).clone();
                    stuck.part = part.map(name);
                }
                return Some(Verdict::Violated(*core));
            }
        }
        None
    }

    /// The procedures that decided, in alphabetical order.
    fn algorithm(&self) -> Cow<'static, str> {
        let Found { procedures, refuted, .. } = &self.found;
        let listed = |names: &SmallSet<&str>| names.iter().copied().collect::<Vec<_>>().join(" + ");
        match (procedures.first(), procedures.len(), refuted.is_empty()) {
            (None, ..) => Cow::default(),
            (Some(only), 1, true) => Cow::Borrowed(only),
            (_, _, true) => listed(procedures).into(),
            _ => format!("{} ({} was refuted)", listed(procedures), listed(refuted)).into(),
        }
    }

    fn finish(mut self) -> Verdict {
        let algorithm = self.algorithm();
        let Found { steps, points, undecided, spent, .. } = &mut self.found;
        let Some(explained) = undecided.iter().max().copied() else {
            points.sort_unstable();
            let order = points.iter().map(|(_, _, call)| *call as usize).collect();
            let explanation =
                "An order of the calls explains every response and respects real time.";
            return Verdict::Holds(Witness { algorithm, explanation: explanation.into(), order });
        };
        let (parts_fine, parts) = (self.count - undecided.len(), self.count);
        let progress = Progress { steps: *steps, spent: *spent, parts_fine, parts, explained };
        Verdict::Unknown(Unknown { explanation: progress.to_string(), progress: Some(progress) })
    }
}

/// For each call of a part's order: its linearization time, its position in the order, and its
/// index. Sorting these merges the parts. Each call takes effect as early as possible, at its
/// invocation or together with the call before it. That is never after its own return, so the
/// merged order respects real time.
fn linearization_points(
    history: &NumberedHistory,
    calls: &[usize],
    order: &[usize],
) -> impl Iterator<Item = (u64, u32, u32)> {
    let mut moment = 0;
    order.iter().enumerate().map(move |(place, call)| {
        moment = moment.max(history.calls[calls[*call]].from);
        (moment, place as u32, calls[*call] as u32)
    })
}
