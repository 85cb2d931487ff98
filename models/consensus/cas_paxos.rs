//! CASPaxos: a compare-and-set register that is replicated by Paxos, without a log.
//!
//! The source is <cite>Rystsov, CASPaxos: Replicated State Machines without logs (2018)</cite>,
//! <https://arxiv.org/abs/1802.07000>. The first three nodes are acceptors, and each client's node
//! is a proposer. An operation is one ballot with a majority of the acceptors. In phase 1 the
//! proposer collects their promises, and the vote with the highest ballot among them is the
//! register's value. The proposer applies the operation to that value, and in phase 2 asks the
//! acceptors to accept the result.
//!
//! Guarantees, under any timing: the register is linearizable, and a ballot has one value. This
//! requires that an acceptor persists its promises and votes, and a proposer its ballots, before
//! sending them. Without faults, every call of a single proposer succeeds. Otherwise termination is
//! not guaranteed: a proposer gives up when an acceptor has promised a higher ballot, so two
//! proposers may preempt each other forever.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::{recovery, settings, switches, worlds};
use seedbed::judge::object::{CasRegister, Object, cas_register};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss};
use seedbed::scenario::{CALLS_RETURN, InFlight, Interchange, PartitionKind, Renaming};
use seedbed::{Shown, holds, show};

use super::synod::Ballot;
use super::voting::{self, DURABLE, SUCCEEDS};
use super::words::{self, or_none};

pub type Data = u32;
pub type Op = cas_register::Op<Data>;
pub type Ret = cas_register::Ret<Data>;

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// An operation that changes nothing (a read, or a failed compare-and-set) skips phase 2. The
    /// value that it found may be at a single acceptor, which the next operation may not ask.
    /// Cassandra's lightweight transactions had this bug (CASSANDRA-12126).
    OnePhase,
    /// A restarted proposer numbers its ballots from 1 again. An acceptor repeats a promise,
    /// because its first response may have been lost, so acceptors vote for two values in one
    /// ballot. The servers of `paxos/single-decree` can't have this bug: each is also an acceptor,
    /// and finds its own vote when it restarts.
    ReusedBallots,
}

const VOTES_DIFFER: Marker<Data> = Marker::new("votes differ");

const REGISTER: CasRegister<Data> = CasRegister { initial: 0 };

/// The number of acceptors. They are the first nodes.
const ACCEPTORS: u8 = 3;
/// The number of acceptors that an operation needs.
const MAJORITY: usize = 2;

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// How long a proposer waits for responses; `None` for no timeout.
        pub timeout: Option<u32>,
    }
    switches { one_phase = true => OnePhase, reuses_ballots = true => ReusedBallots }
}

/// A value, and the ballot in which it was accepted.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Vote {
    /// The ballot. An acceptor that has never voted reports the lowest ballot.
    pub ballot: Ballot,
    pub data: Data,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// Prepare (phase 1a): a proposer asks for a promise.
    Prepare(Ballot),
    /// Promise (phase 1b): the acceptor will refuse lower ballots, and reports its last vote.
    #[doc(alias = "Promise")]
    Promised(Ballot, Vote),
    /// Accept (phase 2a): a proposer asks for a vote.
    Accept(Vote),
    /// Accepted (phase 2b): the acceptor has voted in this ballot.
    Accepted(Ballot),
    /// Conflict (nack): the acceptor has promised this higher ballot.
    #[doc(alias("Nack", "Conflict"))]
    Refused(Ballot),
}

/// The only timer: a proposer has waited too long for responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Timeout;

/// The persistent state of a node.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Saved {
    /// An acceptor's promise, or a proposer's last ballot.
    ballot: Ballot,
    /// An acceptor's last vote.
    vote: Vote,
}

/// An operation of a proposer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Round {
    call: CallId,
    op: Op,
    /// The acceptors that have answered in this phase.
    heard: BTreeSet<NodeId>,
    /// The latest vote that the acceptors in `heard` have reported.
    latest: Vote,
    /// The response; `None` in the first phase.
    ret: Option<Ret>,
}

/// A node: an acceptor, or a proposer with its operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CasPaxos {
    saved: Saved,
    round: Option<Round>,
}

