//! The faults that every recipe tolerates, and the property that only a fault makes a call fail.
//!
//! The recipes share these helpers. `all_faults` adds partitions and pauses to the large world of a
//! scenario, and leaves its small world as it is. `succeeds` judges only calls that return a
//! result, and excuses a client for the rest of the run once it has crashed or has an excusing
//! mark.

use std::collections::BTreeSet;

use seedbed::client::{AnyValue, Recipe};
use seedbed::prelude::*;
use seedbed::scenario::{PartitionKind, Property};

use super::client::{Error, Node};
use super::server::Server;

pub(super) const SUCCEEDS: &str = "a call fails only because of a fault";

/// The variant `all-faults` of a recipe's scenario, without coverage points.
///
/// Its large world adds pauses of clients, and partitions that hold messages until they heal, as a
/// TCP connection does.
pub(super) fn all_faults(scenario: &Scenario<Node>) -> Scenario<Node> {
    scenario
        .variant("all-faults")
        .large(|world| world.partitions(2).partition_kinds(PartitionKind::ALL).pauses(2))
        .covers([])
}

/// The property that each call returns `success`, unless the call is cancelled, or its client has
/// crashed or has been the subject of one of the marks `excuses`.
pub(super) fn succeeds<R, T>(success: T, excuses: &'static [&'static str]) -> Property<Node>
where
    R: Recipe<Service = Server, Ret = Result<T, Error>>,
    Result<T, Error>: seedbed::protocol::Value,
{
    let success = AnyValue::new(Ok::<T, Error>(success));
    let cancelled = AnyValue::new(Err::<T, Error>(Error::Cancelled));
    Property::<Node>::monitor(SUCCEEDS, BTreeSet::new(), move |excused, event, node| {
        match (event, node) {
            // A session's lease has the number of its client's node.
            (Event::Marked(_, mark), _) if excuses.contains(&mark.name) => {
                excused.insert(mark.value);
            }
            (Event::Crashed(client), _) => {
                excused.insert(u64::from(client.0));
            }
            (Event::Ended(call, Outcome::Ok(ret)), Some(client)) => {
                let is_expected = *ret == success || *ret == cancelled;
                if !is_expected && !excused.contains(&u64::from(client.id.0)) {
                    let [ret, success] = [ret, &success].map(|it| R::show_ret(it.get()));
                    return Err(format!(
                        "{call} of {} returns {ret}, and not {success}",
                        client.id
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    })
}
