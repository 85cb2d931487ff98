//! The metadata of all files in the user's folders, by which a native run's changes are found.

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use seedbed_programs::harness::scratch;

use crate::case::Case;

/// What a program can't keep as it is while it changes a file.
#[derive(PartialEq)]
struct Stamp {
    /// The device and the inode.
    identity: (u64, u64),
    mode: u32,
    owner: (u32, u32),
    /// The size and the modification time; `None` for a folder, whose entries have own stamps.
    contents: Option<(u64, i64, i64)>,
    /// The time of the last change of the inode, which no system call can set. It is `None` for a
    /// folder whose last change was one of its entries.
    changed: Option<(i64, i64)>,
}

impl Stamp {
    fn of(file: &Metadata) -> Stamp {
        let changed = (file.ctime(), file.ctime_nsec());
        let is_of_entry = file.is_dir() && changed == (file.mtime(), file.mtime_nsec());
        let contents = (file.size(), file.mtime(), file.mtime_nsec());
        Stamp {
            identity: (file.dev(), file.ino()),
            mode: file.mode(),
            owner: (file.uid(), file.gid()),
            contents: if file.is_dir() { None } else { Some(contents) },
            changed: if is_of_entry { None } else { Some(changed) },
        }
    }

    fn differs_from(&self, earlier: &Stamp) -> bool {
        let attributes = |it: &Stamp| (it.identity, it.mode, it.owner, it.contents);
        attributes(self) != attributes(earlier)
            || self.changed.is_some() && self.changed != earlier.changed
    }
}

/// The files in the private folders of a test. It lacks what cargo has built, which is large and
/// can be built again, and the files that this process is writing.
pub struct Snapshot(HashMap<PathBuf, Stamp>);

impl Snapshot {
    pub fn of(case: &Case) -> Snapshot {
        let streams = ["/proc/self/fd/1", "/proc/self/fd/2"].into_iter().flat_map(fs::metadata);
        let streams = Vec::from_iter(streams.map(|file| Stamp::of(&file).identity));
        let mut stamps = HashMap::new();
        let mut pending = case.private_folders.clone();
        pending.retain(|folder| folder.parent().is_some());
        while let Some(path) = pending.pop() {
            let is_left_out = case.build_folders.contains(&path) || scratch::is_own(&path);
            if is_left_out || stamps.contains_key(&path) {
                continue;
            }
            let Ok(file) = path.symlink_metadata() else { continue };
            if file.is_dir() {
                let entries = path.read_dir().into_iter().flatten().flatten();
                pending.extend(entries.map(|entry| entry.path()));
            }
            let stamp = Stamp::of(&file);
            if !streams.contains(&stamp.identity) {
                stamps.insert(path, stamp);
            }
        }
        Snapshot(stamps)
    }

    /// The paths that were added, removed or changed since the `earlier` snapshot. A folder that
    /// was added or removed stands for all that is in it.
    pub fn changes_since(&self, earlier: &Snapshot) -> BTreeSet<PathBuf> {
        let is_in_one = |path: &Path| self.0.contains_key(path) != earlier.0.contains_key(path);
        let has_changed = |path: &&PathBuf| match (self.0.get(*path), earlier.0.get(*path)) {
            (Some(now), Some(before)) => now.differs_from(before),
            _ => !path.parent().is_some_and(is_in_one),
        };
        self.0.keys().chain(earlier.0.keys()).filter(has_changed).cloned().collect()
    }
}
