//! Copies of directory trees, which keep their hard links, symbolic links, holes, permissions,
//! extended attributes and times of modification.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{SystemTime, UNIX_EPOCH};

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{Mode, SFlag, UtimensatFlags, mknod, utimensat};
use nix::sys::time::TimeSpec;
use rustix::fs::{XattrFlags, getxattr, listxattr, setxattr};
use seedbed_support::small::SmallMap;

use super::contents::{self, for_each_block};
use super::inode::{Identity, Inode};
use super::names::{DirectoryOperation, Place};
use super::report::Originals;

/// The name under which a file without a name is copied, before the copy loses its name, too.
const UNNAMED: &str = ".seedbed-unnamed";

/// The readable extended attributes of the file at `path`, by their names.
fn extended_attributes(path: &Path) -> SmallMap<Vec<u8>, Vec<u8>> {
    // The first buffer is usually large enough, and the second one has Linux's limit.
    let read = |call: &dyn Fn(&mut [u8]) -> rustix::io::Result<usize>| {
        [256, 65_536].into_iter().find_map(|size| {
            let mut bytes = vec![0; size];
            call(&mut bytes).ok().map(|length| bytes[..length].to_vec())
        })
    };
    let names = read(&|buffer| listxattr(path, buffer)).unwrap_or_default();
    let attribute = |name: &[u8]| Some((name.to_vec(), read(&|it| getxattr(path, name, it))?));
    names.split(|byte| *byte == 0).filter(|name| !name.is_empty()).filter_map(attribute).collect()
}

/// Gives the copy at `path` the extended attributes and the permissions of `file`.
fn copy_attributes(file: &Inode, path: &Path) -> io::Result<()> {
    for (name, value) in extended_attributes(&file.path()) {
        // The file system of the copy may lack them, and some need privileges.
        let _ = setxattr(path, &name[..], &value, XattrFlags::empty());
    }
    fs::set_permissions(path, file.metadata()?.permissions())
}

/// A copy of files from one directory to another, which knows the copy of each file.
pub(super) struct Copier<'a> {
    /// The directories into which symbolic links may lead, each with its replacement in a copy.
    targets: Vec<[PathBuf; 2]>,
    to: &'a Path,
    /// The path of the copy of each file, by the identity of the original.
    paths: BTreeMap<Identity, PathBuf>,
    /// The handles of copies that have been asked for, by the identity of the original.
    handles: BTreeMap<Identity, Rc<Inode>>,
    /// The identity of the original of each copy.
    pub originals: Originals,
}

impl<'a> Copier<'a> {
    /// A copier for files below `from`. A symbolic link into `from` gets the same target in `to`.
    pub fn new(from: &'a Path, to: &'a Path) -> Copier<'a> {
        Copier {
            targets: vec![[from.into(), to.into()]],
            to,
            paths: BTreeMap::new(),
            handles: BTreeMap::new(),
            originals: BTreeMap::new(),
        }
    }

    /// Creates a copy of `file` at `path`. The copy of a directory is empty, and has the default
    /// permissions.
    fn create(&self, file: &Inode, path: &Path) -> io::Result<()> {
        let metadata = file.metadata()?;
        if metadata.is_dir() {
            fs::create_dir_all(path)?;
        } else if metadata.is_symlink() {
            let target = file.link_target()?;
            let moved = self
                .targets
                .iter()
                .find_map(|[old, new]| Some(new.join(target.strip_prefix(old).ok()?)));
            return symlink(moved.unwrap_or(target), path);
        } else if metadata.is_file() {
            contents::copy(&file.open(false)?, &File::create_new(path)?)?;
        } else {
            mknod(path, SFlag::from_bits_truncate(metadata.mode()), Mode::empty(), 0)?;
        }
        // Only root may give a file away.
        let _ = lchown(path, Some(metadata.uid()), Some(metadata.gid()));
        if metadata.is_dir() { Ok(()) } else { copy_attributes(file, path) }
    }

    /// Copies the entry `from` with all that is below it to `to`, except for the paths `omitted`.
    pub fn copy_tree(&mut self, from: &Path, to: &Path, omitted: &[PathBuf]) -> io::Result<()> {
        let file = Inode::of_entry(from)?;
        if let Some(other_name) = self.paths.get(&file.identity) {
            return fs::hard_link(other_name, to);
        }
        self.create(&file, to)?;
        self.paths.insert(file.identity, to.into());
        let metadata = file.metadata()?;
        if file.is_directory {
            for entry in fs::read_dir(from)? {
                let entry = entry?;
                if !omitted.contains(&entry.path()) {
                    self.copy_tree(&entry.path(), &to.join(entry.file_name()), omitted)?;
                }
            }
            // The entries must not inherit the default permissions of their directory.
            copy_attributes(&file, to)?;
        }
        if metadata.is_dir() || metadata.is_file() {
            set_modified(to, metadata.modified()?)?;
        }
        self.originals.insert(Identity::of(&to.symlink_metadata()?), file.identity);
        Ok(())
    }

    /// The copy of `file`. If the copied trees lack that file, it is copied now, without a name.
    pub fn copy_of(&mut self, file: &Inode) -> io::Result<Rc<Inode>> {
        if let Some(copy) = self.handles.get(&file.identity) {
            return Ok(Rc::clone(copy));
        }
        let copy = Rc::new(match self.paths.get(&file.identity) {
            Some(path) => Inode::of_entry(path)?,
            None => {
                let path = self.to.join(UNNAMED);
                self.create(file, &path)?;
                let copy = Inode::of_entry(&path)?;
                if file.is_directory { fs::remove_dir(path) } else { fs::remove_file(path) }?;
                copy
            }
        });
        self.handles.insert(file.identity, Rc::clone(&copy));
        self.originals.insert(copy.identity, file.identity);
        Ok(copy)
    }

    /// `operation`, as if it had been made on the copies of its files.
    pub fn on_copies(&mut self, operation: &DirectoryOperation) -> io::Result<DirectoryOperation> {
        let mut place = |place: &Place| {
            let directory = self.copy_of(&place.directory)?;
            io::Result::Ok(Place { directory, name: place.name.clone() })
        };
        let from = operation.from.as_ref().map(&mut place).transpose()?;
        let to = operation.to.as_ref().map(place).transpose()?;
        let displaced = operation.displaced.as_ref().map(|it| self.copy_of(it)).transpose()?;
        let file = self.copy_of(&operation.file)?;
        Ok(DirectoryOperation { file, from, to, displaced, ..*operation })
    }
}

