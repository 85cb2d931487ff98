//! The digests of the files that a test runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The SHA-256 of each file of a test's programs, by the path under which the test knows the file.
pub type Digests = BTreeMap<PathBuf, String>;

/// The SHA-256 of a file, if it can be read.
///
/// A trace, a report and a shard each ask for it, and a program may have several paths. Hashing a
/// large executable takes longer than a short run, so each version of a file is read only once.
#[cfg(feature = "cli")]
pub fn digest_of_file(path: &Path) -> Option<String> {
    use std::sync::{Mutex, PoisonError};
    use std::time::SystemTime;

    use super::sha256::Sha256;

    /// A file's canonical path, size and time of modification.
    type Version = (PathBuf, u64, SystemTime);
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());

    let mut file = std::fs::File::open(path).ok()?;
    let metadata = file.metadata().ok()?;
    let canonical = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let version = (canonical, metadata.len(), metadata.modified().ok()?);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(digest) = known.get(&version) {
        return Some(digest.clone());
    }
    let mut digest = Sha256::default();
    std::io::copy(&mut file, &mut digest).ok()?;
    let digest = digest.hex();
    known.insert(version, digest.clone());
    Some(digest)
}

/// No digest, since only the commands compare the files of two runs.
#[cfg(not(feature = "cli"))]
pub fn digest_of_file(_: &Path) -> Option<String> {
    None
}

#[cfg(all(test, feature = "cli"))]
mod tests {
    use std::time::SystemTime;

    use super::digest_of_file;

    #[test]
    fn a_changed_file_gets_a_new_digest() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "old").unwrap();
        file.as_file().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        let old = digest_of_file(file.path()).unwrap();
        assert_eq!(digest_of_file(file.path()), Some(old));
        std::fs::write(&file, "abc").unwrap();
        assert!(digest_of_file(file.path()).unwrap().starts_with("ba7816bf8f01cfea"));
    }
}
