//! The children of one ZooKeeper znode, with ephemeral sequential znodes, sessions, one-shot
//! watches and `sync`.
//!
//! One server that never fails represents the ensemble of Hunt et al., *ZooKeeper: Wait-free
//! Coordination for Internet-scale Systems* (USENIX ATC 2010),
//! <https://www.usenix.org/legacy/event/atc10/tech/full_papers/Hunt.pdf>. Writes are atomic. Reads
//! and watches see a follower's copy, which catches up when a write is acknowledged, on `Sync`, or
//! after some time. A session begins with its first request, and its znodes are deleted when it
//! ends. To begin or to close a session is a write, so a new session sees all earlier writes. The
//! connection may be lost after a `Create` has taken effect but before its response arrives.
//!
//! The model has no heartbeats: once a session has created a znode, it may expire at any time.
//! [`versioned`] adds data and versions. `tests/zookeeper.rs` compares both with a real ZooKeeper.

pub mod versioned;
pub(super) mod words;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use seedbed::client::{self, Recipe};
use seedbed::prelude::*;
use seedbed::{Shown, holds};

pub type Node = client::Node<Store>;

/// A session id: the client's node, and the number of its earlier sessions.
pub type Session = (NodeId, u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Znode {
    pub number: u32,
    pub owner: Session,
    /// The call that created the znode. Together with `is_shared`, it is the prefix of the znode's
    /// name.
    pub call: CallId,
    pub is_shared: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    Create(CallId, bool),
    /// Deletes the znode with this number, and also succeeds if there is none.
    Delete(u32),
    Children,
    Sync,
    /// Returns as soon as one of these znodes does not exist.
    WatchNodes(Vec<u32>),
    /// Returns as soon as the children differ from this list, or for `None` from the current
    /// children.
    WatchChildren(Option<Vec<Znode>>),
    Close,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Expire(Session),
    CatchUp,
}

/// A znode's data, and how often it has been set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Content {
    data: u32,
    version: u32,
}

/// One server's copy of the persistent parent and its children.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Tree {
    parent: Content,
    children: Vec<(Znode, Content)>,
    /// The number of children that were ever created, which is the next sequence number.
    created: u32,
}

impl Tree {
    fn znodes(&self) -> Vec<Znode> {
        self.children.iter().map(|(znode, _)| *znode).collect()
    }

    fn position(&self, number: u32) -> Option<usize> {
        self.children.iter().position(|(znode, _)| znode.number == number)
    }

