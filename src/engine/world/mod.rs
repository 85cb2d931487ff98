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

#[doc(hidden)]
pub mod panics;
#[doc(hidden)]
pub mod refine;
#[doc(hidden)]
pub mod settings;
#[doc(hidden)]
pub mod value;
pub mod verify;

mod act;
mod action;
mod choices;
mod copies;
mod digest;
mod effect_sink;
mod effort;
mod enabled;
mod enabled_calls;
mod faults;
mod final_phase;
mod global_state;
pub(crate) mod horizon;
mod instance;
mod lanes;
#[doc(hidden)]
pub mod limit;
mod links;
mod machine;
mod named_faults;
mod no_op;
#[doc(hidden)]
pub mod node_names;
mod page_cache;
mod params;
mod partition;
mod parts;
mod pending;
mod probe;
mod prospect;
mod record;
#[doc(hidden)]
pub mod schedule;
#[doc(hidden)]
pub mod second_judge;
mod seen;
pub(crate) mod settle;
mod standstill;
mod symmetry;
mod system;
mod text;
mod time;
mod wanted;
#[doc(hidden)]
pub mod wording;

pub use action::{Action, ActionKind, CrashPoint};
#[doc(hidden)]
pub use choices::Choices;
#[doc(hidden)]
pub use choices::{record_fault, with_survivors};
#[doc(hidden)]
pub use copies::{keep_copies, with_answers};
#[doc(hidden)]
pub use digest::DigestMap;
pub(crate) use digest::DigestSet;
#[doc(hidden)]
pub use digest::{Digest, digest_of};
#[doc(hidden)]
pub use effect_sink::{EffectSink, Env, Refused, Tearing};
#[doc(hidden)]
pub use effort::{Effort, Work};
pub(crate) use enabled::stays_behind;
#[doc(hidden)]
pub use enabled::{Topic, goes_after, is_newest};
#[doc(hidden)]
pub use faults::Budget;
pub use faults::Faults;
pub use final_phase::FINAL_PHASE;
#[doc(hidden)]
pub use final_phase::FinalCall;
pub(crate) use final_phase::NEVER_SETTLES;
#[doc(hidden)]
pub use global_state::World;
pub use instance::{CALLS_RETURN, Expect, Instance};
#[doc(hidden)]
pub use instance::{Kind, Liveness, Property};
#[doc(hidden)]
pub use lanes::Lane;
pub(crate) use lanes::discard_undeliverable;
#[doc(hidden)]
pub use lanes::{PacketKind, refusal_of, resets_at_crash};
#[doc(hidden)]
pub use links::{Departure, LinkTimes};
pub(crate) use machine::first_violation;
#[doc(hidden)]
pub use machine::{
    Caller, ClockUse, Context, Disk, Effect, Event, Input, Machine, Model, Monitors, Msg, Numbered,
    Op, Ret, Sort, State, Timer, Words,
};
#[doc(hidden)]
pub use named_faults::FaultTimer;
pub(crate) use named_faults::NamedBudgets;
#[doc(hidden)]
pub use no_op::Fate;
#[doc(hidden)]
pub use page_cache::PageCache;
#[doc(hidden)]
pub use params::current_name;
pub use params::{BadParam, Clocks, Ignored, InFlight, Links, Params};
pub use partition::{Partition, PartitionKind};
#[doc(hidden)]
pub use parts::Content;
#[doc(hidden)]
pub use pending::{Armed, InFlightMessage, PendingState};
#[doc(hidden)]
pub use prospect::Prospect;
pub use record::HistoryForm;
#[doc(hidden)]
pub use record::{Entry, Record};
pub use schedule::{Link, Schedule};
#[doc(hidden)]
pub use seen::{Part, Seen};
#[doc(hidden)]
pub use settle::Restless;
#[doc(hidden)]
pub use standstill::Time;
pub use symmetry::Renaming;
pub use system::Status;
#[doc(hidden)]
pub use system::exit_index;
pub(crate) use system::take_remarks;
#[doc(hidden)]
pub use system::{Client, Node, Running, System};
#[doc(hidden)]
pub use time::Interval;
#[doc(hidden)]
pub use wanted::{Draws, Offer};
