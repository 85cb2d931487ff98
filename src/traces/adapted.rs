//! A saved trace in a scenario that has changed since: messages, timers and operations have other
//! names or fields, or no longer occur, and timers have other lengths.
//!
//! A trace is adapted in up to four stages. The later ones cost more, and are needed only while
//! the run lacks the saved violation.
//!
//! 1. `Adapted::read` takes the counterpart of each step that has one, and leaves out the others.
//! 2. `Adapted::retimed` searches for other times of the steps.
//! 3. `Adapted::with_shifted_crash` tries other crash points in the torn steps.
//! 4. `Adapted::searched` model-checks the runs that branch off from the result.

use std::cell::OnceCell;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use crate::world::{
    CALLS_RETURN, FINAL_CALLS, Finding, Instance, NO_DEADLOCK, Transition, WELL_FORMED, Work,
};

use super::alignment::{self, Alignment};
use super::counterpart::Counterparts;
use super::metered::metered;
use super::neighbourhood::{self, Branch};
use super::resemblance::{Kept, shared_names_to_half};
use super::{BadTrace, ReplayedRun, Trace, followed, replay_recorded, retiming, saved};

/// The numbers of effects by which the crash of a torn step is moved, in this order.
const CRASH_SHIFTS: [i16; 8] = [1, -1, 2, -2, 3, -3, 4, -4];

/// The most runs that are tried with a moved crash.
const SHIFTED_RUNS_MAX: usize = 32;

/// The first step at which a saved trace differs from the run that follows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The step's index in the saved trace; the start is 0.
    pub step: usize,
    /// The step, as it was saved.
    pub was: String,
    /// The step in its place; `None` if it is left out.
    pub is: Option<String>,
    /// How many saved steps are left out.
    pub left_out: usize,
    /// Whether no saved step is left.
    pub is_all: bool,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Change { step, was, is, left_out, .. } = self;
        write!(f, "adapted to this scenario from step {step} on: `{was}` ")?;
        match is {
            Some(is) if is == was => f.write_str("needs other steps first")?,
            Some(is) => write!(f, "is now `{is}`")?,
            None => f.write_str("does not happen here")?,
        }
        match left_out - usize::from(is.is_none()) {
            0 => Ok(()),
            1 => f.write_str(", and 1 more step is left out"),
            more => write!(f, ", and {more} more steps are left out"),
        }
    }
}

/// A call of a saved trace that now goes to another node, or has another operation.
pub struct ChangedCall {
    pub was: String,
    pub is: String,
}

/// A saved trace as the actions that a world can take now.
pub struct Adapted {
    /// The world.
    pub instance: Arc<Instance>,
    /// The actions, the start first.
    pub actions: Vec<Transition>,
    /// The number of steps before the cycle, if the trace is a lasso.
    pub cycle: Option<usize>,
    /// What had to change.
    pub change: Option<Change>,
    /// How much of the saved trace is left, if something had to change.
    pub kept: Kept,
    /// The first call that a change of the workload has replaced.
    pub changed_call: Option<ChangedCall>,
    /// The indices of the saved calls, timers and faults that do not happen.
    pub omitted: Vec<usize>,
    /// The index of the first saved tick before which a timer expires that the trace lacks.
    pub blocked_tick: Option<usize>,
    counterparts: Counterparts,
    /// The violation of the run, once it has been replayed.
    violation: OnceCell<Option<Finding>>,
}

impl Adapted {
    /// Reads the trace of a file.
    pub fn read(instance: Arc<Instance>, file: &Trace) -> Adapted {
        // A trace that is read is then replayed, judged and listed, all with the same steps.
        let instance = metered(&instance, &Work::of(u64::MAX));
        if let Ok((start, path)) = followed(&instance, &file.trace) {
            let steps = path.into_iter().filter_map(|(_, action)| action);
            let actions = std::iter::once(start).chain(steps).collect();
            return Adapted::unchanged(instance, actions, file);
        }
        let recorded = file.violation.as_ref();
        // The recorded violation is best, and any other is better than none.
        let rank = |attempt: &Adapted| {
            let found = attempt.violation(file).ok()??;
            Some(recorded.is_some_and(|recorded| recorded.property == found.property))
        };
        let [direct, around] = [false, true].map(|detours| {
            let (run, counterparts) = alignment::greedy(&instance, &file.trace, detours);
            let blocked_tick = alignment::first_blocked_tick(&instance, &file.trace, &run);
            Adapted { blocked_tick, ..Adapted::aligned(&instance, file, &run, counterparts) }
        });
        let are_same = (&direct.actions, direct.cycle) == (&around.actions, around.cycle);
        let rank =
            |attempt: &Adapted| ((!are_same).then(|| rank(attempt)), !attempt.kept.is_little());
        if rank(&direct) >= rank(&around) { direct } else { around }
    }

