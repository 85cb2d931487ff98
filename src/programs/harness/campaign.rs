//! Runs the seeds of a test on all cores, until its kind has seen enough.

use std::any::Any;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::Duration;

use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::panics::panic_message;
use seedbed_support::progress::Progress;

use super::observer::Observer;
use super::test::{Summary, Test, Trace};
use super::totals::Totals;
use super::verdict::Verdict;

/// Without `--repeat`, one in `REPEATED_ONE_IN` seeds runs twice, to detect nondeterminism.
const REPEATED_ONE_IN: u64 = 20;

/// Which seeds a campaign runs, and how.
#[derive(Clone, Default)]
pub struct Seeds {
    /// The seeds that run before those of the `range`.
    pub listed: Vec<u64>,
    pub range: Range<u64>,
    /// The time after which no further seed is started.
    pub budget: Option<Duration>,
    /// How often each seed runs. By default, the first, every 20th and a failing one run twice.
    pub repeat: Option<u32>,
    /// Whether the user runs one seed of a larger test again, to examine its run. Only that run is
    /// then judged: a single seed need not have each kind of fault, or reach each assertion.
    pub is_rerun: bool,
}

impl Seeds {
    /// The number of seeds, limited to what an index can count on any machine.
    pub fn count(&self) -> u64 {
        let of_range = self.range.end.saturating_sub(self.range.start);
        self.listed.len() as u64 + of_range.min(u64::from(u32::MAX / 2))
    }

    fn nth(&self, index: u64) -> u64 {
        match self.listed.get(index as usize) {
            Some(seed) => *seed,
            None => self.range.start + index - self.listed.len() as u64,
        }
    }
}

/// The result of running seeds.
pub struct Campaign<T: Test> {
    pub summary: Summary<T>,
    /// The trace that a report is about: the first that decides the test, or else the first vacuous
    /// run's, or else the last seed's.
    pub shown: Option<Trace<T>>,
}

/// The result of running one seed.
struct SeedResult<T: Test> {
    trace: Trace<T>,
    totals: Totals<T::Statistics>,
}

/// Repeats a `panic` with the `seed` in its message. A test's object and its generator of calls run
/// in the test's own process, so their panics leave no trace.
fn panic_with_seed(panic: Box<dyn Any + Send>, seed: u64) -> ! {
    match panic_message(&*panic) {
        Some(text) => panic!("{text} (with seed {seed})"),
        None => resume_unwind(panic),
    }
}

/// Runs a seed `runs` times and compares the runs. By default, only a failing seed runs twice.
fn run_seed<T: Test>(
    test: &T,
    programs: &T::Programs,
    seed: u64,
    runs: Option<u32>,
) -> Result<SeedResult<T>, String> {
    let trace = catch_unwind(AssertUnwindSafe(|| test.run_seed(programs, seed)))
        .unwrap_or_else(|panic| panic_with_seed(panic, seed))?;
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

impl<T: Test> Campaign<T> {
    /// Runs the seeds. Fails if a run can't be made or judged for a reason outside the system under
    /// test. The result does not depend on the number of jobs.
    pub fn run(
        test: &T,
        programs: &T::Programs,
        seeds: &Seeds,
        observer: &dyn Observer,
    ) -> Result<Campaign<T>, String> {
        let mut campaign = Campaign::run_once(test, programs, seeds, observer)?;
        if let Some(failure) = campaign.shown.as_ref().filter(|it| it.property().is_some())
            && test.refutes(programs, failure)?
        {
            campaign = Campaign::run_once(test, programs, seeds, observer)?;
        }
        if interrupted() {
            campaign.summary.totals.ending.get_or_insert(Verdict::incomplete("interrupted"));
        }
        Ok(campaign)
    }

    fn run_once(
        test: &T,
        programs: &T::Programs,
        seeds: &Seeds,
        observer: &dyn Observer,
    ) -> Result<Campaign<T>, String> {
        let mut summary = Summary::new(test, programs, seeds.range.start);
        if !seeds.listed.is_empty() {
            summary.totals.listed_seeds = Some(Vec::new());
        }
        let mut campaign = Campaign { summary, shown: None };
        let deadline = seeds.budget.map(|budget| T::now() + budget);
        let total = if seeds.budget.is_none() { Some(seeds.count()) } else { None };
        let progress = Progress::start("seeds", total, observer.shows_progress());
        let work = |index: u64| {
            let mut runs = seeds.repeat;
            if runs.is_none() && index.is_multiple_of(REPEATED_ONE_IN) {
                runs = Some(2);
            }
            run_seed(test, programs, seeds.nth(index), runs)
        };
        let mut finished = 0;
        let mut goes_on = Ok(true);
        while goes_on == Ok(true) && finished < seeds.count() && !interrupted() {
            // Runs in real time would slow each other down.
            let jobs = if test.is_deterministic() { observer.jobs() } else { 1 };
            // The number of jobs may change, and a pool runs ahead of its results. So the seeds run
            // in batches, each as large as all before it.
            let batch = if jobs == 1 { 1 } else { finished.max(jobs as u64) };
            let first = finished;
            // No seed may run ahead that needs coverage runs, since the seeds may end before it.
            let time_to_begin = |index| test.time_to_begin(programs, seeds.nth(index));
            let later = first + 1..seeds.count().min(first + batch);
            let count = 1 + later.take_while(|index| time_to_begin(*index).is_zero()).count();
            let run = |index: usize| work(first + index as u64);
            in_order(jobs, count, &Progress::hidden(), run, |result| {
                finished += 1;
                progress.at(finished);
                observer.seed_has_run();
                goes_on = result.map(|result| {
                    campaign.add(result);
                    let is_late = |end| T::now() + time_to_begin(finished) >= end;
                    T::goes_on(&campaign.summary, deadline.is_some_and(is_late))
                });
                goes_on == Ok(true)
            });
        }
        goes_on?;
        if campaign.summary.verdict().violation().is_none()
            && let Some(trace) = test.failure_beside_seeds(programs, &campaign.summary)
        {
            campaign.summary.totals.ending = None;
            campaign.add(SeedResult { totals: test.totals(programs, &trace), trace });
        }
        Ok(campaign)
    }

    fn add(&mut self, SeedResult { trace, mut totals }: SeedResult<T>) {
        if totals.difference.is_some() {
            totals.ending.get_or_insert(Verdict::incomplete(T::NONDETERMINISTIC));
        }
        let earlier = &self.summary.totals;
        if earlier.ending.is_none() && (totals.ending.is_some() || earlier.skips.is_empty()) {
            self.shown = Some(trace);
        }
        self.summary.totals.add(totals);
    }
}
