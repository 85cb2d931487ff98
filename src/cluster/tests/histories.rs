//! The typed calls of each object reach its judge: a store passes, and fails if it forgets.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};

use seedbed_cluster::objects::*;
use seedbed_cluster::{Cluster, Object};
use serde_json::{Value, json};

use crate::service::{PORT, ask, serve, short};

/// The state of all objects.
#[derive(Default)]
struct Store {
    values: BTreeMap<String, Value>,
    elements: VecDeque<Value>,
    count: u64,
    holder: Option<Value>,
    calls: u32,
}

impl Store {
    fn apply(&mut self, [operation, key, value, expected]: [Value; 4]) -> Value {
        let key = key.to_string();
        match operation.as_str().unwrap() {
            "get" => json!(self.values.get(&key)),
            "put" => json!(self.values.insert(key, value)),
            "cas" if self.values.get(&key) != Some(&expected) => json!(false),
            "cas" => json!(self.values.insert(key, value).is_some()),
            "push" => {
                self.elements.push_back(value);
                Value::Null
            }
            "pop" => json!(self.elements.pop_front()),
            "list" => json!(self.elements),
            "add" => {
                self.count += value.as_u64().unwrap();
                json!(self.count)
            }
            "lock" => json!(*self.holder.get_or_insert(value.clone()) == value),
            _ => json!(self.holder.take_if(|holder| *holder == value).is_some()),
        }
    }
}

/// The result of an operation at the store.
async fn call<T: serde::de::DeserializeOwned>(mut request: Value) -> T {
    request.as_array_mut().unwrap().resize(4, Value::Null);
    serde_json::from_str(&ask(&request.to_string()).await.unwrap()).unwrap()
}

/// Tests a store of `object` that is correct, and one that forgets all after each tenth call.
/// `make` makes a call for the client with the given name.
fn test<O: Object + Copy>(
    object: O,
    property: &str,
    make: impl AsyncFn(O::Call, &str) + Copy + Send + 'static,
) {
    let cluster = |forgets: bool| -> Cluster<O> {
        let store = Arc::new(Mutex::new(Store::default()));
        let handle = move |request: &str| {
            let mut store = store.lock().unwrap();
            store.calls += 1;
            if forgets && store.calls == 10 {
                *store = Store::default();
            }
            store.apply(serde_json::from_str(request).unwrap()).to_string()
        };
        // The bug is no race, and the search for preemption points is slow.
        let servers = short().rate(30.0).preemptions(!forgets).history(object);
        servers.servers(["s1"], PORT, async |node| serve(node, handle).await).clients(
            2,
            async move |mut client| {
                while let Some(next) = client.next().await {
                    make(next, client.name()).await;
                }
            },
        )
    };
    cluster(false).simulate(0..1).assert_holds();
    cluster(true).simulate(0..20).assert_violated(property);
}

async fn make_kv_call(next: KvCall, _: &str) {
    match next {
        KvCall::Read { key, reply } => reply.returns(call(json!(["get", key])).await),
        KvCall::Write { key, value, reply } => {
            call::<Value>(json!(["put", key, value])).await;
            reply.ok();
        }
        KvCall::Cas { key, expected, value, reply } => {
            reply.returns(call(json!(["cas", key, value, expected])).await);
        }
        _ => unreachable!(),
    }
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn kv() {
    test(Kv, "linearizable", async |next, name| {
        assert!(!matches!(next, KvCall::Cas { .. }));
        make_kv_call(next, name).await;
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn cas_kv() {
    test(CasKv, "linearizable", make_kv_call);
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn set() {
    test(Set, "linearizable", async |next, _| match next {
        SetCall::Add { element, reply } => {
            call::<()>(json!(["push", 0, element])).await;
            reply.ok();
        }
        SetCall::Read { reply } => reply.returns(call(json!(["list"])).await),
        _ => unreachable!(),
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn counter() {
    test(Counter, "linearizable", async |next, _| match next {
        CounterCall::Add { delta, reply } => {
            call::<u64>(json!(["add", 0, delta])).await;
            reply.ok();
        }
        CounterCall::Read { reply } => reply.returns(call(json!(["add", 0, 0])).await),
        _ => unreachable!(),
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn queue() {
    test(Queue, "linearizable", async |next, _| match next {
        QueueCall::Enqueue { value, reply } => {
            call::<()>(json!(["push", 0, value])).await;
            reply.ok();
        }
        QueueCall::Dequeue { reply } => reply.returns(call(json!(["pop"])).await),
        _ => unreachable!(),
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn lock() {
    test(Lock, "linearizable", async |next, name| {
        let (operation, reply) = match next {
            LockCall::Acquire { reply } => ("lock", reply),
            LockCall::Release { reply } => ("unlock", reply),
            _ => unreachable!(),
        };
        match call(json!([operation, 0, name])).await {
            true => reply.ok(),
            false => reply.fail("another client has the lock"),
        }
    });
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
#[cfg_attr(target_os = "linux", ignore = "slow")]
fn unique_ids() {
    test(UniqueIds, "unique-ids", async |reply, _| {
        reply.returns(call::<u64>(json!(["add", 0, 1])).await.to_string());
    });
}
