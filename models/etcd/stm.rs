//! etcd's software transactional memory: a transaction reads and writes keys as if it were alone,
//! and runs again if its commit finds a conflict.
//!
//! This is <cite>`concurrency.STM` of etcd's Go client</cite> (`client/v3/concurrency/stm.go`). To
//! use it, write a function like `transfer` and pass it to `transaction`. Its reads are remembered,
//! and its writes wait for the commit, which is one request: if what was read is unchanged, then
//! write. The clients are those of etcd's example: they move money between accounts.
//!
//! What the levels guarantee, with the two corrections below:
//!
//! | level | committed transactions | all attempts | first committer wins |
//! |---|---|---|---|
//! | `SerializableSnapshot` | strict serializable | see a snapshot | yes |
//! | `Serializable` | strict serializable | see a snapshot | no |
//! | `RepeatableReads` | strict serializable | no (`read-skew`) | no |
//! | `ReadCommitted` | lose updates (`read-committed`) | no | no |
//!
//! Connections neither lose nor duplicate messages, and nodes don't crash. Whoever cancels a call
//! does not know whether it commits: if he tries it again, the money may move twice. The store's
//! node stands for a whole cluster, so no read is stale, as one from a member that lags behind
//! would be (etcd's issue 11963).
//!
//! Two bugs are still in etcd (`old-prefetch`, `blind-write`). Here, when a commit fails, the next
//! attempt reads all keys again at one revision, that of the failed commit. And the commit first
//! reads the keys that are written but were not read.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

use seedbed::client::{self, AnyValue, Connection, Msg, Recipe};
use seedbed::prelude::*;
use seedbed::protocol::Value;

use super::api::{
    Compare, CompareResult, CompareTarget, KeyRange, Put, Request, Response, Revision, TxnResponse,
};
use super::client::{Error, Etcd, Node, delete, get, get_at, is};
use super::server::{Config, Question, Server, scenario};
use super::store::Store;
use super::transactions::{Transaction, first_committer_wins, opaque, strict_serializable};

/// The mark of a transaction whose commit finds a conflict.
const RUNS_AGAIN: &str = "runs again";

/// Where its bugs were seen.
const RECIPE: &str = "etcd's STM https://pkg.go.dev/go.etcd.io/etcd/client/v3/concurrency#STM";

/// etcd's isolation levels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Isolation {
    /// Like `Serializable`, and no other transaction has written meanwhile what this one writes.
    SerializableSnapshot,
    /// All reads are at the revision of the first one. The commit compares them.
    Serializable,
    /// Each key is read once, at any revision. The commit compares them.
    RepeatableReads,
    /// Each key is read once, at any revision. The commit compares nothing.
    ReadCommitted,
}

/// The bugs of etcd's transactions. The first two were corrected in 2017.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// The commit only asks whether a key was written after it was read. A deleted key has the
    /// revision 0, so it was not.
    UnseenDeletion,
    /// The snapshot is taken for as old as the oldest key in it. If the key that a transaction
    /// writes is newer, it never commits.
    KeyRevision,
    /// What a failed attempt read stays, though the next one may first read another key, at a newer
    /// revision. Its commit fails, but until then it sees a state that never existed, for example a
    /// sum of 0 to divide by.
    OldPrefetch,
    BlindWrite,
}

/// How transactions run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Options {
    pub isolation: Isolation,
    /// A bug of these transactions alone. A variant names its bug with [`Scenario::breaks`].
    pub bug: Option<Bug>,
}

impl Options {
    fn has(self, bug: Bug, etcd: &Etcd<'_>) -> bool {
        self.bug == Some(bug) || etcd.has(bug)
    }
}

/// A key as it was read.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Read {
    value: String,
    /// The revision of the last write; 0 if the key did not exist.
    written: Revision,
    /// The revision that was read.
    at: Revision,
}

type ReadSet = BTreeMap<String, Read>;

