//! An etcd, as the service of [`seedbed::client`]: a store whose leases may expire.
//!
//! Its node stands for a whole cluster: it never fails, and neither do connections. But a lease may
//! expire at any time, because its client is slow or cut off. The budget for that is `rare_timers`.
//! And a call may be cancelled, for example by a timeout. Nothing stops a request that is on its
//! way: it may still arrive, long after the client has gone on.
//!
//! A lease without keys does not expire. If its name is not used again, this would only refuse the
//! client's next request.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::client::{self, Msg, Recipe};
use seedbed::judge::object::Object;
use seedbed::prelude::*;
use seedbed::scenario::{self, Event, Property};

use super::api::{
    self, KeyRange, LeaseId, Request, Response, Revision, Watch, WatchResponse, grant,
};
use super::store::{Etcd, Store};

/// The system that recipes run in.
pub type Node = client::Node<Server>;

/// What is the same for all recipes.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Whether the first two clients have chosen the same name for their leases. Then the second
    /// has no session at the start, and can open one after the end of the first one's.
    pub shared_lease: bool,
    /// Whether the store keeps the past, for clients that watch what has happened before. This
    /// makes more states.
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

/// What a client asks.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Question {
    /// To do this at once.
    Do(Request),
    /// To say when a key is deleted that existed at a revision: a watch from there on, up to the
    /// first deletion.
    AwaitDeletion(String, Revision),
    /// To say what happens first from a revision on. The store must keep the past.
    AwaitEvent(Watch),
}

/// The answer to a question.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reply {
    /// The request was done, or refused.
    Done(Result<Response, api::Error>),
    /// The key is deleted.
    Deleted,
    /// Something has happened.
    Happened(WatchResponse),
}

/// The server's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Expire(LeaseId),
}

/// The store, and what it still has to say.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    store: Store,
    /// Who opened the session of each lease that is alive. Only properties read it.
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
            // A second lease of the same name is refused, as it should be.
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
            // If nothing is new, this is refused.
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

/// What each client waits for.
pub(super) type Waiting = BTreeMap<NodeId, (CallId, Question)>;

impl Question {
    /// A client waits for one thing. A late question of a cancelled call does not replace a new
    /// one.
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

    /// The answers to all who waited for what has now happened.
    pub(super) fn answered(waiting: &mut Waiting, store: &Store) -> Vec<(CallId, Reply)> {
        let mut answers = Vec::new();
        waiting.retain(|_, (id, question)| {
            question.outcome(store).map(|reply| answers.push((*id, reply))).is_none()
        });
        answers
    }

    fn outcome(&mut self, store: &Store) -> Option<Reply> {
        match self {
            // A key existed at a revision and was deleted since: this is so if and only if it does
            // not exist now, or was created later. So the present tells what a watch from that
            // revision would see, and the store needs no past.
            Question::AwaitDeletion(key, revision) => {
                let key = KeyRange::one(key.clone());
                let is_there =
                    store.find(&key, Revision::MAX).any(|kv| kv.create_revision <= *revision);
                (!is_there && store.revision() >= *revision).then_some(Reply::Deleted)
            }
            Question::AwaitEvent(watch) => match store.watch(watch) {
                Ok(seen) if seen.events.is_empty() && seen.compact_revision.is_none() => {
                    // What it has seen may be compacted.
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

/// Clients of etcd with this recipe. So many leases may expire as there are `rare_timers`: none, if
/// a scenario does not say otherwise.
pub fn scenario(recipe: impl Recipe<Service = Server>, config: Config) -> Scenario<Node> {
    let clients = client::scenario(recipe, config).steady_servers();
    clients.rare(|timer| matches!(timer, client::Timer::Own(_))).rare_timers(0)
}

/// Whether the session that this client opened is alive.
pub fn has_session(system: &System<'_, Node>, client: NodeId) -> bool {
    client::servers(system).any(|server| server.sessions.values().any(|opened| *opened == client))
}

/// A property of each call that returns: `holds` gets its client, and whether the client's session
/// had a key when the store gave it the last answer.
pub fn at_return<R: Recipe<Service = Server>>(
    name: &'static str,
    holds: impl Fn(&R, bool) -> bool + Send + Sync + 'static,
) -> Property<Node> {
    Property::monitor(name, Told::default(), move |told, event, node| match node {
        Some(node) => told.next(event, node, &holds),
        None => Ok(()),
    })
}

/// What each client was told: the request that it waits for, and whether its session had a key when
/// the store gave it the last answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Told(BTreeMap<NodeId, (Option<CallId>, bool)>);

impl Told {
    fn next<R: Recipe<Service = Server>>(
        &mut self,
        event: &Event<'_, Node>,
        node: &scenario::Node<'_, Node>,
        holds: impl Fn(&R, bool) -> bool,
    ) -> Result<(), String> {
        match (event, node.state()) {
            (Event::Sent(client, _, Msg::Request(id, _)), _) => {
                self.0.entry(*client).or_default().0 = Some(*id);
            }
            (Event::Sent(_, client, Msg::Response(id, _)), client::Node::Server(server)) => {
                let (asked, had_key) = self.0.entry(*client).or_default();
                if *asked == Some(*id) {
                    let lease = node.config.service.lease(*client);
                    *had_key = server.store.keys_of(lease).next().is_some();
                }
            }
            (Event::Ended(call, _), _) => {
                let (asked, had_key) = self.0.entry(node.id).or_default();
                *asked = None;
                if client::client(node).is_some_and(|client| !holds(client, *had_key)) {
                    let key = if *had_key { "a key" } else { "no key" };
                    return Err(format!("at the last answer to {call}, its session had {key}"));
                }
            }
            _ => {}
        }
        Ok(())
    }
}
