//! Clients of a service, written as `async fn`s.
//!
//! A *service* is any protocol that answers calls, such as a key-value store. A [`Recipe`] is a
//! client program that uses the service, such as a lock built on the store. It reads like the
//! client of a real system: it sends a request, awaits the response, and continues. [`Node`]
//! combines the service and the recipe into one protocol, and [`scenario()`] creates a scenario for
//! that protocol. The first nodes are servers, by default one, and all other nodes are clients.
//! Requests and responses are messages, so they are subject to all network and node faults. A
//! service answers each request once, so it can't stream a response with `ctx.item`.
//!
//! A future can be neither cloned nor compared, so it can't be the state of a node. Instead, a
//! client keeps a log of the responses so far. When another response arrives, the recipe is
//! re-executed from its start, and takes the earlier responses from the log. The state space is as
//! small as that of a hand-written state machine if the log is small: each request says which part
//! of its response to keep, and [`Connection::repeat`] keeps only the state of a loop.
//!
//! [`Connection::at`] sends a request to specific servers, and waits for the first response or for
//! a quorum. [`Either`] is a service with two kinds of server. [`Connection::spawn`] starts a
//! background task. [`Over`] runs a recipe against another service that accepts the same requests.
//!
//! A recipe may retry forever after timeouts, and `check` still terminates:
//! `docs/internals/semantics.md` explains how, in the section *Client programs*.
//!
//! A recipe must be deterministic: given the same responses, it must make the same requests. So it
//! must not read a clock or draw random numbers. If a re-execution diverges from the log, the
//! client panics, and the panic is reported as a violation.
//!
//! ```
//! use seedbed::client::{self, AnyValue, Connection, Recipe, Unanswered};
//! use seedbed::prelude::*;
//!
//! /// A service that stores a counter.
//! #[derive(Clone, Debug, PartialEq, Eq, Hash)]
//! struct Counter(u8);
//!
//! #[derive(Clone, Debug, PartialEq, Eq, Hash)]
//! enum Request {
//!     Read,
//!     Write(u8),
//! }
//!
//! impl Protocol for Counter {
//!     types!(Op = Request, Ret = u8);
//!
//!     fn boot(_: &mut Context<Self>) -> Self {
//!         Counter(0)
//!     }
//!
//!     fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
//!         let Call(id, request) = input else { return };
//!         if let Request::Write(value) = request {
//!             self.0 = value;
//!         }
//!         ctx.reply(id, self.0);
//!     }
//! }
//!
//! /// Increments the counter with a read and a separate write.
//! #[derive(Clone, Debug, PartialEq, Eq, Hash)]
//! struct Increment;
//!
//! impl Recipe for Increment {
//!     type Service = Counter;
//!     type Op = ();
//!     type Ret = Result<u8, Unanswered>;
//!
//!     async fn run(&mut self, (): (), counter: &Connection<'_, Counter>) -> Self::Ret {
//!         let value = counter.ask(Request::Read, |value| value).await?;
//!         counter.ask(Request::Write(value + 1), |value| value).await
//!     }
//! }
//!
//! let scenario = client::scenario(Increment, ())
//!     .clients(2)
//!     .calls(1)
//!     .workload(|client| (client.node(), AnyValue::new(())))
//!     .in_the_end("both are counted", |system| {
//!         client::servers(system).all(|counter| counter.0 == 2)
//!     });
//! // Both read 0, and both write 1.
//! scenario.check().assert_violated("both are counted");
//! ```

mod either;
mod log;
mod node;
mod over;
mod recipe;
mod request_id;
mod servers;
mod sync_cell;
mod value;

pub use either::Either;
pub use log::{Connection, Unanswered};
pub use node::{Client, Config, Msg, Node, Timer, client, clients, last, node_of, servers};
pub use over::{Over, StandsFor};
pub use recipe::{AnyRecipe, Recipe};
pub use servers::Servers;
pub use value::AnyValue;

use crate::protocol::{Checkable, Protocol};
use crate::scenario::{Params, Scenario};

/// Creates a scenario whose clients run `recipe` against a service with the configuration
/// `service`.
///
/// Each client has a node of its own, so the number of nodes is raised to at least the number of
/// servers plus the number of clients.
pub fn scenario<R: Recipe>(
    recipe: R,
    service: <R::Service as Protocol>::Config,
) -> Scenario<Node<R::Service>>
where
    R::Service: Checkable,
{
    on_nodes_of_their_own(Config::new(recipe, service))
}

/// The part of [`scenario`] that is compiled once for all recipes of a service.
fn on_nodes_of_their_own<S: Checkable>(config: Config<S>) -> Scenario<Node<S>> {
    let scenario = Scenario::with_config(config).attempts(Node::<S>::attempt);
    // The identifier of a request has its call's number, but no process.
    let scenario = scenario.never_deployed("a recipe's requests have ids for only one short run");
    scenario.servers(1).adapt(|scenario| {
        let Params { nodes, clients, faults, .. } = scenario.params.clone();
        let mut servers = scenario.server_count();
        let scenario = scenario.with(|config: &mut Config<_>| {
            servers = servers.max(config.servers.into());
            config.servers = u8::try_from(servers).expect("a world has few nodes");
            config.distinct |= faults.duplicates > 0;
        });
        scenario.servers(servers).nodes(nodes.max(servers + clients))
    })
}
