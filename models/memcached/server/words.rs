//! How counterexamples show the commands, replies and items of a memcached server.
//!
//! The names are those of memcached's text protocol (`doc/protocol.txt`). An expiry time of 0 is
//! left out. The model has one reply for `STORED`, `TOUCHED`, `DELETED` and `OK`, which is shown as
//! `OK`, and a miss is shown as `NOT_FOUND`.

use seedbed::{Shown, show};

use crate::parts::words::map;

use super::{Command, Item, Reply, Server};

pub(super) fn operation((key, command): &(String, Command)) -> Shown {
    let shown = match command {
        Command::Get => show!(get { key }),
        Command::Gets => show!(gets { key }),
        Command::Set(value, _) => show!(set { key, value }),
        Command::Add(value, _) => show!(add { key, value }),
        Command::Replace(value, _) => show!(replace { key, value }),
        Command::Cas(value, _, cas_unique) => show!(cas { key, value, cas_unique }),
        Command::Append(value) => show!(append { key, value }),
        Command::Prepend(value) => show!(prepend { key, value }),
        Command::Incr(value) => show!(incr { key, value }),
        Command::Decr(value) => show!(decr { key, value }),
        Command::Touch(_) => show!(touch { key }),
        Command::Delete => show!(delete { key }),
        Command::FlushAll => show!(flush_all),
    };
    shown.optional("exptime", command.expiry().filter(|expiry| *expiry != 0))
}

pub(super) fn reply(reply: &Reply) -> Shown {
    match reply {
        Reply::Value(value) => show!(VALUE { value }),
        Reply::Version(value, cas_unique) => show!(VALUE { value, cas_unique }),
        Reply::Number(number) => Shown::debug(number),
        Reply::Done => show!(OK),
        Reply::NotStored => show!(NOT_STORED),
        Reply::Exists => show!(EXISTS),
        Reply::NotFound => show!(NOT_FOUND),
        Reply::ClientError => show!(CLIENT_ERROR),
    }
}

pub(super) fn state(server: &Server) -> Shown {
    let show_item = |(value, cas_unique): &Item| show!(Item { value, cas_unique });
    let items = map(server.items.iter().map(|(key, item)| (key, show_item(item))));
    let lru_order = Vec::from_iter(server.items.iter().map(|(key, _)| key));
    let shown = show!(Cache { items, last_cas_unique: server.versions });
    shown.field_if(lru_order.len() > 1, "lru_order", &lru_order)
}
