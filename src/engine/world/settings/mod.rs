//! The settings of a world.

mod faults;
mod layers;
mod named_budgets;
mod params;
mod schedule;
mod targets;
mod text;

pub use faults::{Budget, Faults};
pub(crate) use layers::parse_budget;
pub(crate) use named_budgets::NamedBudgets;
pub use params::{BadParam, Clocks, Ignored, InFlight, Links, Params, current_name};
pub use schedule::{Link, Schedule, USUAL_CALL_INTERVAL};
pub(crate) use text::Text;

pub use super::validation::old_table::*;
