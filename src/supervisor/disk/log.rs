//! The operations that are not durable, until a sync, a write-back or a power loss.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::Path;
use std::rc::Rc;

use super::contents::{self, Edit, Undo};
use super::inode::{Identity, Inode, Inodes};
use super::names::{self, DirectoryOperation, Place};
use super::outcome::{self, CrashOutcome};
use super::report::{PowerLoss, Revived};

/// The most operations in the log. Beyond this limit, the oldest ones are written back.
const OPERATIONS_MAX: usize = 4096;
/// The most bytes that the logged edits may need. Beyond this limit, the oldest operations are
/// written back.
pub(super) const BYTES_MAX: u64 = 64 << 20;
/// The most files and directories that the log holds open. Beyond this limit, the oldest operations
/// are written back.
const INODES_MAX: usize = 256;

/// The serial number of an operation. Edits and directory operations share one sequence.
pub(super) type Serial = u64;

/// The scope of a sync: the operations that it makes durable.
#[derive(Clone, Copy)]
pub(crate) enum Scope {
    /// The contents of this file, or the names in this directory.
    File(Identity),
    /// The last operation, which is a write to this file, and the changes of the file's length.
    LastWrite(Identity),
    /// All operations on the disk.
    All,
}

/// An operation in the log: an edit or a directory operation.
struct Entry<T> {
    serial: Serial,
    /// Whether a sync has covered the operation. A durable operation stays in the log while an
    /// earlier one could not be undone without it.
    is_durable: bool,
    operation: T,
}

/// A file that has unsynced edits, with its logged edits from the oldest on.
struct EditedFile {
    inode: Rc<Inode>,
    edits: VecDeque<Entry<Undo>>,
}

/// The undo log of a disk: the operations that a power loss may still undo.
#[derive(Default)]
pub(super) struct Log {
    /// Whether directory operations become durable in their order, as on ext4.
    pub is_journaled: bool,
    pub inodes: Inodes,
    /// The serial number of the next operation.
    next: Serial,
    files: BTreeMap<Identity, EditedFile>,
    /// The logged directory operations, from the oldest on.
    directory_operations: VecDeque<Entry<DirectoryOperation>>,
    /// The number of edits in `files`.
    edits: usize,
    /// The sum of `Undo::size` over the edits in `files`.
    bytes: u64,
}

impl Log {
    pub fn next_serial(&self) -> Serial {
        self.next
    }

    fn entry<T>(&mut self, operation: T) -> Entry<T> {
        self.next += 1;
        Entry { serial: self.next - 1, is_durable: false, operation }
    }

    pub fn add_edit(&mut self, inode: Rc<Inode>, undo: Undo) {
        self.edits += 1;
        self.bytes += undo.size();
        let (entry, identity) = (self.entry(undo), inode.identity);
        let file = self.files.entry(identity).or_insert(EditedFile { inode, edits: [].into() });
        file.edits.push_back(entry);
        self.write_back();
    }

    pub fn add_directory_operation(&mut self, change: DirectoryOperation) {
        // If an earlier reparenting were lost, two directories could end up in each other.
        if change.reparents_directory() {
            self.sync_directory_operations(self.next, DirectoryOperation::reparents_directory);
        }
        let entry = self.entry(change);
        self.directory_operations.push_back(entry);
        self.write_back();
    }

    fn write_back(&mut self) {
        while self.edits + self.directory_operations.len() > OPERATIONS_MAX
            || self.bytes > BYTES_MAX
            || self.inodes.are_more_than(INODES_MAX)
        {
            let edits = self.files.iter().map(|(id, file)| (file.edits[0].serial, Some(*id)));
            match edits
                .chain(self.directory_operations.front().map(|entry| (entry.serial, None)))
                .min()
            {
                Some((serial, Some(file))) => self.sync_edits(file, serial + 1, |_| true),
                Some((_, None)) => drop(self.directory_operations.pop_front()),
                None => break,
            }
        }
        self.assert_invariants();
    }

    /// Panics unless the counters agree with the log, and each file in it has an unsynced edit.
    fn assert_invariants(&self) {
        let counts = self.files.values().map(|file| file.edits.len());
        assert_eq!(self.edits, counts.sum::<usize>(), "the number of edits is wrong");
        assert!(self.edits > 0 || self.bytes == 0, "bytes are counted without an edit");
        let is_unsynced = |file: &EditedFile| file.edits.front().is_some_and(|it| !it.is_durable);
        assert!(self.files.values().all(is_unsynced), "a file in the log has nothing to undo");
    }

