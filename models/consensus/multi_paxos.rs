//! Multi-Paxos: a leader runs phase 1 once for all slots of a log.
//!
//! The source is section 3 of <cite>Lamport, Paxos Made Simple (SIGACT News 2001)</cite>,
//! <https://lamport.azurewebsites.net/pubs/paxos-simple.pdf>. A server that receives a call and is
//! not the leader runs phase 1. Each promise carries all votes of its sender. The new leader
//! proposes the highest-ballot vote of each slot again, and fills the gaps with no-ops. From then
//! on a call takes one round trip, until the leader learns of a higher ballot. A call returns its
//! slot once that slot and all earlier ones are chosen.
//!
//! Guarantees, under any timing: no two values are chosen for one slot, and a call returns the only
//! slot that is chosen for it. Nothing is retransmitted, so calls return only if each message
//! reaches a majority. Without faults or a rival leader, every call succeeds.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::{is_majority, recovery};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoTornStep};
use seedbed::scenario::{CALLS_RETURN, Client, InFlight, Node, PartitionKind};
use seedbed::{Shown, holds, show};

use super::synod::{Ballot, Vote};
use super::voting::{self, DURABLE, SAFE, SUCCEEDS, Voting};

#[derive(Debug, PartialEq)]
pub enum Bug {
    IgnoresVotes,
    LeavesGaps,
    PreparesAgain,
}

/// A further bug that a variant can inject.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReplyBug {
    /// A call returns its slot as soon as the leader has proposed it.
    RepliesEarly,
}

/// The value of a slot: a call, or `None` for a no-op.
pub type Value = Option<CallId>;
pub type Votes = BTreeMap<u32, Vote<Value>>;

/// The messages of Multi-Paxos. Each is sent as a pair `(ballot, message)`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// Prepare (phase 1a), for all slots.
    Prepare,
    /// Promise (phase 1b), with the sender's last vote in each slot.
    Promise(Votes),
    /// Accept (phase 2a): the leader proposes a value for a slot.
    Accept(u32, Value),
    /// Accepted (phase 2b): the sender has voted in this slot.
    Accepted(u32),
    /// Nack: the sender has promised the accompanying ballot, which is higher.
    #[doc(alias = "Nack")]
    Refused,
}

