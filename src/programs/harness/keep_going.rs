//! A test that goes on after a failure. Its failures are grouped by their property and by the last
//! aimed fault that they need, so that a frequent bug hides no rare one.

use std::time::Instant;

use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::aim::{AimedFault, Hit};
use super::campaign::Options;
use super::report::Report;
use super::show::Show;
use super::shrink::Budget;
use super::test::Trace;
use super::verdict::Verdict;

/// The failures that violate one property after a fault at one point.
pub struct Group<'a, T: Show> {
    pub property: String,
    /// The last aimed fault that the first failure needs, with the key of its point; `None` if it
    /// needs none.
    pub fault: Option<Hit>,
    /// The seeds that fail in this way.
    pub seeds: Vec<u64>,
    /// The report on the first failure, which is shrunk.
    pub report: Report<'a, T>,
}

impl<T: Show> Group<'_, T> {
    /// Whether `fault` is of the kind of this group's, and at its point.
    fn has(&self, fault: &AimedFault) -> bool {
        let is_alike =
            |own: &Hit| own.effect.kind() == fault.effect.kind() && own.point == fault.point;
        self.fault.as_ref().is_some_and(is_alike)
    }
}

/// All failures of a range of seeds.
pub struct Failures<'a, T: Show> {
    pub groups: Vec<Group<'a, T>>,
    /// The report on the seeds after the last failure, if there are any. If nothing fails, it is
    /// about all seeds.
    pub rest: Option<Report<'a, T>>,
    /// The first seed that has not run.
    pub end: u64,
}

/// The last aimed fault of `trace` without which its property is not violated; `None` if the
/// failure needs none. A run that is not fully shrunk may have later ones.
fn last_needed_fault<T: Show>(
    (test, programs): (&T, &T::Programs),
    trace: &Trace<T>,
) -> Result<Option<AimedFault>, String> {
    let mut plan = trace.plan.clone();
    while let Some(fault) = T::aims(&mut plan).faults.pop() {
        if Trace::record(test, programs, &plan)?.property() != trace.property() {
            return Ok(Some(fault));
        }
    }
    Ok(None)
}

impl<'a, T: Show> Failures<'a, T> {
    /// Runs the seeds up to the first that is incomplete. Passes the report on each new kind of
    /// failure to `found`.
    pub fn of_seeds(
        (test, programs): (&'a T, &'a T::Programs),
        options: &Options,
        budget: Budget<'_>,
        found: &mut dyn FnMut(&mut Report<'a, T>) -> Result<(), String>,
    ) -> Result<Failures<'a, T>, String> {
        let mut failures = Failures { groups: Vec::new(), rest: None, end: options.seeds.start };
        let (began, mut repeat) = (Instant::now(), options.repeat);
        loop {
            let time_left = options.budget.map(|time| time.saturating_sub(began.elapsed()));
            let seeds = failures.end..options.seeds.end;
            let part = Options { seeds, budget: time_left, repeat, jobs: options.jobs };
            let report = Report::of_seeds(test, programs, &part, budget.progress)?;
            failures.end = report.campaign.summary.totals.seeds.end;
            if !matches!(report.verdict(), Verdict::Violated(_)) {
                return Ok(Failures { rest: Some(report), ..failures });
            }
            let quiet = Budget { progress: &Progress::hidden(), ..budget };
            if let Some(group) = failures.add((test, programs), report, quiet)? {
                found(&mut group.report)?;
            }
            let is_late = options.budget.is_some_and(|time| began.elapsed() >= time);
            if failures.end == options.seeds.end || is_late || interrupted() {
                return Ok(failures);
            }
            repeat = repeat.or(Some(1));
        }
    }

    /// Puts the failure of `report` into its group, and returns that group if it is new.
    ///
    /// A run with the fault of a known group is made again without it. If it passes then, it
    /// belongs to that group. Otherwise it is shrunk, to find the fault that it needs.
    fn add(
        &mut self,
        (test, programs): (&T, &T::Programs),
        mut report: Report<'a, T>,
        budget: Budget<'_>,
    ) -> Result<Option<&mut Group<'a, T>>, String> {
        let seed = report.campaign.shown_seed;
        let trace = report.campaign.shown.as_mut().expect("a violation has a trace");
        let (mut plan, property) = (trace.plan.clone(), trace.property().map(str::to_owned));
        let faults = &mut T::aims(&mut plan).faults;
        let is_suspect = |group: &Group<'a, T>| {
            Some(&group.property) == property.as_ref() && faults.iter().any(|it| group.has(it))
        };
        if let Some(suspect) = self.groups.iter().position(is_suspect) {
            faults.retain(|fault| !self.groups.iter().any(|group| group.has(fault)));
            let without = Trace::record(test, programs, &plan)?;
            if without.property().is_none() {
                self.groups[suspect].seeds.push(seed);
                return Ok(None);
            }
            report.campaign.summary.totals.ending = Some(without.verdict.clone());
            *trace = without;
        }
        report.shrink(budget);
        let trace = report.campaign.shown.as_mut().expect("a violation has a trace");
        let property = trace.property().unwrap_or_default().to_owned();
        let last = last_needed_fault((test, programs), trace)?;
        let is_known = |group: &Group<'a, T>| {
            group.property == property
                && last.as_ref().map_or(group.fault.is_none(), |fault| group.has(fault))
        };
        if let Some(known) = self.groups.iter().position(is_known) {
            self.groups[known].seeds.push(seed);
            return Ok(None);
        }
        let fault =
            last.map(|AimedFault { effect, point, .. }| Hit { effect, point, short_write: None });
        self.groups.push(Group { property, fault, seeds: vec![seed], report });
        Ok(self.groups.last_mut())
    }
}
