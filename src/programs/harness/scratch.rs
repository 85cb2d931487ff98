//! Temporary folders, which are removed even if the command must exit in the middle of a run.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use seedbed_supervisor::local::UNLISTED_PREFIX;
use tempfile::TempDir;

/// The number of attempts to remove a folder. A node that is still running may create a file while
/// its folder is being removed.
const REMOVAL_ATTEMPTS: usize = 10;

/// How the name of each temporary folder begins.
const PREFIX: &str = "seedbed-";

/// The paths of the temporary folders that may still exist.
static FOLDERS: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

fn existing() -> MutexGuard<'static, Vec<PathBuf>> {
    let mut folders = FOLDERS.lock().unwrap_or_else(PoisonError::into_inner);
    folders.retain(|folder| folder.exists());
    folders
}

/// A temporary folder, which is removed when this value is dropped.
pub struct Folder(PathBuf);

impl Folder {
    /// The path of the folder, which has no symbolic links on Unix.
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

/// Creates a temporary folder.
pub fn folder() -> io::Result<Folder> {
    folder_with_prefix(PREFIX)
}

/// Creates a temporary folder for the private files of a machine that may list the user's `TMPDIR`.
/// No such machine finds the folder there.
pub fn unlisted_folder() -> io::Result<Folder> {
    folder_with_prefix(UNLISTED_PREFIX)
}

fn folder_with_prefix(prefix: &str) -> io::Result<Folder> {
    let mut folders = existing();
    let created = TempDir::with_prefix(prefix)?;
    let path = if cfg!(unix) { created.path().canonicalize()? } else { created.path().to_owned() };
    let _ = created.keep();
    folders.push(path.clone());
    Ok(Folder(path))
}

/// Whether `path` is that of a temporary folder of this process.
pub fn is_own(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(PREFIX.as_bytes()))
        && existing().iter().any(|folder| folder == path)
}

/// Gives the owner all rights on `folder` and on the folders below it.
fn unprotect(folder: &Path) {
    #[cfg(unix)]
    let _ = fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700));
    let entries = folder.read_dir().into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())) {
        unprotect(&entry.path());
    }
}

/// Removes `folder` with all that is in it, even if a node has made some of that read-only. Returns
/// whether it is gone.
pub fn remove(folder: &Path) -> bool {
    fs::remove_dir_all(folder).is_ok() || {
        unprotect(folder);
        fs::remove_dir_all(folder).is_ok()
    }
}

/// If any temporary folder is still in use, removes all of them and calls `exit`. No run can go on
/// without its folder, and no further folder is created.
pub fn abandon(exit: fn() -> !) {
    let folders = existing();
    for folder in folders.iter() {
        let _ = (0..REMOVAL_ATTEMPTS).any(|_| remove(folder));
    }
    if !folders.is_empty() {
        exit();
    }
}

/// Gives `folder` this `mode` on Unix. The host's umask must not keep a program that changes its
/// user from its own files.
pub fn set_mode(folder: &Path, mode: u32) -> io::Result<()> {
    #[cfg(unix)]
    fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(mode))?;
    #[cfg(not(unix))]
    let _ = (folder, mode);
    Ok(())
}
