//! Dynamo: a leaderless store with sloppy quorums, read repair and hinted handoff.
//!
//! The protocol is from <cite>DeCandia et al., Dynamo: Amazon's Highly Available Key-value Store
//! (SOSP 2007)</cite>, <https://doi.org/10.1145/1294261.1294281>. The model has one key, whose
//! value is a shopping cart. The key's *preference list* is the nodes in the order of their ids.
//! The first N are its replicas, and any of them can be the *coordinator* of a call. A put returns
//! when W replicas have stored the new version, and a get when R have answered. A get returns all
//! versions that its *vector clocks* show to be concurrent, and a *context*. The client merges the
//! versions, and passes the context to its next put, which supersedes them.
//!
//! Three mechanisms update a replica that has missed a put:
//!
//! - *Read repair*: after a get has returned, its coordinator updates the replicas whose answers
//!   were stale.
//! - *Hinted handoff*: with a *sloppy quorum*, the next node of the preference list stands in for a
//!   replica that does not answer in time. It keeps the versions with a hint, until it has
//!   delivered them to that replica.
//! - *Anti-entropy*: a replica periodically sends its versions to the next replica, until that one
//!   has acknowledged them.
//!
//! Guarantees: no acknowledged put is lost, and hints are delivered. With anti-entropy, replicas
//! converge. With strict quorums and R + W > N, a get sees every put that completed before it. With
//! sloppy quorums it may not. Neither is linearizable: while a put is in progress, one get may see
//! it and a later get miss it. With a single writer and strict quorums, [`ReadRepair::Blocking`]
//! closes that gap.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels. A call that finds no quorum ends after its timeouts: a get fails, and the
//! outcome of a put is unknown.
//!
//! The model departs from the paper in three ways. Membership is fixed, and one key needs neither
//! consistent hashing nor Merkle trees. Only replicas coordinate. And a version keeps its
//! coordinator's counter apart from its context, as in Preguiça et al., *Dotted Version Vectors:
//! Logical Clocks for Optimistic Replication* (2010), <https://arxiv.org/abs/1011.5808>. With a
//! single clock, the second of two concurrent puts at one coordinator would supersede the first.

mod properties;
mod variants;
mod versions;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::vector_clock::Clock;
use seedbed::Shown;
use seedbed::prelude::*;

pub use variants::scenarios;
pub use versions::Versions;

/// The value of the key: the items in a shopping cart.
pub type Cart = BTreeSet<u32>;

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum Bug {
    /// Versions are compared by clocks that include their coordinators' counters.
    PlainClocks,
    /// A version is kept although another one supersedes it.
    KeepsAncestors,
    /// A stand-in deletes a hint when it sends it, before the replica has acknowledged it.
    DropsHint,
    /// A stand-in never delivers its hints.
    NoHandoff,
    /// Each new version or hint restarts the timer of the background task that would pass it on.
    RestartsTimers,
}

/// When the coordinator of a get updates stale replicas.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum ReadRepair {
    Never,
    /// After the get has returned, as in the paper.
    Asynchronous,
    /// The get returns only when W replicas have stored its result, as in ABD.
    Blocking,
}

/// The parameters of the store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// N: the number of replicas.
    pub n: usize,
    /// R: the number of answers that a get waits for.
    pub r: usize,
    /// W: the number of acknowledgements that a put waits for.
    pub w: usize,
    /// Whether further nodes stand in for replicas that do not answer.
    pub sloppy: bool,
    pub read_repair: ReadRepair,
    pub anti_entropy: bool,
    /// The time that a node waits for an answer.
    pub timeout: u32,
}

