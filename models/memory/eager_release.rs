//! Eager release consistency: a release blocks until the writes before it have reached every copy.
//!
//! This is the write-shared protocol of <cite>Carter, Bennett and Zwaenepoel, Implementation and
//! performance of Munin (SOSP 1991)</cite>, <https://doi.org/10.1145/121133.121159>. Every node has
//! a copy of every page, and one process. Reads and writes are local. The first write to a page
//! creates a [twin](models_parts::twin), and puts the page into the *delayed update queue*. A
//! release or a barrier flushes that queue: it sends the diffs to all copies, and waits for their
//! acknowledgements. Only then does the lock return to node 0, which manages the locks and the
//! barrier. If writes race, a diff may arrive for a word that is still in the queue. The node then
//! flushes the queue first, because the queued write would otherwise be lost, and its next write
//! waits for the acknowledgements.
//!
//! Guarantees: data-race-free programs see a sequentially consistent memory. Unlike in lazy release
//! consistency, a release also reaches the nodes that never acquire its lock. The price is that a
//! release waits for every node: during a partition, no release with changes returns, on either
//! side. The protocol runs over [reliable] links, so message loss, partitions, pauses and crashes
//! only delay it.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels. An operation goes on after a crash or a cancellation. Until it ends, a call of
//! the same operation takes over its result, and any other call fails. A barrier is not idempotent,
//! so a process can't recover from a barrier whose outcome is unknown.

mod words;

use serde::{Deserialize, Serialize};

use models_parts::reliable::{self, Reliable};
use models_parts::twin::{Diff, Twinned, WORDS};
use models_parts::worlds;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash};
use seedbed::scenario::{CALLS_RETURN, Client, Property};
use seedbed::{Shown, show};

use super::release::{self, Generation, Lock, Op, RACE_FREE, Ret};
use super::variables::Var;

const MANAGER: NodeId = NodeId(0);

/// The bugs that show even in data-race-free programs.
#[derive(Debug, PartialEq)]
pub enum Bug {
    NoAcks,
    WholePages,
    /// A release waits for acknowledgements only until a timeout.
    Hasty,
    BareBarrier,
}

/// The bugs that show only if writes race.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RaceBug {
    /// A diff overwrites a word that is still in the delayed update queue.
    OverwritesQueued,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// The number of variables, and of locks.
    pub vars: Var,
    /// The time after which an acknowledgement is overdue.
    pub timeout: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Update(Diff),
    Updated,
    Acquire(Lock),
    Grant(Lock, Generation),
    Release(Lock),
    Arrive,
    Depart,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Token {
    /// The grant that this node holds.
    held: Option<Generation>,
    /// At the manager: the number of grants, and a queue of the holder followed by the waiters.
    grants: Generation,
    queue: Vec<NodeId>,
}

/// A node, with its copy of every page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct EagerRelease {
    pages: Vec<Twinned>,
    /// The delayed update queue: the pages that were written since the last release.
    delayed: Vec<u8>,
    /// The number of outstanding acknowledgements.
    unacked: usize,
    open: Option<(CallId, Op)>,
    tokens: Vec<Token>,
    /// At the manager: the number of nodes that have arrived at the barrier.
    arrived: usize,
}

const MERGES: Marker<NodeId> = Marker::new("a diff is merged into a page that is being written");
const RACES: Marker<NodeId> = Marker::new("a diff arrives for a word that is in the queue");
const WAITS: Marker<Lock> = Marker::new("a process waits for a lock");

