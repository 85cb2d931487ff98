//! The released interface of the engines, as a facade.
//!
//! Programs can build these structs by literals and match these enums in full, so they can never
//! grow. The engines have types of their own, and each function here converts on the way in and
//! out. The other modules re-export these items under their released paths.
//!
//! Most functions are `#[inline]`, so that only a program that calls one compiles it.

mod action;
pub(crate) mod checking;
mod content;
mod context;
mod deprecated;
mod effect;
mod faults;
mod instance;
pub(crate) mod interpreter;
mod params;
mod schedule;
pub(crate) mod setting_table;
pub(crate) mod simulation;
pub(crate) mod violation;

pub use action::{Action, ActionKind, actions, transitions};
pub use content::Content;
pub use context::{Context, Env};
pub use effect::Effect;
pub use faults::Faults;
pub use params::Params;
pub use schedule::Schedule;
pub use violation::Violation;
