//! The execution model: nodes, network, timers, clocks, disks, faults, clients and monitors.
//!
//! A *world* is a configuration of a scenario, or one global state of that configuration.
//! [`Params`] holds its size, timing model and fault budgets, and an [`Action`] is one of its
//! transitions. All engines share this one interpreter. `docs/semantics.md` specifies its rules,
//! each with the test that fails without it.
//!
//! The `scenario` module re-exports the types that scenarios need. The
//! interpreter itself is public for the engines and their tests, and is hidden from this
//! documentation.

// A global state is plain data. It refers to a protocol's values by id, and a `Machine` runs the
// protocol's handlers. A `System` is a global state without pending messages and timers: nodes,
// disks, processes, budgets, history and monitors. It interprets effects, and passes each effect
// that has to wait to an `EffectSink`. The model checker's `World` stores pending events as
// intervals of ticks, and lists every enabled action. The simulator stores them in a queue ordered
// by due tick, and takes the first.
//
// `World::enabled` and `World::apply` are the transition relation. `crate::check::space` defines
// which of its transitions a search omits.

mod base;
mod properties;
mod quiescence;
#[doc(hidden)]
pub mod refine;
#[doc(hidden)]
pub mod settings;
mod state;
mod step;
mod system;
mod text;
mod validation;

pub use base::{CALLS_RETURN, Expect, Partition, PartitionKind, Renaming};
#[doc(hidden)]
pub use base::{
    Digest, DigestMap, Disk, Interval, Kind, Liveness, MANY_RETRIES, Monitors, Msg, NO_DEADLOCK,
    NO_ORDER, Numbered, Op, Property, Ret, Sort, State, Timer, Violation, WELL_FORMED, digest_of,
    keep_copies, panics, reach_limit, repeated, stands_still, with_answers,
};
pub(crate) use base::{DigestSet, KEEPS_IDENTIFIERS};
#[doc(hidden)]
pub use properties::{AtRest, PropertyChecker, no_time_passed};
#[doc(hidden)]
pub use quiescence::{Effort, Prospect, ROUNDS_TO_SETTLE, Restless, Time, Work};
pub(crate) use quiescence::{Interpreter, NEVER_SETTLES, Point, Settling, Uncached};
pub(crate) use settings::NamedBudgets;
pub use settings::{BadParam, Clocks, Faults, Ignored, InFlight, Link, Links, Params, Schedule};
#[doc(hidden)]
pub use settings::{Budget, USUAL_CALL_INTERVAL, current_name};
#[doc(hidden)]
pub use state::{
    Armed, Content, Departure, Draws, Fate, InFlightMessage, LinkTimes, Offer, PendingState, Topic,
    World, goes_after, is_newest,
};
pub(crate) use state::{discard_undeliverable, stays_behind};
pub use step::{Action, ActionKind, CrashPoint};
#[doc(hidden)]
pub use step::{
    Choices, Context, Effect, EffectSink, Event, Input, Lane, PacketKind, Refused, Tearing,
    record_fault, with_survivors,
};
#[doc(hidden)]
pub use system::{
    Caller, Client, ClockUse, Entry, Env, FaultTimer, FinalCall, Machine, Model, Node, PageCache,
    Part, Record, Running, Seen, System, Words, exit_index, refusal_of, resets_at_crash,
    second_judge,
};
pub use system::{FINAL_PHASE, HistoryForm, Instance, Status};
pub(crate) use system::{first_violation, many_later_times, needs_later_horizon, take_remarks};
#[doc(hidden)]
pub use text::{NodeNames, Wording, identifiers, value};

#[doc(hidden)]
pub use self::validation::old_schedule;

/// Violations of properties, and the evaluation of properties in a state.
pub mod verify {
    pub use super::base::{NO_DEADLOCK, Violation, WELL_FORMED, repeated, stands_still};
    pub use super::properties::{AtRest, PropertyChecker, no_time_passed, unsettled};
    pub use super::quiescence::{ROUNDS_TO_SETTLE, unanswered};
}
