//! Puts back the host's files that a program has renamed into a private folder. They would be lost
//! with that folder, as when a run is stopped before it can restore its backup.

use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::libc::{O_NOFOLLOW, O_PATH};

use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::kernel::Kernel;
use crate::linux::tracer_error::TracerResult;
use crate::namespace::MovedIn;

/// The first path that is free: `origin` itself, or a backup's name beside it.
fn free_path(origin: &Path) -> PathBuf {
    let mut path = OsString::from(origin);
    while Path::new(&path).symlink_metadata().is_ok() {
        path.push(".seedbed-backup");
    }
    path.into()
}

impl Kernel {
    /// Notes that the host's file `origin` is about to be renamed into a private folder.
    pub(super) fn note_moving_in(&self, origin: &Path) -> Result<()> {
        let (Some(private), Some(file)) = (self.copying_files(), Identity::at(origin)) else {
            return Ok(());
        };
        if self.devices.outside.as_ref().is_some_and(|outside| outside.is_fresh(file)) {
            return Ok(());
        }
        let file = File::options().read(true).custom_flags(O_PATH | O_NOFOLLOW).open(origin);
        let file = file.of_tracer("following a file that is moved")?;
        private.copies().moved_in.push(MovedIn { origin: origin.to_owned(), file });
        Ok(())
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
            let path = free_path(&origin);
            if fs::rename(real, &path).is_ok() {
                self.devices.outside.iter().for_each(|outside| outside.note_change(&path, None));
            }
        }
    }
}
