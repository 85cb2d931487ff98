//! A primary (n0), its replica (n1) and two voters. A voter refuses a replica whose epoch is old.

use std::collections::BTreeSet;

use seedbed::prelude::*;
use seedbed::scenario::Clocks;

pub const SERVED: &str = "the slot is served";

/// A voter does not tell the replica why it refuses. So that asks for ever, in ever higher rounds.
#[derive(Debug, PartialEq)]
pub struct Silent;

/// The replica waits for a random time between its rounds, which is no bug.
#[derive(Debug, PartialEq)]
pub struct Jitter;

/// The replica waits longer in each of its first rounds, which is no bug.
#[derive(Debug, PartialEq)]
pub struct Backoff;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Msg {
    Ping { epoch: u32 },
    Ask { round: u32, epoch: u32 },
    Vote { round: u32 },
    Update { epoch: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Ping,
    Failover,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    serves: bool,
    epoch: u32,
    pub round: u32,
    votes: BTreeSet<NodeId>,
}

impl Protocol for Member {
    types!(Msg = Msg, Timer = Timer);

    fn boot(ctx: &mut Context<Self>) -> Self {
        match ctx.me.0 {
            0 => ctx.arm(Timer::Ping, 2),
            1 => ctx.arm(Timer::Failover, 6),
            _ => {}
        }
        Member { serves: ctx.me == NodeId(0), ..Member::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.epoch += 1;
                ctx.reply(call, ());
            }
            Fired(Timer::Ping) => {
                ctx.broadcast(ctx.others(), Msg::Ping { epoch: self.epoch });
                ctx.arm(Timer::Ping, 2);
            }
            Recv(_, Msg::Ping { epoch }) => {
                self.epoch = self.epoch.max(epoch);
                if ctx.me == NodeId(1) && !self.serves {
                    ctx.arm(Timer::Failover, 6);
                }
            }
            Fired(Timer::Failover) => {
                self.round += 1;
                self.votes.clear();
                ctx.broadcast(
                    ctx.nodes().skip(2),
                    Msg::Ask { round: self.round, epoch: self.epoch },
                );
                let jitter = if ctx.has(Jitter) { ctx.choose(3) } else { 0 };
                let backoff = if ctx.has(Backoff) { self.round.min(5) } else { 0 };
                ctx.arm(Timer::Failover, 4 + jitter + backoff);
            }
            Recv(from, Msg::Ask { round, epoch }) if round > self.round => {
                self.round = round;
                if epoch >= self.epoch {
                    ctx.send(from, Msg::Vote { round });
                } else if !ctx.has(Silent) {
                    ctx.send(from, Msg::Update { epoch: self.epoch });
                }
            }
            Recv(_, Msg::Update { epoch }) => self.epoch = self.epoch.max(epoch),
            Recv(from, Msg::Vote { round }) if round == self.round => {
                self.votes.insert(from);
                if self.votes.len() == 2 {
                    self.serves = true;
                    ctx.disarm(Timer::Failover);
                }
            }
            _ => {}
        }
    }
}

pub fn failover() -> Scenario<Member> {
    Scenario::<Member>::new()
        .nodes(4)
        .clients(1)
        .calls(1)
        .clocks(Clocks::Perfect)
        .delay(0..=1)
        .crashes(1)
        .losses(1)
        .schedule(|it| it.crash_stop([NodeId(0)]).faulty_nodes([NodeId(0)]))
        .workload(|_| (NodeId(0), ()))
        .eventually_always(SERVED, |system| system.nodes().any(|node| node.serves))
}

pub fn with_view(failover: Scenario<Member>) -> Scenario<Member> {
    failover.liveness_view(|system| {
        Vec::from_iter(system.nodes().map(|node| (node.serves, node.epoch, node.votes.clone())))
    })
}
