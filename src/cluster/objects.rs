//! The objects whose histories a cluster can check, and their calls.
//!
//! With [`Cluster::history`](crate::Cluster::history), the seed draws calls of an object in place
//! of steps. A client makes each call at the servers, and passes the result to its [`Reply`]. It
//! must not repeat a write, unless the service applies that only once. The history of all clients
//! must then satisfy a consistency model, by default linearizability.
//!
//! ```no_run
//! # async fn get(_: &str) -> std::io::Result<Option<String>> { Ok(None) }
//! # async fn put(_: &str, _: &str) -> std::io::Result<()> { Ok(()) }
//! # async fn serve() {}
//! use seedbed_cluster::Cluster;
//! use seedbed_cluster::objects::{Kv, KvCall};
//!
//! Cluster::new()
//!     .history(Kv)
//!     .servers(["store"], 80, async |_| serve().await)
//!     .clients(3, async |mut client| {
//!         while let Some(call) = client.next().await {
//!             match call {
//!                 KvCall::Read { key, reply } if let Ok(value) = get(&key).await => {
//!                     reply.returns(value);
//!                 }
//!                 KvCall::Write { key, value, reply } if put(&key, &value).await.is_ok() => {
//!                     reply.ok();
//!                 }
//!                 // The outcome is unknown.
//!                 _ => {}
//!             }
//!         }
//!     })
//!     .simulate(0..20)
//!     .assert_holds();
//! ```

use std::marker::PhantomData;

use seedbed_programs::clusters::cluster::OWN_OBJECT;
pub use seedbed_programs::clusters::own_object::Choices;
use seedbed_programs::clusters::own_object::SequentialObject;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::client::Object;
use crate::reply::Reply;

/// The value of a field of a request.
fn typed<T: DeserializeOwned>(field: &Value) -> T {
    T::deserialize(field).expect("the simulation draws the calls of this object")
}

/// A store with a string for each key, which is read and written.
#[derive(Clone, Copy, Debug)]
pub struct Kv;

/// A store with a string for each key, which also has compare-and-set.
#[derive(Clone, Copy, Debug)]
pub struct CasKv;

/// A call of a [`Kv`] or a [`CasKv`].
#[derive(Debug)]
#[non_exhaustive]
pub enum KvCall {
    /// Reads the value of a key.
    Read {
        /// The key to read.
        key: String,
        /// The end of the call, with `None` if the key has no value.
        reply: Reply<Option<String>>,
    },
    /// Sets the value of a key.
    Write {
        /// The key to write.
        key: String,
        /// The new value.
        value: String,
        /// The end of the call, which has no result.
        reply: Reply<()>,
    },
    /// Sets the value of a key if it is the expected one. Only a [`CasKv`] has this call.
    Cas {
        /// The key to write.
        key: String,
        /// The value that the key must have.
        expected: String,
        /// The new value.
        value: String,
        /// The end of the call, with whether the key had the expected value.
        reply: Reply<bool>,
    },
}

impl Object for Kv {
    type Call = KvCall;
    const NAME: Option<&'static str> = CasKv::NAME;
    const OPERATIONS: Option<&'static [&'static str]> = Some(&["read", "write"]);

    fn call(request: &Value) -> KvCall {
        CasKv::call(request)
    }
}

impl Object for CasKv {
    type Call = KvCall;
    const NAME: Option<&'static str> = Some("kv");

    fn call(request: &Value) -> KvCall {
        let key = typed(&request["key"]);
        let value = &request["value"];
        match request["f"].as_str() {
            Some("read") => KvCall::Read { key, reply: Reply::with_result() },
            Some("write") => {
                KvCall::Write { key, value: typed(value), reply: Reply::without_result() }
            }
            _ => {
                let (expected, value) = typed(value);
                KvCall::Cas { key, expected, value, reply: Reply::with_result() }
            }
        }
    }
}

/// A set of numbers that only grows.
#[derive(Clone, Copy, Debug)]
pub struct Set;

/// A call of a [`Set`].
#[derive(Debug)]
#[non_exhaustive]
pub enum SetCall {
    /// Adds an element.
    Add {
        /// A number that no other call adds.
        element: u64,
        /// The end of the call, which has no result.
        reply: Reply<()>,
    },
    /// Reads the whole set.
    Read {
        /// The end of the call, with the elements in any order.
        reply: Reply<Vec<u64>>,
    },
}

