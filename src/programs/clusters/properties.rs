//! The names of the properties that only clusters have.

/// The property that no thread of a closure panics.
pub const NO_PANIC: &str = "no node panics";
/// The property that a cluster serves its clients once its faults have ended.
pub const SERVES_CALLS: &str = "the cluster serves calls when it has no fault";
/// The property that each step of a self-checking client ends, and so do its last checks.
pub const STEPS_END: &str = "steps end";
/// The property that a restarted server gets ready again.
pub const RECOVERS: &str = "servers get ready after a restart";
/// The property that a self-checking client exits with 0.
pub const CHECKS_PASS: &str = "clients exit with 0";
