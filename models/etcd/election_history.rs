//! More bugs of <cite>etcd's election</cite>, two of which need an operator who deletes keys or
//! compacts the store.
//!
//! The recipe is in [`election`](super::election). An operator deletes all keys once. The store is
//! compacted after every change, so a Campaign fails if anything changes between its read and the
//! start of its watch.
//!
//! Guarantees: a client has a key at the moment when it is elected, and a Campaign that fails
//! blocks no other candidate. A leader that campaigns again keeps its key, and can still write and
//! delete it. No session ends, no call is cancelled, connections neither lose nor duplicate
//! messages, and nodes don't crash.
//!
//! `Rev` is the creation revision of the leader's key, and does not change when the leader
//! campaigns again. This was reported as a bug (etcd's issue 9980). But if `Rev` changed, a
//! comparison with it would fail although the client is the leader (`new-revision`).
//!
//! Tolerates: reordering, delays, partitions, pauses. A partition only delays messages.

use models_parts::worlds;
use seedbed::client::{AnyValue, last};
use seedbed::prelude::*;
use seedbed::scenario::Client;

use super::barrier::hangs;
use super::client::Node;
use super::election::{
    Bug, CAMPAIGNS_AGAIN, Election, FINDS_NO_KEY, KEEPS_KEY, NO_PHANTOM, Op, WITHDRAWS, keeps_key,
    world,
};
use super::faults::all_faults;

/// Two candidates and an operator, and a leader that campaigns again.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let corrected = world()
        .named("etcd-election-history/corrected")
        .about(
            "Keys are deleted and Campaigns fail: every leader has a key, and every call returns.",
        )
        .with(|config| config.recipe::<Election>().starts_late = true)
        .small(|world| world.nodes(4).clients(3).calls(2))
        .large(|world| world.calls(12))
        .workload(|client| Some((client.node(), AnyValue::new(next(client)?))))
        .needs("`calls` of at least 2, so that a leader resigns", |_, it| {
            it.calls >= 2 || it.clients <= 2
        })
        .calls_return()
        .covers([FINDS_NO_KEY, WITHDRAWS]);
    let again = keeps_key(world())
        .named("etcd-election-history/campaigns-again")
        .about("A leader that campaigns again keeps its key, and Rev stays the same.")
        .calls(4)
        .workload(|client| {
            let is_last = u32::from(client.number) + 1 == client.params.calls;
            let op = [Op::Campaign, Op::Campaign, Op::Proclaim, Op::Resign];
            let op = if is_last { Op::Close } else { op[usize::from(client.number % 4)] };
            (client.node(), AnyValue::new(op))
        })
        .covers([CAMPAIGNS_AGAIN]);
    vec![
        corrected.clone(),
        hangs(&corrected, Bug::LeavesKey)
            .about("A failed Campaign leaves its key behind, so eventually no client can lead.")
            .shows_bug("etcd-io/etcd#21128", "A failed Campaign does not resign."),
        corrected
            .breaks(Bug::NoLastLook, NO_PHANTOM)
            .about("An operator deletes a candidate's key, and the candidate is still elected.")
            .shows_bug("Well-known mistake", "A candidate whose key was deleted is still elected."),
        again.clone(),
        again
            .breaks(Bug::NewRevision, KEEPS_KEY)
            .about("Rev changes when a leader campaigns again, and its next Proclaim fails.")
            .shows_bug(
                "Well-known mistake",
                "A leader takes its last write for its key's creation.",
            ),
        all_faults(&corrected)
            .about("Under all faults every leader has a key, and every call returns.")
            .small(|world| world.nodes(3).clients(2).prompt(true))
            .large(|world| world.nodes(5).clients(4).calls(8)),
    ]
}

/// A client's next call. The first client is the operator, and makes one call. The other clients
/// stop when a Campaign fails, but keep their sessions.
fn next(client: &Client<'_, Node>) -> Option<Op> {
    match last::<Election>(client) {
        None if client.id == 0 => Some(Op::DeleteAll),
        Some((Op::DeleteAll, _) | (Op::Campaign, Outcome::Ok(Err(_)))) => None,
        Some((Op::Campaign, _)) => Some(Op::Resign),
        _ => worlds::can_finish_round(client, 2).then_some(Op::Campaign),
    }
}
