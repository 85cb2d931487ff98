//! `seedbed explore`: opens a run in stateright's web explorer.

use std::path::Path;

use crate::scenario::AnyScenario;
use crate::stateright::explore::{SHORT, listen};
use crate::trace::Trace;

use super::args::Explore;
use super::seed::Seed;
use super::{Status, of_saved_trace, one};

/// Serves the explorer, and prints the address of the last step of the trace or seed.
pub fn explore(catalogue: &[AnyScenario], options: &Explore) -> Status {
    let (scenario, file) = if options.what.ends_with(".json") {
        let file = Trace::read(Path::new(&options.what))?;
        (of_saved_trace(catalogue, &file)?, Some(file))
    } else {
        let scenario = one(catalogue, &options.what)?.clone();
        let (runner, sampling) = (crate::run::Runner::Fast, options.sampling);
        let record =
            |seed| Seed { seed, runner, sampling, assignments: &options.set }.trace(&scenario);
        let file = options.seed.map(record).transpose()?;
        (scenario, file)
    };
    let (settings, steps) = match file {
        None => {
            let (settings, left_out) =
                scenario.checked_with(&scenario.small_settings(), &options.set)?;
            left_out.iter().for_each(|note| warn!("{note}"));
            (settings, String::new())
        }
        Some(file) => {
            let steps = scenario.locate_with_numbers(&file)?;
            (file.settings.with(|it| it.scale = 1), steps)
        }
    };
    let listener = listen(options.address)?;
    let short = if steps.is_empty() { "" } else { SHORT };
    verbatim!("http://{}/{short}", options.address);
    scenario.serve_explorer(&settings, listener, steps)?;
    Ok(0)
}
