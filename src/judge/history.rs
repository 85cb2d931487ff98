//! Histories of concurrent calls: the process, operation, response and time interval of each call.
//!
//! A checker sees nothing but the history. Each call has an interval from its invocation to its
//! response. One call precedes another in *real-time order* if it returned before the other was
//! invoked; calls whose intervals overlap are concurrent (Herlihy and Wing, TOPLAS 1990). Times are
//! logical: they order events and measure no duration. An invocation and a response at the same
//! time count as concurrent.
//!
//! A failed call did not take effect, so it is not among the calls of the history. A call with an
//! unknown outcome stays pending: it may take effect at any time after its invocation, or never.

#[doc(hidden)]
pub use seedbed_formats::{checked_accounts, ids, json_objects, long_integers, operations, times};
#[doc(inline)]
pub use seedbed_formats::{
    event, export, files, import, jepsen_edn, jepsen_log, json_lines, records,
};
#[doc(inline)]
pub use seedbed_histories::history::*;
#[doc(inline)]
pub use seedbed_histories::{edn, text};
