//! Paxos Commit: Paxos chooses each participant's vote, so a failed coordinator can't block a
//! transaction.
//!
//! The source is <cite>Gray and Lamport, Consensus on Transaction Commit (TODS 2006)</cite>,
//! <https://arxiv.org/abs/cs/0408036>. Every node is an acceptor. A participant proposes its own
//! vote in ballot 0, without phase 1, and node 0 learns the results. A node that times out leads a
//! higher ballot for all votes. It proposes the values that the acceptors report, and *aborted*
//! where they report none. The transaction commits if *prepared* is chosen for every participant.
//!
//! Guarantees: all nodes reach the same decision. The transaction commits only if all participants
//! vote yes, and without faults it then does. If a majority is connected, none of its nodes stays
//! in doubt.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift.

mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::{is_majority, recovery, worlds};
use seedbed::prelude::*;
use seedbed::scenario::{Node, PartitionKind};
use seedbed::{Shown, show};

use super::commit::{self, AGREE, COMMITS, Commit, DECIDES, Phase, VALID};
use super::synod::Ballot;
use super::voting::{self, DURABLE, SAFE, Voting};

#[derive(Debug, PartialEq)]
pub enum Bug {
    IgnoresVotes,
    OneLeader,
}

/// A further bug that a variant can inject.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum OutcomeBug {
    /// A participant that votes no continues as if it had voted yes.
    IgnoresNo,
}

/// Votes by participant: the ballot in which the vote was accepted, and whether it is *prepared*.
pub type Votes = BTreeMap<NodeId, (Ballot, bool)>;

/// The messages of Paxos Commit. Each is sent as a pair `(ballot, message)`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// Prepare of the commit protocol: node 0 asks the participants to vote.
    Begin,
    /// Phase 1a of Paxos, for the instances of all participants.
    Prepare,
    /// Phase 1b, with the votes that the sender has accepted.
    Promise(Votes),
    /// Phase 2a: the sender proposes these votes.
    Accept(Votes),
    /// Phase 2b: the sender has accepted these votes.
    Accepted(Votes),
    /// Commit or Abort: the outcome of the transaction.
    #[doc(alias("Commit", "Abort"))]
    Decide(Phase),
    /// Nack: the sender has promised the accompanying ballot, which is higher.
    #[doc(alias = "Nack")]
    Refused,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Disk {
    phase: Phase,
    promised: Ballot,
    votes: Votes,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PaxosCommit {
    call: Option<CallId>,
    /// The promises for this node's ballot, until they are a majority.
    promises: Option<BTreeMap<NodeId, Votes>>,
    /// The acceptors that have accepted each participant's vote in the promised ballot.
    accepted: BTreeMap<(NodeId, bool), BTreeSet<NodeId>>,
}

const RECOVERS: Marker<NodeId> = Marker::new("a new leader has its promises");

impl Protocol for PaxosCommit {
    types!(Config = u32, Msg = (Ballot, Msg), Disk = Disk, Ret = Phase);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if ctx.disk().phase == Phase::Prepared {
            wait(ctx);
        }
        PaxosCommit::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Disk { phase, promised, .. } = *ctx.disk();
        let is_decided = matches!(phase, Phase::Committed | Phase::Aborted);
        match input {
            Call(call, ()) => {
                self.call = Some(call);
                ctx.broadcast(ctx.others(), (Ballot::default(), Msg::Begin));
                wait(ctx);
            }
            Recv(from, (_, Msg::Prepare | Msg::Accept(_))) if is_decided => {
                ctx.send(from, (promised, Msg::Decide(phase)));
            }
            _ if is_decided => {}
            Recv(_, (_, Msg::Decide(decision))) => self.decide(decision, ctx),
            Recv(_, (first, Msg::Begin)) if phase == Phase::Working => {
                // A participant that votes no knows the decision.
                if commit::says_no(ctx) && !ctx.has(OutcomeBug::IgnoresNo) {
                    return self.announce(Phase::Aborted, ctx);
                }
                save(Disk { phase: Phase::Prepared, ..ctx.disk().clone() }, ctx);
                wait(ctx);
                self.broadcast(first, Msg::Accept([(ctx.me, (first, true))].into()), ctx);
            }
            Fired(()) if ctx.me.0 > 0 && ctx.has(Bug::OneLeader) => wait(ctx),
            Fired(()) => {
                wait(ctx);
                // The node retries the same ballot as long as it has proposed nothing in it.
                let round = promised.round + u16::from(self.promises.is_none());
                let ballot = Ballot { round, proposer: ctx.me };
                self.promise(ballot, ctx);
                self.promises.get_or_insert_default();
                self.broadcast(ballot, Msg::Prepare, ctx);
            }
            Recv(from, (ballot, msg)) => self.hear(from, ballot, msg, ctx),
            Cancel(_) => self.call = None,
        }
    }

    fn node_role(node: NodeId, _: &u32) -> Option<&'static str> {
        Some(commit::role(node))
    }

    fn show_timer((): &()) -> Shown {
        show!("timeout")
    }

    fn show_op((): &()) -> Shown {
        show!(BeginCommit)
    }

    fn show_msg((ballot, msg): &Self::Msg) -> Shown {
        words::message(*ballot, msg)
    }

    fn show_disk(disk: &Disk) -> Shown {
        words::disk(disk)
    }

    fn show_state(node: &Self) -> Shown {
        words::node_state(node)
    }
}

