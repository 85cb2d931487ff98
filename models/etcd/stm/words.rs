//! How counterexamples show the bank's operations, and the attempts of its transactions.
//!
//! An account is shown by its key. An attempt has its read set with the revision of each value, its
//! write set, and the revision of its commit if that succeeded. The isolation checkers call the
//! attempts `T0`, `T1` and so on, so their reasons get a legend.

use models_parts::words::map;
use seedbed::{Shown, show};

use crate::transactions::Transaction;

use super::{Op, account};

pub(super) fn show_operation(op: &Op) -> Shown {
    match *op {
        Op::Open => show!(OpenAccounts),
        Op::Transfer(from, to) => show!(TransferHalf { from: account(from), to: account(to) }),
        Op::Close(from, to) => show!(CloseAccount { account: account(from), to: account(to) }),
        Op::Note(from) => show!(CopyBalance { from: account(from), to: "note" }),
        Op::Forget => show!(DeleteIfExists { key: "note" }),
    }
}

pub(super) fn show_attempts(attempts: &[Transaction]) -> Shown {
    Shown::debug(&Vec::from_iter(attempts.iter().map(show_attempt)))
}

fn show_attempt(attempt: &Transaction) -> Shown {
    let reads = attempt.reads.iter().map(|(key, revision)| (key, show!("revision {revision}")));
    let name = if attempt.committed.is_some() { show!(Committed) } else { show!(Aborted) };
    // An empty transaction sends no request, and has no revision.
    name.optional("revision", attempt.committed.filter(|revision| *revision > 0))
        .optional("snapshot", attempt.snapshot)
        .field("reads", &map(reads))
        .field("writes", &attempt.writes)
}

/// A checker's reason, followed by each attempt that it names.
pub(super) fn with_legend(reason: &str, all: &[Transaction]) -> String {
    let mut text = reason.to_owned();
    for (number, transaction) in all.iter().enumerate() {
        let name = format!("T{number}");
        if reason.split([' ', ',']).any(|word| word == name) {
            text += &format!("; {name} is {}", show_attempt(transaction));
        }
    }
    text
}
