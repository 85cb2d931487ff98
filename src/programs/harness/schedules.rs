//! A plan under other schedules, for a regression test that outlasts changes of the code.
//!
//! An edit shifts the timing of a program and moves its instructions, so a plan may pass although
//! its bug is still there. A *schedule* keeps a plan's calls and faults. It has another seed for
//! the latencies, the order of threads and the power losses, and its preemptions are at similar
//! places. The share of schedules under which a plan fails says how many a regression test needs.
//!
//! A plan from another processor has only such schedules, since none repeats its run.

use std::ops::{ControlFlow, Range};

use seedbed_support::digest::digest_of;
use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::aim::AimedFault;
use super::failure_rate::{FailureRate, SCHEDULES_MAX};
use super::plan::Plan;
use super::preemptions::{PlannedPreemption, PreemptionPoints};
use super::random::Random;
use super::test::{Test, Trace};
use super::verdict::{AVAILABILITY, Skip, Verdict};

/// The number of schedules under which a failure is measured, or replayed if it never was measured.
const MEASURED: u32 = 32;
/// The number of schedules that try one substitute for a lost preemption point.
const PER_SUBSTITUTE: u32 = 2;

/// How a kind of test runs a plan under other schedules.
pub trait Reschedule: Test {
    /// The preemptions of `plan`, and its aimed faults.
    fn movable_parts(plan: &mut Self::Plan) -> (&mut [PlannedPreemption], &mut [AimedFault]);

    /// A copy of `plan` with this `seed`. A cut run goes on to its end, since its violation may now
    /// come later.
    fn reseeded(plan: &Self::Plan, seed: u64) -> Self::Plan;

    /// The preemption points of `node`, among which those of `plan` are looked for.
    fn points_for<'a>(
        &'a self,
        programs: &'a Self::Programs,
        plan: &Self::Plan,
        node: usize,
    ) -> Result<Option<&'a PreemptionPoints>, String>;

    /// Whether a replayed run could have shown its bug. A shrunk plan may have too few calls for
    /// the verdict *holds*.
    fn has_evidence(&self, trace: &Trace<Self>) -> bool;
}

/// Runs saved plans in the current test, with the current programs.
pub struct Replayer<'a, T: Reschedule> {
    pub test: &'a T,
    pub programs: &'a T::Programs,
    /// The number of runs at a time. No result depends on it.
    pub jobs: usize,
}

/// What the runs of a saved plan have shown.
pub struct Search<T: Reschedule> {
    /// The first run that is violated or incomplete, or else the one that has tested most.
    pub trace: Trace<T>,
    /// The number of schedules that the plan needs besides its own.
    pub schedules: u32,
    /// Whether the programs lack a preemption point of the plan.
    pub has_lost_preemption: bool,
    /// Whether an aimed fault of the plan has not struck in `trace`.
    pub has_lost_aim: bool,
}

/// The number of aimed faults that have struck in `trace`.
pub(super) fn aimed_faults<T: Reschedule>(trace: &Trace<T>) -> usize {
    T::movable_parts(&mut trace.plan.clone()).1.len()
}

