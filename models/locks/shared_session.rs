//! A lock whose clients share a session.
//!
//! This is how <cite>Hazelcast's clients</cite>
//! (<https://github.com/hazelcast/hazelcast-nodejs-client>) hold locks and semaphores. Node 0 is
//! the server. All threads of any other node share one session, which the node opens on its first
//! request. The server identifies the lock's holder by session and thread, and only the holder can
//! release the lock. Sessions never expire here; see [`session_lock`](super::session_lock) for
//! expiry.
//!
//! Guarantees, if links neither lose nor duplicate messages: at most one thread holds the lock, and
//! that thread can release it. While one thread opens the session, the others wait for it. If each
//! opened its own, the last session would replace the first, and a release would name a session
//! that does not hold the lock.
//!
//! Tolerates: reordering, delays, pauses.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::worlds;
use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::{EXPECTED, scripted};

const SERVER: NodeId = NodeId(0);

const WAITS: Marker<ProcessId> = Marker::new("waits for the session");

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A thread opens a session even if another one is doing so.
    TwoSessions,
}

/// Bugs in the handling of a release by a thread that does not hold the lock.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ReleaseBug {
    /// A release without a session waits for one like an acquire, and then acquires the lock.
    ReleaseAcquires,
    /// The server does not check which thread releases the lock.
    AnyoneReleases,
}

settings! {
    #[derive(Clone, Copy, Default)]
    pub struct Config {}
    switches { opens_again = true => TwoSessions }
}

/// A session id.
pub type Session = u16;

/// The messages. Each carries the id of its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A node asks the server to open a session.
    Open(CallId),
    Opened(CallId, Session),
    Acquire(CallId, Session),
    Granted(CallId),
    Release(CallId, Session),
    /// The response to a release: whether the thread held the lock.
    Released(CallId, bool),
}

/// The operations. Each returns whether it took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Waits for the lock.
    Acquire,
    Release,
}

/// A node: the server, or a client node whose threads share a session.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SharedSession {
    /// The number of sessions.
    sessions: Session,
    /// At the server: the session, call and node of each request. The first holds the lock.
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
                let releases = holder == Some(thread)
                    || ctx.has(ReleaseBug::AnyoneReleases) && holder.is_some();
                ctx.send(node, Msg::Released(call, releases));
                if releases {
                    self.queue.remove(0);
                    self.grant(ctx);
                }
            }
            Call(call, op) => match (op, self.session) {
                (Op::Acquire, Some(session)) => ctx.send(SERVER, Msg::Acquire(call, session)),
                (Op::Release, Some(session)) => ctx.send(SERVER, Msg::Release(call, session)),
                (Op::Release, None) if !ctx.has(ReleaseBug::ReleaseAcquires) => {
                    ctx.reply(call, false);
                }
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

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == SERVER { "lock server" } else { "client" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Open(call) => show!(CreateSession { call }),
            Msg::Opened(call, session) => show!(SessionCreated { session, call }),
            Msg::Acquire(call, session) => show!(Acquire { session, call }),
            Msg::Granted(call) => show!(Granted { call }),
            Msg::Release(call, session) => show!(Release { session, call }),
            Msg::Released(call, true) => show!(Released { call }),
            Msg::Released(call, false) => show!(NotHolder { call }),
        }
    }

    fn show_ret(took_effect: &bool) -> Shown {
        show!(Result { took_effect })
    }

    fn show_state(node: &Self) -> Shown {
        let mut queue = Vec::new();
        for (session, call, _) in &node.queue {
            queue.push(show!(Acquire { session, call }));
        }
        show!(Node { sessions_created: node.sessions, queue, session: node.session })
            .field("awaiting_session", &node.waiting)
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
const ONE: &str = "one thread holds the lock";

/// The scenarios: two threads on one node, and more threads and nodes in the large world.
pub fn scenarios() -> Vec<Scenario<SharedSession>> {
    let base = Scenario::<SharedSession>::new().servers(1).nodes(2).deployable();
    let base = base.never_deployed("a holder's calls must all come from one client process");
    let all_faults = all_faults(base.clone());
    let one_session = base
        .named("shared-session/one-session")
        .about("Threads wait for one shared session, so each can release its lock.")
        .small(|world| world.clients(2).calls(2))
        .large(|world| world.nodes(3).clients(6).calls(10))
        .workload(|client| {
            let op = if client.number.is_multiple_of(2) { Op::Acquire } else { Op::Release };
            worlds::can_finish_round(client, 2).then_some((client.node(), op))
        })
        .needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 2 || it.clients <= 1)
        .monitor(RELEASED, (), |(), event| match event {
            Event::Ended(call, Outcome::Ok(false)) => Err(format!("{call} releases nothing")),
            _ => Ok(()),
        })
        .covers([WAITS.name]);
    vec![
        one_session.clone(),
        one_session
            .breaks(Bug::TwoSessions, RELEASED)
            .about("Two threads each open a session, and a release names the wrong one.")
            .shows_bug(
                "hazelcast/hazelcast-nodejs-client#898",
                "Two concurrent first calls open two sessions.",
            ),
        all_faults.clone(),
        all_faults
            .breaks(ReleaseBug::ReleaseAcquires, EXPECTED)
            .about("A thread's first call is a release, which acquires the lock."),
        all_faults
            .breaks(ReleaseBug::AnyoneReleases, ONE)
            .about("A thread releases the lock of another thread, and then acquires it."),
    ]
}

/// Threads that also release the lock when they don't hold it.
fn all_faults(base: Scenario<SharedSession>) -> Scenario<SharedSession> {
    let script = |_| {
        vec![
            (Op::Release, Outcome::Ok(false)),
            (Op::Acquire, Outcome::Ok(true)),
            (Op::Release, Outcome::Ok(true)),
        ]
    };
    let is_acquire = |call: &CallId| call.number % 3 == 1;
    scripted(base, script)
        .named("shared-session/all-faults")
        .about("One thread holds the lock at a time, and only its release takes effect.")
        .small(|world| world.clients(2).calls(3))
        .large(|world| world.nodes(3).clients(6).calls(9).pauses(2))
        .needs("whole rounds of three calls", |_, world| world.calls.is_multiple_of(3))
        .monitor(ONE, None, move |holder, event| {
            match event {
                Event::Ended(call, Outcome::Ok(true)) if is_acquire(call) => {
                    if let Some(other) = holder.replace(call.process) {
                        return Err(format!("{call} acquires the lock, which {other} holds"));
                    }
                }
                Event::Called(call, _, Op::Release) if *holder == Some(call.process) => {
                    *holder = None;
                }
                _ => {}
            }
            Ok(())
        })
}
