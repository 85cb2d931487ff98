//! Master-slave replication with automatic failover that loses no acknowledged write.
//!
//! The design resembles <cite>Redis with Sentinel, and MySQL with semi-synchronous
//! replication</cite> (see the documentation of [Sentinel] and [MySQL]), but guarantees more than
//! they do. This model shows how replicas detect a failed master and elect another, and what a
//! failover does to reads from slaves and to locks. In `master_slave.rs`, by contrast, an external
//! monitor appoints the master.
//!
//! Each machine runs a replica and a sentinel, as Sentinel's documentation recommends. The master
//! sends each write to its slaves, and heartbeats with the length of its log. A slave that detects
//! a gap fetches the missing entries. Replicas serve reads from their own copies, and redirect
//! writers to the master.
//!
//! A sentinel that times out on the master requests votes, and gets them from the sentinels that
//! have timed out too. With a majority it starts a new epoch, whose master is the most advanced
//! replica among the voters. The old master is demoted when it learns of that epoch, and then
//! discards the writes that the new master lacks (in Redis: partial resynchronization with the
//! former replication ID).
//!
//! A write is *committed*, and thereby visible, when enough slaves have persisted it. With a
//! majority (`semi-sync`; of three nodes that is one slave, as in MySQL) or with all slaves
//! (`sync`), **acknowledged writes survive** a failover, and so does **every value that was read**.
//! There is **one master per epoch**, and the **replicas eventually agree**. Reads are local, so
//! they may be stale.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift. Only progress depends on the timeouts.
//!
//! **Redis does not guarantee this**, not even to a client that waits for a majority with `WAIT`.
//! The documentation of [Sentinel] and of [`WAIT`] says so. Redis lacks three of this model's
//! rules:
//! - The most advanced log wins, by its epoch and then its length. Sentinel first compares the
//!   configured `replica-priority`, and may promote a replica that lacks a write (`by-priority`).
//! - A vote binds the replica, which rejects the old master from then on. Redis replicas know
//!   nothing of votes. They follow the old master until a Sentinel tells them of the new one, so
//!   they acknowledge writes that the new master lacks (`follows-on`).
//! - A write can't be read before it is committed (`after-commit`, which was also MySQL's default
//!   until 5.7).
//!
//! Such a store is often used for **locks**: the first client to write its name holds the lock. The
//! name is a write like any other, so a lock survives a failover here (`lock`), whereas in Redis it
//! may not. With the default, asynchronous replication, a second client acquires the lock as well
//! (`lost-lock`).
//!
//! [Sentinel]: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
//! [`WAIT`]: https://redis.io/docs/latest/commands/wait/
//! [MySQL]: https://dev.mysql.com/doc/refman/8.4/en/replication-semisync.html
//!
//! `examples/servers/redis-sentinel.toml` shows the failure of `sentinel/async` in the real Redis.

mod properties;
mod variants;
mod words;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::{recovery, settings, switches};
use seedbed::Shown;
use seedbed::prelude::*;

pub use variants::scenarios;

/// The master at the start.
const FIRST: NodeId = NodeId(0);

const LOCK: u16 = 100;

/// The replication mode: how many slaves must have a write before it is committed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Asynchronous: no slave. This is the default of Redis and MySQL.
    Async,
    /// Semi-synchronous: enough slaves to form a majority with the master.
    #[default]
    SemiSync,
    /// Synchronous: all slaves.
    Sync,
}

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A sentinel fails over without any other vote: a quorum of 1, in Sentinel's terms.
    OneVote,
    /// The replica with the best priority is promoted, whatever its log. Higher node ids have
    /// better priorities.
    ByPriority,
    /// A replica follows the old master after its sentinel has voted. The new master is also
    /// announced with a delay, as in Sentinel.
    FollowsOn,
    KeepsTail,
    /// A replica loses its log in a crash. The Redis documentation warns against this setup.
    NoPersistence,
    AfterCommit,
}

