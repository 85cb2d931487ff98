//! Shrinking of a violation: applies sound reductions as long as the remaining calls have no legal
//! order.
//!
//! `contradiction.rs` lists the reductions with their proofs. They serve both linearizability and
//! sequential consistency. For sequential consistency, a call that becomes unconstrained is also
//! removed from program order.

use std::collections::BTreeMap;
use std::slice;
use std::time::Instant;

use seedbed_histories::object::Visit;
use seedbed_support::delta::leave_out;
use seedbed_support::limit;
use seedbed_support::sorting::CompactSort;

use super::{Constraint, FIRST, Limits, Machine, PreparedCall};
use crate::subject::{Contract, NONE, Subject};

/// The steps that a core may always take, in addition to a multiple of the verdict's steps.
const EFFORT: u64 = 2_000_000;

/// The minimal budget of one attempt, if that much is left.
const TRY: u64 = 100_000;

/// The most parts of which each is tried alone. Each attempt looks at all calls.
const MOST_SINGLE_PARTS: usize = 64;

/// A search for orders of some kind.
pub trait Refute<'a> {
    /// True if the order has to respect real time.
    const REAL_TIME: bool;

    /// The object's transitions.
    fn machine(&mut self) -> &mut Machine<'a>;

    /// Whether calls with these constraints have no order; `None` if that is undecided. Also
    /// returns the number of steps.
    fn refutes(&mut self, constraints: &[Constraint], limits: Limits) -> (Option<bool>, u64);
}

/// A group of calls that can be dropped together, including refusals that they may have caused.
/// Calls with unknown responses are set free, because without the group they may have no legal one.
#[derive(Clone, Debug)]
pub struct Erasure {
    /// The calls to drop.
    pub gone: Vec<usize>,
    /// The calls to set free.
    pub freed: Vec<usize>,
}

/// A sound reduction.
#[derive(Clone, Debug)]
enum Reduction {
    /// Drops a group of calls.
    Erase(Erasure),
    /// Drops this call.
    Drop(usize),
    /// Sets this call free.
    Free(usize),
    /// Lets this call take effect as recorded, or not at all.
    Spare(usize),
}

/// The calls of a contradiction, as indices among the prepared calls.
#[derive(Clone, Debug, Default)]
pub struct Contradiction {
    /// The calls that take effect as recorded.
    pub calls: Vec<usize>,
    /// The members of `calls` that only explain the responses of the other members.
    pub context: Vec<usize>,
    /// Calls that may take effect at any time, or never.
    pub free: Vec<usize>,
}

/// A contradiction that is being reduced.
pub struct Shrinking<'a, S> {
    /// The judged calls.
    pub subject: &'a dyn Subject,
    /// All calls.
    pub calls: Vec<PreparedCall>,
    /// The search for orders.
    pub searches: S,
    /// The current constraint of each call. The remaining calls always contradict each other.
    pub constraints: Vec<Constraint>,
    /// True if every reduction was decided.
    pub minimal: bool,
    /// The number of steps that are left.
    pub steps: u64,
    /// The time at which the reduction ends.
    pub until: Option<Instant>,
}

