//! One seed of a scenario, as `replay` and `explore` run it.

use crate::run::campaign::Worlds;
use crate::run::{Description, Runner};
use crate::scenario::AnyScenario;
use crate::simulate::{Campaign, Effort, Statistics};
use crate::trace::Trace;
use crate::world::Settings;

use super::UsageError;
use super::args::{OneSeed, Sampling};

/// A seed, with the options that determine its run.
pub struct Seed<'a> {
    seed: u64,
    runner: Runner,
    sampling: Sampling,
    /// The values of `--set`.
    assignments: &'a [String],
}

impl<'a> Seed<'a> {
    pub fn new(seed: u64, options: OneSeed, assignments: &'a [String]) -> Self {
        Seed { seed, runner: options.host.runner, sampling: options.sampling, assignments }
    }

    /// Runs the seed, and returns its trace.
    pub fn trace(&self, scenario: &AnyScenario) -> Result<Trace, UsageError> {
        if self.runner == Runner::Fast {
            let worlds = self.worlds(scenario)?;
            let (instance, scheduler) = worlds.of_seed(self.seed);
            return Ok(scenario.record_in(instance, self.seed, scheduler)?);
        }
        if !self.campaign().is_plain() {
            let other = "`--runner madsim` has a scheduler of its own, and runs the large \
                         configuration: leave out `--scheduler` and `--size`";
            return Err(UsageError(other.to_owned()));
        }
        let (settings, left_out) = scenario.simulated_with(self.assignments)?;
        left_out.iter().for_each(|note| warn!("{note}"));
        Ok(scenario.record_on_madsim(&settings, self.seed)?)
    }

    /// Runs the seed, and returns the settings of its world and its steps. Unlike a trace, these
    /// exist also for a scenario that can only be simulated.
    pub fn described(&self, scenario: &AnyScenario) -> Result<(Settings, Description), UsageError> {
        if self.runner == Runner::Madsim {
            let file = self.trace(scenario)?;
            return Ok((file.settings.clone(), scenario.describe_recorded(&file)?));
        }
        let worlds = self.worlds(scenario)?;
        let (instance, scheduler) = worlds.of_seed(self.seed);
        Ok((instance.settings().clone(), scenario.describe_in(instance, self.seed, scheduler)))
    }

    /// Why `simulate` has no verdict on the seed, if it has none. The steps alone don't show this.
    pub fn undecided(&self, scenario: &AnyScenario) -> Result<Option<String>, UsageError> {
        let mut campaign = self.campaign();
        campaign.options.seeds = self.seed..self.seed.saturating_add(1);
        let (sizes, _) = scenario.sizes_with(self.assignments, campaign.scheduler)?;
        let report = if campaign.is_plain() {
            let effort = Effort::default();
            scenario.simulate_with_spread(&sizes.large, self.runner, &campaign.options, effort)?.0
        } else {
            scenario.campaign_in(&sizes, &campaign, Statistics::Minimal)?
        };
        Ok(report.undecided.into_iter().next().map(|(_, reason)| reason))
    }

    fn campaign(&self) -> Campaign {
        self.sampling.applied_to(Campaign::of_seeds(0..0))
    }

    /// The worlds that seedbed's own simulator runs.
    fn worlds(&self, scenario: &AnyScenario) -> Result<Worlds, UsageError> {
        let campaign = self.campaign();
        let (sizes, left_out) = scenario.sizes_with(self.assignments, campaign.scheduler)?;
        left_out.iter().for_each(|note| warn!("{note}"));
        Ok(scenario.worlds(&sizes, &campaign)?)
    }
}

/// The argument that selects a runner, for a suggested command. The default needs none.
pub fn repeated(runner: Runner) -> String {
    if runner == Runner::default() { String::new() } else { format!(" --runner {}", runner.name()) }
}
