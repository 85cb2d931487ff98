//! Power losses on a disk to which the page cache is written back in any order.
//!
//! A power loss has three parts, as `docs/reference/disk.md` explains. Some changes of metadata are
//! committed. Each sector has a *version*: it holds the writes before some operation. And each
//! write that extends its file has raised the length on the disk fully, in part, or not at all.

use std::collections::BTreeMap;
use std::ops::Range;

use seedbed_support::small::SmallSet;

use super::file_system::FileSystem;
use super::outcome::{CrashOutcome, DRAWN, PAGE, SECTOR, SeededRng};

/// What an operation changes.
pub(super) enum Change {
    Name,
    /// The length of a file, by a truncation.
    Length(u64),
    /// The blocks of a file, by `fallocate`. The file then has at least this length.
    Blocks(u64),
    Bytes(Range<u64>),
}

/// An operation in the log.
pub(super) struct Operation {
    /// A number for the file. Each change of a name has one of its own.
    pub file: usize,
    pub file_system: FileSystem,
    pub old_length: u64,
    pub change: Change,
    pub is_durable: bool,
}

impl Operation {
    fn is_metadata(&self) -> bool {
        !matches!(self.change, Change::Bytes(_))
    }

    /// The bytes that change in the page cache. A truncation zeroes the rest of its last page.
    fn bytes(&self) -> Range<u64> {
        match self.change {
            Change::Name | Change::Blocks(_) => 0..0,
            Change::Length(new) => new..new.next_multiple_of(PAGE).min(self.old_length),
            Change::Bytes(ref bytes) => bytes.clone(),
        }
    }

    fn sectors(&self) -> Range<u64> {
        let bytes = self.bytes();
        if bytes.is_empty() { 0..0 } else { bytes.start / SECTOR..bytes.end.div_ceil(SECTOR) }
    }

    /// The length to which a write extends its file, or else 0.
    fn extension(&self) -> u64 {
        Some(self.bytes().end).filter(|end| *end > self.old_length).unwrap_or(0)
    }
}

/// The version of a sector, by the numbers of its file and of the sector.
type Versions<'a> = &'a mut dyn FnMut(usize, u64) -> usize;

/// What has reached the disk of an operation, apart from its bytes.
#[derive(Clone, Copy)]
enum Metadata {
    Lost,
    Kept,
    /// A write has extended its file only to this length.
    UpTo(u64),
}

fn kept_if(is_kept: bool) -> Metadata {
    if is_kept { Metadata::Kept } else { Metadata::Lost }
}

/// A file on the disk, after some of its operations.
struct FileOnDisk {
    length: u64,
    /// The offset from which writes are lost, since they need blocks that a lost truncation frees.
    freed_from: u64,
}

/// The logged operations of a disk, from the oldest on.
pub(super) struct Writeback {
    operations: Vec<Operation>,
    /// Whether the metadata of each file system is committed in its order.
    is_journaled: bool,
    /// The lowest version of each sector that a durable write has changed.
    synced: BTreeMap<(usize, u64), usize>,
}

impl Writeback {
    pub fn new(operations: Vec<Operation>, is_journaled: bool) -> Self {
        let mut synced = BTreeMap::new();
        for (index, it) in operations.iter().enumerate() {
            if it.is_durable && !it.is_metadata() {
                synced.extend(it.sectors().map(|sector| ((it.file, sector), index + 1)));
            }
        }
        Writeback { operations, is_journaled, synced }
    }

    /// Draws the outcome of each operation that is not durable.
    pub fn draw(&self, seed: u64) -> Vec<CrashOutcome> {
        let (mut rng, count) = (SeededRng::new(seed), self.operations.len());
        let cut = rng.index(count + 1);
        match rng.below(8) {
            0 => return self.prefix(0),
            1 => return self.prefix(cut),
            _ => {}
        }
        // In a long log, uniform versions would seldom be the first or the last one.
        let version = |rng: &mut SeededRng| {
            [0, count].get(rng.index(4)).copied().unwrap_or_else(|| rng.index(count + 1))
        };
        let file_systems = self.file_systems().into_iter();
        let commits = BTreeMap::from_iter(file_systems.map(|it| (it, version(&mut rng))));
        let mut lengths = BTreeMap::new();
        let metadata = Vec::from_iter(self.operations.iter().enumerate().map(|(index, it)| {
            let extended = *lengths.entry(it.file).or_insert_with(|| version(&mut rng));
            let commit = commits[&it.file_system];
            match it.is_metadata() {
                true => kept_if(if self.is_journaled { index < commit } else { rng.flip() }),
                false if index == extended && rng.flip() => self.partial_length(it, &mut rng),
                false => kept_if(index < extended),
            }
        }));
        // The number of neighbouring sectors that have one version.
        let together = [1, PAGE / SECTOR, PAGE / SECTOR, u64::MAX][rng.index(4)];
        let mut versions = BTreeMap::new();
        self.outcomes(&|index| metadata[index], &mut |file, sector| {
            *versions.entry((file, sector / together)).or_insert_with(|| version(&mut rng))
        })
    }