    fn delete(&mut self, number: u32) {
        self.children.retain(|(znode, _)| znode.number != number);
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Store {
    leader: Tree,
    follower: Tree,
    begun: BTreeSet<Session>,
    pub ended: Vec<Session>,
    watches: Vec<(CallId, Session, Request)>,
    losses: u8,
}

pub const EXPIRES: Marker<NodeId> = Marker::new("a session expires");
pub const LOSES: Marker<NodeId> = Marker::new("a connection is lost");

impl Protocol for Store {
    // The configuration says how often a connection may be lost. A request of a session that has
    // ended fails.
    types!(Config = u8, Timer = Timer, Op = (Session, Request), Ret = Vec<Znode>);

    fn boot(_: &mut Context<Self>) -> Self {
        Store::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        self.handle(input, Store::serve, ctx);
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(words::ROLE)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::show_timer(timer)
    }

    fn show_op((session, request): &Self::Op) -> Shown {
        words::show_request(*session, request)
    }

    fn show_ret(znodes: &Self::Ret) -> Shown {
        words::show_znodes(znodes)
    }

    fn show_state(store: &Self) -> Shown {
        words::show_state(store)
    }
}

/// A service that is built on the store, and whose requests have the type `R`.
trait Service<R>:
    Protocol<Config = u8, Timer = Timer, Op = (Session, R), Ret: From<Vec<Znode>>>
{
}

impl Service<Request> for Store {}

impl Store {
    /// Applies the rules for sessions, the follower and watches. `serve` executes a request of a
    /// live session.
    fn handle<R, S: Service<R>>(
        &mut self,
        input: Input<S>,
        serve: fn(&mut Store, CallId, Session, R, &mut Context<S>),
        ctx: &mut Context<S>,
    ) {
        match input {
            Call(id, (session, _)) if self.ended.contains(&session) => ctx.fail(id),
            Call(id, (session, request)) => {
                if self.begun.insert(session) {
                    self.catch_up();
                }
                serve(self, id, session, request, ctx);
            }
            Fired(Timer::Expire(session)) => {
                ctx.mark(EXPIRES, session.0);
                self.end(session, ctx);
            }
            Fired(Timer::CatchUp) => self.catch_up(),
            Recv(..) | Cancel(_) => {}
        }
        if self.follower == self.leader {
            ctx.disarm(Timer::CatchUp)
        } else {
            ctx.arm(Timer::CatchUp, 1..=30)
        }
        let fires = |(.., watch): &mut (_, _, Request)| match watch {
            Request::WatchNodes(numbers) => {
                numbers.iter().any(|number| self.follower.position(*number).is_none())
            }
            Request::WatchChildren(seen) => *seen != Some(self.follower.znodes()),
            _ => unreachable!("it is a watch"),
        };
        for (id, ..) in self.watches.extract_if(.., fires) {
            ctx.reply(id, Vec::new().into());
        }
    }

    fn serve<R, S: Service<R>>(
        &mut self,
        id: CallId,
        session: Session,
        request: Request,
        ctx: &mut Context<S>,
    ) {
        match request {
            Request::Children => ctx.reply(id, self.follower.znodes().into()),
            Request::Create(call, is_shared) => {
                let znode = Znode { number: self.leader.created, owner: session, call, is_shared };
                self.leader.children.push((znode, Content::default()));
                self.leader.created += 1;
                ctx.arm(Timer::Expire(session), 5..=100);
                self.acknowledge_or_disconnect(id, session, vec![znode].into(), ctx);
            }
            Request::Delete(number) => {
                self.leader.delete(number);
                self.acknowledge(id, Vec::new().into(), ctx);
            }
            Request::Sync => self.acknowledge(id, Vec::new().into(), ctx),
            Request::Close => {
                self.end(session, ctx);
                self.acknowledge(id, Vec::new().into(), ctx);
            }
            Request::WatchChildren(None) => {
                let watch = Request::WatchChildren(Some(self.follower.znodes()));
                self.watches.push((id, session, watch));
            }
            Request::WatchChildren(_) | Request::WatchNodes(_) => {
                self.watches.push((id, session, request))
            }
        }
    }

    fn catch_up(&mut self) {
        self.follower.clone_from(&self.leader);
    }

    /// Answers a request that went through the leader. The follower first applies all writes.
    fn acknowledge<S: Protocol>(&mut self, id: CallId, response: S::Ret, ctx: &mut Context<S>) {
        self.catch_up();
        ctx.reply(id, response);
    }

    /// Acknowledges a write, unless the connection is lost first.
    fn acknowledge_or_disconnect<R, S: Service<R>>(
        &mut self,
        id: CallId,
        session: Session,
        response: S::Ret,
        ctx: &mut Context<S>,
    ) {
        if self.losses < *ctx.config && ctx.choose_from("ConnectionLoss", [false, true]) {
            self.losses += 1;
            ctx.mark(LOSES, session.0);
            ctx.give_up(id);
        } else {
            self.acknowledge(id, response, ctx);
        }
    }

    fn end<R, S: Service<R>>(&mut self, session: Session, ctx: &mut Context<S>) {
        self.ended.push(session);
        self.ended.sort_unstable();
        self.leader.children.retain(|(znode, _)| znode.owner != session);
        ctx.disarm(Timer::Expire(session));
        self.watches.extract_if(.., |it| it.1 == session).for_each(|(id, ..)| ctx.fail(id));
    }
}

pub const GOES_ON: &str = "nobody waits for ever";

/// A scenario in which clients run `recipe` against the store, with at most `losses` connection
/// losses. The setting `rare_timers` bounds the number of sessions that expire.
pub fn scenario(recipe: impl Recipe<Service = Store>, losses: u8) -> Scenario<Node> {
    client::scenario(recipe, losses)
        .steady_servers()
        .rare(|timer| matches!(timer, client::Timer::Own(Timer::Expire(_))))
        .rare_timers(0)
        .may_block()
        .in_the_end(GOES_ON, have_all_returned)
        .deployable()
}

fn have_all_returned(system: &System<'_, Node>) -> bool {
    let mut open = system.clients.iter().filter_map(|client| client.open);
    open.all(|(call, client)| {
        holds!(
            false,
            "the call {call} of {client} never returns; the ensemble has {}",
            String::from_iter(client::servers(system).map(words::znodes_and_watches))
        )
    })
}
