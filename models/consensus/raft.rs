//! Raft: a leader orders commands in a log, and replicates the log to the other servers.
//!
//! The source is <cite>Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm
//! (USENIX ATC 2014)</cite>, <https://raft.github.io/raft.pdf>, with the extensions of Ongaro's
//! thesis, *Consensus: Bridging Theory and Practice* (2014),
//! <https://github.com/ongardie/dissertation>.
//!
//! A follower whose election timeout expires starts an election in a new term (`election.rs`). The
//! leader sends each follower the entries that it lacks, and commits an entry once a majority has
//! stored it (`replication.rs`). Every server applies each committed command exactly once
//! (`requests.rs`). Membership changes and leadership transfer are in `orders.rs`. [`Raft`] is a
//! service, so a client program (a recipe) can run on top of it. Counterexamples and the code use
//! the paper's names. The documentation of [`Msg`] and [`Timer`] relates them to the public ones.
//!
//! Guarantees, under any timing and with message loss, duplication, partitions and crashes: the
//! paper's five safety [properties] hold, so the replicated object is linearizable. Lease reads
//! also need bounded clock drift. If delays are bounded and a majority is connected, there is
//! eventually a stable leader. The [`variants`] show why each rule is needed.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, skew, drift, jumps. Lease reads need the bounds that [`Timing`] states.

pub(super) mod bootstrapped;
mod election;
pub mod log;
mod orders;
pub mod properties;
mod replication;
mod requests;
pub mod variants;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::sessions::{Sessions, SessionsOf};
use seedbed::Shown;
use seedbed::judge::object::Object;
use seedbed::prelude::*;

use log::{End, Entry, Log, Snapshot, Term};
pub use orders::Order;

// The public names are part of the API and of the format of trace files. This module and its
// children use the paper's names for them.
use Msg::{
    Append as AppendEntries, Confirm as ReadIndex, Confirmed as ReadIndexOk,
    Favour as PreVoteGranted, Has as AppendEntriesOk, Install as InstallSnapshot,
    Lacks as AppendEntriesRejected, Pass as Forward, Poll as PreVote, Stand as RequestVote,
    TakeOver as TimeoutNow, Vote as VoteGranted,
};
use Order::{Change as ChangeMembers, HandOver as TransferLeadership, Stand as StartElection};
use Timer::{Heartbeat as HeartbeatTimer, Order as OperatorTimer, Silence as ElectionTimeout};
use log::Command::{Do as ClientRequest, Members as ConfigurationEntry, Open as NoOp};
use log::{End as LogPosition, Members as Configuration};

/// The bugs that a variant can inject. Each removes one rule of Raft.
#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A server does not persist its vote (`votedFor`).
    ForgetsVote,
    /// A server sends its messages before it persists its state.
    SavesLate,
    /// A candidate becomes leader without a majority.
    CountsNoVotes,
    /// A server votes without checking that the candidate's log is up to date.
    IgnoresLog,
    /// A leader commits an entry of an earlier term as soon as a majority has stored it.
    CountsOldEntries,
    /// A server accepts entries from the leader of an earlier term.
    IgnoresTerm,
    /// A server accepts entries without checking the term of the preceding entry (`prevLogTerm`).
    NoMatch,
    /// A server truncates its log after the entries that it receives, even if none conflicts.
    AlwaysCuts,
    /// A server that lacks earlier entries acknowledges the new ones.
    ClaimsAll,
    /// A server that installs a snapshot also discards the entries that follow the snapshot.
    DropsAll,
    /// A retried request is applied again.
    AppliesAgain,
    /// A leader serves a read before it has committed an entry of its own term.
    ReadsEarly,
    /// A leader considers its lease valid until the lease timer fires, which a pause can delay.
    TrustsTimer,
    /// A leader starts a membership change before it has committed an entry of its own term.
    ChangesEarly,
    /// A configuration takes effect when its entry is applied, not when it is appended.
    ChangesLate,
    /// A change of several members skips joint consensus.
    SkipsJoint,
    /// Only the leader that entered joint consensus leaves it.
    StaysJoint,
    /// A server whose log ends with its own removal starts no election, even if that entry is not
    /// committed.
    RetiresEarly,
    /// A leader that hears from no majority does not step down.
    NoCheckQuorum,
    /// A leader that steps down to start an election keeps sending heartbeats, so its followers
    /// refuse to vote.
    BeatsOn,
    /// Followers treat the PreVote of their former leader as a heartbeat, and refuse to vote.
    NoFarewell,
}

