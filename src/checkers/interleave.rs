//! Sequential consistency for objects other than memory: a search for an order of all calls that
//! respects program order.
//!
//! The position of each session and the object's state determine all continuations, so no such
//! configuration is searched twice. As in the search for linearizability, a configuration that has
//! used fewer calls with an unknown outcome subsumes one that has used more. A call that changes
//! nothing is taken as soon as its response is legal. A call with an unknown outcome is taken only
//! if it changes the state.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_support::memory_limit;
use seedbed_support::plural::counted_as;
use seedbed_support::small::by_insertion;
use seedbed_support::sorting::CompactSort;

use crate::memory::Interleaving;
use crate::search::shrinking::{Refute, Shrinking};
use crate::search::{Constraint, FIRST, Limits, Machine, PreparedHistory, Seen};
use crate::subject::{NONE, Subject};
use crate::verdict::{Core, Verdict, Witness};

const ALGORITHM: &str = "search";

/// Checks sequential consistency. With `checks_parts`, each part of the object is first checked
/// alone, because an order for each part is a necessary condition. Then all parts are checked
/// together.
pub fn judge(subject: &dyn Subject, checks_parts: bool, budget: u64) -> Verdict {
    let places: Vec<usize> = (0..subject.size()).collect();
    let mut history = PreparedHistory::new(subject, &places);
    let mut parts: BTreeSet<u32> = by_insertion(history.calls.iter().map(|call| call.part));
    if !checks_parts || parts.contains(&NONE) {
        parts.clear();
    }
    let (count, mut steps, mut fine) = (parts.len(), 0, 0);
    for part in parts.into_iter().filter(|_| count > 1).chain([NONE]) {
        let constraint =
            |of: u32| if part == NONE || part == of { Constraint::Bound } else { Constraint::Out };
        let constraints: Vec<Constraint> =
            history.calls.iter().map(|call| constraint(call.part)).collect();
        // The parts share half of the budget evenly. The search over all parts gets the rest.
        let share = if part == NONE { budget - steps } else { budget / (2 * count as u64) };
        let (found, took) = interleave(&mut history, &constraints, Limits::steps(share));
        steps += took;
        match found {
            Interleaving::Order(order) if part == NONE => {
                let calls = counted_as(order.len(), "call", "calls");
                let explanation = format!("An order of {calls} explains every response.");
                let (algorithm, explanation) = (ALGORITHM.into(), explanation.into());
                return Verdict::Holds(Witness { algorithm, explanation, order });
            }
            Interleaving::Order(_) => fine += 1,
            Interleaving::OutOfBudget => (),
            Interleaving::None => {
                memory_limit::announce_violation(|| {
                    "No order that respects each session's own explains the responses.".to_owned()
                });
                let calls = history.calls.clone();
                let searches = Sessions { history: &mut history };
                let mut shrinking = Shrinking::new(subject, &calls, searches, took);
                shrinking.constraints = constraints;
                shrinking.run();
                let ((calls, free), minimal) = (shrinking.core(), shrinking.minimal);
                let name = (part != NONE).then(|| subject.numbered().part_name(part));
                let explanation = vec![why_not(name, calls.len(), free.len(), minimal)];
                let core = Core { calls, free, minimal, explanation, ..Core::default() };
                return Verdict::Violated(Core { algorithm: ALGORITHM.into(), ..core });
            }
        }
    }
    Verdict::unknown(match fine {
        0 => {
            format!("no order was found in {}", seedbed_support::plural::counted(budget, "step"))
        }
        _ => format!(
            "an order exists for {fine} of {count} parts taken separately, which is necessary, \
             but no order of all calls was found within the step budget of {budget}"
        ),
    })
}

/// Explains why calls have no order.
fn why_not(part: Option<&String>, calls: usize, free: usize, minimal: bool) -> String {
    let alone = part.map_or("No".to_owned(), |part| format!("On {part:?} alone, no"));
    let free = match free {
        0 => String::new(),
        1 => ", whenever one other update took effect, if it ever did".to_owned(),
        n => format!(", whenever {n} other updates took effect, if they ever did"),
    };
    let minimal = if minimal { "" } else { " The core may not be minimal." };
    format!(
        "{alone} order that respects each session's own explains the responses of these {calls} \
         calls{free}.{minimal}"
    )
}

/// Searches for orders that respect program order.
struct Sessions<'a, 'b> {
    history: &'b mut PreparedHistory<'a>,
}

