//! Reads that are consistent for their reader, at whichever replica it asks.
//!
//! These are two of the guarantees of <cite>Terry et al., Session guarantees for weakly consistent
//! replicated data (PDIS 1994)</cite>, on the replicas of [`gossiping`]. Caches call them *read
//! consistency*. A client takes its token from replica to replica. A read waits until its replica
//! has what the token names. A write never waits, and its stamp is above all that the token names.
//!
//! Guarantees, under losses, partitions, pauses and crashes: a reader never sees an older value
//! than before, and always its own writes. Each variable by itself is even sequentially consistent,
//! which is called cache consistency. Writes to different variables have no order. A read at a
//! replica that is cut off may wait until the partition ends.

use seedbed::judge::object::Kv;
use seedbed::prelude::*;

use super::gossiping::{self, Bug, Config, Replica, WAITS, as_access, call};
use super::variables::mixed;

const OWN: &str = "read-your-writes";
const MONOTONIC: &str = "monotonic-reads";

/// First, one client writes twice and reads, and the others read.
pub fn scenarios() -> Vec<Scenario<Replica>> {
    let tokens = gossiping::scenario(Config { converges: true, ..Config::default() })
        .named("sessions/tokens")
        .about("A read waits until its replica has all that the client has seen.")
        .small(|world| world.nodes(2).calls(3))
        .large(|world| world.nodes(4).clients(4).calls(16))
        .workload(|client| match (client.id, client.number) {
            (id, number @ 0..3) => call(client, (id == 1 && number < 2, 0), true),
            (id, number) => call(client, mixed(id, number), true),
        })
        .consistent_as(OWN, Kv, as_access)
        .consistent_as(MONOTONIC, Kv, as_access)
        .covers([WAITS.name]);
    let cache = gossiping::cache(&tokens)
        .about("With a capacity and an expiry, each read misses or is new enough.");
    vec![
        tokens
            .clone()
            .gives(&["cache"], Kv, as_access)
            .costs("Read", (0, 0), "local, once the replica has caught up")
            .costs("Write", (3, 0), "n - 1 messages, and no wait"),
        tokens
            .breaks(Bug::ReadsAtOnce, OWN)
            .about("A client reads at a replica that lacks its write."),
        tokens
            .breaks(Bug::ForgetsReads, MONOTONIC)
            .about("A token names only writes of its client: a value goes back."),
        tokens.breaks(Bug::OwnStamp, OWN).about("A client's second write loses against its first."),
        cache.clone(),
        cache.breaks(Bug::ComesBack, MONOTONIC).about(
            "A value is dropped with its stamp, and an older one comes back from a replica.",
        ),
    ]
}
