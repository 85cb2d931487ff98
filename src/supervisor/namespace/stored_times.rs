//! Virtual times of modification that are stored in the real files, so that they outlast a machine.
//! Only regular files and directories have such times.

use std::fs::Metadata;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use seedbed_support::small::{SmallMap, SmallSet};

use super::{Namespace, Times};
use crate::disk::{Disk, Image, set_modified};
use crate::identity::Identity;
use crate::time::{SECOND, Time};

/// `directory`, and the regular files and directories below it.
fn entries(directory: &Path) -> Vec<(PathBuf, Metadata)> {
    let (mut entries, mut unvisited) = (Vec::new(), vec![directory.to_owned()]);
    while let Some(path) = unvisited.pop() {
        let Ok(metadata) = path.symlink_metadata() else { continue };
        if metadata.is_dir() {
            unvisited.extend(path.read_dir().into_iter().flatten().flatten().map(|it| it.path()));
        }
        if metadata.is_dir() || metadata.is_file() {
            entries.push((path, metadata));
        }
    }
    entries
}

fn store(path: &Path, time: Time) -> io::Result<()> {
    set_modified(path, UNIX_EPOCH + Duration::from_nanos(time.nanos().try_into().unwrap_or(0)))
}

fn stored(metadata: &Metadata) -> Time {
    let since_epoch = metadata.modified().ok().and_then(|it| it.duration_since(UNIX_EPOCH).ok());
    Time::from_nanos(since_epoch.map_or(0, |it| it.as_nanos().try_into().unwrap_or(i64::MAX)))
}

/// The stored times of the files in `directory`, in nanoseconds and in the order of their paths.
pub fn times_in_directory(directory: &Path) -> Vec<i64> {
    let entries = SmallMap::from_iter(entries(directory));
    entries.values().map(|metadata| stored(metadata).nanos()).collect()
}

/// Makes the files in `directory` older than any run, and keeps the order of their times.
pub fn backdate_directory(directory: &Path) -> io::Result<()> {
    let entries = entries(directory);
    let time_of = |metadata: &Metadata| metadata.modified().unwrap_or(UNIX_EPOCH);
    let files = entries.iter().filter(|(_, metadata)| metadata.is_file());
    let times: Vec<SystemTime> =
        SmallSet::from_iter(files.map(|(_, it)| time_of(it))).into_iter().collect();
    entries.iter().try_for_each(|(path, metadata)| {
        let newer = times.len() - times.partition_point(|time| *time <= time_of(metadata));
        let age = if metadata.is_file() { newer as i64 } else { 0 };
        store(path, Times::OLD.modified.saturating_add(SECOND.times(-age)))
    })
}

impl Namespace {
    /// Lets each private file begin with the time that the real file has.
    #[must_use]
    pub fn with_stored_times(self, directories: &[PathBuf]) -> Self {
        if let Some(private) = &self.private {
            for (_, metadata) in directories.iter().flat_map(|directory| entries(directory)) {
                let times = Times::all(stored(&metadata));
                private.inodes.borrow_mut().set_times(Identity::of(&metadata), times);
            }
        }
        self
    }

    /// Gives each file in `directory` the virtual time of the file that `original` names for it.
    /// A file without an original is older than the run.
    fn store_times_of(
        &self,
        directory: &Path,
        original: &dyn Fn(Identity) -> Option<Identity>,
    ) -> io::Result<()> {
        let Some(private) = &self.private else { return Ok(()) };
        entries(directory).iter().try_for_each(|(path, metadata)| {
            let original = original(Identity::of(metadata));
            let times = original.and_then(|file| private.inodes.borrow().times(file));
            store(path, times.unwrap_or(Times::OLD).modified)
        })
    }

    /// Stores the virtual times of the machine's files in `directory`.
    pub fn store_times(&self, directory: &Path) -> io::Result<()> {
        self.store_times_of(directory, &Some)
    }

    /// Writes an `image` of the machine's `disk` as [`Disk::write_image`] does, and stores the
    /// virtual times of its files. A power loss undoes no change of a time.
    pub fn write_image(&self, disk: &Disk, image: &Image, to: &Path) -> io::Result<()> {
        let originals = disk.recorder().write_image(image, to)?;
        self.store_times_of(to, &|copy| originals.get(&copy).copied())
    }
}
