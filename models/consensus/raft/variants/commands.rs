//! Scenarios in which an operator's command arrives at an awkward time.
//!
//! A change of members may arrive during another one, and must then wait (`rival-changes`). A
//! leadership transfer may arrive while its target lags behind (`slow-target`), or together with a
//! request that must still return (`busy-transfer`).

use seedbed::judge::object::kv;
use seedbed::prelude::*;
use seedbed::scenario::Links;

use crate::raft::properties::{self, *};
use crate::raft::{Bug, ChangeMembers, ExtensionBug, Order, Reads, TransferLeadership};

use super::steps::*;
use super::{Variant, map, raft, timed};

pub(super) fn scenarios() -> Vec<Variant> {
    let (rival_changes, slow_target) = (rival_changes(), slow_target());
    vec![
        rival_changes.clone(),
        rival_changes
            .variant("changes-at-once")
            .with_bug(Bug::ChangesEarly)
            .violates(STEPWISE)
            .about("A new leader changes the members before it has committed an entry."),
        rival_changes
            .breaks(ExtensionBug::OutsiderCampaigns, MEMBERS_ONLY)
            .about("A server starts an election although its removal is committed."),
        slow_target.clone(),
        slow_target
            .breaks(ExtensionBug::TransfersEarly, CAUGHT_UP)
            .about("Guided: the target of a transfer campaigns without a committed entry."),
        busy_transfer(),
    ]
}

/// Either of two members may be removed, and node 1 may be added again. A command can therefore
/// arrive after its configuration has been replaced, or while it is being restored.
fn rival_changes() -> Variant {
    const BOTH: &[u8] = &[0, 1];
    const ORDERS: &[Order] =
        &[ChangeMembers(BOTH, &[0]), ChangeMembers(BOTH, &[1]), ChangeMembers(&[0], BOTH)];
    let rivals = raft("rival-changes", 4)
        .about("Of several commands to change the members, a leader carries out one at a time.")
        .with(|config| (config.members, config.orders) = (2, ORDERS))
        .small(|world| world.nodes(2).clients(0))
        .large(|world| world.clients(2).calls(2))
        .covers([CHANGES.name]);
    properties::members_campaign(properties::stepwise_changes(rivals))
}

/// The command arrives when server 1 has committed its first entry, and that entry is still on its
/// way to the target of the transfer.
fn slow_target() -> Variant {
    let committed =
        vec![gets(2, append_no_op(1, 0, 0), 1), gets(1, append_entries_ok(1, Some(0)), 2)];
    let guide = [ticks(9), first_election(1, &[2, 3]), committed, ticks(1), words(&[ORDERED])];
    let slow_target = map(timed("slow-target", &[TransferLeadership(2)]), Reads::Index);
    properties::caught_up_targets(properties::obeyed(slow_target))
        .about("Guided: a leadership transfer waits until its target has the whole log.")
        .links(Links::Unordered)
        .small(|world| world.delay(0..=1).clients(0))
        .large(|world| world.clients(2).calls(3).losses(0).crashes(0))
        .begins_with(guide.concat())
        .covers([HANDS_OVER.name])
}

/// The client reads at the target, which either forwards the read or serves it as the new leader.
/// With two members, the transfer needs the former leader's vote, and ReadIndex its confirmation.
fn busy_transfer() -> Variant {
    properties::obeyed(map(timed("busy-transfer", &[TransferLeadership(1)]), Reads::Index))
        .about("A read at the target of a leadership transfer returns, even if a message is lost.")
        .small(|world| world.nodes(2).losses(1))
        .large(|world| world.clients(1).crashes(0))
        .workload(|_| (NodeId(1), kv::Op::get("text")))
        .covers([HANDS_OVER.name, CONFIRMED.name])
}