/// Bugs in what a replica does with votes and heartbeats.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReplicaBug {
    /// A candidate that is promoted in the meantime goes on counting votes. Its own vote still has
    /// the log position from before its promotion.
    KeepsVotes,
    /// A sentinel votes although it still hears the master.
    VotesAtOnce,
    /// A node does not save the epoch that it enters.
    ForgetsEpoch,
    /// A slave learns the commit index only together with new values.
    NoIdleCommit,
}

const LEADS: Marker<Epoch> = Marker::new("leads");
const DEMOTED: Marker<Epoch> = Marker::new("a master was demoted");
const REFUSES: Marker<Epoch> = Marker::new("a deposed master was refused");
const DROPS: Marker<Epoch> = Marker::new("a slave dropped what its master has not");

settings! {
    #[derive(Clone, Copy)]
    pub struct Config {
        /// The time between two heartbeats.
        pub heartbeat: u32,
        /// How long a sentinel waits for a heartbeat.
        pub silence: u32,
        pub mode: Mode,
        /// How long a write waits for slaves before it is acknowledged anyway; `None` for no limit.
        pub timeout: Option<u32>,
    }
    switches {
        commits_first = true => AfterCommit, one_vote = true => OneVote,
        keeps_tail = true => KeepsTail, persists = false => NoPersistence
    }
}

/// The number of an epoch. Each epoch has at most one master.
pub type Epoch = u32;

/// A replica's log position: the epoch of its log, and the log's length.
pub type Position = (Epoch, usize);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// From the master: its log from this index on. Without values, this is a heartbeat.
    Append(Epoch, usize, Vec<u16>, Committed),
    /// From a slave that has a gap or an earlier master's log: requests what follows this position.
    Fetch(Epoch, Position),
    /// The response to `Fetch`: these values replace the slave's log from this index on.
    Sync(Epoch, usize, Vec<u16>, Committed),
    /// From a slave: the length of this epoch's log that it has persisted.
    Saved(Epoch, usize),
    /// A sentinel that has timed out on the master requests a vote for this epoch.
    RequestVote(Epoch),
    /// A vote, with the log position of the voter's replica.
    Vote(Epoch, Position),
    /// The receiver is the master of this epoch.
    Lead(Epoch),
    /// Tells the master of an earlier epoch that this epoch has begun.
    Deposed(Epoch),
}

/// The commit index: the length of the committed prefix of the log.
pub type Committed = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Heartbeat,
    /// Election timeout: the sentinel has not heard from the master for too long.
    #[doc(alias = "election timeout")]
    Silence,
    /// A write has timed out while waiting for slaves.
    Timeout(CallId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    Write(u16),
    /// Acquires a lock if it is free, like Redis's `SET` with `NX`. The value is 100 times the
    /// lock's number, plus the client's number.
    WriteFirst(u16),
    /// Reads this replica's local value.
    Read,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    Written,
    /// The value that was read; 0 before the first write.
    Value(u16),
    /// The lock is already taken.
    Refused,
    /// A redirect to this node, the master. Nothing was written.
    Moved(NodeId),
}

/// The persistent state of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Copy {
    /// The latest epoch that this node knows; 0 before its first start.
    pub epoch: Epoch,
    /// Whether this node is the master of `epoch`.
    pub leads: bool,
    /// The epoch of the master from which the log came.
    pub log_epoch: Epoch,
    pub log: Vec<u16>,
}

/// A replica and its sentinel.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica {
    copy: Copy,
    committed: Committed,
    /// The master that the sentinel hears. A master hears itself.
    master: Option<NodeId>,
    /// The votes that the sentinel has got, and its own.
    votes: BTreeMap<NodeId, Position>,
    /// What only a master has.
    lead: Lead,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Lead {
    /// The replica's position before it became the master.
    began: Position,
    /// The length that each slave has saved.
    saved: BTreeMap<NodeId, usize>,
    /// The open writes, by their place in the log.
    open: BTreeMap<usize, CallId>,
}

