//! The search for the loops in which a run's time slices must end.

use crate::time::Time;
use crate::{Failure, Site};

/// The most times that one run starts again with a new loop. A loop that turns out to compute
/// counts too, and each loop counts once, however often the program executes it.
const TRIALS_MAX: usize = 6;

/// A moment in a run, which is the same each time that the run is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment {
    /// The number of the step, among those of all programs.
    step: u64,
    /// The time of the program that takes this step.
    time: Time,
}

/// Why an attempt at a run has been ended.
#[derive(Clone, Debug)]
pub(crate) enum Observation {
    /// A thread has spent long in this loop without a system call.
    Loop(Site, Moment),
    /// The loop with this index has gone on, although the other threads have had their turns.
    Computes(usize),
}

/// An attempt whose time slices may have made a timeout expire.
#[derive(Clone, Debug)]
struct Fallback {
    /// The loops of that attempt.
    known: Vec<Site>,
    /// The step in which its doubtful loop was found.
    step: u64,
}

/// The busy loops of a run: those in which a thread works, without a system call, until another one
/// has acted.
///
/// Only real time shows such a loop, so the attempt in which it is found ends. The run starts again
/// with a breakpoint in that loop, whose passes end the time slices. If the loop goes on
/// nevertheless, it only computes, and the run starts again without the breakpoint. So a long
/// computation has the same run on a slow machine, where it is suspected, as on a fast one.
///
/// The time slices may have made a timeout expire if an attempt ends within its new loop, or if
/// they have slowed an earlier use of that loop. Such a loop is kept only if, without it, the step
/// in which it was found reaches a limit.
#[derive(Clone, Debug, Default)]
pub(crate) struct BusyLoops {
    /// An instruction of each loop whose iterations are counted.
    pub known: Vec<Site>,
    /// When each of the last `known` loops was found, if an attempt at this run has found it.
    found: Vec<Moment>,
    trials: usize,
    /// The suspected loops that have turned out to compute.
    pub computing: Vec<Site>,
    /// The loops that are not suspected, because they have only computed in a similar run.
    pub presumed: Vec<Site>,
    /// Whether the current attempt has reached a limit that a further known loop might avoid.
    has_avoidable_limit: bool,
    /// The last moment at which a suspected loop has turned out to compute.
    last_computation: Option<Moment>,
    /// The number of steps that the current attempt has begun.
    pub steps: u64,
    /// The index of the loop of each thread that has not left it since the end of a time slice.
    pub entered: Vec<usize>,
    /// The indices of the new loops in which a time slice has ended before they were suspected.
    entered_early: Vec<usize>,
    /// The last attempt that has been discarded for a doubtful loop.
    fallback: Option<Fallback>,
    /// Whether the current attempt has reached a limit that the `fallback` avoids.
    needs_fallback: bool,
    pub observation: Option<Observation>,
}

impl BusyLoops {
    /// The state before the first attempt at a run, in which the `known` loops are counted.
    pub fn new(known: Vec<Site>) -> Self {
        Self { known, ..Self::default() }
    }

    /// Ends an attempt, and returns whether the run must start again.
    pub fn needs_another_attempt(&mut self) -> bool {
        let has_limit = std::mem::take(&mut self.has_avoidable_limit);
        if has_limit && self.observation.is_none() && !self.presumed.is_empty() {
            *self = Self::new(self.known[..self.known.len() - self.found.len()].to_vec());
            return true;
        }
        self.steps = 0;
        let entered = std::mem::take(&mut self.entered).into_iter();
        let entered = entered.chain(std::mem::take(&mut self.entered_early));
        let doubtful = entered.filter(|index| self.is_on_trial(*index)).min();
        if let Some(index) = doubtful.filter(|_| self.observation.is_none()) {
            let step = self.found[index + self.found.len() - self.known.len()].step;
            self.fallback = Some(Fallback { known: self.known.clone(), step });
            self.observation = Some(Observation::Computes(index));
        }
        let needs_fallback = std::mem::take(&mut self.needs_fallback);
        match self.observation.take() {
            None => match self.fallback.take().filter(|_| needs_fallback) {
                Some(it) => *self = Self { trials: TRIALS_MAX, ..Self::new(it.known) },
                None => return false,
            },
            Some(Observation::Loop(site, moment)) => {
                self.known.push(site);
                self.found.push(moment);
                self.trials += 1;
            }
            Some(Observation::Computes(index)) => {
                let kept = self.found.len() - (self.known.len() - index);
                self.last_computation = Some(self.found[kept]);
                self.computing.extend(self.known.drain(index..).next());
                self.found.truncate(kept);
            }
        }
        true
    }

    /// Notes that the current step ends its program with `failure`.
    pub fn note_failure(&mut self, failure: &Failure) {
        use Failure::{CpuLimit, FrozenClock, Spinning, Starvation};
        // At a `MemoryLimit`, no other thread of the process has been waiting for its turn.
        let is_avoidable =
            matches!(failure, CpuLimit(_) | Spinning(_) | FrozenClock(_) | Starvation(_));
        self.has_avoidable_limit |= is_avoidable;
        self.needs_fallback |=
            is_avoidable && self.fallback.as_ref().is_some_and(|it| it.step == self.steps);
    }

    /// Notes that a thread's first time slice in the loop with `index` ends at `time`.
    pub fn enter(&mut self, index: usize, time: Time) {
        self.entered.push(index);
        let trial = (index + self.found.len()).checked_sub(self.known.len());
        if trial.is_some_and(|trial| Moment { step: self.steps, time } < self.found[trial]) {
            self.entered_early.push(index);
        }
    }

    pub fn is_new(&self, site: &Site) -> bool {
        ![&self.known, &self.computing, &self.presumed].iter().any(|loops| loops.contains(site))
    }

    pub fn is_on_trial(&self, index: usize) -> bool {
        index + self.found.len() >= self.known.len()
    }

    /// The moment at `time` in the current step, unless no loop is looked for then.
    pub fn moment_for_new_loop(&self, time: Time) -> Option<Moment> {
        let moment = Some(Moment { step: self.steps, time });
        moment.filter(|_| moment > self.last_computation && self.trials < TRIALS_MAX)
    }
}