impl<'a> Refute<'a> for Sessions<'a, '_> {
    const REAL_TIME: bool = false;

    fn machine(&mut self) -> &mut Machine<'a> {
        &mut self.history.machine
    }

    fn refutes(&mut self, constraints: &[Constraint], limits: Limits) -> (Option<bool>, u64) {
        let mut search = Search::new(self.history, constraints, limits);
        // With free calls, many configurations share a prefix, and one step may compare them all.
        search.counts_comparisons = true;
        let (found, steps) = finish(search);
        let refuted = match found {
            Interleaving::Order(_) => Some(false),
            Interleaving::None => Some(true),
            Interleaving::OutOfBudget => None,
        };
        (refuted, steps)
    }
}

/// Searches for an order of prepared calls. `constraints` says how each call is treated. Also
/// returns the number of steps.
fn interleave(
    history: &mut PreparedHistory<'_>,
    constraints: &[Constraint],
    limits: Limits,
) -> (Interleaving, u64) {
    finish(Search::new(history, constraints, limits))
}

/// Runs a search, and returns its result and the number of its steps.
fn finish(mut search: Search<'_, '_>) -> (Interleaving, u64) {
    let end = search.run();
    let steps = search.effort().min(search.limits.steps);
    let order = search.order.into_iter().map(|call| call as usize).collect();
    let found = match end {
        Some(true) => Interleaving::Order(order),
        Some(false) => Interleaving::None,
        None => Interleaving::OutOfBudget,
    };
    (found, steps)
}

/// A call that may take effect at any time or never. If it was its session's last, it comes after
/// the other calls of that session.
#[derive(Debug)]
struct PendingCall {
    call: u32,
    after: Option<usize>,
}

/// One level of the search: how many calls were taken, and which choices are left. A choice is the
/// index of a session or, beyond those, of a pending call.
#[derive(Debug)]
struct Level {
    taken: usize,
    open: Vec<u32>,
}

#[derive(Debug)]
struct Search<'a, 'b> {
    history: &'b mut PreparedHistory<'a>,
    programs: Vec<Vec<u32>>,
    pending: Vec<PendingCall>,
    /// For each level, and then for the current one: the object's state, the position of each
    /// session, and a bit for each pending call that was not taken.
    words: Vec<u64>,
    width: usize,
    levels: Vec<Level>,
    order: Vec<u32>,
    seen: Seen,
    steps: u64,
    /// Whether the comparisons of configurations count against the limit of steps.
    counts_comparisons: bool,
    limits: Limits,
}

impl<'a, 'b> Search<'a, 'b> {
    fn new(
        history: &'b mut PreparedHistory<'a>,
        constraints: &[Constraint],
        limits: Limits,
    ) -> Self {
        let mut sessions = BTreeMap::<u32, Vec<u32>>::new();
        for (index, call) in (0..).zip(&history.calls) {
            sessions.entry(call.session).or_default().push(index);
        }
        let (mut programs, mut pending) = (Vec::new(), Vec::new());
        for session in sessions.into_values() {
            let constraint = |call: &u32| constraints[*call as usize];
            let returned = |call: &u32| history.calls[*call as usize].returned.is_some();
            let bound = |call: &u32| constraint(call) == Constraint::Bound && returned(call);
            for &call in
                session.iter().filter(|call| constraint(call) != Constraint::Out && !bound(call))
            {
                let is_last =
                    session.last() == Some(&call) && constraint(&call) == Constraint::Bound;
                let after = is_last.then_some(programs.len());
                pending.extend(
                    (!history.calls[call as usize].reads).then_some(PendingCall { call, after }),
                );
            }
            programs.push(session.into_iter().filter(bound).collect::<Vec<_>>());
        }
        let same = 1 + programs.len();
        let width = same + pending.len().div_ceil(64);
        let mut words = vec![0; width];
        words[0] = u64::from(FIRST);
        (0..pending.len()).for_each(|at| words[same + at / 64] |= 1 << (at % 64));
        Search {
            history,
            programs,
            pending,
            words,
            width,
            levels: Vec::new(),
            order: Vec::new(),
            seen: Seen::new(same, width),
            steps: 0,
            counts_comparisons: false,
            limits,
        }
    }

