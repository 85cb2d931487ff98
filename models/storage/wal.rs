//! A key-value store on one node, with a write-ahead log, checkpoints and a manifest.
//!
//! The files follow those of <cite>LevelDB (Ghemawat and Dean)</cite>,
//! <https://github.com/google/leveldb/blob/main/doc/impl.md>, but a checkpoint has the whole table.
//! An update is appended to `log-N` and synced, and only then acknowledged. When the log is full,
//! the store writes `checkpoint-N+1` and an empty `log-N+1`. It then switches to them by renaming a
//! new manifest to `CURRENT`, and removes the old files. Recovery loads the checkpoint that
//! `CURRENT` names, and replays the log up to the first record whose checksum is wrong.
//!
//! A failed `fsync` ends the process, because a second one would succeed and write nothing (Rebello
//! and others, *Can Applications Recover from fsync Failures?*, USENIX ATC 2020). The next process
//! may then read records that are in the page cache alone, so recovery ends with a checkpoint. If
//! the disk is full, an update fails, and a checkpoint ends the process.
//!
//! Guarantees: the store is linearizable, so it loses no update that it has acknowledged or that a
//! read has seen, and it can always be opened. If the manifest or the checkpoint is corrupted, all
//! calls fail. It takes a corrupted record of the log for a torn one. To repair such a record it
//! would need another copy, as in [`raft_log`](super::raft_log).
//!
//! Tolerates: delays, crashes, torn steps, lost saves, failed fsyncs, full disks. A store that
//! [reuses its log](Config::reuses_log) tolerates no failed `fsync`.
//!
//! `examples/servers/redis-aof.toml` shows the failure of `wal/ack-before-fsync` in the real Redis.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, FileError, FileSystem, Files};
use seedbed::judge::object::{Kv, Object, kv};
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::scenario::Assumption::No;
use seedbed::scenario::{Client, Node};
use seedbed::{Shown, show};

pub type Op = kv::Op;
pub type Ret = kv::Ret;

/// The keys and their values.
pub type Table = BTreeMap<String, String>;

/// The number of a checkpoint, and of the log that follows it. The first one is 1.
pub type Generation = u32;

const CURRENT: &str = "CURRENT";
const NEXT_CURRENT: &str = "CURRENT.tmp";

#[derive(Debug, PartialEq)]
pub enum Bug {
    AckBeforeFsync,
    /// The directory is not synced between the creation of new files and the rename.
    NoDirectorySync,
    /// The new manifest is not synced before it is renamed.
    NoSyncBeforeRename,
    /// The directory is not synced between the rename and the removal of the old files.
    NoSyncAfterRename,
    /// A failed `fsync` of a checkpoint is repeated, and its second result is believed.
    RetriesFsync,
    /// After a failed `fsync` of the log, the update is reported as failed.
    RollsBack,
    /// The partial record that a full disk has left stays in the log.
    KeepsPartialRecord,
    /// Recovery does not sync the log that it reuses.
    NoSyncOnOpen,
    /// Recovery does not truncate the log that it reuses.
    KeepsTornTail,
}

#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RecoveryBug {
    /// A store whose manifest or checkpoint is unreadable starts as a new one.
    StartsEmpty,
}

