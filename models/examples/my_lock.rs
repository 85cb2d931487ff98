//! A minimal lock over etcd, written as a recipe: the client that creates the key holds the lock.
//!
//! `cargo run -p models --example my_lock` checks every interleaving of two clients. To see what is
//! wrong with this lock, add `.rare_timers(1)`, which lets a lease expire. etcd then deletes the
//! key, and a second client creates it while the first still believes that it holds the lock.
//! `models/etcd/mutex.rs` shows the remedy, and `docs/designs/async-clients.md` explains recipes.

use models::etcd::api::CompareTarget;
use models::etcd::client::{Error, Etcd, Node, delete, is};
use models::etcd::server::{self, Config, Server};
use seedbed::client::{AnyValue, Connection, Recipe, clients, last};
use seedbed::prelude::*;

/// Whether this client believes that it holds the lock.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct MyLock(bool);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Op {
    TryLock,
    Unlock,
}

impl Recipe for MyLock {
    type Service = Server;
    type Op = Op;
    type Ret = Result<bool, Error>;

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = Etcd::new(server);
        let (mine, absent) = (etcd.put("my-lock"), is("my-lock", CompareTarget::Create(0)));
        self.0 = match op {
            Op::TryLock => etcd.txn([absent], [mine], [], |txn| txn.succeeded).await?,
            Op::Unlock => etcd.request(delete("my-lock"), |_| false).await?,
        };
        Ok(self.0)
    }
}

fn scenario() -> Scenario<Node> {
    server::scenario(MyLock(false), Config::default())
        .named("my-lock")
        .clients(2)
        .calls(4)
        .workload(|client| {
            let has_lock = matches!(last::<MyLock>(client), Some((_, Outcome::Ok(Ok(true)))));
            (client.node(), AnyValue::new(if has_lock { Op::Unlock } else { Op::TryLock }))
        })
        .always("one holder", |system| {
            clients::<MyLock>(system).filter(|(_, lock, open)| lock.0 && open.is_none()).count()
                <= 1
        })
}

fn main() {
    println!("{}", scenario().check());
}

#[test]
fn there_is_one_holder() {
    scenario().check().assert_holds();
}
