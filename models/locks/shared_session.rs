//! A lock whose clients share a session.
//!
//! This is how <cite>Hazelcast's clients</cite> keep locks and semaphores. Node 0 is the server.
//! All threads of another node share one session, which it opens with the first request. The server
//! knows the holder of the lock by session and thread, and only the holder can release it. Sessions
//! don't end here: see the [`session_lock`](super::session_lock) for that.
//!
//! Guarantees, if links lose and duplicate nothing: a client that has the lock can release it.
//! While the session is being opened, other threads wait for it. If each opened one, the last would
//! replace the first, and name a session that does not have the lock.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;

const SERVER: NodeId = NodeId(0);

const WAITS: Marker<ProcessId> = Marker::new("waits for the session");

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A thread opens a session even if another one is doing so.
    TwoSessions,
}

settings! {
    #[derive(Clone, Copy, Default)]
    pub struct Config {}
    switches { opens_again = true => TwoSessions }
}

/// The number of a session.
pub type Session = u16;

/// Each message names the call that it belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A node needs a session.
    Open(CallId),
    Opened(CallId, Session),
    Acquire(CallId, Session),
    Granted(CallId),
    Release(CallId, Session),
    /// Whether the thread had the lock.
    Released(CallId, bool),
}

/// The response is whether the call had an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Waits for the lock.
    Acquire,
    Release,
}

/// A node. Only the server uses the first two fields, and only the others the last two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SharedSession {
    /// The number of sessions.
    sessions: Session,
    /// Who wants the lock: session, call and node. The first one has it.
    queue: Vec<(Session, CallId, NodeId)>,
    session: Option<Session>,
    /// The calls that wait for a session.
    waiting: BTreeSet<CallId>,
}

impl Protocol for SharedSession {
    types!(Config = Config, Msg = Msg, Op = Op, Ret = bool);
    switches!(Self::Config);

    fn boot(_: &mut Context<Self>) -> Self {
        SharedSession::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(node, Msg::Open(call)) => {
                self.sessions += 1;
                ctx.send(node, Msg::Opened(call, self.sessions));
            }
            Recv(node, Msg::Acquire(call, session)) => {
                self.queue.push((session, call, node));
                if self.queue.len() == 1 {
                    self.grant(ctx);
                }
            }
            Recv(node, Msg::Release(call, session)) => {
                let thread = (session, call.process);
                let holder = self.queue.first().map(|(session, call, _)| (*session, call.process));
                ctx.send(node, Msg::Released(call, holder == Some(thread)));
                if holder == Some(thread) {
                    self.queue.remove(0);
                    self.grant(ctx);
                }
            }
            Call(call, op) => match (op, self.session) {
                (Op::Acquire, Some(session)) => ctx.send(SERVER, Msg::Acquire(call, session)),
                (Op::Release, Some(session)) => ctx.send(SERVER, Msg::Release(call, session)),
                (_, None) => {
                    if self.waiting.is_empty() || ctx.has(Bug::TwoSessions) {
                        ctx.send(SERVER, Msg::Open(call));
                    } else {
                        ctx.mark(WAITS, call.process);
                    }
                    self.waiting.insert(call);
                }
            },
            Recv(_, Msg::Opened(_, session)) => {
                self.session = Some(session);
                for call in std::mem::take(&mut self.waiting) {
                    ctx.send(SERVER, Msg::Acquire(call, session));
                }
            }
            Recv(_, Msg::Granted(call)) => ctx.reply(call, true),
            Recv(_, Msg::Released(call, had_it)) => ctx.reply(call, had_it),
            _ => {}
        }
    }
}

impl SharedSession {
    fn grant(&self, ctx: &mut Context<Self>) {
        if let Some((_, call, node)) = self.queue.first() {
            ctx.send(*node, Msg::Granted(*call));
        }
    }
}

const RELEASED: &str = "a holder can release the lock";

/// Two threads of one node, and more of several in a large world.
pub fn scenarios() -> Vec<Scenario<SharedSession>> {
    let one_session = Scenario::<SharedSession>::new()
        .named("shared-session/one-session")
        .about("Threads wait for the session that another one opens: each can release its lock.")
        .servers(1)
        .small(|world| world.nodes(2).clients(2).calls(2))
        .large(|world| world.nodes(3).clients(6).calls(10))
        .workload(|client| {
            let op = if client.number.is_multiple_of(2) { Op::Acquire } else { Op::Release };
            (client.node(), op)
        })
        .monitor(RELEASED, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(false)) => Err(format!("{call} releases nothing")),
            _ => Ok(()),
        })
        .covers([WAITS.name])
        .deployable();
    vec![
        one_session.clone(),
        one_session
            .breaks(Bug::TwoSessions, RELEASED)
            .about("Two threads open a session each: one has the lock, and the other is named.")
            .shows_bug(
                "hazelcast/hazelcast-nodejs-client#898",
                "Two first calls open two sessions.",
            ),
    ]
}
