//! A plan under other schedules, for a regression test that outlasts changes of the code.
//!
//! An edit shifts the timing of a program and moves its instructions, so a plan may pass although
//! its bug is still there. A *schedule* keeps a plan's calls and faults. It has another seed for
//! the latencies, the order of threads and the power losses, and its preemptions are at similar
//! places. The share of schedules under which a plan fails says how many a regression test needs.
//!
//! A plan from another processor has only such schedules, since none repeats its run.

use std::ops::{ControlFlow, Range};

use seedbed_supervisor::Preemption;
use seedbed_support::digest::digest_of;
use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::failure_rate::{FailureRate, MEASURED, SCHEDULES_MAX};
use super::random::Random;
use super::test::{PlanOf, Test, Trace};
use super::verdict::{AVAILABILITY, Skip, Verdict};

/// The number of schedules that try one substitute for a lost preemption point.
const PER_SUBSTITUTE: u32 = 2;

/// The microseconds that a delay lasts longer under other schedules, besides a tenth of its length.
const SPARE_DELAY: u32 = 50;

/// Runs saved plans in the current test, with the current programs.
pub struct Replayer<'a, T: Test> {
    pub test: &'a T,
    pub programs: &'a T::Programs,
    /// The number of runs at a time. No result depends on it.
    pub jobs: usize,
}

/// What the runs of a saved plan have shown.
pub struct Search<T: Test> {
    /// The first run that is violated or incomplete, or else the one that has tested most. That one
    /// is vacuous if it could not have shown the bug.
    pub trace: Trace<T>,
    /// The number of schedules that the plan needs besides its own.
    pub schedules: u32,
    /// Whether the programs lack a preemption point of the plan.
    pub has_lost_preemption: bool,
}

/// A copy of `plan` with this `seed`. A cut run goes on to its end, since its violation may now
/// come later.
fn with_seed<T: Test>(plan: &PlanOf<T>, seed: u64) -> PlanOf<T> {
    plan.with(|plan| {
        plan.seed = seed;
        T::forget_run(plan);
        T::reschedule(plan);
    })
}

/// Prolongs a delay a little. Shrinking has left no time to spare, and an edit shifts the timing.
fn add_spare_time(preemption: &mut Preemption) {
    if preemption.delay_point.is_some() {
        preemption.delay = preemption.delay.saturating_add(preemption.delay / 10 + SPARE_DELAY);
    }
}

