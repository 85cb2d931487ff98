//! Barriers for lazy release consistency, with garbage collection of diffs.
//!
//! As in <cite>Keleher, Cox, Dwarkadas and Zwaenepoel, TreadMarks (USENIX 1994)</cite>, each node
//! that arrives at a barrier sends its write notices to node 0, which broadcasts all of them. If
//! the number of intervals exceeds a limit, each node then validates its pages. Once all nodes have
//! done so, no node will request an old diff again, and all diffs and write notices are discarded.
//!
//! Guarantees, over lossless links: after a barrier, each node sees all writes that precede the
//! barrier, and keeps a bounded number of intervals.
//!
//! Tolerates: reordering, delays, partitions, pauses. A partition must hold messages back, and not
//! drop them. A barrier can't be cancelled.

use serde::{Deserialize, Serialize};

use models_parts::vector_clock;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer};
use seedbed::scenario::{Node, Property};
use seedbed::{Shown, show};

use crate::release::{self, Op, RACE_FREE, Ret};

use super::words::write_notices;
use super::{Clock, Intervals, LazyRelease};

const MANAGER: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    BareBarrier,
    CollectsEarly,
    NeverCollects,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub memory: super::Config,
    /// The number of intervals above which a barrier collects garbage.
    pub intervals_max: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Memory(super::Msg),
    Arrive(Intervals),
    Depart(Intervals),
    /// All pages of the sender are valid.
    Valid,
    Collect,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WithBarriers {
    memory: LazyRelease,
    open: Option<CallId>,
    validates: bool,
    /// At the manager: the number of nodes that have reported, and their write notices.
    heard: usize,
    notices: Intervals,
}

const COLLECTS: Marker<u32> = Marker::new("diffs are collected");
const KEEPS: Marker<u32> = Marker::new("intervals are kept beyond a barrier");

const LAYER: Layer<WithBarriers, LazyRelease> =
    Layer { config: |it| &it.memory, disk: |it| it, timer: |_| None };

impl Protocol for WithBarriers {
    types!(Config = Config, Msg = Msg, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let (memory, _) = ctx.within(&LAYER, LazyRelease::boot);
        WithBarriers { memory, open: None, validates: false, heard: 0, notices: Intervals::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Acquire(lock)) => self.pass(Call(call, super::Op::Acquire(lock)), ctx),
            Call(call, Op::Release(lock)) => self.pass(Call(call, super::Op::Release(lock)), ctx),
            Call(call, Op::Read(var)) => self.pass(Call(call, super::Op::Read(var)), ctx),
            Call(call, Op::Write(var, it)) => self.pass(Call(call, super::Op::Write(var, it)), ctx),
            Cancel(call) => self.pass(Cancel(call), ctx),
            Recv(from, Msg::Memory(msg)) => self.pass(Recv(from, msg), ctx),
            Call(call, Op::Barrier) => {
                self.open = Some(call);
                self.within(ctx, |memory, ctx| memory.end_interval(ctx));
                let mut own = self.memory.intervals.clone();
                own.retain(|(writer, _), _| *writer == ctx.me && !ctx.has(Bug::BareBarrier));
                ctx.send(MANAGER, Msg::Arrive(own));
            }
            Recv(_, Msg::Arrive(notices)) => {
                self.notices.extend(notices);
                if self.hears_last(ctx) {
                    ctx.broadcast(ctx.nodes(), Msg::Depart(std::mem::take(&mut self.notices)));
                }
            }
            Recv(_, Msg::Depart(news)) => {
                self.validates =
                    news.len() > ctx.config.intervals_max && !ctx.has(Bug::NeverCollects);
                let mut clock = Clock::new();
                news.values().for_each(|it| vector_clock::merge(&mut clock, &it.clock));
                self.within(ctx, |memory, ctx| memory.learn(MANAGER, &clock, news, ctx));
                if !self.validates {
                    self.depart(ctx);
                }
            }
            Recv(_, Msg::Valid) if self.hears_last(ctx) => ctx.broadcast(ctx.nodes(), Msg::Collect),
            Recv(_, Msg::Collect) => {
                self.collect(ctx);
                self.depart(ctx);
            }
            Recv(_, Msg::Valid) | Fired(()) => {}
        }
        let mut pages = 0..self.memory.pages.len() as u8;
        if self.validates
            && self.within(ctx, |memory, ctx| pages.all(|id| memory.validate(id, ctx)))
        {
            self.validates = false;
            ctx.send(MANAGER, Msg::Valid);
            if ctx.has(Bug::CollectsEarly) {
                self.collect(ctx);
            }
        }
    }

    fn node_role(node: NodeId, config: &Config) -> Option<&'static str> {
        LazyRelease::node_role(node, &config.memory)
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        match msg {
            Msg::Memory(msg) => LazyRelease::show_msg(msg),
            Msg::Arrive(own) => show!(BarrierArrival { write_notices: write_notices(own) }),
            Msg::Depart(all) => show!(BarrierDeparture { write_notices: write_notices(all) }),
            Msg::Valid => show!(PagesValidated),
            Msg::Collect => show!(CollectGarbage),
        }
    }

    fn show_op(op: &Op) -> Shown {
        release::show_op(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        release::show_ret(ret)
    }

    fn show_state(state: &Self) -> Shown {
        LazyRelease::show_state(&state.memory)
            .optional("barrier_call", state.open)
            .field("is_validating_pages", &state.validates)
            .field("barrier_reports", &state.heard)
            .field("barrier_notices", &write_notices(&state.notices))
    }
}

impl WithBarriers {
    fn hears_last(&mut self, ctx: &Context<Self>) -> bool {
        self.heard = (self.heard + 1) % ctx.nodes().len();
        self.heard == 0
    }

