//! Operations on directories, and how a power loss undoes and repeats them.
//!
//! A directory operation belongs to a hard link, which keeps its number when it is renamed. The
//! outcome is worked out in memory. Then the links that are in the wrong place are renamed to the
//! right one through a staging directory.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use nix::fcntl::{AT_FDCWD, AtFlags};
use nix::sys::stat::{Mode, SFlag, mknod};
use seedbed_support::small::by_insertion;

use super::contents;
use super::file_system::FileSystem;
use super::inode::{Identity, Inode};
use super::report::Revived;

const STAGING_DIRECTORY: &str = ".seedbed-power-loss";

/// A name in a directory.
pub(super) struct Place {
    pub directory: Rc<Inode>,
    pub name: OsString,
}

/// A `Place` as a key of a map: the identity of its directory, and its name.
pub(super) type PlaceKey<'a> = (Identity, &'a OsString);

impl Place {
    pub fn key(&self) -> PlaceKey<'_> {
        (self.directory.identity, &self.name)
    }

    pub fn path(&self) -> PathBuf {
        self.directory.path().join(&self.name)
    }
}

/// The creation, removal or renaming of a directory entry.
pub(super) struct DirectoryOperation {
    pub file: Rc<Inode>,
    /// The entry's old place; `None` for a creation.
    pub from: Option<Place>,
    /// The entry's new place; `None` for a removal.
    pub to: Option<Place>,
    /// The file that was at `to` before a rename.
    pub displaced: Option<Rc<Inode>>,
    /// Whether `displaced` goes to `from`, as with `RENAME_EXCHANGE`.
    pub is_exchange: bool,
    /// Whether `file` gets its first name.
    pub creates_file: bool,
}

impl DirectoryOperation {
    pub fn places(&self) -> impl Iterator<Item = &Place> {
        self.from.iter().chain(&self.to)
    }

    pub fn files(&self) -> impl Iterator<Item = &Rc<Inode>> {
        std::iter::once(&self.file).chain(&self.displaced)
    }

    pub fn file_system(&self) -> FileSystem {
        self.file.file_system
    }

    /// Whether this operation gives a directory another parent.
    pub fn reparents_directory(&self) -> bool {
        let Some((from, to)) = self.from.as_ref().zip(self.to.as_ref()) else { return false };
        from.directory.identity != to.directory.identity
            && self.files().any(|file| file.is_directory)
    }
}

/// The number of a hard link, which is an index into `Outcome::files`.
type Link = usize;

/// The place of each hard link, and the link at each place.
#[derive(Default)]
struct Layout<'a> {
    places: BTreeMap<Link, &'a Place>,
    links: BTreeMap<PlaceKey<'a>, Link>,
}

impl<'a> Layout<'a> {
    fn vacate(&mut self, place: &'a Place) {
        if let Some(link) = self.links.remove(&place.key()) {
            self.places.remove(&link);
        }
    }

    fn put(&mut self, link: Link, place: &'a Place) {
        if let Some(old) = self.places.get(&link) {
            self.vacate(old);
        }
        self.vacate(place);
        self.places.insert(link, place);
        self.links.insert(place.key(), link);
    }

    fn has(&self, link: Link, place: &'a Place) -> bool {
        self.links.get(&place.key()) == Some(&link)
    }

    fn apply(&mut self, change: &'a DirectoryOperation, link: Link, displaced: Option<Link>) {
        match (&change.from, &change.to) {
            (_, Some(to)) => self.put(link, to),
            (Some(from), None) if self.has(link, from) => self.vacate(from),
            _ => {}
        }
        if let Some((link, from)) = displaced.zip(change.from.as_ref())
            && change.is_exchange
        {
            self.put(link, from);
        }
    }
}

/// The result of a sequence of directory operations, both without and with a power loss.
#[derive(Default)]
struct Outcome<'a> {
    /// The file of each link, indexed by `Link`.
    files: Vec<&'a Inode>,
    /// The places that the operations so far have changed.
    touched: BTreeSet<PlaceKey<'a>>,
    /// The layout after all operations, which the real directory has.
    cached: Layout<'a>,
    /// The layout after only the operations that the power loss keeps.
    durable: Layout<'a>,
}

