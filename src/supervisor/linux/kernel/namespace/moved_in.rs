//! Puts back the host's files that a program has renamed into a private folder. They would be lost
//! with that folder, as when a run is stopped before it can restore its backup.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

use super::copies::host_paths;
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::real_path;
use crate::namespace::MovedIn;
use crate::outside::OutsideFiles;

/// Renames `real` to `origin`, or to a backup's name if that is taken. Returns the new path.
fn put_back(real: &Path, origin: &Path) -> Option<PathBuf> {
    let backups =
        (1..).map(|number| origin.with_added_extension(format!("seedbed-backup-{number}")));
    for path in std::iter::once(origin.to_owned()).chain(backups) {
        // Another run may take the name at any time.
        match renameat_with(CWD, real, CWD, &path, RenameFlags::NOREPLACE) {
            Ok(()) => return Some(path),
            Err(Errno::EXIST) => {}
            // Not every file system has that flag.
            Err(_) if path.symlink_metadata().is_ok() => {}
            Err(_) => return fs::rename(real, &path).ok().map(|()| path),
        }
    }
    None
}

/// Whether a run has created the file or the directory `real`, and all that is in it.
fn is_created(outside: &OutsideFiles, real: &Path) -> bool {
    let Ok(metadata) = real.symlink_metadata() else { return true };
    let has_only_created =
        || host_paths(real).is_ok_and(|paths| paths.iter().all(|path| is_created(outside, path)));
    // A watch would notice the listing of a directory, so that is avoided where possible.
    let may_have_older = metadata.is_dir() && outside.may_have_moved_older_file();
    outside.has_created(Identity::of(&metadata)) && (!may_have_older || has_only_created())
}

/// A path for each of the `moved` files that is at or below `folder`.
fn find(moved: &[MovedIn], folder: &Path) -> BTreeMap<Identity, PathBuf> {
    let mut found = BTreeMap::new();
    let mut unvisited = vec![folder.to_owned()];
    while let Some(path) = unvisited.pop() {
        let Ok(metadata) = path.symlink_metadata() else { continue };
        if metadata.is_dir() {
            unvisited.extend(host_paths(&path).unwrap_or_default());
        }
        let file = Identity::of(&metadata);
        if moved.iter().any(|it| it.file == file && it.born == metadata.created().ok()) {
            found.insert(file, path);
        }
    }
    found
}

impl Kernel {
    /// Notes that the host's file `origin` is about to be renamed into a private folder.
    pub(super) fn note_moving_in(&self, origin: &Path) {
        let Some(private) = self.copying_files() else { return };
        let Ok(metadata) = origin.symlink_metadata() else { return };
        if self.devices.outside.as_ref().is_some_and(|outside| is_created(outside, origin)) {
            return;
        }
        let file = Identity::of(&metadata);
        let born = metadata.created().ok();
        private.copies().moved_in.push(MovedIn { origin: origin.to_owned(), file, born });
    }

    /// Renames each such file back that the program has left in a private folder.
    pub(in crate::linux::kernel) fn restore_moved_files(&self) {
        let Some(private) = self.copying_files() else { return };
        let moved = std::mem::take(&mut private.copies().moved_in);
        if moved.is_empty() {
            return;
        }
        let found = find(&moved, &private.directory);
        for MovedIn { origin, file, .. } in moved.into_iter().rev() {
            // The file may have been put back already, also within a folder.
            let Some(real) = found.get(&file).filter(|real| Identity::at(real) == Some(file))
            else {
                continue;
            };
            // The program may have removed the file's folder, or moved copies into a moved one.
            let _ = origin.parent().map(fs::create_dir_all);
            let _ = private.fill_all();
            // That folder may also be a symbolic link by now.
            if let Some(path) = put_back(real, &origin).and_then(|path| real_path(&path)) {
                self.devices.outside.iter().for_each(|outside| outside.note_change(&path, None));
            }
        }
    }
}
