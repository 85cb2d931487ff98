//! A counter in distributed shared memory, which two threads on each of two machines increment
//! under a mutex.
//!
//! <cite>Kozyra, Mastering Concurrency in Go (2014), chapter 4</cite> illustrates this setup, and
//! claims that a mutex makes any data atomic
//! (<https://www.packtpub.com/application-development/mastering-concurrency-go>). A thread locks,
//! reads the counter, writes the incremented value, and unlocks. Other threads may run between any
//! two of these steps. Node 0 serves the mutex. Under release consistency, the mutex is the
//! memory's own lock.
//!
//! No update is lost over IVY, or under lazy or eager release consistency. Over PRAM, and over
//! copies that are never invalidated, the lock may reach the next holder before the last write
//! does. A mutex orders the threads, but the memory must also propagate their writes.
//!
//! Tolerates: delays, partitions, pauses. Links must be FIFO and lossless, also during a partition.

mod words;

use std::collections::{BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer};
use seedbed::{Shown, show};

use super::dsm::{self, Dsm};
use super::eager_release::{self, EagerRelease};
use super::lazy_release::{self, LazyRelease};
use super::pram::{self, Pram};
use super::release;
use super::variables::Data;

const SERVER: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    Unlocked,
}

/// The memory that holds the counter.
#[derive(Clone, Copy, Debug)]
pub enum Over {
    Ivy,
    Pram,
    Lazy,
    Eager,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub over: Over,
    ivy: dsm::Config,
    lazy: lazy_release::Config,
    eager: eager_release::Config,
}

/// The operations: `Raise` increments and returns the new count, and `Look` only reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Raise,
    Look,
}