impl Config {
    /// The first N nodes of the preference list.
    fn replicas(&self) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::all(self.n as u8)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Op {
    Get,
    /// Stores a cart that supersedes the versions of the get that returned `context`.
    Put {
        context: Clock,
        cart: Cart,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Ret {
    /// The carts of all concurrent versions, and the context for a put that merges them.
    Found {
        carts: Vec<Cart>,
        context: Clock,
    },
    Stored,
}

/// The messages. `replica` is the node for which a request is intended. If another node receives
/// the request, that node is a stand-in, and `replica` is its hint.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Msg {
    Read {
        call: CallId,
        replica: NodeId,
    },
    ReadReply {
        call: CallId,
        replica: NodeId,
        versions: Versions,
    },
    Write {
        call: CallId,
        replica: NodeId,
        versions: Versions,
    },
    WriteReply {
        call: CallId,
        replica: NodeId,
    },
    /// An update by read repair, which is not acknowledged.
    Repair {
        versions: Versions,
    },
    Handoff {
        versions: Versions,
    },
    HandoffReply {
        versions: Versions,
    },
    /// Anti-entropy: all versions of the sender.
    Sync {
        versions: Versions,
    },
    SyncReply {
        versions: Versions,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Timer {
    Request(CallId),
    Handoff,
    AntiEntropy,
}

/// Versions that a stand-in keeps for a replica.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Hint {
    replica: NodeId,
    versions: Versions,
}

/// The disk of a node: a replica has versions, and a stand-in has hints.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Store {
    versions: Versions,
    hints: BTreeSet<Hint>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Phase {
    /// A get waits for R answers.
    Read,
    /// A get has returned, and repairs the replicas as their answers arrive.
    Repair,
    /// A get waits until W replicas have stored its result.
    WriteBack,
    /// A put waits for W acknowledgements.
    Write,
    /// The call has returned, and the other replicas or their stand-ins have yet to acknowledge.
    Replicate,
}

/// The coordinator's state machine for one call. It may outlive the call, to repair replicas or to
/// leave hints for them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Request {
    call: CallId,
    phase: Phase,
    /// The versions that are written, or all that have been read.
    versions: Versions,
    /// The replicas that have answered, in person or through a stand-in, with their versions.
    answers: BTreeMap<NodeId, Versions>,
    /// The number of nodes of the preference list that have been asked.
    asked: usize,
}

/// A node's volatile state: a copy of its disk, and the calls that it coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Dynamo {
    store: Store,
    requests: BTreeMap<CallId, Request>,
    /// The armed timers of the background tasks.
    scheduled: BTreeSet<Timer>,
}

const SIBLINGS: Marker<u32> = Marker::new("a get returns concurrent versions");
const REPAIRS: Marker<NodeId> = Marker::new("a get repairs a stale replica");
const HANDS_OFF: Marker<NodeId> = Marker::new("a hint is delivered");
const NO_QUORUM: Marker<CallId> = Marker::new("a call finds no quorum");

impl Protocol for Dynamo {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Store, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let store = ctx.disk().clone();
        let mut node = Dynamo { store, requests: BTreeMap::new(), scheduled: BTreeSet::new() };
        node.schedule_handoff(ctx);
        node.schedule_anti_entropy(ctx);
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, _) if ctx.me.index() >= ctx.config.n => ctx.fail(call),
            Call(call, Op::Get) => self.start(call, Phase::Read, self.store.versions.clone(), ctx),
            Call(call, Op::Put { context, cart }) => {
                self.merge(&self.store.versions.next(ctx.me, context, cart), ctx);
                self.start(call, Phase::Write, self.store.versions.clone(), ctx);
            }
            Recv(from, Msg::Read { call, replica }) => {
                let mut versions = self.store.versions.clone();
                for hint in &self.store.hints {
                    versions.merge(&hint.versions, ctx);
                }
                ctx.send(from, Msg::ReadReply { call, replica, versions });
            }
            Recv(from, Msg::Write { call, replica, versions }) => {
                if replica == ctx.me {
                    self.merge(&versions, ctx);
                } else {
                    self.store.hints.insert(Hint { replica, versions });
                    self.persist(ctx);
                    self.schedule_handoff(ctx);
                }
                ctx.send(from, Msg::WriteReply { call, replica });
            }
            Recv(_, Msg::ReadReply { call, replica, versions }) => {
                if let Some(request) = self.requests.get_mut(&call).filter(|it| it.reads()) {
                    request.versions.merge(&versions, ctx);
                    request.answers.insert(replica, versions);
                    self.advance(call, ctx);
                }
            }
            Recv(_, Msg::WriteReply { call, replica }) => {
                if let Some(request) = self.requests.get_mut(&call) {
                    request.answers.insert(replica, request.versions.clone());
                    self.advance(call, ctx);
                }
            }
            Recv(_, Msg::Repair { versions }) => self.merge(&versions, ctx),
            Recv(from, Msg::Handoff { versions }) => {
                self.merge(&versions, ctx);
                ctx.send(from, Msg::HandoffReply { versions });
            }
            Recv(replica, Msg::HandoffReply { versions }) => {
                ctx.mark(HANDS_OFF, replica);
                self.store.hints.remove(&Hint { replica, versions });
                self.persist(ctx);
            }
            Recv(from, Msg::Sync { versions }) => {
                self.merge(&versions, ctx);
                ctx.send(from, Msg::SyncReply { versions });
            }
            Recv(_, Msg::SyncReply { versions }) => {
                if versions == self.store.versions {
                    self.scheduled.remove(&Timer::AntiEntropy);
                    ctx.disarm(Timer::AntiEntropy);
                }
            }
            Fired(Timer::Request(call)) => self.time_out(call, ctx),
            Fired(Timer::Handoff) => self.hand_off(ctx),
            Fired(Timer::AntiEntropy) => {
                self.scheduled.remove(&Timer::AntiEntropy);
                let next = NodeId((ctx.me.0 + 1) % ctx.config.n as u8);
                ctx.send(next, Msg::Sync { versions: self.store.versions.clone() });
                self.schedule_anti_entropy(ctx);
            }
            // The request goes on, so that a cancelled put still reaches all replicas.
            Cancel(_) => {}
        }
    }

    fn node_role(node: NodeId, config: &Config) -> Option<&'static str> {
        Some(if node.index() < config.n { "replica" } else { "stand-in" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::timer(timer)
    }

    fn show_op(op: &Op) -> Shown {
        words::operation(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        words::result(ret)
    }

    fn show_disk(disk: &Store) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Dynamo {
    /// Sends a request to the other replicas. The coordinator's own answer is `versions`.
    fn start(&mut self, call: CallId, phase: Phase, versions: Versions, ctx: &mut Context<Self>) {
        let answers = BTreeMap::from([(ctx.me, versions.clone())]);
        let request = Request { call, phase, versions, answers, asked: ctx.config.n };
        for replica in request.silent(ctx.config) {
            ctx.send(replica, request.message(replica));
        }
        ctx.arm(Timer::Request(call), ctx.config.timeout);
        self.requests.insert(call, request);
        self.advance(call, ctx);
    }

    /// Acts on the answers that a request has so far.
    fn advance(&mut self, call: CallId, ctx: &mut Context<Self>) {
        let mut request = self.requests.remove(&call).expect("the request has not ended");
        let has_quorum = request.has_quorum(ctx.config);
        if has_quorum && request.must_write_back(ctx.config) {
            self.merge(&request.versions, ctx);
            self.start(call, Phase::WriteBack, request.versions, ctx);
        } else {
            if has_quorum {
                request.reply(ctx);
            }
            if request.phase == Phase::Repair && ctx.config.read_repair != ReadRepair::Never {
                request.repair(ctx);
            }
            if request.is_finished(ctx.config) {
                ctx.disarm(Timer::Request(call));
            } else {
                self.requests.insert(call, request);
            }
        }
    }

    /// Asks the next nodes of the preference list in place of the silent replicas, or else ends the
    /// request.
    fn time_out(&mut self, call: CallId, ctx: &mut Context<Self>) {
        let mut request = self.requests.remove(&call).expect("only a request has a timer");
        let has_stand_in = ctx.config.sloppy && request.asked < ctx.nodes().len();
        match request.phase {
            Phase::Repair => {}
            _ if has_stand_in => {
                let stand_ins = ctx.nodes().skip(request.asked);
                for (replica, stand_in) in request.silent(ctx.config).into_iter().zip(stand_ins) {
                    ctx.send(stand_in, request.message(replica));
                    request.asked += 1;
                }
                ctx.arm(Timer::Request(call), ctx.config.timeout);
                self.requests.insert(call, request);
            }
            Phase::Read | Phase::WriteBack => {
                ctx.mark(NO_QUORUM, call);
                ctx.fail(call);
            }
            // The put is not rolled back, so a later get may see it.
            Phase::Write => {
                ctx.mark(NO_QUORUM, call);
                ctx.give_up(call);
            }
            Phase::Replicate => {}
        }
    }
}

impl Request {
    fn reads(&self) -> bool {
        matches!(self.phase, Phase::Read | Phase::Repair)
    }

    /// The replicas that have not answered.
    fn silent(&self, config: &Config) -> Vec<NodeId> {
        config.replicas().filter(|replica| !self.answers.contains_key(replica)).collect()
    }

    /// The message for a replica, or for its stand-in.
    fn message(&self, replica: NodeId) -> Msg {
        if self.reads() {
            Msg::Read { call: self.call, replica }
        } else {
            Msg::Write { call: self.call, replica, versions: self.versions.clone() }
        }
    }

    /// Whether the call is still open, and enough replicas have answered.
    fn has_quorum(&self, config: &Config) -> bool {
        match self.phase {
            Phase::Read => self.answers.len() >= config.r,
            Phase::WriteBack | Phase::Write => self.answers.len() >= config.w,
            Phase::Repair | Phase::Replicate => false,
        }
    }

    /// Whether a get has to block, because its result is not known to be on W replicas.
    fn must_write_back(&self, config: &Config) -> bool {
        let copies = self.answers.values().filter(|versions| **versions == self.versions).count();
        config.read_repair == ReadRepair::Blocking && copies < config.w
    }

    /// Whether nothing is left to do. After a write, only a sloppy quorum waits for the other
    /// replicas, because it leaves hints for those that stay silent.
    fn is_finished(&self, config: &Config) -> bool {
        self.answers.len() == config.n || self.phase == Phase::Replicate && !config.sloppy
    }

    /// Ends the call. The request goes on for the replicas that have not answered.
    fn reply(&mut self, ctx: &mut Context<Dynamo>) {
        if self.phase == Phase::Write {
            ctx.reply(self.call, Ret::Stored);
        } else {
            let carts: Vec<Cart> = self.versions.carts().cloned().collect();
            if carts.len() > 1 {
                ctx.mark(SIBLINGS, carts.len() as u32);
            }
            ctx.reply(self.call, Ret::Found { carts, context: self.versions.context() });
        }
        self.phase = if self.reads() { Phase::Repair } else { Phase::Replicate };
    }

    /// Read repair: sends the latest versions to each replica whose answer was stale.
    fn repair(&mut self, ctx: &mut Context<Dynamo>) {
        for (replica, versions) in &mut self.answers {
            if *versions != self.versions {
                ctx.mark(REPAIRS, *replica);
                ctx.send(*replica, Msg::Repair { versions: self.versions.clone() });
                versions.clone_from(&self.versions);
            }
        }
    }
}

/// The local store, and the background tasks that pass on its contents.
impl Dynamo {
    /// Durably merges versions into those of this replica.
    fn merge(&mut self, versions: &Versions, ctx: &mut Context<Self>) {
        self.store.versions.merge(versions, ctx);
        if self.store != *ctx.disk() {
            self.persist(ctx);
            self.schedule_anti_entropy(ctx);
        }
    }

    fn persist(&self, ctx: &mut Context<Self>) {
        ctx.save(self.store.clone());
        ctx.sync();
    }

    /// Sends each hint to its replica, and tries again later as long as hints are left.
    fn hand_off(&mut self, ctx: &mut Context<Self>) {
        self.scheduled.remove(&Timer::Handoff);
        for hint in &self.store.hints {
            ctx.send(hint.replica, Msg::Handoff { versions: hint.versions.clone() });
        }
        if ctx.has(Bug::DropsHint) {
            self.store.hints.clear();
            self.persist(ctx);
        }
        self.schedule_handoff(ctx);
    }

    fn schedule_handoff(&mut self, ctx: &mut Context<Self>) {
        if !self.store.hints.is_empty() && !ctx.has(Bug::NoHandoff) {
            self.schedule(Timer::Handoff, ctx.config.timeout, ctx);
        }
    }

    /// Anti-entropy is a background task, so its period is several timeouts.
    fn schedule_anti_entropy(&mut self, ctx: &mut Context<Self>) {
        if ctx.config.anti_entropy && !self.store.versions.is_empty() {
            self.schedule(Timer::AntiEntropy, 4 * ctx.config.timeout, ctx);
        }
    }

    /// Arms a timer unless it is armed, because steady traffic would otherwise postpone it forever.
    fn schedule(&mut self, timer: Timer, period: u32, ctx: &mut Context<Self>) {
        if self.scheduled.insert(timer.clone()) || ctx.has(Bug::RestartsTimers) {
            ctx.arm(timer, period);
        }
    }
}
