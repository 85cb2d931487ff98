//! A condition on the values that the nodes of a cluster have published.

use std::collections::BTreeMap;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use serde_json::Value;

/// Says whether the values, by the names of their nodes, satisfy an invariant. Fails if one has the
/// wrong type.
pub type Condition = dyn Fn(&BTreeMap<&str, &Value>) -> Result<bool, String> + Send + Sync;

/// An invariant of a `#[test]`. It is a closure, so no trace stores it.
#[derive(Clone)]
pub struct Invariant {
    /// The name of the property.
    pub name: String,
    pub scope: Scope,
    pub holds: Arc<Condition>,
}

/// The values that an invariant gets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The latest value of each node, until its process ends.
    Latest,
    /// For each node, an array of all values that it has published in the run.
    All,
}

// An invariant keeps no state, so a panic can leave none broken.
impl UnwindSafe for Invariant {}
impl RefUnwindSafe for Invariant {}
