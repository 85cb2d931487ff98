//! `seedbed cover`: measures the share of each state space that the simulator's seeds visit.

use seedbed_support::in_order;

use crate::process::Progress;
use crate::report::coverage::{Coverage, ScenarioCoverage};
use crate::scenario::AnyScenario;

use super::args::Cover;
use super::names::chosen;
use super::{Status, interrupted, publish};

/// Measures the scenarios and writes the report. The default folder is `reports` for all scenarios,
/// and none for a selection.
pub fn cover(catalogue: &[AnyScenario], options: &Cover) -> Status {
    let scenarios = chosen(catalogue, &options.many.globs)?;
    let work = |n: usize| ScenarioCoverage::measure(scenarios[n], options.seeds);
    let count = scenarios.len();
    let progress = Progress::start("scenarios", Some(count as u64), !options.many.output.json);
    let found = in_order::all_with_progress(options.many.threads.count(), count, &progress, work);
    drop(progress);
    let coverage: Vec<_> = found.into_iter().collect::<Result<_, _>>()?;
    if coverage.len() < count {
        return interrupted(coverage.len(), count, "scenario", "no report was written");
    }
    let report = Coverage { seeds: options.seeds, coverage };
    publish(&options.many, "coverage", &report, &report.markdown())?;
    Ok(0)
}
