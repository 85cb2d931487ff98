//! Causal memory: no process sees a write before the writes that causally precede it.
//!
//! The algorithm is from <cite>Ahamad, Neiger, Burns, Kohli and Hutto, Causal memory (Distributed
//! Computing 9, 1995)</cite>, <https://doi.org/10.1007/BF01784241>, and runs on the replicas of
//! [`gossiping`]. A replica buffers a write until its own vector clock dominates the vector clock
//! of the write. No call blocks if each client stays at one replica.
//!
//! Guarantees: causal consistency, under message loss, partitions, pauses and crashes. Replicas may
//! apply concurrent writes in different orders, and then diverge permanently. If the write with the
//! highest timestamp wins instead (Lloyd et al., SOSP 2011), the replicas eventually agree, which
//! is causal convergence. Neither of the two models implies the other. Under causal convergence a
//! client may also move between replicas: it carries a session token, and its call blocks until the
//! replica has caught up.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use models_parts::words::map;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::{holds, show};

use super::gossiping::{self, Bug, Config, HOLDS_BACK, REPAIRS, Replica, WAITS, as_access, call};
use super::variables::{Data, mixed};

const CAUSAL: &str = "causal";
const CONVERGENT: &str = "causal-convergence";
const AGREE: &str = "replicas agree";

/// In the first calls, one client writes, a second client reads that value and writes a reply, and
/// a third client reads both variables.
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

/// A replica's values of both variables.
type Values = (NodeId, [Option<Data>; 2]);

/// Two replicas whose values differ.
fn disagreement(system: &System<'_, Replica>) -> Option<[Values; 2]> {
    let converges = system.config.converges;
    let mut replicas =
        system.nodes().map(|it| (it.id, [0, 1].map(|var| it.read(var, converges, false))));
    let first = replicas.next()?;
    replicas.find(|(_, values)| *values != first.1).map(|other| [first, other])
}

/// Whether all replicas have the same values of both variables.
fn agree(system: &System<'_, Replica>) -> bool {
    let shown = |values: [Option<Data>; 2]| {
        let names = (0..).map(|var: u8| show!("var {var}"));
        map(names.zip(values.map(gossiping::words::value)))
    };
    disagreement(system).is_none_or(|[(one, ours), (other, theirs)]| {
        holds!(false, "{one} has {:?}, but {other} has {:?}", shown(ours), shown(theirs))
    })
}

/// Client 0 moves between replicas. In the first calls, it writes one variable at each of two
/// replicas, client 1 reads both variables at the second replica, and client 2 writes twice.
fn all_faults(convergent: &Scenario<Replica>) -> Scenario<Replica> {
    convergent
        .variant("all-faults")
        .about("A client moves between replicas and cancels calls, and causal convergence holds.")
        .small(|world| world.nodes(2).cancels(1))
        .large(|world| world.cancels(2))
        .workload(|client| {
            let access = match (client.id, client.number) {
                (0 | 2, 0) => (true, 0),
                (0 | 2, 1) => (true, 1),
                (1, 0) => (false, 1),
                (1, 1) => (false, 0),
                (id, number) => mixed(id, number),
            };
            call(client, access, client.id == 0)
        })
        .leads_to(AGREE, |system| disagreement(system).is_some(), agree)
        .covers([WAITS.name, HOLDS_BACK.name])
}

pub fn scenarios() -> Vec<Scenario<Replica>> {
    let causal = base()
        .about("A replica applies a write only after all writes that causally precede it.")
        .consistent_as(CAUSAL, Kv, as_access);
    let convergent = base()
        .variant("convergent")
        .about("Last-writer-wins: every replica picks the same winner among concurrent writes.")
        .with(|config| config.converges = true)
        .consistent_as(CONVERGENT, Kv, as_access);
    let lossy = convergent
        .variant("lossy")
        .about("A partition drops writes, and anti-entropy gossip repairs the replicas.")
        .small(|world| world.nodes(2).clients(2).partitions(1))
        .large(|world| world.calls(4).delay(0..=1))
        .workload(|client| call(client, (client.number % 2 == 0, 0), false))
        .in_the_end(AGREE, agree)
        .covers([REPAIRS.name]);
    vec![
        causal
            .clone()
            .gives(&[CAUSAL], Kv, as_access)
            .costs("Read", (0, 0), "local (Ahamad et al.)")
            .costs("Write", (2, 0), "n - 1 messages, without waiting"),
        causal
            .breaks(Bug::NoWait, CAUSAL)
            .about("Writes are applied out of causal order: a reply is seen before its question."),
        convergent.clone().gives(&[CONVERGENT], Kv, as_access),
        convergent
            .breaks(Bug::NoWait, CONVERGENT)
            .named("causal/only-converges")
            .about("Last-writer-wins without causal order: a reply is seen before its question."),
        lossy.clone(),
        lossy
            .breaks(Bug::Rumors, AGREE)
            .about("Without anti-entropy, a write is sent only once, and a partition loses it."),
        lossy
            .variant("diverges")
            .with(|config| config.converges = false)
            .violates(AGREE)
            .about("Without last-writer-wins, concurrent writes make replicas diverge for good."),
        gossiping::cache(&convergent)
            .about("With eviction and expiry, each read either misses or is causally consistent."),
        all_faults(&convergent),
    ]
}
