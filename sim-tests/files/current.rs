//! A database that switches to a new manifest, after google/leveldb#195.
//!
//! The file `CURRENT` names the manifest. A switch writes a new manifest, renames a temporary file
//! to `CURRENT`, and removes the old manifest. Without a sync of the directory after the rename,
//! the removal may reach the disk alone.

use seedbed::files::{FileError, FileSystem, Files, WriteOrder};
use seedbed::prelude::*;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Database {
    /// Whether its boot found the manifest that `CURRENT` names, or made the first one.
    has_manifest: bool,
}

#[derive(Debug, PartialEq)]
pub enum Bug {
    NoSyncAfterRename,
    /// The temporary file is renamed before its record is durable.
    NoSyncBeforeRename,
}

pub const HAS_MANIFEST: &str = "CURRENT names a manifest";

fn manifest(number: u8) -> String {
    format!("MANIFEST-{number}")
}

/// The first record of a file, if it is there and intact.
fn number_in(name: &str, ctx: &mut Context<Database>) -> Option<u8> {
    ctx.read(name).ok()?.first()?.ok()
}

fn switch_manifest(ctx: &mut Context<Database>) -> Result<(), FileError> {
    let old = number_in("CURRENT", ctx);
    let new = old.map_or(1, |old| old + 1);
    ctx.create(&manifest(new))?;
    ctx.append(&manifest(new), new)?;
    ctx.fsync(&manifest(new))?;
    ctx.create("tmp")?;
    ctx.append("tmp", new)?;
    if !ctx.has(Bug::NoSyncBeforeRename) {
        ctx.fsync("tmp")?;
    }
    ctx.fsync_dir()?;
    ctx.rename("tmp", "CURRENT")?;
    if !ctx.has(Bug::NoSyncAfterRename) {
        ctx.fsync_dir()?;
    }
    old.map_or(Ok(()), |old| ctx.remove(&manifest(old)))
}

impl Protocol for Database {
    types!(Disk = Files<u8>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if !ctx.exists("CURRENT") {
            return Database { has_manifest: switch_manifest(ctx).is_ok() };
        }
        let current = number_in("CURRENT", ctx);
        let has_manifest = current.is_some_and(|it| number_in(&manifest(it), ctx) == current);
        Database { has_manifest }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, ()) = input else { return };
        match switch_manifest(ctx) {
            Ok(()) => ctx.reply(call, ()),
            Err(_) => ctx.fail(call),
        }
    }
}

pub fn synced() -> Scenario<Database> {
    Scenario::<Database>::new()
        .named("current/synced")
        .files()
        .nodes(1)
        .clients(1)
        .crashes(2)
        .torn(2)
        .power_losses(2)
        .workload(|_| (NodeId(0), ()))
        .each_node(HAS_MANIFEST, |node| node.has_manifest)
}

#[test]
fn a_switch_with_all_its_syncs_holds() {
    synced().check().assert_holds();
    synced().simulate(0..100).assert_holds();
}

#[test]
fn each_missing_sync_is_found_by_the_checker_and_by_seeds() {
    for bug in [Bug::NoSyncAfterRename, Bug::NoSyncBeforeRename] {
        let broken = synced().breaks(bug, HAS_MANIFEST);
        broken.check().assert_violated(HAS_MANIFEST);
        broken.simulate(0..100).assert_violated(HAS_MANIFEST);
    }
}

#[test]
fn a_disk_that_keeps_the_order_needs_no_sync_after_the_rename() {
    let ordered = synced().schedule(|it| it.write_order(WriteOrder::Prefix));
    ordered.with_bug(Bug::NoSyncAfterRename).check().assert_holds();
}
