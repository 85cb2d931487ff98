//! Runs the broken variants on madsim, which executes the program that would be deployed.

use std::fmt;

use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use crate::run::{Runner, Unsupported};
use crate::scenario::AnyScenario;
use crate::simulate::SimulateOptions;
use crate::world::CALLS_RETURN;

/// How many seeds it takes on madsim to find the expected violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnMadsim {
    /// The maximum number of seeds; 0 if madsim can't run the scenario.
    pub seeds: u64,
    /// The first seed with a violation.
    pub first_failing_seed: Option<u64>,
    /// Why no seed has a violation, if none has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why_not: Option<String>,
}

impl OnMadsim {
    /// Runs a broken variant until a seed shows the violation. `None` if the scenario is correct,
    /// or this build has no madsim. `simulated` says how many runs failed in the simulator, and of
    /// which seeds.
    ///
    /// # Errors
    /// If a log can't be compared with the model.
    pub fn new(
        scenario: &AnyScenario,
        simulated: (usize, &str),
        seeds: u64,
        jobs: usize,
    ) -> Result<Option<OnMadsim>, Unsupported> {
        use Unsupported::{NotDeployable, OnlySimulated, Params};
        let Some(expected) = scenario.expect(&scenario.large).violated() else { return Ok(None) };
        let how = SimulateOptions { jobs, until_failure: true, ..SimulateOptions::of(0..seeds) };
        let found = match scenario.simulate(&scenario.large, Runner::Madsim, &how) {
            Err(Unsupported::NoMadsim) => return Ok(None),
            Err(why @ (NotDeployable(_) | OnlySimulated(_) | Params(_))) => {
                let why_not = Some(why.to_string());
                return Ok(Some(OnMadsim { seeds: 0, first_failing_seed: None, why_not }));
            }
            found => found?,
        };
        let first_failing_seed = found.violations.first().map(|failure| failure.seed);
        let why_not = || {
            let instance = scenario.instance(&scenario.large);
            let is_endless = instance.liveness().any(|(_, name, _)| name == expected);
            why_not(expected, is_endless, simulated)
        };
        let why_not = first_failing_seed.is_none().then(why_not);
        Ok(Some(OnMadsim { seeds, first_failing_seed, why_not }))
    }
}

/// The reason why no seed shows a violation. The simulator has the same faults and delays.
fn why_not(property: &str, is_endless: bool, (failed, seeds): (usize, &str)) -> String {
    match failed {
        0 if is_endless => "only an infinite run shows it".to_owned(),
        _ if is_endless && property != CALLS_RETURN => "it tests no liveness".to_owned(),
        0 => format!("the simulator's seeds {seeds} do not show it either"),
        _ => format!("it is rare: {failed} of the simulator's seeds {seeds} show it"),
    }
}

impl fmt::Display for OnMadsim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let why = self.why_not.as_deref().unwrap_or("it is rare there");
        match self.first_failing_seed {
            Some(seed) => write!(f, "on madsim, seed {seed} is the first to fail"),
            None if self.seeds == 0 => write!(f, "not on madsim: {why}"),
            None => write!(f, "on madsim, none of {} fails: {why}", counted(self.seeds, "seed")),
        }
    }
}
