//! What a power loss makes of the log: in the disk's own directory, or in an image of it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::{fs, io};

use seedbed_support::small::{SmallMap, SmallSet};

use super::{EditedFile, Entry, Log, Serial};
use crate::disk::contents::Edit;
use crate::disk::copy::Copier;
use crate::disk::image::{Image, LostOperation};
use crate::disk::inode::Inode;
use crate::disk::outcome::{self, CrashOutcome, PAGE, Shape};
use crate::disk::report::{LostFile, Origin, PowerLoss, Revived};
use crate::disk::writeback::{Change, Operation, Writeback};
use crate::disk::{contents, names};

/// The unsynced operations that matter to a power loss, from the oldest on.
#[derive(Default)]
struct Unsynced<'a> {
    serials: Vec<Serial>,
    shapes: Vec<Shape>,
    origins: Vec<&'a Origin>,
}

/// The crash outcome of each operation that is not kept, by its serial number.
type Outcomes = SmallMap<Serial, CrashOutcome>;

impl Unsynced<'_> {
    fn not_kept(&self, outcomes: Vec<CrashOutcome>) -> Outcomes {
        let all = self.serials.iter().copied().zip(outcomes);
        all.filter(|(_, outcome)| *outcome != CrashOutcome::Kept).collect()
    }
}

impl Log {
    /// The edited files, except for temporary ones, which are gone in any case.
    fn lasting_files(&self) -> impl Iterator<Item = &EditedFile> {
        let moved = self.directory_operations.iter().flat_map(|entry| entry.operation.files());
        let moved = SmallSet::from_iter(moved.map(|file| file.identity));
        let files = self.files.values();
        files.filter(move |it| moved.contains(&it.inode.identity) || it.inode.has_name())
    }

    fn writeback(&self) -> Writeback {
        let mut all = Vec::new();
        for EditedFile { edits, inode } in self.lasting_files() {
            let file_system = inode.file_system;
            for Entry { serial, is_durable, operation, .. } in edits {
                let change = match operation.edit.clone() {
                    Edit::Zero(bytes) if operation.edit.is_metadata() => Change::Blocks(bytes.end),
                    Edit::Write(bytes) | Edit::Zero(bytes) => Change::Bytes(bytes),
                    Edit::SetLength(length) => Change::Length(length),
                    Edit::Extend(length) => Change::Blocks(length),
                };
                let (file, old_length) = (edits[0].serial as usize, operation.old_length);
                all.push((
                    *serial,
                    Operation { file, file_system, old_length, change, is_durable: *is_durable },
                ));
            }
        }
        for &Entry { serial, is_durable, ref operation, .. } in &self.directory_operations {
            let file_system = operation.file_system();
            let (file, change) = (serial as usize, Change::Name);
            all.push((serial, Operation { file, file_system, old_length: 0, change, is_durable }));
        }
        Writeback::new(SmallMap::from_iter(all).into_values().collect(), self.model.is_journaled())
    }

    fn draw(&self, seed: u64, unsynced: &Unsynced<'_>) -> Vec<CrashOutcome> {
        match self.model.has_sectors() {
            true => self.writeback().draw(seed),
            false => outcome::draw(seed, self.model.is_journaled(), &unsynced.shapes),
        }
    }

