//! Refuses to change a file outside the overlays that is also a file of the workspace.
//!
//! The supervisor goes by paths, so a change by a hard link or a bind mount outside would reach the
//! real file.

use std::cell::RefMut;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;
use seedbed_support::small::by_insertion;

use super::copies::host_paths;
use crate::identity::Identity;
use crate::linux::tracer_error::TracerError;
use crate::namespace::PrivateFiles;

/// Ends the run, because the paths `outside` and `inside` lead to the same file.
fn refusal(outside: &Path, inside: &Path) -> Errno {
    let remedy = format!(
        "{} is the same file as {}, which must stay as it is. Replace one of them by a copy",
        outside.display(),
        inside.display()
    );
    TracerError::record_with(
        "changing or linking a file outside the workspace",
        Errno::EROFS,
        remedy,
    )
}

impl PrivateFiles {
    /// Ends the run if the host's path `real` leads through another mount of the workspace.
    pub(super) fn refuse_mount_of_workspace(&self, real: &Path) -> Result<()> {
        for folder in &self.workspace {
            let workspace = Identity::at(folder);
            let is_mount = |it: &&Path| workspace.is_some() && Identity::at(it) == workspace;
            if let Some(mount) = real.ancestors().find(is_mount).filter(|it| it != folder) {
                return Err(refusal(mount, folder));
            }
        }
        Ok(())
    }

    /// Ends the run if the host's file `real`, which is about to change, has another path in the
    /// workspace.
    pub(super) fn refuse_link_to_workspace(&self, real: &Path) -> Result<()> {
        self.refuse_mount_of_workspace(real)?;
        if real.is_dir() {
            return Ok(());
        }
        self.refuse_links_to_workspace_in(real)
    }

    /// Ends the run if the host's file or directory `real` has a hard link to a file of the
    /// workspace.
    pub(super) fn refuse_links_to_workspace_in(&self, real: &Path) -> Result<()> {
        // A watch would notice the listing of a directory, so that is avoided where possible.
        let is_directory = real.symlink_metadata().is_ok_and(|metadata| metadata.is_dir());
        if is_directory && self.linked_in_workspace().is_empty() {
            return Ok(());
        }
        for (file, outside) in self.linked_files(vec![real.to_owned()]) {
            if let Some(inside) = self.linked_in_workspace().get(&file) {
                return Err(refusal(&outside, inside));
            }
        }
        Ok(())
    }

    /// The [`linked_files`](Self::linked_files) of the workspace.
    fn linked_in_workspace(&self) -> RefMut<'_, BTreeMap<Identity, PathBuf>> {
        let find = || self.linked_files(self.workspace.clone());
        RefMut::map(self.copies(), |copies| copies.linked_files.get_or_insert_with(find))
    }

    /// A path for each file at or below the host's paths `unvisited` with a hard link elsewhere.
    fn linked_files(&self, mut unvisited: Vec<PathBuf>) -> BTreeMap<Identity, PathBuf> {
        let mut linked = BTreeMap::new();
        let mut links = BTreeSet::new();
        while let Some(path) = unvisited.pop() {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            if !metadata.is_dir() && metadata.nlink() > 1 {
                // A folder of the workspace may lie in another one, or be a second mount of it.
                let folder = path.parent().and_then(Identity::at);
                let is_new = links.insert((folder, path.file_name().map(OsStr::to_owned)));
                let file = linked.entry(Identity::of(&metadata));
                let (_, elsewhere) = file.or_insert((path, metadata.nlink()));
                *elsewhere = elsewhere.saturating_sub(is_new.into());
            } else if metadata.is_dir() && self.is_stable(&path) {
                unvisited.extend(host_paths(&path).unwrap_or_default());
            }
        }
        linked.retain(|_, (_, elsewhere)| *elsewhere > 0);
        by_insertion(linked.into_iter().map(|(file, (path, _))| (file, path)))
    }
}
