//! The protocol that combines a service's servers with the clients that run a recipe.

mod task;

use std::fmt::{self, Debug, Formatter};

use seedbed_engine::machines::Values;
use serde::{Deserialize, Serialize};

use crate::prelude::*;
use crate::protocol::{Attempt, Effect, Layer, Shown};
use crate::{scenario, show, world};

use super::log::{Answers, Background, Unanswered};
use super::recipe::{AnyRecipe, Recipe, RecipeValue};
use super::request_id::RequestId;
use super::value::AnyValue;
use task::{RETIRED, REUSED, Task};

pub use super::request_id::node_of;

/// A recipe that makes more requests after it was cancelled is taken to go on for ever.
const REQUESTS_AFTER_CANCEL: usize = 1_000;

const CANCELS: Marker<NodeId> = Marker::new("cancels");
const TIMES_OUT: Marker<NodeId> = Marker::new("times out");

/// The configuration of a [`Node`]: the recipe, the service's configuration, and how clients send
/// requests.
pub struct Config<S: Protocol> {
    recipe: AnyRecipe<S>,
    /// The service's configuration.
    pub service: S::Config,
    /// The number of servers, which are the first nodes. Clients are assigned to them round-robin.
    ///
    /// `ctx.nodes()` includes the clients' nodes, so a replicated service needs this number in its
    /// own configuration, too.
    pub servers: u8,
    /// How many times a client retransmits an unanswered request, with the same identifier.
    ///
    /// If the last retransmission is not answered either, the request times out. With 0, a client
    /// sends a request once, and waits as long as the recipe specifies.
    #[doc(alias = "retransmissions")]
    pub resends: u8,
    /// Whether every request has a unique identifier. Set this for a service that deduplicates
    /// requests by their identifiers.
    ///
    /// Otherwise a request may reuse the identifier of an answered one, so that loops have fewer
    /// states. Identifiers are always unique if requests are retransmitted, or if the scenario
    /// duplicates messages.
    #[doc(alias = "unique request ids")]
    pub distinct: bool,
}

/// A message of the combined protocol, [`Node`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg<M, Op, Ret> {
    /// A message of the service's own protocol, between servers.
    Own(M),
    /// A request from a client to a server.
    Request(CallId, Op),
    /// A server's response to a request.
    Response(CallId, Outcome<Ret>),
}

/// A timer of the combined protocol, [`Node`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer<T> {
    /// A timer of the service's own protocol, at a server.
    Own(T),
    /// A client's retransmission timer. After the last retransmission, it times the request out.
    Resend,
    /// The end of a client's timeout or sleep.
    Deadline,
    /// The retransmission timer of a client's background task.
    BackgroundResend,
    /// The end of a timeout or sleep of a client's background task.
    BackgroundDeadline,
}

/// The protocol that combines a service `S` with its clients. Each node is a server or a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(clippy::large_enum_variant, reason = "users match on it, and a server may be as large")]
pub enum Node<S: Protocol> {
    /// A server. It sees each request as a call, and [`node_of`] returns the node that sent it.
    Server(S),
    /// A client, which runs the recipe.
    Client(Client<S>),
}

/// The state of a client node. It runs one call at a time, and at most one background task.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Client<S: Protocol> {
    recipe: AnyRecipe<S>,
    open: Option<Task<S>>,
    background: Option<(AnyRecipe<S>, Task<S>)>,
    /// The result of a background task that finished while a call was open.
    unjoined: Option<AnyValue>,
}

