//! The operations that are not durable, until a sync, a write-back or a power loss.

mod loss;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::rc::Rc;

use seedbed_support::small::{SmallMap, SmallSet};

use super::contents::{Edit, Undo};
use super::file_system::FileSystem;
use super::inode::{Identity, Inode, Inodes};
use super::names::{DirectoryOperation, Place};
use super::outcome::{self, PAGE};
use super::pages::{self, LostPages, whole_pages};
use super::report::Origin;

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
    /// The same for `fdatasync`, which need not commit a file's rename.
    Data(Identity),
    /// The last operation, which is a write to this file, and the changes of the file's length.
    LastWrite(Identity),
    /// The pages of this file that overlap the bytes `start..end`, and the changes of its length.
    Pages { file: Identity, start: u64, end: u64 },
    /// All operations on one file system of the disk.
    FileSystem(FileSystem),
    /// All operations on the disk.
    All,
}

impl Scope {
    /// The file or directory that is synced, unless all are.
    pub(super) fn file(self) -> Option<Identity> {
        match self {
            Scope::File(file)
            | Scope::Data(file)
            | Scope::LastWrite(file)
            | Scope::Pages { file, .. } => Some(file),
            Scope::FileSystem(_) | Scope::All => None,
        }
    }

    /// Whether this scope has all operations on `file_system`.
    pub(super) fn includes(self, file_system: FileSystem) -> bool {
        match self {
            Scope::FileSystem(own) => own == file_system,
            Scope::All => true,
            _ => false,
        }
    }

    /// Whether a sync covers an edit of its file. The sync began before the serial number `next`.
    fn covers(self, entry: &Entry<Undo>, next: Serial) -> bool {
        match (self, &entry.operation.edit) {
            _ if entry.serial >= next => false,
            (Scope::File(_) | Scope::Data(_) | Scope::FileSystem(_) | Scope::All, _)
            | (_, Edit::SetLength(_) | Edit::Extend(_)) => true,
            (Scope::LastWrite(_), _) => entry.serial + 1 == next,
            (Scope::Pages { start, end, .. }, Edit::Write(bytes) | Edit::Zero(bytes)) => {
                let synced = whole_pages(&(start..end));
                synced.start < bytes.end && bytes.start < synced.end
            }
        }
    }
}

/// An operation in the log: an edit or a directory operation.
struct Entry<T> {
    serial: Serial,
    /// Whether a sync has covered the operation. A durable operation stays in the log while an
    /// earlier one could not be undone without it.
    is_durable: bool,
    origin: Origin,
    /// When the operation was logged, in nanoseconds.
    time: u64,
    operation: T,
}

/// A file that has unsynced edits, with its logged edits from the oldest on.
struct EditedFile {
    inode: Rc<Inode>,
    edits: VecDeque<Entry<Undo>>,
}

/// The rules by which operations reach a disk.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Model {
    /// Whole operations, in any order. Only stored traces have this disk and the next.
    #[default]
    Operations,
    /// Whole operations, in their order.
    OrderedOperations,
    /// Sectors, names and lengths, in any order.
    Posix,
    /// Sectors in any order, but names and lengths in one journal.
    Ext4,
}

impl Model {
    /// Whether directory operations become durable in their order.
    fn is_journaled(self) -> bool {
        matches!(self, Model::OrderedOperations | Model::Ext4)
    }

    /// Whether a power loss is drawn for sectors, by `writeback`, and not for whole operations.
    pub fn has_sectors(self) -> bool {
        matches!(self, Model::Posix | Model::Ext4)
    }

    pub fn with_journal(self) -> Model {
        if self.has_sectors() { Model::Ext4 } else { Model::OrderedOperations }
    }

    pub fn with_sectors(self) -> Model {
        if self.is_journaled() { Model::Ext4 } else { Model::Posix }
    }
}

/// The undo log of a disk: the operations that a power loss may still undo.
#[derive(Default)]
pub(super) struct Log {
    pub model: Model,
    /// Whether a limit of the log has made an unsynced operation durable.
    pub has_overflowed: bool,
    pub inodes: Inodes,
    /// The present time, in nanoseconds.
    pub now: u64,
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

    /// The files with unsynced edits on the file systems that `scope` includes, in the order of
    /// their oldest edits.
    pub fn edited_files(&self, scope: Scope) -> impl Iterator<Item = Identity> + use<> {
        let files = self.files.iter().filter(|(_, file)| scope.includes(file.inode.file_system));
        let files = files.map(|(identity, file)| (file.edits[0].serial, *identity));
        SmallMap::from_iter(files).into_values()
    }

    /// Counts a change that is not logged, so that later images get other signatures.
    pub fn count_unlogged(&mut self) {
        self.next += 1;
    }

    fn entry<T>(&mut self, operation: T, origin: Origin) -> Entry<T> {
        self.next += 1;
        Entry { serial: self.next - 1, is_durable: false, origin, time: self.now, operation }
    }

    pub fn add_edit(&mut self, inode: Rc<Inode>, undo: Undo, origin: Origin) {
        self.edits += 1;
        self.bytes += undo.size();
        let (entry, identity) = (self.entry(undo, origin), inode.identity);
        let file = self.files.entry(identity).or_insert(EditedFile { inode, edits: [].into() });
        file.edits.push_back(entry);
        self.write_back();
    }