#[derive(Clone, Debug)]
pub struct Config {
    /// The number of records in the log at which the store writes a checkpoint.
    pub log_records_max: usize,
    /// Whether recovery syncs the old log and continues it, instead of writing a checkpoint. This
    /// is safe only if no `fsync` fails.
    pub reuses_log: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// The only record of `CURRENT`.
    Manifest { generation: Generation },
    /// The only record of a checkpoint.
    Checkpoint(Table),
    /// A record of a log.
    Update(Op),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Store {
    table: Table,
    generation: Generation,
    /// The number of intact records in the log.
    log_records: usize,
    /// The file that recovery could not read, if there is one. All calls then fail.
    unreadable: Option<String>,
}

const EXITS: Marker<()> = Marker::new("an error ends the process");
const REPLAYS: Marker<()> = Marker::new("recovery replays the log");
const DROPS_TAIL: Marker<()> = Marker::new("recovery drops a torn record");
const UNREADABLE: Marker<()> = Marker::new("a call fails because a file is unreadable");
const LOG_IS_FULL: Marker<()> = Marker::new("a full log is replaced by a checkpoint");

impl Protocol for Store {
    types!(Config = Config, Disk = Files<Record>, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let is_new = !ctx.exists(CURRENT);
        let mut store = Store::default();
        if !is_new
            && let Err(file) = store.recover(ctx)
            && !ctx.has(RecoveryBug::StartsEmpty)
        {
            return Store { unreadable: Some(file), ..Store::default() };
        }
        let opened = match ctx.config.reuses_log && !is_new {
            true => store.reuse_log(ctx),
            false => store.checkpoint(ctx),
        };
        if opened.is_err() {
            exit(ctx);
        }
        store
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, op) = input else { return };
        if self.unreadable.is_some() {
            ctx.mark(UNREADABLE, ());
            ctx.fail(call);
        } else if Kv.reads(&op) {
            ctx.reply(call, Kv.apply(&mut self.table, &op));
        } else if self.update(call, &op, ctx).is_err() {
            exit(ctx);
        }
    }

    fn node_role(_: NodeId, _: &Config) -> Option<&'static str> {
        Some("store")
    }

    fn show_op(Op { key, act }: &Op) -> Shown {
        match act {
            kv::Act::Get => show!(Get { key }),
            kv::Act::Put(value) => show!(Put { key, value }),
            _ => show!(Update { key, act }),
        }
    }
}

fn exit(ctx: &mut Context<Store>) {
    ctx.mark(EXITS, ());
    ctx.exit();
}

fn checkpoint_name(generation: Generation) -> String {
    format!("checkpoint-{generation}")
}

fn log_name(generation: Generation) -> String {
    format!("log-{generation}")
}

impl Store {
    /// Loads the checkpoint and replays the log. The error is the name of an unreadable file.
    fn recover(&mut self, ctx: &mut Context<Self>) -> Result<(), String> {
        let Some(Record::Manifest { generation }) = read_only_record(CURRENT, ctx) else {
            return Err(CURRENT.to_owned());
        };
        let (checkpoint, log) = (checkpoint_name(generation), log_name(generation));
        let Some(Record::Checkpoint(table)) = read_only_record(&checkpoint, ctx) else {
            return Err(checkpoint);
        };
        self.generation = generation;
        self.table = table;
        for record in ctx.read(&log).map_err(|_| log)? {
            let Ok(Record::Update(op)) = record else {
                ctx.mark(DROPS_TAIL, ());
                break;
            };
            ctx.mark(REPLAYS, ());
            Kv.apply(&mut self.table, &op);
            self.log_records += 1;
        }
        Ok(())
    }

    /// Makes what recovery has read durable. The previous process may have ended before a sync.
    fn reuse_log(&self, ctx: &mut Context<Self>) -> Result<(), FileError> {
        let log = log_name(self.generation);
        if !ctx.has(Bug::KeepsTornTail) {
            ctx.truncate(&log, self.log_records)?;
        }
        if !ctx.has(Bug::NoSyncOnOpen) {
            ctx.fsync(&log)?;
        }
        ctx.fsync_dir()
    }

    /// Logs an update, applies it and answers its call. After an error the process must end.
    fn update(&mut self, call: CallId, op: &Op, ctx: &mut Context<Self>) -> Result<(), FileError> {
        let log = log_name(self.generation);
        if ctx.append(&log, Record::Update(op.clone())).is_err() {
            if !ctx.has(Bug::KeepsPartialRecord) {
                ctx.truncate(&log, self.log_records)?;
            }
            ctx.fail(call);
            return Ok(());
        }
        self.log_records += 1;
        if ctx.has(Bug::AckBeforeFsync) {
            ctx.reply(call, Kv.apply(&mut self.table, op));
            ctx.fsync(&log)?;
        } else {
            match ctx.fsync(&log) {
                Ok(()) => ctx.reply(call, Kv.apply(&mut self.table, op)),
                Err(_) if ctx.has(Bug::RollsBack) => ctx.fail(call),
                Err(error) => return Err(error),
            }
        }
        if self.log_records >= ctx.config.log_records_max {
            ctx.mark(LOG_IS_FULL, ());
            self.checkpoint(ctx)?;
        }
        Ok(())
    }

