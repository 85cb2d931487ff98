//! The stable storage of a Raft node: its hard state and its log.

use ::raft::eraftpb::{Entry, HardState};
use ::raft::storage::MemStorage;
use ::raft::{RawNode, Ready};
use seedbed::library::{Context, Opaque};

use super::Raft;
use crate::raft::config::{Bug, raft_id};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    hard_state: Opaque<HardState>,
    /// The entries from index 1 on.
    log: Vec<Opaque<Entry>>,
}

/// The crate's storage, with the contents of the disk.
pub fn load(ctx: &mut Context<Raft>) -> MemStorage {
    // A process that has crashed before its sync leaves a save that is not durable yet.
    if !ctx.has(Bug::NoSync) {
        ctx.sync();
    }
    let voters = Vec::from_iter(ctx.nodes().map(raft_id));
    let storage = MemStorage::new_with_conf_state((voters, Vec::new()));
    let entries = Vec::from_iter(ctx.disk().log.iter().map(Opaque::get));
    storage.wl().append(&entries).expect("the log has no gaps");
    storage.wl().set_hardstate(ctx.disk().hard_state.get());
    if !entries.is_empty() {
        ctx.mark("restarts with a log", 0);
    }
    storage
}

/// Writes the new entries to the crate's storage, and with the hard state to the disk.
pub fn save(raw: &RawNode<MemStorage>, ready: &Ready, ctx: &mut Context<Raft>) {
    if ready.hs().is_none() && ready.entries().is_empty() {
        return;
    }
    raw.store().wl().append(ready.entries()).expect("the log has no gaps");
    let mut disk = ctx.disk().clone();
    if !ctx.has(Bug::ForgetsVote) {
        disk.hard_state = Opaque::new(raw.raft.hard_state());
    }
    if !ctx.has(Bug::ForgetsLog) {
        for entry in ready.entries() {
            disk.log.truncate(entry.index as usize - 1);
            disk.log.push(Opaque::new(entry.clone()));
        }
    }
    ctx.save(disk);
    // A commit index alone needs no sync, because the next leader repeats it.
    if ready.must_sync() && !ctx.has(Bug::NoSync) {
        ctx.sync();
    }
}