impl Protocol for Replica {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Copy, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut copy = ctx.disk().clone();
        if copy.epoch == 0 {
            copy = Copy { epoch: 1, leads: ctx.me == FIRST, log_epoch: 1, log: Vec::new() };
        } else if ctx.has(Bug::NoPersistence) {
            copy.log.clear();
        }
        let (votes, lead) = (BTreeMap::new(), Lead::default());
        let mut replica = Replica { copy, committed: 0, master: None, votes, lead };
        replica.save(ctx);
        if replica.copy.leads {
            replica.lead(ctx);
        } else {
            replica.wait(ctx);
        }
        replica
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Read) => ctx.reply(call, Ret::Value(self.value(ctx))),
            Call(call, Op::WriteFirst(value)) if self.copy.leads && self.is_locked(value) => {
                ctx.reply(call, Ret::Refused);
            }
            Call(call, Op::Write(value) | Op::WriteFirst(value)) if self.copy.leads => {
                self.write(call, value, ctx);
            }
            Call(call, Op::Write(_) | Op::WriteFirst(_)) => match self.master {
                Some(master) => ctx.reply(call, Ret::Moved(master)),
                None => ctx.fail(call),
            },
            Cancel(call) => self.lead.open.retain(|_, open| *open != call),
            Fired(Timer::Timeout(call)) => self.answer(|_, open| open == call, ctx),
            Fired(Timer::Heartbeat) => self.beat(ctx),
            Fired(Timer::Silence) => self.stand(ctx),
            Recv(from, msg) => self.receive(from, msg, ctx),
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("server")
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

    fn show_disk(disk: &Copy) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Replica {
    fn receive(&mut self, from: NodeId, msg: Msg, ctx: &mut Context<Self>) {
        match msg {
            Msg::Append(epoch, start, values, committed) if self.follows(from, epoch, ctx) => {
                if self.copy.log_epoch < epoch || self.copy.log.len() < start {
                    ctx.send(from, Msg::Fetch(epoch, self.position()));
                } else {
                    self.append(from, start, &values, committed, ctx);
                }
            }
            Msg::Sync(epoch, start, values, committed) if self.follows(from, epoch, ctx) => {
                if self.copy.log_epoch < epoch {
                    if self.copy.log.len() > start {
                        ctx.mark(DROPS, epoch);
                    }
                    if !ctx.has(Bug::KeepsTail) {
                        self.copy.log.truncate(start);
                    }
                    self.copy.log_epoch = epoch;
                }
                self.append(from, start, &values, committed, ctx);
            }
            Msg::Fetch(epoch, position) if self.copy.leads && epoch == self.copy.epoch => {
                let start = self.common(position);
                let values = self.copy.log[start..].to_vec();
                ctx.send(from, Msg::Sync(epoch, start, values, self.committed));
            }
            Msg::Saved(epoch, length) if self.copy.leads && epoch == self.copy.epoch => {
                let saved = self.lead.saved.entry(from).or_default();
                *saved = length.max(*saved);
                self.commit(ctx);
            }
            Msg::RequestVote(epoch) if self.votes_for(from, epoch, ctx) => {
                self.enter(epoch, ctx);
                ctx.send(from, Msg::Vote(epoch, self.position()));
            }
            Msg::Vote(epoch, position) if epoch == self.copy.epoch + 1 && self.stands() => {
                self.votes.insert(from, position);
                self.promote(ctx);
            }
            Msg::Lead(epoch) if epoch == self.copy.epoch && !self.copy.leads => self.lead(ctx),
            Msg::Deposed(epoch) if epoch > self.copy.epoch => self.enter(epoch, ctx),
            _ => {}
        }
    }

    /// Whether somebody has the lock that this value is for.
    fn is_locked(&self, value: u16) -> bool {
        self.copy.log.iter().any(|other| other / LOCK == value / LOCK)
    }

    fn position(&self) -> Position {
        (self.copy.log_epoch, self.copy.log.len())
    }

    /// The last value that is visible.
    fn value(&self, ctx: &Context<Self>) -> u16 {
        let sees_all = ctx.has(Bug::AfterCommit) && self.copy.leads;
        let visible = if sees_all { self.copy.log.len() } else { self.committed };
        self.copy.log[..visible].last().copied().unwrap_or(0)
    }

    fn save(&self, ctx: &mut Context<Self>) {
        recovery::persist(ctx, self.copy.clone());
    }

    /// Enters a later epoch. A master is demoted, and its open writes may be lost or not.
    fn enter(&mut self, epoch: Epoch, ctx: &mut Context<Self>) {
        if self.copy.leads {
            ctx.mark(DEMOTED, epoch);
            ctx.disarm(Timer::Heartbeat);
        }
        for call in std::mem::take(&mut self.lead).open.into_values() {
            ctx.disarm(Timer::Timeout(call));
            ctx.give_up(call);
        }
        (self.copy.epoch, self.copy.leads) = (epoch, false);
        if !ctx.has(ReplicaBug::ForgetsEpoch) {
            self.save(ctx);
        }
        self.wait(ctx);
    }
}

