//! What environment variables ask of a scenario's test, such as another scheduler.

use std::time::Duration;

pub(super) use seedbed_libtest::variables::{Keep, keep, replay, seeds};
use seedbed_libtest::variables::{budget, variable};

use crate::simulate::seeds::ENDLESS;
use crate::simulate::{Campaign, Scheduler, WorldSize};

/// The scenario of `SEEDBED_SCENARIO=NAME`.
pub(super) fn scenario() -> Option<String> {
    variable("SEEDBED_SCENARIO", |name| Ok(name.to_owned()))
}

/// A test's campaign with the changes that the environment asks for.
///
/// # Panics
/// If a variable is malformed.
pub(super) fn campaign(mut own: Campaign) -> Campaign {
    if let Some(budget) = budget() {
        match own.budget {
            Some(_) => own.budget = Some(budget),
            None => own = with_budget(own, budget),
        }
    }
    own.options.seeds = seeds().unwrap_or(own.options.seeds);
    own.scheduler = variable("SEEDBED_SCHEDULER", str::parse).unwrap_or(own.scheduler);
    own
}

/// Turns a range of seeds into a campaign from its first seed on. The test's options stay, and so
/// does a scheduler other than the default.
fn with_budget(own: Campaign, budget: Duration) -> Campaign {
    let mut lasting = Campaign::lasting(budget);
    let scheduler = match own.scheduler {
        Scheduler::Latency => lasting.scheduler,
        chosen => chosen,
    };
    let seeds = own.options.seeds.start..ENDLESS;
    lasting.options = own.options;
    lasting.scheduler(scheduler).seeds(seeds)
}

/// The variables that make a test run one seed of a campaign again.
pub(super) fn repeating(campaign: &Campaign, seed: u64) -> String {
    let mut variables = format!("SEEDBED_SEED={seed}");
    // A budget of time lets the size vary, and selects the mix of schedulers.
    if campaign.size == WorldSize::Varied {
        variables += " SEEDBED_FOR=1s";
    }
    if campaign.size == WorldSize::Varied || campaign.scheduler != Scheduler::Latency {
        variables += &format!(" SEEDBED_SCHEDULER={}", campaign.scheduler.of_seed(seed));
    }
    variables
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_keeps_the_options_of_a_test() {
        let own = Campaign::of_seeds(5..9).refine().jobs(7).keep_going();
        let Campaign { scheduler, size, options, .. } = with_budget(own.clone(), Duration::MAX);
        assert_eq!((scheduler, size), (Scheduler::Mix, WorldSize::Varied));
        assert_eq!((options.seeds, options.jobs, options.refine), (5..ENDLESS, 7, u64::MAX));
        assert!(!options.until_failure);
        let walks = with_budget(own.scheduler(Scheduler::Walk), Duration::MAX);
        assert_eq!(walks.scheduler, Scheduler::Walk);
    }
}