    /// The outcomes that a search tries, besides keeping all. `seed` decides some of them.
    ///
    /// They keep nothing, only metadata, or only data. For each operation that is singled out, they
    /// keep only those before it, only that one, or all but that one, as far as the rules allow.
    /// The rest tear the last of these operations, are random, or keep only one file system.
    pub fn to_try(&self, seed: u64) -> Vec<Vec<CrashOutcome>> {
        let (mut rng, operations) = (SeededRng::new(seed), &self.operations);
        let mut all = Vec::from(self.extremes());
        let unsynced = (0..operations.len()).filter(|at| !operations[*at].is_durable);
        let singled_out = rng.singled_out(unsynced.collect());
        for &index in &singled_out {
            all.extend([self.prefix(index), self.only(index, false), self.only(index, true)]);
            all.extend(self.without(index));
        }
        all.extend(singled_out.last().into_iter().flat_map(|last| self.tears(*last, &mut rng)));
        all.extend((0..DRAWN).map(|_| self.draw(rng.below(u64::MAX))));
        let file_systems = self.file_systems();
        if file_systems.len() > 1 {
            all.extend(file_systems.into_iter().map(|kept| self.only_file_system(kept)));
        }
        all
    }

    /// The file systems that have logged operations.
    fn file_systems(&self) -> SmallSet<FileSystem> {
        SmallSet::from_iter(self.operations.iter().map(|it| it.file_system))
    }

    /// Keeps all operations of one file system, and none of the other.
    fn only_file_system(&self, kept: FileSystem) -> Vec<CrashOutcome> {
        let operations = self.operations.iter().filter(|it| it.file_system == kept);
        let files = SmallSet::from_iter(operations.map(|it| it.file));
        self.outcomes(&|at| kept_if(self.operations[at].file_system == kept), &mut |file, _| {
            if files.contains(&file) { usize::MAX } else { 0 }
        })
    }

    /// The outcomes that keep nothing, only metadata, and only data.
    pub fn extremes(&self) -> [Vec<CrashOutcome>; 3] {
        [
            self.prefix(0),
            self.outcomes(&|at| kept_if(self.operations[at].is_metadata()), &mut |_, _| 0),
            self.outcomes(&|_| Metadata::Lost, &mut |_, _| usize::MAX),
        ]
    }

    /// Keeps the operations before the index `end`.
    fn prefix(&self, end: usize) -> Vec<CrashOutcome> {
        self.outcomes(&|at| kept_if(at < end), &mut |_, _| end)
    }

    /// Keeps one operation, and those that it needs. A write may lie beyond the durable length of
    /// its file, and then shows only `with_length`.
    fn only(&self, index: usize, with_length: bool) -> Vec<CrashOutcome> {
        let own = &self.operations[index];
        let commits =
            self.is_journaled && (with_length || own.is_metadata() || own.extension() > 0);
        let is_needed = |at: usize| {
            let it = &self.operations[at];
            let is_in_journal = it.is_metadata() && it.file_system == own.file_system;
            at < index && (commits && is_in_journal || with_length && it.file == own.file)
        };
        self.outcomes(&|at| kept_if(at == index || is_needed(at)), &mut |file, sector| {
            if file == own.file && own.sectors().contains(&sector) { index + 1 } else { 0 }
        })
    }

    /// Loses one operation, and those that need it. A lost write may still extend its file.
    fn without(&self, index: usize) -> [Vec<CrashOutcome>; 2] {
        let own = &self.operations[index];
        let is_later_write = |at: usize| {
            let it = &self.operations[at];
            at > index && it.file == own.file && !it.is_metadata()
        };
        let versions = &mut |file, sector| {
            if file == own.file && own.sectors().contains(&sector) { index } else { usize::MAX }
        };
        [
            self.outcomes(&|at| kept_if(at != index && !is_later_write(at)), versions),
            self.outcomes(&|at| kept_if(at != index || !own.is_metadata()), versions),
        ]
    }

    /// Keeps all but a part of one operation: its end, its beginning, or some of its length.
    fn tears(&self, index: usize, rng: &mut SeededRng) -> [Vec<CrashOutcome>; 3] {
        let own = &self.operations[index];
        let middle = own.sectors().start.midpoint(own.sectors().end);
        let [without_end, without_beginning] = [true, false].map(|keeps_beginning| {
            let is_kept = |file, sector| file != own.file || (sector < middle) == keeps_beginning;
            let versions = &mut |file, sector| index + usize::from(is_kept(file, sector));
            self.outcomes(&|_| Metadata::Kept, versions)
        });
        let length = self.partial_length(own, rng);
        let metadata = |at| if at == index { length } else { Metadata::Kept };
        [without_end, without_beginning, self.outcomes(&metadata, &mut |_, _| usize::MAX)]
    }

