//! Checks the states of a crash test on all cores, and groups those that fail.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, PoisonError};
use std::thread;

use seedbed_supervisor::disk::LostOperation;
use seedbed_supervisor::local::{Tracer, with_tracer};

use super::machine::supervised;
use super::states::StateId;
use crate::harness::one_shot::Ending;
use crate::harness::points::without_numbers;

/// The number of checks that hang or exceed a limit at which a search ends, since each takes long.
const SLOW_FAILURES_MAX: usize = 3;

/// A state that is ready to be checked.
pub struct State {
    pub id: StateId,
    /// The folder with the state's files, as a machine has them.
    pub root: PathBuf,
    /// The number of promises that were made before the fault.
    pub promises: usize,
    pub lost: Vec<LostOperation>,
}

/// The result of the check in a state.
type Checked = (State, Result<Ending, String>);

/// What tells one failure from another: how the check ends, and the lines that it prints, without
/// numbers.
type Symptom = (String, BTreeSet<String>);

/// The states in which the check fails with one symptom.
pub struct Group {
    /// The state with the mildest fault that loses least, and the check's result there.
    pub example: (State, Ending),
    pub states: usize,
}

/// What the checks of all states have shown.
#[derive(Default)]
pub struct Findings {
    pub groups: BTreeMap<Symptom, Group>,
    pub states: usize,
    slow_failures: usize,
}

impl Findings {
    /// Adds the result of a check. Fails if the check could not be run to its end.
    fn add(&mut self, (state, ending): Checked) -> Result<(), String> {
        let ending = ending?;
        self.states += 1;
        if ending.is_success() {
            return Ok(());
        }
        self.slow_failures +=
            usize::from(ending.failure.as_ref().is_none_or(|it| it.is_resource_limit()));
        let symptom = (ending.clause(), ending.log.lines().map(without_numbers).collect());
        let rank = |state: &State| (state.id.fault, state.lost.len(), state.id);
        let group = match self.groups.remove(&symptom) {
            Some(Group { example, states }) if rank(&example.0) < rank(&state) => {
                Group { example, states: states + 1 }
            }
            known => {
                Group { example: (state, ending), states: known.map_or(1, |it| it.states + 1) }
            }
        };
        self.groups.insert(symptom, group);
        Ok(())
    }

    /// Whether so many checks have taken long that the search has ended.
    pub fn is_cut_short(&self) -> bool {
        self.slow_failures >= SLOW_FAILURES_MAX
    }
}

/// A function that makes all states, and passes each to its argument until that returns false.
type Produce<'a> =
    &'a (dyn Fn(&Tracer, &mut dyn FnMut(State) -> bool) -> Result<(), String> + Sync);

/// A function that runs the check in a state.
type Check<'a> = &'a (dyn Fn(&Tracer, &State) -> Result<Ending, String> + Sync);

/// The checks that have been ordered, whose results are taken in the order of their states.
#[derive(Default)]
struct Collector {
    awaited: VecDeque<Receiver<Checked>>,
    findings: Findings,
    error: Option<String>,
}

impl Collector {
    /// Waits for results until at most `awaited_max` are missing. Returns whether the search goes
    /// on.
    fn collect(&mut self, awaited_max: usize) -> bool {
        while self.error.is_none() && !self.findings.is_cut_short() {
            if self.awaited.len() <= awaited_max {
                return true;
            }
            let checked = self.awaited.pop_front().and_then(|result| result.recv().ok());
            let checked = checked.ok_or_else(|| "a check can't be started".to_owned());
            self.error = checked.and_then(|checked| self.findings.add(checked)).err();
        }
        false
    }
}

/// Runs `check` in each state that `produce` makes, on `jobs` threads. The result does not depend
/// on that number.
pub fn check_all(jobs: usize, produce: Produce<'_>, check: Check<'_>) -> Result<Findings, String> {
    let (orders, queue) = channel::<(State, Sender<Checked>)>();
    let queue = Mutex::new(queue);
    let next_order = || queue.lock().unwrap_or_else(PoisonError::into_inner).recv().ok();
    let work = |tracer: &Tracer| {
        while let Some((state, result)) = next_order() {
            let ending = check(tracer, &state);
            // The search may have ended.
            let _ = result.send((state, ending));
        }
    };
    thread::scope(|scope| {
        for _ in 0..jobs {
            // A thread that can't supervise drops its orders, so that nothing waits for them.
            scope.spawn(|| with_tracer(work).map_err(|_| std::iter::from_fn(next_order).count()));
        }
        supervised(move |tracer| {
            let mut collector = Collector::default();
            produce(tracer, &mut |state| {
                let (sender, result) = channel();
                collector.awaited.push_back(result);
                orders.send((state, sender)).is_ok() && collector.collect(jobs + 1)
            })?;
            collector.collect(0);
            collector.error.map_or(Ok(collector.findings), Err)
        })
    })
}
