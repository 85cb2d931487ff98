//! The virtual inode numbers and times of the files that a machine sees.
//!
//! A file gets its number when a program first looks at it. Linux gives the real number of a
//! removed file to a new one at unpredictable times, so each creation replaces the record of its
//! identity.

use std::collections::BTreeMap;
use std::path::Path;

use crate::identity::Identity;
use crate::time::{SECOND, Time};

/// The lowest virtual inode number.
const FIRST_NUMBER: u64 = 1_000;

/// The times of a file, as readings of the machine's wall clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times {
    /// The time of access, which no read changes, as with the mount option `noatime`.
    pub accessed: Time,
    pub modified: Time,
    pub changed: Time,
    pub born: Time,
}

impl Times {
    /// The times of a file that is older than the run: a day before the wall clock's start.
    pub const OLD: Times = Times::all(SECOND.times(1_700_000_000 - 86_400));

    pub const fn all(time: Time) -> Times {
        Times { accessed: time, modified: time, changed: time, born: time }
    }
}

/// The owner and the mode of another user's file, which its copy can't have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ownership {
    pub user: u32,
    pub group: u32,
    pub mode: u32,
}

/// What a machine knows about one file.
#[derive(Clone, Copy, Debug, Default)]
struct Record {
    /// The virtual inode number, once a program has looked at the file.
    number: Option<u64>,
    /// The file's times; `None` for a file of the host that the machine has not changed.
    times: Option<Times>,
    ownership: Option<Ownership>,
}

/// The virtual metadata of a machine's files.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inodes {
    records: BTreeMap<Identity, Record>,
    /// The number of inode numbers that have been given out.
    numbered: u64,
}

impl Inodes {
    /// The virtual inode number of `file`.
    pub fn number(&mut self, file: Identity) -> u64 {
        *self.records.entry(file).or_default().number.get_or_insert_with(|| {
            self.numbered += 1;
            FIRST_NUMBER + self.numbered
        })
    }

    pub fn has_number(&self, file: Identity) -> bool {
        self.records.get(&file).is_some_and(|record| record.number.is_some())
    }

    /// Gives the host's files the numbers that they have on the `other` machine, and goes on with
    /// that machine's next number.
    pub fn continue_numbering(&mut self, other: &Inodes) {
        self.numbered = other.numbered;
        for (file, record) in other.records.iter().filter(|(_, record)| record.times.is_none()) {
            self.records.entry(*file).or_insert(*record);
        }
    }

    /// Gives `file` the number that `original` has on the `other` machine.
    pub fn copy_number(&mut self, file: Identity, other: &Inodes, original: Identity) {
        let number = other.records.get(&original).and_then(|record| record.number);
        self.records.entry(file).or_default().number = number;
    }

    /// The times of `file`, unless it is a file of the host that the machine has not changed.
    pub fn times(&self, file: Identity) -> Option<Times> {
        self.records.get(&file)?.times
    }

    pub fn set_times(&mut self, file: Identity, times: Times) {
        self.records.entry(file).or_default().times = Some(times);
    }

    /// The ownership that `file` seems to have, if it is the copy of another user's file.
    pub fn ownership(&self, file: Identity) -> Option<Ownership> {
        self.records.get(&file)?.ownership
    }

    pub fn set_ownership(&mut self, file: Identity, ownership: Ownership) {
        self.records.entry(file).or_default().ownership = Some(ownership);
    }

    /// Notes that `file` is new at the time `now`.
    pub fn create(&mut self, file: Identity, now: Time) {
        self.records.insert(file, Record { times: Some(Times::all(now)), ..Record::default() });
    }

    /// Notes that the new file `copy` takes the place of `original`, with its number and its times.
    /// Those are `times` unless the machine has changed the original.
    pub fn inherit(&mut self, copy: Identity, original: Identity, times: Times) {
        let record = self.records.get(&original).copied().unwrap_or_default();
        self.records.insert(copy, Record { times: record.times.or(Some(times)), ..record });
    }

    /// Notes that the contents of `file` change at the time `now`.
    pub fn touch(&mut self, file: Identity, now: Time) {
        let before = self.times(file).unwrap_or(Times::OLD);
        self.set_times(file, Times { modified: now, changed: now, ..before });
    }

    /// Forgets all files that are not in `directory` or below it. Those that are there, and are not
    /// known, count as older than the run.
    pub fn take_inventory(&mut self, directory: &Path) {
        let known = std::mem::take(&mut self.records);
        let mut unvisited = vec![directory.to_owned()];
        while let Some(path) = unvisited.pop() {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            let (file, old) = (Identity::of(&metadata), Some(Times::OLD));
            let record =
                known.get(&file).copied().unwrap_or(Record { times: old, ..Record::default() });
            self.records.insert(file, record);
            if metadata.is_dir() {
                let entries = path.read_dir().into_iter().flatten().flatten();
                unvisited.extend(entries.map(|entry| entry.path()));
            }
        }
    }
}
