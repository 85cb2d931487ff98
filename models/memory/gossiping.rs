//! Gossiping replicas that serve every call locally: the protocol of [`causal`](super::causal) and
//! [`sessions`](super::sessions).
//!
//! A replica keeps a log of writes on disk, each with the vector clock of its causal predecessors.
//! It broadcasts each new write. If messages can be lost, the replicas also run anti-entropy: they
//! take turns to broadcast their vector clocks, and receive the writes that they lack (Ladin,
//! Liskov, Shrira and Ghemawat, TOCS 1992). Each response carries a session *token*, the vector
//! clock of the writes that the client has seen. A read with that token blocks until its replica
//! has applied all those writes.
//!
//! As a cache, a replica keeps a limited number of values, each for a limited time. It keeps the
//! metadata of a dropped write, so a read misses and never falls back to an older value.

pub(super) mod words;

use serde::{Deserialize, Serialize};

use models_parts::vector_clock::{self, Clock};
use models_parts::{recovery, worlds};
use seedbed::Shown;
use seedbed::prelude::*;
use seedbed::scenario::Client;

use super::variables::{self, Called, Data, Var};

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    NoWait,
    Rumors,
    ReadsAtOnce,
    ForgetsReads,
    OwnStamp,
    ComesBack,
}

/// The bugs that show only if the replicas are caches.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum CacheBug {
    /// A replica ignores its capacity.
    NeverEvicts,
    /// A replica ignores the time to live.
    NeverExpires,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Whether a write is applied only after all its causal predecessors. Otherwise it waits only
    /// for the earlier writes of its origin.
    pub is_causal: bool,
    /// Whether concurrent writes are resolved by last-writer-wins. Otherwise each replica keeps the
    /// write that arrived last.
    pub converges: bool,
    /// The length of one replica's turn to gossip. It is `None` if no message can be lost.
    pub turn: Option<u32>,
    /// The number of values that a replica keeps. `expiry` is their time to live.
    pub capacity: Option<usize>,
    pub expiry: Option<u32>,
}

/// A session token: the vector clock of a set of writes, and a Lamport time greater than theirs.
#[doc(alias = "session token")]
pub type Token = (Clock, u32);

/// An entry of a replica's log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Write {
    origin: NodeId,
    /// The number of earlier writes of the same origin.
    number: u32,
    after: Token,
    var: Var,
    /// The value, or `None` once it is evicted or has expired.
    data: Option<Data>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Writes(Vec<Write>),
    Has(Clock),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Gossip,
    /// The value at this index of the log expires.
    Expire(usize),
}

/// The operations. Each carries the client's last session token.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read(Var, Token),
    Write(Var, Data, Token),
}

/// A response: the value of a read unless it missed, and the new session token.
pub type Ret = (Option<Data>, Token);

/// A replica, with its log and its vector clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Replica {
    log: Vec<Write>,
    clock: Clock,
    /// The writes whose predecessors are missing. `waiting` holds the blocked calls.
    early: Vec<Write>,
    waiting: Vec<(CallId, Op)>,
}

pub const HOLDS_BACK: Marker<NodeId> = Marker::new("a write waits for an earlier one");
pub const WAITS: Marker<NodeId> = Marker::new("a call waits for its token");
pub const REPAIRS: Marker<NodeId> = Marker::new("gossip brings a write");
pub const EVICTS: Marker<Var> = Marker::new("a value is evicted");
pub const EXPIRES: Marker<Var> = Marker::new("a value expires");