    pub fn add_directory_operation(&mut self, change: DirectoryOperation, origin: Origin) {
        // If an earlier reparenting were lost, two directories could end up in each other.
        if change.reparents_directory() && self.model != Model::Ext4 {
            self.sync_directory_operations(self.next, |earlier| {
                earlier.reparents_directory() && earlier.file_system() == change.file_system()
            });
        }
        let entry = self.entry(change, origin);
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
            self.has_overflowed = true;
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
        let Some(identity) = scope.file() else {
            for identity in self.edited_files(scope) {
                self.sync_edits(identity, end, |_| true);
            }
            if self.model == Model::Ext4 {
                return self.directory_operations.retain(|entry| {
                    entry.serial >= end || !scope.includes(entry.operation.file_system())
                });
            }
            return self.sync_directory_operations(end, |it| scope.includes(it.file_system()));
        };
        if self.model == Model::Ext4 {
            self.commit_for(identity, scope, end);
            return self.sync_edits(identity, end, |entry| scope.covers(entry, end));
        }
        self.sync_edits(identity, end, |entry| scope.covers(entry, end));
        let is_journaled = self.model.is_journaled();
        if self.inodes.get(identity).is_some_and(|inode| inode.is_directory || is_journaled) {
            self.sync_directory_operations(end, |change| {
                change.places().any(|place| place.directory.identity == identity)
                    || (is_journaled && change.file.identity == identity)
            });
        }
    }

    /// Commits the journal of a `file` up to the last change of metadata that its sync needs.
    fn commit_for(&mut self, file: Identity, scope: Scope, end: Serial) {
        let Some(journal) = self.inodes.get(file).map(|inode| inode.file_system) else { return };
        let names = self.directory_operations.iter().filter(|entry| {
            let change = &entry.operation;
            let is_needed = change.creates_file || matches!(scope, Scope::File(_));
            change.places().any(|place| place.directory.identity == file)
                || change.file.identity == file && is_needed
        });
        let edits = self.files.get(&file).into_iter().flat_map(|it| &it.edits);
        let lengths = edits.filter(|it| {
            it.operation.edit.is_metadata()
                || it.operation.as_write().is_some_and(|it| it.extends_file)
        });
        let serials = names.map(|it| it.serial).chain(lengths.map(|it| it.serial));
        let Some(last) = serials.filter(|serial| *serial < end).max() else { return };
        self.directory_operations
            .retain(|entry| entry.serial > last || entry.operation.file_system() != journal);
        for file in self.edited_files(Scope::FileSystem(journal)) {
            self.sync_edits(file, last + 1, |entry| entry.operation.edit.is_metadata());
        }
    }

    /// Ends a sync of one file that fails, and that began before the serial number `end`. Its edits
    /// leave the log, but only `seed` decides which of their pages have reached the disk, and none
    /// has without a seed. Returns the other pages.
    pub fn fail_sync(
        &mut self,
        scope: Scope,
        end: Serial,
        seed: Option<u64>,
    ) -> io::Result<Option<LostPages>> {
        let Some(EditedFile { inode, edits }) = scope.file().and_then(|it| self.files.get(&it))
        else {
            return Ok(None);
        };
        let starts = |entry: &Entry<Undo>| {
            let bytes = entry.operation.as_write().map_or(0..0, |write| write.bytes);
            whole_pages(&bytes).step_by(PAGE as usize)
        };
        let (covered, others): (Vec<_>, Vec<_>) =
            edits.iter().partition(|entry| !entry.is_durable && scope.covers(entry, end));
        // Such a page is dirty again, or another sync has written it.
        let spared = SmallSet::from_iter(others.into_iter().flat_map(starts));
        let write = |it: &&Entry<Undo>| Some((it.origin.clone(), it.operation.as_write()?.bytes));
        let writes = covered.iter().filter_map(write).collect();
        let dirty = covered.into_iter().flat_map(starts).filter(|start| !spared.contains(start));
        let dirty = SmallSet::from_iter(dirty);
        let is_lost = match seed {
            Some(seed) => outcome::lost_in_failed_sync(seed, dirty.len()),
            None => vec![true; dirty.len()],
        };
        let mut lost = LostPages {
            inode: Rc::clone(inode),
            serial: edits[0].serial,
            on_disk: BTreeMap::new(),
            writes,
        };
        for (start, _) in dirty.into_iter().zip(is_lost).filter(|(_, is_lost)| *is_lost) {
            let cached = pages::read(inode, start..start + PAGE, PAGE)?.remove(&start);
            let mut page = cached.unwrap_or_else(|| vec![0; PAGE as usize]);
            edits.iter().rev().for_each(|entry| entry.operation.undo_in(&mut page, start));
            lost.on_disk.insert(start, page);
        }
        if self.model == Model::Ext4 {
            self.commit_for(lost.inode.identity, Scope::Data(lost.inode.identity), end);
        }
        self.sync_edits(lost.inode.identity, end, |entry| scope.covers(entry, end));
        Ok(Some(lost))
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
        if self.model.is_journaled() {
            for Entry { serial, operation, .. } in
                Vec::from_iter(self.directory_operations.drain(..=last))
            {
                // Whole operations reach this disk in order, so the file precedes its rename.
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
}
