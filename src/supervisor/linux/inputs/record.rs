//! The record of the queries of one run.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::Path;

use super::state::{Entry, InitialState, Name, Query, WHOLE_FILE};
use crate::identity::Identity;
use crate::output::Stream;

/// The number of queries after which each read counts as one of its whole file.
const EXACT_QUERIES_MAX: usize = 1024;
/// The number of unread ranges of a file after which further writes to it are ignored.
const RANGES_MAX: usize = 1024;

/// A query of a run, with its answer.
#[derive(Clone)]
pub struct Observation {
    pub query: Query,
    pub answer: u64,
    /// The number of the system call that has made the query.
    call: u64,
}

/// What a run has observed of one path.
#[derive(Clone, Default)]
struct Observed {
    entry: bool,
    listing: bool,
    time: bool,
    /// The bytes that are neither read nor overwritten; `None` before the first read or write.
    unread: Option<Vec<Range<u64>>>,
}

/// What a run has read so far. A clone of the program goes on with a copy of this record.
#[derive(Clone, Default)]
pub struct Record {
    pub(super) observations: Vec<Observation>,
    paths: BTreeMap<Name, Observed>,
    has_all_entries: bool,
    pub has_read_input: bool,
    /// Whether the run may have an input that is not recorded, or an effect on the host.
    pub(super) is_incomplete: bool,
    /// The number of the latest system call that the scheduler has seen. The first has number 1.
    pub calls: u64,
    /// The number of the call that has ended the pure start, which is the part of a run that a
    /// clone can leave out.
    end_of_start: Option<u64>,
    /// What the pure start has printed.
    pub output: Vec<(Stream, Vec<u8>)>,
    /// The files that the pure start has read, other than those of the initial state.
    pub files_read: BTreeSet<Identity>,
}

impl Record {
    /// The number of the last call of the pure start before which a run with the `other` inputs is
    /// the same as this one.
    pub fn last_common_call(&self, other: &Inputs) -> u64 {
        let end = self.end_of_start.unwrap_or(self.calls);
        let mut early = self.observations.iter().take_while(|it| it.call < end);
        early.find(|it| other.state.answer(&it.query) != Some(it.answer)).map_or(end, |it| it.call)
    }

    /// Notes that `query` is made, and returns whether it is new.
    fn mark(&mut self, query: &Query) -> bool {
        let is_known = match query {
            Query::Entry(name) => &mut self.of_path(name).entry,
            Query::Listing(name) => &mut self.of_path(name).listing,
            Query::Time(name) => &mut self.of_path(name).time,
            Query::AllEntries => &mut self.has_all_entries,
            Query::Input => &mut self.has_read_input,
            Query::Bytes(..) | Query::InputEvents(_) => return true,
        };
        !std::mem::replace(is_known, true)
    }

    fn of_path(&mut self, name: &Name) -> &mut Observed {
        self.paths.entry(name.clone()).or_default()
    }

    fn unread(&mut self, file: &Entry) -> &mut Vec<Range<u64>> {
        let all = 0..file.metadata.len();
        self.of_path(&file.name).unread.get_or_insert_with(|| vec![all])
    }
}

/// Removes `bytes` from `ranges`, and returns the parts that were there.
fn remove_range(ranges: &mut Vec<Range<u64>>, bytes: &Range<u64>) -> Vec<Range<u64>> {
    let mut removed = Vec::new();
    for Range { start, end } in std::mem::take(ranges) {
        let [from, to] = [bytes.start, bytes.end].map(|offset| offset.clamp(start, end));
        removed.extend((from < to).then_some(from..to));
        ranges.extend([start..from, to..end].into_iter().filter(|rest| !rest.is_empty()));
    }
    removed
}

/// The initial state of one run, and the record of what the run reads of it.
pub struct Inputs {
    pub state: InitialState,
    pub record: RefCell<Record>,
}

impl Inputs {
    pub fn new(directory: &Path, input: &[String]) -> io::Result<Self> {
        Ok(Self { state: InitialState::read(directory, input)?, record: RefCell::default() })
    }

    pub fn is_starting(&self) -> bool {
        self.record.borrow().end_of_start.is_none()
    }

    /// Ends the pure start before the latest call.
    pub fn end_start(&self) {
        let record = &mut *self.record.borrow_mut();
        record.end_of_start.get_or_insert(record.calls);
    }

    /// Notes that the run has an input or an effect that can't be recorded.
    pub fn set_incomplete(&self) {
        self.end_start();
        self.record.borrow_mut().is_incomplete = true;
    }

    pub fn note(&self, query: Query) {
        if !self.record.borrow_mut().mark(&query) {
            return;
        }
        let Some(answer) = self.state.answer(&query) else { return self.set_incomplete() };
        let record = &mut *self.record.borrow_mut();
        record.observations.push(Observation { query, answer, call: record.calls });
    }

    /// Notes that each directory on the way to `name` is searched. A symbolic link may lead to any
    /// entry.
    pub fn note_lookup(&self, name: &Path) {
        for name in name.ancestors() {
            let is_link = self.state.entry(name).is_some_and(|it| it.metadata.is_symlink());
            self.note(if is_link { Query::AllEntries } else { Query::Entry(name.into()) });
        }
    }

    /// Notes that the program gets the metadata of `file`. It may use any field, including a time.
    pub fn note_status(&self, file: Identity) {
        let Some(Entry { name, metadata, .. }) = self.state.entry_of(file) else { return };
        self.note(Query::Entry(name.clone()));
        // Any other kind of file has fixed times.
        if metadata.is_file() || metadata.is_dir() {
            self.note(Query::Time(name.clone()));
        }
    }

    pub fn note_listing(&self, directory: Identity) {
        if let Some(entry) = self.state.entry_of(directory) {
            self.note(Query::Listing(entry.name.clone()));
        }
    }

    /// The entry of `file`, if that is a regular file of the initial state.
    pub fn regular_file(&self, file: Identity) -> Option<&Entry> {
        self.state.entry_of(file).filter(|entry| entry.metadata.is_file())
    }

    pub fn note_read(&self, file: Identity, bytes: Range<u64>) {
        let Some(file) = self.regular_file(file) else { return };
        let is_exact = self.record.borrow().observations.len() < EXACT_QUERIES_MAX;
        let bytes = if is_exact { bytes } else { WHOLE_FILE };
        let parts = remove_range(self.record.borrow_mut().unread(file), &bytes);
        parts.into_iter().for_each(|part| self.note(Query::Bytes(file.name.clone(), part)));
    }

    /// Notes that the program has written these `bytes` of `file`, so it can't read the old ones.
    pub fn note_overwritten(&self, file: &Entry, bytes: Range<u64>) {
        let mut record = self.record.borrow_mut();
        let unread = record.unread(file);
        if unread.len() < RANGES_MAX {
            remove_range(unread, &bytes);
        }
    }
}
