//! Tests what a search of a library has assumed: that equal inputs have equal outcomes, and that
//! live nodes do nothing that it has missed.

use std::sync::Arc;

use seedbed_support::plural::counted;

use crate::check::{CheckOptions, CheckOutcome, Stop, model_check};
use crate::library::Identity;
use crate::library::probe::{Coverage, Mode};
use crate::process::{self, Shortage};
use crate::run::check_report::{Report, agreement_of_check};
use crate::run::simulate_report::Log;
use crate::simulate::{Scheduler, bounded_walk};
use crate::trace::Trace;
use crate::trace::shrink::ShrinkOptions;
use crate::world::{Ignored, Instance};

use super::{Check, FIRST_SEARCH, Outcome, confirms};

/// The most steps that are repeated after a pass, and after a search that fails the test anyway.
const STEPS_TO_PASS: usize = 150_000;
const STEPS_TO_FAIL: usize = 10_000;

/// The maximum number of seeds that cross-check a pass.
const SEEDS: u64 = 32;
/// The number of events of a cross-check after which no further seed begins.
const EVENTS_MAX: u64 = 20_000;

const SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 20_000, states_max: 0 };

const ONLY_A_SAMPLE: &str = "the world is large, so only a sample of its steps was tested for \
    nondeterminism, and for different values with the same text";

/// The results of the walks that cross-check a pass.
#[derive(Default)]
struct Walks {
    count: usize,
    /// The reason of each walk that has no verdict.
    undecided: Vec<String>,
    /// The seed that has failed, with its trace. It is the last one.
    failure: Option<(u64, Trace)>,
}

impl Walks {
    /// The note about the walks without a verdict, if there are any.
    fn note(&self) -> Option<String> {
        let reason = self.undecided.first()?;
        Some(format!(
            "the cross-check on live nodes has no verdict in {} of {}, in the first because \
             {reason}",
            self.undecided.len(),
            counted(self.count, "random walk")
        ))
    }
}

impl Check<'_> {
    /// The report of the last search, unless repeated steps or seeds contradict it.
    pub(super) fn cross_checked(&self, mut report: Report) -> Outcome {
        if matches!(report.verdict.stop(), Some(Stop::Shortage(_))) {
            return Ok(report);
        }
        let is_pass = report.verdict == CheckOutcome::Holds;
        // A search at scale may have taken its steps in other processes.
        let has_all_steps = !self.is_scaled || is_pass && self.record_first_steps(&report);
        match self.probe.steps.repeat(if is_pass { STEPS_TO_PASS } else { STEPS_TO_FAIL }) {
            Err(reason) => return Ok(self.incomplete(report, reason)),
            Ok(_) if !is_pass => return Ok(report),
            Ok(Coverage::All) if has_all_steps => {}
            Ok(_) => report.notes.push(ONLY_A_SAMPLE.to_owned()),
        }
        self.with_seeds(report)
    }

    /// Makes a short search in this process, and returns whether it has taken all steps.
    fn record_first_steps(&self, report: &Report) -> bool {
        let instance = self.probed(Mode::Recording).instantiate(&report.settings);
        let options = CheckOptions { states_max: Some(FIRST_SEARCH), ..CheckOptions::default() };
        model_check(&instance, options).exhausted
    }

    /// Runs some seeds of the world that has passed.
    fn with_seeds(&self, mut report: Report) -> Outcome {
        // The simulator knows neither prompt servers nor deferred messages.
        let settings = report.settings.with(|it| {
            it.prompt = false;
            it.ignored = Ignored::UsedUp;
        });
        let instance = self.probed(Mode::Live).instantiate(&settings);
        let walks = self.walks(&instance);
        if process::interrupted() {
            return Ok(self.incomplete(report, Shortage::Interrupted.into()));
        }
        report.notes.extend(walks.note());
        let Some((seed, file)) = walks.failure else { return Ok(report) };
        let violation = file.violation.clone().expect("the seed has failed");
        if !confirms(&self.scenario.instantiate(&settings), &file) {
            let reason = format!(
                "the search finds no violation, but live nodes have one in random walk {seed}: \
                 {violation}. The walk can't be replayed, so the library is not deterministic, or \
                 two different values have the same text"
            );
            return Ok(self.incomplete(report, Stop::Unconfirmed(reason)));
        }
        let has_horizon = instance.timed() && settings.horizon > 0;
        // Unless states were merged, a run that can be replayed has gone beyond the horizon.
        let is_merged = report.settings.identity == Some(Identity::CompleteView);
        if self.is_guided || settings != report.settings || has_horizon && !is_merged {
            report.notes.push(format!(
                "outside the runs that the search covers, a random walk violates \"{}\"",
                violation.property
            ));
            return Ok(report);
        }
        self.violated(report, &file)
    }

    /// Makes walks until one fails.
    fn walks(&self, instance: &Arc<Instance>) -> Walks {
        // To live nodes each input is a change, so with any heartbeat or echo they are never
        // quiescent. A walk could take minutes to give up.
        let instance = &without_ending(instance);
        let (mut walks, mut events) = (Walks::default(), 0);
        for seed in 0..SEEDS {
            let mut run = bounded_walk(instance, seed);
            run.close();
            walks.count += 1;
            if run.finding.is_some() {
                let mut log = Log::new(Arc::clone(&run.world), run.transitions());
                log.scheduler = Scheduler::Walk;
                log.property = self.scenario.property;
                let file = log.file(&self.scenario.name, seed);
                walks.failure = Some((seed, file.with(|it| it.violation = run.finding)));
                break;
            }
            walks.undecided.extend(run.undecided);
            events += run.events;
            if events >= EVENTS_MAX {
                break;
            }
        }
        walks
    }

    /// The report with the run of a seed as its counterexample.
    fn violated(&self, report: Report, file: &Trace) -> Outcome {
        let file = self.scenario.shrink_trace(file, SHRINKING)?.best().clone();
        let verdict = CheckOutcome::Violated(file.violation.expect("a shrunk run still fails"));
        let agreement = agreement_of_check(self.instance.expect, &verdict);
        let note = "the search has missed this run, and a random walk on live nodes has found it; \
                    it is shrunk, but a shorter one may exist";
        Ok(Report {
            verdict,
            agreement,
            exhausted: false,
            settings: file.settings,
            trace: file.trace,
            cycle: file.cycle,
            notes: vec![note.to_owned()],
            ..report
        })
    }
}

/// A copy of `instance` in which nothing waits for quiescence.
fn without_ending(instance: &Instance) -> Arc<Instance> {
    let mut settings = instance.settings().clone();
    if instance.has_final_phase() {
        settings.final_phase = Some(false);
    }
    Arc::new(instance.with_settings(settings).without_quiescent_properties())
}
