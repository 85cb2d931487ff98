//! A heartbeat failure detector with a fixed timeout: a node that is silent for too long is
//! declared dead.
//!
//! Each node sends a heartbeat to all others in every period, which takes n (n - 1) messages. In
//! the terms of <cite>Chandra and Toueg, Unreliable Failure Detectors for Reliable Distributed
//! Systems (JACM 1996)</cite>, <https://doi.org/10.1145/226643.226647>, this detector is perfect if
//! delays are bounded.
//!
//! Guarantees: the detector is complete. If messages arrive within the bound and nodes run on time,
//! it suspects no live node. Otherwise it is eventually accurate: the next heartbeat withdraws a
//! false suspicion, and from some time on there is no further one.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes.

use std::collections::BTreeSet;

use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCrash, NoPause, NoRandomLoss};
use seedbed::scenario::{InFlight, Links};
use seedbed::{Shown, show};

use crate::parts::worlds;

use super::detector::{self, ACCURATE, COMPLETE, Detector};

const PERIOD: u32 = 2;

#[derive(Debug, PartialEq)]
pub enum Bug {
    WaitsForFirst,
    Final,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Beat,
    Silence(NodeId),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Heartbeat {
    dead: BTreeSet<NodeId>,
}

const SUSPECTS: Marker<NodeId> = Marker::new("a node is held dead");

impl Protocol for Heartbeat {
    // The configuration is the timeout.
    types!(Config = u32, Timer = Timer, Ret = BTreeSet<NodeId>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm(Timer::Beat, PERIOD);
        if !ctx.has(Bug::WaitsForFirst) {
            ctx.others().for_each(|other| ctx.arm(Timer::Silence(other), *ctx.config));
        }
        Heartbeat::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(Timer::Beat) => {
                ctx.broadcast(ctx.others(), ());
                ctx.arm(Timer::Beat, PERIOD);
            }
            Recv(from, ()) => {
                self.dead.retain(|dead| *dead != from || ctx.has(Bug::Final));
                ctx.arm(Timer::Silence(from), *ctx.config);
            }
            Fired(Timer::Silence(node)) => {
                ctx.mark(SUSPECTS, node);
                self.dead.insert(node);
            }
            Call(call, ()) => ctx.reply(call, self.dead()),
            Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg((): &()) -> Shown {
        show!(Heartbeat)
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Beat => show!("heartbeat timer"),
            Timer::Silence(peer) => show!("silence timeout" { peer }),
        }
    }

    fn show_op((): &()) -> Shown {
        show!(ListDead)
    }

    fn show_state(state: &Self) -> Shown {
        show!(Detector { suspected: state.dead })
    }
}

impl Detector for Heartbeat {
    fn dead(&self) -> BTreeSet<NodeId> {
        self.dead.clone()
    }
}

const RIGHT: &str = "no living node is held dead";

pub fn scenarios() -> Vec<Scenario<Heartbeat>> {
    let base = detector::scenario::<Heartbeat>()
        .named("heartbeat/fixed")
        .configure(|timeout, world| *timeout = PERIOD + world.longest_delay() + 1)
        .covers([SUSPECTS.name])
        .deployable();
    let fixed = detector::dying(base.clone())
        .about("A node fails: all others detect it, and no live node is suspected.")
        .always(RIGHT, detector::is_accurate)
        .assumes(RIGHT, &[NoRandomLoss, NoPause, NoCrash]);
    let pausing = |world: Params| world.pauses(1).pause(2);
    let paused = base
        .variant("paused")
        .eventually_always(ACCURATE, detector::is_accurate)
        .about("A paused node is suspected until its next heartbeat.")
        .small(pausing)
        .large(|world| world.pauses(3).pause(10));
    let all_faults = base
        .variant("all-faults")
        .about("Any fault may cause a false suspicion, which is withdrawn when the faults end.")
        .small(|world| world.losses(1).in_flight(InFlight::Dropped).pause(1))
        .large(|world| worlds::rough(world).links(Links::Unordered).calls(10))
        .large(|world| world.losses(20).crashes(2))
        .unaffected(["reordering"], "all heartbeats are equal")
        .in_the_end(ACCURATE, detector::is_accurate);
    vec![
        fixed.clone(),
        fixed.breaks(Bug::WaitsForFirst, COMPLETE).about(
            "The timeout starts at the first heartbeat, and a node fails before sending it.",
        ),
        (base.variant("false-alarm").small(pausing).always(RIGHT, detector::is_accurate))
            .violates(RIGHT)
            .without("nodes that never pause")
            .about("No fixed timeout can tell a slow node from a dead one."),
        paused.clone(),
        paused.breaks(Bug::Final, ACCURATE).about("A false suspicion is never withdrawn."),
        all_faults,
        paused
            .variant("flapping")
            .small(|world| world.pauses(0).pause(0))
            .configure(|timeout, _| *timeout = PERIOD - 1)
            .violates(ACCURATE)
            .without("a timeout that is longer than the period")
            .about("Each false suspicion is withdrawn, but the next one follows, for ever."),
    ]
}
