//! `seedbed explore`: opens a run in stateright's web explorer.

use std::path::Path;

use seedbed_support::plural::counted;

use crate::check::{CheckOptions, CheckOutcome};
use crate::run::Unsupported;
use crate::run::clockless::WITHOUT_CLOCKS;
use crate::scenario::AnyScenario;
use crate::stateright::explore::{Opening, SHORT, listen, serve};
use crate::trace::Trace;
use crate::trace::shrink::ShrinkOptions;

use super::args::Explore;
use super::seed::Seed;
use super::{Status, UsageError, of_saved_trace, one};

/// The limits for shrinking a seed's run. They are far below those of `shrink`, so that the page
/// opens at once.
const QUICK_SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 20_000, states_max: 10_000 };

/// Says which run the explorer opens, prints the address of its last step, and serves the explorer.
pub fn explore(catalogue: &[AnyScenario], options: &Explore) -> Status {
    // An address that is in use is refused before a search, and any other mistake before that.
    let listener = listen(options.address);
    let (opening, listener) = if options.what.ends_with(".json") {
        let file = Trace::read(Path::new(&options.what))?;
        (of_saved_trace(catalogue, &file)?.opening_of(&file, "the trace")?, listener?)
    } else {
        let scenario = one(catalogue, &options.what)?;
        let listener = listener?;
        let opening = match options.run.seed {
            Some(seed) => of_seed(scenario, seed, options)?,
            None => of_search(scenario, options)?,
        };
        (opening, listener)
    };
    let opening = with_expectation(opening);
    // Standard output has only the address, so that a script can pass it to a browser.
    warn!("{}: {}", opening.name, opening.summary);
    let short = if opening.steps.is_empty() { "" } else { SHORT };
    verbatim!("http://{}/{short}", listener.local_addr().unwrap_or(options.address));
    serve(opening, listener)?;
    Ok(0)
}

/// The counterexample of `check`, or the start if a search within the limit finds none.
fn of_search(scenario: &AnyScenario, options: &Explore) -> Result<Opening, UsageError> {
    let (settings, left_out) =
        scenario.checked_with(&scenario.small_settings(), &options.assignments.set)?;
    left_out.iter().for_each(|note| warn!("{note}"));
    let states_max = Some(options.transitions_max());
    let how = CheckOptions { states_max, progress: true, ..CheckOptions::default() };
    let report = scenario.model_check(&settings, how)?;
    let guided = if scenario.guide.is_empty() { "" } else { " that follows the scenario's guide" };
    if let Some(file) = report.counterexample() {
        return Ok(scenario.opening_of(&file, &format!("the shortest counterexample{guided}"))?);
    }
    let verdict = match &report.verdict {
        CheckOutcome::Holds => format!("it holds in {}", counted(report.states, "state")),
        other => format!("the check is {}: {}", other.word(), other.reason().unwrap_or_default()),
    };
    let summary = format!(
        "no counterexample{guided} was found, so the explorer opens at the start; {verdict}"
    );
    Ok(Opening { summary, ..scenario.opening_at_start(&settings)? })
}

/// The run of a seed, which is shrunk if it fails.
fn of_seed(scenario: &AnyScenario, seed: u64, options: &Explore) -> Result<Opening, UsageError> {
    let file = Seed::new(seed, options.run, &options.assignments.set).trace(scenario)?;
    if file.violation.is_some() && !options.no_shrink {
        match scenario.shrink_trace(&file, QUICK_SHRINKING) {
            Ok(shrunk) if shrunk.best().shrunk => {
                let how = if shrunk.gave_up { "partly shrunk" } else { "shrunk" };
                let subject = format!("the {how} run of seed {seed}");
                return Ok(scenario.opening_of(shrunk.best(), &subject)?);
            }
            Ok(_) if file.lacks_clocks() => warn!("the run is not shrunk: {WITHOUT_CLOCKS}"),
            Ok(_) => warn!("the run is not shrunk, because its violation depends on all its steps"),
            Err(Unsupported::Shrink(reason)) => warn!("the run is not shrunk: {reason}"),
            Err(other) => return Err(other.into()),
        }
    }
    Ok(scenario.opening_of(&file, &format!("the run of seed {seed}"))?)
}

/// Adds to the summary that a variant is broken, if its run does not show that.
fn with_expectation(mut opening: Opening) -> Opening {
    if let (Some(property), None) = (opening.instance.expect.violated(), &opening.violation) {
        opening.summary += &format!("; but this variant is expected to violate \"{property}\"");
    }
    opening
}
