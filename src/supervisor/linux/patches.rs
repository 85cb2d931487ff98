//! The patches by which the instructions of a file trap that could tell one run from another.

use std::path::Path;
use std::sync::Arc;

use super::arch::{Patch, find_patches};
use super::file_cache::FileCache;

/// The patches of the executable or the library at `path`. Any other file has none.
pub(super) fn of(path: &Path) -> Arc<Vec<Patch>> {
    static KNOWN: FileCache<Vec<Patch>> = FileCache::new();
    KNOWN.get(path, find_patches)
}