/// The sentinel.
impl Replica {
    /// Restarts the election timeout. Timeouts differ between nodes, so one sentinel campaigns
    /// first.
    fn wait(&mut self, ctx: &mut Context<Self>) {
        self.master = None;
        self.votes.clear();
        ctx.arm(Timer::Silence, ctx.config.silence + u32::from(ctx.me.0));
    }

    fn stands(&self) -> bool {
        !self.votes.is_empty()
    }

    /// Requests votes. The epoch begins only with a majority, so that an isolated node does not
    /// start one epoch after another.
    fn stand(&mut self, ctx: &mut Context<Self>) {
        self.wait(ctx);
        self.votes.insert(ctx.me, self.position());
        ctx.broadcast(ctx.others(), Msg::RequestVote(self.copy.epoch + 1));
        self.promote(ctx);
    }

    /// Whether the sentinel has timed out on the master and has not entered this epoch. If it is a
    /// candidate itself, the later epoch has priority, and within an epoch the lower node id.
    fn votes_for(&self, candidate: NodeId, epoch: Epoch, ctx: &Context<Self>) -> bool {
        let misses = self.master.is_none() || ctx.has(ReplicaBug::VotesAtOnce);
        let own = (self.copy.epoch + 1, Reverse(ctx.me));
        let goes_first = !self.stands() || (epoch, Reverse(candidate)) > own;
        misses && epoch > self.copy.epoch && goes_first
    }

    /// With enough votes, begins an epoch, and chooses the most advanced replica as its master.
    fn promote(&mut self, ctx: &mut Context<Self>) {
        if self.votes.len() <= ctx.nodes().len() / 2 && !ctx.has(Bug::OneVote) {
            return;
        }
        let advance = |(node, position): &(&NodeId, &Position)| {
            let priority = ctx.has(Bug::ByPriority).then_some(**node);
            (priority, **position, Reverse(**node))
        };
        let master = *self.votes.iter().max_by_key(advance).expect("it has votes").0;
        self.enter(self.copy.epoch + 1, ctx);
        if master == ctx.me {
            self.lead(ctx);
        } else {
            ctx.send(master, Msg::Lead(self.copy.epoch));
        }
    }

    /// Whether a message comes from the master of the latest epoch; if so, it counts as a
    /// heartbeat. The master of an earlier epoch learns that it is deposed, even if the election
    /// failed, because a replica that has voted never follows it again.
    fn follows(&mut self, master: NodeId, epoch: Epoch, ctx: &mut Context<Self>) -> bool {
        let oldest = if ctx.has(Bug::FollowsOn) { self.copy.log_epoch } else { self.copy.epoch };
        if epoch < oldest {
            ctx.mark(REFUSES, epoch);
            ctx.send(master, Msg::Deposed(self.copy.epoch));
            return false;
        }
        if epoch > self.copy.epoch {
            self.enter(epoch, ctx);
        }
        self.wait(ctx);
        self.master = Some(master);
        true
    }
}

