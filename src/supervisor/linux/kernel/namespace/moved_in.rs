//! Puts back the host's files that a program has renamed into a private folder. They would be lost
//! with that folder, as when a run is stopped before it can restore its backup.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use nix::Result;
use nix::libc::{O_NOFOLLOW, O_PATH};
use rustix::fs::{CWD, RenameFlags, renameat_with};
use rustix::io::Errno;

use super::copies::host_paths;
use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::tracer_error::TracerResult;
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

impl Kernel {
    /// Notes that the host's file `origin` is about to be renamed into a private folder.
    pub(super) fn note_moving_in(&self, origin: &Path) -> Result<()> {
        let Some(private) = self.copying_files().filter(|_| origin.symlink_metadata().is_ok())
        else {
            return Ok(());
        };
        if self.devices.outside.as_ref().is_some_and(|outside| is_created(outside, origin)) {
            return Ok(());
        }
        let file = File::options().read(true).custom_flags(O_PATH | O_NOFOLLOW).open(origin);
        let file = file.of_tracer("following a file that is moved")?;
        private.copies().moved_in.push(MovedIn { origin: origin.to_owned(), file });
        Ok(())
    }

    /// Lets go of each such file that the program has removed. Until then, a watch on the file
    /// would not be told that it is gone.
    pub(in crate::linux::kernel) fn release_removed_files(&self) {
        let Some(private) = self.copying_files() else { return };
        private.copies().moved_in.retain(|it| it.file.metadata().is_ok_and(|it| it.nlink() > 0));
    }

    /// Renames each such file back that the program has left in a private folder.
    pub(in crate::linux::kernel) fn restore_moved_files(&self) {
        let Some(private) = self.copying_files() else { return };
        let moved = std::mem::take(&mut private.copies().moved_in);
        for MovedIn { origin, file } in moved.into_iter().rev() {
            let Ok(real) = fs::read_link(path_of(&file)) else { continue };
            let is_there = Identity::at(&real) == file.metadata().ok().as_ref().map(Identity::of);
            if !is_there || !real.starts_with(&private.directory) {
                continue;
            }
            // The program may have removed the file's folder, or moved copies into a moved one.
            let _ = origin.parent().map(fs::create_dir_all);
            let _ = private.fill_all();
            if let Some(path) = put_back(&real, &origin) {
                self.devices.outside.iter().for_each(|outside| outside.note_change(&path, None));
            }
        }
    }
}
