//! Session guarantees: a client reads its own writes and reads monotonically, at any replica.
//!
//! These are two of the guarantees of <cite>Terry et al., Session guarantees for weakly consistent
//! replicated data (PDIS 1994)</cite>, <https://doi.org/10.1109/PDIS.1994.331722>, on the replicas
//! of [`gossiping`]. For caches they are also called *read consistency*. A client carries its
//! session token from replica to replica. A read blocks until its replica has applied the writes in
//! the token. A write never blocks, and gets a timestamp greater than those of all writes in the
//! token.
//!
//! Guarantees, under message loss, partitions, pauses and crashes: monotonic reads and
//! read-your-writes. Each variable by itself is even sequentially consistent, which is called cache
//! consistency. Writes to different variables are not ordered. A read at a partitioned replica may
//! block until the partition heals.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use seedbed::holds;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::Node;

use super::gossiping::{self, Bug, CacheBug, Config, Replica, WAITS, as_access, call};
use super::variables::mixed;

const OWN: &str = "read-your-writes";
const MONOTONIC: &str = "monotonic-reads";
const NEVER_BLOCKS: &str = "no write blocks";
const FITS: &str = "a cache keeps to its capacity";
const EXPIRE: &str = "every value expires";

/// Whether no replica has a value in its cache.
fn are_empty(system: &System<'_, Replica>) -> bool {
    system.nodes().all(|replica| {
        let values = replica.cached_values();
        holds!(values == 0, "the number of values in the cache of {} is {values}", replica.id)
    })
}

fn caches_a_value(system: &System<'_, Replica>) -> bool {
    system.nodes().any(|replica| replica.cached_values() > 0)
}

fn blocks_no_write(replica: &Node<'_, Replica>) -> bool {
    replica.blocked_write().is_none_or(|(call, op)| {
        holds!(false, "{call}, which calls {}, is blocked at {}", Replica::show_op(op), replica.id)
    })
}

fn keeps_to_capacity(replica: &Node<'_, Replica>) -> bool {
    let (id, values) = (replica.id, replica.cached_values());
    replica.config.capacity.is_none_or(|capacity| {
        holds!(values <= capacity, "{id} caches {values} values, but its capacity is {capacity}")
    })
}

/// A single replica crashes between a save and its sync, restarts, and then loses power.
fn power_loss(tokens: &Scenario<Replica>) -> Scenario<Replica> {
    let alone = Params::default().nodes(1).calls(3).crashes(2).torn(1).power_losses(1);
    tokens
        .variant("power-loss")
        .about("A replica syncs its log at a restart, so no power loss undoes what a read saw.")
        .params(alone.clone())
        .large(move |_| alone.clone().clients(4).calls(12).crashes(6).torn(3).power_losses(3))
        .covers([])
}

/// The scenarios. In the first calls, one client writes twice and reads, and the others read.
pub fn scenarios() -> Vec<Scenario<Replica>> {
    let tokens = gossiping::scenario(Config { converges: true, ..Config::default() })
        .named("sessions/tokens")
        .about("A read blocks until its replica has every write that the client has seen.")
        .small(|world| world.nodes(2).calls(3))
        .large(|world| world.nodes(4).clients(4).calls(16))
        .workload(|client| match (client.id, client.number) {
            (id, number @ 0..3) => call(client, (id == 1 && number < 2, 0), true),
            (id, number) => call(client, mixed(id, number), true),
        })
        .consistent_as(OWN, Kv, as_access)
        .consistent_as(MONOTONIC, Kv, as_access)
        .each_node(NEVER_BLOCKS, blocks_no_write)
        .covers([WAITS.name]);
    let cache = gossiping::cache(&tokens)
        .about("With eviction and expiry, each read either misses or keeps the session guarantees.")
        .each_node(FITS, keeps_to_capacity)
        .leads_to(EXPIRE, caches_a_value, are_empty);
    vec![
        tokens
            .clone()
            .gives(&["cache"], Kv, as_access)
            .costs("Read", (0, 0), "local, once the replica has caught up")
            .costs("Write", (3, 0), "n - 1 messages, without waiting"),
        tokens
            .breaks(Bug::ReadsAtOnce, OWN)
            .about("Reads ignore the token, so a client reads at a replica that lacks its write."),
        tokens.breaks(Bug::ForgetsReads, MONOTONIC).about(
            "The token tracks only the client's writes, so a later read sees an older value.",
        ),
        tokens
            .breaks(Bug::OwnStamp, OWN)
            .about("Timestamps ignore the token, so a client's second write loses to its first."),
        cache.clone(),
        cache.breaks(Bug::ComesBack, MONOTONIC).about(
            "Eviction drops a value's timestamp, so an older value returns from another replica.",
        ),
        cache
            .breaks(CacheBug::NeverEvicts, FITS)
            .about("A replica evicts nothing, so it keeps more values than its capacity."),
        cache
            .breaks(CacheBug::NeverExpires, EXPIRE)
            .about("A replica sets no expiry timer, so it keeps its last values for ever."),
        tokens
            .variant("causal-writes")
            .with(|config| config.is_causal = true)
            .violates(NEVER_BLOCKS)
            .about("Under causal order, a write blocks until its replica has the client's past."),
        tokens
            .variant("all-faults")
            .about("Clients cancel reads that block, and every session keeps its guarantees.")
            .cancels(1)
            .large(|world| world.nodes(3).clients(5).calls(10).cancels(3)),
        power_loss(&tokens),
    ]
}
