//! The operations of a step on its files.

use crate::protocol::files::{
    CORRUPTIONS, Corrupt, FileDisk, FileError, FileSystem, Files, Hardware, Operation,
    REPLACED_DISKS, RealFiles, RecordCodec, WriteOrder,
};
use crate::protocol::named_fault::SECOND_SERIES;
use crate::protocol::notes::{self, Remark};
use crate::protocol::{NamedFault, Protocol, Value};

use super::Context;

/// The hardware of the node that takes a step.
struct Simulated<'c, 'a, P: Protocol>(&'c mut Context<'a, P>);

impl<P: Protocol> Hardware for Simulated<'_, '_, P> {
    fn write_order(&self) -> WriteOrder {
        self.0.layers().files.unwrap_or_default()
    }

    fn fails(&mut self, fault: NamedFault) -> bool {
        self.0.fails(fault)
    }

    fn fails_at_hole(&mut self, fault: NamedFault) -> bool {
        self.0.fails_in_series(fault, SECOND_SERIES)
    }

    fn choose(&mut self, n: u32) -> u32 {
        self.0.choose_unlisted(n)
    }

    fn explain(&mut self, predicate: &dyn Fn() -> String) {
        let me = self.0.me;
        self.0.explain(|| format!("{me}{}", predicate()));
    }
}

impl<R: Value, P: Protocol<Disk = Files<R>>> FileSystem<R> for Context<'_, P> {
    fn list(&self) -> Vec<String> {
        match real_files(self) {
            Some((files, _)) => files.list(),
            None => self.disk().names().map(str::to_owned).collect(),
        }
    }

    fn read(&mut self, name: &str) -> Result<Vec<Result<R, Corrupt>>, FileError> {
        if let Some((files, codec)) = real_files(self) {
            return codec.read(files, checked(name));
        }
        if self.disk().may_evict() {
            change(self, |files, hardware| files.evict_by_chance(name, hardware))?;
        }
        if self.layers().possible_faults().any(|fault| fault == CORRUPTIONS) {
            change(self, |files, hardware| files.corrupt_by_chance(name, hardware))?;
        }
        self.disk().cached(checked(name)).ok_or(FileError::NotFound)
    }

    fn create(&mut self, name: &str) -> Result<(), FileError> {
        perform(self, Operation::Create { name: checked(name) })
    }

    fn append(&mut self, name: &str, record: R) -> Result<(), FileError> {
        perform(self, Operation::Write { name: checked(name), index: None, record })
    }

    fn overwrite(&mut self, name: &str, index: usize, record: R) -> Result<(), FileError> {
        perform(self, Operation::Write { name: checked(name), index: Some(index), record })
    }

    fn truncate(&mut self, name: &str, records: usize) -> Result<(), FileError> {
        perform(self, Operation::Truncate { name: checked(name), records })
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), FileError> {
        perform(self, Operation::Rename { from: checked(from), to: checked(to) })
    }

    fn remove(&mut self, name: &str) -> Result<(), FileError> {
        perform(self, Operation::Remove { name: checked(name) })
    }

    fn fsync(&mut self, name: &str) -> Result<(), FileError> {
        perform(self, Operation::Fsync { name: checked(name) })
    }

    fn fsync_dir(&mut self) -> Result<(), FileError> {
        perform(self, Operation::FsyncDir)
    }
}

/// A name that stays within the node's directory on a real file system.
fn checked(name: &str) -> &str {
    let is_valid = !matches!(name, "" | "." | "..") && !name.contains(['/', '\\', '\0']);
    assert!(is_valid, "{name:?} is not the name of a file in the node's directory");
    name
}

/// The real files of a deployed node, or `None` if its files are simulated.
fn real_files<'c, P: Protocol>(
    ctx: &'c Context<'_, P>,
) -> Option<(&'c dyn RealFiles, RecordCodec)> {
    assert!(ctx.layers().files.is_some(), "file operations need `.files()` in the scenario");
    Some((ctx.circumstances()?.real_files.as_deref()?, ctx.layers().record_codec?))
}

fn perform<R: Value, P: Protocol<Disk = Files<R>>>(
    ctx: &mut Context<'_, P>,
    operation: Operation<'_, R>,
) -> Result<(), FileError> {
    if let Some((files, codec)) = real_files(ctx) {
        if ctx.circumstances().is_some_and(|step| step.has_exited) {
            return Ok(());
        }
        return files.perform(operation.map(|record| codec.encode(&record)));
    }
    ctx.remark(|| Remark::Operation(operation.to_string()));
    change(ctx, |files, hardware| files.perform(operation, hardware))
        .inspect_err(|error| notes::failed_operation(error))
}

/// Changes the simulated files, and saves them if they differ.
fn change<R: Value, P: Protocol<Disk = Files<R>>>(
    ctx: &mut Context<'_, P>,
    change: impl FnOnce(&mut Files<R>, &mut dyn Hardware) -> Result<(), FileError>,
) -> Result<(), FileError> {
    let mut files = ctx.disk().clone();
    let result = change(&mut files, &mut Simulated(ctx));
    if files != *ctx.disk() {
        ctx.save(files);
    }
    result
}

/// Runs before each boot of a node with files. It has at most one effect.
#[doc(hidden)]
pub fn recover_files<P: Protocol<Disk: FileDisk>>(ctx: &mut Context<'_, P>) {
    let lost_power = ctx.circumstances().is_some_and(|boot| boot.lost_power);
    if *ctx.disk() != P::Disk::default() && ctx.fails(REPLACED_DISKS) {
        Simulated(ctx).explain(&|| " has a new, empty disk".to_owned());
        ctx.save(P::Disk::default());
    } else if lost_power && !ctx.disk().is_durable() {
        let mut disk = ctx.disk().clone();
        disk.lose_power(&mut Simulated(ctx));
        ctx.save(disk);
    }
}
