//! A random script of file calls, which prints each call with its result and its events.

use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use rustix::fs::{
    Access, AtFlags, CWD, FallocateFlags, FlockOperation, IFlags, Mode, OFlags, RawDir,
    RenameFlags, SeekFrom, Stat, Timespec, Timestamps, XattrFlags,
};

use super::mapping::Mapping;
use super::tree::ATTRIBUTE;

#[rustfmt::skip]
const NAMES: &[&str] = &[
    "a", "a", "c", "twin", "fixed", "empty", "sparse", "new", "new", "link", "dangling", "absolute",
    "near", "far", "dir", "dir", "dir/", "void", "sealed", "sealed/a", "sealed/new", "sub", "dir/a",
    "dir/new", "dir/link", "dir/sub", "dir/sub/c", "dir/sub/twin", "near/a", "near/sub/../a",
    "new/a", "new/sub/c", "void/new", "far/a", "far/c", "far/new", "far/link", "far/dir",
    "../outside/a", "../workspace/c",
];
const TARGETS: &[&str] = &["a", "dir", "new", "dir/sub", "../c", "../outside/a"];
const MODES: &[u32] = &[0o644, 0o600, 0o444, 0o755, 0o700, 0o555];
const OFFSETS: &[u64] = &[0, 0, 3, 10, 5_000, 199_998];
const DESCRIPTORS: usize = 5;
const MAPPINGS: usize = 2;

/// What a call has returned.
type Outcome = io::Result<String>;

fn shown<T: std::fmt::Debug, E: Into<io::Error>>(result: Result<T, E>) -> Outcome {
    result.map(|value| format!("{value:?}")).map_err(Into::into)
}

/// Like [`shown`], for a call with two paths. If both are wrong, POSIX allows either error.
fn shown_for_two_paths(result: rustix::io::Result<()>) -> Outcome {
    use rustix::io::Errno as E;
    match result {
        Err(E::NOENT | E::NOTDIR | E::LOOP | E::ACCESS) => Ok("a path is wrong".to_owned()),
        result => shown(result),
    }
}

/// The `mode` for a file with this `status`. A directory stays searchable, because the supervisor
/// needs that permission for all directories above a file, also where Linux starts below them.
fn searchable(mode: u32, status: &Stat) -> Mode {
    let is_directory = status.st_mode & libc::S_IFMT == libc::S_IFDIR;
    Mode::from(if is_directory { mode | libc::S_IXUSR } else { mode })
}

fn text(bytes: &[u8]) -> String {
    bytes.escape_ascii().to_string()
}

/// A path argument.
struct Named {
    /// The slot of the descriptor at which the path starts; `None` for the working directory.
    start: Option<usize>,
    path: String,
}

struct Script {
    random: ChaCha8Rng,
    workspace: PathBuf,
    descriptors: [Option<OwnedFd>; DESCRIPTORS],
    mappings: [Option<Mapping>; MAPPINGS],
    inotify: OwnedFd,
    /// The words that describe the current call.
    words: Vec<String>,
}

type Call = fn(&mut Script) -> Outcome;

#[rustfmt::skip]
const CALLS: &[(&str, usize, Call)] = &[
    ("open", 14, Script::open), ("close", 2, Script::close), ("dup", 1, Script::dup),
    ("read", 7, Script::read), ("write", 6, Script::write), ("resize", 2, Script::resize),
    ("seek", 1, Script::seek), ("copy", 2, Script::copy), ("stat", 5, Script::stat),
    ("fstat", 2, Script::fstat), ("list", 3, Script::list), ("inspect", 2, Script::inspect),
    ("create", 2, Script::create), ("link", 2, Script::link), ("remove", 3, Script::remove),
    ("rename", 4, Script::rename), ("set", 3, Script::set), ("fset", 3, Script::set_by_descriptor),
    ("lock", 5, Script::lock), ("map", 3, Script::map), ("access", 4, Script::access_mapping),
    ("watch", 3, Script::watch), ("chdir", 1, Script::change_directory),
];

impl Script {
    fn below(&mut self, bound: usize) -> usize {
        self.random.next_u32() as usize % bound
    }

