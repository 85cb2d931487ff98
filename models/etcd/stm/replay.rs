//! A sequential specification of the bank: the store must contain what the committed calls leave
//! behind if they run one after the other, in the order of their commits.
//!
//! Commits are ordered by revision, with read-only ones after the write of the same revision. The
//! store is compared only when no call is open. A call that is cancelled or returns an error stays
//! open, because it may have committed, so the rest of that run is not compared.

use std::collections::BTreeMap;

use seedbed::client;
use seedbed::prelude::*;
use seedbed::scenario::Property;

use crate::api::{KeyRange, Revision};
use crate::client::Node;
use crate::store::Store;

use super::{ACCOUNTS, Op, Ret, account, money};

pub(super) const REPLAYED: &str = "the store reflects the committed calls";

/// The value of each key.
type Contents = BTreeMap<String, String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Commit {
    /// The store's revision after the commit.
    revision: Revision,
    is_read_only: bool,
    op: Op,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Replay {
    /// The calls whose outcome is not known, each with the store's revision when it began. A
    /// cancelled call stays here, which ends the comparisons.
    open: BTreeMap<CallId, (Op, Revision)>,
    commits: Vec<Commit>,
    revision: Revision,
    stored: Contents,
}

/// The property that compares the store with the specification whenever no call is open.
pub(super) fn property() -> Property<Node> {
    Property::<Node>::monitor(REPLAYED, Replay::default(), |replay, event, node| {
        match (event, node.map(|node| node.state())) {
            (_, Some(client::Node::Server(server))) => replay.observe(server.store()),
            (Event::Called(call, _, op), _) => {
                replay.open.insert(*call, (*op.get(), replay.revision));
            }
            (Event::Ended(call, Outcome::Ok(ret)), _) => return replay.end(*call, ret.get()),
            _ => {}
        }
        Ok(())
    })
}

impl Replay {
    fn observe(&mut self, store: &Store) {
        if store.revision() > self.revision {
            let keys = KeyRange::prefix("");
            let found = store.find(&keys, Revision::MAX);
            self.stored = found.map(|kv| (kv.key.clone(), kv.value.clone())).collect();
            self.revision = store.revision();
        }
    }

    fn end(&mut self, call: CallId, ret: &Ret) -> Result<(), String> {
        let Ok(attempts) = ret else { return Ok(()) };
        let (last, failed) = attempts.split_last().ok_or("a call succeeds without an attempt")?;
        let (mut op, began) = self.open.remove(&call).expect("the call has begun");
        if let Op::Transfer(from, _) = &mut op {
            // Each failed attempt moves on to the next account.
            *from = (*from + failed.len()) % ACCOUNTS;
        }
        // An empty transaction sends no request, and reports revision 0.
        let revision = last.committed.ok_or("a call succeeds without a commit")?.max(began);
        self.commits.push(Commit { revision, is_read_only: last.writes.is_empty(), op });
        self.commits.sort_by_key(|commit| (commit.revision, commit.is_read_only));
        if !self.open.is_empty() {
            return Ok(());
        }
        let mut expected = Contents::new();
        self.commits.iter().for_each(|commit| perform(commit.op, &mut expected));
        if expected != self.stored {
            return Err(format!(
                "the store has {:?}, but the committed calls in order leave {expected:?}",
                self.stored
            ));
        }
        Ok(())
    }
}

fn perform(op: Op, contents: &mut Contents) {
    let value = |number| contents.get(&account(number)).cloned().unwrap_or_default();
    match op {
        Op::Open => contents.extend((0..ACCOUNTS).map(|number| (account(number), "100".into()))),
        Op::Transfer(from, to) => {
            let (payer, payee) = (money(&value(from)), money(&value(to)));
            if from != to && payer >= 2 {
                contents.insert(account(from), (payer - payer / 2).to_string());
                contents.insert(account(to), (payee + payer / 2).to_string());
            }
        }
        Op::Close(from, to) => {
            let sum = money(&value(from)) + money(&value(to));
            if contents.remove(&account(from)).is_some() {
                contents.insert(account(to), sum.to_string());
            }
        }
        Op::Note(number) => {
            let balance = value(number);
            contents.insert("note".to_owned(), balance);
        }
        Op::Forget => {
            contents.remove("note");
        }
    }
}
