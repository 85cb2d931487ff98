//! Home-based release consistency with a leased lock.
//!
//! A node that acquires the lock gets the page from its home, node 0, modifies its own copy, and
//! sends it back with the release, as in <cite>Zhou, Iftode and Li, Home-based lazy release
//! consistency (OSDI 1996)</cite>. Here the home also revokes the lock when a lease expires, so the
//! other nodes make progress while the holder is partitioned. The grant number is a fencing token:
//! the home rejects the page of any grant but the current one, and that release fails.
//!
//! Guarantees, under any timing, message loss, partitions, pauses and crashes: a holder sees what
//! the last successful release wrote. During a partition, every call returns at a node that can
//! reach the home. The page is a counter that each holder increments.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift.

mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::{recovery, worlds};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoDuplication, NoPartition, NoPause};
use seedbed::scenario::Property;
use seedbed::{Shown, holds};

use super::shared_counter::{ALL_COUNT, counts_once};
use super::variables::Data;

const HOME: NodeId = NodeId(0);

/// The number of a grant, from 1.
pub type Grant = u32;

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    ReturnsAtOnce,
    Unfenced,
    /// There is no lease, as in Zhou, Iftode and Li's protocol: a requester waits for the release.
    NoLease,
}

/// Mistakes in the handling of a lease. None of them loses an update.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum LeaseBug {
    /// A holder trusts its lease until its timer has fired. After a pause, it may therefore send a
    /// release long after the lease has expired, and only the fencing token protects the page.
    ReliesOnTimer,
    /// After a release, the home keeps the lock until the lease expires.
    KeepsLock,
    /// After a restart, the home does not start the lease timer again.
    ForgetsLease,
    /// The home grants the lock although another call holds it.
    GrantsHeldLock,
    /// A retransmitted acquire gets a new lease when its first lease has expired.
    GrantsAgain,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    pub lease: u32,
    /// The retransmission timeout. It is also the home's safety margin after a lease.
    pub timeout: u32,
}

/// The messages. Each is sent together with the id of its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Acquire,
    Granted(Grant, Data),
    Release(Grant, Data),
    Released(Data),
    Refused,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Lease,
    Resend,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Acquires the lock, or fails if it is held.
    Acquire,
    /// Writes this value to the page, and releases the lock.
    Release(Data),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ret {
    Page(Data),
    Released(Data),
}

/// The persistent state of the home.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Home {
    page: Data,
    grants: Grant,
    holder: Option<CallId>,
    /// For each node, the last grant that it released in time.
    released: Vec<Grant>,
    /// For each node, its last call that acquired the lock.
    served: Vec<Option<CallId>>,
}

/// A node's volatile state, which only processors use. The home keeps all its state on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeasedRelease {
    grant: Option<Grant>,
    open: Option<(CallId, Msg)>,
}

const TAKES_BACK: Marker<Grant> = Marker::new("the lock is taken from its holder");
const FENCES: Marker<Grant> = Marker::new("a late page is refused");

