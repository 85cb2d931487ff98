//! The vocabulary of a step: transitions, inputs and effects.

mod action;
mod choices;
mod costs;
mod effect_sink;
mod effects;
mod lane;

pub use action::{Action, ActionKind, CrashPoint};
pub(crate) use choices::next_choices;
pub use choices::{Choices, record_fault, with_survivors};
pub(crate) use costs::torn_step_costs;
pub use effect_sink::{EffectSink, Refused, Tearing};
pub use effects::{Context, Effect, Event, Input};
pub use lane::{Lane, PacketKind};
