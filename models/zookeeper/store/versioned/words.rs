//! How counterexamples show the requests and responses that have data and versions.
//!
//! They have the names of ZooKeeper's API, in which the expected version -1 matches any version. A
//! field of a znode's `Stat`, other than the version, is left out while it has its default value.
//! All other requests are shown as those of the basic store are.

use seedbed::{Shown, show};

use super::{Path, Request, Response};
use crate::zookeeper::store::Session;
use crate::zookeeper::store::words::{show_request, show_session, show_znodes};

pub(super) fn show_versioned_request(sender: Session, asked: &Request) -> Shown {
    let expected = |version: Option<u32>| version.map_or(-1, i64::from);
    let shown = match *asked {
        Request::Basic(ref basic) => return show_request(sender, basic),
        Request::GetData { path: read } => show!(getData { path: show_path(read) }),
        Request::SetData { path: written, data, version } => {
            show!(setData { path: show_path(written), data, version: expected(version) })
        }
        Request::Delete { number, version } => {
            show!(delete { sequence: number, version: expected(version) })
        }
    };
    shown.field("in", &show_session(sender))
}

fn show_path(path: Path) -> String {
    match path {
        Path::Parent => "/parent".to_owned(),
        Path::Child(sequence) => format!("/parent/{sequence}"),
    }
}

pub(super) fn show_response(response: &Response) -> Shown {
    match response {
        Response::Basic(all) => show_znodes(all),
        Response::Data { data, stat } => show!(OK { data, version: stat.version })
            .field_if(stat.cversion > 0, "cversion", &stat.cversion)
            .optional("ephemeral_owner", stat.ephemeral_owner.map(show_session))
            .field_if(stat.num_children > 0, "num_children", &stat.num_children),
        Response::Deleted => show!(OK),
        Response::NoNode | Response::BadVersion => Shown::debug(response),
    }
}