/// One attempt at a transaction.
pub struct Stm<'a> {
    etcd: &'a Etcd<'a>,
    options: Options,
    /// The number of failed attempts before this one.
    pub failed: usize,
    /// The revision of the first read, if the later ones use it, too.
    snapshot: Option<Revision>,
    reads: ReadSet,
    /// `None` deletes the key.
    writes: BTreeMap<String, Option<String>>,
    /// What the last attempt read when it failed.
    prefetched: ReadSet,
}

/// Runs a transaction until it commits: etcd's `NewSTM`. If it returns an error, nothing is
/// written. Also returns what its attempts read and wrote, for a judge.
pub async fn transaction<T: Value>(
    etcd: &Etcd<'_>,
    options: Options,
    apply: impl AsyncFn(&mut Stm<'_>) -> Result<T, Error>,
) -> Result<(T, Vec<Transaction>), Error> {
    etcd.repeat((ReadSet::new(), Vec::new()), async |(prefetched, mut attempts)| {
        let (reads, writes) = (ReadSet::new(), BTreeMap::new());
        let again = prefetched.values().next().map(|read| read.at);
        let snapshot = again.filter(|_| !options.has(Bug::OldPrefetch, etcd));
        let failed = attempts.len();
        let mut stm = Stm { etcd, options, failed, snapshot, reads, writes, prefetched };
        let value = apply(&mut stm).await?;
        let committed = stm.commit().await?;
        // Without this, the state of a client that tries the same for ever would grow.
        let attempt = stm.record(committed.as_ref().ok().copied());
        if attempts.last() != Some(&attempt) {
            attempts.push(attempt);
        }
        Ok(match committed {
            Ok(_) => Break((value, attempts)),
            Err(prefetched) => {
                etcd.mark(RUNS_AGAIN, etcd.lease);
                Continue((prefetched, attempts))
            }
        })
    })
    .await
}

impl Stm<'_> {
    /// Returns the value that the transaction has written to one of these keys. If there is none,
    /// reads them all at once, and returns the value of the first. A key that does not exist has
    /// an empty value.
    pub async fn get(&mut self, keys: &[&str]) -> Result<String, Error> {
        match keys.iter().find_map(|key| self.writes.get(*key)) {
            Some(written) => Ok(written.clone().unwrap_or_default()),
            None => Ok(self.read(keys).await?.value),
        }
    }

    /// Returns the revision of the last write to a key; 0 if it does not exist.
    pub async fn rev(&mut self, key: &str) -> Result<Revision, Error> {
        Ok(self.read(&[key]).await?.written)
    }

    pub fn put(&mut self, key: &str, value: impl ToString) {
        self.writes.insert(key.to_owned(), Some(value.to_string()));
    }

    pub fn del(&mut self, key: &str) {
        self.writes.insert(key.to_owned(), None);
    }

    /// Reads the keys that were not read before, and returns the first key.
    async fn read(&mut self, keys: &[&str]) -> Result<Read, Error> {
        for key in keys {
            self.reads.extend(self.prefetched.remove_entry(*key));
        }
        let unread = keys.iter().filter(|key| !self.reads.contains_key(**key));
        let unread: Vec<String> = unread.map(|key| (*key).to_owned()).collect();
        if !unread.is_empty() {
            let snapshot = self.snapshot;
            let revision = snapshot.unwrap_or_default();
            let gets: Vec<_> = unread.iter().map(|key| get_at(key, revision)).collect();
            let found = self.etcd.txn([], gets, [], |txn| reads(txn, snapshot)).await?;
            self.reads.extend(unread.into_iter().zip(found));
        }
        let first = self.reads[keys[0]].clone();
        let has_snapshot = [Isolation::SerializableSnapshot, Isolation::Serializable];
        if has_snapshot.contains(&self.options.isolation) {
            self.snapshot.get_or_insert(first.at);
        }
        Ok(first)
    }

    /// Commits, and returns the revision. If there is a conflict, reads everything again for the
    /// next attempt.
    async fn commit(&mut self) -> Result<Result<Revision, ReadSet>, Error> {
        let written: Vec<String> = self.writes.keys().cloned().collect();
        let is_checked =
            self.options.isolation == Isolation::SerializableSnapshot && !written.is_empty();
        if is_checked && !self.options.has(Bug::BlindWrite, self.etcd) {
            self.read(&written.iter().map(|key| &**key).collect::<Vec<_>>()).await?;
        }
        let mut compare = match self.options.isolation {
            Isolation::ReadCommitted => Vec::new(),
            _ => self.reads.iter().map(|(key, read)| self.is_current(key, read)).collect(),
        };
        let by_key = self.options.has(Bug::KeyRevision, self.etcd);
        let first = self.reads.values().map(|read| if by_key { read.written } else { read.at });
        if let Some(first) = first.min().filter(|_| is_checked) {
            compare.extend(written.iter().map(|key| written_before(key, first + 1)));
        }
        if compare.is_empty() && written.is_empty() {
            return Ok(Ok(0));
        }
        let write = |(key, value): (&String, &Option<String>)| match value {
            Some(value) => Request::Put(Put::new(&**key, &**value)),
            None => delete(key),
        };
        let writes: Vec<_> = self.writes.iter().map(write).collect();
        let again: Vec<_> = match self.snapshot {
            Some(_) => self.reads.keys().map(|key| get(key)).collect(),
            None => Vec::new(),
        };
        let committed = self.etcd.txn(compare, writes, again, |txn| {
            if txn.succeeded { Ok(txn.revision) } else { Err(reads(txn, None)) }
        });
        let keys = self.reads.keys().cloned();
        Ok(committed.await?.map_err(|again| keys.zip(again).collect()))
    }

    /// The comparison that holds if a key has not changed since it was read.
    fn is_current(&self, key: &str, read: &Read) -> Compare {
        if read.written > 0 && self.options.has(Bug::UnseenDeletion, self.etcd) {
            written_before(key, read.written + 1)
        } else {
            is(key, CompareTarget::Mod(read.written))
        }
    }

    /// What a judge has to know.
    fn record(&self, committed: Option<Revision>) -> Transaction {
        // If the commit has compared a missing key, then it was missing at the commit, too.
        let compared = committed.filter(|_| self.options.isolation != Isolation::ReadCommitted);
        let version = |read: &Read| match read.written {
            0 => compared.unwrap_or(read.at),
            written => written,
        };
        let reads = self.reads.iter().map(|(key, read)| (key.clone(), version(read))).collect();
        let writes = self.writes.keys().cloned().collect();
        let snapshot = self.snapshot;
        Transaction { reads, writes, committed, snapshot, ..Transaction::default() }
    }
}