/// Arms the timeout. Timeouts differ between nodes, so that one node leads without a rival.
fn wait(ctx: &mut Context<PaxosCommit>) {
    ctx.arm((), *ctx.config * (1 + u32::from(ctx.me.0)));
}

fn save(disk: Disk, ctx: &mut Context<PaxosCommit>) {
    ctx.save(disk);
    ctx.sync();
}

impl PaxosCommit {
    /// Sends a message. A message to the node itself is handled at once.
    fn send(&mut self, to: NodeId, ballot: Ballot, msg: Msg, ctx: &mut Context<Self>) {
        if to == ctx.me { self.hear(to, ballot, msg, ctx) } else { ctx.send(to, (ballot, msg)) }
    }

    fn broadcast(&mut self, ballot: Ballot, msg: Msg, ctx: &mut Context<Self>) {
        self.hear(ctx.me, ballot, msg.clone(), ctx);
        ctx.broadcast(ctx.others(), (ballot, msg));
    }

    fn promise(&mut self, promised: Ballot, ctx: &mut Context<Self>) {
        if promised > ctx.disk().promised {
            (self.promises, self.accepted) = Default::default();
            save(Disk { promised, ..ctx.disk().clone() }, ctx);
        }
    }

    fn hear(&mut self, from: NodeId, ballot: Ballot, msg: Msg, ctx: &mut Context<Self>) {
        self.promise(ballot, ctx);
        let (mut disk, nodes) = (ctx.disk().clone(), ctx.nodes().len());
        match msg {
            Msg::Prepare if ballot < disk.promised => ctx.send(from, (disk.promised, Msg::Refused)),
            _ if ballot < disk.promised => {}
            Msg::Prepare => self.send(from, ballot, Msg::Promise(disk.votes), ctx),
            Msg::Promise(votes) => {
                self.promises.iter_mut().for_each(|all| all.extend([(from, votes.clone())]));
                let Some(all) = self.promises.take_if(|all| is_majority(all.len(), nodes)) else {
                    return;
                };
                ctx.mark(RECOVERS, ctx.me);
                let known = all.values().filter(|_| !ctx.has(Bug::IgnoresVotes));
                let latest = |node| known.clone().filter_map(|votes| votes.get(&node)).max();
                let vote = |node| (node, (ballot, latest(node).is_some_and(|vote| vote.1)));
                self.broadcast(ballot, Msg::Accept(ctx.nodes().skip(1).map(vote).collect()), ctx);
            }
            Msg::Accept(votes) => {
                disk.votes.extend(votes.clone());
                save(disk, ctx);
                self.send(ballot.proposer, ballot, Msg::Accepted(votes), ctx);
            }
            Msg::Accepted(votes) => {
                for (node, (_, is_prepared)) in votes {
                    self.accepted.entry((node, is_prepared)).or_default().insert(from);
                }
                let chosen = self.accepted.iter().filter(|(_, by)| is_majority(by.len(), nodes));
                match Vec::from_iter(chosen.map(|((_, is_prepared), _)| *is_prepared)) {
                    all if all.contains(&false) => self.announce(Phase::Aborted, ctx),
                    all if all.len() == nodes - 1 => self.announce(Phase::Committed, ctx),
                    _ => {}
                }
            }
            Msg::Begin | Msg::Decide(_) | Msg::Refused => {}
        }
    }

    fn announce(&mut self, decision: Phase, ctx: &mut Context<Self>) {
        self.decide(decision, ctx);
        ctx.broadcast(ctx.others(), (Ballot::default(), Msg::Decide(decision)));
    }

    /// Records the decision. The node answers with it from now on, and may forget everything else.
    fn decide(&mut self, phase: Phase, ctx: &mut Context<Self>) {
        save(Disk { phase, ..Disk::default() }, ctx);
        ctx.disarm(());
        if phase == Phase::Committed {
            ctx.mark(COMMITS, ctx.me);
        }
        std::mem::take(self).call.into_iter().for_each(|call| ctx.reply(call, phase));
    }
}

