//! Distributed locks: mutual exclusion with or without leases, at a server or among peers.

// This package has no stable interface of its own: use it as `models::locks`.

#![allow(missing_docs, reason = "a protocol is read as a page, and comments only what needs it")]

mod compatibility;
pub mod counter_lock;
pub mod file_lock;
pub mod lamport_mutex;
pub mod lease_lock;
pub mod lock_row;
pub mod lock_server;
pub mod maekawa;
pub mod peers;
pub mod quorum_lock;
pub mod raymond;
pub mod ricart_agrawala;
pub mod session_lock;
pub mod shared_session;
pub mod suzuki_kasami;
pub mod token_ring;

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, PartitionKind, any};

/// Marks the n-th grant of a lock without fencing.
const GRANTS: Marker<u64> = Marker::new("grants");
/// Marks a use of the protected resource under the n-th grant.
const USES: Marker<u64> = Marker::new("uses");

const NEWEST: &str = "only the newest grant is used";

/// The monitor of the property `NEWEST`. Its state is the newest grant. Grants must have increasing
/// numbers, or else a use of an old grant would go unnoticed.
fn only_newest_used<P: Protocol>(newest: &mut u64, event: &Event<'_, P>) -> Result<(), String> {
    match event {
        Event::Marked(node, mark) if let Some(grant) = mark.of(GRANTS) => {
            if grant <= *newest {
                return Err(format!("{node} makes grant {grant} after grant {newest}"));
            }
            *newest = grant;
        }
        Event::Marked(node, mark)
            if let Some(grant) = mark.of(USES)
                && grant < *newest =>
        {
            return Err(format!("{node} uses grant {grant} after grant {newest}"));
        }
        _ => {}
    }
    Ok(())
}

#[doc(hidden)]
pub const EXPECTED: &str = "calls return the expected results";
const FREE: &str = "the lock is free in the end";

/// The calls of a client in one round, each with the outcome that it must have.
#[doc(hidden)]
pub type Script<P> = Vec<(<P as Protocol>::Op, Outcome<<P as Protocol>::Ret>)>;

/// Lets every client repeat a script, and adds the property `EXPECTED`. A lock that refuses
/// everything is safe, so this property says which calls must succeed. `script` gets the number of
/// the round, from 0.
fn scripted<P: Protocol>(scenario: Scenario<P>, script: fn(u16) -> Script<P>) -> Scenario<P> {
    let length = script(0).len() as u16;
    let entry = move |number: u16| script(number / length).swap_remove((number % length).into());
    let judge = move |(): &mut (), event: &Event<'_, P>| {
        let Event::Ended(call, outcome) = event else { return Ok(()) };
        let (op, expected) = entry(call.number);
        if **outcome != expected {
            return Err(format!("{op:?} of {call} ends with {outcome:?}, not {expected:?}"));
        }
        Ok(())
    };
    scenario.workload(move |client| (client.node(), entry(client.number).0)).monitor(
        EXPECTED,
        (),
        judge,
    )
}

/// Runs a [`scripted`] client without competitors. The links are FIFO, so that an acquire can't
/// overtake the release before it.
#[doc(hidden)]
pub fn alone<P: Protocol>(scenario: Scenario<P>, script: fn(u16) -> Script<P>) -> Scenario<P> {
    scripted(scenario, script).clients(1).fifo().needs("one client", |_, world| world.clients == 1)
}

/// Keeps all timers from firing, so that no lease expires and no call times out.
fn without_timers<P: Protocol>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.rare(|_| true).rare_timers(0)
}

/// The precondition of a lock with one server, whose client nodes handle one call at a time.
const OWN_NODES: &str = "a node for each client, besides the server";

fn has_own_nodes<C>(_: &C, world: &Params) -> bool {
    world.clients < world.nodes
}

/// Adds message loss, duplication and partitions of every kind to a large world.
#[doc(hidden)]
pub fn network_faults(world: Params) -> Params {
    world.losses(3).duplicates(3).partitions(2).partition_kinds(PartitionKind::ALL)
}

/// Adds clock skew and clock jumps to a large, timed world.
fn wall_clock_faults(world: Params) -> Params {
    world.horizon(50).skew(10).jump(10).jumps(2)
}

/// The scenarios of this folder's protocols, and among them those of the lock in a key-value store.
/// That one runs over Raft and Paxos, on which this package does not depend.
#[doc(hidden)]
pub fn scenarios_with(kv_lock: Vec<AnyScenario>) -> Vec<AnyScenario> {
    [
        any(lease_lock::scenarios()),
        any(lock_server::scenarios()),
        any(lock_row::scenarios()),
        any(quorum_lock::scenarios()),
        any(session_lock::scenarios()),
        any(shared_session::scenarios()),
        kv_lock,
        any(counter_lock::scenarios()),
        any(file_lock::scenarios()),
        any(lamport_mutex::scenarios()),
        any(ricart_agrawala::scenarios()),
        any(maekawa::scenarios()),
        any(suzuki_kasami::scenarios()),
        any(raymond::scenarios()),
        any(token_ring::scenarios()),
    ]
    .concat()
}
