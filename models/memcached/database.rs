//! The database behind the caches, which stores one value on disk.
//!
//! The database can check fencing tokens, as the store in `locks/lease_lock.rs` does. It may also
//! have an asynchronous replica, which receives each write after a delay. Each request returns a
//! value: the one that was read, or the one that the database holds afterwards.

use serde::{Deserialize, Serialize};

use seedbed::client::node_of;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use crate::parts::recovery;

pub type Data = u32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Query {
    Read,
    Write(Data),
    /// Writes, unless a write with a newer fencing token has been accepted.
    Fenced(u64, Data),
    ReadReplica,
    /// Waits until the replica has all writes.
    Replicated,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replicate;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Database {
    replica: Data,
    waiting: Vec<CallId>,
}

pub const WRITES: Marker<Data> = Marker::new("the database is written");
pub const REFUSES: Marker<u64> = Marker::new("an old token is refused");

impl Protocol for Database {
    // The configuration says whether there is a replica. The disk has the newest token and the
    // value.
    types!(Config = bool, Timer = Replicate, Disk = (u64, Data), Op = Query, Ret = Data);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        Database::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (newest, value) = *ctx.disk();
        match input {
            Call(call, Query::Fenced(token, _)) if token < newest => {
                ctx.mark(REFUSES, token);
                ctx.fail(call);
            }
            Call(call, Query::Fenced(token, data)) => write(call, (token, data), ctx),
            Call(call, Query::Write(data)) => write(call, (newest, data), ctx),
            Call(call, Query::ReadReplica) => ctx.reply(call, self.replica),
            Call(call, Query::Replicated) if self.replica != value => self.waiting.push(call),
            Call(call, Query::Read | Query::Replicated) => ctx.reply(call, value),
            Fired(Replicate) => {
                self.replica = value;
                self.waiting.drain(..).for_each(|call| ctx.reply(call, value));
            }
            Recv(..) | Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &bool) -> Option<&'static str> {
        Some("database")
    }

    fn show_timer(_: &Replicate) -> Shown {
        show!("replication timer")
    }

    fn show_op(query: &Query) -> Shown {
        match query {
            Query::Fenced(token, value) => show!(Write { value, token }),
            Query::Replicated => show!(AwaitReplication),
            Query::Read | Query::Write(_) | Query::ReadReplica => Shown::debug(query),
        }
    }

    fn show_ret(value: &Data) -> Shown {
        show!("Value({value})")
    }

    fn show_disk((token, value): &(u64, Data)) -> Shown {
        show!(Row { value }).field_if(*token > 0, "newest_token", token)
    }

    fn show_state(database: &Self) -> Shown {
        let awaiting_replication = Vec::from_iter(database.waiting.iter().copied().map(node_of));
        show!(Database { replica_value: database.replica, awaiting_replication })
    }
}

fn write(call: CallId, (token, data): (u64, Data), ctx: &mut Context<Database>) {
    ctx.save((token, data));
    ctx.sync();
    ctx.mark(WRITES, data);
    if *ctx.config {
        ctx.arm(Replicate, 1..=60);
    }
    ctx.reply(call, data);
}
