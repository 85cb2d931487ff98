//! How counterexamples show the messages and states of the file lock.
//!
//! The server's file is shown with the fencing token under which each block was written, although
//! only the properties know that token. The server and the clients have the same type of state. A
//! client's fields are shown only while it has an open call.

use seedbed::{Shown, show};

use super::{FileLock, Msg};

/// A message without its call.
pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Lock | Msg::Read => Shown::debug(msg),
        Msg::Taken => show!(Busy),
        Msg::Truncate(token) => show!(Truncate { token }),
        Msg::Append(token, block, false) => show!(Append { block, token }),
        Msg::Append(token, checksum, true) => show!(AppendAndUnlock { checksum, token }),
        Msg::Go(token) => show!(Ok { token }),
        Msg::Expired => show!(LeaseExpired),
        Msg::File(blocks) => show!(File { blocks }),
    }
}

pub(super) fn state(node: &FileLock) -> Shown {
    let shown =
        show!(Node { file: file(node), newest_token: node.token, is_locked: node.is_locked });
    let Some((call, op, responses)) = node.open else { return shown };
    shown.field("open_call", &show!(Call { id: call, op, responses }))
}

/// The blocks of the server's file.
pub(super) fn file(server: &FileLock) -> Vec<Shown> {
    server.file.iter().map(|(data, token)| show!(Block { data, token })).collect()
}