/// The bugs in the extensions of Ongaro's thesis: PreVote, leases, leadership transfer, snapshots
/// and forwarded requests.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ExtensionBug {
    /// A follower receives the delayed RequestVote that elected its leader, and concludes that the
    /// leader has stepped down.
    LateStand,
    /// A server grants its vote although it has recently heard from a leader.
    VotesDuringLease,
    /// A leader keeps its lease after it has sent TimeoutNow.
    LeadsAfterTransfer,
    /// A snapshot does not include the configuration.
    ForgetsMembers,
    /// A server increments its term without a PreVote round.
    NoPreVote,
    /// A restarted server grants votes at once, although a lease may depend on it.
    VotesAfterRestart,
    /// A leader extends its lease on an acknowledgement that arrives after the next heartbeat was
    /// due.
    CountsLateAck,
    /// A server starts elections although it knows that it is not a member.
    OutsiderCampaigns,
    /// A leader sends TimeoutNow before the target has its whole log.
    TransfersEarly,
    /// A leader sends AppendEntries for a repeated request, although it has appended nothing.
    ReplicatesAgain,
}

/// The state machine that Raft replicates: any hashable sequential object.
#[doc(alias = "state machine")]
pub trait Machine: Object + Eq + Hash {}

impl<O: Object + Eq + Hash> Machine for O {}

/// The configuration of a Raft cluster.
#[derive(Clone, Debug, Default)]
pub struct Config<O> {
    /// The replicated state machine.
    pub object: O,
    /// The size of the initial configuration, which consists of the first nodes.
    pub members: u8,
    /// How the leader serves read-only requests.
    pub reads: Reads,
    /// The maximum number of entries in one AppendEntries; 0 for unlimited.
    pub batch: usize,
    /// The number of applied entries that triggers a snapshot; 0 for no snapshots.
    pub snapshot_after: usize,
    /// The scripted membership changes, leadership transfers and forced elections.
    pub orders: &'static [Order],
    /// The timeouts, or `None` for an asynchronous world. With `None` there are no heartbeats, no
    /// PreVote and no CheckQuorum, and a request waits until its server is the leader.
    pub timing: Option<Timing>,
}

/// How a leader verifies that it is still the leader when it serves a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reads {
    /// The read is replicated as a log entry.
    #[default]
    Logged,
    /// ReadIndex: a majority confirms the leadership after the read has arrived.
    #[doc(alias = "ReadIndex")]
    Index,
    /// Lease read: the leader answers locally while its lease is valid, and otherwise falls back to
    /// ReadIndex. The scenario must enable stopwatches.
    #[doc(alias = "lease read")]
    Lease,
}

/// The heartbeat interval and the timeouts, in time units.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The heartbeat interval.
    pub heartbeat: u32,
    /// The modulus of heartbeat numbers. Lease reads are safe only if no response is delayed by
    /// this many heartbeats.
    pub beats: u32,
    /// How long a leader remains leader after a majority has acknowledged a heartbeat.
    pub lease: u32,
    /// The minimum and maximum election timeout of node 0. It must exceed the heartbeat interval
    /// plus the lease.
    #[doc(alias = "election timeout")]
    pub patience: (u32, u32),
    /// How much longer each node's election timeout is than that of the previous node.
    pub stagger: u32,
}

