//! Reliable links and crash recovery, for a protocol that assumes no message loss and no loss of
//! state.
//!
//! [`Reliable<P>`] runs `P` over a stop-and-wait transport. The transport numbers the messages of
//! each link, and retransmits each message until it is acknowledged before it sends the next.
//! Messages are therefore delivered exactly once and in order. If nodes may crash, it persists the
//! whole node before any effect of a step. Strom and Yemini call this pessimistic recovery
//! (*Optimistic Recovery in Distributed Systems*, TOCS 1985, <https://doi.org/10.1145/3959.3962>).
//! `P` thus needs no disk.
//!
//! A restart arms the node's timers again, each for its full delay. Timers need not be
//! serializable, so the file of a deployed node has none. Such a node gets the timers that `P`'s
//! boot arms, given what `P` has last saved.
//!
//! One timer serves all links of a node, and restarts whenever one of them makes progress. A lost
//! message is thus retransmitted only once the node's other traffic has paused for one timeout.
//!
//! In a world that neither loses nor duplicates messages, the layer adds nothing, not even to
//! traces. Any other world without clocks is given clocks and FIFO links, as its report shows,
//! because retransmissions would otherwise accumulate without bound.

use std::fmt::{self, Debug, Formatter};
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::protocol::{Checkable, Delay, Effect, Layer};
use seedbed::scenario::{Clocks, InFlight, Links};
use seedbed::{Shown, show};

use super::words::map;
use super::{recovery, worlds};

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// After a timeout, a node skips the unacknowledged message and sends the next.
    GivesUp,
    /// After a timeout, a node retransmits its message with a new sequence number.
    Reconnects,
}

/// Bugs of a link's receiver.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReceiverBug {
    /// A node delivers each copy of a message.
    NoDeduplication,
}

pub const SENDS_AGAIN: Marker<NodeId> = Marker::new("a message is sent again");
pub const COMES_TWICE: Marker<NodeId> = Marker::new("a message comes twice");
pub const RECOVERS: Marker<NodeId> = Marker::new("a node restarts with its state");

/// The configuration of a protocol and of its links. It dereferences to the protocol's
/// configuration.
#[derive(Clone, Debug)]
pub struct Config<C> {
    protocol: C,
    /// The retransmission timeout; `None` if the world's links are already reliable.
    timeout: Option<u32>,
    saves: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Packet<M> {
    Plain(M),
    Data(u32, M),
    Ack(u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer<T> {
    Resend,
    Own(T),
}

/// What a node knows of its link to another one.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Link<M> {
    acked: u32,
    unacked: Vec<M>,
    taken: u32,
}

/// A node of `P` with the state of its links. It dereferences to `P`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reliable<P: Protocol, M = <P as Protocol>::Msg> {
    node: P,
    links: Vec<Link<M>>,
    /// The armed timers of `P`; `None` if no node may crash, or if this was read from a file.
    #[serde(skip, default = "Option::default")]
    timers: Option<Vec<(P::Timer, Delay)>>,
}

impl<P: Checkable> Protocol for Reliable<P> {
    types!(
        Config = Config<P::Config>,
        Msg = Packet<P::Msg>,
        Timer = Timer<P::Timer>,
        Disk = (Option<Self>, P::Disk),
        Op = P::Op,
        Ret = P::Ret,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        if let Some(mut saved) = ctx.disk().0.clone() {
            recovery::sync_at_boot(ctx);
            ctx.mark(RECOVERS, ctx.me);
            let timers = saved.restore_timers(ctx);
            saved.finish(timers, true, ctx);
            return saved;
        }
        let (node, effects) = ctx.within(&Self::LAYER, P::boot);
        let link = Link { acked: 0, unacked: Vec::new(), taken: 0 };
        let links = vec![link; ctx.config.timeout.map_or(0, |_| ctx.nodes().len())];
        let mut first = Reliable { node, links, timers: ctx.config.saves.then(Vec::new) };
        let effects = first.wrap(effects);
        first.finish(effects, true, ctx);
        first
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (before, has_fired) = (self.progress(), matches!(input, Fired(Timer::Resend)));
        let effects = match input {
            Call(call, op) => self.run(Call(call, op), ctx),
            Cancel(call) => self.run(Cancel(call), ctx),
            Fired(Timer::Own(timer)) => {
                self.record(&timer, None);
                self.run(Fired(timer), ctx)
            }
            Recv(from, Packet::Plain(msg)) => self.run(Recv(from, msg), ctx),
            Recv(from, Packet::Data(number, _))
                if number < self.links[from.index()].taken
                    && !ctx.has(ReceiverBug::NoDeduplication) =>
            {
                ctx.mark(COMES_TWICE, from);
                vec![Effect::Send(from, Packet::Ack(number))]
            }
            Recv(from, Packet::Data(number, msg)) => {
                self.links[from.index()].taken = number + 1;
                let mut effects = self.run(Recv(from, msg), ctx);
                effects.insert(0, Effect::Send(from, Packet::Ack(number)));
                effects
            }
            Recv(from, Packet::Ack(number)) if number == self.links[from.index()].acked => {
                self.links[from.index()].advance();
                Vec::from_iter(self.first(from))
            }
            Recv(_, Packet::Ack(_)) => return,
            Fired(Timer::Resend) => {
                ctx.mark(SENDS_AGAIN, ctx.me);
                for link in self.links.iter_mut().filter(|it| !it.unacked.is_empty()) {
                    if ctx.has(Bug::GivesUp) {
                        link.advance();
                    }
                    link.acked += u32::from(ctx.has(Bug::Reconnects));
                }
                ctx.nodes().filter_map(|to| self.first(to)).collect()
            }
        };
        self.finish(effects, has_fired || self.progress() != before, ctx);
    }

