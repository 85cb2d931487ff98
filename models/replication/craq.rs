//! Chain replication in which every replica answers reads.
//!
//! <cite>Terrace and Freedman, Object storage on CRAQ (USENIX ATC 2009)</cite>, on the replicas of
//! [`chain`]. A replica whose newest version is acknowledged answers by itself. Any other asks the
//! tail which version is committed, and answers with that one. It may have collected that version
//! meanwhile, which the paper overlooks. Then its own clean version is newer, and as good.
//!
//! Guarantees, under the assumptions of the chain: the register is linearizable, and no read fails
//! at a replica that runs.

use seedbed::prelude::*;

use super::chain::{self, ASKS, Bug, OVERTAKEN, Replica};

const ANSWERED: &str = "a running replica answers";

pub fn scenarios() -> Vec<Scenario<Replica>> {
    let craq = chain::base(true)
        .named("craq/apportioned")
        .about("A replica with a dirty version asks the tail which one is committed.")
        .workload(|client| chain::call(client, 2))
        .monitor_nodes(ANSWERED, (), |(), event, node| match (event, node) {
            (Event::Ended(call, Outcome::Unknown), Some(node)) => {
                Err(format!("{} gives up {call}", node.id))
            }
            _ => Ok(()),
        })
        .covers([ASKS.name, OVERTAKEN.name]);
    vec![
        chain::atomic(&craq),
        craq.breaks(Bug::CleanAlways, "linearizable").about(
            "A replica answers with its clean version, after the tail has shown a newer one.",
        ),
        craq.breaks(Bug::CollectedVersion, ANSWERED)
            .about("An acknowledgement overtakes the tail's answer, whose version is gone.")
            .shows_bug(
                "CRAQ https://github.com/mwhittaker/craq_bug",
                "Garbage collection takes the version that a read is about to return.",
            ),
    ]
}
