//! The vocabulary of a step: transitions, inputs and effects.

mod costs;
mod effect_sink;
mod effects;
mod lane;
mod transition;

pub(crate) use costs::torn_step_costs;
pub use effect_sink::{EffectSink, Refused, Tearing};
pub use effects::{Event, Input, StepContext, StepEffect};
pub use lane::{Lane, PacketKind};
pub use transition::next_choices;
pub use transition::{CrashPoint, Transition, TransitionKind};