    fn unsynced(&self) -> Unsynced<'_> {
        let (edits, mut all) = (self.lasting_files().flat_map(|it| &it.edits), Vec::new());
        for entry in edits.filter(|entry| !entry.is_durable) {
            let shape = match entry.origin {
                Origin::Mapping { .. } => Shape::Page,
                _ => entry.operation.as_write().map_or(Shape::Atomic, Shape::Write),
            };
            all.push((entry.serial, (shape, &entry.origin)));
        }
        for entry in self.directory_operations.iter().filter(|entry| !entry.is_durable) {
            all.push((entry.serial, (Shape::Atomic, &entry.origin)));
        }
        let mut unsynced = Unsynced::default();
        for (serial, (shape, origin)) in SmallMap::from_iter(all) {
            unsynced.serials.push(serial);
            unsynced.shapes.push(shape);
            unsynced.origins.push(origin);
        }
        unsynced
    }

    /// Draws a crash outcome for each unsynced operation from `seed`, and rewrites `directory` by
    /// them. The log is empty afterwards.
    pub fn lose_power(&mut self, directory: &Path, seed: u64) -> io::Result<(PowerLoss, Revived)> {
        let sizes = self.files.values().flat_map(|file| &file.edits).map(|it| it.operation.size());
        assert_eq!(self.bytes, sizes.sum::<u64>(), "the size of the edits is wrong");
        let Log { model, has_overflowed, now, .. } = *self;
        let mut empty = Log { model, has_overflowed, now, ..Log::default() };
        empty.inodes.separate_tmp.clone_from(&self.inodes.separate_tmp);
        let log = std::mem::replace(self, empty);
        let unsynced = log.unsynced();
        let outcomes = unsynced.not_kept(log.draw(seed, &unsynced));
        let dropped = outcomes.values().filter(|it| **it == CrashOutcome::Dropped).count();
        let (kept, torn) = (unsynced.serials.len() - outcomes.len(), outcomes.len() - dropped);
        let loss = PowerLoss { kept, dropped, torn, files: log.lost_files(&outcomes) };
        Ok((loss, log.rewrite(directory, &outcomes, None)?))
    }

    /// The files of the operations that have these `outcomes`, with their real paths, from the
    /// oldest operation on. The time of a write through a mapping is not known, so it is left out.
    fn lost_files(&self, outcomes: &Outcomes) -> Vec<LostFile> {
        let real = |inode: &Inode| fs::read_link(inode.path()).unwrap_or_default();
        let mut lost: Vec<(Serial, (PathBuf, u64))> = Vec::new();
        for EditedFile { inode, edits } in self.files.values() {
            let mut path = None;
            for entry in edits.iter().filter(|entry| outcomes.contains_key(&entry.serial)) {
                if !matches!(entry.origin, Origin::Mapping { .. }) {
                    let path = path.get_or_insert_with(|| real(inode)).clone();
                    lost.push((entry.serial, (path, entry.time)));
                }
            }
        }
        for entry in &self.directory_operations {
            if let Some(place) = entry.operation.places().last()
                && outcomes.contains_key(&entry.serial)
            {
                lost.push((entry.serial, (real(&place.directory).join(&place.name), entry.time)));
            }
        }
        let mut files: Vec<LostFile> = Vec::new();
        for (path, time) in SmallMap::from_iter(lost).into_values() {
            let age = self.now.saturating_sub(time) / 1_000;
            match files.iter_mut().find(|file| file.path == path) {
                Some(file) => file.ages.push(age),
                None => files.push(LostFile { path, ages: vec![age] }),
            }
        }
        files
    }

    /// The image of the power loss that `seed` draws.
    pub fn image(&self, seed: u64) -> Image {
        let unsynced = self.unsynced();
        self.image_with(&unsynced, self.draw(seed, &unsynced))
    }

    /// The image of a crash, which keeps all operations.
    pub fn crash_image(&self) -> Image {
        self.image_with(&Unsynced::default(), Vec::new())
    }

    /// The images of the power losses that keep nothing, only metadata, and only data.
    pub fn extreme_images(&self) -> [Image; 3] {
        let unsynced = self.unsynced();
        self.writeback().extremes().map(|outcomes| self.image_with(&unsynced, outcomes))
    }

    /// The images of a kill after the first page of the last operation, and before its last page,
    /// if that operation is a write.
    pub fn images_of_cut_write(&self) -> Vec<Image> {
        let mut latest = self.lasting_files().filter_map(|file| file.edits.back());
        let last = latest.find(|entry| entry.serial + 1 == self.next && !entry.is_durable);
        let Some(&Edit::Write(Range { start, end })) = last.map(|it| &it.operation.edit) else {
            return Vec::new();
        };
        let unsynced = self.unsynced();
        let cuts =
            SmallSet::from_iter([(start + 1).next_multiple_of(PAGE), (end - 1) / PAGE * PAGE]);
        let image = |length| {
            let mut outcomes = vec![CrashOutcome::Kept; unsynced.shapes.len() - 1];
            outcomes
                .push(CrashOutcome::Torn { pieces: Vec::from_iter(Some(start..length)), length });
            self.image_with(&unsynced, outcomes)
        };
        cuts.into_iter().filter(|cut| start < *cut && *cut < end).map(image).collect()
    }

    /// The images of the power losses that a search tries now. Some may be equal.
    pub fn images_to_try(&self, seed: u64) -> Vec<Image> {
        let unsynced = self.unsynced();
        assert!(self.model.has_sectors(), "a search needs the writeback of sectors");
        let all = self.writeback().to_try(seed).into_iter();
        let images = all.map(|outcomes| self.image_with(&unsynced, outcomes));
        images.filter(|image| !image.lost.is_empty()).collect()
    }

    fn image_with(&self, unsynced: &Unsynced<'_>, outcomes: Vec<CrashOutcome>) -> Image {
        let all = unsynced.origins.iter().zip(&outcomes);
        let lost = all.filter(|(_, it)| **it != CrashOutcome::Kept).map(|(origin, outcome)| {
            let leaves_zeros =
                matches!(outcome, CrashOutcome::Torn { pieces, .. } if pieces.is_empty());
            LostOperation {
                origin: Origin::clone(origin),
                is_torn: *outcome != CrashOutcome::Dropped,
                leaves_zeros,
            }
        });
        let (lost, outcomes) = (lost.collect(), unsynced.not_kept(outcomes));
        // Without its last operations, the disk is as it was before them.
        let is_dropped = |serial: &Serial| outcomes.get(serial) == Some(&CrashOutcome::Dropped);
        let end = self.next - (0..self.next).rev().take_while(is_dropped).count() as Serial;
        let mut hasher = DefaultHasher::new();
        (end, Vec::from_iter(outcomes.range(..end))).hash(&mut hasher);
        Image { lost, signature: hasher.finish(), outcomes, evicted: Vec::new() }
    }

    /// Rewrites the files as if the logged operations had these `outcomes`. With a `copier`, it
    /// rewrites only their copies. `directory` has those files, or their copies.
    pub fn rewrite(
        &self,
        directory: &Path,
        outcomes: &Outcomes,
        mut copier: Option<&mut Copier<'_>>,
    ) -> io::Result<Revived> {
        let is_kept = |serial| !outcomes.contains_key(&serial);
        for file in self.files.values().filter(|it| !it.edits.iter().all(|it| is_kept(it.serial))) {
            let outcome = |serial| outcomes.get(&serial).unwrap_or(&CrashOutcome::Kept);
            let edits = file.edits.iter().map(|entry| (&entry.operation, outcome(entry.serial)));
            let copy = copier.as_mut().map(|copier| copier.copy_of(&file.inode)).transpose()?;
            contents::rewrite(copy.as_ref().unwrap_or(&file.inode), &Vec::from_iter(edits))?;
        }
        let entries = &self.directory_operations;
        if entries.iter().all(|entry| is_kept(entry.serial)) {
            return Ok(Revived::new());
        }
        let copies =
            copier.map(|it| entries.iter().map(|one| it.on_copies(&one.operation)).collect());
        let copies: Option<Vec<_>> = copies.map_or(Ok(None), |it: io::Result<_>| it.map(Some))?;
        let operations = entries.iter().enumerate().map(|(index, entry)| {
            (copies.as_ref().map_or(&entry.operation, |all| &all[index]), is_kept(entry.serial))
        });
        names::rewrite(directory, &Vec::from_iter(operations))
    }
}
