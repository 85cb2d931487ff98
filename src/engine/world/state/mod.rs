//! The model checker's global state, and its transition relation.

mod components;
mod eager;
mod enabled;
mod enabled_calls;
mod fair_choices;
mod global_state;
mod goal;
mod lanes;
mod links;
mod lookup;
mod mapping;
mod no_op;
mod offers;
mod overtime;
mod pending;
mod probe;
mod random_choices;
mod symmetry;
mod topic;
mod wide_choices;

pub use components::{Calls, Component, Ghosts, Place};
pub(crate) use enabled::stays_behind;
pub use enabled::{goes_after, is_newest};
pub use global_state::World;
pub use goal::Goal;
pub(crate) use lanes::discard_undeliverable;
pub use links::{Departure, LinkTimes};
pub use no_op::Fate;
pub use offers::{Draws, Offer};
pub use pending::{Armed, InFlightMessage, PendingState};
pub(crate) use probe::Probe;
pub use random_choices::{Chance, Comeback};
pub use topic::Topic;
pub use wide_choices::with_choices_up_to;
