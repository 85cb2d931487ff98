//! A memcached server, as a pure state machine.
//!
//! [`seedbed::judge::object::memcached`] defines the effect of each command on its item. The server
//! adds expiry, as memcached's `doc/protocol.txt` specifies it, and a capacity with
//! least-recently-used (LRU) eviction. It has no disk, so a crash empties it, and its version
//! numbers start over at 1. Servers do not communicate with each other. `tests/memcached.rs`
//! compares the model with a real memcached.

mod words;

use seedbed::judge::object::memcached::{Expiry, Item, is_valid};
use seedbed::prelude::*;
use seedbed::{Shown, show};

pub use seedbed::judge::object::memcached::{Command, Reply};

/// The longest relative expiry. A greater value is an absolute Unix time.
pub const THIRTY_DAYS: Expiry = 30 * 24 * 60 * 60;

#[derive(Clone, Debug)]
pub struct Config {
    /// The maximum number of items.
    pub capacity: usize,
    /// The Unix time at which the server's clock shows 0. A unit of time is a second.
    pub epoch: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Expire(pub String);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Server {
    /// The items, from the least to the most recently used.
    items: Vec<(String, Item)>,
    versions: u64,
}

pub const EVICTS: Marker<NodeId> = Marker::new("an item is evicted");
pub const EXPIRES: Marker<NodeId> = Marker::new("an item expires");

impl Protocol for Server {
    types!(Config = Config, Timer = Expire, Op = (String, Command), Ret = Reply);

    fn boot(_: &mut Context<Self>) -> Self {
        Server::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, (_, Command::FlushAll)) => {
                self.items.drain(..).for_each(|(key, _)| ctx.disarm(Expire(key)));
                ctx.reply(call, Reply::Done);
            }
            Call(call, (key, _)) if !is_valid(&key) => ctx.reply(call, Reply::ClientError),
            Call(call, (key, command)) => {
                let reply = self.apply(key, &command, ctx);
                ctx.reply(call, reply);
            }
            Fired(Expire(key)) => {
                ctx.mark(EXPIRES, ctx.me);
                self.items.retain(|it| it.0 != key);
            }
            Recv(..) | Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &Config) -> Option<&'static str> {
        Some("cache")
    }

    fn show_timer(Expire(key): &Expire) -> Shown {
        show!("expiry timer" { key })
    }

    fn show_op(op: &(String, Command)) -> Shown {
        words::operation(op)
    }

    fn show_ret(reply: &Reply) -> Shown {
        words::reply(reply)
    }

    fn show_state(server: &Self) -> Shown {
        words::state(server)
    }
}

impl Server {
    pub fn value(&self, key: &str) -> Option<&str> {
        self.items.iter().find(|it| it.0 == key).map(|(_, (value, _))| value.as_str())
    }

    fn apply(&mut self, key: String, command: &Command, ctx: &mut Context<Self>) -> Reply {
        let mut item = self.items.extract_if(.., |it| it.0 == key).next().map(|it| it.1);
        let reply = command.apply(&mut item, self.versions + 1);
        self.versions = self.versions.max(item.as_ref().map_or(0, |it| it.1));
        match command.expiry().filter(|_| reply == Reply::Done) {
            None => {}
            Some(0) => ctx.disarm(Expire(key.clone())),
            Some(expiry) => {
                let now =
                    if expiry > THIRTY_DAYS { ctx.config.epoch + i64::from(ctx.now()) } else { 0 };
                match expiry - now {
                    ..=0 => item = None,
                    left => ctx.arm(Expire(key.clone()), u32::try_from(left).unwrap_or(u32::MAX)),
                }
            }
        }
        match item {
            Some(item) => self.items.push((key, item)),
            None => ctx.disarm(Expire(key)),
        }
        if self.items.len() > ctx.config.capacity {
            ctx.mark(EVICTS, ctx.me);
            ctx.disarm(Expire(self.items.remove(0).0));
        }
        reply
    }
}
