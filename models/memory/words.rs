//! The parts of counterexamples that several memories show alike.
//!
//! Every memory has calls that wait for a message, and most have a table with an entry for each
//! page or lock. Such a table is shown as a map, so that a counterexample lists only the fields
//! that a step changes, and not the whole table.

use std::fmt::Debug;

use models_parts::words::map;
use seedbed::protocol::CallId;
use seedbed::{Shown, show};

/// A call that has not returned yet.
pub(super) fn pending(id: CallId, op: &dyn Debug) -> Shown {
    show!(Call { id, op })
}

/// A table of pages or locks, by their numbers.
pub(super) fn table<T>(entries: &[T], show: fn(&T) -> Shown) -> Shown {
    map(entries.iter().map(show).enumerate())
}
