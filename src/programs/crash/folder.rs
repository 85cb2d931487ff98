//! The folder of a crash test, which is copied for each state, and so must be small.

use std::fs;
use std::path::{Path, PathBuf};

use seedbed_supervisor::disk::copy_directory;

/// The most megabytes of data in the folder. Holes don't count.
const MEGABYTES_MAX: u64 = 100;
/// The most files and subfolders in the folder.
const ENTRIES_MAX: u64 = 10_000;

/// The size of a part of a folder.
#[derive(Clone, Copy, Default)]
pub struct Size {
    bytes: u64,
    entries: u64,
}

impl Size {
    /// The size of all that is below `folder`, without the paths `omitted`. Counting ends soon
    /// after a limit is exceeded.
    pub fn of(folder: &Path, omitted: &[PathBuf]) -> Size {
        let mut size = Size::default();
        let mut unvisited = vec![folder.to_owned()];
        while let Some(path) = unvisited.pop()
            && size.excess().is_none()
        {
            let Ok(metadata) = path.symlink_metadata() else { continue };
            size.entries += 1;
            size.bytes += stored_bytes(&metadata);
            if metadata.is_dir() {
                let entries = path.read_dir().into_iter().flatten().flatten().map(|it| it.path());
                let entries = entries.filter(|entry| !omitted.contains(entry));
                unvisited.extend(entries.take(ENTRIES_MAX as usize + 1));
            }
        }
        size
    }

    /// The limit that this size exceeds, such as `more than 100 MB`.
    pub fn excess(self) -> Option<String> {
        if self.bytes > MEGABYTES_MAX * 1_000_000 {
            Some(format!("more than {MEGABYTES_MAX} MB"))
        } else if self.entries > ENTRIES_MAX {
            Some(format!("more than {ENTRIES_MAX} files"))
        } else {
            None
        }
    }

    /// Whether copying so much for each state makes a test slow.
    pub fn is_large(self) -> bool {
        self.bytes > MEGABYTES_MAX * 100_000 || self.entries > ENTRIES_MAX / 10
    }
}

/// The bytes of a file without its holes.
fn stored_bytes(metadata: &fs::Metadata) -> u64 {
    #[cfg(unix)]
    return metadata.len().min(std::os::unix::fs::MetadataExt::blocks(metadata) * 512);
    #[cfg(not(unix))]
    metadata.len()
}

/// Copies the user's `folder` to `to`, without the paths `omitted`, and returns its size.
pub fn copy(folder: &Path, to: &Path, omitted: &[PathBuf]) -> Result<Size, String> {
    let size = Size::of(folder, omitted);
    if let Some(excess) = size.excess() {
        return Err(format!(
            "{} has {excess}, and each state needs a copy of it. Give `--folder` a small folder in \
             which the commands are to run",
            folder.display()
        ));
    }
    copy_directory(folder, to, omitted)
        .map(|()| size)
        .map_err(|error| format!("{} can't be copied: {error}", folder.display()))
}
