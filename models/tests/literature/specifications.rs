//! Four specifications of the TLA+ Examples (commit 32a32c7), as protocols with the same states.
//!
//! What a specification may do at any time is a timer here, and is armed exactly when it is
//! enabled. Where its messages are a set that only grows, one is in flight until it has had its
//! effect, and for ever if it has none.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::prelude::*;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    #[default]
    Working,
    Prepared,
    Committed,
    Aborted,
}

fn vote<P: Protocol>(ctx: &mut Context<P>) -> Phase {
    [Phase::Prepared, Phase::Aborted][ctx.choose(2) as usize]
}

/// `transaction_commit/TwoPhase`. Node 0 is the transaction manager.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TwoPhase(pub Phase, BTreeSet<NodeId>);

impl Protocol for TwoPhase {
    types!(Msg = Phase);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        TwoPhase::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (input, self.0) {
            (Fired(()), _) if ctx.me.0 == 0 => {
                let commits = self.1.len() == ctx.others().count() && ctx.choose(2) == 1;
                self.0 = if commits { Phase::Committed } else { Phase::Aborted };
                ctx.broadcast(ctx.others(), self.0);
            }
            (Fired(()), _) => {
                self.0 = vote(ctx);
                ctx.broadcast((self.0 == Phase::Prepared).then_some(NodeId(0)), self.0);
            }
            (Recv(from, Phase::Prepared), Phase::Working) => self.1.extend([from]),
            // One that is working gets to the same state if it aborts by itself.
            (Recv(_, decision), Phase::Prepared) => self.0 = decision,
            _ => {}
        }
    }
}

/// `echo/Echo`. Its messages say whether the sender is a child.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Echo {
    label: u8,
    parent: Option<NodeId>,
    children: BTreeSet<NodeId>,
    received: usize,
}

impl Protocol for Echo {
    types!(Msg = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Echo::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (input, self.label) {
            (Fired(()), label) => {
                self.label += 1;
                match label {
                    0 if ctx.me.0 == 0 => ctx.broadcast(ctx.neighbours(), false),
                    1 => ctx.arm((), 1),
                    _ => ctx.broadcast(self.parent, true),
                }
            }
            (Recv(from, is_child), 1) => {
                self.received += 1;
                self.children.extend(is_child.then_some(from));
                if ctx.me.0 > 0 && self.received == 1 {
                    self.parent = Some(from);
                    ctx.broadcast(ctx.neighbours().filter(|it| *it != from), false);
                }
                if self.received == ctx.neighbours().count() {
                    ctx.arm((), 1);
                }
            }
            _ => {}
        }
    }
}

/// `lamport_mutex/LamportMutex`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LamportMutex {
    pub clock: u8,
    requests: BTreeMap<NodeId, u8>,
    acks: BTreeSet<NodeId>,
    pub is_inside: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LamportMsg {
    Request(u8),
    Ack,
    Release,
}

impl Protocol for LamportMutex {
    types!(Msg = LamportMsg);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        LamportMutex { clock: 1, ..Default::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(()) if self.is_inside => {
                (self.is_inside, self.acks) = Default::default();
                self.requests.remove(&ctx.me);
                ctx.broadcast(ctx.others(), LamportMsg::Release);
            }
            Fired(()) if self.requests.contains_key(&ctx.me) => self.is_inside = true,
            Fired(()) => {
                self.requests.insert(ctx.me, self.clock);
                ctx.broadcast(ctx.others(), LamportMsg::Request(self.clock));
            }
            Recv(from, LamportMsg::Request(clock)) => {
                self.requests.insert(from, clock);
                self.clock = self.clock.max(clock) + 1;
                ctx.send(from, LamportMsg::Ack);
            }
            Recv(from, LamportMsg::Ack) => self.acks.extend([from]),
            Recv(from, LamportMsg::Release) => drop(self.requests.remove(&from)),
            _ => {}
        }
        let first = self.requests.iter().map(|(node, clock)| (*clock, *node)).min();
        let may_enter = self.acks.len() == ctx.others().count() && first.unzip().1 == Some(ctx.me);
        let acts = self.is_inside || may_enter || !self.requests.contains_key(&ctx.me);
        if acts { ctx.arm((), 1) } else { ctx.disarm(()) }
    }
}

/// `transaction_commit/PaxosCommit`, with the ballots 0 and 1. Three prompt servers are the
/// acceptors, so the leader has all that they have sent. The other nodes are resource managers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PaxosCommit {
    pub phase: Phase,
    /// What this node has sent, and at the leader also what each acceptor has; sorted.
    known: Vec<(Paxos, NodeId)>,
}

