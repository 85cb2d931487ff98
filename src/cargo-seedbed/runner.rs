//! Examines tests on all cores, and reports each as it ends.
//!
//! Seed 0 of all tests runs first, since it shows how they are to share the suite's time. The tests
//! of a binary run together last, when it is known which of them pass by themselves.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread;

use seedbed_programs::harness::observer::Observer;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use crate::budget::{self, Budget, Claim, Demand};
use crate::case::{Case, Id};
use crate::examination::Candidate;
use crate::options::Options;
use crate::outcome::{Outcome, Status};
use crate::report::Report;
use crate::simulation::plan;
use crate::traces::Kept;
use crate::{console, together};

/// A test, or the tests of a binary together, with the traces that it is to replay.
pub struct Job {
    pub case: Case,
    pub traces: Vec<Kept>,
}

/// How the tests that run at a time share the cores and the progress line.
struct Pace {
    jobs: usize,
    tests: usize,
    finished_tests: AtomicUsize,
    finished_seeds: AtomicUsize,
    /// Whether the progress line counts seeds, and not tests.
    counts_seeds: bool,
    progress: Progress,
}

impl Observer for Pace {
    /// The last tests get the cores of those that have ended.
    fn jobs(&self) -> usize {
        let unfinished = self.tests - self.finished_tests.load(Relaxed);
        self.jobs.div_ceil(unfinished.max(1))
    }

    fn seed_has_run(&self) {
        self.finished_seeds.fetch_add(1, Relaxed);
        let shown = if self.counts_seeds { &self.finished_seeds } else { &self.finished_tests };
        if let count @ 1.. = shown.load(Relaxed) {
            self.progress.at(count as u64);
        }
    }
}

impl Pace {
    fn start(tests: usize, options: &Options) -> Pace {
        let jobs = options.shared.jobs.count();
        let counts_seeds = tests <= jobs;
        let progress = if counts_seeds {
            Progress::start("seeds", None, !options.shared.json)
        } else {
            Progress::start("tests", Some(tests as u64), !options.shared.json)
        };
        let finished_tests = AtomicUsize::new(0);
        Pace {
            jobs,
            tests,
            finished_tests,
            finished_seeds: AtomicUsize::new(0),
            counts_seeds,
            progress,
        }
    }
}

struct Runner<'a> {
    report: &'a Report<'a>,
    options: &'a Options,
    budget: Budget,
    /// The notes on tests that have not run together.
    notes: Mutex<BTreeSet<String>>,
}

