//! Distributed shared memory (DSM) with leased ownership, which stays available when an owner
//! fails.
//!
//! This combines IVY's ownership with the write-through leases of <cite>Gray and Cheriton, Leases:
//! An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency (SOSP 1989)</cite>,
//! <https://doi.org/10.1145/74850.74870>. Node 0 is the page's *home*, and stores it on disk. The
//! home leases the page to one processor at a time. The owner reads its own copy, and a write
//! reaches the home before it is acknowledged. Requests are retransmitted until they are answered.
//! A waiting processor takes precedence over a renewal of the lease.
//!
//! Guarantees: the page is linearizable under message loss, partitions, pauses and crashes, if the
//! drift of timers is bounded. An owner measures its lease from the moment of its request, and
//! checks the remaining time in the step that relies on the lease. During a partition, every call
//! returns at a node that can reach the home. A processor sends one call at a time to the home. A
//! further call fails until the home has answered, even if the first call was cancelled. A call at
//! the home fails, too. Without faults, the page moves to no processor twice while a call waits.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift.

mod words;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

use models_parts::recovery;
use models_parts::sessions::SessionsOf;
use models_parts::worlds::{self, SERVED};
use seedbed::Shown;
use seedbed::judge::object::Register;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::scenario::CALLS_RETURN;

use super::abd::{Data, Op, Ret};
use super::variables::{NONE_FAILS, none_fails};

const HOME: NodeId = NodeId(0);
const PAGE: Register<Data> = Register { initial: 0 };

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    ReturnsFirst,
    ReliesOnTimer,
    KeepsPage,
    ForgetsOwner,
}

/// Further mistakes of the home.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum HomeBug {
    /// The home ignores a call instead of failing it.
    IgnoresCalls,
    /// The home queues only one request, and drops the others.
    QueuesOne,
    /// The home takes the page back as soon as its own timer says that the lease has ended.
    NoMargin,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// How long an owner may read its copy.
    pub lease: u32,
    /// The retransmission timeout. It is also the home's safety margin after a lease.
    pub timeout: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Ask(CallId, Op),
    /// The response, with the page if the home grants a new lease.
    Answer(CallId, Ret, Option<Data>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Lease,
    Resend,
}