/// The persistent state of an acceptor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Acceptor {
    promised: Ballot,
    votes: Votes,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Role {
    Follower,
    /// The acceptors that have promised, and their highest-ballot vote for each slot.
    Preparing(BTreeSet<NodeId>, Votes),
    /// The proposed slots, with the acceptors that have accepted each slot that is not chosen yet.
    Leader(BTreeMap<u32, (Value, Option<BTreeSet<NodeId>>)>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MultiPaxos {
    role: Role,
    open: BTreeSet<CallId>,
}

const CHOSEN: Marker<u32> = Marker::new("a slot is chosen");
const FILLS: Marker<u32> = Marker::new("a gap is filled");
const KEEPS: Marker<u32> = Marker::new("a leader skips the first phase");
const PREPARES_AGAIN: Marker<NodeId> = Marker::new("a leader asks for promises");

impl Protocol for MultiPaxos {
    types!(Msg = (Ballot, Msg), Disk = Acceptor, Ret = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        MultiPaxos { role: Role::Follower, open: BTreeSet::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let promised = ctx.disk().promised;
        match input {
            Call(call, ()) => {
                self.open.insert(call);
                match &self.role {
                    Role::Preparing(..) => {}
                    Role::Leader(slots) if !ctx.has(Bug::PreparesAgain) => {
                        let slot = slots.last_key_value().map_or(0, |(last, _)| last + 1);
                        ctx.mark(KEEPS, slot);
                        self.propose(slot, Some(call), ctx);
                    }
                    _ => self.prepare(ctx),
                }
            }
            Recv(from, (ballot, Msg::Prepare)) if ballot < promised => {
                ctx.send(from, (promised, Msg::Refused));
            }
            Recv(from, (ballot, msg)) if ballot >= promised => {
                if ballot > promised {
                    save(Acceptor { promised: ballot, ..ctx.disk().clone() }, ctx);
                    self.role = Role::Follower;
                    std::mem::take(&mut self.open).into_iter().for_each(|call| ctx.give_up(call));
                }
                match msg {
                    Msg::Prepare => {
                        ctx.send(from, (ballot, Msg::Promise(ctx.disk().votes.clone())))
                    }
                    Msg::Promise(votes) => self.promised(from, votes, ctx),
                    Msg::Accept(slot, value) => {
                        vote(slot, value, ctx);
                        ctx.send(from, (ballot, Msg::Accepted(slot)));
                    }
                    Msg::Accepted(slot) => self.accepted(from, slot, ctx),
                    Msg::Refused => {}
                }
            }
            Cancel(call) => drop(self.open.remove(&call)),
            Recv(..) | Fired(()) => {}
        }
    }

    fn node_role(_: NodeId, (): &()) -> Option<&'static str> {
        Some("server")
    }

    fn show_msg((ballot, msg): &Self::Msg) -> Shown {
        words::message(*ballot, msg)
    }

    fn show_op((): &()) -> Shown {
        show!(Append)
    }

    fn show_ret(slot: &u32) -> Shown {
        show!("slot {slot}")
    }

    fn show_disk(acceptor: &Acceptor) -> Shown {
        words::acceptor(acceptor)
    }

    fn show_state(server: &Self) -> Shown {
        words::server_state(server)
    }
}

fn save(acceptor: Acceptor, ctx: &mut Context<MultiPaxos>) {
    ctx.save(acceptor);
    ctx.sync();
}

fn vote(slot: u32, value: Value, ctx: &mut Context<MultiPaxos>) {
    let mut acceptor = ctx.disk().clone();
    acceptor.votes.insert(slot, (acceptor.promised, value));
    save(acceptor, ctx);
}

impl MultiPaxos {
    fn prepare(&mut self, ctx: &mut Context<Self>) {
        if matches!(self.role, Role::Leader(_)) {
            ctx.mark(PREPARES_AGAIN, ctx.me);
        }
        let Acceptor { promised, votes } = ctx.disk().clone();
        let promised = Ballot { round: promised.round + 1, proposer: ctx.me };
        save(Acceptor { promised, votes: votes.clone() }, ctx);
        ctx.broadcast(ctx.others(), (promised, Msg::Prepare));
        self.role = Role::Preparing(BTreeSet::new(), Votes::new());
        self.promised(ctx.me, votes, ctx);
    }

    fn promised(&mut self, from: NodeId, votes: Votes, ctx: &mut Context<Self>) {
        let Role::Preparing(by, latest) = &mut self.role else { return };
        by.insert(from);
        for (slot, vote) in votes.into_iter().filter(|_| !ctx.has(Bug::IgnoresVotes)) {
            latest.entry(slot).and_modify(|known| *known = vote.max(*known)).or_insert(vote);
        }
        if !is_majority(by.len(), ctx.nodes().len()) {
            return;
        }
        let latest = std::mem::take(latest);
        let next = latest.last_key_value().map_or(0, |(last, _)| last + 1);
        self.role = Role::Leader(BTreeMap::new());
        for slot in 0..next {
            match latest.get(&slot) {
                Some((_, value)) => self.propose(slot, *value, ctx),
                None if ctx.has(Bug::LeavesGaps) => {}
                None => {
                    ctx.mark(FILLS, slot);
                    self.propose(slot, None, ctx);
                }
            }
        }
        (next..).zip(self.open.clone()).for_each(|(slot, it)| self.propose(slot, Some(it), ctx));
    }

    fn propose(&mut self, slot: u32, value: Value, ctx: &mut Context<Self>) {
        let Role::Leader(slots) = &mut self.role else { return };
        slots.insert(slot, (value, Some(BTreeSet::new())));
        vote(slot, value, ctx);
        ctx.broadcast(ctx.others(), (ctx.disk().promised, Msg::Accept(slot, value)));
        self.accepted(ctx.me, slot, ctx);
        if ctx.has(ReplyBug::RepliesEarly) {
            value.filter(|call| self.open.remove(call)).inspect(|call| ctx.reply(*call, slot));
        }
    }

    fn accepted(&mut self, from: NodeId, slot: u32, ctx: &mut Context<Self>) {
        let Role::Leader(slots) = &mut self.role else { return };
        let Some((_, voters)) = slots.get_mut(&slot) else { return };
        voters.iter_mut().for_each(|by| by.extend([from]));
        if voters.take_if(|by| is_majority(by.len(), ctx.nodes().len())).is_some() {
            ctx.mark(CHOSEN, slot);
        }
        let chosen = (0..).map_while(|slot| Some((slot, slots.get(&slot)?)));
        for (slot, (value, _)) in chosen.take_while(|(_, it)| it.1.is_none()) {
            value.filter(|call| self.open.remove(call)).inspect(|call| ctx.reply(*call, slot));
        }
    }
}

const AGREE: &str = "no slot has two values";
const WHOLE: &str = "a leader leaves no slot open";
const ONCE: &str = "a leader keeps its first phase";
const RETURNS: &str = "a call returns its chosen slot";

/// Records what an acceptor or a leader sends. This is the monitor of [`SAFE`].
fn votes_are_safe(
    voting: &mut Voting<Value>,
    event: &Event<'_, MultiPaxos>,
    node: Option<&Node<'_, MultiPaxos>>,
) -> Result<(), String> {
    match (event, node) {
        (Event::Booted(_), Some(node)) => voting.record_boot(node.id, node.disk().promised)?,
        (Event::Sent(from, _, (ballot, msg)), _) => match msg {
            Msg::Prepare | Msg::Promise(_) => voting.record_promise(*from, *ballot)?,
            Msg::Accept(slot, value) => {
                voting.record_proposal(*slot, *ballot, *value)?;
                voting.record_vote(*from, *slot, *ballot)?;
            }
            Msg::Accepted(slot) => voting.record_vote(*from, *slot, *ballot)?,
            Msg::Refused => {}
        },
        _ => {}
    }
    Ok(())
}

/// The monitor of [`RETURNS`]: a returned slot is chosen for its call, and all earlier slots are
/// chosen for other values.
fn returns_chosen_slot(
    voting: &mut Voting<Value>,
    event: &Event<'_, MultiPaxos>,
    node: Option<&Node<'_, MultiPaxos>>,
) -> Result<(), String> {
    let Event::Ended(call, Outcome::Ok(returned)) = event else {
        return votes_are_safe(voting, event, node);
    };
    (0..=*returned).try_for_each(|slot| match voting.chosen_value(slot) {
        Some(value) if (*value == Some(*call)) == (slot == *returned) => Ok(()),
        Some(value) => {
            let value = words::value(*value);
            Err(format!("{call} returns slot {returned}, but slot {slot} has {value}"))
        }
        None => Err(format!("{call} returns slot {returned} before slot {slot} is chosen")),
    })
}

/// Two clients call node 0, and each further client calls the next node.
fn rivals(client: &Client<'_, MultiPaxos>) -> (NodeId, ()) {
    (NodeId((u32::from(client.id.saturating_sub(1)) % client.params.nodes) as u8), ())
}

/// The scenarios: a change of leader, every kind of fault, a single leader, a restart, and rivals.
pub fn scenarios() -> Vec<Scenario<MultiPaxos>> {
    let leader = Scenario::<MultiPaxos>::new()
        .named("multi-paxos/leader")
        .about("A leader proposes two slots concurrently, and its successor completes them.")
        .clients(3)
        .large(|world| world.nodes(5).clients(4).calls(6).duplicates(3).crashes(2).pauses(2))
        .workload(rivals)
        .monitor_nodes(AGREE, BTreeMap::new(), |chosen, event, node| {
            let (Event::Marked(_, mark), Some(node)) = (event, node) else { return Ok(()) };
            let Some(slot) = mark.of(CHOSEN) else { return Ok(()) };
            let (_, value) = node.disk().votes[&slot];
            match *chosen.entry(slot).or_insert(value) {
                first if first != value => {
                    let [first, value] = [first, value].map(words::value);
                    Err(format!("{first} was chosen for slot {slot}, and now {value} is chosen"))
                }
                _ => Ok(()),
            }
        })
        .monitor(ONCE, (), |(), event| match event {
            Event::Marked(node, mark) if mark.of(PREPARES_AGAIN).is_some() => {
                Err(format!("{node} leads, and asks for promises again"))
            }
            _ => Ok(()),
        })
        .may_block()
        .each_node(WHOLE, |node| match &node.role {
            Role::Leader(slots) => holds!(
                slots.keys().copied().eq(0..slots.len() as u32),
                "{} leads, and has proposed only the slots {:?}; slots begin at 0",
                node.id,
                slots.keys()
            ),
            _ => true,
        })
        .covers([FILLS.name, KEEPS.name])
        .deployable();
    let (all_faults, one_leader) = (all_faults(), one_leader());
    vec![
        leader.clone(),
        leader.breaks(Bug::IgnoresVotes, AGREE).about("A new leader ignores accepted values."),
        leader.breaks(Bug::LeavesGaps, WHOLE).about("An unfilled gap blocks all later slots."),
        leader.breaks(Bug::PreparesAgain, ONCE).about("The leader runs phase 1 for each call."),
        all_faults.clone(),
        all_faults
            .variant("wrong-proposal")
            .with_bug(Bug::IgnoresVotes)
            .violates(SAFE)
            .about("A new leader proposes its own value, although another may have been chosen."),
        all_faults
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("An acceptor restarts with a promise that a power loss can still erase."),
        one_leader.clone(),
        one_leader
            .breaks(ReplyBug::RepliesEarly, RETURNS)
            .about("A call returns its slot before a majority has accepted it."),
        one_leader
            .variant("rivals")
            .workload(rivals)
            .violates(SUCCEEDS)
            .about("Clients call different nodes, and a preempted leader gives up its calls."),
        restart(),
        contention(),
    ]
}

/// Each client calls the nodes in turn, so leaders change often.
fn all_faults() -> Scenario<MultiPaxos> {
    Scenario::<MultiPaxos>::new()
        .named("multi-paxos/all-faults")
        .about("Under every kind of fault, leaders propose only safe values.")
        .nodes_min(2)
        .small(|world| world.nodes(2).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(5).clients(4).calls(3).losses(8).duplicates(3).pauses(2))
        .large(|world| world.partitions(2).partition_kinds(PartitionKind::ALL))
        .large(|world| world.in_flight(InFlight::Dropped).crashes(4).torn(2).cancels(4))
        .workload(|client| (client.next_node(), ()))
        .may_block()
        .monitor_nodes(SAFE, Voting::default(), votes_are_safe)
        .monitor_nodes(RETURNS, Voting::default(), returns_chosen_slot)
        .always(DURABLE, voting::is_durable)
        .covers([CHOSEN.name])
        .deployable()
}

/// All clients call node 0. With two nodes, a majority needs the leader's own promise and vote.
fn one_leader() -> Scenario<MultiPaxos> {
    Scenario::<MultiPaxos>::new()
        .named("multi-paxos/one-leader")
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .assumes(SUCCEEDS, &[NoCrash, NoCancel])
        .about("Without faults or a rival, every call returns the slot that is chosen for it.")
        .nodes_min(2)
        .small(|world| world.nodes(2).clients(3))
        .large(|world| world.nodes(5).calls(3))
        .workload(|_| (NodeId(0), ()))
        .monitor_nodes(RETURNS, Voting::default(), returns_chosen_slot)
        .monitor(SUCCEEDS, (), voting::succeeds)
        .covers([KEEPS.name])
        .deployable()
}

/// One client calls the nodes in descending order, so a node that has missed a ballot begins a
/// lower one. A majority is always running, so every call must end.
fn restart() -> Scenario<MultiPaxos> {
    Scenario::<MultiPaxos>::new()
        .named("multi-paxos/restart")
        .assumes(CALLS_RETURN, &[NoLoss, NoTornStep])
        .about("A node misses a ballot while it is down, and a nack ends its next call.")
        .nodes_min(3)
        .fifo()
        .small(|world| world.clients(1).calls(2).crashes(1))
        .large(|world| world.nodes(5).calls(8))
        .workload(|client| {
            let nodes = client.params.nodes;
            (NodeId((nodes - 1 - u32::from(client.number) % nodes) as u8), ())
        })
        .monitor_nodes(RETURNS, Voting::default(), returns_chosen_slot)
        .deployable()
}

/// Each client calls its own node. A nack can tell an acceptor of a ballot before the Prepare of
/// that ballot arrives, and the acceptor must still answer that Prepare.
fn contention() -> Scenario<MultiPaxos> {
    Scenario::<MultiPaxos>::new()
        .named("multi-paxos/contention")
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .about("Rival leaders preempt each other, and without faults every call still ends.")
        .nodes_min(2)
        .small(|world| world.nodes(2).clients(2))
        .large(|world| world.nodes(3).clients(3).calls(3))
        .workload(|client| (client.node(), ()))
        .monitor_nodes(RETURNS, Voting::default(), returns_chosen_slot)
        .covers([CHOSEN.name])
        .deployable()
}
