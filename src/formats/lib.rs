//! The readers and writers of the file formats of histories.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed-judge`, whose
//! module `history` re-exports it.

mod accounts;
mod batches;
#[doc(hidden)]
pub mod checked_accounts;
mod collections;
mod cues;
pub mod event;
pub mod export;
mod field_names;
pub mod files;
#[doc(hidden)]
pub mod ids;
pub mod import;
mod iso_time;
pub mod jepsen_edn;
pub mod jepsen_log;
pub mod json_lines;
#[doc(hidden)]
pub mod json_objects;
mod json_outline;
mod locks;
mod log;
mod log_fields;
#[doc(hidden)]
pub mod long_integers;
mod memcached;
mod not_found;
#[doc(hidden)]
pub mod operations;
mod other_fields;
mod processes;
pub mod records;
mod revisions;
#[doc(hidden)]
pub mod times;
mod unread_fields;
mod vocabulary;
mod watch;
mod wrapper;

use seedbed_histories::history::{
    Call, History, HistoryError, Mark, Recorder, Sync, SyncKind, SystemEvent, Value,
};
use seedbed_histories::{edn, fractions, text};
