//! The clients of a cluster, which get their steps or calls from the seed.

use std::io;
use std::marker::PhantomData;

use serde_json::Value;

use crate::node::Node;
use crate::reply::Step;

/// What the clients of a cluster get from the seed: plain [`Steps`], or the calls of an object
/// whose history is checked. Only this package implements the trait.
pub trait Object: 'static {
    /// A step or a call, with the [`Reply`](crate::Reply) that ends it.
    type Call;

    /// The name of the object in a cluster file.
    #[doc(hidden)]
    const NAME: Option<&'static str>;
    /// The operations of the load, unless these are all that the object has.
    #[doc(hidden)]
    const OPERATIONS: Option<&'static [&'static str]> = None;

    /// The call for a `request` of the simulation.
    #[doc(hidden)]
    fn call(request: &Value) -> Self::Call;
}

/// The default of a cluster: its clients get a [`Step`] at a time, and check the results
/// themselves.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Steps;

impl Object for Steps {
    type Call = Step;
    const NAME: Option<&'static str> = None;

    fn call(_: &Value) -> Step {
        Step::without_result()
    }
}

/// Waits for the next request of the simulation; `None` after the last.
fn next_request() -> Option<Value> {
    let line = io::stdin().lines().next()?.expect("a client can read its input");
    Some(serde_json::from_str(&line).expect("a request is JSON"))
}

/// The client that a plain closure is to run. It is an iterator over its steps or calls, which
/// waits for the moment of each, and ends when the faults have ended and the servers have
/// recovered.
#[derive(Debug)]
pub struct BlockingClient<O = Steps> {
    node: Node,
    object: PhantomData<fn() -> O>,
}

impl<O: Object> BlockingClient<O> {
    pub(crate) fn new(node: Node) -> Self {
        BlockingClient { node, object: PhantomData }
    }

    /// The host name of this client: `c1`, `c2` and so on.
    pub fn name(&self) -> &str {
        self.node.name()
    }

    /// The position of this client among those that run the same closure, from 0.
    pub fn index(&self) -> usize {
        self.node.index()
    }
}

impl<O: Object> Iterator for BlockingClient<O> {
    type Item = O::Call;

    fn next(&mut self) -> Option<O::Call> {
        Some(O::call(&next_request()?))
    }
}

/// The client that an async closure is to run.
#[cfg(feature = "tokio")]
#[derive(Debug)]
pub struct Client<O = Steps> {
    node: Node,
    requests: tokio::sync::mpsc::UnboundedReceiver<Value>,
    object: PhantomData<fn() -> O>,
}

#[cfg(feature = "tokio")]
impl<O: Object> Client<O> {
    pub(crate) fn new(node: Node) -> Self {
        let (sender, requests) = tokio::sync::mpsc::unbounded_channel();
        std::thread::spawn(move || {
            std::iter::from_fn(next_request).try_for_each(|request| sender.send(request))
        });
        Client { node, requests, object: PhantomData }
    }

    /// The host name of this client: `c1`, `c2` and so on.
    pub fn name(&self) -> &str {
        self.node.name()
    }

    /// The position of this client among those that run the same closure, from 0.
    pub fn index(&self) -> usize {
        self.node.index()
    }

    /// Waits for the moment of the next step or call. Returns `None` when the faults have ended and
    /// the servers have recovered. This is cancel-safe.
    pub async fn next(&mut self) -> Option<O::Call> {
        Some(O::call(&self.requests.recv().await?))
    }
}