/// What some reads of one key each found, at a snapshot or now.
fn reads(txn: TxnResponse, snapshot: Option<Revision>) -> Vec<Read> {
    let read = |response| match response {
        Response::Range(mut range) => {
            let kv = range.kvs.pop().unwrap_or_default();
            let at = snapshot.unwrap_or(range.revision);
            Read { value: kv.value, written: kv.mod_revision, at }
        }
        _ => unreachable!("the transaction only reads"),
    };
    txn.responses.into_iter().map(read).collect()
}

fn written_before(key: &str, revision: Revision) -> Compare {
    Compare { result: CompareResult::Less, ..is(key, CompareTarget::Mod(revision)) }
}

/// A bank whose accounts are keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Bank {
    pub options: Options,
}

/// The number of accounts.
const ACCOUNTS: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Opens all accounts, with 100 each.
    Open,
    /// Moves half of the money from one account to another.
    Transfer(usize, usize),
    /// Moves all money from one account to another, and deletes it.
    Close(usize, usize),
    /// Notes the balance of an account.
    Note(usize),
    /// Deletes the note.
    Forget,
}

/// What the attempts read and wrote.
type Ret = Result<Vec<Transaction>, Error>;

impl Bank {
    pub fn new(isolation: Isolation) -> Self {
        Bank { options: Options { isolation, bug: None } }
    }
}

