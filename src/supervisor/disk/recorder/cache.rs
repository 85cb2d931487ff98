//! Keeps the log in step with the pages that no system call shows: mapped ones, and lost ones.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::{fs, io};

use seedbed_support::small::SmallMap;
use seedbed_support::sorting::CompactSort;

use super::{Recorder, Sync, Syncer, Unlogged};
use crate::disk::contents::{Edit, Undo};
use crate::disk::file_system::FileSystem;
use crate::disk::image::Image;
use crate::disk::inode::{Identity, Inode};
use crate::disk::log::{BYTES_MAX, Scope};
use crate::disk::outcome::SeededRng;
use crate::disk::pages::{LostPages, MappedFile};
use crate::disk::report::{Origin, Uncovered};

/// The most files that are watched for writes through a shared mapping.
const MAPPED_FILES_MAX: usize = 64;

/// The bytes of a file of `length` bytes whose pages `edit` makes dirty.
fn touched(edit: &Edit, length: u64) -> Range<u64> {
    match edit {
        Edit::Write(bytes) | Edit::Zero(bytes) => bytes.clone(),
        Edit::SetLength(_) | Edit::Extend(_) => edit.destroyed(length),
    }
}

impl Recorder {
    /// Notes that the regular file at `file` has a mapping that is shared and writable.
    pub fn mapped(&mut self, file: &Path) {
        let admitted = Inode::at(file).map_err(Unlogged::from).and_then(|inode| self.admit(inode));
        match admitted.and_then(|inode| Ok((fs::read_link(inode.path())?, inode))) {
            Ok((real, inode)) => self.watch(&real, Some(inode)),
            Err(reason) => self.skip(reason),
        }
    }

    /// Notes a shared and writable mapping of the file that `/proc` shows as `real`. The file may
    /// have been removed.
    pub fn mapped_at(&mut self, real: &Path) {
        let inode = Inode::at(real).ok().filter(|_| self.contains(real));
        let inode = inode.map(|inode| self.log.inodes.share(inode));
        self.watch(real, inode);
    }

    /// Begins to watch the mapped file at `real`, or else reports it as uncovered.
    fn watch(&mut self, real: &Path, inode: Option<Rc<Inode>>) {
        if !self.contains(real) {
            return self.skip(if real.is_file() { self.outside(real) } else { Unlogged::Volatile });
        } else if inode.as_ref().is_some_and(|inode| self.mapped.contains_key(&inode.identity)) {
            return;
        } else if self.mapped.len() == MAPPED_FILES_MAX {
            self.log_mapped_writes(Scope::All);
            self.mapped.retain(|_, file| file.inode.has_name());
        }
        let (shown, has_room) = (self.shown(real), self.mapped.len() < MAPPED_FILES_MAX);
        let inode = inode.filter(|_| self.watches_mappings && has_room);
        let name = shown.to_string_lossy().into();
        let number = self.mapped.values().map(|file| file.number + 1).max().unwrap_or(0);
        match inode.map(|inode| MappedFile::new(inode, name, number, BYTES_MAX)) {
            Some(Ok(file)) => drop(self.mapped.insert(file.inode.identity, file)),
            _ => Uncovered::SharedMapping(shown).add_to(&mut self.uncovered),
        }
    }

    /// The writes through a mapping to the pages `bytes` of `file` that were not known yet. A file
    /// that can't be watched any longer is reported as uncovered.
    pub(super) fn take_mapped_writes(&mut self, file: Identity, bytes: &Range<u64>) -> Vec<Undo> {
        let Some(mapped) = self.mapped.get_mut(&file) else { return Vec::new() };
        mapped.take_writes(bytes, BYTES_MAX).unwrap_or_else(|_| {
            let name = self.mapped.remove(&file).map(|mapped| Path::new(&*mapped.name).to_owned());
            Uncovered::SharedMapping(name.unwrap_or_default()).add_to(&mut self.uncovered);
            Vec::new()
        })
    }

    fn log_mapped_writes_in(&mut self, file: Identity, bytes: &Range<u64>) {
        let Some(MappedFile { inode, name, .. }) = self.mapped.get(&file) else { return };
        let (inode, path) = (Rc::clone(inode), name.clone());
        for undo in self.take_mapped_writes(file, bytes) {
            let offset = touched(&undo.edit, undo.old_length).start;
            self.log_edit(Rc::clone(&inode), undo, Origin::Mapping { path: path.clone(), offset });
        }
    }

