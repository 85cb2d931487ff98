//! The execution model: nodes, network, timers, clocks, disks, faults, clients and monitors.
//!
//! A *world* is a configuration of a scenario, or one global state of that configuration.
//! [`Settings`] holds its size, timing model, fault budgets and layers.
//! All engines share this one interpreter. `docs/internals/semantics.md` specifies its rules,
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
// `World::enabled_transitions` and `World::execute` are the transition relation.
// `crate::check::space` defines which of its transitions a search omits.
//
// Each folder imports only those above it in this list:
//
//   base        ids, intervals, partitions, digests, properties and their violations
//   settings    `Settings`, and the table of their names, requirements and help
//   step        transitions, inputs and effects
//   system      instances, machines, and the interpretation of effects
//   validation  whether settings fit a scenario
//   state       `World`: pending events, and the enabled transitions
//   quiescence  fair rounds, the final phase, timelocks and open calls
//   properties  the evaluation of properties
//   text        states and steps as text
//   liveness    single runs that miss a goal, also where numbers grow
//
// One call goes the other way, as the semantics do: a final call is enabled only at quiescence.

mod base;
mod liveness;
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

pub(crate) use base::DigestSet;
pub use base::{CALLS_RETURN, Cause, Expect, Finding, Partition, PartitionKind, Renaming};
#[doc(hidden)]
pub use base::{
    Digest, DigestMap, Disk, Interval, Kind, Limit, Liveness, Monitors, Msg, NO_DEADLOCK, NO_ORDER,
    Numbered, Op, Property, Random, Ret, Sort, State, Timer, WELL_FORMED, digest_of, keep_copies,
    panics, repeated, timelock, with_answers,
};
pub use liveness::{GrowingNumber, Growth};
#[doc(hidden)]
pub use liveness::{Lasso, Recurrence, remark_on_draws};
pub(crate) use liveness::{Outlook, Shapes};
pub(crate) use properties::undecided_histories;
#[doc(hidden)]
pub use properties::{AtQuiescence, Evaluator, RunEvidence, no_time_passed};
pub use properties::{Evaluations, PropertyEvidence, Unit};
#[doc(hidden)]
pub use quiescence::{Effort, Prospect, ROUNDS_TO_SETTLE, Restless, Time, Work, unanswered_calls};
pub(crate) use quiescence::{
    FinalCallDue, Interpreter, MissingFinalCalls, Point, Scheduler, Settling, Uncached,
};
#[doc(hidden)]
pub use settings::{
    BUDGET_MAX, Budget, Budgets, Group, NamedBudgets, Requirement, SETTINGS, SettingRow,
    USUAL_CALL_INTERVAL, setting_name, shown_name,
};
pub use settings::{BadParam, Clocks, Ignored, InFlight, Link, Links, Settings};
#[doc(hidden)]
pub use state::{
    Armed, Calls, Chance, Comeback, Component, Departure, Draws, Fate, Ghosts, Goal,
    InFlightMessage, LinkTimes, Offer, PendingState, Place, Topic, World, goes_after, is_newest,
    with_choices_up_to,
};
pub(crate) use state::{Probe, discard_undeliverable, stays_behind};
pub use step::CrashPoint;
#[doc(hidden)]
pub use step::{
    EffectSink, Event, Input, Lane, PacketKind, Refused, StepContext, StepEffect, Tearing,
    Transition, TransitionKind, next_choices,
};
pub(crate) use system::FinalResult;
#[doc(hidden)]
pub use system::Judged;
pub use system::Skip;
#[doc(hidden)]
pub use system::{
    Annotations, BoundResult, Caller, Client, ClockUse, Entry, Exclusion, FaultTimer, FinalCall,
    Linearizations, Machine, Model, Node, ObjectCall, ObjectValue, PageCache, Part, Record,
    Running, Seen, StateBound, StepEnv, System, View, Words, exit_index, refusal_of,
    resets_at_crash, resets_of_closes, second_judge,
};
pub use system::{FINAL_CALLS, FINAL_PHASE, HistoryForm, Instance, Status};
pub(crate) use system::{first_violation, many_later_times, needs_later_horizon, take_remarks};
#[doc(hidden)]
pub use text::{FileRow, FileRowKind, NodeNames, TimeFormat, Wording, identifiers, value};

pub use crate::released::{Action, ActionKind, Faults, Params, Schedule};
#[doc(hidden)]
pub use crate::released::{Content, Context, Effect, Env};

/// Violations of properties, and the evaluation of properties in a state.
pub mod verify {
    pub use super::base::{NO_DEADLOCK, WELL_FORMED, repeated};
    pub use super::properties::{no_time_passed, unsettled};
    pub use super::quiescence::ROUNDS_TO_SETTLE;
    pub use crate::released::violation::{
        AtRest, PropertyChecker, Violation, stands_still, unanswered,
    };
}
