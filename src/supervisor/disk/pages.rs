//! The pages of the page cache that no system call shows: those that a program writes through a
//! shared mapping, and those that a failed sync has left clean.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::rc::Rc;
use std::sync::Arc;

use seedbed_support::small::SmallSet;

use super::contents::{Undo, for_each_block};
use super::image::LostOperation;
use super::inode::Inode;
use super::outcome::PAGE;
use super::report::Origin;

/// The contents of some pages of a file, by their offsets.
type Pages = BTreeMap<u64, Vec<u8>>;

/// The smallest range of whole pages that contains `bytes`.
pub(super) fn whole_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start / PAGE * PAGE;
    match bytes.is_empty() {
        true => start..start,
        false => start..bytes.end.checked_next_multiple_of(PAGE).unwrap_or(u64::MAX),
    }
}

/// Reads the pages in `range` of `inode` that are not all zeros. Fails with `FileTooLarge` if they
/// have more than `size_max` bytes.
pub(super) fn read(inode: &Inode, range: Range<u64>, size_max: u64) -> io::Result<Pages> {
    let mut pages = Pages::new();
    for_each_block(&inode.open(false)?, range, |offset, block| {
        for (start, page) in (offset..).step_by(PAGE as usize).zip(block.chunks(PAGE as usize)) {
            if page.iter().any(|byte| *byte != 0) {
                let mut page = page.to_vec();
                page.resize(PAGE as usize, 0);
                pages.insert(start, page);
            }
        }
        let fits = pages.len() as u64 * PAGE <= size_max;
        if fits { Ok(()) } else { Err(io::ErrorKind::FileTooLarge.into()) }
    })?;
    Ok(pages)
}

/// The log entry for a write of the page at `start`, which had the contents `old`; `None` if a file
/// of `length` bytes ends before that page.
fn write_of_page(start: u64, old: &[u8], length: u64) -> Option<Undo> {
    (start < length).then(|| Undo::of_page(start..length.min(start + PAGE), old, length))
}

/// A file that has had a shared and writable mapping, with a copy of its pages as the log knows
/// them. A comparison shows which pages the program has written since.
pub(super) struct MappedFile {
    pub inode: Rc<Inode>,
    /// The path by which reports name the file.
    pub name: Arc<str>,
    /// The rank of the file among the watched ones, in the order of their first mappings.
    pub number: u64,
    known: Pages,
}

impl MappedFile {
    /// Begins to watch `inode`, whose pages may have up to `size_max` bytes.
    pub fn new(
        inode: Rc<Inode>,
        name: Arc<str>,
        number: u64,
        size_max: u64,
    ) -> io::Result<MappedFile> {
        Ok(MappedFile { known: read(&inode, 0..u64::MAX, size_max)?, inode, name, number })
    }

    /// Updates the copy of the pages that overlap `bytes`, and returns a log entry for each page
    /// that has changed.
    pub fn take_writes(&mut self, bytes: &Range<u64>, size_max: u64) -> io::Result<Vec<Undo>> {
        let (range, length) = (whole_pages(bytes), self.inode.metadata()?.len());
        let new = read(&self.inode, range.clone(), size_max)?;
        let old = Pages::from_iter(self.known.extract_if(range, |_, _| true));
        let starts = SmallSet::from_iter(old.keys().chain(new.keys()).copied());
        let changed = starts.into_iter().filter(|start| old.get(start) != new.get(start));
        let entry =
            |start| write_of_page(start, old.get(&start).map_or(&[], Vec::as_slice), length);
        let writes = changed.filter_map(entry).collect();
        self.known.extend(new);
        Ok(writes)
    }
}

/// The pages of a file that a failed sync has marked as clean, although the disk lacks them.
pub(super) struct LostPages {
    pub inode: Rc<Inode>,
    /// The serial number of the file's oldest edit in the log, when its sync failed.
    pub serial: u64,
    /// What the disk has in the place of each lost page.
    pub on_disk: Pages,
    /// The writes that the last failed sync was to make durable, with their bytes.
    pub writes: Vec<(Origin, Range<u64>)>,
}

impl LostPages {
    /// Makes the lost pages that overlap `bytes` dirty again, as any write to a page does. Returns
    /// a log entry for each, in a file of `length` bytes.
    pub fn make_dirty(&mut self, bytes: &Range<u64>, length: u64) -> Vec<Undo> {
        let dirty = self.on_disk.extract_if(whole_pages(bytes), |_, _| true);
        dirty.filter_map(|(start, old)| write_of_page(start, &old, length)).collect()
    }

    /// Evicts the lost pages from the cache, so that they read as on the disk, and returns their
    /// number. The length of the file stays.
    pub fn evict(&self) -> io::Result<usize> {
        self.evict_in(&self.inode, &Vec::from_iter(self.on_disk.keys().copied()))
    }

    /// Evicts the lost pages at the offsets `starts` in `file`, which may be a copy.
    pub fn evict_in(&self, file: &Inode, starts: &[u64]) -> io::Result<usize> {
        let (file, length) = (file.open(true)?, file.metadata()?.len());
        let starts = starts.iter().filter(|start| **start < length);
        for start in starts.clone() {
            file.write_all_at(&self.on_disk[start][..PAGE.min(length - start) as usize], *start)?;
        }
        Ok(starts.count())
    }

    /// The writes that are lost with the pages at the offsets `starts`.
    pub fn writes_to(&self, starts: &[u64]) -> impl Iterator<Item = LostOperation> {
        self.writes.iter().filter_map(move |(origin, bytes)| {
            let pages = whole_pages(bytes);
            let lost = starts.iter().filter(|start| pages.contains(start)).count() as u64;
            let is_torn = lost * PAGE < pages.end - pages.start;
            (lost > 0).then(|| LostOperation {
                origin: origin.clone(),
                is_torn,
                leaves_zeros: false,
            })
        })
    }
}