    /// Writes the files of the next generation, switches to them, and removes all others.
    fn checkpoint(&mut self, ctx: &mut Context<Self>) -> Result<(), FileError> {
        let generation = self.generation + 1;
        let (checkpoint, log) = (checkpoint_name(generation), log_name(generation));
        ctx.create(&checkpoint)?;
        ctx.append(&checkpoint, Record::Checkpoint(self.table.clone()))?;
        match ctx.fsync(&checkpoint) {
            Err(_) if ctx.has(Bug::RetriesFsync) => ctx.fsync(&checkpoint)?,
            synced => synced?,
        }
        ctx.create(&log)?;
        if !ctx.has(Bug::NoDirectorySync) {
            ctx.fsync_dir()?;
        }
        set_current(generation, ctx)?;
        self.generation = generation;
        self.log_records = 0;
        for name in ctx.list() {
            if ![CURRENT, &checkpoint, &log].contains(&name.as_str()) {
                ctx.remove(&name)?;
            }
        }
        Ok(())
    }
}

/// Replaces the manifest atomically and durably.
fn set_current(generation: Generation, ctx: &mut Context<Store>) -> Result<(), FileError> {
    ctx.create(NEXT_CURRENT)?;
    ctx.append(NEXT_CURRENT, Record::Manifest { generation })?;
    if !ctx.has(Bug::NoSyncBeforeRename) {
        ctx.fsync(NEXT_CURRENT)?;
    }
    ctx.rename(NEXT_CURRENT, CURRENT)?;
    // LevelDB's bug is in the replacement of a manifest, so its variant creates a store correctly.
    if !ctx.has(Bug::NoSyncAfterRename) || generation == 1 {
        ctx.fsync_dir()?;
    }
    Ok(())
}

/// The record of a file that has only one, unless the file is missing, empty or corrupt.
fn read_only_record(name: &str, ctx: &mut Context<Store>) -> Option<Record> {
    ctx.read(name).ok()?.pop()?.ok()
}

const LINEARIZABLE: &str = "linearizable";
const AVAILABLE: &str = "the store is available";
const KEEPS_KEYS: &str = "only a corrupted log loses a key";
const KEYS: [&str; 2] = ["x", "y"];

/// A client writes and reads each key, and reads both again before it overwrites them.
fn next_call(client: &Client<'_, Store>) -> (NodeId, Op) {
    let [x, y] = KEYS;
    let op = match client.number % 6 {
        0 => Op::put(x, client.unique().to_string()),
        2 => Op::put(y, client.unique().to_string()),
        1 | 4 => Op::get(x),
        _ => Op::get(y),
    };
    (client.node(), op)
}

/// Requires that recovery can read its files, and that each failed call and each exit follows an
/// error of the disk.
fn is_available(
    has_disk_error: &mut bool,
    event: &Event<'_, Store>,
    store: Option<&Node<'_, Store>>,
) -> Result<(), String> {
    let refusal = match event {
        Event::Booted(_) if let Some(file) = store.and_then(|it| it.unreadable.as_ref()) => {
            return Err(format!("it can't be opened: {file} is missing, empty or corrupt"));
        }
        Event::Marked(_, mark) if [FSYNC_FAILURES.name, FULL_DISKS.name].contains(&mark.name) => {
            *has_disk_error = true;
            return Ok(());
        }
        Event::Marked(_, mark) if mark.of(EXITS).is_some() => "exits",
        Event::Ended(_, Outcome::Failed) => "fails a call",
        Event::Crashed(_) => {
            *has_disk_error = false;
            return Ok(());
        }
        _ => return Ok(()),
    };
    match std::mem::take(has_disk_error) {
        true => Ok(()),
        false => Err(format!("it {refusal}, although the disk has had no error")),
    }
}