    fn unchanged(instance: Arc<Instance>, actions: Vec<Transition>, file: &Trace) -> Adapted {
        Adapted {
            instance,
            actions,
            cycle: file.cycle,
            change: None,
            kept: Kept::default(),
            changed_call: None,
            omitted: Vec::new(),
            blocked_tick: None,
            counterparts: Counterparts::of(&file.trace),
            violation: OnceCell::new(),
        }
    }

    /// Compares a run with the saved trace that it follows.
    fn aligned(
        instance: &Arc<Instance>,
        file: &Trace,
        run: &Alignment,
        counterparts: Counterparts,
    ) -> Adapted {
        let actions = run.iter().map(|it| it.action.clone()).collect();
        let unchanged = Adapted::unchanged(Arc::clone(instance), actions, file);
        let mut adapted = Adapted { cycle: None, counterparts, ..unchanged };
        let mut taken = run.iter().enumerate().skip(1).filter(|it| it.1.step.is_some()).peekable();
        let (mut previous, mut left_out, mut change) = (0, 0, None);
        for (step, was) in file.trace.iter().enumerate().skip(1) {
            if file.cycle == Some(step - 1) {
                adapted.cycle = Some(previous);
            }
            let found = taken.next_if(|(_, it)| it.step == Some(step));
            let (place, action) = found.map(|(place, it)| (place, &it.action)).unzip();
            let is = action.map(|action| instance.stored_step(action));
            left_out += usize::from(is.is_none());
            adapted.kept.count(was, is.is_some());
            let is_omitted =
                action.is_none_or(|it| saved::injects_fault(was) && it.faults.is_empty());
            adapted.omitted.extend((is_omitted && saved::is_stimulus(was)).then_some(step));
            let is_other = |is: &String| {
                adapted.counterparts.is_other_call(was, is, || {
                    alignment::lacks_next_message(&file.trace, run, step)
                })
            };
            if let Some(is) = is.clone().filter(is_other) {
                adapted.changed_call.get_or_insert(ChangedCall { was: was.clone(), is });
            }
            let has_text = is.as_ref() == Some(was)
                || action.is_some_and(|action| is_former_text(action, was, instance));
            if !has_text || place != Some(previous + 1) {
                change.get_or_insert((step, was.clone(), is));
            }
            previous = place.unwrap_or(previous);
        }
        // Only the start or the end differs, or the trace is empty.
        let (step, was, is) = change.unwrap_or_else(|| {
            let first = file.trace.first().cloned().unwrap_or_default();
            (0, first, Some(instance.stored_step(&run[0].action)))
        });
        let is_all = left_out + 1 >= file.trace.len() && file.trace.len() > 1;
        Adapted { change: Some(Change { step, was, is, left_out, is_all }), ..adapted }
    }