impl<S: Protocol> Protocol for Node<S> {
    types!(
        Config = Config<S>,
        Msg = Msg<S::Msg, S::Op, S::Ret>,
        Timer = Timer<S::Timer>,
        Disk = S::Disk,
        Op = AnyValue,
        Ret = AnyValue,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me.0 >= ctx.config.servers {
            return Node::Client(Client {
                recipe: ctx.config.recipe.clone(),
                open: None,
                background: None,
                unjoined: None,
            });
        }
        let (server, effects) = ctx.within(&Self::LAYER, S::boot);
        perform(effects, ctx);
        Node::Server(server)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (self, input) {
            (Node::Server(server), input) => {
                let input = match input {
                    Recv(_, Msg::Request(id, op)) => Call(id, op),
                    Recv(from, Msg::Own(msg)) => Recv(from, msg),
                    Fired(Timer::Own(timer)) => Fired(timer),
                    // Else all calls would fail, and most properties would hold.
                    Call(..) => panic!("call a client's own node: {} runs the service", ctx.me),
                    _ => return,
                };
                let ((), effects) = ctx.within(&Self::LAYER, |ctx| server.step(input, ctx));
                perform(effects, ctx);
            }
            (Node::Client(client), Call(call, op)) => client.call(call, op, ctx),
            (Node::Client(client), Recv(from, Msg::Response(id, outcome))) => {
                client.hear(id, (from, outcome), ctx);
            }
            (Node::Client(client), Fired(timer)) => client.wait_no_longer(&timer, ctx),
            (Node::Client(client), Cancel(_)) => {
                ctx.mark(CANCELS, ctx.me);
                client.cancel(false, ctx);
            }
            _ => {}
        }
    }

    fn node_role(node: NodeId, config: &Config<S>) -> Option<&'static str> {
        match node.0 < config.servers {
            true => S::node_role(node, &config.service).or(Some("server")),
            false => Some("client"),
        }
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        let (kind, id, contents) = match msg {
            Msg::Own(msg) => return S::show_msg(msg),
            Msg::Request(id, op) => ("request", id, S::show_op(op)),
            Msg::Response(id, Outcome::Ok(ret)) => ("response", id, S::show_ret(ret)),
            Msg::Response(id, Outcome::Failed) => ("response", id, show!(Failed)),
            Msg::Response(id, Outcome::Unknown) => ("response", id, show!(Unknown)),
        };
        RequestId::decode(*id).show(kind, &contents)
    }

    fn show_timer(timer: &Self::Timer) -> Shown {
        Shown::from(match timer {
            Timer::Own(timer) => return S::show_timer(timer),
            Timer::Resend => "retransmission timer",
            Timer::Deadline => "timeout",
            Timer::BackgroundResend => "background retransmission timer",
            Timer::BackgroundDeadline => "background timeout",
        })
    }

    fn show_disk(disk: &S::Disk) -> Shown {
        S::show_disk(disk)
    }

    fn show_state(node: &Self) -> Shown {
        match node {
            Node::Server(server) => S::show_state(server),
            Node::Client(client) => client.show(),
        }
    }

    fn show_erased_op(op: &AnyValue, config: &Config<S>) -> Shown {
        config.recipe.show(RecipeValue::Op(op))
    }

    fn show_erased_ret(ret: &AnyValue, config: &Config<S>) -> Shown {
        config.recipe.show(RecipeValue::Ret(ret))
    }
}

impl<S: Protocol> Node<S> {
    const LAYER: Layer<Self, S> = Layer {
        config: |config| &config.service,
        disk: |disk| disk,
        timer: |timer| if let Timer::Own(timer) = timer { Some(timer) } else { None },
    };

    /// Describes a request or a response that is in flight between two nodes in these states.
    pub(super) fn attempt(
        values: &Values,
        msg: world::Msg,
        ends: [Option<world::State>; 2],
    ) -> Option<Attempt<world::Msg>> {
        let msg: &<Self as Protocol>::Msg = values.msgs.get(msg.0);
        let mut retired = msg.clone();
        let (Msg::Request(id, _) | Msg::Response(id, _)) = &mut retired else { return None };
        let (own, request) = (*id, RequestId::decode(*id));
        *id = RequestId { sequence: RETIRED, ..request }.encode();
        let awaits = |node: &Self| {
            let Node::Client(Client { open, background, .. }) = node else { return false };
            let mut tasks = open.iter().chain(background.iter().map(|(_, task)| task));
            tasks.any(|task| task.id(request.node) == own)
        };
        let is_request = matches!(msg, Msg::Request(..));
        let is_reused = REUSED.contains(&request.sequence);
        let is_awaited = ends.into_iter().flatten().any(|end| awaits(values.states().get(end.0)));
        let retired = world::Msg(values.msgs.number(retired));
        Some(Attempt::new(retired, is_request, is_reused, is_awaited))
    }
}