impl Protocol for LeasedRelease {
    types!(Config = Config, Msg = (CallId, Msg), Timer = Timer, Disk = Home, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if ctx.disk().holder.is_some() && !ctx.has(LeaseBug::ForgetsLease) {
            ctx.arm(Timer::Lease, ctx.config.lease + ctx.config.timeout);
        }
        LeasedRelease::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let waits = |call| ctx.has(Bug::NoLease) && ctx.disk().holder.is_some_and(|it| it != call);
        match input {
            Recv(_, (call, Msg::Acquire)) if waits(call) => {}
            Fired(_) if ctx.me == HOME && ctx.has(Bug::NoLease) => {}
            Recv(from, (call, msg)) if ctx.me == HOME => {
                let mut home = ctx.disk().clone();
                let answer = home.answer(from, call, msg, ctx);
                recovery::persist_then(ctx, home, |ctx| ctx.send(from, (call, answer)));
            }
            Fired(_) if ctx.me == HOME => {
                ctx.mark(TAKES_BACK, ctx.disk().grants);
                ctx.save(Home { holder: None, ..ctx.disk().clone() });
                ctx.sync();
            }
            Call(call, _) if self.open.is_some() => ctx.fail(call),
            Call(call, Op::Acquire) => {
                ctx.arm(Timer::Lease, ctx.config.lease);
                self.send((call, Msg::Acquire), ctx);
            }
            Call(call, Op::Release(page)) => {
                match self.grant.take().filter(|_| has_lease(ctx)) {
                    Some(grant) if ctx.has(Bug::ReturnsAtOnce) => {
                        ctx.send(HOME, (call, Msg::Release(grant, page)));
                        ctx.reply(call, Ret::Released(page));
                    }
                    Some(grant) => self.send((call, Msg::Release(grant, page)), ctx),
                    None => ctx.fail(call),
                }
                ctx.disarm(Timer::Lease);
            }
            Recv(_, (call, answer)) if self.open.take_if(|it| it.0 == call).is_some() => {
                ctx.disarm(Timer::Resend);
                match answer {
                    Msg::Granted(grant, page) => {
                        self.grant = Some(grant);
                        ctx.reply(call, Ret::Page(page));
                    }
                    Msg::Released(page) => ctx.reply(call, Ret::Released(page)),
                    _ => ctx.fail(call),
                }
            }
            Fired(Timer::Resend) if let Some(request) = self.open => self.send(request, ctx),
            _ => {}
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

    fn show_op(op: &Op) -> Shown {
        words::op(op)
    }

    fn show_ret(ret: &Ret) -> Shown {
        words::ret(ret)
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

/// Whether a holder believes that its lease has not expired.
fn has_lease(ctx: &mut Context<LeasedRelease>) -> bool {
    let left = ctx.left(&Timer::Lease);
    left.is_some_and(|units| ctx.has(LeaseBug::ReliesOnTimer) || units > 0)
}

impl LeasedRelease {
    fn send(&mut self, request: (CallId, Msg), ctx: &mut Context<Self>) {
        self.open = Some(request);
        ctx.send(HOME, request);
        ctx.arm(Timer::Resend, ctx.config.timeout);
    }
}

impl Home {
    fn answer(
        &mut self,
        from: NodeId,
        call: CallId,
        msg: Msg,
        ctx: &mut Context<LeasedRelease>,
    ) -> Msg {
        self.released.resize(ctx.nodes().len(), 0);
        self.served.resize(ctx.nodes().len(), None);
        let is_free = self.holder.is_none() || ctx.has(LeaseBug::GrantsHeldLock);
        // A node gets no two successive leases for the same call. Otherwise a node that can send
        // but not receive would get every lease.
        let is_new = self.served[from.index()] != Some(call) || ctx.has(LeaseBug::GrantsAgain);
        match msg {
            Msg::Acquire if is_free && is_new => {
                self.served[from.index()] = Some(call);
                (self.holder, self.grants) = (Some(call), self.grants + 1);
                ctx.arm(Timer::Lease, ctx.config.lease + ctx.config.timeout);
                Msg::Granted(self.grants, self.page)
            }
            Msg::Acquire if self.holder == Some(call) => Msg::Granted(self.grants, self.page),
            Msg::Release(grant, page) if grant <= self.released[from.index()] => {
                Msg::Released(page)
            }
            Msg::Release(grant, _) if grant < self.grants && !ctx.has(Bug::Unfenced) => {
                ctx.mark(FENCES, grant);
                Msg::Refused
            }
            Msg::Release(grant, page) => {
                self.page = page;
                self.released[from.index()] = grant;
                if !ctx.has(LeaseBug::KeepsLock) {
                    self.holder = None;
                    ctx.disarm(Timer::Lease);
                }
                Msg::Released(page)
            }
            _ => Msg::Refused,
        }
    }
}

const SEES: &str = "a holder sees the last release";
const FREE: &str = "the lock becomes free";
const SUCCEEDS: &str = "no call fails";
const EXCLUSIVE: &str = "a held lock is not granted";
const ONE_LEASE: &str = "a retransmission gets no new lease";

fn leased() -> Scenario<LeasedRelease> {
    Scenario::<LeasedRelease>::new()
        .named("lazy-release/leased")
        .about("A partitioned holder's lease expires: others make progress, and its release fails.")
        .servers(1)
        .stopwatches()
        .small(|world| worlds::cut(world).calls(2).pause(2))
        .large(|world| worlds::crashing(worlds::rough(world)).nodes(4).clients(3).calls(20))
        .configure(|config, world| {
            config.timeout = worlds::timeout(world);
            config.lease = if world.calls > 4 { 10 } else { 1 };
        })
        .needs("a lease that is longer than a round trip", |it, _| it.lease >= it.timeout)
        .needs("at most one client for each node but the home", |_, it| it.clients < it.nodes)
        .workload(|client| match client.last {
            Some((_, Outcome::Ok(Ret::Page(count)))) => (client.node(), Op::Release(count + 1)),
            _ => (client.node(), Op::Acquire),
        })
        .monitor(ALL_COUNT, Default::default(), |counts, event| match event {
            Event::Ended(_, Outcome::Ok(Ret::Released(count))) => counts_once(counts, *count),
            _ => Ok(()),
        })
        .covers([TAKES_BACK.name, FENCES.name])
        // In real time, less than one unit is always left of a lease of one unit.
        .when_deployed(|scenario| scenario.with(|config| config.lease = config.lease.max(10)))
        .deployable()
}

/// The page is an atomic register, which an acquire reads and a release writes. So a release that
/// fails has no effect.
fn sees_last_release() -> Property<LeasedRelease> {
    let as_access = |op: &Op, ret: Option<&Ret>| match (op, ret) {
        (Op::Release(page), _) => {
            Some((register::Op::Write(*page), ret.map(|_| register::Ret::Done)))
        }
        (Op::Acquire, Some(Ret::Page(page))) => {
            Some((register::Op::Read, Some(register::Ret::Value(*page))))
        }
        (Op::Acquire, _) => None,
    };
    match Property::linearizable(Register::default(), as_access) {
        Property::History(_, form, judge) => Property::History(SEES, form, judge),
        _ => unreachable!("linearizability is a property of histories"),
    }
}

fn all_faults() -> Scenario<LeasedRelease> {
    leased()
        .variant("leased-all-faults")
        .about("Whatever fails, a holder sees the last release, and the lock becomes free again.")
        .crashes(1)
        .large(|world| world.cancels(3).drift(1))
        .property(sees_last_release())
        .in_the_end(FREE, |system| {
            let holder = system.durable(HOME).holder;
            holder.is_none_or(|call| holds!(false, "on the disk of {HOME}, {call} holds the lock"))
        })
        .covers([TAKES_BACK.name])
}

/// A single client, in a world with at most one lost message. The client must not idle until its
/// lease expires: it is eager in the small world, and a simulated client idles only briefly.
fn uncontended() -> Scenario<LeasedRelease> {
    leased()
        .variant("uncontended")
        .assumes(SUCCEEDS, &[NoDuplication, NoPartition, NoPause, NoCrash, NoCancel])
        .about("Without contention, each call succeeds, even if it has to be retransmitted once.")
        .small(|world| worlds::timed(world).nodes(2).clients(1).calls(6).partitions(0).losses(1))
        .large(|_| {
            let world = worlds::timed(Params::default()).delay(0..=2);
            world.nodes(2).clients(1).calls(20).losses(1)
        })
        .configure(|config, _| config.lease = 3 * config.timeout)
        .schedule(|schedule| schedule.call_interval(0..=4))
        .adapt(|scenario| {
            let is_small = scenario.params.calls <= 6 || scenario.params.longest_delay() == 0;
            if is_small { scenario.eager() } else { scenario }
        })
        .monitor(SUCCEEDS, (), |(), event| match event {
            Event::Ended(call, Outcome::Failed) => Err(format!("{call} fails")),
            _ => Ok(()),
        })
        .unaffected(["loss", "reordering"], "a single client's calls all succeed")
        .covers([])
}

/// The monitor of [`EXCLUSIVE`]: a grant ends by a release or an expiry before the next one begins.
fn is_exclusive(held: &mut Option<Grant>, event: &Event<'_, LeasedRelease>) -> Result<(), String> {
    match event {
        Event::Sent(_, _, (_, Msg::Granted(grant, _))) => match held.replace(*grant) {
            Some(old) if old != *grant => {
                return Err(format!(
                    "the lock is granted with fencing token {grant}, but the lease of token {old} \
                     has neither been released nor expired"
                ));
            }
            _ => {}
        },
        Event::Sent(_, _, (_, Msg::Released(_))) => *held = None,
        Event::Marked(_, mark) if mark.of(TAKES_BACK).is_some() => *held = None,
        _ => {}
    }
    Ok(())
}

/// The last grant to a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LastGrant {
    call: CallId,
    fencing_token: Grant,
}

/// The monitor of [`ONE_LEASE`]: two successive grants to a node are for different calls.
fn grants_once(
    last: &mut BTreeMap<NodeId, LastGrant>,
    event: &Event<'_, LeasedRelease>,
) -> Result<(), String> {
    let Event::Sent(_, to, (call, Msg::Granted(grant, _))) = event else { return Ok(()) };
    match last.insert(*to, LastGrant { call: *call, fencing_token: *grant }) {
        Some(LastGrant { call: old_call, fencing_token: old })
            if old_call == *call && old != *grant =>
        {
            Err(format!("{call} gets two grants, with the fencing tokens {old} and {grant}"))
        }
        _ => Ok(()),
    }
}

/// Two or more clients compete for the lock. No node crashes, because the monitors follow the
/// home's answers, and a torn step can save a grant or a release without sending its answer.
fn contended() -> Scenario<LeasedRelease> {
    leased()
        .variant("leased-contended")
        .about("A holder keeps the lock for its lease, and a retransmission gets no second lease.")
        .calls(1)
        .large(|world| world.calls(10).crashes(0).torn(0).power_losses(0))
        .monitor(EXCLUSIVE, None, is_exclusive)
        .monitor(ONE_LEASE, BTreeMap::new(), grants_once)
        .covers([TAKES_BACK.name])
}

/// All clients call the same node. Each calls once, because a node has only one grant.
fn one_node() -> Scenario<LeasedRelease> {
    leased()
        .variant("leased-one-node")
        .about("A node fails a call while it serves another one, so both calls end.")
        .small(|world| world.calls(1).partitions(0))
        .large(|_| worlds::timed(Params::default()).nodes(4).clients(3))
        .workload(|client| (client.number == 0).then_some((NodeId(1), Op::Acquire)))
        .covers([])
}

pub fn scenarios() -> Vec<Scenario<LeasedRelease>> {
    let leased = leased();
    let paused = leased
        .variant("leased-paused")
        .about("A pause delays a release until its lease has expired, and the home rejects it.")
        .with_bug(LeaseBug::ReliesOnTimer)
        .small(|world| world.partitions(0).pauses(1));
    let lasting = worlds::lasting(leased.variant("lasting"), |reached, _| reached.contains(&HOME))
        .about("Under a permanent partition, the nodes that can reach the home make progress.")
        .covers([TAKES_BACK.name]);
    vec![
        leased.clone(),
        leased
            .breaks(Bug::ReturnsAtOnce, ALL_COUNT)
            .about("A release returns before the page reaches the home, and a partition loses it."),
        paused.clone(),
        paused
            .breaks(Bug::Unfenced, ALL_COUNT)
            .about("Without fencing, the home accepts the page of a former holder after a pause."),
        lasting.clone(),
        lasting
            .breaks(Bug::NoLease, worlds::SERVED)
            .about("Without a lease, a partitioned holder blocks all other nodes."),
        all_faults(),
        all_faults()
            .breaks(Bug::ReturnsAtOnce, SEES)
            .named("lazy-release/loses-release")
            .about("A release returns before the page reaches the home, so the next page is old."),
        all_faults()
            .breaks(LeaseBug::ForgetsLease, FREE)
            .about("The home restarts without its lease timer, so the lock is never free again."),
        uncontended(),
        uncontended()
            .breaks(LeaseBug::KeepsLock, SUCCEEDS)
            .about("A release does not free the lock, so the next acquire fails."),
        contended(),
        contended()
            .breaks(LeaseBug::GrantsHeldLock, EXCLUSIVE)
            .about("The home grants a lock that is held, so a holder loses it within its lease."),
        contended().breaks(LeaseBug::GrantsAgain, ONE_LEASE).about(
            "A node that misses its grant gets lease after lease, and keeps the others out.",
        ),
        one_node(),
    ]
}