    /// Draws one of the `options`, and adds it to the description of the call.
    fn choose<T: Copy + std::fmt::Debug>(&mut self, options: &[T]) -> T {
        let chosen = options[self.below(options.len())];
        self.words.push(format!("{chosen:?}"));
        chosen
    }

    fn slot(&mut self) -> usize {
        let slot = self.below(DESCRIPTORS);
        self.words.push(format!("#{slot}"));
        slot
    }

    fn descriptor(&self, slot: usize) -> io::Result<BorrowedFd<'_>> {
        self.descriptors[slot].as_ref().map(AsFd::as_fd).ok_or(Errno::EBADF.into())
    }

    fn start(&self, named: &Named) -> io::Result<BorrowedFd<'_>> {
        named.start.map_or(Ok(CWD), |slot| self.descriptor(slot))
    }

    /// Draws a path that needs no descriptor as its start.
    fn path(&mut self) -> String {
        let name = self.choose(NAMES);
        let workspace = self.workspace.display().to_string();
        let way = self.below(20);
        let (word, path) = match way {
            0..4 => ("absolute", format!("{workspace}/{name}")),
            4 => ("by cwd", format!("/proc/thread-self/cwd/{name}")),
            5 => ("by root", format!("/proc/{}/root{workspace}/{name}", std::process::id())),
            6 => ("instead the workspace", workspace),
            7..10 => {
                let slot = self.slot();
                let fd = self.descriptor(slot).map_or(999, |fd| fd.as_raw_fd());
                match way {
                    7 => ("below its link", format!("/dev/fd/{fd}/{name}")),
                    _ => ("instead its link", format!("/proc/self/fd/{fd}")),
                }
            }
            _ => return name.to_owned(),
        };
        self.words.push(word.to_owned());
        path
    }

    fn named(&mut self) -> Named {
        let start = (self.below(8) == 0).then(|| self.slot());
        Named { start, path: self.path() }
    }

    /// Draws a path that may be removed or renamed, which the workspace itself may not.
    fn entry(&mut self) -> Named {
        let mut named = self.named();
        if Path::new(&named.path) == self.workspace {
            named.path.push_str("/a");
        }
        named
    }

    fn open(&mut self) -> Outcome {
        use OFlags as O;
        let slot = self.slot();
        let named = self.named();
        let flags = match self.choose(&["read", "write", "other"]) {
            "read" => O::RDONLY,
            "write" => self.choose(&[O::RDWR, O::RDWR | O::CREATE, O::WRONLY | O::TRUNC]),
            _ => self.choose(&[
                O::RDONLY | O::NOFOLLOW,
                O::RDONLY | O::EXCL,
                O::RDONLY | O::CREATE,
                O::DIRECTORY,
                O::PATH,
                O::PATH | O::NOFOLLOW,
                O::WRONLY | O::APPEND,
                O::RDWR | O::CREATE | O::EXCL,
            ]),
        };
        // The status of a link in `/proc` is Linux's own matter.
        let is_in_proc = named.path.starts_with("/proc/self/fd");
        let flags = if is_in_proc { flags - O::NOFOLLOW } else { flags };
        let file = rustix::fs::openat(self.start(&named)?, &named.path, flags, 0o644.into())?;
        self.descriptors[slot] = Some(file);
        Ok(String::new())
    }

    fn close(&mut self) -> Outcome {
        let slot = self.slot();
        Ok(self.descriptors[slot].take().is_some().to_string())
    }

    fn dup(&mut self) -> Outcome {
        let [from, to] = [self.slot(), self.slot()];
        self.descriptors[to] = Some(self.descriptor(from)?.try_clone_to_owned()?);
        Ok(String::new())
    }

    fn read(&mut self) -> Outcome {
        let slot = self.slot();
        let offset = self.choose(OFFSETS);
        let mut bytes = [0; 12];
        let length = match self.choose(&["read", "pread", "readv"]) {
            "read" => rustix::io::read(self.descriptor(slot)?, &mut bytes)?,
            "pread" => rustix::io::pread(self.descriptor(slot)?, &mut bytes, offset)?,
            _ => {
                let mut parts = Vec::from_iter(bytes.chunks_mut(5).map(io::IoSliceMut::new));
                rustix::io::readv(self.descriptor(slot)?, &mut parts)?
            }
        };
        Ok(text(&bytes[..length]))
    }

    fn write(&mut self) -> Outcome {
        let slot = self.slot();
        let bytes = format!("<{}>", self.below(1000));
        match self.choose(&[None, Some(0), Some(7)]) {
            None => shown(rustix::io::write(self.descriptor(slot)?, bytes.as_bytes())),
            Some(at) => shown(rustix::io::pwrite(self.descriptor(slot)?, bytes.as_bytes(), at)),
        }
    }

    fn resize(&mut self) -> Outcome {
        let length = self.choose(OFFSETS);
        let call = self.choose(&["truncate", "ftruncate", "fallocate"]);
        if call == "truncate" {
            return shown(nix::unistd::truncate(self.path().as_str(), length as i64));
        }
        let slot = self.slot();
        let file = self.descriptor(slot)?;
        match call {
            "ftruncate" => shown(rustix::fs::ftruncate(file, length)),
            _ => shown(rustix::fs::fallocate(file, FallocateFlags::empty(), 0, length)),
        }
    }

    fn seek(&mut self) -> Outcome {
        let slot = self.slot();
        let target = self.choose(&[SeekFrom::Start(2), SeekFrom::End(-2), SeekFrom::Data(0)]);
        let file = self.descriptor(slot)?;
        // The offsets of a directory mean something else on each file system.
        if rustix::fs::fstat(file)?.st_mode & libc::S_IFMT != libc::S_IFREG {
            return Ok("not a regular file".to_owned());
        }
        shown(rustix::fs::seek(file, target))
    }

    fn copy(&mut self) -> Outcome {
        let [from, to] = [self.slot(), self.slot()];
        let call = self.choose(&["copy_file_range", "sendfile"]);
        let [from, to] = [self.descriptor(from)?, self.descriptor(to)?];
        match call {
            "sendfile" => shown(rustix::fs::sendfile(to, from, Some(&mut 1), 6)),
            _ => shown(rustix::fs::copy_file_range(from, Some(&mut 1), to, None, 6)),
        }
    }

    /// The fields of `status` that a machine shows as they are, and the slots that have its file.
    fn status(&self, status: &Stat) -> String {
        let has_file = |slot: &usize| {
            let own = self.descriptor(*slot).and_then(|fd| Ok(rustix::fs::fstat(fd)?));
            own.is_ok_and(|own| own.st_ino == status.st_ino)
        };
        let slots = Vec::from_iter((0..DESCRIPTORS).filter(has_file));
        let is_directory = status.st_mode & libc::S_IFMT == libc::S_IFDIR;
        let sizes = (!is_directory).then_some((status.st_size, status.st_nlink));
        format!("mode {:o} owner {} {sizes:?} open as {slots:?}", status.st_mode, status.st_uid)
    }

    fn stat(&mut self) -> Outcome {
        let named = self.named();
        // The status of a link in `/proc` is Linux's own matter.
        let flags = match named.path.starts_with("/proc/self/fd") {
            true => AtFlags::empty(),
            false => self.choose(&[AtFlags::empty(), AtFlags::SYMLINK_NOFOLLOW]),
        };
        Ok(self.status(&rustix::fs::statat(self.start(&named)?, &named.path, flags)?))
    }

    fn fstat(&mut self) -> Outcome {
        let slot = self.slot();
        Ok(self.status(&rustix::fs::fstat(self.descriptor(slot)?)?))
    }

    fn list(&mut self) -> Outcome {
        let directory = if self.choose(&["open", "by path"]) == "open" {
            let slot = self.slot();
            self.descriptor(slot)?.try_clone_to_owned()?
        } else {
            rustix::fs::open(self.path(), OFlags::DIRECTORY, Mode::empty())?
        };
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut reader = RawDir::new(&directory, &mut buffer);
        let mut entries = Vec::new();
        while let Some(entry) = reader.next() {
            let entry = entry?;
            entries.push(format!("{:?} {:?}", entry.file_name(), entry.file_type()));
        }
        // The offset of a directory's end means something else on each file system.
        rustix::fs::seek(&directory, SeekFrom::Start(0))?;
        entries.sort();
        Ok(entries.join(", "))
    }

    fn inspect(&mut self) -> Outcome {
        let path = self.path();
        let mut value = [0; 16];
        match self.choose(&["readlink", "access", "getxattr", "contents"]) {
            "readlink" => shown(fs::read_link(path)),
            "access" => shown(rustix::fs::access(path, Access::WRITE_OK)),
            "getxattr" => {
                let length = rustix::fs::getxattr(path, ATTRIBUTE, &mut value)?;
                Ok(text(&value[..length]))
            }
            _ => fs::read(path).map(|bytes| text(&bytes[..bytes.len().min(40)])),
        }
    }

    fn create(&mut self) -> Outcome {
        let named = self.named();
        let target = self.choose(TARGETS);
        let kind = self.choose(&["directory", "relative link", "absolute link"]);
        let start = self.start(&named)?;
        match kind {
            "directory" => shown(rustix::fs::mkdirat(start, &named.path, 0o755.into())),
            "relative link" => shown(rustix::fs::symlinkat(target, start, &named.path)),
            _ => shown(rustix::fs::symlinkat(self.workspace.join(target), start, &named.path)),
        }
    }

    fn link(&mut self) -> Outcome {
        let from = self.entry();
        let to = self.choose(&["new", "dir/new", "far/new", "dangling"]);
        let flags = self.choose(&[AtFlags::empty(), AtFlags::SYMLINK_FOLLOW]);
        shown_for_two_paths(rustix::fs::linkat(self.start(&from)?, &from.path, CWD, to, flags))
    }

    fn remove(&mut self) -> Outcome {
        let named = self.entry();
        let flags = self.choose(&[AtFlags::empty(), AtFlags::empty(), AtFlags::REMOVEDIR]);
        shown(rustix::fs::unlinkat(self.start(&named)?, &named.path, flags))
    }

    fn rename(&mut self) -> Outcome {
        use RenameFlags as R;
        let [from, to] = [self.entry(), self.entry()];
        let flags = self.choose(&[R::empty(), R::empty(), R::NOREPLACE, R::EXCHANGE]);
        let [source, target] = [self.start(&from)?, self.start(&to)?];
        shown_for_two_paths(rustix::fs::renameat_with(source, &from.path, target, &to.path, flags))
    }

    fn times(&mut self) -> Timestamps {
        let time = Timespec { tv_sec: self.choose(&[1_000, 2_000]), tv_nsec: 0 };
        Timestamps { last_access: time, last_modification: time }
    }

    fn set(&mut self) -> Outcome {
        let path = self.path();
        match self.choose(&["chmod", "chown", "utimensat", "setxattr", "removexattr"]) {
            "chmod" => {
                let mode = searchable(self.choose(MODES), &rustix::fs::stat(&path)?);
                shown(rustix::fs::chmod(path, mode))
            }
            "chown" => shown(rustix::fs::chown(path, Some(rustix::process::geteuid()), None)),
            "utimensat" => {
                rustix::fs::utimensat(CWD, &path, &self.times(), AtFlags::empty())?;
                Ok(rustix::fs::stat(path)?.st_mtime.to_string())
            }
            "setxattr" => shown(rustix::fs::setxattr(path, ATTRIBUTE, b"new", XattrFlags::empty())),
            _ => shown(rustix::fs::removexattr(path, ATTRIBUTE)),
        }
    }

    fn set_by_descriptor(&mut self) -> Outcome {
        let slot = self.slot();
        let mode = self.choose(MODES);
        let times = self.times();
        let call = self.choose(&["fchmod", "fchownat", "futimens", "fsetxattr", "chattr"]);
        let file = self.descriptor(slot)?;
        match call {
            "fchmod" => {
                shown(rustix::fs::fchmod(file, searchable(mode, &rustix::fs::fstat(file)?)))
            }
            "fchownat" => {
                let user = Some(rustix::process::geteuid());
                shown(rustix::fs::chownat(file, "", user, None, AtFlags::EMPTY_PATH))
            }
            "futimens" => {
                rustix::fs::futimens(file, &times)?;
                Ok(rustix::fs::fstat(file)?.st_mtime.to_string())
            }
            "fsetxattr" => {
                shown(rustix::fs::fsetxattr(file, ATTRIBUTE, b"fd", XattrFlags::empty()))
            }
            _ => {
                let flags = rustix::fs::ioctl_getflags(file)?;
                rustix::fs::ioctl_setflags(file, flags ^ IFlags::NODUMP)?;
                Ok(flags.contains(IFlags::NODUMP).to_string())
            }
        }
    }

    fn lock(&mut self) -> Outcome {
        use FlockOperation::{NonBlockingLockExclusive, NonBlockingLockShared, Unlock};
        let slot = self.slot();
        let operation = self.choose(&[NonBlockingLockShared, NonBlockingLockExclusive, Unlock]);
        let call = self.choose(&["flock", "flock", "of the process", "of the open file", "query"]);
        let file = self.descriptor(slot)?;
        let l_type = match operation {
            NonBlockingLockShared => libc::F_RDLCK,
            NonBlockingLockExclusive => libc::F_WRLCK,
            _ => libc::F_UNLCK,
        } as i16;
        let mut range = libc::flock { l_type, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
        match call {
            "flock" => shown(rustix::fs::flock(file, operation)),
            "of the process" => shown(fcntl(file, FcntlArg::F_SETLK(&range))),
            "of the open file" => shown(fcntl(file, FcntlArg::F_OFD_SETLK(&range))),
            _ => {
                fcntl(file, FcntlArg::F_OFD_GETLK(&mut range))?;
                Ok(range.l_type.to_string())
            }
        }
    }

    fn map(&mut self) -> Outcome {
        let slot = self.slot();
        let index = self.choose(&[0, MAPPINGS - 1]);
        let is_shared = self.choose(&[true, true, false]);
        self.mappings[index] = Some(Mapping::new(self.descriptor(slot)?, is_shared)?);
        Ok(String::new())
    }

    fn access_mapping(&mut self) -> Outcome {
        let index = self.choose(&[0, MAPPINGS - 1]);
        let new = self.choose(&[None, Some(b'M'), Some(b'N')]);
        self.mappings[index].as_ref().ok_or(Errno::EFAULT)?.access(new)
    }

    fn watch(&mut self) -> Outcome {
        let path = self.path();
        shown(inotify::add_watch(&self.inotify, path, WatchFlags::ALL_EVENTS))
    }

    fn change_directory(&mut self) -> Outcome {
        if self.choose(&["chdir", "fchdir"]) == "chdir" {
            rustix::process::chdir(self.path())?;
        } else {
            let slot = self.slot();
            rustix::process::fchdir(self.descriptor(slot)?)?;
        }
        shown(std::env::current_dir())
    }

    /// The events that the watches have got since the last call of this function.
    fn events(&self) -> Vec<String> {
        let mut buffer = [MaybeUninit::uninit(); 4096];
        let mut reader = inotify::Reader::new(&self.inotify, &mut buffer);
        let mut events = Vec::new();
        while let Ok(event) = reader.next() {
            let name = event.file_name().unwrap_or_default();
            events.push(format!("{} {:?} {name:?}", event.wd(), event.events()));
        }
        events
    }

    fn step(&mut self) -> String {
        let mut drawn = self.below(CALLS.iter().map(|(_, weight, _)| weight).sum());
        let mut calls = CALLS.iter().skip_while(|(_, weight, _)| {
            drawn.checked_sub(*weight).inspect(|rest| drawn = *rest).is_some()
        });
        let (name, _, call) = calls.next().unwrap();
        self.words.clear();
        let result = call(self).unwrap_or_else(|error| format!("fails: {error}"));
        let line = format!("{name} {} = {result} {:?}", self.words.join(" "), self.events());
        line.replace(self.workspace.parent().unwrap().to_str().unwrap(), "ROOT")
    }
}

/// Runs `steps` calls of the script of `seed` in the working directory, and prints a line for each.
pub fn run(seed: u64, steps: usize) {
    let mut script = Script {
        random: ChaCha8Rng::seed_from_u64(seed),
        workspace: std::env::current_dir().unwrap(),
        descriptors: Default::default(),
        mappings: Default::default(),
        inotify: inotify::init(CreateFlags::NONBLOCK).unwrap(),
        words: Vec::new(),
    };
    for _ in 0..steps {
        println!("> {}", script.step());
    }
}