    /// The saved violation, if this run has none and that may be due to the run's times, its
    /// omitted steps or its calls.
    fn missed_violation<'a>(&self, file: &'a Trace) -> Option<&'a str> {
        let may_differ =
            self.instance.timed() || !self.omitted.is_empty() || self.changed_call.is_some();
        may_differ.then(|| self.lacking_violation(file)).flatten()
    }

    /// The saved violation, if this run has none.
    fn lacking_violation<'a>(&self, file: &'a Trace) -> Option<&'a str> {
        let recorded = file.violation.as_ref().filter(|_| !file.lacks_clocks())?;
        let is_missed = matches!(self.violation(file), Ok(None));
        is_missed.then(|| self.instance.current_property(&recorded.property))
    }

    /// The violation of this run, which was read from `file`.
    pub fn violation(&self, file: &Trace) -> Result<Option<&Finding>, BadTrace> {
        if let Some(known) = self.violation.get() {
            return Ok(known.as_ref());
        }
        let found = self.replay(file.violation.as_ref())?.violation;
        Ok(self.violation.get_or_init(|| found).as_ref())
    }

    /// The run with other times, if it then has the saved violation, or omits fewer steps.
    pub fn retimed(self, file: &Trace) -> Adapted {
        let Some(property) = self.missed_violation(file) else { return self };
        let runs = retiming::search(&self.instance, &file.trace, &self.counterparts, property);
        let loss = |it: &Adapted| (it.kept.is_little(), it.omitted.len());
        let mut best = self;
        for run in runs {
            let other = Adapted::aligned(&best.instance, file, &run, best.counterparts.clone());
            if other.actions == best.actions && loss(&other) >= loss(&best) {
                continue;
            }
            match other.violation(file) {
                Ok(Some(found)) if found.property == property => return other,
                Ok(None) if loss(&other) < loss(&best) => {
                    best = Adapted { blocked_tick: best.blocked_tick, ..other };
                }
                _ => {}
            }
        }
        best
    }

    /// The run with another crash point in one torn step, if it then has the saved violation. A
    /// trace counts the effects before the crash, so it has another point once an edit adds one.
    pub fn with_shifted_crash(self, file: &Trace) -> Adapted {
        let Some(property) = self.lacking_violation(file) else { return self };
        let shifted = CRASH_SHIFTS.into_iter().flat_map(|shift| {
            file.trace.iter().enumerate().filter_map(move |(step, words)| {
                Some((step, saved::with_shifted_crash(words, shift)?))
            })
        });
        for (step, words) in shifted.take(SHIFTED_RUNS_MAX) {
            let mut trace = file.trace.clone();
            trace[step] = words;
            let (run, counterparts) = alignment::greedy(&self.instance, &trace, false);
            let other = Adapted::aligned(&self.instance, file, &run, counterparts);
            if matches!(other.violation(file), Ok(Some(found)) if found.property == property) {
                let Adapted { actions, cycle, violation, .. } = other;
                return Adapted { actions, cycle, violation, ..self };
            }
        }
        self
    }

    /// A run near this one that has the saved violation, or else this run.
    pub fn searched(self, file: &Trace) -> Adapted {
        let Some(property) = self.missed_violation(file) else { return self };
        let lacks_fault = self.omitted.iter().any(|step| saved::may_be_fault(&file.trace[*step]));
        let narrow = neighbourhood::with_faults_of(&self.instance, &self.actions);
        let world = if lacks_fault { &*self.instance } else { &narrow };
        let found = neighbourhood::search(world, &self.actions, property);
        let Some(Branch { actions, cycle }) = found else { return self };
        let run = replay_recorded(&self.instance, &actions, file.violation.as_ref(), cycle);
        match run.map(|run| run.violation) {
            Ok(found @ Some(_)) => Adapted { actions, cycle, violation: found.into(), ..self },
            _ => self,
        }
    }

    /// Whether the trace that was saved in `file` can be one of this world's protocol, if its name
    /// does not say so. The world must have the property that the trace violates. If steps had to
    /// change, most of their names must be left.
    pub fn resembles(&self, file: &Trace) -> bool {
        let recorded = file.violation.as_ref();
        let has_property = has_violated_property(&self.instance, file);
        let violates = || matches!(self.violation(file), Ok(Some(_)));
        if self.change.is_none() {
            // Every protocol has a start, and the same steps may violate a renamed property.
            let is_only_start = recorded.is_some() && self.actions.len() == 1;
            return has_property && !is_only_start || violates();
        }
        match shared_names_to_half(&file.trace, &self.instance.stored_steps(&self.actions)) {
            Ordering::Greater => has_property,
            Ordering::Equal => has_property && violates(),
            Ordering::Less => false,
        }
    }

    /// Replays the actions, and looks for the recorded violation first.
    pub fn replay(&self, recorded: Option<&Finding>) -> Result<ReplayedRun, BadTrace> {
        replay_recorded(&self.instance, &self.actions, recorded, self.cycle)
    }

    /// The saved file with these actions in place of its own.
    pub fn file(&self, saved: &Trace) -> Trace {
        Trace {
            trace: self.instance.stored_steps(&self.actions),
            cycle: self.cycle,
            ..saved.clone()
        }
    }
}

/// Whether a world has the property that a saved trace violates, if that violates one.
pub fn has_violated_property(instance: &Instance, file: &Trace) -> bool {
    let Some(Finding { property, .. }) = &file.violation else { return true };
    let common = [NO_DEADLOCK, WELL_FORMED, CALLS_RETURN, FINAL_CALLS];
    // A history that a model can't judge violates a property whose name extends the model's.
    let is_meant = |name: &&str| property == name || *property == format!("{name} can be judged");
    common.contains(&instance.current_property(property))
        || instance.property_names().iter().any(is_meant)
}

/// Whether an earlier release has stored a step as this text.
fn is_former_text(step: &Transition, text: &str, instance: &Instance) -> bool {
    saved::former_spelling(step.kind)
        .is_some_and(|kind| instance.stored_step(&Transition { kind, ..step.clone() }) == text)
}