impl<T: Test> Replayer<'_, T> {
    /// The plan under the schedule `number`. Schedule 0 is the plan's own, as far as the programs
    /// still have its preemption points.
    fn schedule(&self, trace: &Trace<T>, number: u32) -> Result<PlanOf<T>, String> {
        let own = &trace.plan;
        let is_foreign = trace.processor.if_foreign().is_some();
        let seed = if number > 0 { digest_of(&(own.seed, "schedule", number)) } else { own.seed };
        let mut plan = with_seed::<T>(own, seed);
        let random = &mut Random::new(seed, "relocation");
        for planned in &mut plan.preemptions {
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
            if number > 0 {
                add_spare_time(preemption);
            }
            // After an edit, threads may pass the point more or less often.
            if number % 2 == 1 {
                preemption.skips = random.below(2 * u64::from(preemption.skips) + 1) as u32;
            }
        }
        // After an edit, other calls may precede that of a crash point.
        if number % 4 == 3 {
            for fault in &mut plan.aims.faults {
                fault.point.after = None;
                fault.skips = random.below(2 * u64::from(fault.skips) + 2) as u32;
            }
        }
        Ok(plan)
    }

    /// The number of schedules that try the substitutes for the preemption points of `plan` that
    /// the programs have lost; `None` if they have lost none.
    fn schedules_for_lost_points(&self, plan: &PlanOf<T>) -> Result<Option<u32>, String> {
        let mut most = None;
        for planned in &plan.preemptions {
            if let Some(site) = &planned.preemption.site
                && let Some(points) = self.test.points_for(self.programs, plan, planned.node)?
                && points.has_lost(site)
            {
                most = most.max(Some(points.substitutes(site).len() as u32));
            }
        }
        Ok(most.map(|substitutes| SCHEDULES_MAX.min(substitutes * PER_SUBSTITUTE)))
    }

    /// Executes `plan`, which is that of `failure` under the schedule `number`.
    fn record(
        &self,
        failure: &Trace<T>,
        plan: &PlanOf<T>,
        number: u32,
    ) -> Result<Trace<T>, String> {
        let mut trace = Trace::record(self.test, self.programs, plan)?;
        // Shrinking has removed most calls that succeed.
        if trace.property() == Some(AVAILABILITY) && failure.property() != Some(AVAILABILITY) {
            trace.verdict = Verdict::vacuous(Skip::NotApplicable, "too few calls succeed");
        }
        let origin = failure.processor.if_foreign().map(|it| format!(" of a trace from {it}"));
        Ok(Trace { from: format!("schedule {number}{}", origin.unwrap_or_default()), ..trace })
    }

    /// Runs the plan of `failure` under the schedules `numbers` and then its `neighbours`, and
    /// passes each trace to `take` in their order. An interrupt ends this early.
    fn run(
        &self,
        failure: &Trace<T>,
        numbers: Range<u32>,
        neighbours: &[PlanOf<T>],
        take: &mut dyn FnMut(Trace<T>) -> ControlFlow<()>,
    ) -> Result<(), String> {
        let run = |index: usize| {
            let number = numbers.start + index as u32;
            match number.checked_sub(numbers.end) {
                Some(neighbour) => self.record(failure, &neighbours[neighbour as usize], number),
                None => self.record(failure, &self.schedule(failure, number)?, number),
            }
        };
        let count = numbers.len() + neighbours.len();
        let mut error = None;
        in_order(self.jobs, count, &Progress::hidden(), run, |result| match result {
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
        self.run(failure, 1..1 + MEASURED, &[], &mut |trace| {
            failure_rate.schedules += 1;
            failure_rate.failures += u32::from(trace.property().is_some());
            ControlFlow::Continue(())
        })?;
        if interrupted() { Err("the test is interrupted".to_owned()) } else { Ok(failure_rate) }
    }

    /// Runs the plan of `saved` under its own schedule and at least `needed` others, up to the
    /// first that fails. The plan must fit the test.
    pub fn search(&self, saved: &Trace<T>, needed: u32) -> Result<Search<T>, String> {
        let found = self.search_once(saved, needed)?;
        // A saved failure has been confirmed already.
        let is_new = found.trace.property().is_some_and(|it| Some(it) != saved.property());
        if is_new && self.test.refutes(self.programs, &found.trace)? {
            return self.search_once(saved, needed);
        }
        Ok(found)
    }

    fn search_once(&self, saved: &Trace<T>, needed: u32) -> Result<Search<T>, String> {
        let is_foreign = saved.processor.if_foreign().is_some();
        // The plan as it is needs no coverage run.
        if !is_foreign && saved.plan.has_sites() {
            let trace = self.record(saved, &with_seed::<T>(&saved.plan, saved.plan.seed), 0)?;
            if trace.property().is_some() {
                return Ok(Search { trace, schedules: needed, has_lost_preemption: false });
            }
        }
        let mut for_lost = None;
        // The rate was measured with the instructions of the trace's own processor.
        let least = if !is_foreign {
            for_lost = self.schedules_for_lost_points(&saved.plan)?;
            for_lost.unwrap_or(0)
        } else if saved.plan.has_sites() {
            SCHEDULES_MAX
        } else {
            MEASURED
        };
        let schedules = needed.max(least);
        let rank = |trace: &Trace<T>| {
            let has_evidence = self.test.missing_in_replay(trace, saved).is_none();
            let has_all_faults = !self.test.has_fewer_faults(trace, saved);
            (trace.has_failed(), has_evidence, trace.plan.aims.faults.len(), has_all_faults)
        };
        let mut best: Option<Trace<T>> = None;
        let mut spare = self.schedule(saved, 0)?;
        spare.preemptions.iter_mut().for_each(|planned| add_spare_time(&mut planned.preemption));
        let neighbours = self.test.neighbours(self.programs, &spare);
        self.run(saved, 0..schedules + 1, &neighbours, &mut |trace| {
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
        self.judge_replay(&mut trace, saved);
        let schedules = schedules + neighbours.len() as u32;
        Ok(Search { trace, schedules, has_lost_preemption: for_lost.is_some() })
    }

    /// Gives a `replay` of the `recorded` failure its verdict, unless it fails too. It holds if it
    /// could have shown the bug, even with fewer calls than a seed's run needs.
    pub fn judge_replay(&self, replay: &mut Trace<T>, recorded: &Trace<T>) {
        if !replay.has_failed() {
            replay.verdict =
                self.test.missing_in_replay(replay, recorded).unwrap_or(Verdict::Holds);
        }
    }
}