    /// The steps that count against the limit.
    fn effort(&self) -> u64 {
        const COMPARISONS_PER_STEP: u64 = 16;
        let comparisons = if self.counts_comparisons { self.seen.comparisons } else { 0 };
        self.steps + comparisons / COMPARISONS_PER_STEP
    }

    /// Whether an order exists; `None` if the search reached its limits.
    fn run(&mut self) -> Option<bool> {
        let mut arrived = true;
        loop {
            if arrived {
                self.take_silent();
                if (0..self.programs.len()).all(|program| self.next(program).is_none()) {
                    return Some(true);
                }
                let now = self.words.len() - self.width;
                let fresh = self.seen.insert(&self.words[now..]);
                let open = if fresh { self.open() } else { Vec::new() };
                self.levels.push(Level { taken: self.order.len(), open });
                self.words.extend_from_within(now..);
            }
            self.words.truncate(self.levels.len() * self.width);
            let Some(level) = self.levels.last_mut() else { return Some(false) };
            self.order.truncate(level.taken);
            let Some(choice) = level.open.pop() else {
                self.levels.pop();
                arrived = false;
                continue;
            };
            self.steps += 1;
            if self.effort() > self.limits.steps || self.is_full() {
                return None;
            }
            self.words.extend_from_within((self.levels.len() - 1) * self.width..);
            arrived = self.take(choice as usize);
        }
    }

    fn is_full(&self) -> bool {
        let search = 8 * self.words.capacity() + size_of::<Level>() * self.levels.capacity();
        let bytes = || self.seen.bytes() + self.history.machine.bytes() + search;
        let looks = self.steps.is_multiple_of(256) || memory_limit::is_full();
        looks && (bytes() > self.limits.bytes || self.limits.is_late())
    }

    fn now(&mut self) -> &mut [u64] {
        let start = self.words.len() - self.width;
        &mut self.words[start..]
    }

    fn word(&self, at: usize) -> u64 {
        self.words[self.words.len() - self.width + at]
    }

    /// The session's next call.
    fn next(&self, program: usize) -> Option<u32> {
        self.programs[program].get(self.word(1 + program) as usize).copied()
    }

    /// Takes the chosen call if its response is right and it makes a difference.
    fn take(&mut self, choice: usize) -> bool {
        let (program, state) = (choice.checked_sub(self.programs.len()), self.word(0) as u32);
        let call = match program {
            None => self.next(choice).expect("it was found open"),
            Some(at) => self.pending[at].call,
        };
        let known = self.history.calls[call as usize];
        let machine = &mut self.history.machine;
        let op = if program.is_some() { machine.with_any_response(known.op) } else { known.op };
        let (after, ret) = machine.step(state, op);
        match program {
            None if known.ret != NONE && known.ret != ret => return false,
            None => self.now()[1 + choice] += 1,
            Some(_) if after == state => return false,
            Some(at) => {
                let first = 1 + self.programs.len();
                self.now()[first + at / 64] &= !(1 << (at % 64));
            }
        }
        self.now()[0] = u64::from(after);
        self.order.push(call);
        true
    }

    fn take_silent(&mut self) {
        let state = self.word(0) as u32;
        for program in 0..self.programs.len() {
            while let Some(call) = self.next(program) {
                let known = self.history.calls[call as usize];
                // An unknown response might have been a different one later.
                let silent = known.silent
                    && (known.ret == NONE
                        || known.ret == self.history.machine.step(state, known.op).1);
                if !silent {
                    break;
                }
                self.order.push(call);
                self.now()[1 + program] += 1;
            }
        }
    }

    /// The possible choices. The call that was invoked first comes last, because the search pops
    /// from the end.
    fn open(&self) -> Vec<u32> {
        let programs = self.programs.len();
        let sessions = (0..programs).filter_map(|at| Some((self.next(at)?, at)));
        let mut open: Vec<(u32, usize)> = sessions.collect();
        open.compact_sort_by_key(|(call, _)| {
            std::cmp::Reverse(self.history.calls[*call as usize].invoked)
        });
        let waits = |at: &usize| {
            let is_over =
                self.pending[*at].after.is_none_or(|program| self.next(program).is_none());
            self.word(1 + programs + at / 64) >> (at % 64) & 1 == 1 && is_over
        };
        // Calls of unknown outcome are tried last.
        let pending = (0..self.pending.len()).rev().filter(waits).map(|at| programs + at);
        pending.chain(open.into_iter().map(|(_, at)| at)).map(|choice| choice as u32).collect()
    }
}