    fn depart(&mut self, ctx: &mut Context<Self>) {
        ctx.mark(KEEPS, self.memory.intervals.len() as u32);
        self.open.take().into_iter().for_each(|call| ctx.reply(call, Ret::Done));
    }

    fn collect(&mut self, ctx: &mut Context<Self>) {
        ctx.mark(COLLECTS, self.memory.diffs.len() as u32);
        self.memory.diffs.clear();
        self.memory.intervals.clear();
    }

    fn pass(&mut self, input: Input<LazyRelease>, ctx: &mut Context<Self>) {
        self.within(ctx, |memory, ctx| memory.step(input, ctx));
    }

    fn within<T>(
        &mut self,
        ctx: &mut Context<Self>,
        step: impl FnOnce(&mut LazyRelease, &mut Context<LazyRelease>) -> T,
    ) -> T {
        let (result, effects) = ctx.within(&LAYER, |ctx| step(&mut self.memory, ctx));
        for effect in effects {
            match effect {
                Effect::Send(to, msg) => ctx.send(to, Msg::Memory(msg)),
                Effect::Reply(call, outcome) => ctx.put(Effect::Reply(call, outcome)),
                Effect::Mark(mark) => ctx.put(Effect::Mark(mark)),
                _ => unreachable!("the memory has no timers and no disk"),
            }
        }
        result
    }
}

const BOUNDED: &str = "few intervals are kept";

/// A barrier leaves a node few intervals, and a garbage collection leaves it no diffs.
fn keeps_little(
    (): &mut (),
    event: &Event<'_, WithBarriers>,
    node: Option<&Node<'_, WithBarriers>>,
) -> Result<(), String> {
    let (Event::Marked(_, mark), Some(node)) = (event, node) else { return Ok(()) };
    if mark.of(KEEPS) > Some(node.config.intervals_max as u32) {
        let (id, kept, limit) = (node.id, mark.value, node.config.intervals_max);
        return Err(format!(
            "{id} keeps {kept} intervals after a barrier, but the limit is {limit}"
        ));
    }
    if mark.of(COLLECTS).is_some() && !node.memory.diffs.is_empty() {
        let (id, kept) = (node.id, node.memory.diffs.len());
        return Err(format!("{id} keeps {kept} diffs after a garbage collection"));
    }
    Ok(())
}

fn base() -> Scenario<WithBarriers> {
    let config = Config { memory: super::Config::correct(), intervals_max: 0 };
    release::with_processes(Scenario::<WithBarriers>::with_config(config))
        .named("lazy-release/barriers")
        .small(|world| world.nodes(2).calls(8))
        .large(|world| world.nodes(4).clients(4).calls(24).partitions(2).pauses(2))
        .configure(|config, world| {
            (config.memory.vars, config.intervals_max) =
                (world.nodes as u8, world.calls as usize / 6 * 2);
        })
        .deployable()
}

pub fn scenarios() -> Vec<Scenario<WithBarriers>> {
    let barriers = base()
        .about("Barriers distribute all write notices, and garbage-collect the diffs.")
        .calls(4)
        .workload(release::phased)
        .large(|world| world.calls(12))
        .unaffected(["bridge", "ring"], "barriers decide what each read returns")
        .property(release::race_free())
        .monitor_nodes(BOUNDED, (), keeps_little)
        .covers([COLLECTS.name, super::ON_DEMAND.name]);
    let with_locks = barriers
        .variant("locks-and-barriers")
        .about("Write notices travel with grants and with barriers, which also collect garbage.")
        .calls(6)
        .large(|world| world.calls(18))
        .needs("an even number of clients, which share variables in pairs", |_, world| {
            world.clients.is_multiple_of(2)
        })
        .configure(|config, world| config.intervals_max = world.calls as usize / 4)
        .needs(models_parts::worlds::WHOLE_ROUND, |_, world| world.calls >= 4)
        .workload(release::in_rounds(6, release::locked_and_phased));
    vec![
        barriers.clone(),
        barriers
            .breaks(Bug::BareBarrier, RACE_FREE)
            .about("A barrier carries no write notices, so a later read is stale."),
        barriers
            .breaks(Bug::CollectsEarly, RACE_FREE)
            .about("A node discards its diffs before all other nodes have fetched them."),
        barriers
            .breaks(Bug::NeverCollects, BOUNDED)
            .about("Without garbage collection, diffs and write notices grow without bound."),
        base()
            .variant("racy-reads")
            .about("With racing reads, a release reaches only the nodes that acquire its lock.")
            .calls(12)
            .workload(release::in_rounds(4, release::racy))
            .property(Property::labelled("lazy-release", Kv, release::as_called, release::label))
            .gives_labelled(
                &["processor", "causal", "causal-convergence", "lazy-release"],
                Kv,
                release::as_called,
                Some(release::label),
            )
            .costs("Acquire", (3, 3), "3 messages (Keleher, Cox and Zwaenepoel)")
            .costs("Release", (0, 0), "no messages")
            .costs("Read", (6, 2), "2 messages for each writer whose diffs are missing")
            .costs("Write", (6, 2), "2 messages for each writer whose diffs are missing"),
        base()
            .variant("racy-writes")
            .about("With racing writes, the copies may diverge permanently.")
            .calls(12)
            .workload(release::in_rounds(4, release::wild))
            .property(Property::labelled("lazy-release", Kv, release::as_called, release::label))
            .gives_labelled(
                &["causal", "lazy-release"],
                Kv,
                release::as_called,
                Some(release::label),
            ),
        with_locks,
    ]
}
