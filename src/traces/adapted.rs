//! A saved trace in a scenario that has changed since: messages, timers and operations have other
//! names or fields, or no longer occur, and timers have other lengths.
//!
//! `Adapted::read` takes the counterpart of each step that has one, and leaves out the others. If
//! that run lacks the saved violation, `Adapted::retimed` searches for other times of its steps.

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
use super::resemblance::{Kept, shared_names_to_half};
use super::substitute::with_few_choices;
use super::{BadTrace, ReplayedRun, Trace, followed, replay_recorded, retiming, saved};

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
    /// The number of saved calls, timers and faults that do not happen.
    omitted: usize,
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
            let (run, counterparts) =
                with_few_choices(|| alignment::greedy(&instance, &file.trace, detours));
            Adapted::aligned(&instance, file, &run, counterparts)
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
            omitted: 0,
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
            adapted.omitted += usize::from(is_omitted && saved::is_stimulus(was));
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

    /// The saved violation, if this run has none and that may be due to the run's times or its
    /// omitted steps.
    fn missed_violation<'a>(&self, file: &'a Trace) -> Option<&'a str> {
        let recorded = file.violation.as_ref().filter(|_| !file.lacks_clocks())?;
        let may_differ = self.instance.timed() || self.omitted > 0;
        let is_missed = may_differ && matches!(self.violation(file), Ok(None));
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
        let runs = with_few_choices(|| {
            retiming::search(&self.instance, &file.trace, &self.counterparts, property)
        });
        let loss = |it: &Adapted| (it.kept.is_little(), it.omitted);
        let mut best = self;
        for run in runs {
            let other = Adapted::aligned(&best.instance, file, &run, best.counterparts.clone());
            if other.actions == best.actions && loss(&other) >= loss(&best) {
                continue;
            }
            match other.violation(file) {
                Ok(Some(found)) if found.property == property => return other,
                Ok(None) if loss(&other) < loss(&best) => best = other,
                _ => {}
            }
        }
        best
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
    common.contains(&instance.current_property(property))
        || instance.property_names().iter().any(|name| is_violation_of(property, name))
}

/// Whether a violation with this name is one of a `property`. A history that a model can't judge
/// has a violation whose name extends the model's.
pub(super) fn is_violation_of(violated: &str, property: &str) -> bool {
    violated == property || violated == format!("{property} can be judged")
}

/// Whether an earlier release has stored a step as this text.
fn is_former_text(step: &Transition, text: &str, instance: &Instance) -> bool {
    saved::former_spelling(step.kind)
        .is_some_and(|kind| instance.stored_step(&Transition { kind, ..step.clone() }) == text)
}