/// The master and its slaves.
impl Replica {
    /// Becomes the master of this epoch, or is it again after a restart.
    fn lead(&mut self, ctx: &mut Context<Self>) {
        ctx.mark(LEADS, self.copy.epoch);
        self.master = Some(ctx.me);
        if !ctx.has(ReplicaBug::KeepsVotes) {
            // If `Lead` came late, this node is a candidate again, and its own vote has a position
            // that its writes will outdate.
            self.votes.clear();
        }
        self.lead.began = self.position();
        (self.copy.leads, self.copy.log_epoch) = (true, self.copy.epoch);
        self.save(ctx);
        ctx.disarm(Timer::Silence);
        if ctx.has(Bug::FollowsOn) {
            ctx.arm(Timer::Heartbeat, 2 * ctx.config.heartbeat);
        } else {
            self.beat(ctx);
        }
    }

    fn beat(&self, ctx: &mut Context<Self>) {
        let length = self.copy.log.len();
        let heartbeat = Msg::Append(self.copy.epoch, length, Vec::new(), self.committed);
        ctx.broadcast(ctx.others(), heartbeat);
        ctx.arm(Timer::Heartbeat, ctx.config.heartbeat);
    }

    fn write(&mut self, call: CallId, value: u16, ctx: &mut Context<Self>) {
        let start = self.copy.log.len();
        self.copy.log.push(value);
        self.lead.open.insert(start + 1, call);
        let append = Msg::Append(self.copy.epoch, start, vec![value], self.committed);
        recovery::persist_then(ctx, self.copy.clone(), |ctx| {
            if let Some(timeout) = ctx.config.timeout {
                ctx.arm(Timer::Timeout(call), timeout);
            }
            ctx.broadcast(ctx.others(), append);
        });
        self.commit(ctx);
    }

    /// How much of a slave's log this master has, too.
    fn common(&self, (epoch, length): Position) -> usize {
        let (former, began) = self.lead.began;
        match epoch {
            _ if epoch == self.copy.epoch => length,
            _ if epoch == former => length.min(began),
            _ => 0,
        }
    }

    /// Takes the values that are new, and tells the master until it has committed them.
    fn append(
        &mut self,
        master: NodeId,
        start: usize,
        values: &[u16],
        committed: Committed,
        ctx: &mut Context<Self>,
    ) {
        let known = self.copy.log.len().saturating_sub(start).min(values.len());
        self.copy.log.extend(&values[known..]);
        if self.copy != *ctx.disk() {
            self.save(ctx);
        }
        let learned =
            if ctx.has(ReplicaBug::NoIdleCommit) && values.is_empty() { 0 } else { committed };
        // A write that was committed for too few slaves may be gone.
        self.committed = self.committed.max(learned).min(self.copy.log.len());
        if committed < self.copy.log.len() {
            ctx.send(master, Msg::Saved(self.copy.log_epoch, self.copy.log.len()));
        }
    }

    /// Commits what enough slaves have, and answers its calls.
    fn commit(&mut self, ctx: &mut Context<Self>) {
        let slaves = ctx.nodes().len() - 1;
        let awaited = match ctx.config.mode {
            Mode::Async => 0,
            Mode::SemiSync => slaves.div_ceil(2),
            Mode::Sync => slaves,
        };
        let mut saved: Vec<usize> = self.lead.saved.values().copied().collect();
        saved.sort_by_key(|length| Reverse(*length));
        let copied = match awaited {
            0 => self.copy.log.len(),
            _ => saved.get(awaited - 1).copied().unwrap_or(0),
        };
        self.committed = self.committed.max(copied);
        self.answer(|length, _| length <= copied, ctx);
    }

    /// Acknowledges some of the open writes.
    fn answer(&mut self, which: impl Fn(usize, CallId) -> bool, ctx: &mut Context<Self>) {
        self.lead.open.retain(|length, call| {
            let ends = which(*length, *call);
            if ends {
                ctx.disarm(Timer::Timeout(*call));
                ctx.reply(*call, Ret::Written);
            }
            !ends
        });
    }
}