impl Recipe for Bank {
    type Service = Server;
    type Op = Op;
    type Ret = Ret;

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Ret {
        let etcd = &Etcd::new(server);
        let done = transaction(etcd, self.options, async |stm| match op {
            Op::Open => {
                (0..ACCOUNTS).for_each(|number| stm.put(&account(number), 100));
                Ok(())
            }
            Op::Transfer(from, to) => transfer(stm, (from + stm.failed) % ACCOUNTS, to).await,
            Op::Close(from, to) => close(stm, from, to).await,
            Op::Note(number) => {
                let balance = stm.get(&[&account(number)]).await?;
                stm.put("note", balance);
                Ok(())
            }
            Op::Forget => {
                if stm.rev("note").await? > 0 {
                    stm.del("note");
                }
                Ok(())
            }
        });
        Ok(done.await?.1)
    }
}

/// The transaction of etcd's example: moves half of the money from one account to another.
async fn transfer(stm: &mut Stm<'_>, from: usize, to: usize) -> Result<(), Error> {
    if from == to {
        return Ok(());
    }
    let (from, to) = (account(from), account(to));
    let (payer, payee) = (money(&stm.get(&[&from]).await?), money(&stm.get(&[&to]).await?));
    let amount = payer / 2;
    if amount > 0 {
        stm.put(&from, payer - amount);
        stm.put(&to, payee + amount);
    }
    Ok(())
}

async fn close(stm: &mut Stm<'_>, from: usize, to: usize) -> Result<(), Error> {
    let (from, to) = (account(from), account(to));
    // This reads both accounts with one request.
    let rest = money(&stm.get(&[&from, &to]).await?);
    if stm.rev(&from).await? > 0 {
        let payee = money(&stm.get(&[&to]).await?);
        stm.put(&to, payee + rest);
        stm.del(&from);
    }
    Ok(())
}

fn account(number: usize) -> String {
    format!("accounts/{number}")
}

/// An account that does not exist has no money.
fn money(balance: &str) -> usize {
    balance.parse().unwrap_or_default()
}

pub(super) const SUM: &str = "the sum is constant";
const STRICT: &str = "strict serializable";
const OPAQUE: &str = "every attempt sees a snapshot";
const NO_SPIN: &str = "no commit fails without a conflict";
const FIRST_WINS: &str = "the first committer wins";

/// The transactions of the calls that have ended, and the open calls.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct History {
    /// For each open call: how many had ended when it began.
    open: BTreeMap<CallId, u64>,
    ended: u64,
    transactions: Vec<Transaction>,
}

impl History {
    fn next(&mut self, event: &Event<'_, Node>, judge: Judge) -> Result<(), String> {
        match event {
            Event::Called(call, ..) => {
                self.open.insert(*call, self.ended);
                Ok(())
            }
            Event::Ended(call, Outcome::Ok(ret)) => {
                let (began, ended) = (self.open.remove(call).unwrap_or_default(), self.ended);
                self.ended += 1;
                let attempts = ret.get::<Ret>().iter().flatten().cloned();
                self.transactions.extend(attempts.map(|it| Transaction { began, ended, ..it }));
                // Until then, a transaction may be missing that others have read from.
                if self.open.is_empty() { judge(&self.transactions) } else { Ok(()) }
            }
            _ => Ok(()),
        }
    }
}

type Judge = fn(&[Transaction]) -> Result<(), String>;

/// Judges the transactions whenever no call is open.
fn judged(scenario: Scenario<Node>, property: &'static str, judge: Judge) -> Scenario<Node> {
    scenario.monitor(property, History::default(), move |history, event| history.next(event, judge))
}

