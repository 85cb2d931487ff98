//! Checks the states of a crash test on all cores, and groups those that fail.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, PoisonError};
use std::thread;

use seedbed_supervisor::local::{Tracer, with_tracer};
use seedbed_support::interrupt::interrupted;
use seedbed_support::small::SmallSet;

use super::checker::{Checked, Checker, Checks, Shortcuts};
use super::failure::Cause;
use super::machine::supervised;
use super::report::{EarlyEnd, SHOWN_MAX};
use super::states::{State, StateId, States};
use super::{Options, Severity};
use crate::harness::one_shot::{Ending, Flow, GO_ON};
use crate::harness::points::without_numbers;
use crate::harness::scratch;

/// The number of checks that hang or exceed a limit at which a search ends, since each takes long.
const SLOW_FAILURES_MAX: usize = 3;

/// A state with the result of its check.
type Answer = (State, Result<Checked, String>);

/// What tells one failure from another: how the check ends, and the lines that it prints, without
/// numbers.
type Symptom = (String, SmallSet<String>);

/// The states in which the check fails with one symptom.
pub struct Group {
    /// The state with the mildest fault that loses least.
    pub example: State,
    /// The check's result in the example.
    pub ending: Ending,
    /// Whether the files of the example have been written again. The check has used up the first.
    pub is_written: bool,
    pub states: usize,
}

/// What the checks of all states have shown.
#[derive(Default)]
pub struct Findings {
    pub groups: BTreeMap<Symptom, Group>,
    pub states: usize,
    /// The host's files that the command changes, and that a check has read.
    pub uncovered_reads: BTreeSet<PathBuf>,
    pub early_end: Option<EarlyEnd>,
    slow_failures: usize,
}

/// The order in which states are preferred as examples.
fn rank(state: &State) -> ((Cause, Severity, Severity), usize, StateId) {
    let lost = state.recovery.iter().chain([&state.outage]).map(|outage| outage.lost.len());
    (state.id.harshness(), lost.sum(), state.id)
}

/// The checks that have been ordered, whose results are taken in the order of their states.
pub struct Collector<'a> {
    pub states: &'a States<'a>,
    pub tracer: &'a Tracer,
    pub options: &'a Options<'a>,
    orders: Sender<(State, Sender<Answer>)>,
    awaited: VecDeque<Receiver<Answer>>,
    findings: Findings,
}

impl Collector<'_> {
    /// Orders the check of `state`, and says whether the search goes on.
    pub fn order(&mut self, state: State) -> Flow {
        let (sender, answer) = channel();
        self.awaited.push_back(answer);
        // If no thread takes the order, its answer is missed.
        let _ = self.orders.send((state, sender));
        self.collect(self.options.jobs + 1)
    }

    pub fn has_ended(&self) -> bool {
        self.findings.early_end.is_some()
    }

    /// Waits for results until at most `awaited_max` are missing.
    fn collect(&mut self, awaited_max: usize) -> Flow {
        while !self.has_ended() {
            if self.awaited.len() <= awaited_max {
                return GO_ON;
            }
            let answer = self.awaited.pop_front().and_then(|answer| answer.recv().ok());
            let (state, checked) = answer.ok_or("a check can't be started")?;
            // Ctrl-C may also have ended that check.
            if interrupted() {
                self.findings.early_end = Some(EarlyEnd::Interrupt);
                break;
            }
            let Checked { ending, uncovered_reads } = checked?;
            self.findings.states += 1;
            self.findings.uncovered_reads.extend(uncovered_reads);
            if !ending.is_success() {
                self.add_failure(state, ending);
            }
        }
        Ok(ControlFlow::Break(()))
    }

    fn add_failure(&mut self, state: State, ending: Ending) {
        let Findings { groups, slow_failures, early_end, .. } = &mut self.findings;
        *slow_failures +=
            usize::from(ending.failure.as_ref().is_none_or(|it| it.is_resource_limit()));
        if self.options.fails_fast {
            *early_end = Some(EarlyEnd::FirstFailure);
        } else if *slow_failures == SLOW_FAILURES_MAX {
            *early_end = Some(EarlyEnd::SlowChecks);
        }
        let symptom = (ending.clause(), ending.log.lines().map(without_numbers).collect());
        let mut group = Group { example: state, ending, is_written: false, states: 1 };
        if let Some(known) = groups.get_mut(&symptom) {
            known.states += 1;
            if rank(&known.example) < rank(&group.example) {
                return;
            }
            group.states = known.states;
            scratch::remove(&known.example.root);
            known.is_written = false;
        }
        // After Ctrl-C, there is no time to repeat a run.
        if groups.values().filter(|group| group.is_written).count() < SHOWN_MAX {
            group.write(self.states, self.tracer);
        }
        groups.insert(symptom, group);
    }
}

impl Group {
    /// Writes the files of the example again, if its run can be repeated.
    pub fn write(&mut self, states: &States<'_>, tracer: &Tracer) {
        if !self.is_written
            && let Ok(state) = states.find(tracer, self.example.id)
        {
            self.example = state;
            self.is_written = true;
        }
    }
}

/// Runs the check in each state that `produce` orders. The result does not depend on the number of
/// jobs.
pub fn check_all(
    (states, checks): (&States<'_>, &Checks<'_>),
    options: &Options<'_>,
    produce: &mut (dyn FnMut(&mut Collector<'_>) -> Result<(), String> + Send),
) -> Result<Findings, String> {
    let (orders, queue) = channel::<(State, Sender<Answer>)>();
    let queue = Mutex::new(queue);
    let next_order = || queue.lock().unwrap_or_else(PoisonError::into_inner).recv().ok();
    let shortcuts = Shortcuts::default();
    let work = |tracer: &Tracer| {
        let mut checker = Checker::new(checks, tracer).sharing(&shortcuts);
        while let Some((state, answer)) = next_order() {
            let checked = checker.check(&state.root, &state.promises);
            // The search may have ended.
            let _ = answer.send((state, checked));
        }
    };
    thread::scope(|scope| {
        for _ in 0..options.jobs {
            // A thread that can't supervise drops its orders, so that nothing waits for them.
            scope.spawn(|| with_tracer(work).map_err(|_| std::iter::from_fn(next_order).count()));
        }
        supervised(move |tracer| {
            let awaited = VecDeque::new();
            let findings = Findings::default();
            let mut collector = Collector { states, tracer, options, orders, awaited, findings };
            match produce(&mut collector).and_then(|()| collector.collect(0)) {
                _ if interrupted() => collector.findings.early_end = Some(EarlyEnd::Interrupt),
                result => drop(result?),
            }
            Ok(collector.findings)
        })
    })
}