/// Performs a server's effects. What it returns to a call is a message to the client.
fn perform<S: Protocol>(effects: Vec<Effect<S>>, ctx: &mut Context<Node<S>>) {
    for effect in effects {
        ctx.put(match effect {
            Effect::Save(disk) => Effect::Save(disk),
            Effect::Sync => Effect::Sync,
            Effect::Send(to, msg) => Effect::Send(to, Msg::Own(msg)),
            Effect::Arm(timer, delay) => Effect::Arm(Timer::Own(timer), delay),
            Effect::Disarm(timer) => Effect::Disarm(Timer::Own(timer)),
            Effect::Item(id, _) => panic!("{id} has one answer, and no items"),
            Effect::Reply(id, outcome) => Effect::Send(node_of(id), Msg::Response(id, outcome)),
            Effect::Mark(mark) => Effect::Mark(mark),
        });
    }
}

impl<S: Protocol> Client<S> {
    /// Shows the recipe's state, and what its tasks wait for.
    fn show(&self) -> Shown {
        let mut shown = show!(Client { state: self.recipe.show(RecipeValue::State) });
        shown = match &self.open {
            Some(task) => task.show(shown, &self.recipe),
            None => shown.field("runs", &show!(nothing)).field("awaits", &show!(nothing)),
        };
        if let Some((recipe, task)) = &self.background {
            shown = shown.field("background", &task.show(show!(Task), recipe));
        }
        let result = self.unjoined.as_ref().map(|ret| self.recipe.show(RecipeValue::Ret(ret)));
        shown.optional("background_result", result)
    }

    fn call(&mut self, call: CallId, op: AnyValue, ctx: &mut Context<Node<S>>) {
        if self.open.is_some() {
            return ctx.fail(call);
        }
        self.open = Some(Task::new(call, op));
        self.go_on(false, None, ctx);
    }

    fn task(&mut self, in_background: bool) -> Option<(&AnyRecipe<S>, &mut Task<S>)> {
        match in_background {
            true => self.background.as_mut().map(|(recipe, task)| (&*recipe, task)),
            false => self.open.as_mut().map(|task| (&self.recipe, task)),
        }
    }

    /// Takes an answer, if a task waits for it.
    fn hear(&mut self, id: CallId, answer: (NodeId, Outcome<S::Ret>), ctx: &mut Context<Node<S>>) {
        let in_background = RequestId::decode(id).in_background;
        let Some((_, task)) = self.task(in_background).filter(|(_, task)| task.id(ctx.me) == id)
        else {
            return;
        };
        if let Some(answers) = task.hear(answer) {
            self.go_on(in_background, Some(answers), ctx);
        }
    }

    /// Sends the last request again, or gives it up.
    fn wait_no_longer(&mut self, timer: &Timer<S::Timer>, ctx: &mut Context<Node<S>>) {
        let in_background = matches!(timer, Timer::BackgroundResend | Timer::BackgroundDeadline);
        let Some((_, task)) = self.task(in_background) else { return };
        if matches!(timer, Timer::Deadline | Timer::BackgroundDeadline) || !task.resends(ctx) {
            ctx.mark(TIMES_OUT, ctx.me);
            self.go_on(in_background, Some(Err(Unanswered::TimedOut)), ctx);
        }
    }

    /// Runs a task as far as it comes.
    fn go_on(
        &mut self,
        in_background: bool,
        answers: Option<Answers<S::Ret>>,
        ctx: &mut Context<Node<S>>,
    ) {
        let is_cancelled = answers == Some(Err(Unanswered::Cancelled));
        let Some((recipe, task)) = self.task(in_background) else { return };
        let Some((recipe, outcome, next)) = task.go_on(recipe, answers, ctx) else { return };
        let call = task.call;
        if in_background {
            assert!(next.is_none(), "a background task can't start or stop another");
            self.background = None;
            if let (Outcome::Ok(ret), false) = (outcome, is_cancelled) {
                self.unjoined = Some(ret);
            }
        } else {
            ctx.put(Effect::Reply(call, outcome));
            (self.recipe, self.open) = (recipe, None);
        }
        if next.is_some() {
            self.unjoined = None;
            self.cancel(true, ctx);
        }
        if let Some(ret) = self.unjoined.take_if(|_| self.open.is_none()) {
            self.recipe.join(&ret);
        }
        if let Some(Background::Start(op)) = next {
            self.background = Some((self.recipe.clone(), Task::new(call, op).in_background()));
            self.go_on(true, None, ctx);
        }
    }

