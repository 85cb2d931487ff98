//! A copy of a machine's initial state, which answers queries after the program has changed it.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::libc::S_IFMT;
use rustix::fs::{lgetxattr, llistxattr};
use rustix::io::Errno;

use crate::disk::entries_below;
use crate::identity::Identity;

/// The most bytes of files that are copied. A query about further bytes has no answer.
const CONTENTS_MAX: u64 = 32 << 20;
pub const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// A path within the directory of a machine.
pub type Name = Arc<Path>;

/// A part of the initial state that a program may depend on.
#[derive(Clone, PartialEq)]
pub enum Query {
    /// Whether this entry exists, and all its metadata except its time.
    Entry(Name),
    /// The answer to `Entry` for every path.
    AllEntries,
    /// The names and the types of the entries of this directory.
    Listing(Name),
    /// The time of modification of this entry.
    Time(Name),
    /// These bytes of this file.
    Bytes(Name, Range<u64>),
    /// The text on standard input.
    Input,
    /// Whether standard input is empty, and whether it fits into a pipe of this size. A poll shows
    /// no more than that.
    InputEvents(usize),
}

/// A file, a directory or a symbolic link of the initial state.
pub struct Entry {
    pub name: Name,
    pub metadata: Metadata,
    /// A digest of the entry's extended attributes, and of its target if it is a link.
    attributes: u64,
    /// The contents of a regular file, if they are copied.
    contents: Option<Vec<u8>>,
}

/// The files and the standard input with which a machine starts.
pub struct InitialState {
    /// The real path of the machine's directory.
    pub directory: PathBuf,
    pub input: Vec<String>,
    /// The entries below `directory`, sorted by their names.
    entries: Vec<Entry>,
    /// The index of the first entry of each file, which may have several hard links.
    indices: BTreeMap<Identity, usize>,
}

/// The value of [`Entry::attributes`] for `path`, which is in the machine's `directory`.
fn digest_of_attributes(path: &Path, metadata: &Metadata, directory: &Path) -> io::Result<u64> {
    let (mut hasher, mut names, mut value) = (DefaultHasher::new(), [0; 1024], [0; 4096]);
    if metadata.is_symlink() {
        let target = path.read_link()?;
        let within = target.strip_prefix(directory);
        (within.is_ok(), within.unwrap_or(&target).as_os_str()).hash(&mut hasher);
    }
    let length = match llistxattr(path, &mut names[..]) {
        Err(Errno::NOTSUP) => 0,
        length => length?,
    };
    for name in names[..length].split(|byte| *byte == 0).filter(|name| !name.is_empty()) {
        let length = lgetxattr(path, name, &mut value[..])?;
        (name, &value[..length]).hash(&mut hasher);
    }
    Ok(hasher.finish())
}

impl InitialState {
    pub fn read(directory: &Path, input: &[String]) -> io::Result<Self> {
        let (mut entries, mut indices, mut room) = (Vec::new(), BTreeMap::new(), CONTENTS_MAX);
        for (path, metadata) in entries_below(directory)? {
            let mut contents = None;
            if metadata.is_file() && metadata.len() <= room {
                room -= metadata.len();
                contents = fs::read(&path).ok();
            }
            indices.entry(Identity::of(&metadata)).or_insert(entries.len());
            entries.push(Entry {
                name: path.strip_prefix(directory).map_err(io::Error::other)?.into(),
                attributes: digest_of_attributes(&path, &metadata, directory)?,
                metadata,
                contents,
            });
        }
        Ok(Self { directory: directory.to_owned(), input: input.to_vec(), entries, indices })
    }

    pub fn entry(&self, name: &Path) -> Option<&Entry> {
        let index = self.entries.binary_search_by(|entry| (*entry.name).cmp(name)).ok()?;
        Some(&self.entries[index])
    }

    /// The first entry of `file`. A new file may get the identity of a removed one, and then causes
    /// needless queries.
    pub fn entry_of(&self, file: Identity) -> Option<&Entry> {
        Some(&self.entries[*self.indices.get(&file)?])
    }

    /// Hashes what a listing shows of `entry`. Its inode number shows which names share its file.
    fn hash_name(&self, entry: &Entry, hasher: &mut DefaultHasher) {
        let first = self.entry_of(Identity::of(&entry.metadata)).unwrap_or(entry);
        let kind = entry.metadata.mode() & S_IFMT;
        (entry.name.as_os_str(), first.name.as_os_str(), kind).hash(hasher);
    }

    fn hash_entry(&self, entry: &Entry, hasher: &mut DefaultHasher) {
        let Entry { metadata, attributes, .. } = entry;
        self.hash_name(entry, hasher);
        (metadata.mode(), metadata.uid(), metadata.gid(), attributes).hash(hasher);
        // A program sees fixed values of these for a directory.
        (!metadata.is_dir()).then(|| (metadata.nlink(), metadata.len())).hash(hasher);
    }

    /// A digest of the answer to `query`; `None` if the answer is not known.
    pub fn answer(&self, query: &Query) -> Option<u64> {
        let hasher = &mut DefaultHasher::new();
        match query {
            Query::Entry(name) => {
                self.entry(name).iter().for_each(|it| self.hash_entry(it, hasher))
            }
            Query::AllEntries => self.entries.iter().for_each(|it| self.hash_entry(it, hasher)),
            Query::Listing(name) => {
                let children = self.entries.iter().filter(|it| it.name.parent() == Some(name));
                children.for_each(|child| self.hash_name(child, hasher));
            }
            Query::Time(name) => self.entry(name)?.metadata.modified().ok()?.hash(hasher),
            Query::Bytes(name, bytes) => {
                let contents = self.entry(name)?.contents.as_ref()?;
                contents.get(bytes.start as usize..bytes.end as usize)?.hash(hasher);
            }
            Query::Input => self.input.hash(hasher),
            Query::InputEvents(capacity) => {
                let length: usize = self.input.iter().map(|line| line.len() + 1).sum();
                (length == 0, length <= *capacity).hash(hasher);
            }
        }
        Some(hasher.finish())
    }
}