impl<T: Reschedule> Replayer<'_, T> {
    /// The plan under the schedule `number`. Schedule 0 is the plan's own, as far as the programs
    /// still have its preemption points.
    fn schedule(&self, trace: &Trace<T>, number: u32) -> Result<T::Plan, String> {
        let (own, is_foreign) = (&trace.plan, trace.processor.if_foreign().is_some());
        let seed =
            if number > 0 { digest_of(&(own.seed(), "schedule", number)) } else { own.seed() };
        let mut plan = T::reseeded(own, seed);
        let random = &mut Random::new(seed, "relocation");
        for planned in T::movable_parts(&mut plan).0 {
            let preemption = &mut planned.preemption;
            if let Some(site) = &preemption.site
                && let Some(points) = self.test.points_for(self.programs, own, planned.node)?
                && (number > 0 || !points.contains(site))
            {
                preemption.site = if is_foreign {
                    points.draw_counterpart(site, random)
                } else if points.has_lost(site) {
                    let index = (number / PER_SUBSTITUTE) as usize;
                    points.substitutes(site).into_iter().cycle().nth(index).cloned()
                } else {
                    points.draw_similar(site, random).or_else(|| Some(site.clone()))
                };
            }
            // After an edit, threads may pass the point more or less often.
            if number % 2 == 1 {
                preemption.skips = random.below(2 * u64::from(preemption.skips) + 1) as u32;
            }
        }
        // After an edit, other calls may precede that of a crash point.
        for fault in T::movable_parts(&mut plan).1.iter_mut().filter(|_| number % 4 == 3) {
            fault.point.after = None;
            fault.skips = random.below(2 * u64::from(fault.skips) + 2) as u32;
        }
        Ok(plan)
    }

    /// The number of schedules that try the substitutes for the preemption points of `plan` that
    /// the programs have lost; `None` if they have lost none.
    fn schedules_for_lost_points(&self, plan: &T::Plan) -> Result<Option<u32>, String> {
        let mut most = None;
        for planned in T::movable_parts(&mut plan.clone()).0 {
            if let Some(site) = &planned.preemption.site
                && let Some(points) = self.test.points_for(self.programs, plan, planned.node)?
                && points.has_lost(site)
            {
                most = most.max(Some(points.substitutes(site).len() as u32));
            }
        }
        Ok(most.map(|substitutes| SCHEDULES_MAX.min(substitutes * PER_SUBSTITUTE)))
    }

    /// Runs the plan of `failure` under the schedules `numbers`, and passes each trace to `take` in
    /// their order. An interrupt ends this early.
    fn run(
        &self,
        failure: &Trace<T>,
        numbers: Range<u32>,
        take: &mut dyn FnMut(Trace<T>) -> ControlFlow<()>,
    ) -> Result<(), String> {
        let run = |index: usize| {
            let number = numbers.start + index as u32;
            let plan = self.schedule(failure, number)?;
            let mut trace = Trace::record(self.test, self.programs, &plan)?;
            // Shrinking has removed most calls that succeed.
            if trace.property() == Some(AVAILABILITY) && failure.property() != Some(AVAILABILITY) {
                trace.verdict = Verdict::vacuous(Skip::NotApplicable, "too few calls succeed");
            }
            let origin = failure.processor.if_foreign().map(|it| format!(" of a trace from {it}"));
            Ok(Trace { from: format!("schedule {number}{}", origin.unwrap_or_default()), ..trace })
        };
        let mut error = None;
        in_order(self.jobs, numbers.len(), &Progress::hidden(), run, |result| match result {
            Ok(trace) => take(trace).is_continue(),
            Err(reason) => {
                error = Some(reason);
                false
            }
        });
        error.map_or(Ok(()), Err::<(), String>)
    }

    /// Measures under how many other schedules the plan of `failure` violates any property.
    pub fn failure_rate(&self, failure: &Trace<T>) -> Result<FailureRate, String> {
        let mut failure_rate = FailureRate::default();
        self.run(failure, 1..1 + MEASURED, &mut |trace| {
            failure_rate.schedules += 1;
            failure_rate.failures += u32::from(trace.property().is_some());
            ControlFlow::Continue(())
        })?;
        if interrupted() { Err("the test is interrupted".to_owned()) } else { Ok(failure_rate) }
    }

    /// Runs the plan of `saved` under its own schedule and as many others as its `failure_rate`
    /// needs, up to the first that fails. The plan must fit the test.
    pub fn search(
        &self,
        saved: &Trace<T>,
        failure_rate: Option<FailureRate>,
    ) -> Result<Search<T>, String> {
        let needed = failure_rate.map_or(MEASURED, FailureRate::needed);
        let has_site = |planned: &PlannedPreemption| planned.preemption.site.is_some();
        let has_sites = T::movable_parts(&mut saved.plan.clone()).0.iter().any(has_site);
        // The rate was measured with the instructions of the trace's own processor.
        let (least, for_lost) = match saved.processor.if_foreign() {
            Some(_) => (if has_sites { SCHEDULES_MAX } else { MEASURED }, None),
            None => (0, self.schedules_for_lost_points(&saved.plan)?),
        };
        let schedules = needed.max(least).max(for_lost.unwrap_or(0));
        let rank = |trace: &Trace<T>| {
            (trace.has_failed(), self.test.has_evidence(trace), aimed_faults(trace))
        };
        let mut best: Option<Trace<T>> = None;
        self.run(saved, 0..schedules + 1, &mut |trace| {
            let has_failed = trace.has_failed();
            if Some(rank(&trace)) > best.as_ref().map(rank) {
                best = Some(trace);
            }
            if has_failed { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        })?;
        let mut trace = best.ok_or("the replay is interrupted")?;
        if interrupted() && !trace.has_failed() {
            trace.verdict = Verdict::incomplete("interrupted");
        }
        let has_lost_aim = aimed_faults(&trace) < aimed_faults(saved);
        Ok(Search { trace, schedules, has_lost_preemption: for_lost.is_some(), has_lost_aim })
    }
}
