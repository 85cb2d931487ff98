//! Decides whether a regression trace has shown that its bug is gone.
//!
//! A replay without a violation shows little, because an edit may have moved the bug to other
//! messages or times. So the runs that have the trace's calls and faults are searched, with all
//! messages and timers free: first by the model checker (`exhaustive`), and then by seeds that
//! follow the trace loosely (`seeds`). If neither finds a violation, the trace needs one of the
//! three kinds of evidence in [`Judgement`].

mod exhaustive;
mod judged;
mod saved_calls;
mod seeds;
mod subject;

use std::fmt;

use super::adapted::{Adapted, Change, has_violated_property};
use super::file::Snapshot;
use super::substitute::with_few_choices;
use super::{BadTrace, Trace, followed, goals};

use exhaustive::Searched;
use subject::Subject;

pub use exhaustive::Gap;

/// What a regression trace shows about its bug.
pub enum Judgement {
    /// This run violates a property. It is the replay, or a search has found it.
    Violated(Box<Trace>),
    /// No run with the trace's calls and faults violates a property.
    Exhaustive,
    /// The replay is the recorded run, and satisfies the property that this run has violated.
    RecordedRun,
    /// The replay is the run that the user has accepted.
    AcceptedRun,
    /// The replay seems to miss its goal for ever, as this text says. Its seed has no verdict.
    Undecided(String),
    /// The scenario no longer has this property, which the trace violates.
    LacksProperty(String),
    /// The trace might pass with its bug, too.
    Doubtful(Box<Doubt>),
}

/// Why a trace might pass with its bug, too.
pub struct Doubt {
    /// Why the replay is no evidence.
    pub replay: Weakness,
    /// Why the search was not exhaustive.
    pub gap: Gap,
    /// The replay, for the user to accept.
    pub snapshot: Snapshot,
}

/// Why a replay without a violation is no evidence.
#[derive(Debug, thiserror::Error)]
pub enum Weakness {
    #[error("it was {0}")]
    Adapted(Change),
    #[error("the steps of its cycle no longer repeat")]
    CycleEnds,
    #[error("its replay does not decide its property")]
    Undecided,
    #[error("its replay is not the accepted one")]
    OtherThanAccepted,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n  {}", self.replay, self.gap)
    }
}

/// Judges the `replay` of a regression trace. A violation of the property `expected` is ignored.
///
/// # Errors
/// If the replay is no run of its world.
pub fn judge(
    replay: &Adapted,
    file: &Trace,
    expected: Option<&str>,
) -> Result<Judgement, BadTrace> {
    let subject = Subject { instance: &replay.instance, file, expected };
    if let Some(found) = replay.violation(file)?.filter(|found| subject.is_regression(found)) {
        let run = Trace { violation: Some(found.clone()), ..replay.file(file) };
        return Ok(Judgement::Violated(Box::new(run)));
    }
    let searched = search(&subject);
    if let Searched::Violated(run) = searched {
        return Ok(Judgement::Violated(run));
    }
    if let Some(recorded) = &file.violation
        && !has_violated_property(&replay.instance, file)
    {
        return Ok(Judgement::LacksProperty(recorded.property.clone()));
    }
    let Searched::Incomplete(gap) = searched else { return Ok(Judgement::Exhaustive) };
    if let Some(reason) = suspicion(replay, file) {
        return Ok(Judgement::Undecided(reason));
    }
    let is_judged = match subject.property() {
        Some(property) => judged::is_judged(&replay.instance, &replay.actions, property)?,
        None => true,
    };
    let weakness = match &replay.change {
        Some(change) => Weakness::Adapted(change.clone()),
        None if !is_judged => Weakness::Undecided,
        None if !repeats_its_cycle(replay) => Weakness::CycleEnds,
        None => return Ok(Judgement::RecordedRun),
    };
    let snapshot = Snapshot { is_judged, trace: replay.instance.stored_steps(&replay.actions) };
    let weakness = match file.test.as_ref().and_then(|owner| owner.accepted.as_ref()) {
        Some(accepted) if *accepted == snapshot => return Ok(Judgement::AcceptedRun),
        Some(_) => Weakness::OtherThanAccepted,
        None => weakness,
    };
    Ok(Judgement::Doubtful(Box::new(Doubt { replay: weakness, gap, snapshot })))
}

/// Why a `replay` without a violation is no pass, if the fair rounds after it seem to miss the goal
/// of the trace's property for ever.
pub fn suspicion(replay: &Adapted, file: &Trace) -> Option<String> {
    let property = replay.instance.current_property(&file.violation.as_ref()?.property);
    replay.instance.liveness().find(|(_, name, _)| *name == property)?;
    let (_, path) = followed(&replay.instance, &replay.actions).ok()?;
    goals::suspicion_after_path(&path, property)
}

/// Whether a replay can take the steps of its cycle again, if it has one. The recorded run has no
/// end, and a backoff may change only its later rounds.
fn repeats_its_cycle(replay: &Adapted) -> bool {
    let cycle = replay.cycle.and_then(|stem| replay.actions.get(stem + 1..));
    cycle.is_none_or(|cycle| followed(&replay.instance, &[&replay.actions, cycle].concat()).is_ok())
}

/// Searches the runs that have the calls and the faults of a trace.
fn search(subject: &Subject<'_>) -> Searched {
    // Even a correct protocol may fail without its clocks.
    if subject.file.lacks_clocks() {
        return Searched::Incomplete(Gap::NoClocks);
    }
    match exhaustive::search(subject) {
        Searched::Incomplete(gap) => match with_few_choices(|| seeds::search(subject)) {
            Some(run) => Searched::Violated(Box::new(run)),
            None => Searched::Incomplete(gap),
        },
        decided => decided,
    }
}
