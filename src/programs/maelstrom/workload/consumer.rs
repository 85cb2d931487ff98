//! A client's state in the workload `kafka`.

use std::collections::BTreeMap;

use seedbed_support::small::by_insertion;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use crate::maelstrom::message::Fields;

/// An offset for each of some logs of `kafka`, by the log's key.
pub type Offsets = BTreeMap<String, i64>;

/// The field `msgs` of a response: for each log, pairs of an offset and a message.
pub type Polled = BTreeMap<String, Option<Vec<(i64, IgnoredAny)>>>;

/// A client's position in the logs that are assigned to it, in the workload `kafka`.
#[derive(Default)]
pub struct Consumer {
    /// The offset that the next poll asks for in each assigned log.
    positions: Offsets,
}

impl Consumer {
    /// The body of the consumer's next `poll`, if any log is assigned.
    pub fn poll(&self) -> Option<Value> {
        (!self.positions.is_empty()).then(|| json!({ "type": "poll", "offsets": self.positions }))
    }

    /// Updates the positions from the successful `response` to `request`. After a poll that has
    /// returned messages, returns the request that commits their offsets.
    pub fn observe(&mut self, request: &Value, response: &Fields<'_>) -> Option<Value> {
        // Like Maelstrom's client, this one asks for the committed offsets, but does not use them.
        if let Some(keys) = request["keys"].as_array() {
            let position = |key: &str| (key.to_owned(), *self.positions.get(key).unwrap_or(&0));
            self.positions = by_insertion(keys.iter().filter_map(Value::as_str).map(position));
        }
        if request["type"] != "poll" {
            return None;
        }
        let mut highest = Offsets::new();
        for (key, records) in response.get::<Polled>("msgs")? {
            if let Some(offset) = records.iter().flatten().map(|(offset, _)| *offset).max() {
                let position = self.positions.entry(key.clone()).or_default();
                *position = offset.saturating_add(1).max(*position);
                highest.insert(key, offset);
            }
        }
        (!highest.is_empty()).then(|| json!({ "type": "commit_offsets", "offsets": highest }))
    }

    /// Whether the consumer has polled each log up to and including its offset in `ends`.
    pub fn has_reached(&self, ends: &Offsets) -> bool {
        ends.iter().all(|(key, end)| self.positions.get(key) > Some(end))
    }
}