impl Protocol for EagerRelease {
    types!(Config = Config, Msg = Msg, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let pages = (0..ctx.config.vars.div_ceil(WORDS)).map(Twinned::new).collect();
        let tokens = vec![Token::default(); ctx.config.vars.into()];
        EagerRelease { pages, tokens, ..EagerRelease::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            // After a crash, a retry of the pending operation replaces the pending call.
            Call(call, op) if let Some(open) = &mut self.open => match open.1 == op {
                true => open.0 = call,
                false => ctx.fail(call),
            },
            Call(call, Op::Read(var)) => {
                ctx.reply(call, Ret::Value(self.pages[usize::from(var / WORDS)].read(var)))
            }
            // The diff of this write could overtake a diff that was flushed because of a race.
            Call(call, op @ Op::Write(..)) if self.unacked > 0 => self.open = Some((call, op)),
            Call(call, Op::Write(var, data)) => {
                let page = &mut self.pages[usize::from(var / WORDS)];
                self.delayed.extend((!page.is_dirty()).then_some(var / WORDS));
                page.write(var, data);
                ctx.reply(call, Ret::Done);
            }
            Call(call, op @ Op::Acquire(lock)) => match self.token(lock).held {
                Some(grant) => ctx.reply(call, Ret::Acquired(grant)),
                None => {
                    self.open = Some((call, op));
                    self.send(MANAGER, Msg::Acquire(lock), ctx);
                }
            },
            Call(call, op) => {
                self.open = Some((call, op));
                if op == Op::Barrier && ctx.has(Bug::BareBarrier) || !self.flush(ctx) {
                    self.flushed(ctx);
                } else if ctx.has(Bug::Hasty) {
                    ctx.arm((), ctx.config.timeout);
                }
            }
            Recv(from, Msg::Update(diff)) => {
                if diff.keys().any(|var| self.delayed.contains(&(var / WORDS))) {
                    ctx.mark(MERGES, from);
                }
                let races = self.pages.iter().any(|page| page.conflicts_with(&diff));
                // A node that sends whole pages does not know which words it has changed.
                if races && !ctx.has(RaceBug::OverwritesQueued) && !ctx.has(Bug::WholePages) {
                    ctx.mark(RACES, from);
                    self.flush(ctx);
                }
                self.pages.iter_mut().for_each(|page| page.apply(&diff));
                ctx.send(from, Msg::Updated);
            }
            Recv(_, Msg::Updated) if self.unacked != 1 || !self.waits_for_flush() => {
                self.unacked = self.unacked.saturating_sub(1)
            }
            Recv(_, Msg::Updated) | Fired(()) => self.flushed(ctx),
            Recv(from, Msg::Acquire(lock)) => {
                self.token(lock).queue.push(from);
                match self.token(lock).queue.len() {
                    1 => self.grant(lock, ctx),
                    _ => ctx.mark(WAITS, lock),
                }
            }
            Recv(_, Msg::Release(lock)) => {
                self.token(lock).queue.remove(0);
                self.grant(lock, ctx);
            }
            Recv(_, Msg::Grant(lock, grant)) => {
                self.token(lock).held = Some(grant);
                self.reply(Ret::Acquired(grant), ctx);
            }
            Recv(_, Msg::Arrive) => {
                self.arrived = (self.arrived + 1) % ctx.nodes().len();
                if self.arrived == 0 {
                    ctx.nodes().for_each(|node| self.send(node, Msg::Depart, ctx));
                }
            }
            Recv(_, Msg::Depart) => self.reply(Ret::Done, ctx),
            Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("processor")
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer((): &()) -> Shown {
        show!("acknowledgement timeout")
    }

    fn show_op(op: &Op) -> Shown {
        release::show_op(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        release::show_ret(ret)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl EagerRelease {
    /// Sends the delayed updates. Returns whether there are acknowledgements to wait for.
    fn flush(&mut self, ctx: &mut Context<Self>) -> bool {
        let mut diff = Diff::new();
        for page in self.delayed.drain(..) {
            diff.extend(self.pages[usize::from(page)].diff(ctx.has(Bug::WholePages)));
        }
        if !diff.is_empty() {
            ctx.broadcast(ctx.others(), Msg::Update(diff));
            self.unacked = if ctx.has(Bug::NoAcks) { 0 } else { ctx.others().count() };
        }
        self.unacked > 0
    }

    fn waits_for_flush(&self) -> bool {
        matches!(self.open, Some((_, Op::Write(..) | Op::Release(_) | Op::Barrier)))
    }

    /// Resumes the call that was waiting for acknowledgements.
    fn flushed(&mut self, ctx: &mut Context<Self>) {
        self.unacked = 0;
        ctx.disarm(());
        let open = self.open;
        match open {
            Some((_, Op::Release(lock))) if let Some(grant) = self.token(lock).held.take() => {
                self.reply(Ret::Released(grant), ctx);
                self.send(MANAGER, Msg::Release(lock), ctx);
            }
            Some((call, op @ Op::Write(..))) => {
                self.open = None;
                self.step(Call(call, op), ctx);
            }
            Some((_, Op::Barrier)) => self.send(MANAGER, Msg::Arrive, ctx),
            _ => self.reply(Ret::Done, ctx),
        }
    }

    fn grant(&mut self, lock: Lock, ctx: &mut Context<Self>) {
        let token = self.token(lock);
        if let Some(&next) = token.queue.first() {
            token.grants += 1;
            let grant = Msg::Grant(lock, token.grants);
            self.send(next, grant, ctx);
        }
    }

    /// Sends a message, or handles it directly if it is addressed to this node.
    fn send(&mut self, to: NodeId, msg: Msg, ctx: &mut Context<Self>) {
        if to == ctx.me { self.step(Recv(to, msg), ctx) } else { ctx.send(to, msg) }
    }

    fn reply(&mut self, ret: Ret, ctx: &mut Context<Self>) {
        self.open.take().into_iter().for_each(|(call, _)| ctx.reply(call, ret));
    }

    fn token(&mut self, lock: Lock) -> &mut Token {
        &mut self.tokens[usize::from(lock)]
    }
}

fn base() -> Scenario<Reliable<EagerRelease>> {
    release::with_processes(reliable::scenario::<EagerRelease>(Config::default()))
        .named("eager-release/munin")
        .small(|world| world.nodes(2).calls(6))
        .large(|world| world.nodes(4).clients(4).calls(24).partitions(2).pauses(2))
        .configure(|config, world| {
            (config.vars, config.timeout) = (world.nodes.max(2) as Var, worlds::timeout(world));
        })
        .deployable()
}

/// Node 1 writes under a lock, and the higher nodes read under it. The manager only holds a copy.
fn contended() -> Scenario<Reliable<EagerRelease>> {
    base()
        .variant("lossy")
        .about("A partition drops an update, and the release blocks until it is retransmitted.")
        .small(|world| worlds::cut(world).nodes(3).clients(3).calls(3).pause(1))
        .large(|world| worlds::rough(world).calls(12))
        .fifo()
        .workload(one_writer)
        .property(release::race_free())
        .covers([reliable::SENDS_AGAIN.name])
}

fn one_writer(client: &Client<'_, Reliable<EagerRelease>>) -> Option<(NodeId, Op)> {
    let access = if client.id == 1 { Op::Write(0, client.unique()) } else { Op::Read(0) };
    let op = match client.last {
        Some((op, Outcome::Unknown)) => *op,
        Some((Op::Acquire(_), _)) => access,
        Some((Op::Read(_) | Op::Write(..), _)) => Op::Release(0),
        _ => Op::Acquire(0),
    };
    (client.id > 0).then_some((client.node(), op))
}

/// The scenario `contended` for worlds in which no call may block: a client begins only a round
/// that it can finish.
fn lossy() -> Scenario<Reliable<EagerRelease>> {
    contended()
        .workload(|client| one_writer(client).filter(|_| worlds::can_finish_round(client, 3)))
        .assumes(CALLS_RETURN, &[NoCrash, NoCancel])
        .needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 3 || it.clients <= 2)
}

fn delayed() -> Scenario<Reliable<EagerRelease>> {
    lossy()
        .variant("delayed")
        .about("Delays vary and a partition drops an update, and the release still waits for it.")
        .delay(0..=1)
}

/// Ends a client's workload at a call with an unknown outcome, after which its program might race.
fn until_unknown(
    workload: impl Fn(&Client<'_, Reliable<EagerRelease>>) -> Option<(NodeId, Op)>,
) -> impl Fn(&Client<'_, Reliable<EagerRelease>>) -> Option<(NodeId, Op)> {
    move |client| workload(client).filter(|_| !matches!(client.last, Some((_, Outcome::Unknown))))
}

/// A scenario that a model with labels judges. It orders acquires and releases by their results.
fn labelled(variant: &str, model: &'static str) -> Scenario<Reliable<EagerRelease>> {
    base()
        .variant(variant)
        .property(Property::labelled(model, Kv, release::as_called, release::label))
        .needs("no crashes or cancels: its model needs the result of each release", |_, it| {
            it.faults.crashes + it.faults.cancels == 0
        })
}

fn racy_reads() -> Scenario<Reliable<EagerRelease>> {
    labelled("racy-reads", "release-sc")
        .about(
            "With racing reads, sequential consistency is lost, but a release reaches all nodes.",
        )
        .calls(8)
        .workload(release::in_rounds(4, release::racy))
        .gives_labelled(
            &["processor", "weak-ordering"],
            Kv,
            release::as_called,
            Some(release::label),
        )
        .costs("Acquire", (3, 3), "3 messages (Keleher, Cox and Zwaenepoel)")
        .costs("Release", (7, 2), "2 messages for each other copy, and 1 for the lock")
        .costs("Read", (0, 0), "local")
        .costs("Write", (0, 0), "local")
}

fn racy_writes() -> Scenario<Reliable<EagerRelease>> {
    labelled("racy-writes", "lazy-release")
        .about("With racing writes, the copies may diverge permanently.")
        .calls(12)
        .workload(release::in_rounds(4, release::wild))
        .gives_labelled(&["pram", "lazy-release"], Kv, release::as_called, Some(release::label))
}

/// Nodes 0 and 1 write one word under different locks, and node 2 reads it under the first lock.
fn two_locks() -> Scenario<Reliable<EagerRelease>> {
    labelled("two-locks", "lazy-release")
        .about("A write reaches the next holder of its lock, even if another write races with it.")
        .small(|world| world.nodes(3).clients(3).calls(3))
        .workload(|client| {
            let lock = Lock::from(client.id == 1);
            let access = if client.id < 2 { Op::Write(0, client.unique()) } else { Op::Read(0) };
            let round = [Op::Acquire(lock), access, Op::Release(lock)];
            let call = (client.node(), round[usize::from(client.number % 3)]);
            worlds::can_finish_round(client, 3).then_some(call)
        })
        .needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 3 || it.clients <= 2)
        .covers([RACES.name])
}

/// Each client writes a word before it acquires the lock, so its acquire waits with a queued write.
fn unlocked_writes() -> Scenario<Reliable<EagerRelease>> {
    labelled("unlocked-writes", "lazy-release")
        .about("A racing diff flushes the queue during an acquire, which still awaits its grant.")
        .calls(8)
        .large(|world| world.calls(12))
        .workload(|client| {
            let round =
                [Op::Write(0, client.unique()), Op::Acquire(0), Op::Read(0), Op::Release(0)];
            let call = (client.node(), round[usize::from(client.number % 4)]);
            worlds::can_finish_round(client, 4).then_some(call)
        })
        .needs(worlds::WHOLE_ROUND, |_, it| !(2..4).contains(&it.calls) || it.clients <= 1)
        .covers([RACES.name])
}

/// Unlike in `crashes`, no call may block: each client keeps enough calls to release its lock.
fn all_faults() -> Scenario<Reliable<EagerRelease>> {
    base()
        .variant("all-faults")
        .about("After a crash or a cancellation, a process repeats its call or tries another one.")
        .small(|world| world.calls(5).cancels(1))
        .large(|world| worlds::crashing(worlds::rough(world)).calls(17).cancels(2))
        .workload(recovering)
        .needs("`calls` of at least 3 + 2 (`crashes` + `cancels`), to finish a round", |_, it| {
            it.calls >= longest_round(it)
        })
        .property(release::race_free())
        .covers([WAITS.name])
}

/// A critical section takes three calls, and each unknown outcome at most two more.
fn longest_round(world: &Params) -> u32 {
    3 + 2 * (world.faults.crashes + world.faults.cancels)
}

/// A data-race-free workload that recovers from unknown outcomes. A client repeats such a call, but
/// it first tries to undo an acquire by a release, which fails while the acquire is pending.
fn recovering(client: &Client<'_, Reliable<EagerRelease>>) -> Option<(NodeId, Op)> {
    let can_finish = u32::from(client.number) + longest_round(client.params) <= client.params.calls;
    let writes = (client.id + client.number / 6).is_multiple_of(2);
    let op = match client.last {
        Some((Op::Acquire(lock), Outcome::Unknown)) => Op::Release(*lock),
        Some((Op::Release(lock), Outcome::Failed)) => Op::Acquire(*lock),
        Some((op, Outcome::Unknown)) => *op,
        Some((Op::Acquire(var), _)) if writes => Op::Write(*var, client.unique()),
        Some((Op::Acquire(var), _)) => Op::Read(*var),
        Some((Op::Read(var) | Op::Write(var, _), _)) => Op::Release(*var),
        Some((Op::Release(lock), _)) => can_finish.then_some(Op::Acquire(1 - lock))?,
        None => Op::Acquire(0),
        Some(_) => can_finish.then_some(Op::Acquire(0))?,
    };
    Some((client.node(), op))
}

pub fn scenarios() -> Vec<Scenario<Reliable<EagerRelease>>> {
    let munin = base()
        .about(
            "A release pushes diffs to all copies: race-free programs are sequentially consistent.",
        )
        .workload(until_unknown(release::in_rounds(3, release::locked)))
        .property(release::race_free())
        .covers([MERGES.name, WAITS.name])
        .assumes(CALLS_RETURN, &[NoCrash, NoCancel]);
    let barriers = munin
        .variant("barriers")
        .about("A barrier flushes the delayed update queue, as a release does.")
        .calls(4)
        .workload(until_unknown(|client| Some(release::phased(client))))
        .large(|world| world.calls(12))
        .unaffected(["bridge", "ring"], "barriers decide what each read returns")
        .covers([MERGES.name]);
    let munin = munin.needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 3 || it.clients <= 2);
    let paused = lossy()
        .variant("paused")
        .about("A node that holds a copy pauses, and the release waits for its acknowledgement.")
        .small(|world| world.partitions(0).delay(0..=1).pauses(1).pause(3))
        .covers([reliable::COMES_TWICE.name]);
    vec![
        munin.clone(),
        munin
            .breaks(Bug::NoAcks, RACE_FREE)
            .about("A release awaits no acknowledgements, so the lock overtakes the update."),
        munin
            .breaks(Bug::WholePages, RACE_FREE)
            .about("Updates carry whole pages, so false sharing overwrites another node's write."),
        barriers.clone(),
        barriers
            .breaks(Bug::BareBarrier, RACE_FREE)
            .about("A barrier does not flush the delayed update queue, so a later read is stale."),
        lossy(),
        lossy()
            .breaks(Bug::Hasty, RACE_FREE)
            .about("A release times out on a partitioned node, which later reads a stale value."),
        paused.clone(),
        paused
            .breaks(Bug::Hasty, RACE_FREE)
            .named("eager-release/hasty-paused")
            .about("A release times out on a paused node, which gets the lock before the update."),
        contended()
            .variant("crashes")
            .about("Nodes crash, and recover their pages, twins and locks from disk.")
            .small(|world| world.partitions(0).crashes(1))
            .large(worlds::crashing)
            .may_block()
            .covers([reliable::RECOVERS.name]),
        racy_reads(),
        racy_reads()
            .breaks(Bug::NoAcks, "release-sc")
            .named("eager-release/racy-no-acks")
            .about("A release returns before its updates have reached every node."),
        racy_writes(),
        racy_writes()
            .breaks(Bug::NoAcks, "lazy-release")
            .named("eager-release/misses-write")
            .about("Without acknowledgements, the next holder misses a write of the previous one."),
        two_locks(),
        two_locks()
            .breaks(RaceBug::OverwritesQueued, "lazy-release")
            .about("A racing diff overwrites a queued write, so the release sends nothing."),
        all_faults(),
        unlocked_writes(),
        delayed(),
    ]
}
