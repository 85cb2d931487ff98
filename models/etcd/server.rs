//! An etcd server, as the service of [`seedbed::client`]: a store whose leases may expire.
//!
//! Its node abstracts a whole cluster: it never fails, and neither do connections. But a lease may
//! expire at any time, which models a slow or partitioned client. `rare_timers` bounds the number
//! of expiries. A call may also be cancelled, for example by a timeout. That does not stop a
//! request in flight, which may arrive long after the client has moved on.
//!
//! A lease without keys does not expire. Unless its id is reused, such an expiry would only make
//! the client's next request fail.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use seedbed::client::{self, Msg, Recipe};
use seedbed::judge::object::Object;
use seedbed::prelude::*;
use seedbed::scenario::{self, Event, Property};
use seedbed::{Shown, holds, show};

use super::api::{self, KeyRange, LeaseId, Request, Response, Revision, grant};
use super::messages::Waiting;
use super::store::{Etcd, Store};
use super::words;

pub use super::messages::{Question, Reply};

/// A node of a scenario: the server, or a client that runs a recipe.
pub type Node = client::Node<Server>;

/// The configuration of the server, which is common to all recipes.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Whether the first two clients use the same lease id. The second client then starts without a
    /// session, and can open one after the first client's session has ended.
    pub shared_lease: bool,
    /// Whether the store keeps its history, for clients that watch from a past revision. Otherwise
    /// it is compacted after every request, which saves states.
    pub keeps_past: bool,
    /// Bug: compaction at the revision of a deletion removes the deletion.
    pub loses_deletions: bool,
}

impl Config {
    /// The lease of a client's session.
    pub fn lease(&self, client: NodeId) -> LeaseId {
        match client.0 {
            2 if self.shared_lease => 1,
            number => number.into(),
        }
    }
}

/// The server's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Expire(LeaseId),
}

/// The server: the store, and the pending watches.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    store: Store,
    /// The client that opened the session of each live lease. Only properties read it.
    sessions: BTreeMap<LeaseId, NodeId>,
    waiting: Waiting,
}

impl Protocol for Server {
    types!(Config = Config, Timer = Timer, Op = Question, Ret = Reply);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let store = Etcd { loses_deletions: ctx.config.loses_deletions }.init();
        let (sessions, waiting) = (BTreeMap::new(), BTreeMap::new());
        let mut server = Server { store, sessions, waiting };
        for client in ctx.others() {
            // A second lease with the same id is rejected, as it should be.
            let _ = server.apply(client, &grant(ctx.config.lease(client)), ctx.config);
        }
        server
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(id, Question::Do(request)) => {
                let client = client::node_of(id);
                ctx.reply(id, Reply::Done(self.apply(client, &request, ctx.config)));
                let lease = ctx.config.lease(client);
                if self.store.keys_of(lease).next().is_some() {
                    ctx.arm(Timer::Expire(lease), 1..=100);
                } else {
                    ctx.disarm(Timer::Expire(lease));
                }
            }
            Call(id, question) => question.enqueue(id, &self.store, &mut self.waiting),
            Fired(Timer::Expire(lease)) => self.expire(lease, ctx),
            _ => {}
        }
        for (id, reply) in Question::answered(&mut self.waiting, &self.store) {
            ctx.reply(id, reply);
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("etcd")
    }

    fn show_timer(Timer::Expire(lease): &Timer) -> Shown {
        words::expiry_timer(*lease)
    }

    fn show_op(question: &Question) -> Shown {
        words::show_question(question)
    }

    fn show_ret(reply: &Reply) -> Shown {
        words::show_reply(reply)
    }

    fn show_state(server: &Self) -> Shown {
        server
            .store
            .show_fields(show!(Etcd))
            .field("lease_owners", &server.sessions)
            .field("watchers", &words::show_watchers(&server.waiting))
    }
}

impl Server {
    /// Performs a request.
    fn apply(
        &mut self,
        from: NodeId,
        request: &Request,
        config: &Config,
    ) -> Result<Response, api::Error> {
        let response = self.store.apply(request);
        match (request, &response) {
            (Request::LeaseGrant { id, .. }, Ok(_)) => {
                self.sessions.insert(*id, from);
            }
            (Request::LeaseRevoke(id), _) => {
                self.sessions.remove(id);
            }
            _ => {}
        }
        if !config.keeps_past {
            // The compaction is rejected if nothing has changed.
            let _ = self.store.apply(&Request::Compact(self.store.revision()));
        }
        response
    }

    fn expire(&mut self, lease: LeaseId, ctx: &mut Context<Self>) {
        ctx.mark("expires", lease);
        let revoked = self.apply(ctx.me, &Request::LeaseRevoke(lease), ctx.config);
        assert!(revoked.is_ok(), "a lease expires once");
    }

    pub fn store(&self) -> &Store {
        &self.store
    }
}

impl Question {
    /// Registers a watch. A client has one watch at a time, and the delayed watch of a cancelled
    /// call does not replace a newer one.
    pub(super) fn enqueue(mut self, id: CallId, store: &Store, waiting: &mut Waiting) {
        if let Question::AwaitEvent(watch) = &mut self
            && watch.start_revision == 0
        {
            watch.start_revision = store.revision() + 1;
        }
        let client = client::node_of(id);
        if waiting.get(&client).is_none_or(|(before, _)| *before < id) {
            waiting.insert(client, (id, self));
        }
    }

