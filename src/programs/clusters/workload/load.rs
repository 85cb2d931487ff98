//! The calls that a seed draws for the load on an object.

use seedbed_judge::workload;
use serde_json::{Value, json};

use super::{Kind, Objects, Workload};
use crate::harness::random::Random;
use crate::harness::settings::Settings;
use crate::harness::transactions::Transactions;

/// On average, one in `READ_ONE_IN` calls on a set or a counter is a read.
const READ_ONE_IN: u64 = 8;

/// On average, one in `RELEASE_ONE_IN` planned calls on a lock is a `release`. So other clients try
/// to acquire the lock while it is held.
const RELEASE_ONE_IN: u64 = 4;

impl Workload {
    /// The endless sequence of a seed's calls on an object. The holder of a lock is filled in when
    /// its call is made.
    pub(super) fn calls_of_object(
        &self,
        settings: &Settings,
        seed: u64,
    ) -> impl Iterator<Item = Value> {
        let kind = match self.kind {
            Kind::Transactions(Objects::ListAppend) => Some(workload::Kind::ListAppend),
            Kind::Transactions(Objects::RwRegister) => Some(workload::Kind::RwRegister),
            _ => None,
        };
        let mut transactions = Transactions::new(kind, settings, seed);
        let mut random = Random::new(seed, "functions");
        (1_u64..).map(move |number| match self.kind {
            Kind::Strings | Kind::Registers => self.access(transactions.draw_access(), &mut random),
            Kind::Set | Kind::Counter
                if self.chosen.contains(&"read") && random.one_in(READ_ONE_IN) =>
            {
                json!({ "f": "read" })
            }
            Kind::Set => json!({ "f": "add", "value": number }),
            Kind::Counter => json!({ "f": "add", "value": 1 + random.below(5) }),
            Kind::Queue if random.one_in(2) => json!({ "f": "dequeue" }),
            Kind::Queue => json!({ "f": "enqueue", "value": number }),
            Kind::Lock if random.one_in(RELEASE_ONE_IN) => json!({ "f": "release" }),
            Kind::Lock => json!({ "f": "acquire" }),
            Kind::Steps | Kind::Own => unreachable!("these are no built-in objects"),
            Kind::UniqueIds => json!({ "f": "generate" }),
            Kind::Transactions(_) => json!({ "f": "txn", "value": transactions.draw() }),
        })
    }

    /// The call that reads `key`, or writes `value` to it. The values of a key count from 1, and a
    /// `cas` expects the value before its own, unless the simulation substitutes a more recent one.
    fn access(&self, (key, value): (u64, Option<u64>), random: &mut Random) -> Value {
        let key = format!("k{key}");
        let typed = |value: u64| match self.kind {
            Kind::Strings => json!(value.to_string()),
            _ => json!(value),
        };
        match value {
            None => json!({ "f": "read", "key": key }),
            Some(value) if value > 1 && self.chosen.contains(&"cas") && random.one_in(2) => {
                json!({ "f": "cas", "key": key, "value": [typed(value - 1), typed(value)] })
            }
            Some(value) => json!({ "f": "write", "key": key, "value": typed(value) }),
        }
    }
}