const LEADER: NodeId = NodeId(3);

/// The instance is named by its resource manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Paxos {
    Prepare(NodeId),
    Promise(NodeId, Option<Phase>),
    Accept(NodeId, u8, Phase),
    Accepted(NodeId, u8, Phase),
    Decide(Phase),
}

impl Protocol for PaxosCommit {
    // A timer of the leader is a message that it may send.
    types!(Msg = Paxos, Timer = Option<Paxos>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let node = PaxosCommit::default();
        if ctx.me > LEADER {
            ctx.arm(None, 1);
        } else if ctx.me == LEADER {
            node.possible(ctx).into_iter().for_each(|msg| ctx.arm(Some(msg), 1));
        }
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let me = ctx.me;
        match input {
            Fired(None) => {
                self.phase = vote(ctx);
                self.learn(Paxos::Accept(me, 0, self.phase), me);
                ctx.broadcast(NodeId::all(3), Paxos::Accept(me, 0, self.phase));
            }
            Recv(_, Paxos::Decide(phase)) if phase != self.phase => {
                self.phase = phase;
                ctx.disarm(None);
            }
            Recv(from, msg) if me == LEADER => self.lead(msg, from, ctx),
            Fired(Some(msg)) => {
                let is_decision = matches!(msg, Paxos::Decide(_));
                ctx.broadcast(ctx.others().filter(|it| (*it > LEADER) == is_decision), msg);
                self.lead(msg, me, ctx);
            }
            Recv(_, Paxos::Prepare(of)) if !self.has_promised(of) => {
                let had = |it: &Phase| self.count(Paxos::Accepted(of, 0, *it)) > 0;
                let vote = [Phase::Prepared, Phase::Aborted].into_iter().find(had);
                self.answer(Paxos::Promise(of, vote), ctx);
            }
            Recv(_, Paxos::Accept(of, ballot, vote)) if ballot > 0 || !self.has_promised(of) => {
                self.answer(Paxos::Accepted(of, ballot, vote), ctx);
            }
            _ => {}
        }
    }
}

impl PaxosCommit {
    fn has_promised(&self, instance: NodeId) -> bool {
        self.known.iter().any(|(msg, _)| match *msg {
            Paxos::Promise(of, _) | Paxos::Accepted(of, 1, _) => of == instance,
            _ => false,
        })
    }

    fn answer(&mut self, msg: Paxos, ctx: &mut Context<Self>) {
        self.learn(msg, ctx.me);
        ctx.send(LEADER, msg);
    }

    fn learn(&mut self, msg: Paxos, from: NodeId) {
        self.known.insert(self.known.partition_point(|it| *it < (msg, from)), (msg, from));
    }

    fn count(&self, msg: Paxos) -> usize {
        let first = self.known.partition_point(|it| it.0 < msg);
        self.known[first..].iter().take_while(|it| it.0 == msg).count()
    }

    fn lead(&mut self, msg: Paxos, from: NodeId, ctx: &mut Context<Self>) {
        let before = self.possible(ctx);
        self.learn(msg, from);
        let after = self.possible(ctx);
        before.iter().filter(|it| !after.contains(it)).for_each(|it| ctx.disarm(Some(*it)));
        after.iter().filter(|it| !before.contains(it)).for_each(|it| ctx.arm(Some(*it), 1));
    }

    /// The new messages that the leader may send.
    fn possible(&self, ctx: &Context<Self>) -> Vec<Paxos> {
        use {Paxos::*, Phase::*};
        let count = |msg| self.count(msg);
        let is_chosen = |of, vote| (0..2).any(|ballot| count(Accepted(of, ballot, vote)) > 1);
        let instances = || ctx.nodes().filter(|it| *it > LEADER);
        let mut all = Vec::from_iter(instances().map(Prepare));
        for of in instances().filter(|of| count(Accept(*of, 1, Prepared)) == 0) {
            let [none, yes, no] =
                [None, Some(Prepared), Some(Aborted)].map(|it| count(Promise(of, it)));
            let is_open = count(Accept(of, 1, Aborted)) == 0;
            all.extend((is_open && yes > 0 && none + yes > 1).then_some(Accept(of, 1, Prepared)));
            all.extend((none + no > 1).then_some(Accept(of, 1, Aborted)));
        }
        all.extend(instances().all(|of| is_chosen(of, Prepared)).then_some(Decide(Committed)));
        all.extend(instances().any(|of| is_chosen(of, Aborted)).then_some(Decide(Aborted)));
        all.retain(|msg| count(*msg) == 0);
        all
    }
}
