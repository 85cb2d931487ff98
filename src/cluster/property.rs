//! The names of the built-in properties, for
//! [`assert_violated`](crate::Report::assert_violated) and [`Verdict`](crate::Verdict).
//!
//! The property of an Antithesis assertion has its message as its name. That of a history has the
//! name of its consistency model, such as `linearizable`.

use seedbed_programs::clusters::properties;
use seedbed_programs::harness::verdict;

/// No thread or task of a closure panics.
pub const NO_NODE_PANICS: &str = properties::NO_PANIC;
/// Each step, and the last checks, end within the [step timeout](crate::Cluster::step_timeout).
pub const STEPS_END: &str = properties::STEPS_END;
/// Each client has a step that is ok after the recovery.
pub const SERVES_CALLS: &str = properties::SERVES_CALLS;
/// No client's closure returns an error, and no client's process is killed.
pub const CLIENTS_EXIT_WITH_0: &str = properties::CHECKS_PASS;
/// No server returns or exits by itself.
pub const NODES_KEEP_RUNNING: &str = verdict::STAYS_UP;
/// A server that restarts or joins gets ready within its timeout after the faults.
pub const SERVERS_GET_READY: &str = properties::RECOVERS;
/// No node exceeds its limit on CPU time or memory.
pub const WITHIN_LIMITS: &str = verdict::WITHIN_LIMITS;
/// The [required share](crate::Cluster::availability) of the steps is ok.
pub const AVAILABILITY: &str = verdict::AVAILABILITY;
