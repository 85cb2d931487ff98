//! How counterexamples show anti-entropy gossip.
//!
//! A database is a map from keys to entries. An entry is shown with the two parts of its timestamp,
//! which are the time and the replica that breaks ties. The entry of a deleted key is shown as a
//! tombstone, and not by the value that encodes it.

use seedbed::{Shown, show};

use crate::parts::words::map;

use super::{DELETED, Database, Entry, Gossip, Msg, Op, Stamp, Timer};

pub fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Push(all) => show!(Push { entries: entries(all) }),
        Msg::Pull(newer) => show!(PullReply { entries: entries(newer) }),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Gossip => show!("gossip timer"),
        Timer::Commit(call) => show!("commit wait timer" { call }),
    }
}

pub fn operation(op: &Op) -> Shown {
    match op {
        Op::Write(key, value) => show!(Write { key, value }),
        Op::Read(key) => show!(Read { key }),
        Op::Delete(key) => show!(Delete { key }),
    }
}

pub fn disk(database: &Database) -> Shown {
    show!(Disk { database: entries(database) })
}

pub fn state(state: &Gossip) -> Shown {
    show!(Replica { database: entries(&state.database), changed_since_push: state.has_news })
}

pub fn entries(database: &Database) -> Shown {
    map(database.iter().map(|(key, it)| (show!("key {key}"), entry(it))))
}

pub fn entry(entry: &Entry) -> Shown {
    let Stamp { time: timestamp, replica: writer } = entry.stamp;
    match entry.value {
        DELETED => show!(Tombstone { timestamp, writer }),
        value => show!(Entry { value, timestamp, writer }),
    }
}