/// The messages of Raft. Each is sent as a pair `(term, message)` with the sender's current term.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg<Op, State> {
    /// PreVote request: asks whether the receiver would vote for a candidate whose log has this
    /// end.
    #[doc(alias = "PreVote")]
    Poll(End),
    /// PreVote response: the sender would grant its vote. Refusals are not sent.
    #[doc(alias = "PreVoteResponse")]
    Favour,
    /// RequestVote request, with the end of the candidate's log. The flag is `true` during a
    /// leadership transfer, when even a server that has heard from a leader may vote.
    #[doc(alias = "RequestVote")]
    Stand(End, bool),
    /// RequestVote response: the vote is granted. Refusals are not sent.
    #[doc(alias = "RequestVoteResponse")]
    Vote,
    /// TimeoutNow: the leader tells the target of a leadership transfer to start an election.
    #[doc(alias = "TimeoutNow")]
    TakeOver,
    /// AppendEntries request, which is also the heartbeat. Its fields are `prevLogTerm` and
    /// `prevLogIndex` as an [`End`], `entries`, `leaderCommit`, and the heartbeat number.
    #[doc(alias = "AppendEntries")]
    Append(End, Vec<Entry<Op>>, usize, u32),
    /// InstallSnapshot request, with the whole snapshot.
    #[doc(alias = "InstallSnapshot")]
    Install(Snapshot<State>),
    /// AppendEntries or InstallSnapshot response, on success: the index up to which the sender's
    /// log matches the leader's, and the number of the acknowledged heartbeat.
    #[doc(alias("AppendEntriesResponse", "matchIndex"))]
    Has(usize, Option<u32>),
    /// AppendEntries response, on failure: the sender's log matches at most up to this index.
    #[doc(alias = "AppendEntriesResponse")]
    Lacks(usize),
    /// A client request that a follower forwards to the leader.
    Pass(CallId, Op),
    /// ReadIndex request: after this read has arrived, the leader asks whether it is still the
    /// leader.
    #[doc(alias = "ReadIndex")]
    Confirm(CallId),
    /// ReadIndex response: the sender is still in the leader's term.
    #[doc(alias = "ReadIndexResponse")]
    Confirmed(CallId),
}

type MsgOf<O> = Msg<<O as Object>::Op, SessionsOf<O>>;

/// The timers of Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// Election timeout. At a leader it is the CheckQuorum timeout, which also ends the lease.
    #[doc(alias("election timeout", "ElectionTimeout", "CheckQuorum"))]
    Silence,
    /// Heartbeat timeout: the leader sends AppendEntries to every follower.
    Heartbeat,
    /// The operator issues the command with this index in [`Config::orders`].
    Order(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Role {
    /// A follower, with the leader of its term if it knows one.
    Follower(Option<NodeId>),
    /// A pre-candidate, with the servers that have granted its PreVote.
    #[serde(alias = "Polling")]
    PreCandidate(BTreeSet<NodeId>),
    /// A candidate, with the servers that have voted for it.
    Candidate(BTreeSet<NodeId>),
    Leader(LeaderState),
}

/// The volatile state of a leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct LeaderState {
    /// For each follower, the index up to which its log is known to match the leader's.
    #[serde(alias = "have")]
    match_index: BTreeMap<NodeId, usize>,
    /// The number of the last heartbeat.
    #[serde(alias = "beat")]
    heartbeat: u32,
    /// The servers that have acknowledged the last heartbeat; all members once a majority has.
    #[serde(alias = "heard")]
    heartbeat_acks: BTreeSet<NodeId>,
    /// The pending ReadIndex reads, with the servers that have confirmed each.
    #[serde(alias = "reads")]
    pending_reads: BTreeMap<CallId, BTreeSet<NodeId>>,
}

/// A Raft server that replicates the state machine `O`.
// The aliases here and in `Role` read servers that earlier releases have serialized.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(bound = "O::Op: Serialize + DeserializeOwned, SessionsOf<O>: Serialize + DeserializeOwned")]
pub struct Raft<O: Machine> {
    /// The persistent state: `currentTerm`, `votedFor`, the snapshot and the entries.
    log: Log<O::Op, SessionsOf<O>>,
    role: Role,
    /// Whether the server may have heard from a leader within its election timeout. If so, it
    /// grants no vote, except in a leadership transfer.
    #[serde(alias = "is_loyal")]
    heard_from_leader: bool,
    /// Entries are applied as soon as they are committed, so this is also `lastApplied`.
    #[serde(alias = "committed")]
    commit_index: usize,
    #[serde(alias = "state")]
    state_machine: SessionsOf<O>,
    /// The requests that this server has to answer.
    #[serde(alias = "open")]
    pending_requests: BTreeMap<CallId, O::Op>,
}

