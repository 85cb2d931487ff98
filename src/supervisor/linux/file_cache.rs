//! Remembers what has been computed from an executable or a library, for all tracers.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use seedbed_support::small::SmallMap;

use super::tracer_error::{TracerResult, is_exhaustion};
use crate::identity::Identity;

/// A file's identity, size and time of modification.
type Version = (Identity, u64, i64, i64);

/// A value for each version of each file that has been asked for.
pub(super) struct FileCache<T>(Mutex<SmallMap<Version, Arc<T>>>);

impl<T: Default> FileCache<T> {
    pub const fn new() -> Self {
        Self(Mutex::new(SmallMap::new()))
    }

    /// The result of `parse` for the regular file at `path`, or the default if there is none.
    pub fn get(&self, path: &Path, parse: fn(File) -> Option<T>) -> Arc<T> {
        let Some(it) = path.metadata().ok().filter(|it| it.is_file()) else {
            return Arc::default();
        };
        let version = (Identity::of(&it), it.len(), it.mtime(), it.mtime_nsec());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !known.contains_key(&version)
            && let Ok(file) = File::open(path).of_tracer_if("reading a library", is_exhaustion)
        {
            known.insert(version, parse(file).unwrap_or_default().into());
        }
        known.get(&version).cloned().unwrap_or_default()
    }
}
