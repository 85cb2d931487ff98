//! What the explorer shows when it opens.

use std::sync::Arc;

use crate::world::{Finding, Instance, World};

/// The most initial states from which stateright searches. It makes all of them before it serves
/// its page, and a large world may have millions.
pub const STARTS_MAX: usize = 10_000;

/// A scenario's world, and the run at whose last step the explorer opens.
pub struct Opening {
    /// The name of the scenario.
    pub name: String,
    /// The world that the explorer shows.
    pub instance: Arc<Instance>,
    /// The run, as `AnyScenario::locate_with_numbers` gives it. It is empty if there is none.
    pub steps: String,
    /// The first state of the run, if that is not among the first [`STARTS_MAX`] initial states. It
    /// then comes straight after those, because to find its own index would take too long.
    pub further_start: Option<World>,
    /// What the run violates. Its last state need not show that, as with a liveness property.
    pub violation: Option<Finding>,
    /// The number of steps before the cycle, if the run is a lasso.
    pub cycle: Option<usize>,
    /// Which run this is, or why there is none, for people.
    pub summary: String,
}

impl Opening {
    /// Opens a world at its start.
    pub fn new(name: &str, instance: Arc<Instance>) -> Opening {
        Opening {
            name: name.to_owned(),
            instance,
            steps: String::new(),
            further_start: None,
            violation: None,
            cycle: None,
            summary: String::new(),
        }
    }
}