/// What the calls have shown of the table, and whether the disk has corrupted a record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Served {
    keys: usize,
    has_corruption: bool,
}

/// Requires that no call is answered from a table with fewer keys than before, unless recovery has
/// dropped the log's tail after a corruption. The workload deletes nothing.
fn keeps_keys(
    served: &mut Served,
    event: &Event<'_, Store>,
    store: Option<&Node<'_, Store>>,
) -> Result<(), String> {
    match (event, store) {
        (Event::Marked(_, mark), _) if mark.name == CORRUPTIONS.name => {
            served.has_corruption = true;
        }
        (Event::Marked(_, mark), _) if mark.of(DROPS_TAIL).is_some() && served.has_corruption => {
            served.keys = 0;
        }
        (Event::Ended(call, Outcome::Ok(_)), Some(store)) => {
            let table = &store.table;
            if std::mem::replace(&mut served.keys, table.len()) > table.len() {
                return Err(format!("{call} is answered from {table:?}, which has lost a key"));
            }
        }
        _ => {}
    }
    Ok(())
}

/// The store with its worlds and its workload, and without a property.
fn base(name: &'static str) -> Scenario<Store> {
    Scenario::<Store>::with_config(Config { log_records_max: 2, reuses_log: false })
        .named(name)
        .needs("one node: the store is not replicated", |_, it| it.nodes == 1)
        .deployable_on_files()
        .fifo()
        .small(|world| world.nodes(1).clients(1).calls(3).crashes(1).torn(1).power_losses(1))
        .fault_budget(FSYNC_FAILURES, 1)
        .fault_budget(FULL_DISKS, 1)
        .large(|world| world.calls(15).crashes(12).torn(8).power_losses(8))
        .large_fault_budget(FSYNC_FAILURES, 3)
        .large_fault_budget(FULL_DISKS, 3)
        .workload(next_call)
}

fn correct() -> Scenario<Store> {
    base("wal/correct")
        .about("No crash, power loss, failed fsync or full disk loses an acknowledged update.")
        .final_calls(|_| KEYS.map(Op::get))
        .linearizable(Kv)
        .monitor_nodes(AVAILABLE, false, is_available)
        .covers([REPLAYS.name, DROPS_TAIL.name, LOG_IS_FULL.name])
}

/// A copy of `scenario` in which `fault` never happens, for variants that don't need this fault.
fn without(fault: NamedFault, scenario: &Scenario<Store>) -> Scenario<Store> {
    scenario.clone().fault_budget(fault, 0).large_fault_budget(fault, 0)
}

/// The variants that omit a sync, or call it too late.
fn missing_syncs(correct: &Scenario<Store>) -> Vec<Scenario<Store>> {
    let correct = without(FULL_DISKS, &without(FSYNC_FAILURES, correct));
    vec![
        correct
            .breaks(Bug::AckBeforeFsync, LINEARIZABLE)
            .about("The power fails between the acknowledgement of an update and its fsync.")
            .shows_bug("Well-known mistake", "An update is acknowledged before it is durable."),
        correct
            .breaks(Bug::NoDirectorySync, AVAILABLE)
            .about("After a power loss, CURRENT names a file whose creation was not durable.")
            .shows_bug("Well-known mistake", "A new file is synced, but its directory is not."),
        correct
            .breaks(Bug::NoSyncBeforeRename, AVAILABLE)
            .about("The rename of the manifest reaches the disk, but its contents do not.")
            .shows_bug("google/leveldb#74", "CURRENT is corrupt after a power loss."),
        correct
            .breaks(Bug::NoSyncAfterRename, AVAILABLE)
            .about("The removal of the old files reaches the disk, but the rename does not.")
            .shows_bug("google/leveldb#195", "After a power loss, CURRENT names a removed file."),
    ]
}