/// What a thread does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    Lock,
    Read,
    Write(Data),
    Unlock(Option<Data>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Lock(CallId),
    Locked(CallId),
    Unlock,
    Ivy(dsm::Msg),
    Pram(pram::Update),
    Lazy(lazy_release::Msg),
    Eager(eager_release::Msg),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Memory {
    Ivy(Dsm),
    Pram(Pram),
    Lazy(LazyRelease),
    Eager(EagerRelease),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Machine {
    memory: Memory,
    /// The threads of a machine queue for the mutex, and only the first one asks for it.
    threads: Vec<(CallId, Op, Step)>,
    /// At the server: the holder, followed by the waiters.
    queue: VecDeque<(NodeId, CallId)>,
}

const fn layer<L: Protocol<Disk = ()>>(config: fn(&Config) -> &L::Config) -> Layer<Machine, L> {
    Layer { config, disk: |it| it, timer: |_| None }
}

const IVY: Layer<Machine, Dsm> = layer(|it| &it.ivy);
const PRAM: Layer<Machine, Pram> = layer(|_| &());
const LAZY: Layer<Machine, LazyRelease> = layer(|it| &it.lazy);
const EAGER: Layer<Machine, EagerRelease> = layer(|it| &it.eager);

const QUEUES: Marker<NodeId> = Marker::new("two threads of a machine want the mutex");

/// The threads whose step has ended, each with the value that it read.
type Ended = Vec<(CallId, Data)>;

impl Protocol for Machine {
    // A thread's timer lets it take its next step.
    types!(Config = Config, Msg = Msg, Timer = CallId, Op = Op, Ret = Option<Data>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let memory = match ctx.config.over {
            Over::Ivy => Memory::Ivy(ctx.within(&IVY, Dsm::boot).0),
            Over::Pram => Memory::Pram(ctx.within(&PRAM, Pram::boot).0),
            Over::Lazy => Memory::Lazy(ctx.within(&LAZY, LazyRelease::boot).0),
            Over::Eager => Memory::Eager(ctx.within(&EAGER, EagerRelease::boot).0),
        };
        Machine { memory, threads: Vec::new(), queue: VecDeque::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let mut ended = Ended::new();
        match input {
            Call(call, op) => {
                self.threads.push((call, op, Step::Lock));
                match self.threads.len() == 1 || ctx.has(Bug::Unlocked) {
                    true => ended = self.memory.call(call, Step::Lock, ctx),
                    false => ctx.mark(QUEUES, ctx.me),
                }
            }
            Fired(call) => {
                let (.., step) = self.threads[self.place(call)];
                ended = self.memory.call(call, step, ctx);
            }
            Recv(from, Msg::Lock(call)) => {
                self.queue.push_back((from, call));
                if self.queue.len() == 1 {
                    ctx.send(from, Msg::Locked(call));
                }
            }
            Recv(_, Msg::Unlock) => {
                self.queue.pop_front();
                if let Some(&(next, call)) = self.queue.front() {
                    ctx.send(next, Msg::Locked(call));
                }
            }
            Recv(_, Msg::Locked(call)) => ended.push((call, 0)),
            Recv(from, msg) => ended = self.memory.receive(from, msg, ctx),
            Cancel(_) => {}
        }
        ended.into_iter().for_each(|(call, read)| self.advance(call, read, ctx));
    }

    fn node_role(node: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(if node == SERVER { "server" } else { "machine" })
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(thread: &CallId) -> Shown {
        show!("scheduling timer" { thread })
    }

    fn show_op(op: &Op) -> Shown {
        words::op(op)
    }

    fn show_ret(count: &Option<Data>) -> Shown {
        words::ret(*count)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Machine {
    /// The program of a thread.
    fn advance(&mut self, call: CallId, read: Data, ctx: &mut Context<Self>) {
        let place = self.place(call);
        let (_, op, step) = &mut self.threads[place];
        *step = match (*step, op) {
            (Step::Lock, _) => Step::Read,
            (Step::Read, Op::Raise) => Step::Write(read + 1),
            (Step::Read, Op::Look) => Step::Unlock(None),
            (Step::Write(count), _) => Step::Unlock(Some(count)),
            (Step::Unlock(count), _) => {
                self.threads.remove(place);
                if let Some((next, _, Step::Lock)) = self.threads.first() {
                    ctx.arm(*next, 0..=1);
                }
                return ctx.reply(call, count);
            }
        };
        ctx.arm(call, 0..=1);
    }

    fn place(&self, call: CallId) -> usize {
        self.threads.iter().position(|it| it.0 == call).expect("only a thread takes steps")
    }
}

/// Passes an input to a memory, sends the memory's messages, and returns its responses.
macro_rules! run {
    ($ctx:ident, $layer:ident, $memory:ident, $input:expr, $wrap:path, $value:path) => {{
        let mut ended = Ended::new();
        for effect in $ctx.within(&$layer, |ctx| $memory.step($input, ctx)).1 {
            match effect {
                Effect::Send(to, msg) => $ctx.send(to, $wrap(msg)),
                Effect::Reply(call, Outcome::Ok($value(read))) => ended.push((call, read)),
                Effect::Reply(call, _) => ended.push((call, 0)),
                _ => {}
            }
        }
        ended
    }};
}

impl Memory {
    fn call(&mut self, call: CallId, step: Step, ctx: &mut Context<Machine>) -> Ended {
        let written = if let Step::Write(count) = step { Some(count) } else { None };
        match (self, step) {
            (_, Step::Lock | Step::Unlock(_)) if ctx.has(Bug::Unlocked) => vec![(call, 0)],
            (Memory::Lazy(it), _) => {
                let op = match step {
                    Step::Lock => lazy_release::Op::Acquire(0),
                    Step::Read => lazy_release::Op::Read(0),
                    Step::Write(count) => lazy_release::Op::Write(0, count),
                    Step::Unlock(_) => lazy_release::Op::Release(0),
                };
                run!(ctx, LAZY, it, Call(call, op), Msg::Lazy, release::Ret::Value)
            }
            (Memory::Eager(it), _) => {
                let op = match step {
                    Step::Lock => release::Op::Acquire(0),
                    Step::Read => release::Op::Read(0),
                    Step::Write(count) => release::Op::Write(0, count),
                    Step::Unlock(_) => release::Op::Release(0),
                };
                run!(ctx, EAGER, it, Call(call, op), Msg::Eager, release::Ret::Value)
            }
            (_, Step::Lock) => {
                ctx.send(SERVER, Msg::Lock(call));
                Ended::new()
            }
            (_, Step::Unlock(_)) => {
                ctx.send(SERVER, Msg::Unlock);
                vec![(call, 0)]
            }
            (Memory::Ivy(it), _) => {
                let op = written.map_or(dsm::Op::Read(0), |count| dsm::Op::Write(0, count));
                run!(ctx, IVY, it, Call(call, op), Msg::Ivy, dsm::Ret::Value)
            }
            (Memory::Pram(it), _) => {
                let op = written.map_or(pram::Op::Read(0), |count| pram::Op::Write(0, count));
                run!(ctx, PRAM, it, Call(call, op), Msg::Pram, pram::Ret::Value)
            }
        }
    }

    fn receive(&mut self, from: NodeId, msg: Msg, ctx: &mut Context<Machine>) -> Ended {
        match (self, msg) {
            (Memory::Ivy(it), Msg::Ivy(msg)) => {
                run!(ctx, IVY, it, Recv(from, msg), Msg::Ivy, dsm::Ret::Value)
            }
            (Memory::Pram(it), Msg::Pram(msg)) => {
                run!(ctx, PRAM, it, Recv(from, msg), Msg::Pram, pram::Ret::Value)
            }
            (Memory::Lazy(it), Msg::Lazy(msg)) => {
                run!(ctx, LAZY, it, Recv(from, msg), Msg::Lazy, release::Ret::Value)
            }
            (Memory::Eager(it), Msg::Eager(msg)) => {
                run!(ctx, EAGER, it, Recv(from, msg), Msg::Eager, release::Ret::Value)
            }
            _ => unreachable!("all machines have the same kind of memory"),
        }
    }
}

pub const ALL_COUNT: &str = "no update is lost";

/// A monitor's step: records that an increment has returned this count.
///
/// # Errors
/// If an earlier increment returned the same count, which is a lost update.
pub fn counts_once(counts: &mut BTreeSet<Data>, count: Data) -> Result<(), String> {
    counts
        .insert(count)
        .then_some(())
        .ok_or_else(|| format!("two increments have both returned the count {count}"))
}

/// The scenarios. All threads increment the counter, and one of them reads it first.
pub fn scenarios() -> Vec<Scenario<Machine>> {
    let config = Config {
        over: Over::Ivy,
        ivy: dsm::Config { pages: 1, ..dsm::Config::correct() },
        lazy: lazy_release::Config { vars: 1, ..lazy_release::Config::correct() },
        eager: eager_release::Config { vars: 1, timeout: 0 },
    };
    let ivy = Scenario::<Machine>::with_config(config)
        .named("shared-counter/over-ivy")
        .about("With a mutex and a coherent memory, no update is lost.")
        .servers(1)
        .fifo()
        .small(|world| world.clients(4).calls(2))
        .large(|world| world.calls(6).partitions(2).pauses(2))
        .workload(|client| {
            let op = if client.id == 1 && client.number % 2 == 0 { Op::Look } else { Op::Raise };
            let goes_on = client.id == 1 || u32::from(client.number) + 1 < client.params.calls;
            goes_on.then_some((client.node(), op))
        })
        .monitor(ALL_COUNT, BTreeSet::new(), |counts, event| match event {
            Event::Ended(_, Outcome::Ok(Some(count))) => counts_once(counts, *count),
            _ => Ok(()),
        })
        .covers([QUEUES.name])
        .deployable();
    let over = |name, over| ivy.variant(name).with(|config| config.over = over);
    vec![
        ivy.clone(),
        ivy.breaks(Bug::Unlocked, ALL_COUNT)
            .about("Without a mutex, two threads read the same count, and an update is lost."),
        over("over-lazy-release", Over::Lazy)
            .about("The lock grant carries the write notices of the previous holders."),
        over("over-eager-release", Over::Eager)
            .about("The writes reach every copy before the lock is released."),
        ivy.breaks(dsm::Bug::Raw, ALL_COUNT)
            .named("shared-counter/over-raw")
            .about("Without invalidation, the holder of the mutex reads a stale copy.")
            .shows_bug(
                "A mutex makes data atomic",
                "A mutex does not prevent lost updates if copies are not coherent.",
            ),
        over("over-pram", Over::Pram)
            .violates(ALL_COUNT)
            .about("The mutex reaches the next holder before the last write does.")
            .shows_bug(
                "A mutex makes data atomic",
                "A mutex does not prevent lost updates over PRAM.",
            ),
    ]
}
