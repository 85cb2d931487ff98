//! `seedbed reduce`: measures what each state-space reduction saves, and compares its result with
//! that of a full search.

use crate::process::{self, Progress};
use crate::report::reduction::{ReducedWorld, Reductions, STATES_MAX, worlds};
use crate::run::Agreement;
use crate::scenario::AnyScenario;

use super::args::BatchArgs;
use super::names::chosen;
use super::{Status, interrupted, publish};

/// Measures the scenarios and writes the report. The default folder is `reports` for all scenarios,
/// and none for a selection. Fails if a reduced search finds something else.
pub fn reduce(catalogue: &[AnyScenario], many: &BatchArgs) -> Status {
    let mut reductions = Vec::new();
    let scenarios = chosen(catalogue, &many.globs)?;
    let progress = Progress::start("scenarios", Some(scenarios.len() as u64), !many.output.json);
    for (done, scenario) in scenarios.iter().enumerate() {
        progress.at(done as u64);
        for settings in worlds(scenario) {
            let found = ReducedWorld::measure(scenario, &settings, many.threads.count())?;
            if process::interrupted() {
                progress.clear();
                return interrupted(done, scenarios.len(), "scenario", "no report was written");
            }
            if found.is_none() {
                progress.clear();
                let name = &scenario.name;
                warn!("seedbed: {name} is skipped: its world has more than {STATES_MAX} states");
            }
            reductions.extend(found);
        }
    }
    drop(progress);
    let report = Reductions { reductions };
    publish(many, "reduction", &report, &report.markdown())?;
    let agree = report.reductions.iter().all(ReducedWorld::agrees);
    Ok(if agree { Agreement::AsExpected } else { Agreement::Otherwise }.status())
}
