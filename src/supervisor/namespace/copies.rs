//! What a machine remembers about the copies of the host's files that its programs hold.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use crate::identity::Identity;

/// The right to lock files outside the overlays, which one machine of this process has at a time.
static OUTSIDE_LOCKS: Mutex<()> = Mutex::new(());

/// A copy that still depends on the host's file.
///
/// Such a copy has an *anchor*: a further hard link, which no program sees. The anchor keeps the
/// copy's identity from being reused, and the tracer reaches the copy by it after any rename.
#[derive(Clone, Debug)]
pub(crate) struct Anchored {
    /// The host's path from which the copy was made.
    pub original: PathBuf,
    pub original_identity: Identity,
    /// Whether the copy is a *placeholder*, which has the length of the original but no contents.
    pub is_placeholder: bool,
    /// The number of the original's hard links that the copy does not have yet.
    pub links_left: u64,
}

/// A file or a directory of the host that a program has renamed into a private folder.
#[derive(Debug)]
pub(crate) struct MovedIn {
    pub origin: PathBuf,
    /// The file is found again by its identity, since a watch could tell that it is held open.
    pub file: Identity,
    /// When the file was created. A later file may get the identity of one that was removed.
    pub born: Option<SystemTime>,
}

/// The state of a machine that copies each file of an overlay before a program holds it.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// The copied directories in which the host's entries still show, by the program's paths.
    pub merged: BTreeSet<PathBuf>,
    /// The anchored copies, by their identities.
    pub anchored: BTreeMap<Identity, Anchored>,
    /// The identity of each anchored copy, by that of its original.
    pub by_original: BTreeMap<Identity, Identity>,
    /// A path for each file of the workspace with a hard link outside, once a run needs them.
    pub linked_files: Option<BTreeMap<Identity, PathBuf>>,
    pub moved_in: Vec<MovedIn>,
    pub outside_locks: Option<MutexGuard<'static, ()>>,
}

impl Copies {
    /// Waits until no other machine may lock a file outside its overlays. None may do so until this
    /// machine is dropped.
    pub fn claim_outside_locks(&mut self) {
        let claim = || OUTSIDE_LOCKS.lock().unwrap_or_else(PoisonError::into_inner);
        self.outside_locks.get_or_insert_with(claim);
    }
}