    fn node_role(node: NodeId, config: &Self::Config) -> Option<&'static str> {
        P::node_role(node, config)
    }

    fn show_msg(packet: &Self::Msg) -> Shown {
        match packet {
            Packet::Plain(msg) => P::show_msg(msg),
            Packet::Data(link_seq, msg) => P::show_msg(msg).field("link_seq", link_seq),
            Packet::Ack(link_seq) => show!(LinkAck { link_seq }),
        }
    }

    fn show_timer(timer: &Self::Timer) -> Shown {
        match timer {
            Timer::Resend => show!("link retransmission timer"),
            Timer::Own(own) => P::show_timer(own),
        }
    }

    fn show_op(op: &P::Op) -> Shown {
        P::show_op(op)
    }

    fn show_ret(ret: &P::Ret) -> Shown {
        P::show_ret(ret)
    }

    /// The disk of `P` serves only to restore timers, so only the saved node is shown.
    fn show_disk((saved, _): &Self::Disk) -> Shown {
        saved.as_ref().map_or_else(|| show!("empty"), Self::show_state)
    }

    fn show_state(state: &Self) -> Shown {
        if state.links.is_empty() {
            return P::show_state(&state.node);
        }
        let links = state.links.iter().map(|Link { acked, unacked, taken }| {
            let unacked = Vec::from_iter(unacked.iter().map(P::show_msg));
            show!(Link { send_seq: acked, unacked, expected_seq: taken })
        });
        let links = map((0..).map(NodeId).zip(links));
        show!(Node { state: P::show_state(&state.node), links })
    }
}

impl<P: Checkable> Reliable<P> {
    const LAYER: Layer<Self, P> = Layer {
        config: |config| &config.protocol,
        disk: |(_, own)| own,
        timer: |timer| if let Timer::Own(own) = timer { Some(own) } else { None },
    };

    /// Sends the first message of a link that is not acknowledged.
    fn first(&self, to: NodeId) -> Option<Effect<Self>> {
        let link = &self.links[to.index()];
        Some(Effect::Send(to, Packet::Data(link.acked, link.unacked.first()?.clone())))
    }

    fn run(&mut self, input: Input<P>, ctx: &mut Context<Self>) -> Vec<Effect<Self>> {
        let ((), effects) = ctx.within(&Self::LAYER, |ctx| self.node.step(input, ctx));
        self.wrap(effects)
    }

    /// Records that a timer of `P` is armed with this delay, or that it is no longer armed.
    fn record(&mut self, timer: &P::Timer, delay: Option<Delay>) {
        if let Some(timers) = &mut self.timers {
            timers.retain(|(armed, _)| armed != timer);
            timers.extend(delay.map(|delay| (timer.clone(), delay)));
        }
    }

    /// The effects that arm the timers of `P` after a restart.
    fn restore_timers(&mut self, ctx: &mut Context<Self>) -> Vec<Effect<Self>> {
        let mut effects = match self.timers.replace(Vec::new()) {
            Some(timers) => timers.into_iter().map(|(it, delay)| Effect::Arm(it, delay)).collect(),
            None => ctx.within(&Self::LAYER, P::boot).1,
        };
        effects.retain(|effect| matches!(effect, Effect::Arm(..) | Effect::Disarm(_)));
        self.wrap(effects)
    }

    /// Whether a disk has this node. One that was read from a file can't have its timers.
    fn is_saved_as(&self, saved: &Self) -> bool {
        (&saved.node, &saved.links) == (&self.node, &self.links)
            && (saved.timers.is_none() || saved.timers == self.timers)
    }

    fn wrap(&mut self, effects: Vec<Effect<P>>) -> Vec<Effect<Self>> {
        let wrap = |effect| {
            Some(match effect {
                Effect::<P>::Send(to, msg) => match self.links.get_mut(to.index()) {
                    Some(link) => {
                        link.unacked.push(msg);
                        (link.unacked.len() == 1).then(|| self.first(to))??
                    }
                    None => Effect::Send(to, Packet::Plain(msg)),
                },
                Effect::Arm(timer, delay) => {
                    self.record(&timer, Some(delay));
                    Effect::Arm(Timer::Own(timer), delay)
                }
                Effect::Disarm(timer) => {
                    self.record(&timer, None);
                    Effect::Disarm(Timer::Own(timer))
                }
                Effect::Item(call, ret) => Effect::Item(call, ret),
                Effect::Reply(call, outcome) => Effect::Reply(call, outcome),
                Effect::Mark(mark) => Effect::Mark(mark),
                // `finish` saves it together with the node.
                Effect::Save(own) => Effect::Save((None, own)),
                Effect::Sync => return None,
            })
        };
        effects.into_iter().filter_map(wrap).collect()
    }