    /// Logs what has been written through mappings to the files in `scope`.
    pub(super) fn log_mapped_writes(&mut self, scope: Scope) {
        let (mut files, bytes) = match scope {
            Scope::FileSystem(_) | Scope::All => {
                (Vec::from_iter(self.mapped.keys().copied()), 0..u64::MAX)
            }
            Scope::File(file) | Scope::Data(file) => (vec![file], 0..u64::MAX),
            Scope::Pages { file, start, end } => (vec![file], start..end),
            Scope::LastWrite(_) => return,
        };
        // The order of identities differs from run to run.
        files.compact_sort_by_key(|file| self.mapped.get(file).map(|it| it.number));
        files.into_iter().for_each(|file| self.log_mapped_writes_in(file, &bytes));
    }

    /// Logs what has been written through mappings to the pages that `edit` is about to change, in
    /// a `file` of `length` bytes.
    pub(super) fn log_mapped_writes_under(&mut self, file: Identity, edit: &Edit, length: u64) {
        self.log_mapped_writes_in(file, &touched(edit, length));
    }

    /// Logs an edit that has been made, after the lost pages that it has made dirty again.
    pub(super) fn log_edit(&mut self, inode: Rc<Inode>, undo: Undo, origin: Origin) {
        let bytes = touched(&undo.edit, undo.old_length);
        self.take_mapped_writes(inode.identity, &bytes);
        if let Some(lost) = self.lost_pages.get_mut(&inode.identity) {
            for page in lost.make_dirty(&bytes, undo.old_length) {
                self.log.add_edit(Rc::clone(&inode), page, origin.clone());
            }
        }
        self.log.add_edit(inode, undo, origin);
    }

    /// Ends the sync of `syncer` with a failure, in which `seed` decides which pages are lost.
    /// Returns the files that the sync had to write, each with its file system.
    pub fn fail_sync(&mut self, syncer: Syncer, seed: u64) -> Vec<(Identity, FileSystem)> {
        let Some(Sync { scope, end, .. }) = self.syncs.remove(&syncer) else { return Vec::new() };
        let scopes = match scope {
            Scope::FileSystem(_) | Scope::All if self.follows_linux() => {
                self.log.edited_files(scope).map(Scope::File).collect()
            }
            _ => vec![scope],
        };
        let mut files = Vec::new();
        for (index, scope) in (0..).zip(scopes) {
            let seed = (!self.has_total_sync_failures).then_some(seed.wrapping_add(index));
            match self.log.fail_sync(scope, end, seed) {
                Ok(Some(mut lost)) => {
                    let earlier = self.lost_pages.remove(&lost.inode.identity);
                    lost.on_disk.extend(earlier.into_iter().flat_map(|earlier| earlier.on_disk));
                    files.push((lost.inode.identity, lost.inode.file_system));
                    self.lost_pages.insert(lost.inode.identity, lost);
                }
                Ok(None) => {}
                Err(error) => self.skip(error.into()),
            }
        }
        files
    }

    pub fn few_images(&mut self, seed: u64) -> Vec<Image> {
        self.log_mapped_writes(Scope::All);
        let mut rng = SeededRng::new(seed);
        let others = [self.log.crash_image(), self.log.image(seed)];
        let images = self.log.extreme_images().into_iter().chain(others);
        let images = images.map(|image| self.with_evictions(image, &mut || true));
        let partial = self.with_evictions(self.log.crash_image(), &mut || rng.flip());
        images.chain([partial]).filter(|image| !image.lost.is_empty()).collect()
    }

    /// `image`, without those pages of failed syncs for which `is_evicted` says so.
    fn with_evictions(&self, mut image: Image, is_evicted: &mut dyn FnMut() -> bool) -> Image {
        // The order of identities differs from run to run.
        let files = SmallMap::from_iter(self.lost_pages.iter().map(|it| (it.1.serial, it)));
        for (file, lost) in files.into_values() {
            let starts = Vec::from_iter(lost.on_disk.keys().copied().filter(|_| is_evicted()));
            let mut hasher = DefaultHasher::new();
            (image.signature, &starts).hash(&mut hasher);
            image.signature = hasher.finish();
            image.lost.splice(..0, lost.writes_to(&starts));
            image.evicted.extend(starts.iter().map(|start| (*file, *start)));
        }
        image
    }

    /// Evicts the pages that failed syncs have lost, and returns their number. No process may be
    /// using the disk.
    pub fn evict_lost_pages(&mut self) -> io::Result<usize> {
        self.log_mapped_writes(Scope::All);
        self.mapped.clear();
        self.unseen_errors = None;
        std::mem::take(&mut self.lost_pages).values().map(LostPages::evict).sum()
    }
}