impl<O: Machine> Protocol for Raft<O> {
    types!(
        Config = Config<O>,
        Msg = (Term, MsgOf<O>),
        Timer = Timer,
        Disk = Log<O::Op, SessionsOf<O>>,
        Op = O::Op,
        Ret = O::Ret,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let log = ctx.disk().clone();
        let state = log.snapshot.as_ref().map(|snapshot| snapshot.state.clone());
        election::reset_election_timer(ctx);
        Raft {
            role: Role::Follower(None),
            // Before the crash, the server may have acknowledged a lease that is still valid.
            heard_from_leader: log.term > 0
                && ctx.config.timing.is_some()
                && !ctx.has(ExtensionBug::VotesAfterRestart),
            commit_index: log.start().length,
            state_machine: state.unwrap_or_else(|| Sessions::new(ctx.config.object.init())),
            log,
            pending_requests: BTreeMap::new(),
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(id, op) => self.handle_client_request(id, op, ctx),
            Cancel(id) => drop(self.pending_requests.remove(&id)),
            Fired(ElectionTimeout) if self.leads() && ctx.has(Bug::NoCheckQuorum) => {}
            Fired(ElectionTimeout) => self.campaign(ctx),
            Fired(HeartbeatTimer) => self.send_heartbeats(ctx),
            Fired(OperatorTimer(n)) => self.execute_command(n, ctx),
            Recv(from, (term, msg)) if self.should_handle(from, term, &msg, ctx) => match msg {
                PreVote(last_log) if last_log >= self.log.last() => {
                    self.send(from, PreVoteGranted, ctx);
                }
                RequestVote(last_log, _) => self.handle_request_vote(from, last_log, ctx),
                PreVoteGranted | VoteGranted => self.count_vote(from, msg == VoteGranted, ctx),
                TimeoutNow => self.start_election(true, ctx),
                AppendEntries(prev_log, entries, leader_commit, heartbeat) => {
                    self.recognize_leader(from, ctx);
                    self.handle_append_entries(
                        from,
                        prev_log,
                        entries,
                        leader_commit,
                        heartbeat,
                        ctx,
                    );
                }
                InstallSnapshot(snapshot) => {
                    self.recognize_leader(from, ctx);
                    self.handle_install_snapshot(from, snapshot, ctx);
                }
                AppendEntriesOk(index, heartbeat) => {
                    self.update_match_index(from, index, heartbeat, ctx);
                }
                AppendEntriesRejected(index) => self.send_append_entries(from, index, ctx),
                Forward(id, op) => self.propose(id, op, ctx),
                ReadIndex(id) => self.send(from, ReadIndexOk(id), ctx),
                ReadIndexOk(id) => self.confirm_read(id, from, ctx),
                PreVote(_) => {}
            },
            Recv(..) => {}
        }
        self.persist(ctx);
    }

    fn node_role(_: NodeId, _: &Config<O>) -> Option<&'static str> {
        Some("server")
    }

    fn show_msg((term, msg): &Self::Msg) -> Shown {
        words::message(*term, msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::timer(*timer)
    }

    fn show_disk(log: &Self::Disk) -> Shown {
        words::with_persistent_state(Shown::from("Disk"), log)
    }

    fn show_state(server: &Self) -> Shown {
        words::server_state(server)
    }
}

impl<O: Machine> Raft<O> {
    /// Whether this server is the leader of its current term.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// The state of the state machine after all entries that this server has applied.
    pub fn state(&self) -> &O::State {
        self.state_machine.state()
    }

    /// Whether this server's log contains the request, committed or not. Properties use this.
    pub fn has_logged(&self, op: &O::Op) -> bool {
        self.log.entries.iter().any(|(_, it)| matches!(it, ClientRequest(_, it) if it == op))
    }

    fn current_term(&self) -> Term {
        self.log.term
    }

    /// Whether the server has committed an entry of its current term, and with it all earlier ones.
    fn has_committed_in_term(&self) -> bool {
        self.log.end(self.commit_index).is_some_and(|end| end.term == self.current_term())
    }

    fn persist(&self, ctx: &mut Context<Self>) {
        if *ctx.disk() != self.log {
            let vote = self.log.vote.filter(|_| !ctx.has(Bug::ForgetsVote));
            let log = Log { vote, ..self.log.clone() };
            if *ctx.disk() != log {
                ctx.save(log);
                ctx.sync();
            }
        }
    }

    /// Sends a message, after persisting the term, the vote and the log.
    fn send(&self, to: NodeId, msg: MsgOf<O>, ctx: &mut Context<Self>) {
        if !ctx.has(Bug::SavesLate) {
            self.persist(ctx);
        }
        ctx.send(to, (self.current_term(), msg));
    }

    fn broadcast(&self, msg: &MsgOf<O>, ctx: &mut Context<Self>) {
        self.peers(ctx).into_iter().for_each(|peer| self.send(peer, msg.clone(), ctx));
    }
}
