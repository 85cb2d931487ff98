//! Traces: saving, replaying, listing and shrinking counterexamples.
//!
//! A [`Trace`] stores one run as a list of actions in plain text. A replay compares each line
//! with the text of the events that may happen, and runs only the handler of the one that matches.
//! People can read the format, and a replay can't take an impossible step.

#[doc(inline)]
pub use seedbed_pages::listing;
#[doc(hidden)]
pub use seedbed_pages::{diagram, explanation, external, itf, shiviz, step, svg, text};
#[doc(inline)]
pub use seedbed_traces::{
    BadTrace, Replayed, Trace, TraceFile, VERSION, replay, replay_file, shrink,
};
#[doc(hidden)]
pub use seedbed_traces::{adapted, ending, explorer_path, feasible, lenient_replay, liveness};

/// The first step after which a violation is inevitable.
#[doc(hidden)]
pub mod point_of_no_return {
    pub use seedbed_pages::drawn;
    pub use seedbed_traces::point_of_no_return::{STATES_MAX, point_of_no_return};
}