impl Commit for PaxosCommit {
    fn phase(disk: &Disk) -> Phase {
        disk.phase
    }
}

/// The monitor of [`SAFE`]. A node also commits only if *prepared* is chosen for every participant.
fn votes_are_safe(
    voting: &mut Voting<bool>,
    event: &Event<'_, PaxosCommit>,
    node: Option<&Node<'_, PaxosCommit>>,
) -> Result<(), String> {
    match (event, node.map(Node::disk)) {
        // A node that has decided needs no promise.
        (
            Event::Booted(node),
            Some(disk @ Disk { phase: Phase::Working | Phase::Prepared, .. }),
        ) => {
            voting.record_boot(*node, disk.promised)?;
        }
        (Event::Sent(from, _, (ballot, Msg::Prepare | Msg::Promise(_))), _) => {
            voting.record_promise(*from, *ballot)?;
        }
        (Event::Sent(from, _, (ballot, msg @ (Msg::Accept(votes) | Msg::Accepted(votes)))), _) => {
            for (participant, (_, is_prepared)) in votes {
                voting.record_proposal(participant.0.into(), *ballot, *is_prepared)?;
                if matches!(msg, Msg::Accepted(_)) || ballot.proposer == *from {
                    voting.record_vote(*from, participant.0.into(), *ballot)?;
                }
            }
        }
        (Event::Marked(node, mark), _) if mark.of(COMMITS).is_some() => {
            let is_open = |other: &NodeId| voting.chosen_value(other.0.into()) != Some(&true);
            if let Some(other) = voting.acceptors().skip(1).find(is_open) {
                return Err(format!("{node} commits before a yes of {other} is chosen"));
            }
        }
        _ => {}
    }
    Ok(())
}

pub fn scenarios() -> Vec<Scenario<PaxosCommit>> {
    let base = commit::scenario::<PaxosCommit>()
        .named("paxos-commit/majority")
        .nodes_min(3)
        .covers([COMMITS.name, RECOVERS.name])
        .deployable();
    let majority = commit::cut_off(base.clone())
        .about("Any one node fails permanently, and the others still decide.");
    let all_faults = commit::all_faults::<PaxosCommit>()
        .named("paxos-commit/all-faults")
        .about("Under every kind of fault, leaders propose only safe votes, and all nodes decide.")
        .small(|world| world.nodes(2).duplicates(1).crashes(1).torn(1).power_losses(1))
        .monitor_nodes(SAFE, Voting::default(), votes_are_safe)
        .always(DURABLE, voting::is_durable)
        .covers([COMMITS.name, RECOVERS.name])
        .deployable();
    let three_nodes = all_faults
        .variant("three-nodes")
        .about("With three acceptors and a crash, a new leader proposes only safe votes.")
        .small(|world| world.nodes(3).duplicates(0).torn(0).power_losses(0))
        .large(|world| world.nodes(3));
    let no_faults = commit::no_faults::<PaxosCommit>(|(_, msg)| *msg == Msg::Prepare)
        .named("paxos-commit/no-faults")
        .about("Without faults, ballot 0 commits the transaction if all participants vote yes.")
        // With two nodes, a majority needs each node's own vote.
        .small(|world| world.nodes(2))
        .deployable();
    vec![
        majority.clone(),
        majority
            .breaks(Bug::IgnoresVotes, AGREE)
            .about("A new leader ignores accepted votes, and aborts what node 0 has committed."),
        majority.breaks(Bug::OneLeader, DECIDES).about("Only node 0 may lead, and it fails."),
        base.variant("crashes")
            .about("A node crashes, and restarts with its promise and its votes intact.")
            .small(|world| world.crashes(1))
            .large(|world| world.nodes(5).crashes(2).losses(4)),
        all_faults.clone(),
        three_nodes.clone(),
        three_nodes
            .variant("wrong-abort")
            .with_bug(Bug::IgnoresVotes)
            .violates(SAFE)
            .about("A new leader proposes to abort, although a yes may have been chosen."),
        all_faults
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A node restarts with a vote that a power loss can still erase."),
        no_faults.clone(),
        commit::hasty(&no_faults),
        no_faults
            .breaks(OutcomeBug::IgnoresNo, VALID)
            .about("A participant's no is proposed as a yes, and the transaction commits."),
        commit::all_faults::<PaxosCommit>()
            .named("paxos-commit/lost-leader")
            .about("A leader crashes with the highest ballot, and a nack lets another exceed it.")
            .small(|world| worlds::cut(world).nodes(2).losses(1).crashes(1))
            .partition_kinds([PartitionKind::OneWay])
            .large(|world| world.nodes(3))
            .deployable(),
    ]
}