impl<'a, S: Refute<'a>> Shrinking<'a, S> {
    /// Starts with all calls, which have no order. It took `steps` steps to decide that.
    pub fn new(subject: &'a dyn Subject, calls: &[PreparedCall], searches: S, steps: u64) -> Self {
        let (constraints, steps) = (vec![Constraint::Bound; calls.len()], EFFORT + 4 * steps);
        let (calls, minimal, until) = (calls.to_vec(), true, None);
        Shrinking { subject, calls, searches, constraints, minimal, steps, until }
    }

    /// The remaining calls.
    pub fn left(&self) -> Vec<usize> {
        let left = self
            .constraints
            .iter()
            .enumerate()
            .filter(|(_, constraint)| **constraint != Constraint::Out);
        left.map(|(call, _)| call).collect()
    }

    /// The remaining calls: first those with a fixed response or return, then the free ones.
    pub fn core(&self) -> (Vec<usize>, Vec<usize>) {
        self.left().into_iter().partition(|call| self.is_bound(*call))
    }

    fn is_bound(&self, call: usize) -> bool {
        self.constraints[call] == Constraint::Bound && self.calls[call].returned.is_some()
    }

    /// What the object declares about a call. The response counts only if the call is bound.
    fn contract(&self, call: usize) -> Contract {
        self.subject.contract(self.calls[call].place, self.is_bound(call))
    }

    /// Whether calls with these constraints have no order; `None` if that is undecided.
    pub fn refutes(&mut self, constraints: &[Constraint]) -> Option<bool> {
        // Preparing a search costs something for each call, so that is counted, too.
        let kept = constraints.iter().filter(|constraint| **constraint != Constraint::Out).count();
        self.steps = self.steps.saturating_sub(kept as u64);
        // No single attempt may use the whole budget.
        let steps = self.steps.min((self.steps / 4).max(TRY));
        let limits = Limits { until: self.until, ..Limits::steps(steps) };
        let (refuted, steps) = self.searches.refutes(constraints, limits);
        self.steps -= steps;
        self.minimal &= refuted.is_some() && !self.searches.machine().has_overflowed();
        refuted
    }

    /// Applies all reductions that preserve the contradiction.
    pub fn run(&mut self) {
        self.drop_parts();
        // These come first, because they shorten the history most.
        let erasures = self.erasures().into_iter().map(Reduction::Erase).collect();
        self.reduce(erasures);
        if self.is_over() {
            return;
        }
        let silent = self.left().into_iter().filter(|call| self.is_silent(*call));
        self.reduce(silent.map(Reduction::Drop).collect());
        if S::REAL_TIME {
            // As recorded or not at all is stricter than free, and true of every call.
            for (constraint, call) in self.constraints.iter_mut().zip(&self.calls) {
                if *constraint == Constraint::Free && call.returned.is_some() {
                    *constraint = Constraint::Spare;
                }
            }
        }
        let rest = self.core().0.into_iter();
        let relax = if S::REAL_TIME { Reduction::Spare } else { Reduction::Free };
        self.reduce(rest.map(relax).collect());
    }

    /// The contradiction with as few calls as possible.
    ///
    /// Some calls have to take effect as recorded. The others may do so or not, and don't resolve
    /// the contradiction. Most of them have nothing to do with it. But some explain the responses
    /// of the necessary calls: without the write of its value, a read would be wrong for another
    /// reason. So just enough of them are kept that the rest has an order as soon as any one of the
    /// necessary calls is set free.
    pub fn contradiction(&mut self) -> Contradiction {
        let (needed, mut others) = self.core();
        if self.explains(&needed, &others) {
            // Of several that would do, the last one is the closest to the contradiction.
            others.reverse();
            let mut both = (self, others);
            leave_out(
                &mut both,
                (1, usize::MAX),
                |(_, others)| others.len(),
                |(it, others), run| {
                    let fewer = [&others[..run.start], &others[run.end..]].concat();
                    if it.explains(&needed, &fewer) {
                        *others = fewer;
                    }
                },
            );
            return both.0.arranged(needed, both.1);
        }
        self.minimal = false;
        self.arranged(needed, others)
    }

    fn arranged(&self, needed: Vec<usize>, others: Vec<usize>) -> Contradiction {
        let done = |call: &usize| self.calls[*call].returned.is_some();
        let (mut context, mut free): (Vec<usize>, Vec<usize>) = others.into_iter().partition(done);
        let mut calls = [&needed[..], &context].concat();
        [&mut calls, &mut context, &mut free].into_iter().for_each(|some| some.sort_unstable());
        Contradiction { calls, context, free }
    }

    /// Whether the other calls explain all but any one of the necessary calls.
    fn explains(&mut self, needed: &[usize], others: &[usize]) -> bool {
        let mut constraints = vec![Constraint::Out; self.calls.len()];
        others.iter().for_each(|call| constraints[*call] = self.constraints[*call]);
        needed.iter().for_each(|call| constraints[*call] = Constraint::Bound);
        needed.iter().all(|call| {
            constraints[*call] = Constraint::Free;
            let explained = !self.is_over() && self.refutes(&constraints) == Some(false);
            constraints[*call] = Constraint::Bound;
            explained
        })
    }

    /// True if the steps or the time ran out.
    fn is_over(&mut self) -> bool {
        let late = limit::is_over(self.until);
        self.minimal &= self.steps > 0 && !late;
        self.steps == 0 || late
    }

    /// The groups of calls that can be dropped: those on each value, and those of each visit. The
    /// groups are ordered by time.
    pub fn erasures(&mut self) -> Vec<Erasure> {
        let mut values: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        let (mut dependent, mut unknown) = (Vec::new(), Vec::new());
        for call in self.left() {
            let contract = self.contract(call);
            if let Some(value) = contract.about {
                values.entry(value).or_default().push(call);
            }
            if contract.depends_on_others && self.is_bound(call) {
                let heard = self.calls[call].ret != NONE;
                if heard { dependent.push(call) } else { unknown.push(call) }
            }
        }
        let mut erased = self.visits();
        for calls in values.into_values() {
            let until = if self.leave_nothing(&calls) { self.until(&calls) } else { u64::MAX };
            erased.push((until, calls));
        }
        erased.compact_sort_by(|one, other| one.1.cmp(&other.1));
        let erasure = |(until, mut gone): (u64, Vec<usize>)| {
            let from = if S::REAL_TIME { self.calls[gone[0]].invoked } else { 0 };
            let meets = |call: &&usize| {
                let call = &self.calls[**call];
                call.invoked <= until && call.returned >= Some(from)
            };
            let freed = unknown.iter().filter(meets).copied().collect();
            gone.extend(dependent.iter().filter(meets));
            Erasure { gone, freed }
        };
        // Each group may have every dependent call, so together they can fill the memory.
        erased.into_iter().take_while(|_| !limit::is_over(self.until)).map(erasure).collect()
    }

    /// Whether these calls, by themselves, leave the object in its initial state.
    fn leave_nothing(&mut self, calls: &[usize]) -> bool {
        let (mut state, mut rest) = (FIRST, calls.to_vec());
        loop {
            let before = rest.len();
            rest.retain(|call| {
                let PreparedCall { op, ret, .. } = self.calls[*call];
                let (after, answer) = self.searches.machine().step(state, op);
                let is_legal = ret != NONE && ret == answer;
                if is_legal {
                    state = after;
                }
                !is_legal
            });
            if rest.is_empty() || rest.len() == before {
                return rest.is_empty() && state == FIRST;
            }
        }
    }

    /// The latest time at which one of these calls may have taken effect.
    fn until(&self, calls: &[usize]) -> u64 {
        let returns = |call: &usize| match S::REAL_TIME && self.is_bound(*call) {
            true => self.calls[*call].returned,
            false => None,
        };
        calls.iter().map(|call| returns(call).unwrap_or(u64::MAX)).max().unwrap_or(0)
    }

    /// The calls of each visit that can be dropped, with the latest end of the visit. Calls of one
    /// visitor are treated separately if their order is unknown, that is, by process and session.
    fn visits(&self) -> Vec<(u64, Vec<usize>)> {
        let mut visitors: BTreeMap<_, Vec<(usize, bool)>> = BTreeMap::new();
        for call in self.left().into_iter().filter(|call| !self.is_silent(*call)) {
            if let Some(Visit { who, enters }) = self.contract(call).visit {
                let span = self.subject.span(self.calls[call].place);
                visitors.entry((who, span.process, span.session)).or_default().push((call, enters));
            }
        }
        let (mut visits, mut strange) = (Vec::new(), BTreeMap::<Option<u32>, u64>::new());
        for ((who, ..), calls) in visitors {
            let (mut inside, mut visit) = (0_usize, Vec::new());
            for (n, &(index, enters)) in calls.iter().enumerate() {
                let call = &self.calls[index];
                let is_known = call.ret != NONE && self.is_bound(index) || n + 1 == calls.len();
                if !is_known || inside == 0 && !enters {
                    // From here on it is unknown who is inside.
                    let since = strange.entry(who).or_insert(call.invoked);
                    *since = call.invoked.min(*since);
                    visit.clear();
                    break;
                }
                visit.push(index);
                inside = if enters { inside + 1 } else { inside - 1 };
                if inside == 0 {
                    visits.push((who, self.until(&visit), std::mem::take(&mut visit)));
                }
            }
            visits.push((who, u64::MAX, visit));
        }
        visits.retain(|(who, until, calls)| {
            !calls.is_empty() && strange.get(who).is_none_or(|since| until < since)
        });
        visits.into_iter().map(|(_, until, calls)| (until, calls)).collect()
    }

    /// Tries to keep a single part of the object, or else fewer parts. This requires that no call
    /// touches more than one part.
    fn drop_parts(&mut self) {
        let left = self.left();
        let mut parts: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
        for &call in &left {
            parts.entry(self.calls[call].part).or_default().push(call);
        }
        if parts.len() < 2 || parts.contains_key(&NONE) {
            return;
        }
        for &one in parts.keys().take(MOST_SINGLE_PARTS) {
            let others = left.iter().filter(|call| self.calls[**call].part != one);
            let others: Vec<_> = others.map(|call| Reduction::Drop(*call)).collect();
            if self.attempt(&others) {
                return;
            }
        }
        let erase = |gone| Reduction::Erase(Erasure { gone, freed: Vec::new() });
        self.reduce(parts.into_values().map(erase).collect());
    }

    fn is_silent(&self, call: usize) -> bool {
        let PreparedCall { silent, reads, ret, .. } = self.calls[call];
        if ret != NONE && self.is_bound(call) { silent } else { reads }
    }

    /// Applies as many reductions as possible, the first ones first.
    fn reduce(&mut self, mut todo: Vec<Reduction>) {
        todo.reverse();
        let mut both = (self, todo);
        leave_out(
            &mut both,
            (1, usize::MAX),
            |(_, todo)| todo.len(),
            |(it, todo), run| {
                if it.attempt(&todo[run.clone()]) {
                    todo.drain(run);
                }
            },
        );
    }

    fn attempt(&mut self, run: &[Reduction]) -> bool {
        if self.is_over() {
            return false;
        }
        let mut constraints = self.constraints.clone();
        for reduction in run {
            let (gone, freed) = match reduction {
                Reduction::Erase(Erasure { gone, freed }) => (&gone[..], &freed[..]),
                Reduction::Drop(call) => (slice::from_ref(call), &[][..]),
                Reduction::Free(call) => (&[][..], slice::from_ref(call)),
                Reduction::Spare(call) => {
                    constraints[*call] = Constraint::Spare;
                    continue;
                }
            };
            gone.iter().for_each(|call| constraints[*call] = Constraint::Out);
            for call in freed {
                constraints[*call] = if constraints[*call] == Constraint::Out {
                    Constraint::Out
                } else {
                    Constraint::Free
                };
            }
        }
        let contradicts = self.refutes(&constraints) == Some(true);
        if contradicts {
            self.constraints = constraints;
        }
        contradicts
    }
}
