//! Refuses to change a file outside the overlays that is also a file of the workspace.
//!
//! The supervisor goes by paths, so a change by a hard link or a bind mount outside would reach the
//! real file.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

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
        for (file, outside) in self.linked_files(vec![real.to_owned()]) {
            let mut copies = self.copies();
            let of_workspace = || self.linked_files(self.workspace.clone());
            if let Some(inside) = copies.linked_files.get_or_insert_with(of_workspace).get(&file) {
                return Err(refusal(&outside, inside));
            }
        }
        Ok(())
    }

    /// A path for each file with several hard links, at or below the host's paths `unvisited`.
    fn linked_files(&self, mut unvisited: Vec<PathBuf>) -> BTreeMap<Identity, PathBuf> {
        let mut linked = BTreeMap::new();
        while let Some(path) = unvisited.pop() {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            if !metadata.is_dir() && metadata.nlink() > 1 {
                linked.entry(Identity::of(&metadata)).or_insert(path);
            } else if metadata.is_dir() && self.is_stable(&path) {
                unvisited.extend(host_paths(&path).unwrap_or_default());
            }
        }
        linked
    }
}