    /// Draws a length between the old one of a write's file and the new one.
    fn partial_length(&self, write: &Operation, rng: &mut SeededRng) -> Metadata {
        let crosses_page = (write.old_length + 1).next_multiple_of(PAGE) < write.extension();
        let unit = if self.is_journaled || crosses_page && rng.flip() { PAGE } else { SECTOR };
        let first = write.old_length / unit + 1;
        match write.extension().div_ceil(unit).saturating_sub(first) {
            0 => Metadata::Lost,
            count => Metadata::UpTo((first + rng.below(count)) * unit),
        }
    }

    /// The outcome of each operation that is not durable. With a journal, all metadata of a file
    /// system is lost after its first lost name or truncation.
    fn outcomes(
        &self,
        metadata: &dyn Fn(usize) -> Metadata,
        versions: Versions<'_>,
    ) -> Vec<CrashOutcome> {
        let (mut files, mut all) = (BTreeMap::new(), Vec::new());
        let mut have_journals_ended = BTreeMap::new();
        for (index, it) in self.operations.iter().enumerate() {
            let has_journal_ended = have_journals_ended.entry(it.file_system).or_insert(false);
            let first = FileOnDisk { length: it.old_length, freed_from: u64::MAX };
            let file = files.entry(it.file).or_insert(first);
            let metadata = match it.is_durable || *has_journal_ended {
                true => kept_if(it.is_durable),
                false => metadata(index),
            };
            let mut length = 0;
            match (&it.change, metadata) {
                (Change::Bytes(bytes), _) if it.is_durable => length = bytes.end,
                (Change::Bytes(_), Metadata::Kept) => length = it.extension(),
                (Change::Bytes(_), Metadata::UpTo(part)) => length = part,
                (Change::Bytes(_), Metadata::Lost) => {}
                (change, Metadata::Kept) => {
                    file.length = match *change {
                        Change::Length(new) => new,
                        Change::Blocks(least) => file.length.max(least),
                        _ => file.length,
                    };
                    all.push(CrashOutcome::Kept);
                    continue;
                }
                (&Change::Length(new), _) if self.is_journaled => {
                    file.freed_from = file.freed_from.min(new.next_multiple_of(PAGE));
                    *has_journal_ended = true;
                }
                _ => *has_journal_ended = self.is_journaled,
            }
            file.length = file.length.max(length);
            let pieces = self.pieces(index, file.freed_from, versions);
            let is_whole = !it.is_metadata() && pieces.first() == Some(&it.bytes());
            all.push(match is_whole && it.bytes().end <= file.length {
                true => CrashOutcome::Kept,
                false => CrashOutcome::Torn { pieces, length },
            });
        }
        let unsynced = self.operations.iter().zip(all).filter(|(it, _)| !it.is_durable);
        unsynced.map(|(it, outcome)| within(outcome, it, files[&it.file].length)).collect()
    }

    /// The bytes of an operation that have reached their sectors, below the offset `end`.
    fn pieces(&self, index: usize, end: u64, versions: Versions<'_>) -> Vec<Range<u64>> {
        let it = &self.operations[index];
        let (bytes, mut pieces) = (it.bytes(), Vec::<Range<u64>>::new());
        for sector in it.sectors().take_while(|sector| sector * SECTOR < end) {
            let synced = self.synced.get(&(it.file, sector)).copied().unwrap_or(0);
            let piece = bytes.start.max(sector * SECTOR)..bytes.end.min((sector + 1) * SECTOR);
            match pieces.last_mut() {
                _ if versions(it.file, sector).max(synced) <= index => {}
                Some(last) if last.end == piece.start => last.end = piece.end,
                _ => pieces.push(piece),
            }
        }
        pieces
    }
}

/// An operation's outcome without the bytes beyond `end`, which is the last length of its file.
fn within(outcome: CrashOutcome, operation: &Operation, end: u64) -> CrashOutcome {
    let CrashOutcome::Torn { mut pieces, length } = outcome else { return outcome };
    pieces.retain_mut(|piece| {
        piece.end = piece.end.min(end);
        piece.start < piece.end
    });
    match pieces.first() {
        None if length == 0 => CrashOutcome::Dropped,
        Some(piece) if *piece == operation.bytes() && !operation.is_metadata() => {
            CrashOutcome::Kept
        }
        _ => CrashOutcome::Torn { pieces, length },
    }
}
