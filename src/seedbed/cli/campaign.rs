//! `--for`: shares a budget of time among scenarios, and shrinks and saves what a campaign finds.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use seedbed_support::output::FAILURES;
use seedbed_support::plural::counted;

use crate::process;
use crate::report::regressions;
use crate::run::{Agreement, SeedFailure, SimulationReport};
use crate::scenario::AnyScenario;
use crate::simulate::Campaign;
use crate::trace::Trace;
use crate::trace::listing::Selection;
use crate::trace::shrink::ShrinkOptions;

use super::args::Run;
use super::{UsageError, save};

/// A budget of time for several scenarios. What one of them does not use goes to the later ones.
pub struct TimeShares {
    left: Duration,
    scenarios: u32,
}

impl TimeShares {
    pub fn new(budget: Duration, scenarios: usize) -> TimeShares {
        TimeShares { left: budget, scenarios: u32::try_from(scenarios).unwrap_or(u32::MAX) }
    }

    /// Does the work of the next scenario, which is told its share.
    pub fn spend<T>(&mut self, work: impl FnOnce(Duration) -> T) -> T {
        let begin = Instant::now();
        let result = work(self.left / self.scenarios.max(1));
        self.left = self.left.saturating_sub(begin.elapsed());
        self.scenarios = self.scenarios.saturating_sub(1);
        result
    }
}

/// The shrunk trace of a failure, and its file.
pub struct SavedFailure {
    pub trace: Trace,
    pub path: PathBuf,
    steps_before: usize,
}

impl SavedFailure {
    /// Shrinks a failure, and saves it at `path` or in the folder for failures. `None` if the
    /// scenario can only be simulated, since then there is no trace.
    pub fn save(
        scenario: &AnyScenario,
        failure: &SeedFailure,
        path: Option<&Path>,
    ) -> Result<Option<SavedFailure>, UsageError> {
        if !scenario.checkable() {
            return Ok(None);
        }
        let whole = failure.counterexample(&scenario.name);
        let steps_before = whole.trace.len() - 1;
        // A trace that can't be shrunk still shows the failure.
        let shrunk = scenario.shrink_trace(&whole, ShrinkOptions::default());
        let trace = shrunk.map_or(whole, |shrunk| shrunk.best().clone());
        let name = regressions::portable(&scenario.name);
        let default = || Path::new(FAILURES).join(format!("{name}-seed-{}.json", failure.seed));
        let path = path.map_or_else(default, Path::to_owned);
        save(&path, &trace)?;
        Ok(Some(SavedFailure { trace, path, steps_before }))
    }

    /// Says where the trace is.
    pub fn note(&self) -> String {
        let (before, after) = (counted(self.steps_before, "step"), self.trace.trace.len() - 1);
        // A run that misses a goal is continued up to a cycle.
        let verb = if after > self.steps_before { "extended" } else { "shrunk" };
        format!("the run was {verb} from {before} to {after}, and saved as {}", self.path.display())
    }

    /// The trace as `replay` lists it.
    pub fn listing(&self, scenario: &AnyScenario) -> Result<String, UsageError> {
        let replayed = scenario.replay_trace(&self.trace)?;
        let reason = replayed.violation.iter().map(|it| replayed.listing.reason(it));
        let steps = replayed.listing.text(&Selection::default());
        let (settings, reason) = (&self.trace.settings, String::from_iter(reason));
        Ok(format!("the shrunk run ({settings}):\n  {reason}\n{}", steps.trim_end()))
    }
}

/// The campaigns of `run --for`: one for each scenario, with a line for each unless `--json` is
/// given. An unexpected failure is shrunk and saved.
pub(crate) fn of_run(
    scenarios: &[&AnyScenario],
    options: &Run,
) -> Result<Vec<SimulationReport>, UsageError> {
    let Some(budget) = options.time.budget else { return Ok(Vec::new()) };
    let mut shares = TimeShares::new(budget, scenarios.len());
    let mut reports = Vec::new();
    for scenario in scenarios.iter().take_while(|_| !process::interrupted()) {
        let mut report = shares.spend(|share| {
            let campaign = Campaign::lasting(share).first_seed(options.range.seeds.start);
            let mut campaign = campaign.jobs(options.many.threads.count());
            campaign.options.progress = !options.many.output.json;
            scenario.run_campaign(&campaign)
        })?;
        let mut line = format!("{}: campaign of seeds {:?}", scenario.name, report.seeds);
        match (report.violations.first(), report.agreement) {
            (Some(failure), agreement) => {
                let property = &failure.violation.property;
                line += &format!(": seed {} violates \"{property}\"{agreement}", failure.seed);
                if agreement == Agreement::Otherwise
                    && let Some(finding) = SavedFailure::save(scenario, failure, None)?
                {
                    line += &format!("; {}", finding.note());
                    report.notes.push(finding.note());
                }
            }
            (None, Agreement::AsExpected) => line += ": no seed fails",
            // The model checker shows the violation of a broken variant, or else `run` fails.
            (None, Agreement::Undecided) if report.not_shown.is_some() => {
                line += ": no seed shows the expected violation";
                report.agreement = Agreement::AsExpected;
            }
            (None, _) => line = report.to_string(),
        }
        if !options.many.output.json {
            say!("{line}");
        }
        reports.push(report);
    }
    Ok(reports)
}