impl<'a> Outcome<'a> {
    /// The link by which `file` is at `place` before a directory operation. A link that is not yet
    /// known gets a new number.
    fn link(&mut self, file: &'a Inode, place: Option<&'a Place>) -> Link {
        if let Some(&link) = place.and_then(|place| self.cached.links.get(&place.key()))
            && self.files[link].identity == file.identity
        {
            return link;
        }
        let link = self.files.len();
        self.files.push(file);
        if let Some(place) = place {
            self.cached.put(link, place);
            if !self.touched.contains(&place.key()) {
                self.durable.put(link, place);
            }
        }
        link
    }

    fn add(&mut self, change: &'a DirectoryOperation, is_kept: bool) {
        let link = self.link(&change.file, change.from.as_ref());
        let displaced = change.displaced.as_ref().map(|file| self.link(file, change.to.as_ref()));
        self.touched.extend(change.places().map(Place::key));
        self.cached.apply(change, link, displaced);
        if is_kept {
            self.durable.apply(change, link, displaced);
        }
    }
}

/// Gives `file` the further name `path`. Linux can't link a directory or a file without a name, so
/// those are created anew, and a regular file is copied.
fn revive(file: &Inode, path: &Path) -> io::Result<()> {
    let metadata = file.metadata()?;
    if metadata.is_dir() {
        fs::create_dir(path)?;
    } else if file.has_name() {
        let follow = AtFlags::AT_SYMLINK_FOLLOW;
        return Ok(nix::unistd::linkat(AT_FDCWD, &file.path(), AT_FDCWD, path, follow)?);
    } else if metadata.is_symlink() {
        symlink(file.link_target()?, path)?;
        return lchown(path, Some(metadata.uid()), Some(metadata.gid()));
    } else if metadata.is_file() {
        contents::copy(&file.open(false)?, &File::create_new(path)?)?;
    } else {
        mknod(path, SFlag::from_bits_truncate(metadata.mode()), Mode::empty(), metadata.rdev())?;
    }
    lchown(path, Some(metadata.uid()), Some(metadata.gid()))?;
    fs::set_permissions(path, metadata.permissions())
}

/// Renames `from` to `to`, unless `from` or the directory of `to` does not exist.
fn move_if_found(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Rewrites `directory` as if, of its last directory operations `directory_operations`, only those
/// paired with `true` had happened.
pub(super) fn rewrite(
    directory: &Path,
    directory_operations: &[(&DirectoryOperation, bool)],
) -> io::Result<Revived> {
    let mut outcome = Outcome::default();
    directory_operations.iter().for_each(|(change, is_kept)| outcome.add(change, *is_kept));
    let Outcome { files, cached, durable, .. } = outcome;

    let staging = directory.join(STAGING_DIRECTORY);
    let staged = |link: &Link| staging.join(link.to_string());
    fs::create_dir(&staging)?;
    for (link, place) in cached.places.iter().filter(|(link, at)| !durable.has(**link, at)) {
        move_if_found(&place.path(), &staged(link))?;
    }
    let mut revived = BTreeMap::new();
    for link in durable.places.keys().filter(|link| !cached.places.contains_key(link)) {
        let identity = files[*link].identity;
        revive(revived.get(&identity).unwrap_or(files[*link]), &staged(link))?;
        revived.insert(identity, Inode::of_entry(&staged(link))?);
    }
    for (link, place) in durable.places.iter().filter(|(link, at)| !cached.has(**link, at)) {
        let directory = revived.get(&place.directory.identity).unwrap_or(&place.directory);
        move_if_found(&staged(link), &directory.path().join(&place.name))?;
    }
    fs::remove_dir_all(staging)?;
    Ok(by_insertion(revived.into_iter().map(|(old, new)| (old, new.identity))))
}