/// The variants that handle an error of the disk wrongly.
fn mishandled_errors(correct: &Scenario<Store>) -> Vec<Scenario<Store>> {
    let failing = without(FULL_DISKS, correct);
    vec![
        failing
            .breaks(Bug::RetriesFsync, AVAILABLE)
            .about(
                "A second fsync succeeds without writing the checkpoint, and the log is removed.",
            )
            .shows_bug(
                "PostgreSQL's fsyncgate https://mail-archive.com/\
                 pgsql-hackers@lists.postgresql.org/msg10982.html",
                "A checkpoint retries a failed fsync, which then succeeds and writes nothing.",
            ),
        failing
            .breaks(Bug::RollsBack, LINEARIZABLE)
            .about("An update is reported as failed after a failed fsync, but recovery replays it.")
            .shows_bug(
                "tursodatabase/turso#2091",
                "After a failed fsync, a transaction is rolled back in memory but not in the log.",
            ),
        without(FSYNC_FAILURES, correct)
            .breaks(Bug::KeepsPartialRecord, LINEARIZABLE)
            .about("A full disk leaves a partial record, which hides later updates from recovery."),
        failing
            .variant("trusts-page-cache")
            .about("Recovery syncs and reuses a log whose last record a failed fsync has dropped.")
            .with(|config| config.reuses_log = true)
            .violates(LINEARIZABLE),
    ]
}

/// The store that continues its log after a restart, and its variants.
fn reused_log(correct: &Scenario<Store>) -> Vec<Scenario<Store>> {
    let reused = without(FSYNC_FAILURES, correct)
        .variant("reused-log")
        .about("If no fsync fails, recovery may truncate the log, sync it and continue it.")
        .with(|config| config.reuses_log = true)
        .crashes(2)
        // A longer run with a longer log has more crashes between an append and its fsync.
        .large(|world| world.calls(30).crashes(30).torn(15).power_losses(30))
        .configure(|config, world| config.log_records_max = (world.calls as usize / 5).max(2));
    let crashing = without(FULL_DISKS, &reused);
    vec![
        reused.assumes(LINEARIZABLE, &[No(FSYNC_FAILURES)]),
        crashing
            .breaks(Bug::NoSyncOnOpen, LINEARIZABLE)
            .about("A read sees a record that survived a crash, and a power loss then removes it.")
            .shows_bug("kuzudb/kuzu#5843", "Recovery applies records that are not yet durable."),
        crashing
            .breaks(Bug::KeepsTornTail, LINEARIZABLE)
            .about("Updates are appended after a torn record, where the next recovery stops.")
            .shows_bug("kuzudb/kuzu#5852", "Recovery leaves a corrupt record in the log."),
    ]
}

/// The store on a disk that corrupts a record, and its variant.
fn corrupted() -> Vec<Scenario<Store>> {
    let corrupted = without(FULL_DISKS, &without(FSYNC_FAILURES, &base("wal/corrupted")))
        .about("A store fails its calls if its manifest or its checkpoint is corrupted.")
        .small(|world| world.torn(0).power_losses(0))
        .fault_budget(CORRUPTIONS, 1)
        .large_fault_budget(CORRUPTIONS, 1)
        .monitor_nodes(KEEPS_KEYS, Served::default(), keeps_keys)
        .covers([UNREADABLE.name]);
    let empty = corrupted
        .breaks(RecoveryBug::StartsEmpty, KEEPS_KEYS)
        .about("Recovery takes a store with a corrupted manifest for a new one.");
    vec![corrupted, empty]
}

pub fn scenarios() -> Vec<Scenario<Store>> {
    let correct = correct();
    let variants = [missing_syncs(&correct), mishandled_errors(&correct), reused_log(&correct)];
    [vec![correct], variants.concat(), corrupted()].concat()
}
