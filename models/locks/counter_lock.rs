//! A lock that consists of a counter and a timestamp in a shared store.
//!
//! The naive algorithm has four steps. To acquire the lock, a node increments the counter and
//! writes the current time as the lock's version. A node waits if it finds the lock taken, with a
//! version earlier than its own time. The holder decrements the counter to release the lock. A node
//! that times out tries again. Taken literally, this algorithm fails in four ways: see [`Bug`].
//!
//! In the corrected algorithm the store tests and increments atomically, deduplicates retransmitted
//! requests, and grants the lock as a lease with a fencing token. Guarantees, under message loss,
//! crashes and clock skew: mutual exclusion holds, and every call returns. If clients pause, two
//! may be in the critical section, but the store rejects the earlier holder's write. A call
//! returns whether the store has accepted its write, even if the response to that write was lost.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps,
//! cancels, skew, drift, jumps. Only clients may crash or pause. Mutual exclusion also needs exact
//! timers, bounded delays and no pauses; the fencing tokens need none of them.

mod words;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::worlds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::scenario::{CALLS_RETURN, Node};
use seedbed::{Shown, holds, show};

use super::{
    EXPECTED, GRANTS, NEWEST, USES, network_faults, only_newest_used, scripted, wall_clock_faults,
};

const STORE: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A client reads the counter and writes it in separate steps.
    TwoSteps,
    /// A request whose timestamp is earlier than the lock's version does not wait.
    TrustsClocks,
    /// The lock has no lease: only its holder decrements the counter.
    NoLease,
    /// A retransmitted request increments the counter again.
    CountsAgain,
    /// The store does not check fencing tokens.
    Unfenced,
}

/// Bugs of the store's handling of a write, which the uncorrected algorithm does not have.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum WriteBug {
    /// The store does not deduplicate writes, so it may refuse the copy of one that it accepted.
    RefusesCopy,
    /// The store demands a token that is newer than its own, and so refuses every write.
    RefusesHolder,
    /// A write does not decrement the counter, so the lock stays taken until its lease expires.
    KeepsLock,
}

/// The messages. Each is sent as a pair `(call, message)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// Test-and-set: acquires the lock with this timestamp, if it is available.
    Take(u32),
    /// Asks whether the lock is available at this timestamp, without acquiring it.
    Look(u32),
    Free(u32),
    /// Acquires the lock unconditionally.
    Set(u32),
    Granted(u64),
    /// Writes with this fencing token, and releases the lock.
    Write(u64),
    Done(bool),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Again,
    Work(u64),
    Lease,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct CounterLock {
    counter: u32,
    version: u32,
    token: u64,
    /// The last call that got the lock.
    holder: Option<CallId>,
    /// The tokens of the accepted writes.
    written: BTreeSet<u64>,
    /// At a client: the pending call, and the request that it retransmits.
    open: Option<(CallId, Option<Msg>)>,
}

const WAITS: Marker<NodeId> = Marker::new("finds it taken");
const ENDS: Marker<u64> = Marker::new("a lease ends");
const ACCEPTS: Marker<CallId> = Marker::new("a write is accepted");
const REFUSES: Marker<u64> = Marker::new("an old token is refused");

impl Protocol for CounterLock {
    // The configuration is the retransmission timeout. A call acquires, works for one time unit,
    // writes and releases. It returns whether the store has accepted the write.
    types!(Config = u32, Msg = (CallId, Msg), Timer = Timer, Ret = bool);