impl Object for Set {
    type Call = SetCall;
    const NAME: Option<&'static str> = Some("set");

    fn call(request: &Value) -> SetCall {
        match request["f"].as_str() {
            Some("add") => {
                SetCall::Add { element: typed(&request["value"]), reply: Reply::without_result() }
            }
            _ => SetCall::Read { reply: Reply::with_result() },
        }
    }
}

/// A counter that begins at 0.
#[derive(Clone, Copy, Debug)]
pub struct Counter;

/// A call of a [`Counter`].
#[derive(Debug)]
#[non_exhaustive]
pub enum CounterCall {
    /// Adds to the counter.
    Add {
        /// The number to add.
        delta: u64,
        /// The end of the call, which has no result.
        reply: Reply<()>,
    },
    /// Reads the counter.
    Read {
        /// The end of the call, with the count.
        reply: Reply<u64>,
    },
}

impl Object for Counter {
    type Call = CounterCall;
    const NAME: Option<&'static str> = Some("counter");

    fn call(request: &Value) -> CounterCall {
        match request["f"].as_str() {
            Some("add") => {
                CounterCall::Add { delta: typed(&request["value"]), reply: Reply::without_result() }
            }
            _ => CounterCall::Read { reply: Reply::with_result() },
        }
    }
}

/// A queue of numbers, which leave it in the order in which they have entered.
#[derive(Clone, Copy, Debug)]
pub struct Queue;

/// A call of a [`Queue`].
#[derive(Debug)]
#[non_exhaustive]
pub enum QueueCall {
    /// Appends a value.
    Enqueue {
        /// A number that no other call appends.
        value: u64,
        /// The end of the call, which has no result.
        reply: Reply<()>,
    },
    /// Removes the first value.
    Dequeue {
        /// The end of the call, with `None` if the queue is empty.
        reply: Reply<Option<u64>>,
    },
}

impl Object for Queue {
    type Call = QueueCall;
    const NAME: Option<&'static str> = Some("queue");

    fn call(request: &Value) -> QueueCall {
        match request["f"].as_str() {
            Some("enqueue") => QueueCall::Enqueue {
                value: typed(&request["value"]),
                reply: Reply::without_result(),
            },
            _ => QueueCall::Dequeue { reply: Reply::with_result() },
        }
    }
}

/// A lock that at most one client holds, and that only its holder releases.
#[derive(Clone, Copy, Debug)]
pub struct Lock;

/// A call of a [`Lock`]. Each client gets the two in turn.
#[derive(Debug)]
#[non_exhaustive]
pub enum LockCall {
    /// Takes the lock for this client.
    Acquire {
        /// The end of the call, which must [`fail`](Reply::fail) if another client holds the lock.
        reply: Reply<()>,
    },
    /// Releases the lock.
    Release {
        /// The end of the call, which must [`fail`](Reply::fail) if the client lacks the lock.
        reply: Reply<()>,
    },
}

impl Object for Lock {
    type Call = LockCall;
    const NAME: Option<&'static str> = Some("owned-mutex");

    fn call(request: &Value) -> LockCall {
        match request["f"].as_str() {
            Some("acquire") => LockCall::Acquire { reply: Reply::without_result() },
            _ => LockCall::Release { reply: Reply::without_result() },
        }
    }
}

/// A generator of ids, of which no two may be equal. Its call is only the [`Reply`] for a new id.
#[derive(Clone, Copy, Debug)]
pub struct UniqueIds;

impl Object for UniqueIds {
    type Call = Reply<String>;
    const NAME: Option<&'static str> = Some("unique-ids");

    fn call(_: &Value) -> Reply<String> {
        Reply::with_result()
    }
}

/// A sequential object of your own, for [`Cluster::history_of`](crate::Cluster::history_of). Its
/// call is an operation, with the [`Reply`] for its response.
#[derive(Debug)]
pub struct Own<O>(pub(crate) PhantomData<O>);

impl<O: SequentialObject> Object for Own<O> {
    type Call = (O::Op, Reply<O::Ret>);
    const NAME: Option<&'static str> = Some(OWN_OBJECT);

    fn call(request: &Value) -> Self::Call {
        (typed(&request["op"]), Reply::with_result())
    }
}