impl Protocol for Replica {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Vec<Write>, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let mut replica = Replica::default();
        ctx.disk().clone().into_iter().for_each(|write| replica.apply(write, ctx));
        if let Some(turn) = ctx.config.turn.filter(|_| !ctx.has(Bug::Rumors)) {
            ctx.arm(Timer::Gossip, turn * (u32::from(ctx.me.0) + 1));
        }
        replica
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, op) => self.waiting.push((call, op)),
            Cancel(call) => self.waiting.retain(|(open, _)| *open != call),
            Recv(_, Msg::Writes(writes)) => self.take(writes, ctx),
            Recv(from, Msg::Has(clock)) => {
                let missing = self.log.iter().filter(|it| !it.is_in(&clock));
                let missing: Vec<_> = missing.cloned().collect();
                if !missing.is_empty() {
                    ctx.mark(REPAIRS, from);
                    ctx.send(from, Msg::Writes(missing));
                }
            }
            Fired(Timer::Gossip) => {
                ctx.broadcast(ctx.others(), Msg::Has(self.clock.clone()));
                ctx.arm(Timer::Gossip, ctx.config.turn.unwrap_or(1) * ctx.nodes().len() as u32);
            }
            Fired(Timer::Expire(place)) => {
                ctx.mark(EXPIRES, self.log[place].var);
                self.log[place].data = None;
                self.save(ctx);
            }
        }
        for (call, op) in std::mem::take(&mut self.waiting) {
            self.serve(call, op, ctx);
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Self::Timer) -> Shown {
        words::timer(timer)
    }

    fn show_op(op: &Op) -> Shown {
        words::show_op(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        words::show_ret(ret)
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Write {
    fn is_in(&self, clock: &Clock) -> bool {
        self.number < vector_clock::of(clock, self.origin)
    }
}

impl Replica {
    fn serve(&mut self, call: CallId, op: Op, ctx: &mut Context<Self>) {
        let (Op::Read(_, token) | Op::Write(.., token)) = &op;
        let must_wait = ctx.config.is_causal || matches!(op, Op::Read(..));
        if must_wait && !ctx.has(Bug::ReadsAtOnce) && !vector_clock::covers(&self.clock, &token.0) {
            ctx.mark(WAITS, ctx.me);
            return self.waiting.push((call, op));
        }
        let time = self.log.iter().map(|it| it.after.1 + 1).max().unwrap_or(0);
        let mut seen = (token.0.clone(), token.1.max(time));
        vector_clock::merge(&mut seen.0, &self.clock);
        match op {
            Op::Read(var, token) => {
                let data = self.read(var, ctx.config.converges, ctx.has(Bug::ComesBack));
                ctx.reply(call, (data, if ctx.has(Bug::ForgetsReads) { token } else { seen }));
            }
            Op::Write(var, data, _) => {
                let after =
                    if ctx.has(Bug::OwnStamp) { (self.clock.clone(), time) } else { seen.clone() };
                let number = vector_clock::tick(&mut seen.0, ctx.me) - 1;
                let write = Write { origin: ctx.me, number, after, var, data: Some(data) };
                self.apply(write.clone(), ctx);
                self.save(ctx);
                ctx.broadcast(ctx.others(), Msg::Writes(vec![write]));
                ctx.reply(call, (None, (seen.0, seen.1 + 1)));
            }
        }
    }

    /// The value of a variable. With the bug `forgets`, eviction drops a write's metadata, too.
    pub fn read(&self, var: Var, converges: bool, forgets: bool) -> Option<Data> {
        let writes = self.log.iter().filter(|it| it.var == var);
        let stamp = |it: &Write| converges.then_some((it.after.1, it.origin));
        let last = writes.max_by_key(|it| (forgets && it.data.is_some(), stamp(it)));
        last.map_or(Some(0), |write| write.data)
    }

    /// The number of values that are neither evicted nor expired.
    pub(super) fn cached_values(&self) -> usize {
        self.log.iter().filter(|write| write.data.is_some()).count()
    }

    /// The first write among the blocked calls.
    pub(super) fn blocked_write(&self) -> Option<&(CallId, Op)> {
        self.waiting.iter().find(|(_, op)| matches!(op, Op::Write(..)))
    }

    /// Applies each write as soon as the writes that it depends on are applied.
    fn take(&mut self, writes: Vec<Write>, ctx: &mut Context<Self>) {
        for write in writes {
            self.early.retain(|other| *other != write);
            self.early.push(write);
        }
        let is_causal = ctx.config.is_causal && !ctx.has(Bug::NoWait);
        let is_next = |it: &Write, clock: &Clock| {
            it.number == vector_clock::of(clock, it.origin)
                && (!is_causal || vector_clock::covers(clock, &it.after.0))
        };
        while let Some(place) = self.early.iter().position(|it| is_next(it, &self.clock)) {
            let write = self.early.remove(place);
            self.apply(write, ctx);
        }
        self.early.retain(|it| !it.is_in(&self.clock));
        self.early.iter().for_each(|it| ctx.mark(HOLDS_BACK, it.origin));
        self.save(ctx);
    }

    fn apply(&mut self, write: Write, ctx: &mut Context<Self>) {
        if let (Some(expiry), Some(_)) = (ctx.config.expiry, write.data)
            && !ctx.has(CacheBug::NeverExpires)
        {
            ctx.arm(Timer::Expire(self.log.len()), expiry);
        }
        vector_clock::tick(&mut self.clock, write.origin);
        self.log.push(write);
        let mut kept = self.log.iter_mut().enumerate().rev().filter(|(_, it)| it.data.is_some());
        if let Some((place, oldest)) = ctx.config.capacity.and_then(|most| kept.nth(most))
            && !ctx.has(CacheBug::NeverEvicts)
        {
            ctx.mark(EVICTS, oldest.var);
            ctx.disarm(Timer::Expire(place));
            oldest.data = None;
        }
    }

    fn save(&self, ctx: &mut Context<Self>) {
        if *ctx.disk() != self.log {
            ctx.save(self.log.clone());
            ctx.sync();
        }
    }
}

/// Converts a call to an operation for the consistency checkers. Cache misses are left out.
pub fn as_access(op: &Op, ret: Option<&Ret>) -> Option<Called> {
    match op {
        Op::Write(var, data, _) => Some(variables::write(*var, *data, ret.is_some())),
        Op::Read(var, _) => Some(variables::read(*var, Some(ret?.0?))),
    }
}

/// A client's next call. A client that roams between replicas passes its session token along.
pub fn call(client: &Client<'_, Replica>, (writes, var): (bool, Var), roams: bool) -> (NodeId, Op) {
    let token = match client.last {
        Some((_, Outcome::Ok((_, token)))) if roams => token.clone(),
        _ => Token::default(),
    };
    let op = if writes { Op::Write(var, client.unique(), token) } else { Op::Read(var, token) };
    // A roaming client moves after each of its first two calls, and then after every fourth.
    let moves = if roams { client.number.min(2) + client.number / 4 } else { 0 };
    (NodeId((u32::from(client.id + moves) % client.params.nodes) as u8), op)
}

/// The base scenario: gossiping replicas, with every kind of fault in the large configuration.
pub fn scenario(config: Config) -> Scenario<Replica> {
    Scenario::<Replica>::with_config(config)
        .small(|world| worlds::cut(world).partitions(0).pause(1))
        .large(|world| worlds::crashing(worlds::rough(world)).delay(0..=8))
        .large(|world| world.nodes(3).clients(3).calls(12))
        .configure(|config, world| {
            config.turn = worlds::loses(world).then(|| worlds::timeout(world))
        })
        .needs("a capacity of at least one value", |config, _| config.capacity != Some(0))
        .deployable()
}

/// The variant of a scenario in which the replicas are caches, with a capacity and an expiry.
pub fn cache(scenario: &Scenario<Replica>) -> Scenario<Replica> {
    let sized = |config: &mut Config, world: &Params| {
        config.capacity.get_or_insert(world.calls.div_ceil(4) as usize);
        config.expiry.get_or_insert(worlds::timeout(world));
    };
    scenario.variant("cache").configure(sized).covers([EVICTS.name, EXPIRES.name])
}