    fn boot(_: &mut Context<Self>) -> Self {
        CounterLock::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (input, self.open) {
            (Recv(from, (call, msg)), _) if ctx.me == STORE => {
                self.answer(call, msg, ctx).into_iter().for_each(|it| ctx.send(from, (call, it)));
            }
            (Fired(Timer::Lease), _) => {
                ctx.mark(ENDS, self.token);
                self.counter = 0;
            }
            (Call(call, ()), None) => self.acquire(call, ctx),
            (Call(call, ()), Some(_)) => ctx.fail(call),
            (Fired(Timer::Again), Some((call, Some(Msg::Look(_))))) => self.acquire(call, ctx),
            (Fired(Timer::Again), Some((call, Some(request)))) => self.ask(call, request, ctx),
            (Fired(Timer::Work(token)), Some((call, _))) => self.ask(call, Msg::Write(token), ctx),
            (Recv(_, (of, answer)), Some((call, Some(request)))) if of == call => {
                match (request, answer) {
                    (Msg::Look(_), Msg::Free(time)) => self.ask(call, Msg::Set(time), ctx),
                    (Msg::Take(_) | Msg::Set(_), Msg::Granted(token)) => {
                        self.open = Some((call, None));
                        ctx.disarm(Timer::Again);
                        ctx.arm(Timer::Work(token), 1);
                    }
                    (Msg::Write(_), Msg::Done(is_written)) => {
                        self.open = None;
                        ctx.disarm(Timer::Again);
                        ctx.reply(call, is_written);
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &u32) -> Option<&'static str> {
        Some(if node == STORE { "store" } else { "client" })
    }

    fn show_msg((call, msg): &(CallId, Msg)) -> Shown {
        words::message(msg).field("call", call)
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Again => show!("retransmission timer"),
            Timer::Work(token) => show!("work timer" { token }),
            Timer::Lease => show!("lease timer"),
        }
    }

    fn show_op((): &()) -> Shown {
        show!(WriteUnderLock)
    }

    fn show_ret(is_written: &bool) -> Shown {
        show!(Result { is_written })
    }

    fn show_state(node: &Self) -> Shown {
        words::state(node)
    }
}

impl CounterLock {
    fn acquire(&mut self, call: CallId, ctx: &mut Context<Self>) {
        let time = if ctx.has(Bug::TrustsClocks) { ctx.now() } else { 0 };
        self.ask(call, if ctx.has(Bug::TwoSteps) { Msg::Look(time) } else { Msg::Take(time) }, ctx);
    }

    fn ask(&mut self, call: CallId, request: Msg, ctx: &mut Context<Self>) {
        self.open = Some((call, Some(request)));
        ctx.send(STORE, (call, request));
        ctx.arm(Timer::Again, *ctx.config);
    }

    fn answer(&mut self, call: CallId, request: Msg, ctx: &mut Context<Self>) -> Option<Msg> {
        let holds = self.counter > 0 && self.holder == Some(call);
        match request {
            Msg::Take(_) | Msg::Set(_) if holds => {
                self.counter += u32::from(ctx.has(Bug::CountsAgain));
            }
            Msg::Take(time) | Msg::Look(time) if self.counter > 0 && time >= self.version => {
                ctx.mark(WAITS, ctx.me);
                return None;
            }
            Msg::Look(time) => return Some(Msg::Free(time)),
            Msg::Take(time) | Msg::Set(time) => {
                (self.counter, self.token) = (self.counter + 1, self.token + 1);
                (self.holder, self.version) = (Some(call), time);
                ctx.mark(GRANTS, self.token);
            }
            Msg::Write(token) => return Some(Msg::Done(self.write(call, token, ctx))),
            Msg::Free(_) | Msg::Granted(_) | Msg::Done(_) => return None,
        }
        if !ctx.has(Bug::NoLease) {
            ctx.arm(Timer::Lease, *ctx.config + 1);
        }
        Some(Msg::Granted(self.token))
    }

    /// Handles a write, and returns whether it or an earlier copy is accepted.
    fn write(&mut self, call: CallId, token: u64, ctx: &mut Context<Self>) -> bool {
        if self.written.contains(&token) && !ctx.has(WriteBug::RefusesCopy) {
            return true;
        }
        if token < self.token && !ctx.has(Bug::Unfenced) || ctx.has(WriteBug::RefusesHolder) {
            ctx.mark(REFUSES, token);
            return false;
        }
        ctx.mark(USES, token);
        ctx.mark(ACCEPTS, call);
        self.written.insert(token);
        // The lease may have expired already.
        if self.counter > 0 && !ctx.has(WriteBug::KeepsLock) {
            self.counter -= 1;
        }
        true
    }

    fn is_inside(&self) -> bool {
        matches!(self.open, Some((_, None)))
    }
}

const ONE: &str = "one inside";
const COUNTS: &str = "the counter is 0 or 1";
const TRUTHFUL: &str = "a call returns whether its write was accepted";
const RELEASES: &str = "a write releases the lock";

pub fn scenarios() -> Vec<Scenario<CounterLock>> {
    let base = Scenario::<CounterLock>::new()
        .named("counter-lock/corrected")
        .servers(1)
        .steady_servers()
        .small(worlds::timed)
        .large(|world| world.nodes(4).clients(3).calls(6).delay(0..=1))
        .configure(|again, world| *again = worlds::timeout(world))
        .workload(|client| (client.node(), ()))
        .deployable();
    let corrected = base
        .clone()
        .about("The store tests and increments atomically, and grants the lock as a lease.")
        .small(|world| world.losses(1).crashes(1).horizon(2).skew(1))
        .large(|world| world.losses(3).crashes(2).horizon(500).skew(20))
        .each_pair(ONE, |one, other| {
            let both = one.is_inside() && other.is_inside();
            holds!(!both, "{} and {} are both in the critical section", one.id, other.id)
        })
        .each_node(COUNTS, is_binary)
        .calls_return()
        .covers([WAITS.name, ENDS.name])
        .unaffected(["skew"], "the corrected lock reads no clock")
        .assumes(ONE, &[NoPartition, NoPause]);
    let paused = base
        .variant("paused")
        .about("A holder pauses until its lease expires, and the store rejects its write.")
        .small(|world| world.pauses(1))
        .large(|world| world.pauses(4).pause(20))
        .monitor(NEWEST, 0, only_newest_used)
        .covers([REFUSES.name]);
    let literal = [Bug::TrustsClocks, Bug::NoLease, Bug::CountsAgain, Bug::Unfenced];
    let (no_faults, all_faults) = (no_faults(&base), all_faults(&base));
    vec![
        corrected.clone(),
        (literal.into_iter().fold(corrected.breaks(Bug::TwoSteps, ONE), Scenario::with_bug))
            .named("counter-lock/literal")
            .about("The uncorrected algorithm: two clients read the same counter, and both enter.")
            .shows_bug("Counter and timestamp", "Two clients both read that a lock is free."),
        corrected
            .breaks(Bug::TrustsClocks, ONE)
            .about("A client whose clock is behind acquires the lock while another holds it."),
        corrected
            .breaks(Bug::NoLease, CALLS_RETURN)
            .about("The holder crashes, and the lock is never released."),
        corrected
            .breaks(Bug::CountsAgain, COUNTS)
            .about("A response is lost, and the retransmitted request is counted twice."),
        paused.clone(),
        paused.breaks(Bug::Unfenced, NEWEST).about("The store accepts a stale holder's write."),
        no_faults.clone(),
        no_faults.breaks(WriteBug::RefusesHolder, EXPECTED).about("The store refuses every write."),
        no_faults
            .breaks(WriteBug::KeepsLock, RELEASES)
            .about("The lock stays taken after the write, until its lease expires."),
        all_faults.clone(),
        all_faults
            .breaks(WriteBug::RefusesCopy, TRUTHFUL)
            .about("A response is lost, and the store refuses the copy of an accepted write."),
    ]
}

fn is_binary(store: &Node<'_, CounterLock>) -> bool {
    holds!(store.counter <= 1, "the counter is {}", store.counter)
}

fn no_faults(base: &Scenario<CounterLock>) -> Scenario<CounterLock> {
    scripted(base.variant("no-faults"), |_| vec![((), Outcome::Ok(true))])
        .assumes(EXPECTED, &[NoLoss, NoPartition, NoPause, NoCrash, NoCancel])
        .about("Without faults, the store accepts every write, which releases the lock.")
        .needs("a node for each client, besides the store", |_, it| it.clients < it.nodes)
        .each_node(RELEASES, |store| {
            let CounterLock { counter, token, written, .. } = store.state();
            holds!(
                *counter == 0 || !written.contains(token),
                "the counter is {counter} after the write with the newest token, {token}"
            )
        })
}

/// Every fault, under which only the fencing tokens protect the store.
fn all_faults(base: &Scenario<CounterLock>) -> Scenario<CounterLock> {
    base.variant("all-faults")
        .about("Under every fault, only the newest grant writes, and each call learns its result.")
        .small(|world| world.losses(1))
        .large(|world| network_faults(world).scale(10).drift(3).pauses(2).pause(20))
        .large(|world| wall_clock_faults(world).crashes(2).torn(1).cancels(2).patience(2))
        .monitor(NEWEST, 0, only_newest_used)
        .each_node(COUNTS, is_binary)
        .monitor(TRUTHFUL, BTreeSet::new(), |accepted, event| {
            match event {
                Event::Marked(_, mark) => accepted.extend(mark.of(ACCEPTS)),
                Event::Ended(call, Outcome::Ok(is_written)) => {
                    let was_accepted = accepted.remove(call);
                    if was_accepted != *is_written {
                        let fact = if was_accepted { "accepted" } else { "not accepted" };
                        return Err(format!(
                            "{call} returns {is_written}, but its write was {fact}"
                        ));
                    }
                }
                _ => {}
            }
            Ok(())
        })
        .unaffected(["skew", "jump"], "the corrected lock reads no clock")
}