    /// Ends a step: first the disk, then what others can see.
    fn finish(&self, mut effects: Vec<Effect<Self>>, sets_timer: bool, ctx: &mut Context<Self>) {
        let (saved, own) = ctx.disk();
        let written = effects.extract_if(.., |effect| matches!(effect, Effect::Save(_))).last();
        let written = if let Some(Effect::Save((_, new))) = &written { new } else { own };
        let is_saved = || written == own && saved.as_ref().is_some_and(|it| self.is_saved_as(it));
        let announce = |ctx: &mut Context<Self>| effects.into_iter().for_each(|it| ctx.put(it));
        if ctx.config.saves && !is_saved() {
            let disk = (Some(self.clone()), written.clone());
            recovery::persist_then(ctx, disk, announce);
        } else {
            announce(ctx);
        }
        match ctx.config.timeout.filter(|_| sets_timer) {
            Some(_) if self.links.iter().all(|it| it.unacked.is_empty()) => {
                ctx.disarm(Timer::Resend)
            }
            Some(timeout) => ctx.arm(Timer::Resend, timeout),
            None => {}
        }
    }

    /// A number that grows when a message is sent, delivered or acknowledged. A node retransmits
    /// when it has not grown for one timeout.
    fn progress(&self) -> u32 {
        self.links.iter().map(|it| it.taken + 2 * it.acked + it.unacked.len() as u32).sum()
    }
}

impl<M> Link<M> {
    /// Drops the first message. There is none if a bug of recovery has lost it.
    fn advance(&mut self) {
        self.unacked = self.unacked.drain(..).skip(1).collect();
        self.acked += 1;
    }
}

/// A node that runs `P`, directly or over reliable links, so that one scenario serves both cases.
pub trait Runs<P: Protocol>: Checkable + Protocol<Op = P::Op, Ret = P::Ret> {
    fn scenario(config: P::Config) -> Scenario<Self>;
    fn node(&self) -> &P;
    fn config(config: &Self::Config) -> &P::Config;
    fn config_mut(config: &mut Self::Config) -> &mut P::Config;
}

impl<P: Checkable> Runs<P> for P {
    fn scenario(config: P::Config) -> Scenario<P> {
        Scenario::with_config(config)
    }

    fn node(&self) -> &P {
        self
    }

    fn config(config: &P::Config) -> &P::Config {
        config
    }

    fn config_mut(config: &mut P::Config) -> &mut P::Config {
        config
    }
}

impl<P: Checkable> Runs<P> for Reliable<P> {
    fn scenario(config: P::Config) -> Scenario<Self> {
        scenario(config)
    }

    fn node(&self) -> &P {
        self
    }

    fn config(config: &Self::Config) -> &P::Config {
        config
    }

    fn config_mut(config: &mut Self::Config) -> &mut P::Config {
        config
    }
}

/// A scenario of `P` that adds retransmission and recovery if the faults of its world require them.
pub fn scenario<P: Checkable>(protocol: P::Config) -> Scenario<Reliable<P>> {
    let config = Config { protocol, timeout: None, saves: false };
    let scenario = Scenario::<Reliable<P>>::with_config(config).when_deployed(|mut scenario| {
        // Retransmissions have no end, and a full link drops messages only in a world with losses.
        scenario.params.faults.losses = scenario.params.faults.losses.max(1);
        scenario
    });
    scenario.adapt(|mut scenario| {
        let world = &mut scenario.params;
        if worlds::loses(world) || world.faults.duplicates > 0 || world.in_flight != InFlight::Held
        {
            if world.clocks == Clocks::Asynchronous {
                *world = worlds::timed(world.clone()).links(Links::Fifo);
            }
            scenario.config.timeout = Some(worlds::timeout(world));
            scenario.config.saves = world.faults.crashes > 0;
        }
        scenario
    })
}

impl<C> Deref for Config<C> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.protocol
    }
}

impl<C> DerefMut for Config<C> {
    fn deref_mut(&mut self) -> &mut C {
        &mut self.protocol
    }
}

impl<P: Protocol> Deref for Reliable<P> {
    type Target = P;

    fn deref(&self) -> &P {
        &self.node
    }
}

/// Without an armed timer, only the node and its links count, as in the digests of recorded seeds.
impl<P: Protocol + Hash, M: Hash> Hash for Reliable<P, M> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.node, &self.links).hash(hasher);
        self.timers.iter().flatten().for_each(|timer| timer.hash(hasher));
    }
}

impl<P: Protocol> Debug for Reliable<P> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.links.is_empty() { self.node.fmt(f) } else { (&self.node, &self.links).fmt(f) }
    }
}

impl<M: Debug> Debug for Packet<M> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Packet::Plain(msg) => msg.fmt(f),
            Packet::Data(number, msg) => write!(f, "Data({number}, {msg:?})"),
            Packet::Ack(ack) => write!(f, "Ack({ack})"),
        }
    }
}
