//! The replay of a saved trace: its plan is executed again, and the two runs are compared.

use seedbed_support::interrupt::interrupted;

use super::plan::Plan;
use super::schedules::{Replayer, Reschedule, aimed_faults};
use super::show::Show;
use super::store::Saved;
use super::test::Trace;
use super::verdict::{NO_VERDICT, Verdict};

/// The most runs in which a replay tries other instructions for its preemptions.
const SUBSTITUTIONS_MAX: usize = 32;

/// A new run of a saved plan, and how it compares with the recorded run.
pub struct Replay<T: Show> {
    /// The new run.
    pub trace: Trace<T>,
    /// What has changed since the recording, and where the runs begin to differ.
    pub notes: Vec<String>,
    /// The exit status: 0 if both runs violate the same property or none, 1 if they don't, and 3
    /// if the new run has no verdict.
    pub status: u8,
}

/// Executes the saved plan in `test`, without the parts that fit only the recorded run.
pub fn run_again<T: Show>(
    test: &T,
    programs: &T::Programs,
    saved: &Trace<T>,
) -> Result<Trace<T>, String> {
    let plan = saved.plan.for_another_run();
    let trace = Trace::record(test, programs, plan.as_ref().unwrap_or(&saved.plan))?;
    Ok(Trace { from: saved.from.clone(), ..trace })
}

/// Looks for the violation of `saved` with substitutes for the preemption points that the programs
/// no longer have. The supervisor finds such a point only if its function has a symbol.
fn with_substitutes<T: Show>(
    test: &T,
    programs: &T::Programs,
    saved: &Trace<T>,
) -> Result<Option<Trace<T>>, String> {
    let mut plan = saved.plan.for_another_run().unwrap_or_else(|| saved.plan.clone());
    let substitutes = Vec::from_iter(T::preemptions(&mut plan).iter().map(|planned| {
        let Some(site) = &planned.preemption.site else { return Vec::new() };
        let points = test.points_of(programs, planned.node).filter(|it| !it.contains(site));
        points.map(|points| points.substitutes(site)).unwrap_or_default()
    }));
    let rounds = substitutes.iter().map(Vec::len).max().unwrap_or(0).min(SUBSTITUTIONS_MAX);
    for round in (0..rounds).take_while(|_| !interrupted()) {
        for (planned, sites) in T::preemptions(&mut plan).iter_mut().zip(&substitutes) {
            if let Some(site) = sites.iter().cycle().nth(round) {
                planned.preemption.site = Some((*site).clone());
            }
        }
        let trace = Trace::record(test, programs, &plan)?;
        if trace.property() == saved.property() {
            return Ok(Some(Trace { from: saved.from.clone(), ..trace }));
        }
    }
    Ok(None)
}

/// The new run of a trace of this processor, and the notes on how it differs from the recorded one.
fn on_same_processor<T: Show>(
    saved: &Saved<T>,
    test: &T,
    programs: &T::Programs,
) -> Result<(Trace<T>, Vec<String>), String> {
    let old = &saved.trace;
    let mut trace = Trace::record(test, programs, &old.plan)?;
    trace.from.clone_from(&old.from);
    let mut notes = test.changes(programs, &trace, saved);
    let is_comparable = old.is_repeatable(&saved.test) && !interrupted();
    if let Some(difference) = test.difference(&old.run, &trace.run).filter(|_| is_comparable) {
        if notes.is_empty() {
            notes.push(T::UNEXPLAINED_DIFFERENCE.to_owned());
        }
        notes.extend(difference);
        if old.plan.for_another_run().is_some() {
            trace = run_again(test, programs, old)?;
        }
        if old.property().is_some()
            && trace.property().is_none()
            && let Some(found) = with_substitutes(test, programs, old)?
        {
            let note = "the code has changed, so threads are preempted at similar instructions";
            notes.push(note.to_owned());
            trace = found;
        }
    }
    Ok((trace, notes))
}

impl<T: Show + Reschedule> Replay<T> {
    /// Executes the plan of a saved trace in `test`, and compares the new run with the recorded
    /// one. `test` may have other programs than the recorded test.
    pub fn of(saved: &Saved<T>, test: &T, programs: &T::Programs) -> Result<Replay<T>, String> {
        let old = &saved.trace;
        let (mut trace, mut notes) = match old.processor.if_foreign() {
            None => on_same_processor(saved, test, programs)?,
            Some(processor) => {
                let jobs = std::thread::available_parallelism().map_or(1, usize::from);
                let found = Replayer { test, programs, jobs }.search(old, saved.failure_rate)?;
                let note = format!(
                    "the trace is from {processor}, so its plan is replayed under up to {} other \
                     schedules",
                    found.schedules
                );
                (found.trace, vec![note])
            }
        };
        trace.add_stacks(test, programs);
        // A shrunk plan may have too few calls for a pass, but enough to show that its bug is gone.
        let is_fixed = old.property().is_some()
            && matches!(trace.verdict, Verdict::Vacuous { .. })
            && T::are_calls_served(&trace.run);
        if trace.verdict.status() == NO_VERDICT && !is_fixed {
            return Ok(Replay { trace, notes, status: NO_VERDICT });
        }
        let differs = trace.property() != old.property();
        if let Some(property) = old.property().filter(|_| differs) {
            let finding = match old.processor.if_foreign() {
                None => "no longer occurs",
                Some(_) => "these schedules don't show: they can miss a bug that is still there",
            };
            notes.push(format!("the file records a violation of \"{property}\", which {finding}"));
            if aimed_faults(&trace) < aimed_faults(old) {
                let note = "a fault has not struck, because its crash point is spared or no \
                            longer reached: run the whole test too";
                notes.push(note.to_owned());
            }
        }
        Ok(Replay { trace, notes, status: differs.into() })
    }
}