/// A node: the home of the page, or a processor.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LeasedPage {
    Home(Home),
    Processor(Processor),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Home {
    owner: Option<NodeId>,
    queue: VecDeque<(NodeId, CallId, Op)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Processor {
    copy: Option<Data>,
    /// Whether the lease timer has not fired since the last call that was sent to the home.
    is_in_time: bool,
    open: Option<(CallId, Op)>,
}

const GOES_ON: Marker<NodeId> = Marker::new("the page is taken from its owner");
const READS_COPY: Marker<Data> = Marker::new("an owner reads its copy");

impl Protocol for LeasedPage {
    types!(
        Config = Config,
        Msg = Msg,
        Timer = Timer,
        Disk = Option<SessionsOf<Register<Data>>>,
        Op = Op,
        Ret = Ret,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if ctx.me != HOME {
            return LeasedPage::Processor(Processor::default());
        }
        let mut home = Home::default();
        // A lease from before the crash may still be valid.
        if ctx.disk().is_some() && !ctx.has(Bug::ForgetsOwner) {
            home.lend(HOME, ctx);
        }
        LeasedPage::Home(home)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            LeasedPage::Home(home) => home.step(input, ctx),
            LeasedPage::Processor(processor) => processor.step(input, ctx),
        }
    }

    fn node_role(node: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(if node == HOME { "home" } else { "processor" })
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Self::Timer) -> Shown {
        words::timer(timer)
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Home {
    fn step(&mut self, input: Input<LeasedPage>, ctx: &mut Context<LeasedPage>) {
        match input {
            Recv(from, Msg::Ask(call, op)) if self.owner.is_none_or(|owner| owner == from) => {
                let lends = ctx.has(Bug::KeepsPage) || self.queue.is_empty();
                self.serve((from, call, op), lends, ctx);
            }
            Recv(..) if ctx.has(HomeBug::QueuesOne) && !self.queue.is_empty() => {}
            Recv(from, Msg::Ask(call, op)) if self.queue.iter().all(|it| it.0 != from) => {
                self.queue.push_back((from, call, op));
            }
            Call(call, _) if !ctx.has(HomeBug::IgnoresCalls) => ctx.fail(call),
            Fired(_) => {
                if let (Some(owner), Some(next)) = (self.owner.take(), self.queue.pop_front()) {
                    ctx.mark(GOES_ON, owner);
                    self.serve(next, true, ctx);
                }
            }
            _ => {}
        }
    }

    fn lend(&mut self, to: NodeId, ctx: &mut Context<LeasedPage>) {
        self.owner = Some(to);
        let margin = if ctx.has(HomeBug::NoMargin) { 0 } else { ctx.config.timeout };
        ctx.arm(Timer::Lease, ctx.config.lease + margin);
    }

    fn serve(
        &mut self,
        (to, call, op): (NodeId, CallId, Op),
        lends: bool,
        ctx: &mut Context<LeasedPage>,
    ) {
        let mut page = ctx.disk().clone().unwrap_or(SessionsOf::<Register<Data>>::new(0));
        if op != Op::Read {
            page.apply(&PAGE, call, &op, false);
        }
        let data = *page.state();
        let ret = if op == Op::Read { Ret::Value(data) } else { Ret::Done };
        recovery::persist_then(ctx, Some(page), |ctx| {
            if lends {
                self.lend(to, ctx);
            }
            ctx.send(to, Msg::Answer(call, ret, lends.then_some(data)));
        });
    }
}

impl Processor {
    fn step(&mut self, input: Input<LeasedPage>, ctx: &mut Context<LeasedPage>) {
        match input {
            Call(call, _) if self.open.is_some() => ctx.fail(call),
            Call(call, Op::Read) if let Some(data) = self.valid(ctx) => {
                ctx.mark(READS_COPY, data);
                ctx.reply(call, Ret::Value(data));
            }
            Call(call, Op::Write(data))
                if ctx.has(Bug::ReturnsFirst) && self.valid(ctx).is_some() =>
            {
                self.copy = Some(data);
                ctx.send(HOME, Msg::Ask(call, Op::Write(data)));
                ctx.reply(call, Ret::Done);
            }
            Call(call, op) => {
                *self = Processor { copy: None, is_in_time: true, open: Some((call, op)) };
                ctx.arm(Timer::Lease, ctx.config.lease);
                self.ask(ctx);
            }
            Recv(_, Msg::Answer(call, ret, page))
                if self.open.take_if(|it| it.0 == call).is_some() =>
            {
                self.copy = page.filter(|_| self.is_in_time);
                ctx.disarm(Timer::Resend);
                ctx.reply(call, ret);
            }
            Fired(Timer::Resend) => self.ask(ctx),
            Fired(Timer::Lease) => (self.copy, self.is_in_time) = (None, false),
            _ => {}
        }
    }

    /// The copy, if its lease is still valid. After a pause, the timer may be overdue.
    fn valid(&self, ctx: &mut Context<LeasedPage>) -> Option<Data> {
        self.copy.filter(|_| ctx.has(Bug::ReliesOnTimer) || ctx.left(&Timer::Lease) > Some(0))
    }

    fn ask(&self, ctx: &mut Context<LeasedPage>) {
        if let Some((call, op)) = &self.open {
            ctx.send(HOME, Msg::Ask(*call, *op));
            ctx.arm(Timer::Resend, ctx.config.timeout);
        }
    }
}

/// The base scenario. One client writes, and the others read.
fn base() -> Scenario<LeasedPage> {
    Scenario::<LeasedPage>::new()
        .named("dsm/leased")
        .about("A partitioned owner's lease expires, and the other nodes see all its writes.")
        .servers(1)
        .stopwatches()
        .small(|world| worlds::cut(world).calls(2).pause(2))
        .large(|world| worlds::crashing(worlds::rough(world)).calls(24))
        .configure(|config, world| {
            config.timeout = worlds::timeout(world) + world.drift;
            config.lease = if world.calls > 4 { 20 } else { 1 };
        })
        .needs("a lease that is longer than a round trip", |it, world| {
            it.lease >= worlds::timeout(world)
        })
        .workload(|it| (it.node(), if it.id == 0 { Op::Write(it.unique()) } else { Op::Read }))
        .linearizable(PAGE)
        .covers([GOES_ON.name, READS_COPY.name])
        // In real time, less than one unit is always left of a lease of one unit.
        .when_deployed(|scenario| scenario.with(|config| config.lease = config.lease.max(20)))
        .deployable()
}

/// Every client writes and reads, two clients share a processor, and one call goes to the home.
/// The fifth client reads at the last processor, whose copy may be from before a write.
fn all_faults() -> Scenario<LeasedPage> {
    base()
        .variant("leased-all-faults")
        .about("All processors write and read under all faults together, with timers that drift.")
        .small(|world| world.clients(5).calls(1).partitions(0))
        .large(|world| world.nodes(4).clients(4).calls(12).cancels(2).drift(1))
        .workload(|client| {
            let writes = (client.id + client.number).is_multiple_of(3);
            let op = if writes { Op::Write(client.unique()) } else { Op::Read };
            match (client.id, client.number) {
                (3, 0) => (HOME, op),
                (4, _) => (NodeId(client.params.nodes as u8 - 1), op),
                _ => (client.node(), op),
            }
        })
        .calls_return()
        .covers([GOES_ON.name])
}

const BOUNDED_WAITING: &str = "bounded waiting";

/// The state of the monitor of [`BOUNDED_WAITING`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Turns {
    last_owner: Option<NodeId>,
    /// For each pending call, the processors to which the page has moved since the call began.
    owners_since: BTreeMap<CallId, BTreeSet<NodeId>>,
}

impl Turns {
    /// While a call is pending, the page moves to each processor at most once. This holds only
    /// without faults, because the home can't queue a request that it does not receive.
    fn are_fair(&mut self, event: &Event<'_, LeasedPage>) -> Result<(), String> {
        match event {
            Event::Called(call, ..) => drop(self.owners_since.insert(*call, BTreeSet::new())),
            Event::Ended(call, _) => drop(self.owners_since.remove(call)),
            Event::Sent(_, to, Msg::Answer(_, _, Some(_))) if self.last_owner != Some(*to) => {
                self.last_owner = Some(*to);
                for (call, owners) in &mut self.owners_since {
                    if !owners.insert(*to) {
                        return Err(format!("{to} gets the page twice while {call} waits"));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// Three or more processors compete for the page, without faults. To keep the search small, each
/// client makes one write fewer than the previous client, but at least one.
fn contended() -> Scenario<LeasedPage> {
    worlds::linearizable_only_with_reads(base(), |_| false)
        .variant("leased-contended")
        .about("The home serves waiting processors in turn, so none of them starves.")
        .small(|world| world.nodes(4).clients(3).partitions(0))
        .large(|_| worlds::timed(Params::default()).delay(0..=2).nodes(5).clients(4).calls(10))
        .configure(|config, _| config.lease = config.timeout)
        .workload(|client| {
            let is_left = u32::from(client.id + client.number) < client.params.calls;
            (is_left || client.number == 0).then(|| (client.node(), Op::Write(client.unique())))
        })
        .monitor(BOUNDED_WAITING, Turns::default(), Turns::are_fair)
        .assumes(BOUNDED_WAITING, &[NoLoss, NoPartition, NoPause, NoCrash])
        .covers([GOES_ON.name])
}

/// The scenarios in which delays vary or timers drift. Their leases last at least one timeout.
fn inexact(leased: &Scenario<LeasedPage>) -> Vec<Scenario<LeasedPage>> {
    let leased = leased.clone().configure(|it, _| it.lease = it.lease.max(it.timeout));
    let delayed = leased
        .variant("delayed")
        .about("Delays vary, and a partitioned owner's lease still expires before the next begins.")
        .small(|world| world.delay(0..=1).pause(3));
    let paused = delayed
        .variant("delayed-paused")
        .about("Delays vary, and an owner that pauses beyond its lease reads no stale copy.")
        .small(|world| world.partitions(0).pauses(1));
    let drift = leased
        .variant("leased-drift")
        .about("Timers drift, and the home's margin outlasts the owner's lease.")
        .small(|world| world.partitions(0).drift(1))
        .large(|_| Params::default().calls(24).delay(0..=1).drift(4));
    let no_margin = drift.breaks(HomeBug::NoMargin, "linearizable").about(
        "The home leaves no margin for drift, so an owner with a slow timer reads old data.",
    );
    vec![delayed, paused, drift, no_margin]
}

/// The scenarios.
pub fn scenarios() -> Vec<Scenario<LeasedPage>> {
    let leased = base()
        .monitor(NONE_FAILS, (), none_fails)
        .assumes(NONE_FAILS, &[NoCancel])
        .needs("at most one client for each node but the home", |_, it| it.clients < it.nodes);
    let paused = leased
        .variant("leased-paused")
        .about("An owner pauses beyond its lease, and detects the expiry before it reads.")
        .small(|world| world.partitions(0).pauses(1))
        .large(|world| world.partitions(0).pauses(8));
    let crashes = leased
        .variant("leased-crashes")
        .about("The home recovers the page after a crash, and waits for the last lease to expire.")
        .small(|world| world.partitions(0).crashes(1))
        .large(|world| world.partitions(0).pauses(0).crashes(8));
    let lasting = worlds::lasting(leased.variant("lasting"), |reached, _| reached.contains(&HOME))
        .about("Under a permanent partition, the nodes that can reach the home make progress.")
        .calls(1)
        .covers([GOES_ON.name]);
    let mut scenarios = vec![
        leased.clone().gives(&["linearizable"], PAGE, |op, ret| Some((*op, ret.copied()))).costs(
            "Write",
            (2, 2),
            "1 round trip for the owner; other nodes wait for its lease to expire",
        ),
        leased
            .breaks(Bug::ReturnsFirst, "linearizable")
            .about("A write returns before it reaches the home, and a partition loses it."),
        paused.clone(),
        paused
            .breaks(Bug::ReliesOnTimer, "linearizable")
            .about("After a pause, an owner reads its stale copy before the lease timer fires."),
        crashes.clone(),
        crashes
            .breaks(Bug::ForgetsOwner, "linearizable")
            .about("After a restart, the home leases the page while an old lease is still valid."),
        lasting.clone(),
        lasting
            .breaks(Bug::KeepsPage, SERVED)
            .about("An owner that can send but not receive renews its lease and starves the rest."),
        all_faults(),
        all_faults()
            .breaks(HomeBug::IgnoresCalls, CALLS_RETURN)
            .about("The home ignores a call instead of failing it, so the call never returns."),
        contended(),
        contended()
            .breaks(HomeBug::QueuesOne, BOUNDED_WAITING)
            .about("The home queues only one request, so two processors can starve a third."),
    ];
    scenarios.extend(inexact(&leased));
    scenarios
}
