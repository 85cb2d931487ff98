//! A test that goes on after a failure. Its failures are grouped by their property and by the last
//! aimed fault that they need, so that a frequent bug hides no rare one.

use std::time::Instant;

use seedbed_support::interrupt::interrupted;

use super::{Driver, Error, Outcome, Task};
use crate::harness::aim::{AimedFault, Hit};
use crate::harness::campaign::Seeds;
use crate::harness::plan::Plan;
use crate::harness::show::Show;
use crate::harness::test::Trace;

/// The number of other schedules under which an aimed fault may show that a failure needs it.
const CONTROL_SCHEDULES: u64 = 3;

/// The failures that violate one property after a fault at one point.
pub struct Group<T: Show> {
    pub property: String,
    /// The last aimed fault that the first failure needs, with the key of its point; `None` if it
    /// needs none.
    pub fault: Option<Hit>,
    /// The seeds that fail in this way.
    pub seeds: Vec<u64>,
    /// The outcome of the first failure, which is shrunk.
    pub outcome: Outcome<T>,
}

impl<T: Show> Group<T> {
    /// Whether `fault` is of the kind of this group's, and at its point.
    fn has(&self, fault: &AimedFault) -> bool {
        let is_alike =
            |own: &Hit| own.effect.kind() == fault.effect.kind() && own.point == fault.point;
        self.fault.as_ref().is_some_and(is_alike)
    }
}

/// All failures of a range of seeds.
pub struct Failures<T: Show> {
    pub groups: Vec<Group<T>>,
    /// The outcome of the seeds after the last failure, if there are any. If nothing fails, it is
    /// that of all seeds.
    pub rest: Option<Outcome<T>>,
    /// The first seed that has not run.
    pub end: u64,
}

impl<T: Show> Driver<'_, T> {
    /// Runs a range of seeds up to the first that is incomplete. Passes the outcome of each new
    /// kind of failure to `found`.
    pub fn find_all(
        &self,
        seeds: &Seeds,
        found: &mut dyn FnMut(&mut Outcome<T>) -> Result<(), Error>,
    ) -> Result<Failures<T>, Error> {
        let mut failures = Failures { groups: Vec::new(), rest: None, end: seeds.range.start };
        let began = Instant::now();
        let mut part = seeds.clone();
        loop {
            let outcome = self.find(Task::Test(&[], &part))?;
            failures.end = outcome.summary.totals.seeds.end;
            if outcome.failure().is_none() {
                return Ok(Failures { rest: Some(outcome), ..failures });
            }
            if let Some(group) = self.add_failure(&mut failures.groups, outcome)? {
                found(&mut group.outcome)?;
            }
            part.range.start = failures.end;
            part.budget = seeds.budget.map(|time| time.saturating_sub(began.elapsed()));
            part.repeat = part.repeat.or(Some(1));
            let is_late = part.budget.is_some_and(|time| time.is_zero());
            if part.range.is_empty() || is_late || interrupted() {
                return Ok(failures);
            }
        }
    }

    /// Puts the failure of `outcome` into one of the `groups`, and returns that group if it is new.
    ///
    /// A run with the fault of a known group is made again without it. If it passes then, it
    /// belongs to that group. Otherwise it is shrunk, to find the fault that it needs.
    fn add_failure<'a>(
        &self,
        groups: &'a mut Vec<Group<T>>,
        mut outcome: Outcome<T>,
    ) -> Result<Option<&'a mut Group<T>>, String> {
        let trace = outcome.trace.as_mut().expect("a violation has a trace");
        let seed = trace.plan.seed;
        let is_suspect = |group: &Group<T>| {
            Some(group.property.as_str()) == trace.property()
                && trace.plan.aims.faults.iter().any(|it| group.has(it))
        };
        if let Some(suspect) = groups.iter().position(is_suspect) {
            let mut plan = trace.plan.clone();
            plan.aims.faults.retain(|fault| !groups.iter().any(|group| group.has(fault)));
            let without = Trace::record(self.test, self.programs, &plan)?;
            if without.property().is_none() {
                groups[suspect].seeds.push(seed);
                return Ok(None);
            }
            outcome.summary.totals.ending = Some(without.verdict.clone());
            *trace = without;
        }
        self.shrink_if_due(&mut outcome);
        let trace = outcome.failure().expect("a violation has a trace");
        let property = trace.property().unwrap_or_default().to_owned();
        let last = last_needed_fault(&trace.plan, &|plan| {
            Ok(Trace::record(self.test, self.programs, plan)?.property() == trace.property())
        })?;
        let is_known = |group: &Group<T>| {
            group.property == property
                && last.as_ref().map_or(group.fault.is_none(), |fault| group.has(fault))
        };
        if let Some(known) = groups.iter().position(is_known) {
            groups[known].seeds.push(seed);
            return Ok(None);
        }
        let fault =
            last.map(|AimedFault { effect, point, .. }| Hit { effect, point, short_write: None });
        groups.push(Group { property, fault, seeds: vec![seed], outcome });
        Ok(groups.last_mut())
    }
}