    /// Removes the watches that have fired, and returns their replies.
    pub(super) fn answered(waiting: &mut Waiting, store: &Store) -> Vec<(CallId, Reply)> {
        let mut answers = Vec::new();
        waiting.retain(|_, (id, question)| {
            question.outcome(store).map(|reply| answers.push((*id, reply))).is_none()
        });
        answers
    }

    fn outcome(&mut self, store: &Store) -> Option<Reply> {
        match self {
            // A key that existed at a revision has been deleted since if and only if it does not
            // exist now, or was created later. So the current state tells what a watch from that
            // revision would see, and the store needs no history.
            Question::AwaitDeletion(key, revision) => {
                let key = KeyRange::one(key.clone());
                let is_there =
                    store.find(&key, Revision::MAX).any(|kv| kv.create_revision <= *revision);
                (!is_there && store.revision() >= *revision).then_some(Reply::Deleted)
            }
            Question::AwaitEvent(watch) => match store.watch(watch) {
                Ok(seen) if seen.events.is_empty() && seen.compact_revision.is_none() => {
                    // The revisions that the watch has seen may now be compacted.
                    watch.start_revision = watch.start_revision.max(seen.revision + 1);
                    None
                }
                Ok(seen) => Some(Reply::Happened(seen)),
                Err(error) => Some(Reply::Done(Err(error))),
            },
            Question::Do(_) => unreachable!("it was done at once"),
        }
    }
}

/// A scenario in which clients of etcd run this recipe.
///
/// `rare_timers` bounds the number of lease expiries, and is 0 unless the scenario sets it.
pub fn scenario(recipe: impl Recipe<Service = Server>, config: Config) -> Scenario<Node> {
    let clients = client::scenario(recipe, config).steady_servers();
    clients.rare(|timer| matches!(timer, client::Timer::Own(_))).rare_timers(0)
}

/// Whether the session that this client opened is alive.
pub fn has_session(system: &System<'_, Node>, client: NodeId) -> bool {
    client::servers(system).any(|server| server.sessions.values().any(|opened| *opened == client))
}

/// Whether there is at most one of these clients. `claim` says what is true of them.
pub(super) fn at_most_one(mut clients: impl Iterator<Item = NodeId>, claim: &str) -> bool {
    let Some(first) = clients.next() else { return true };
    clients.all(|second| holds!(false, "{first} and {second} both {claim}"))
}

/// A property that is checked whenever a call returns.
///
/// `holds` receives the client, and whether the client's session had a key when the store sent it
/// the last response.
pub fn at_return<R: Recipe<Service = Server>>(
    name: &'static str,
    holds: impl Fn(&R, bool) -> bool + Send + Sync + 'static,
) -> Property<Node> {
    Property::monitor(name, Sessions::default(), move |sessions, event, node| match node {
        Some(node) => sessions.next(event, node, &holds),
        None => Ok(()),
    })
}

/// The property that a client's session had a key when the store sent the last response of a call,
/// if the call's operation `needs_key` and its result `is_success`.
pub(super) fn has_key_on_success<R: Recipe<Service = Server>>(
    name: &'static str,
    needs_key: fn(&R::Op) -> bool,
    is_success: fn(&R::Ret) -> bool,
) -> Property<Node> {
    Property::<Node>::monitor(name, Claims::default(), move |claims, event, node| {
        let Claims { sessions, calls_that_need_key: open } = claims;
        let mut claims_key = false;
        match event {
            Event::Called(call, _, op) if needs_key(op.get()) => {
                open.insert(*call);
            }
            Event::Ended(call, outcome) => {
                let succeeds = matches!(outcome, Outcome::Ok(ret) if is_success(ret.get()));
                claims_key = open.remove(call) && succeeds;
            }
            _ => {}
        }
        node.map_or(Ok(()), |node| {
            sessions.next(event, node, |_: &R, had_key| had_key || !claims_key)
        })
    })
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Claims {
    sessions: Sessions,
    calls_that_need_key: BTreeSet<CallId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Sessions(BTreeMap<NodeId, Session>);

/// A client's pending request, and whether its session had a key when the store sent it the last
/// response.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Session {
    asked: Option<CallId>,
    had_key: bool,
}

/// Leaves out the request's identifier, which looks like that of another client's call.
impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        show!(Session { had_key_at_last_response: self.had_key }).fmt(f)
    }
}

impl Sessions {
    fn next<R: Recipe<Service = Server>>(
        &mut self,
        event: &Event<'_, Node>,
        node: &scenario::Node<'_, Node>,
        holds: impl Fn(&R, bool) -> bool,
    ) -> Result<(), String> {
        match (event, node.state()) {
            (Event::Sent(client, _, Msg::Request(id, _)), _) => {
                self.0.entry(*client).or_default().asked = Some(*id);
            }
            (Event::Sent(_, client, Msg::Response(id, _)), client::Node::Server(server)) => {
                let Session { asked, had_key } = self.0.entry(*client).or_default();
                if *asked == Some(*id) {
                    let lease = node.config.service.lease(*client);
                    *had_key = server.store.keys_of(lease).next().is_some();
                }
            }
            (Event::Ended(call, outcome), _) => {
                let Session { asked, had_key } = self.0.entry(node.id).or_default();
                *asked = None;
                if client::client(node).is_some_and(|client| !holds(client, *had_key)) {
                    let key = if *had_key { "a key" } else { "no key" };
                    let outcome = (*outcome).clone().map(|ret| R::show_ret(ret.get()));
                    return Err(format!(
                        "{call} ends with {outcome:?}, but the session of {} had {key} when etcd \
                         sent the last response",
                        node.id
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
