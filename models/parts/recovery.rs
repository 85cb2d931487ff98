//! Crash recovery: what a node must do before it trusts its disk.
//!
//! A node may crash between a save and its sync. After the restart it reads the saved data from the
//! page cache, although that data is not durable. If the node acts on it, a power loss can undo
//! what other nodes have already seen. A boot therefore begins with a sync.

use seedbed::prelude::*;

/// A bug that any protocol with a disk can have.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum Bug {
    /// A node that restarts does not sync what it reads.
    NoSyncAtBoot,
    /// In [`persist`], a node saves nothing, so a crash loses its state.
    NoSave,
    /// In [`persist`], a node does not sync, so a power loss undoes what others have seen.
    NoSync,
    /// In [`persist_then`], a node sends before it saves, and may crash between the two.
    SaveAfterSend,
}

/// Syncs the disk, so that everything that the booting node can read is durable.
pub fn sync_at_boot<P: Protocol>(ctx: &mut Context<P>) {
    if !ctx.has(Bug::NoSyncAtBoot) {
        ctx.sync();
    }
}

/// Saves and syncs `disk`, and only then lets `announce` send the messages that depend on it.
pub fn persist_then<P: Protocol>(
    ctx: &mut Context<P>,
    disk: P::Disk,
    announce: impl FnOnce(&mut Context<P>),
) {
    if ctx.has(Bug::SaveAfterSend) {
        announce(ctx);
        persist(ctx, disk);
    } else {
        persist(ctx, disk);
        announce(ctx);
    }
}

/// Saves and syncs `disk`.
pub fn persist<P: Protocol>(ctx: &mut Context<P>, disk: P::Disk) {
    if !ctx.has(Bug::NoSave) {
        ctx.save(disk);
    }
    if !ctx.has(Bug::NoSync) {
        ctx.sync();
    }
}