/// etcd's isolation levels, each with what it does not guarantee.
pub fn scenarios() -> Vec<Scenario<Node>> {
    let repeatable = judged(bank(Isolation::RepeatableReads), STRICT, strict_serializable)
        .named("etcd-stm/repeatable-reads")
        .about("What commits is strict serializable, because the commit compares all reads.");
    let serializable = judged(bank(Isolation::Serializable), OPAQUE, opaque)
        .named("etcd-stm/serializable")
        .about("Each attempt sees a snapshot, even if it fails.");
    let snapshot = notes();
    vec![
        repeatable
            .variant("read-committed")
            .with(|config| config.recipe::<Bank>().options.isolation = Isolation::ReadCommitted)
            .violates(SUM)
            .about("The commit compares nothing: an update is lost, and the sum is wrong.")
            .shows_bug(RECIPE, "ReadCommitted loses updates."),
        repeatable
            .breaks(Bug::UnseenDeletion, STRICT)
            .about("An account is closed meanwhile, and the commit does not notice it.")
            .shows_bug("etcd-io/etcd#7184", "A concurrent deletion is no conflict."),
        repeatable,
        serializable
            .variant("read-skew")
            .with(|config| config.recipe::<Bank>().options.isolation = Isolation::RepeatableReads)
            .violates(OPAQUE)
            .about(
                "With RepeatableReads, an attempt sees half of what another transaction writes.",
            ),
        serializable
            .breaks(Bug::OldPrefetch, OPAQUE)
            .about("An attempt sees what the last one read, beside newer values.")
            .shows_bug(RECIPE, "Prefetched reads outlive their snapshot."),
        serializable,
        snapshot
            .breaks(Bug::KeyRevision, NO_SPIN)
            .about("A transaction takes its own last write for a conflict, and never commits.")
            .shows_bug(
                "etcd-io/etcd#8439",
                "The commit compares a key's revision, not the snapshot's.",
            ),
        snapshot
            .breaks(Bug::BlindWrite, FIRST_WINS)
            .about("The key that a transaction writes is deleted meanwhile: that is no conflict.")
            .shows_bug(RECIPE, "A deleted key has no revision to compare."),
        snapshot,
    ]
}

fn world(isolation: Isolation) -> Scenario<Node> {
    scenario(Bank::new(isolation), Config { keeps_past: true, ..Config::default() })
        .small(|world| world.nodes(3).clients(2).calls(3))
        .covers([RUNS_AGAIN])
        .deployable()
}

/// The example of the source documents: clients move money between accounts.
pub fn bank(isolation: Isolation) -> Scenario<Node> {
    world(isolation)
        .large(|world| world.nodes(11).clients(10).calls(2))
        .workload(|client| {
            let call = usize::from(client.id) + 3 * usize::from(client.number);
            let (from, to) = (call % ACCOUNTS, (call / 2 + 1) % ACCOUNTS);
            let op = match (client.id, client.number) {
                (0, 0) => Op::Open,
                (0, 1) => Op::Close(1, 2),
                (0, 2) => Op::Transfer(2, 0),
                (1, 0) => Op::Transfer(1, 0),
                _ if client.params.clients == 2 => return None,
                _ if call % 8 == 0 && from != to => Op::Close(from, to),
                _ => Op::Transfer(from, to),
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .always(SUM, keeps_sum)
}

/// Whether the accounts have 500 together. Before they are opened, they have nothing.
pub fn keeps_sum(system: &System<'_, Node>) -> bool {
    client::servers(system).all(|server: &Server| has_sum(server.store()))
}

pub(super) fn has_sum(store: &Store) -> bool {
    let accounts = KeyRange::prefix("accounts/");
    let sum: usize = store.find(&accounts, Revision::MAX).map(|kv| money(&kv.value)).sum();
    [0, 100 * ACCOUNTS].contains(&sum)
}

/// One client notes a balance, and another one deletes the note.
fn notes() -> Scenario<Node> {
    judged(world(Isolation::SerializableSnapshot), FIRST_WINS, first_committer_wins)
        .named("etcd-stm/serializable-snapshot")
        .about("Nobody else has written meanwhile what a transaction writes.")
        .large(|world| world.nodes(5).clients(4).calls(4))
        .workload(|client| {
            let op = match (client.id, client.number) {
                (0, 0) => Op::Open,
                (1, 1..) if client.params.clients == 2 => return None,
                (id, _) if id % 2 == 0 => Op::Note(0),
                _ => Op::Forget,
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .monitor(NO_SPIN, BTreeMap::new(), |last, event| {
            // After a real conflict, the next attempt compares something else.
            if let Event::Sent(client, _, Msg::Request(_, asked)) = event
                && last.insert(*client, asked.clone()).as_ref() == Some(asked)
                && matches!(asked, Question::Do(Request::Txn(txn)) if !txn.compare.is_empty())
            {
                return Err(format!("{client} tries the same commit again"));
            }
            Ok(())
        })
}