/// Sets the time of modification of the entry `path`, which need not be readable.
pub fn set_modified(path: &Path, time: SystemTime) -> io::Result<()> {
    let time = TimeSpec::from_duration(time.duration_since(UNIX_EPOCH).unwrap_or_default());
    Ok(utimensat(AT_FDCWD, path, &TimeSpec::UTIME_OMIT, &time, UtimensatFlags::NoFollowSymlink)?)
}

/// Copies the directory `from` to `to`, without the paths `omitted` below it. A symbolic link into
/// `from` gets the same target in `to`.
pub fn copy_directory(from: &Path, to: &Path, omitted: &[PathBuf]) -> io::Result<()> {
    Copier::new(from, to).copy_tree(from, to, omitted)
}

/// Copies the directory `from` to `to`. A symbolic link into the first directory of a pair of
/// `targets` leads into the second one instead.
pub fn copy_with_targets(from: &Path, to: &Path, targets: &[[PathBuf; 2]]) -> io::Result<()> {
    Copier { targets: targets.to_vec(), ..Copier::new(from, to) }.copy_tree(from, to, &[])
}

/// The paths of all entries below `directory`, in ascending order, with their metadata.
pub(crate) fn entries_below(directory: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let (mut entries, mut unvisited) = (Vec::new(), vec![directory.to_owned()]);
    while let Some(parent) = unvisited.pop() {
        for entry in parent.read_dir()? {
            let entry = entry?;
            let metadata = entry.metadata()?;
            unvisited.extend(metadata.is_dir().then(|| entry.path()));
            entries.push((entry.path(), metadata));
        }
    }
    Ok(SmallMap::from_iter(entries).into_iter().collect())
}

/// A digest of the names, modes, owners, extended attributes and contents of all files below
/// `directory`. It is the same for a copy, but only within one process.
pub fn digest_of_directory(directory: &Path) -> io::Result<u64> {
    let mut hasher = DefaultHasher::new();
    let root = (directory.to_owned(), directory.symlink_metadata()?);
    for (path, metadata) in [root].into_iter().chain(entries_below(directory)?) {
        (path.strip_prefix(directory).ok(), metadata.mode()).hash(&mut hasher);
        let attributes = (!metadata.is_symlink()).then(|| extended_attributes(&path));
        (metadata.uid(), metadata.gid(), attributes).hash(&mut hasher);
        if metadata.is_symlink() {
            let target = path.read_link()?;
            target.strip_prefix(directory).unwrap_or(&target).hash(&mut hasher);
        } else if metadata.is_file() {
            metadata.len().hash(&mut hasher);
            for_each_block(&Inode::at(&path)?.open(false)?, 0..u64::MAX, |offset, block| {
                (offset, block).hash(&mut hasher);
                Ok(())
            })?;
        }
    }
    Ok(hasher.finish())
}
