//! `seedbed models`: finds the consistency models that each memory protocol satisfies, and the cost
//! of its calls.

use seedbed_support::in_order;

use crate::process::{self, Progress};
use crate::report::models::{Memory, Models};
use crate::scenario::AnyScenario;

use super::args::BatchArgs;
use super::{Status, UsageError, interrupted, publish};

/// The seeds for each model that holds in the small world.
const SEEDS: u64 = 200;

/// Prints the report, and writes it like the main report. Fails if a claim is wrong.
pub fn models(scenarios: &[&AnyScenario], many: &BatchArgs) -> Status {
    let report = measured(scenarios, many)?;
    if process::interrupted() {
        let all = scenarios.iter().filter(|it| it.profile.is_some()).count();
        return interrupted(report.memories.len(), all, "scenario", "no report was written");
    }
    if report.memories.is_empty() {
        return Err(UsageError(
            "none of these scenarios claims a consistency model with `gives`".to_owned(),
        ));
    }
    publish(many, "models", &report, &report.markdown())?;
    Ok(u8::from(!report.are_as_claimed()))
}

/// The report on those of the scenarios that claim their models. Wrong claims are named at once.
pub fn measured(scenarios: &[&AnyScenario], many: &BatchArgs) -> Result<Models, UsageError> {
    let claiming: Vec<_> = scenarios.iter().filter(|it| it.profile.is_some()).collect();
    let progress = Progress::start("memories", Some(claiming.len() as u64), !many.output.json);
    let work = |n: usize| Memory::of(claiming[n], SEEDS).map_err(UsageError::from);
    let found = in_order::all_with_progress(many.threads.count(), claiming.len(), &progress, work);
    drop(progress);
    let memories: Vec<_> =
        found.into_iter().filter_map(Result::transpose).collect::<Result<_, _>>()?;
    if !process::interrupted() {
        for Memory { scenario, surprises, .. } in &memories {
            surprises.iter().for_each(|surprise| warn!("{scenario}: {surprise}"));
        }
    }
    Ok(Models { memories })
}
