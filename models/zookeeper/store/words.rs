//! How counterexamples show requests, responses and the store: with the names of ZooKeeper's API.
//!
//! A child is identified by its sequence number. The call that created it serves as the GUID in
//! its name, by which a client finds it after a connection loss. A watch is a request of its own,
//! whose response is the notification.

use seedbed::{Shown, show};

use super::{Content, Request, Session, Store, Timer, Tree, Znode};

pub(super) const ROLE: &str = "ensemble";

pub(super) fn show_session((client, number): Session) -> Shown {
    show!("session {number} of {client}")
}

pub(in crate::zookeeper) fn show_znode(znode: &Znode) -> Shown {
    show!(Znode { sequence: znode.number, guid: znode.call })
        .field_if(znode.is_shared, "kind", &show!(read))
        .field("ephemeral_owner", &show_session(znode.owner))
}

pub(super) fn show_znodes(znodes: &[Znode]) -> Shown {
    show!(OK { znodes: Vec::from_iter(znodes.iter().map(show_znode)) })
}

pub(super) fn show_request(sender: Session, request: &Request) -> Shown {
    let shown = match request {
        Request::Create(guid, is_shared) => {
            show!(create { mode: show!("ephemeral sequential"), guid }).field_if(
                *is_shared,
                "kind",
                &show!(read),
            )
        }
        Request::Delete(sequence) => show!(delete { sequence }),
        Request::Children => show!(getChildren),
        Request::Sync => show!(sync),
        Request::WatchNodes(sequences) => show!("exists watch" { sequences }),
        Request::WatchChildren(None) => show!("getChildren watch" { changes_since: show!(now) }),
        Request::WatchChildren(Some(seen)) => {
            let sequences = Vec::from_iter(seen.iter().map(|znode| znode.number));
            show!("getChildren watch" { changes_since: show!(Children { sequences }) })
        }
        Request::Close => show!(closeSession),
    };
    shown.field("in", &show_session(sender))
}

pub(super) fn show_timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Expire(expiring) => show!("session timeout").field("for", &show_session(*expiring)),
        Timer::CatchUp => show!("follower catch-up timer"),
    }
}

pub(super) fn show_state(store: &Store) -> Shown {
    let live = store.begun.iter().filter(|begun| !store.ended.contains(begun));
    show!(Ensemble {
        leader: show_tree(&store.leader),
        follower: show_tree(&store.follower),
        live_sessions: Vec::from_iter(live.copied().map(show_session)),
        ended_sessions: Vec::from_iter(store.ended.iter().copied().map(show_session)),
        watches: show_watches(store),
        connection_losses: store.losses,
    })
}

/// What explains why a client waits.
pub(super) fn znodes_and_watches(store: &Store) -> String {
    let children = Vec::from_iter(store.leader.znodes().iter().map(show_znode));
    format!("the znodes {children:?} and the watches {:?}", show_watches(store))
}

fn show_watches(store: &Store) -> Vec<Shown> {
    store.watches.iter().map(|(_, sender, watch)| show_request(*sender, watch)).collect()
}

fn show_tree(tree: &Tree) -> Shown {
    let children =
        tree.children.iter().map(|(child, content)| with_data(show_znode(child), *content));
    with_data(show!(DataTree), tree.parent)
        .field("children", &Vec::from_iter(children))
        .field("next_sequence", &tree.created)
}

/// Appends a znode's data and version to the fields of `shown`, if the data was ever set.
fn with_data(shown: Shown, Content { data, version }: Content) -> Shown {
    shown.field_if(version > 0, "data", &data).field_if(version > 0, "version", &version)
}
