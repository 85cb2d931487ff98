//! CRAQ: chain replication in which every replica serves reads.
//!
//! The source is <cite>Terrace and Freedman, Object Storage on CRAQ (USENIX ATC 2009)</cite>,
//! <https://www.usenix.org/legacy/event/usenix09/tech/full_papers/terrace/terrace.pdf>. The
//! replicas are those of [`chain`]. A replica whose newest version is clean (acknowledged) serves a
//! read locally. Otherwise it asks the tail for the last committed version, and returns that one.
//! The replica may have garbage-collected that version in the meantime, a case that Terrace and
//! Freedman overlook. It then returns its own clean version, which is newer and equally valid.
//!
//! Guarantees, under the assumptions of chain replication: the register is linearizable, and no
//! read fails at a running replica.
//!
//! Tolerates: delays, duplication, partitions, pauses, crashes, torn steps, lost saves, cancels.

use seedbed::prelude::*;
use seedbed::scenario::Property;

use super::chain::{self, ACCEPTS, ASKS, Bug, OVERTAKEN, Replica};

const ANSWERED: &str = "a running replica answers";

/// Monitors don't see cancels, so each cancel of the budget excuses one call without a result.
fn excuse_cancels(mut scenario: Scenario<Replica>) -> Scenario<Replica> {
    let cancels = scenario.params.faults.cancels;
    for property in scenario.properties.iter_mut().filter(|it| cancels > 0 && it.name() == ANSWERED)
    {
        *property = Property::<Replica>::monitor(ANSWERED, cancels, |excuses, event, node| {
            if let (Event::Ended(call, Outcome::Unknown), Some(node)) = (event, node) {
                *excuses = excuses.checked_sub(1).ok_or_else(|| no_result(node.id, *call))?;
            }
            Ok(())
        });
    }
    scenario
}

fn no_result(node: NodeId, call: CallId) -> String {
    format!("{node} is running, but ends {call} without a result")
}

pub fn scenarios() -> Vec<Scenario<Replica>> {
    let craq = chain::base(true)
        .named("craq/apportioned")
        .about("A replica with a dirty version asks the tail which version is committed.")
        .workload(|client| chain::call(client, 2))
        .monitor_nodes(ANSWERED, (), |(), event, node| match (event, node) {
            (Event::Ended(call, Outcome::Unknown), Some(node)) => Err(no_result(node.id, *call)),
            _ => Ok(()),
        })
        .adapt(excuse_cancels)
        .property(chain::accepts_calls(true))
        .covers([ASKS.name, OVERTAKEN.name]);
    vec![
        chain::atomic(&craq),
        craq.breaks(Bug::CleanAlways, "linearizable")
            .about("A replica serves its clean version after the tail has served a newer one."),
        craq.breaks(Bug::CollectedVersion, ANSWERED)
            .about("An ack overtakes the tail's response, whose version is garbage-collected.")
            .shows_bug(
                "CRAQ https://github.com/mwhittaker/craq_bug",
                "Garbage collection removes the version that a read is about to return.",
            ),
        craq.variant("tail-only")
            .about("Only the tail serves reads, as in plain chain replication.")
            .with(|config| config.is_apportioned = false)
            .violates(ACCEPTS),
        chain::all_faults("craq/all-faults", true).workload(|client| chain::call(client, 0)),
    ]
}
