//! Causal memory: nobody sees a write before those that its writer had seen.
//!
//! <cite>Ahamad, Neiger, Burns, Kohli and Hutto, Causal memory (Distributed Computing 9,
//! 1995)</cite>, on the replicas of [`gossiping`]. A replica holds a write back until its own
//! vector clock covers that of the write. Each client stays at its replica, and no call waits.
//!
//! Guarantees, under losses, partitions, pauses and crashes: causal consistency. Replicas may apply
//! concurrent writes in different orders, and differ for ever. If the write with the highest stamp
//! wins instead (Lloyd et al., SOSP 2011), they agree in the end: causal convergence. Neither of
//! the two models implies the other.

use seedbed::judge::object::Kv;
use seedbed::prelude::*;

use super::gossiping::{self, Bug, Config, HOLDS_BACK, REPAIRS, Replica, as_access, call};
use super::variables::mixed;

const CAUSAL: &str = "causal";
const CONVERGENT: &str = "causal-convergence";
const AGREE: &str = "replicas agree";

/// First, one client writes, one reads that and writes an answer, and one reads both.
fn base() -> Scenario<Replica> {
    gossiping::scenario(Config { is_causal: true, ..Config::default() })
        .named("causal/vector-clocks")
        .small(|world| world.clients(3).calls(2))
        .workload(|client| {
            let access = match (client.id, client.number) {
                (0, 0) => (true, 0),
                (1, 1) => (true, 1),
                (0, 1) | (2, 0) => (false, 1),
                (1, 0) | (2, 1) => (false, 0),
                (id, number) => mixed(id, number),
            };
            call(client, access, false)
        })
        .covers([HOLDS_BACK.name])
}

pub fn scenarios() -> Vec<Scenario<Replica>> {
    let causal = base()
        .about("A write waits for all that its writer had seen.")
        .consistent_as(CAUSAL, Kv, as_access);
    let convergent = base()
        .variant("convergent")
        .about("Of concurrent writes, the same one wins everywhere.")
        .with(|config| config.converges = true)
        .consistent_as(CONVERGENT, Kv, as_access);
    let lossy = convergent
        .variant("lossy")
        .about("A partition drops writes, and gossip makes up for them.")
        .small(|world| world.nodes(2).clients(2).partitions(1))
        .large(|world| world.calls(4).delay(0..=1))
        .workload(|client| call(client, (client.number % 2 == 0, 0), false))
        .in_the_end(AGREE, |system| {
            let mut values = system.nodes().map(|it| it.read(0, it.config.converges, false));
            values.next().is_none_or(|first| values.all(|value| value == first))
        })
        .covers([REPAIRS.name]);
    vec![
        causal
            .clone()
            .gives(&[CAUSAL], Kv, as_access)
            .costs("Read", (0, 0), "local (Ahamad et al.)")
            .costs("Write", (2, 0), "n - 1 messages, and no wait"),
        causal.breaks(Bug::NoWait, CAUSAL).about("An answer is seen before its question."),
        convergent.clone().gives(&[CONVERGENT], Kv, as_access),
        convergent
            .breaks(Bug::NoWait, CONVERGENT)
            .named("causal/only-converges")
            .about("The highest stamp wins, but an answer is still seen before its question."),
        lossy.clone(),
        lossy.breaks(Bug::Rumors, AGREE).about("A write is sent once, and a partition loses it."),
        lossy
            .variant("diverges")
            .with(|config| config.converges = false)
            .violates(AGREE)
            .about("Causal memory alone: concurrent writes leave different values for ever."),
        gossiping::cache(&convergent)
            .about("With a capacity and an expiry, each read misses or is causal."),
    ]
}