impl Protocol for CasPaxos {
    types!(Config = Config, Msg = Msg, Timer = Timeout, Disk = Saved, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        CasPaxos { saved: *ctx.disk(), round: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Saved { ballot: current, vote } = self.saved;
        match input {
            Call(call, op) => {
                let ballot = Ballot { round: current.round + 1, proposer: ctx.me };
                self.saved.ballot = ballot;
                if !ctx.has(Bug::ReusedBallots) {
                    self.save(ctx);
                }
                let (heard, latest) = (BTreeSet::new(), Vote::default());
                self.round = Some(Round { call, op, heard, latest, ret: None });
                let spared = ctx.choose_from("the acceptor to leave out", NodeId::all(ACCEPTORS));
                let majority = NodeId::all(ACCEPTORS).filter(|acceptor| *acceptor != spared);
                ctx.broadcast(majority, Msg::Prepare(ballot));
                if let Some(timeout) = ctx.config.timeout {
                    ctx.arm(Timeout, timeout);
                }
            }
            Recv(from, Msg::Prepare(ballot)) if ballot >= current => {
                self.saved.ballot = ballot;
                self.save(ctx);
                ctx.send(from, Msg::Promised(ballot, vote));
            }
            Recv(from, Msg::Accept(vote)) if vote.ballot >= current => {
                self.saved = Saved { ballot: vote.ballot, vote };
                self.save(ctx);
                ctx.send(from, Msg::Accepted(vote.ballot));
            }
            Recv(from, Msg::Prepare(_) | Msg::Accept(_)) => ctx.send(from, Msg::Refused(current)),
            Recv(from, Msg::Promised(ballot, vote)) if ballot == current => {
                self.promised(from, vote, ctx);
            }
            Recv(from, Msg::Accepted(ballot)) if ballot == current => self.accepted(from, ctx),
            Recv(_, Msg::Refused(promised)) if promised > current => {
                self.saved.ballot.round = promised.round;
                self.give_up(ctx);
            }
            Fired(Timeout) | Cancel(_) => self.give_up(ctx),
            Recv(..) => {}
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node.0 < ACCEPTORS { "acceptor" } else { "proposer" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match *msg {
            Msg::Prepare(ballot) => show!(Prepare { ballot: words::show_ballot(ballot) }),
            Msg::Promised(ballot, vote) => {
                show!(Promise { ballot: words::show_ballot(ballot), accepted: show_vote(vote) })
            }
            Msg::Accept(vote) => {
                show!(Accept { ballot: words::show_ballot(vote.ballot), value: vote.data })
            }
            Msg::Accepted(ballot) => show!(Accepted { ballot: words::show_ballot(ballot) }),
            Msg::Refused(ballot) => show!(Conflict { promised: words::show_ballot(ballot) }),
        }
    }

    fn show_timer(_: &Timeout) -> Shown {
        show!("timeout")
    }

    fn show_disk(saved: &Saved) -> Shown {
        show_saved("Disk", *saved)
    }

    fn show_state(node: &Self) -> Shown {
        let round = node.round.as_ref().map(|Round { call, op, heard, latest, ret }| {
            let phase = if ret.is_none() { 1 } else { 2 };
            let found = show_vote(*latest);
            show!(Round { call, op, phase, answered: heard, found }).optional("result", *ret)
        });
        show_saved("Node", node.saved).optional("round", round)
    }
}

fn show_vote(vote: Vote) -> Shown {
    or_none((vote != Vote::default()).then(|| words::vote(vote.ballot, &vote.data)))
}

/// Shows the persistent state as a struct with this name. A proposer never has a vote.
fn show_saved(name: &str, Saved { ballot, vote }: Saved) -> Shown {
    let shown = Shown::from(name).field("ballot", &words::show_ballot(ballot));
    shown.field_if(vote != Vote::default(), "accepted", &show_vote(vote))
}

impl CasPaxos {
    fn save(&self, ctx: &mut Context<Self>) {
        ctx.save(self.saved);
        ctx.sync();
    }

    /// Counts a promise. With a majority, the register's value is known and phase 2 begins.
    fn promised(&mut self, from: NodeId, vote: Vote, ctx: &mut Context<Self>) {
        let Some(round) = self.round.as_mut().filter(|round| round.ret.is_none()) else { return };
        if !round.heard.is_empty() && vote != round.latest {
            ctx.mark(VOTES_DIFFER, vote.data);
        }
        if vote.ballot > round.latest.ballot {
            round.latest = vote;
        }
        round.heard.insert(from);
        if round.heard.len() < MAJORITY {
            return;
        }
        let mut data = round.latest.data;
        let ret = REGISTER.apply(&mut data, &round.op);
        if ctx.has(Bug::OnePhase) && data == round.latest.data {
            return self.finish(ret, ctx);
        }
        round.ret = Some(ret);
        let majority = std::mem::take(&mut round.heard);
        ctx.broadcast(majority, Msg::Accept(Vote { ballot: self.saved.ballot, data }));
    }

    /// Counts a vote. A majority completes the operation.
    fn accepted(&mut self, from: NodeId, ctx: &mut Context<Self>) {
        let Some(Round { heard, ret: Some(ret), .. }) = &mut self.round else { return };
        heard.insert(from);
        if heard.len() == MAJORITY {
            let ret = *ret;
            self.finish(ret, ctx);
        }
    }

    fn finish(&mut self, ret: Ret, ctx: &mut Context<Self>) {
        if let Some(round) = self.round.take() {
            ctx.reply(round.call, ret);
            ctx.disarm(Timeout);
        }
    }

    /// Ends the operation without a result. In the second phase its outcome is unknown: another
    /// proposer may find one of its votes, even later.
    fn give_up(&mut self, ctx: &mut Context<Self>) {
        match self.round.take() {
            Some(Round { call, ret: Some(_), .. }) => ctx.give_up(call),
            Some(Round { call, .. }) => ctx.fail(call),
            None => return,
        }
        ctx.disarm(Timeout);
    }
}

/// Acceptors are symmetric. Proposers are not, because their ids order the ballots.
impl Interchange for CasPaxos {
    fn renamed(&self, by: &Renaming) -> Self {
        let round = self.round.as_ref();
        let round = round.map(|round| Round { heard: by.nodes(&round.heard), ..round.clone() });
        CasPaxos { round, ..*self }
    }
}

const LINEARIZABLE: &str = "linearizable";
const ONE_VALUE: &str = "a ballot has one value";

/// The scenarios: several proposers or a single one, with and without faults.
pub fn scenarios() -> Vec<Scenario<CasPaxos>> {
    let two_phases = two_phases();
    // A ballot can only be used again by its own proposer. With a second one, the small world has
    // more than a million states; `two-phases` has two.
    let saved = two_phases
        .variant("saved-ballots")
        .about("A restarted proposer continues with a new ballot.")
        .small(|world| world.nodes(4).clients(1).calls(3).crashes(1))
        .large(|world| world.nodes(4).clients(1).calls(6))
        .workload(|client| {
            let writes = client.number.is_multiple_of(2);
            (client.node(), if writes { Op::Write(client.unique()) } else { Op::Read })
        })
        .unaffected(["duplication"], "the only proposer counts each acceptor once");
    let (all_faults, one_proposer) = (all_faults(), one_proposer());
    vec![
        two_phases.clone(),
        two_phases
            .breaks(Bug::OnePhase, LINEARIZABLE)
            .about("A read or a failed compare-and-set returns without running phase 2.")
            .shows_bug(
                "CASSANDRA-12126 https://issues.apache.org/jira/browse/CASSANDRA-12126",
                "A failed compare-and-set does not complete its Paxos round.",
            ),
        saved.clone(),
        saved
            .breaks(Bug::ReusedBallots, ONE_VALUE)
            .about("A restarted proposer reuses a ballot for a different value.")
            .shows_bug("Well-known mistake", "A restarted proposer reuses a ballot."),
        all_faults.clone(),
        all_faults
            .variant("unsaved-ballot")
            .with_bug(Bug::ReusedBallots)
            .violates(DURABLE)
            .about("A proposer asks for promises of a ballot that it has not saved."),
        one_proposer.clone(),
        one_proposer
            .variant("rivals")
            .workload(|client| (client.node(), Op::Write(client.unique())))
            .violates(SUCCEEDS)
            .about("A second proposer preempts the first, whose call does not succeed."),
    ]
}

fn all_faults() -> Scenario<CasPaxos> {
    worlds::linearizable_only_with_reads(two_phases(), |world| world.clients > 1)
        .variant("all-faults")
        .about("Under every kind of fault, the register is linearizable.")
        .with(|config| config.timeout = Some(20))
        .small(|world| world.calls(1).clients(1).nodes(4).crashes(1).torn(1).power_losses(1))
        .large(|world| world.duplicates(20).pauses(2).power_losses(3).cancels(4))
        .large(|world| world.partitions(2).partition_kinds(PartitionKind::ALL))
        .large(|world| world.in_flight(InFlight::Dropped))
        .always(DURABLE, |system| {
            system.nodes().all(|node| {
                let durable = system.durable(node.id);
                // An idle proposer may know a higher round than that of its last ballot.
                let is_idle = node.id.0 >= ACCEPTORS && node.round.is_none();
                is_idle && node.saved.ballot > durable.ballot
                    || voting::survives_power_loss(system, node.id, &node.saved)
            })
        })
        .covers([])
}

/// Client 0 alternately writes and reads, and the other clients make no calls.
fn one_proposer() -> Scenario<CasPaxos> {
    two_phases()
        .variant("one-proposer")
        .assumes(CALLS_RETURN, &[NoLoss])
        .assumes(SUCCEEDS, &[NoLoss, NoCrash, NoCancel])
        .about("Without a rival, a loss or a crash, every call succeeds.")
        .large(|world| world.losses(0).duplicates(20).crashes(0).torn(0))
        // A timeout could end a call that no fault has hit.
        .adapt(|scenario| match scenario.config.timeout {
            Some(_) => scenario.with(|config| config.timeout = None).may_block(),
            None => scenario,
        })
        .unaffected(["duplication", "reordering"], "the only proposer counts each acceptor once")
        .workload(|client| {
            let writes = client.number.is_multiple_of(2);
            let op = if writes { Op::Write(client.unique()) } else { Op::Read };
            (client.id == 0).then(|| (client.node(), op))
        })
        .monitor(SUCCEEDS, (), voting::succeeds)
        .gives(&[LINEARIZABLE], REGISTER, |op, ret| Some((*op, ret.copied())))
        .costs("Read", (8, 4), "2 round trips to a majority (Rystsov)")
        .costs("Write", (8, 4), "2 round trips to a majority (Rystsov)")
}

/// Client 0 writes. The others read, and replace what they have read.
fn two_phases() -> Scenario<CasPaxos> {
    Scenario::<CasPaxos>::new()
        .named("cas-paxos/two-phases")
        .about("Even a read runs phase 2 for the value it found: the register is linearizable.")
        .servers(ACCEPTORS.into())
        .small(|world| world.nodes(5).calls(2))
        .large(|world| {
            world.nodes(6).clients(3).calls(8).losses(3).duplicates(3).crashes(3).torn(2)
        })
        .adapt(|scenario| {
            let Params { clients, faults, .. } = &scenario.params;
            let (nodes, faults) = (u32::from(ACCEPTORS) + clients, faults.losses + faults.crashes);
            let scenario = scenario.nodes(nodes);
            // Timeouts multiply the states. Without them, one lost message blocks a call forever.
            match faults {
                0 => scenario,
                1..=2 => scenario.may_block(),
                _ => scenario.with(|config| config.timeout = Some(20)),
            }
        })
        .interchangeable_by(|node| (node.0 < ACCEPTORS).then_some(0))
        .workload(|client| {
            let op = match client.last {
                _ if client.id == 0 => Op::Write(client.unique()),
                Some((Op::Read, Outcome::Ok(Ret::Value(seen)))) => Op::cas(*seen, client.unique()),
                _ => Op::Read,
            };
            // One write is enough for two reads.
            let is_over = client.id == 0 && 2 * u32::from(client.number) >= client.params.calls;
            (!is_over).then(|| (client.node(), op))
        })
        .linearizable(REGISTER)
        .each_pair(ONE_VALUE, |one, other| {
            let (first, second) = (one.saved.vote, other.saved.vote);
            holds!(
                first.ballot != second.ballot || first.data == second.data,
                "in ballot {}, {} has accepted {} and {} has accepted {}",
                words::show_ballot(first.ballot),
                one.id,
                first.data,
                other.id,
                second.data
            )
        })
        .covers([VOTES_DIFFER.name])
        .deployable()
}
