//! The values that nodes publish, and the invariants over them.

use std::panic::{AssertUnwindSafe, catch_unwind};

use seedbed_support::small::{SmallMap, by_insertion};
use serde_json::Value;

use super::{Progress, Simulation, Stop};
use crate::clusters::invariant::{Invariant, Scope};
use crate::clusters::run::Event;
use crate::harness::text::excerpt;
use crate::harness::time;
use crate::harness::verdict::Violation;

/// The values that the nodes have published.
#[derive(Default)]
pub struct Published {
    /// The latest value of each node whose process has published one.
    values: SmallMap<usize, Value>,
    /// For each node, an array of all its values. It is kept only if an invariant needs it.
    histories: SmallMap<usize, Value>,
    /// Whether the values have changed since the invariants were last checked.
    has_changed: bool,
}

impl Published {
    pub fn latest(&self, node: usize) -> Option<&Value> {
        self.values.get(&node)
    }

    /// Drops the value of a node whose process has ended.
    pub fn remove(&mut self, node: usize) {
        self.has_changed |= self.values.remove(&node).is_some();
    }
}

impl Simulation<'_> {
    pub(super) fn publish(&mut self, node: usize, value: Value) -> Progress {
        if !self.test.invariants.is_empty() {
            self.run.last_answer = self.run.last_answer.map(|_| self.now);
        }
        if self.machines[node].life.is_up() && self.published.values.get(&node) != Some(&value) {
            self.published.values.insert(node, value.clone());
            self.published.has_changed = true;
            if self.test.invariants.iter().any(|it| it.scope == Scope::All) {
                let history = self.published.histories.entry(node).or_default();
                match history {
                    Value::Array(all) => all.push(value.clone()),
                    _ => *history = Value::Array(vec![value.clone()]),
                }
            }
            self.show_value_to_waits(node, &value);
            self.record(Event::Publishes { node, value });
        }
        self.check_invariants()
    }

    /// Checks each invariant that has values, if these have changed.
    pub(super) fn check_invariants(&mut self) -> Progress {
        if !std::mem::take(&mut self.published.has_changed) {
            return Ok(());
        }
        for Invariant { name, scope, holds } in &self.test.invariants {
            let values = match scope {
                Scope::Latest => &self.published.values,
                Scope::All => &self.published.histories,
            };
            if values.is_empty() {
                continue;
            }
            let named =
                by_insertion(values.iter().map(|(node, it)| (self.cluster.name_of(*node), it)));
            let failure = match catch_unwind(AssertUnwindSafe(|| holds(&named))) {
                Ok(Ok(true)) => continue,
                Ok(Ok(false)) => "is false",
                Err(_) => "panics",
                Ok(Err(why)) => {
                    let seed = self.plan.seed;
                    let reason = format!("with seed {seed}, the invariant \"{name}\" {why}");
                    return Err(Stop::Unusable(reason));
                }
            };
            let reason =
                format!("At {}, the invariant {failure} for these values:", time::shown(self.now));
            let mut violation = Violation::irrevocable(name, reason, None);
            let lines = named.iter().map(|(node, it)| excerpt(&format!("{node}: {it}"), 300));
            violation.reasons.extend(lines);
            return Err(Stop::Violated(violation));
        }
        Ok(())
    }
}
