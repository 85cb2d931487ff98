//! The files that the programs of a run write outside their folders, and so share with other runs.
#![cfg_attr(not(supervised), allow(dead_code))]

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use seedbed_support::small::{SmallMap, by_insertion};

use crate::identity::Identity;

/// The directories whose files are on no disk, and don't outlast a run.
const VOLATILE: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The host's directory of POSIX shared memory, whose files do outlast a run.
const SHARED_MEMORY: &str = "/dev/shm";
/// The most paths that are recorded.
const PATHS_MAX: usize = 10_000;

#[derive(Default)]
struct Record {
    /// The real path of the directory that holds the folders of the run.
    run: PathBuf,
    /// The paths that were written, each with the file that was there before its first change.
    written: BTreeMap<PathBuf, Option<Identity>>,
    /// The files that the run has created or emptied, wherever they are.
    own: BTreeSet<Identity>,
    /// The other files that the run has read, or that have been in the way of a new one.
    read: BTreeSet<Identity>,
    /// The watched paths, each with whether the run has looked it up.
    watched: SmallMap<PathBuf, bool>,
}

/// The record of what the programs of one run do outside its directory. Clones share the record.
#[derive(Clone)]
pub struct OutsideFiles(Rc<RefCell<Record>>);

impl OutsideFiles {
    /// An empty record for the run whose folders are all in `run`, a path without symbolic links.
    pub fn new(run: &Path) -> Self {
        Self(Rc::new(Record { run: run.to_owned(), ..Record::default() }.into()))
    }

    /// Watches whether the run reads the files at these real `paths`. To ask for the metadata or
    /// the existence of a file counts as a read.
    #[must_use]
    pub fn watching(self, paths: &BTreeSet<PathBuf>) -> Self {
        self.0.borrow_mut().watched.extend(paths.iter().map(|path| (path.clone(), false)));
        self
    }

    /// The [watched](Self::watching) files that the run has read, without having replaced them.
    pub fn watched_reads(&self) -> BTreeSet<PathBuf> {
        let Record { watched, read, .. } = &*self.0.borrow();
        let is_read = |path: &Path| Identity::at(path).is_some_and(|file| read.contains(&file));
        let reads = watched.iter().filter(|(path, is_looked_up)| **is_looked_up || is_read(path));
        by_insertion(reads.map(|(path, _)| path.clone()))
    }

    pub(crate) fn is_watching(&self) -> bool {
        !self.0.borrow().watched.is_empty()
    }

    /// Notes that the real `path` is looked up, in order to read its file or its metadata.
    pub(crate) fn note_lookup(&self, path: &Path) {
        let Record { watched, own, .. } = &mut *self.0.borrow_mut();
        if let Some(is_looked_up) = watched.get_mut(path) {
            *is_looked_up |= Identity::at(path).is_none_or(|file| !own.contains(&file));
        }
    }

    /// Notes that the directory at the real path `directory` is opened in order to list it.
    pub(crate) fn note_listing(&self, directory: &Path) {
        for (path, is_looked_up) in self.0.borrow_mut().watched.iter_mut() {
            *is_looked_up |= path.parent() == Some(directory);
        }
    }

    /// The files and directories outside the run's directory that a program has created, written or
    /// removed.
    pub fn written(&self) -> BTreeSet<PathBuf> {
        by_insertion(self.0.borrow().written.keys().cloned())
    }

    /// The files in which the run has read what an earlier run may have left. Such a file was there
    /// before the run, and either this run writes it too, or it is in `written_by_others`.
    pub fn leftovers(&self, written_by_others: &BTreeSet<PathBuf>) -> BTreeSet<PathBuf> {
        let Record { written, read, .. } = &*self.0.borrow();
        let own = written.iter().map(|(path, before)| (path, *before));
        let others = written_by_others.iter().map(|path| (path, Identity::at(path)));
        let was_read = |file: &Option<Identity>| file.is_some_and(|file| read.contains(&file));
        by_insertion(
            own.chain(others).filter(|(_, file)| was_read(file)).map(|(path, _)| path.clone()),
        )
    }

    /// Notes a change at the real path `path`, where the file `before` was.
    pub(crate) fn note_change(&self, path: &Path, before: Option<Identity>) {
        let record = &mut *self.0.borrow_mut();
        let is_volatile =
            VOLATILE.iter().any(|it| path.starts_with(it)) && !path.starts_with(SHARED_MEMORY);
        if !is_volatile && !path.starts_with(&record.run) && record.written.len() < PATHS_MAX {
            record.written.entry(path.to_owned()).or_insert(before);
        }
    }

    /// Notes that `file` has been created or emptied, so that it has nothing of an earlier run.
    pub(crate) fn note_fresh(&self, file: Identity) {
        self.0.borrow_mut().own.insert(file);
    }

    /// Whether the run has created `file`, and not only emptied it.
    pub(crate) fn has_created(&self, file: Identity) -> bool {
        let Record { own, written, .. } = &*self.0.borrow();
        own.contains(&file) && !written.values().any(|before| *before == Some(file))
    }

    /// Whether the run may have moved a file that was there before it.
    pub(crate) fn may_have_moved_older_file(&self) -> bool {
        let written = &self.0.borrow().written;
        let has_left = |(path, before): (&PathBuf, &Option<Identity>)| {
            before.is_some() && Identity::at(path) != *before
        };
        written.len() >= PATHS_MAX || written.iter().any(has_left)
    }

    /// Notes that `file` is read, or is in the way of a new one.
    pub(crate) fn note_read(&self, file: Identity) {
        let record = &mut *self.0.borrow_mut();
        if !record.own.contains(&file) {
            record.read.insert(file);
        }
    }
}
