//! The methods of the builder that add a script and invariants.

use std::collections::BTreeMap;
use std::process::Termination;
use std::sync::Arc;

use seedbed_programs::clusters::invariant::{Invariant, Scope};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::Cluster;
use crate::client::Object;
use crate::groups::ClientGroup;
#[cfg(feature = "tokio")]
use crate::node::{Flavor, block_on};
use crate::program::Program;
use crate::script::Script;

/// Scripts and invariants.
impl<O: Object> Cluster<O> {
    /// Adds a script, which makes requests and begins and ends faults between them. It runs once in
    /// each run, from the beginning of the load, on the runtime of `#[tokio::test]`.
    ///
    /// The script is a node with the name `script`, so a cluster has at most one, and needs no
    /// other client. The faults that it leaves end when it returns, and the recovery waits for
    /// that. It may outlast the [`duration`](Self::duration) by the recovery and the step timeout.
    #[cfg(feature = "tokio")]
    pub fn script<T: Termination>(
        self,
        main: impl AsyncFnOnce(Script) -> T + Send + 'static,
    ) -> Self {
        self.blocking_script(|script| block_on(Flavor::CurrentThread, main(script)))
    }

    /// Adds a [script](Self::script) that is a plain closure.
    pub fn blocking_script<T: Termination>(
        self,
        main: impl FnOnce(Script) -> T + Send + 'static,
    ) -> Self {
        let mut node =
            ClientGroup::of(vec![Script::NAME.into()], Program::blocking(|_| main(Script)));
        node.group.table.script = true;
        self.client_group(node)
    }

    /// Adds a property with this `name`, which `holds` for the latest values that the servers have
    /// [published](crate::Node::publish), by the servers' names.
    ///
    /// It is checked whenever a value changes or is dropped, unless none is left. It runs in the
    /// test's own process, for many runs at a time, so it must keep no state. A run in which no
    /// server publishes a value is vacuous.
    pub fn invariant<T: DeserializeOwned>(
        self,
        name: impl Into<String>,
        holds: impl Fn(&BTreeMap<String, T>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with_invariant(name.into(), Scope::Latest, holds)
    }

    /// Adds an [invariant](Self::invariant) over all values that each server has published in the
    /// run, in their order, also before its crashes. If a process publishes its last value again,
    /// that is not added.
    pub fn history_invariant<T: DeserializeOwned>(
        self,
        name: impl Into<String>,
        holds: impl Fn(&BTreeMap<String, Vec<T>>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with_invariant(name.into(), Scope::All, holds)
    }

    fn with_invariant<T: DeserializeOwned>(
        self,
        name: String,
        scope: Scope,
        holds: impl Fn(&BTreeMap<String, T>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let holds = move |values: &BTreeMap<&str, &Value>| {
            let typed = values.iter().map(|(node, value)| match T::deserialize(*value) {
                Ok(value) => Ok((node.to_string(), value)),
                Err(error) => Err(format!("can't read the value of {node}: {error}")),
            });
            Ok(holds(&typed.collect::<Result<_, String>>()?))
        };
        self.with(|it| it.invariants.push(Invariant { name, scope, holds: Arc::new(holds) }))
    }
}
