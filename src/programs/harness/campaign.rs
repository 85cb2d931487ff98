//! Runs the seeds of a test on all cores, up to the first that fails.

use std::ops::Range;
use std::time::{Duration, Instant};

use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::plan::Plan;
use super::summary::{Summarize, Summary};
use super::test::Trace;
use super::totals::Totals;
use super::verdict::Verdict;

/// Without `--repeat`, one in `REPEATED_ONE_IN` seeds runs twice, to detect nondeterminism.
const REPEATED_ONE_IN: usize = 20;

/// Which seeds a campaign runs, and how.
pub struct Options {
    pub seeds: Range<u64>,
    /// The time after which no further seed is started.
    pub budget: Option<Duration>,
    /// How often each seed runs. By default, the first, every 20th and a failing one run twice.
    pub repeat: Option<u32>,
    /// The number of runs at a time.
    pub jobs: usize,
}

impl Options {
    /// The number of seeds, limited to what an index can count on any machine.
    pub fn count(&self) -> u64 {
        self.seeds.end.saturating_sub(self.seeds.start).min(u64::from(u32::MAX / 2))
    }
}

/// The result of running a range of seeds, up to the first that ends the test.
pub struct Campaign<T: Summarize> {
    pub summary: Summary<T>,
    /// The trace that a report is about: the last seed's if that seed ends the test, or else the
    /// first vacuous run's, or else the last seed's.
    pub shown: Option<Trace<T>>,
    /// The seed from which `shown` was drawn. Shrinking may give its plan another seed.
    pub shown_seed: u64,
}

/// The result of running one seed.
struct SeedResult<T: Summarize> {
    trace: Trace<T>,
    totals: Totals<T::Statistics>,
}

/// Runs a seed `runs` times and compares the runs. By default, only a failing seed runs twice.
fn run_seed<T: Summarize>(
    test: &T,
    programs: &T::Programs,
    seed: u64,
    runs: Option<u32>,
) -> Result<SeedResult<T>, String> {
    let trace = Trace::record(test, programs, &test.plan(programs, seed)?)?;
    let mut difference = None;
    for _ in 1..runs.unwrap_or(if trace.property().is_some() { 2 } else { 1 }) {
        if trace.is_repeatable(test) && difference.is_none() {
            difference = test.difference(&trace.run, &test.execute(programs, &trace.plan)?.run);
        }
    }
    let mut totals = Totals { difference, ..test.totals(programs, &trace) };
    totals.add_outside_writes(trace.outside_writes.iter().map(|path| path.display().to_string()));
    Ok(SeedResult { totals, trace })
}

impl<T: Summarize> Campaign<T> {
    /// Runs the seeds. Fails if a run can't be made or judged for a reason outside the system under
    /// test. The result does not depend on the number of jobs.
    pub fn run(
        test: &T,
        programs: &T::Programs,
        options: &Options,
        progress: &Progress,
    ) -> Result<Campaign<T>, String> {
        Campaign::run_listed(test, programs, options, progress, None)
    }

    /// Like [`run`](Self::run), but a `list` of seeds replaces the range of the options.
    pub fn run_listed(
        test: &T,
        programs: &T::Programs,
        options: &Options,
        progress: &Progress,
        list: Option<&[u64]>,
    ) -> Result<Campaign<T>, String> {
        let first = options.seeds.start;
        let deadline = options.budget.map(|budget| Instant::now() + budget);
        let work = |index: usize| {
            let runs = options.repeat.or(index.is_multiple_of(REPEATED_ONE_IN).then_some(2));
            run_seed(test, programs, list.map_or(first + index as u64, |list| list[index]), runs)
        };
        let summary = Summary {
            subject: test.subject(programs),
            settings: test.settings().clone(),
            totals: Totals {
                seeds: first..first,
                listed_seeds: list.map(|_| Vec::new()),
                ..Totals::default()
            },
        };
        let mut campaign = Campaign { summary, shown: None, shown_seed: first };
        let mut failure = None;
        // Runs in real time would slow each other down.
        let jobs = if test.is_deterministic() { options.jobs } else { 1 };
        let count = list.map_or(options.count() as usize, <[u64]>::len);
        in_order(jobs, count, progress, work, |result| {
            match result {
                Ok(result) => campaign.add(result),
                Err(reason) => failure = Some(reason),
            }
            failure.is_none()
                && campaign.summary.totals.ending.is_none()
                && deadline.is_none_or(|end| Instant::now() < end)
        });
        if interrupted() {
            campaign.summary.totals.ending.get_or_insert(Verdict::incomplete("interrupted"));
        }
        failure.map_or(Ok(campaign), Err)
    }

    fn add(&mut self, SeedResult { trace, mut totals }: SeedResult<T>) {
        if totals.difference.is_some() {
            totals.ending.get_or_insert(Verdict::incomplete(T::NONDETERMINISTIC));
        }
        if totals.ending.is_some() || self.summary.totals.skips.is_empty() {
            self.shown_seed = trace.plan.seed();
            self.shown = Some(trace);
        }
        self.summary.totals.add(totals);
    }
}