impl Runner<'_> {
    /// Does the `work` of each index in `order`, on all cores. Returns the results by their
    /// indices. After an interrupt, some are missing.
    fn on_all_cores<T: Send>(
        &self,
        order: &[usize],
        work: &(dyn Fn(usize, &Pace) -> Option<T> + Sync),
    ) -> Vec<Option<T>> {
        let pace = Pace::start(order.len(), self.options);
        let results = Mutex::new(Vec::from_iter(order.iter().map(|_| None)));
        let next = AtomicUsize::new(0);
        let worker = || {
            while !interrupted()
                && let Some(&index) = order.get(next.fetch_add(1, Relaxed))
            {
                let result = work(index, &pace);
                results.lock().expect("no thread panics with it")[index] = result;
                pace.finished_tests.fetch_add(1, Relaxed);
            }
        };
        thread::scope(|scope| {
            (0..pace.jobs.min(order.len())).for_each(|_| drop(scope.spawn(worker)))
        });
        results.into_inner().expect("no thread panics with it")
    }

    fn print(&self, outcome: &Outcome, pace: &Pace) {
        if !self.options.shared.json {
            pace.progress.clear();
            self.report.print(outcome, console::print);
        }
    }

    /// Examines the `candidate` of a `job`, with the share of the time that its `claim` gives it.
    fn examine(&self, candidate: &Candidate, job: &Job, claim: Claim, pace: &Pace) -> Outcome {
        let share = self.budget.share(claim);
        let outcome = candidate.examine(&job.traces, share, self.options, pace);
        if outcome.status != Status::Passed {
            self.budget.refund(outcome.time.saturating_sub(share));
        }
        outcome
    }

    /// Examines single tests. Also returns those that are unfit to run with others.
    fn examine_tests(&self, tests: &[Job]) -> (Vec<Outcome>, BTreeSet<Id>) {
        let mut order = Vec::from_iter(0..tests.len());
        let candidates = self.on_all_cores(&order, &|index, pace| {
            pace.progress.at(pace.finished_tests.load(Relaxed) as u64);
            Some(Candidate::new(&tests[index].case, self.options))
        });
        let simulation = |index: usize| candidates[index].as_ref()?.simulation.as_ref().ok();
        let claim = |index| simulation(index).map_or(Claim::NONE, Claim::of_test);
        order.iter().for_each(|index| self.budget.add(claim(*index)));
        if budget::is_default(&self.options.shared) {
            // The time that the cheap tests leave goes to the others.
            order.sort_by_key(|index| {
                simulation(*index).map(|it| (Demand::of(it), it.baseline.run.usage.calls))
            });
        }
        let is_fit =
            Vec::from_iter((0..tests.len()).map(|it| simulation(it).is_some_and(together::is_fit)));
        let claims = Vec::from_iter((0..tests.len()).map(claim));
        // A test's coverage takes much memory, so each candidate is dropped when it has ended.
        let candidates = Mutex::new(candidates);
        let outcomes = self.on_all_cores(&order, &|index, pace| {
            let candidate = candidates.lock().expect("no thread panics with it")[index].take()?;
            let outcome = self.examine(&candidate, &tests[index], claims[index], pace);
            self.budget.release(claims[index]);
            self.print(&outcome, pace);
            Some(outcome)
        });
        let outcomes = outcomes.into_iter().zip(tests);
        let outcomes = Vec::from_iter(
            outcomes.map(|(it, job)| it.unwrap_or(Outcome::new(job.case.id.clone()))),
        );
        let unfit = outcomes
            .iter()
            .zip(is_fit)
            .filter(|(it, is_fit)| !is_fit || it.status != Status::Passed);
        let unfit = unfit.map(|(outcome, _)| outcome.id.clone()).collect();
        (outcomes, unfit)
    }

    /// Examines the tests of `job` together, without the `unfit` ones. `None` if fewer than two are
    /// left, and no trace needs a replay.
    fn examine_group(&self, job: &Job, unfit: &BTreeSet<Id>, pace: &Pace) -> Option<Outcome> {
        let mut members = Vec::new();
        if self.options.replay.is_none() {
            members = together::members(&job.case, &|id| unfit.contains(id), self.options);
            let mut notes = self.notes.lock().expect("no thread panics with it");
            notes.extend(together::note_on_left_out(&job.case, &members));
        }
        if members.len() < 2 {
            members = plan::tests_of(&job.traces.first()?.saved.trace.plan);
        }
        let candidate = Candidate::new(&job.case.narrowed(members), self.options);
        let mut outcome = self.examine(&candidate, job, Claim::of_group(&job.case), pace);
        if matches!(outcome.status, Status::Vacuous | Status::NotSimulated) && job.traces.is_empty()
        {
            let advice = "each of its tests passes alone, and `--no-together` keeps them apart";
            outcome.notes.push(advice.to_owned());
        }
        Some(outcome)
    }
}

/// Examines all `jobs`. The outcomes of single tests come first, in the order of their jobs. The
/// suite's `notes` learn what was left out.
pub fn examine_all(jobs: Vec<Job>, report: &Report<'_>, notes: &mut Vec<String>) -> Vec<Outcome> {
    let options = report.options;
    let (groups, tests): (Vec<_>, Vec<_>) = jobs.into_iter().partition(|it| it.case.id.is_together);
    let budget = Budget::start(tests.len(), options.shared.jobs.count());
    groups.iter().for_each(|job| budget.add(Claim::of_group(&job.case)));
    let runner = Runner { report, options, budget, notes: Mutex::default() };
    let (mut outcomes, unfit) = runner.examine_tests(&tests);
    let of_groups = runner.on_all_cores(&Vec::from_iter(0..groups.len()), &|index, pace| {
        let outcome = runner.examine_group(&groups[index], &unfit, pace);
        runner.budget.release(Claim::of_group(&groups[index].case));
        outcome.inspect(|outcome| runner.print(outcome, pace))
    });
    outcomes.extend(of_groups.into_iter().flatten());
    notes.extend(runner.notes.into_inner().expect("no thread panics with it"));
    // The tests together are part of the verdict, even if their turn has not come.
    if interrupted() && outcomes.iter().all(|outcome| outcome.status == Status::Passed) {
        outcomes.extend(groups.first().map(|job| Outcome::new(job.case.id.clone())));
    }
    outcomes
}