/// Runs a plan, and tells whether it violates the property of a failure.
type Fails<'a, P> = &'a dyn Fn(&P) -> Result<bool, String>;

/// The last aimed fault without which a failing `plan` no longer `fails`; `None` if the failure
/// needs none. A plan that is not fully shrunk may have later ones.
///
/// Without any fault, the random faults after it meet another run, which may pass by chance. So
/// such a fault counts only if the failure also comes with it under other schedules.
fn last_needed_fault<R: Clone, F: Clone, X: Clone>(
    plan: &Plan<R, F, X>,
    fails: Fails<'_, Plan<R, F, X>>,
) -> Result<Option<AimedFault>, String> {
    let fails = |plan: &Plan<R, F, X>, offset: u64| {
        fails(&plan.with(|plan| plan.seed = plan.seed.wrapping_add(offset)))
    };
    let mut plan = plan.clone();
    loop {
        let with_fault = plan.clone();
        let Some(fault) = plan.aims.faults.pop() else { return Ok(None) };
        if fails(&plan, 0)? {
            continue;
        }
        if plan.faults.iter().all(|later| Some(later.begin) < fault.from) {
            return Ok(Some(fault));
        }
        for offset in 1..=CONTROL_SCHEDULES {
            if fails(&with_fault, offset)? && !fails(&plan, offset)? {
                return Ok(Some(fault));
            }
        }
        return Ok(None);
    }
}

#[cfg(test)]
mod tests {
    use seedbed_supervisor::point::{CallKind, Point};

    use super::*;
    use crate::harness::aim::Effect;
    use crate::harness::period::PlannedFault;
    use crate::harness::points::{CrashPoint, Stage};
    use crate::harness::time::Time;

    /// The time of the fault that is blamed in a plan with aimed faults at the times 10 and 20, and
    /// a random one at `begin`. `fails` gets a plan's seed and its number of aimed faults.
    fn blamed(begin: Time, fails: fn(u64, usize) -> bool) -> Option<Time> {
        let call = Point { kind: CallKind::Rename, path: None, to: None };
        let aimed = |from| AimedFault {
            node: 0,
            effect: Effect::Crash,
            point: CrashPoint { stage: Stage::Running, call: call.clone(), after: None },
            from: Some(from),
            skips: 0,
            length: 1,
            others: Vec::new(),
        };
        let mut plan = Plan::<(), (), ()>::empty(0, ());
        plan.aims.faults = vec![aimed(10), aimed(20)];
        plan.faults.push(PlannedFault { begin, end: None, fault: () });
        let fault = last_needed_fault(&plan, &|it| Ok(fails(it.seed, it.aims.faults.len())));
        fault.unwrap().and_then(|fault| fault.from)
    }

    #[test]
    fn a_fault_is_blamed_only_if_the_failure_needs_it() {
        assert_eq!(blamed(30, |_, _| true), None);
        assert_eq!(blamed(30, |_, aimed| aimed >= 1), Some(10));
        assert_eq!(blamed(30, |seed, aimed| aimed == 2 && seed % 2 == 0), Some(20));
        // The random fault causes this failure, under schedules that any change shifts.
        let by_chance = |seed, aimed| (seed == 0) == (aimed == 2);
        assert_eq!(blamed(30, by_chance), None);
        assert_eq!(blamed(5, by_chance), Some(20));
    }
}
