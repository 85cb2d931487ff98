//! Two nodes need each other's vote. After a split vote each waits for a random time, so one of
//! them is elected with probability 1.

use seedbed::prelude::*;
use seedbed::scenario::Clocks;

pub const ELECTED: &str = "a leader is elected";

/// How long a candidate waits before its next election.
#[derive(Clone, Copy, Debug)]
pub enum Backoff {
    Random,
    Fixed,
    /// The node draws a number, and then ignores it.
    Ignored,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Msg {
    Ask { term: u32 },
    Vote { term: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Voter {
    pub term: u32,
    candidate: bool,
    leads: bool,
}

impl Protocol for Voter {
    types!(Msg = Msg, Config = Backoff);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 4);
        Voter { term: 0, candidate: false, leads: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            _ if self.leads => {}
            Fired(()) => {
                (self.term, self.candidate) = (self.term + 1, true);
                ctx.broadcast(ctx.others(), Msg::Ask { term: self.term });
                let jitter = match ctx.config {
                    Backoff::Random => 3 * ctx.choose(2),
                    Backoff::Fixed => 0,
                    Backoff::Ignored => ctx.choose(2) / 2,
                };
                ctx.arm((), 4 + jitter);
            }
            Recv(from, Msg::Ask { term }) if term > self.term => {
                (self.term, self.candidate) = (term, false);
                ctx.disarm(());
                ctx.send(from, Msg::Vote { term });
            }
            Recv(_, Msg::Vote { term }) => self.leads = self.candidate && term == self.term,
            _ => {}
        }
    }
}

pub fn election(backoff: Backoff) -> Scenario<Voter> {
    Scenario::<Voter>::with_config(backoff)
        .nodes(2)
        .clients(0)
        .clocks(Clocks::Perfect)
        .delay(1..=1)
        .eventually(ELECTED, |system| system.nodes().any(|node| node.leads))
}

pub fn bounded(election: Scenario<Voter>) -> Scenario<Voter> {
    election.bound("terms up to 3", |system| system.nodes().all(|node| node.term <= 3))
}

pub fn with_view(election: Scenario<Voter>) -> Scenario<Voter> {
    election.liveness_view(|system| {
        let least = system.nodes().map(|node| node.term).min().unwrap_or(0);
        Vec::from_iter(system.nodes().map(|node| (node.term - least, node.candidate, node.leads)))
    })
}
