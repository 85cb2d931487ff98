//! A plan under other schedules, for a regression test that outlasts changes of the code.
//!
//! An edit shifts the timing of a program and moves its instructions, so a plan may pass although
//! its bug is still there. A *schedule* keeps a plan's calls and faults. It has another seed for
//! the latencies, the order of threads and the power losses, and its preemptions are at similar
//! places. The share of schedules under which a plan fails says how many a regression test needs.

use seedbed_support::digest::digest_of;
use seedbed_support::in_order::in_order;
use seedbed_support::progress::Progress;
use serde::{Deserialize, Serialize};

use super::host::Commands;
use super::plan::Plan;
use super::{Test, Trace};
use crate::harness::random::Random;
use crate::harness::verdict::Verdict;

/// The number of schedules under which a failure is measured.
const MEASURED: u32 = 32;
/// The chance that a regression test may have to miss its bug.
const MISS: f64 = 0.01;
/// The fewest and the most other schedules under which a regression test runs.
const NEEDED: [u32; 2] = [4, 200];
/// The number of schedules that try one substitute for a lost preemption point.
const PER_SUBSTITUTE: u32 = 2;

/// Under how many other schedules a plan has failed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    pub failures: u32,
    pub schedules: u32,
}

impl Share {
    /// The number of other schedules under which a regression test runs, so that one probably fails
    /// while the bug is there.
    pub fn needed(self) -> u32 {
        // The measured share may be too high by chance.
        let share = (f64::from(self.failures) - 0.5).max(0.0) / (f64::from(self.schedules) + 1.0);
        let misses = std::iter::successors(Some(1.0), |miss| Some(miss * (1.0 - share)));
        let needed = misses.take(NEEDED[1] as usize).take_while(|miss| *miss > MISS).count();
        NEEDED[0].max(needed as u32)
    }

    /// Whether so few schedules fail that a regression test may miss the bug.
    pub fn is_fragile(self) -> bool {
        self.failures.saturating_mul(10) < self.schedules
    }
}

impl Test {
    /// The plan under the schedule `number`. Schedule 0 is the plan's own, as far as the programs
    /// still have its preemption points. A cut run goes on to its end, since its violation may now
    /// come later.
    fn schedule(&self, commands: &Commands, own: &Plan, number: u32) -> Result<Plan, String> {
        let mut plan = Plan { is_cut: false, ..own.clone() };
        if number > 0 {
            plan.seed = digest_of(&(plan.seed, "schedule", number));
        }
        let random = &mut Random::new(plan.seed, "relocation");
        for planned in &mut plan.preemptions {
            let (preemption, group) =
                (&mut planned.preemption, self.cluster.nodes[planned.node].group);
            if let Some(site) = &preemption.site
                && let Some(points) = self.covered_for(commands, own)?.points.get(&group)
                && (number > 0 || !points.contains(site))
            {
                preemption.site = if points.has_lost(site) {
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
        for fault in plan.aims.faults.iter_mut().filter(|_| number % 4 == 3) {
            fault.point.after = None;
            fault.skips = random.below(2 * u64::from(fault.skips) + 2) as u32;
        }
        Ok(plan)
    }

    /// The number of schedules that try the substitutes for the preemption points of `plan` that
    /// the programs have lost; `None` if they have lost none.
    pub fn schedules_for_lost_points(
        &self,
        commands: &Commands,
        plan: &Plan,
    ) -> Result<Option<u32>, String> {
        let mut most = None;
        for planned in &plan.preemptions {
            let group = self.cluster.nodes[planned.node].group;
            if let Some(site) = &planned.preemption.site
                && let Some(points) = self.covered_for(commands, plan)?.points.get(&group)
                && points.has_lost(site)
            {
                most = most.max(Some(points.substitutes(site).len() as u32));
            }
        }
        Ok(most.map(|substitutes| NEEDED[1].min(substitutes * PER_SUBSTITUTE)))
    }

    /// Runs `plan` under the schedules `numbers`, and passes each trace to `take` in their order,
    /// until that returns false.
    pub fn run_schedules(
        &self,
        (commands, plan): (&Commands, &Plan),
        (numbers, jobs): (std::ops::Range<u32>, usize),
        take: &mut dyn FnMut(Trace) -> bool,
    ) -> Result<(), String> {
        let run = |index: usize| {
            let number = numbers.start + index as u32;
            let trace = Trace::record(self, commands, &self.schedule(commands, plan, number)?)?;
            Ok(Trace { from: format!("schedule {number}"), ..trace })
        };
        let mut error = None;
        in_order(jobs, numbers.len(), &Progress::hidden(), run, |result| match result {
            Ok(trace) => take(trace),
            Err(reason) => {
                error = Some(reason);
                false
            }
        });
        error.map_or(Ok(()), Err::<(), String>)
    }

    /// Measures under how many other schedules `plan` violates any property.
    pub fn share(&self, commands: &Commands, plan: &Plan, jobs: usize) -> Result<Share, String> {
        let mut share = Share::default();
        self.run_schedules((commands, plan), (1..1 + MEASURED, jobs), &mut |trace| {
            share.schedules += 1;
            share.failures += u32::from(matches!(trace.verdict, Verdict::Violated(_)));
            true
        })?;
        Ok(share)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rarer_failure_gets_more_schedules() {
        let shares = [32, 16, 4, 3, 0].map(|failures| Share { failures, schedules: 32 });
        assert_eq!(shares.map(Share::needed), [4, 8, 42, 59, 200]);
        assert_eq!(shares.map(Share::is_fragile), [false, false, false, true, true]);
    }
}