    /// Makes the operations durable that are in `scope` and have serial numbers below `end`.
    pub fn sync(&mut self, scope: Scope, end: Serial) {
        let identity = match scope {
            Scope::File(identity) => {
                self.sync_edits(identity, end, |_| true);
                identity
            }
            Scope::LastWrite(identity) => {
                self.sync_edits(identity, end, |entry| {
                    let edit = &entry.operation.edit;
                    entry.serial + 1 == end || matches!(edit, Edit::SetLength(_) | Edit::Extend(_))
                });
                identity
            }
            Scope::All => {
                for identity in Vec::from_iter(self.files.keys().copied()) {
                    self.sync_edits(identity, end, |_| true);
                }
                return self.sync_directory_operations(end, |_| true);
            }
        };
        let is_journaled = self.is_journaled;
        if self.inodes.get(identity).is_some_and(|inode| inode.is_directory || is_journaled) {
            self.sync_directory_operations(end, |change| {
                change.places().any(|place| place.directory.identity == identity)
                    || (is_journaled && change.file.identity == identity)
            });
        }
    }

    fn sync_edits(&mut self, file: Identity, end: Serial, covers: impl Fn(&Entry<Undo>) -> bool) {
        let Some(EditedFile { edits, .. }) = self.files.get_mut(&file) else { return };
        for entry in edits.iter_mut().take_while(|entry| entry.serial < end) {
            entry.is_durable |= covers(entry);
        }
        while let Some(entry) = edits.pop_front_if(|entry| entry.is_durable) {
            self.edits -= 1;
            self.bytes -= entry.operation.size();
        }
        if edits.is_empty() {
            self.files.remove(&file);
        }
        self.assert_invariants();
    }

    fn sync_directory_operations(
        &mut self,
        end: Serial,
        covers: impl Fn(&DirectoryOperation) -> bool,
    ) {
        let is_covered =
            |entry: &Entry<DirectoryOperation>| entry.serial < end && covers(&entry.operation);
        let Some(last) = self.directory_operations.iter().rposition(is_covered) else { return };
        if self.is_journaled {
            for Entry { serial, operation, .. } in
                Vec::from_iter(self.directory_operations.drain(..=last))
            {
                // ext4 writes a file before it commits a rename by which that replaces another.
                if operation.displaced.is_some() {
                    self.sync_edits(operation.file.identity, serial, |_| true);
                }
            }
            return;
        }
        self.directory_operations
            .iter_mut()
            .for_each(|entry| entry.is_durable |= is_covered(entry));
        let (mut unsettled, mut stays) = (BTreeSet::new(), Vec::new());
        for Entry { is_durable, operation, .. } in &self.directory_operations {
            let places = || operation.places().map(Place::key);
            let is_needed = !is_durable || places().any(|place| unsettled.contains(&place));
            unsettled.extend(places().filter(|_| is_needed));
            stays.push(is_needed);
        }
        let mut stays = stays.into_iter();
        self.directory_operations.retain(|_| stays.next() == Some(true));
    }

    /// Draws a crash outcome for each unsynced operation from `seed`, and rewrites `directory` by
    /// them. The log is empty afterwards.
    pub fn lose_power(&mut self, directory: &Path, seed: u64) -> io::Result<(PowerLoss, Revived)> {
        let sizes = self.files.values().flat_map(|file| &file.edits).map(|it| it.operation.size());
        assert_eq!(self.bytes, sizes.sum::<u64>(), "the size of the edits is wrong");
        let empty = Log { is_journaled: self.is_journaled, ..Log::default() };
        let Log { mut files, directory_operations, is_journaled, .. } =
            std::mem::replace(self, empty);
        let moved = directory_operations.iter().flat_map(|entry| entry.operation.files());
        let moved = BTreeSet::from_iter(moved.map(|file| file.identity));
        // A temporary file is gone in any case.
        files.retain(|identity, file| moved.contains(identity) || file.inode.has_name());

        let edits = files.values().flat_map(|file| &file.edits).filter(|entry| !entry.is_durable);
        let mut unsynced =
            BTreeMap::from_iter(edits.map(|it| (it.serial, it.operation.as_write())));
        unsynced.extend(
            directory_operations.iter().filter(|it| !it.is_durable).map(|it| (it.serial, None)),
        );
        let (serials, operations): (Vec<_>, Vec<_>) = unsynced.into_iter().unzip();
        let outcomes = outcome::draw(seed, is_journaled, &operations);
        let outcome =
            |serial| serials.binary_search(&serial).map_or(&CrashOutcome::Kept, |at| &outcomes[at]);

        for EditedFile { inode, edits } in files.values() {
            let edits = edits.iter().map(|entry| (&entry.operation, outcome(entry.serial)));
            contents::rewrite(inode, &Vec::from_iter(edits))?;
        }
        let directory_operations = directory_operations
            .iter()
            .map(|it| (&it.operation, matches!(outcome(it.serial), CrashOutcome::Kept)));
        let revived = names::rewrite(directory, &Vec::from_iter(directory_operations))?;

        let mut loss = PowerLoss::default();
        for outcome in &outcomes {
            match outcome {
                CrashOutcome::Kept => loss.kept += 1,
                CrashOutcome::Dropped => loss.dropped += 1,
                CrashOutcome::Torn { .. } => loss.torn += 1,
            }
        }
        Ok((loss, revived))
    }
}
