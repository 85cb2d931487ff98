//! The files on which a script runs, and snapshots of them.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use rustix::fs::{XattrFlags, ioctl_getflags, lgetxattr, lsetxattr};

pub const ATTRIBUTE: &str = "user.law";

/// A temporary directory, which is removed even if a program has made a part of it inaccessible.
pub struct Scratch(tempfile::TempDir);

impl Scratch {
    pub fn new_in(parent: &str) -> Scratch {
        Scratch(tempfile::tempdir_in(Path::new(parent).canonicalize().unwrap()).unwrap())
    }

    pub fn join(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        unprotect(self.0.path());
    }
}

fn unprotect(directory: &Path) {
    fs::set_permissions(directory, Permissions::from_mode(0o700)).unwrap();
    for entry in directory.read_dir().unwrap().flatten() {
        if entry.file_type().unwrap().is_dir() {
            unprotect(&entry.path());
        }
    }
}

/// Creates the directories `workspace` and `outside` below `top`, and returns the first.
pub fn create(top: &Path) -> PathBuf {
    // The margin keeps a chain of links with `..` within `top`.
    let root = top.join("1/2/3");
    let workspace = root.join("workspace");
    let at = |name| workspace.join(name);
    for name in ["dir/sub", "void", "sealed", "../outside/dir"] {
        fs::create_dir_all(at(name)).unwrap();
    }
    let files = ["a", "c", "fixed", "dir/a", "dir/sub/c", "sealed/a", "../outside/a"];
    for name in files.into_iter().chain(["../outside/c", "../outside/dir/a"]) {
        fs::write(at(name), format!("the old text of {name}")).unwrap();
    }
    fs::write(at("empty"), "").unwrap();
    let sparse = File::create(at("sparse")).unwrap();
    sparse.write_all_at(b"start", 0).unwrap();
    sparse.write_all_at(b"end", 200_000).unwrap();
    fs::hard_link(at("a"), at("twin")).unwrap();
    fs::hard_link(at("a"), at("dir/sub/twin")).unwrap();
    symlink("a", at("link")).unwrap();
    symlink("dir", at("near")).unwrap();
    symlink("new", at("dangling")).unwrap();
    symlink("../c", at("dir/link")).unwrap();
    symlink(at("dir/a"), at("absolute")).unwrap();
    symlink("../outside", at("far")).unwrap();
    symlink("../workspace/c", at("../outside/link")).unwrap();
    // Not every file system has extended attributes.
    let _ = lsetxattr(at("c"), ATTRIBUTE, b"old", XattrFlags::empty());
    fs::set_permissions(at("fixed"), Permissions::from_mode(0o444)).unwrap();
    fs::set_permissions(at("sealed"), Permissions::from_mode(0o555)).unwrap();
    workspace
}

/// All that a program could change about a file.
#[derive(Debug, PartialEq)]
pub struct State {
    mode: u32,
    owner: [u32; 2],
    /// The bytes of a regular file, or the target of a symbolic link.
    contents: Vec<u8>,
    attribute: Option<Vec<u8>>,
    flags: Option<u32>,
    /// The times of modification and of change. A directory has none, since its entries show why
    /// they would differ.
    times: Option<[i64; 4]>,
}

fn state(path: &Path) -> State {
    let metadata = path.symlink_metadata().unwrap();
    let contents = match path.read_link() {
        Ok(target) => target.into_os_string().into_encoded_bytes(),
        Err(_) => fs::read(path).unwrap_or_default(),
    };
    let mut value = [0; 64];
    let length = lgetxattr(path, ATTRIBUTE, &mut value).ok();
    let file = File::open(path).ok().filter(|_| !metadata.is_symlink());
    let times = [metadata.mtime(), metadata.mtime_nsec(), metadata.ctime(), metadata.ctime_nsec()];
    State {
        mode: metadata.mode(),
        owner: [metadata.uid(), metadata.gid()],
        contents,
        attribute: length.map(|length| value[..length].to_vec()),
        flags: file.and_then(|file| ioctl_getflags(file).ok()).map(|flags| flags.bits()),
        times: (!metadata.is_dir()).then_some(times),
    }
}

/// The state of each file below `top` that this user can reach.
pub fn snapshot(top: &Path) -> BTreeMap<PathBuf, State> {
    let mut states = BTreeMap::new();
    let mut unvisited = vec![top.to_owned()];
    while let Some(path) = unvisited.pop() {
        let Ok(metadata) = path.symlink_metadata() else { continue };
        if metadata.is_dir() {
            unvisited.extend(path.read_dir().into_iter().flatten().flatten().map(|it| it.path()));
        }
        states.insert(path.clone(), state(&path));
    }
    states
}