    /// Cancels a task. What it still asks, for example to clean up, is sent, but it does not
    /// wait for the answers.
    fn cancel(&mut self, in_background: bool, ctx: &mut Context<Node<S>>) {
        for _ in 0..REQUESTS_AFTER_CANCEL {
            if self.task(in_background).is_none() {
                return;
            }
            self.go_on(in_background, Some(Err(Unanswered::Cancelled)), ctx);
        }
        panic!("a recipe must return when its call is cancelled");
    }
}

impl<S: Protocol> Debug for Client<S> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Client");
        shown.field("recipe", &self.recipe).field("open", &self.open);
        if self.background.is_some() || self.unjoined.is_some() {
            shown.field("background", &self.background).field("unjoined", &self.unjoined);
        }
        shown.finish()
    }
}

impl<S: Protocol> Config<S> {
    /// Creates a configuration with one server and no retransmissions.
    pub fn new(recipe: impl Recipe<Service = S>, service: S::Config) -> Self {
        Config { recipe: AnyRecipe::new(recipe), service, servers: 1, resends: 0, distinct: false }
    }

    /// Whether all requests have different identifiers.
    pub(super) fn is_distinct(&self) -> bool {
        self.distinct || self.resends > 0
    }

    /// The recipe's initial value, which every client starts with.
    ///
    /// # Panics
    /// If the recipe is not of type `R`.
    pub fn recipe<R: Recipe<Service = S>>(&mut self) -> &mut R {
        self.recipe.get_mut()
    }
}

/// A client's previous operation and its outcome, with the types of the recipe `R`. Use it in a
/// workload.
pub fn last<R: Recipe>(
    client: &scenario::Client<'_, Node<R::Service>>,
) -> Option<(R::Op, Outcome<R::Ret>)> {
    let (op, outcome) = client.last?;
    Some((op.get::<R::Op>().clone(), outcome.clone().map(|ret| ret.get::<R::Ret>().clone())))
}

/// The states of the running servers. Use it in a property.
pub fn servers<'a, S: Protocol>(system: &System<'a, Node<S>>) -> impl Iterator<Item = &'a S> {
    system.nodes().filter_map(|node| match node.state() {
        Node::Server(server) => Some(server),
        Node::Client(_) => None,
    })
}

/// The recipe's state at a client node, as of the last completed call, or `None` if the node is a
/// server.
pub fn client<'a, R: Recipe>(node: &scenario::Node<'a, Node<R::Service>>) -> Option<&'a R> {
    match node.state() {
        Node::Client(client) => Some(client.recipe.get()),
        Node::Server(_) => None,
    }
}

/// The running clients, each with its node, its recipe's state as of the last completed call, and
/// the operation of its open call. Use it in a property.
pub fn clients<'a, R: Recipe>(
    system: &System<'a, Node<R::Service>>,
) -> impl Iterator<Item = (NodeId, &'a R, Option<&'a R::Op>)> {
    system.nodes().filter_map(|node| match node.state() {
        Node::Client(Client { recipe, open, .. }) => {
            Some((node.id, recipe.get::<R>(), open.as_ref().map(|open| open.op.get())))
        }
        Node::Server(_) => None,
    })
}

impl<S: Protocol> Clone for Config<S> {
    fn clone(&self) -> Self {
        Config { recipe: self.recipe.clone(), service: self.service.clone(), ..*self }
    }
}

impl<S: Protocol> Debug for Config<S> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config")
            .field("recipe", &self.recipe)
            .field("service", &self.service)
            .field("servers", &self.servers)
            .field("resends", &self.resends)
            .field("distinct", &self.distinct)
            .finish()
    }
}

impl<M: Debug, Op: Debug, Ret: Debug> Debug for Msg<M, Op, Ret> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Msg::Own(msg) => write!(f, "{msg:?}"),
            Msg::Request(id, op) => write!(f, "Request({}: {op:?})", RequestId::decode(*id)),
            Msg::Response(id, Outcome::Ok(ret)) => {
                write!(f, "Response({}: {ret:?})", RequestId::decode(*id))
            }
            Msg::Response(id, outcome) => {
                write!(f, "Response({}: {outcome:?})", RequestId::decode(*id))
            }
        }
    }
}
