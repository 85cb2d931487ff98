//! A program on a disk that runs scripts of file operations, such as `write f abc; fsync f`.
//!
//! It keeps no file open between scripts, so one process serves for many losses of power. In data,
//! `a*3` stands for `aaa`.

use std::cell::{Cell, RefCell};
use std::ffi::CString;
use std::fs::{self, File};
use std::io::{self, IoSlice, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, FileTypeExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use nix::libc::{self, MAP_PRIVATE, MAP_SHARED, PROT_READ, PROT_WRITE};
use rustix::fs::{AtFlags, CWD, FallocateFlags, MemfdFlags, Mode, RenameFlags};
use rustix::io::ReadWriteFlags;
use seedbed_supervisor::disk::{Disk, Image};
use seedbed_supervisor::local::{Devices, LocalProcess, Tracer, with_tracer};
use seedbed_supervisor::point::{CallKind, Decision, DiskError, Extent, Observer, Point};
use seedbed_supervisor::{Launch, Output, Rules};

use super::raw_calls::{self, syscall};
use crate::common::guest;

/// The observer of a machine's points.
#[derive(Default)]
pub struct Points {
    /// The points at files so far, in words.
    pub seen: RefCell<Vec<String>>,
    /// The kind of the next call that fails.
    pub failing: Cell<Option<CallKind>>,
    /// Whether each write is cut short that can be.
    pub shortens: Cell<bool>,
    /// Whether a step ends at each point of a file.
    pub stops: Cell<bool>,
    /// Whether the calls that open or read a file are points.
    pub has_reads: Cell<bool>,
}

impl Observer for Points {
    fn decide(&self, point: &Point, extent: &dyn Fn() -> Option<Extent>) -> Decision {
        if point.kind == CallKind::Send {
            return Decision::Proceed;
        }
        self.seen.borrow_mut().push(point.to_string());
        if self.failing.get() == Some(point.kind) {
            self.failing.set(None);
            return Decision::Fail(DiskError::Eio);
        }
        if self.shortens.get()
            && let Some(length) = extent().and_then(|it| it.short_length)
        {
            return Decision::Shorten(length);
        }
        if self.stops.get() { Decision::Stop } else { Decision::Proceed }
    }

    fn observes_reads(&self) -> bool {
        self.has_reads.get()
    }
}

pub struct Machine<'a> {
    pub disk: Disk,
    pub points: Rc<Points>,
    pub folder: PathBuf,
    tracer: &'a Tracer,
    launch: Launch,
    process: LocalProcess,
    pub now: u64,
}

pub fn with_machine(disk: fn(&Path) -> io::Result<Disk>, test: impl Fn(&mut Machine<'_>) + Sync) {
    with_machine_under(Rules::V2, disk, test);
}

pub fn with_machine_under(
    rules: Rules,
    disk: fn(&Path) -> io::Result<Disk>,
    test: impl Fn(&mut Machine<'_>) + Sync,
) {
    let mut launch = guest(interpret);
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("node");
    fs::create_dir(&folder).unwrap();
    (launch.folder, launch.rules) = (folder.clone(), rules);
    let work = |tracer: &Tracer| {
        let disk = disk(&folder).unwrap();
        let points = Rc::default();
        let process = spawn(tracer, &launch, &disk, &points);
        test(&mut Machine { disk, points, folder, tracer, launch, process, now: 0 });
    };
    with_tracer(work).unwrap();
}

fn spawn(tracer: &Tracer, launch: &Launch, disk: &Disk, points: &Rc<Points>) -> LocalProcess {
    let mut devices = Devices::default();
    devices.disk.replace(disk.clone());
    devices.observer.replace(Rc::clone(points) as Rc<dyn Observer>);
    tracer.spawn_with(launch, devices).unwrap()
}

impl Machine<'_> {
    /// Runs a script until it first waits.
    pub fn begin(&mut self, script: &str) -> Output {
        self.process.queue(script);
        self.process.step(self.now)
    }

    /// Runs `script` to its end, and returns for how many nanoseconds it has waited.
    pub fn run(&mut self, script: &str) -> u64 {
        self.now += 1_000_000_000;
        let (began, mut output) = (self.now, self.begin(script));
        while !output.stdout.iter().any(|line| line == "done") {
            self.now = output.wake.unwrap_or_else(|| panic!("{script}: {output:?}"));
            output = self.process.step(self.now);
        }
        self.now - began
    }

    pub fn restart(&mut self) {
        self.process = spawn(self.tracer, &self.launch, &self.disk, &self.points);
    }

    /// Replaces the disk's contents with `entries`. The name of a directory ends with a slash.
    pub fn reset(&self, entries: &[(&str, &[u8])]) {
        for entry in fs::read_dir(&self.folder).unwrap() {
            let path = entry.unwrap().path();
            fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).unwrap();
        }
        for (name, bytes) in entries {
            let path = self.folder.join(name);
            if name.ends_with('/') { fs::create_dir(path) } else { fs::write(path, bytes) }.unwrap()
        }
    }

    /// The disk's contents, as in `folder/ folder/file=abc0*2 link->target pipe|`.
    pub fn listing(&self) -> String {
        list(&self.folder, "").join(" ")
    }

    /// The contents that the disk has in `image`, as in a `listing`.
    pub fn listing_of(&self, image: &Image) -> String {
        let copy = tempfile::tempdir().unwrap();
        self.disk.write_image(image, copy.path()).unwrap();
        list(&copy.path().join("node"), "").join(" ")
    }
}

fn list(folder: &Path, prefix: &str) -> Vec<String> {
    let mut entries = Vec::from_iter(fs::read_dir(folder).unwrap().map(Result::unwrap));
    entries.sort_by_key(fs::DirEntry::file_name);
    let lines = entries.iter().flat_map(|entry| {
        let (name, path) = (format!("{prefix}{}", entry.file_name().display()), entry.path());
        match entry.file_type().unwrap() {
            kind if kind.is_dir() => {
                [vec![format!("{name}/")], list(&path, &(name + "/"))].concat()
            }
            kind if kind.is_fifo() => vec![name + "|"],
            kind if kind.is_file() => vec![name + "=" + &shown(&fs::read(path).unwrap())],
            _ => vec![format!("{name}->{}", fs::read_link(path).unwrap().display())],
        }
    });
    lines.collect()
}

pub fn shown(bytes: &[u8]) -> String {
    let runs = bytes.chunk_by(|one, other| one == other).map(|run| match run {
        [0, ..] => format!("0*{}", run.len()),
        [byte] => char::from(*byte).into(),
        _ => format!("{}*{}", char::from(run[0]), run.len()),
    });
    runs.collect()
}

fn interpret() {
    for script in io::stdin().lines() {
        for command in script.unwrap().split("; ") {
            let words = Vec::from_iter(command.split(' '));
            match &words[..] {
                ["failing", rest @ ..] => {
                    assert_eq!(change_file(rest).unwrap_err().raw_os_error(), Some(libc::EIO));
                }
                _ => change_file(&words).unwrap_or_else(|error| panic!("{command}: {error}")),
            }
        }
        println!("\ndone");
    }
}

fn data(word: &str) -> Vec<u8> {
    word.split_once('*').map_or(word.into(), |(text, n)| text.repeat(number(n) as usize).into())
}

fn number(word: &str) -> u64 {
    word.parse().unwrap()
}

pub fn open(path: &str, flags: i32) -> io::Result<File> {
    File::options().read(true).write(true).custom_flags(flags).open(path)
}

fn map(file: &File, access: i32, flags: i32) -> io::Result<i64> {
    syscall(libc::SYS_mmap, &[0, 1 << 16, access.into(), flags.into(), file.as_raw_fd().into()])
}

/// Copies `bytes` to the file at `path` from `offset` on, through a shared mapping.
#[expect(unsafe_code, reason = "a mapping is written without a system call")]
fn store(path: &str, offset: u64, bytes: &[u8]) -> io::Result<()> {
    let address = map(&open(path, 0)?, PROT_WRITE, MAP_SHARED)? as u64 + offset;
    // SAFETY: the scripts stay within the file and its mapping, which nothing else refers to.
    unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), address as *mut u8, bytes.len()) };
    Ok(())
}

pub fn change_file(words: &[&str]) -> io::Result<()> {
    let slices = |one, other| [one, other].map(str::as_bytes).map(IoSlice::new);
    match *words {
        ["write", path, bytes] => open(path, 0)?.write_all(&data(bytes))?,
        ["append", path, bytes] => open(path, libc::O_APPEND)?.write_all(&data(bytes))?,
        ["write-sync", path, bytes] => open(path, libc::O_SYNC)?.write_all(&data(bytes))?,
        ["write-dsync", path, bytes] => open(path, libc::O_DSYNC)?.write_all(&data(bytes))?,
        ["writev", path, one, other] => {
            let buffers = [data(one), data(other)];
            _ = open(path, 0)?.write_vectored(&buffers.each_ref().map(|it| IoSlice::new(it)))?;
        }
        ["pwrite", path, at, bytes] => open(path, 0)?.write_all_at(&data(bytes), number(at))?,
        ["pwrite-append", path, at, bytes] => {
            open(path, libc::O_APPEND)?.write_all_at(&data(bytes), number(at))?;
        }
        ["pwritev", path, at, one, other] => {
            nix::sys::uio::pwritev(open(path, 0)?, &slices(one, other), number(at) as i64)?;
        }
        ["pwritev2", path, at, flags, bytes] => {
            let flags = ReadWriteFlags::from_bits_retain(number(flags) as u32);
            let bytes = [IoSlice::new(bytes.as_bytes())];
            rustix::io::pwritev2(open(path, 0)?, &bytes, at.parse().unwrap_or(u64::MAX), flags)?;
        }
        ["read", path] => _ = open(path, 0)?.read_at(&mut [0], 0)?,
        ["async", ref rest @ ..] => raw_calls::interpret(&open(rest[1], 0)?, rest)?,
        ["copy", from, to, at] => {
            let (from, to) = (open(from, 0)?, open(to, 0)?);
            rustix::fs::copy_file_range(from, None, to, Some(&mut number(at)), 3)?;
        }
        ["log", path, lines] => {
            let mut file = open(path, libc::O_APPEND)?;
            (0..number(lines)).try_for_each(|_| file.write_all(b"line"))?;
        }
        ["truncate", path, length] => nix::unistd::truncate(path, number(length) as i64)?,
        ["ftruncate", path, length] => open(path, 0)?.set_len(number(length))?,
        ["fallocate", path, mode, at, length] => {
            let mode = FallocateFlags::from_bits_retain(number(mode) as u32);
            rustix::fs::fallocate(open(path, 0)?, mode, number(at), number(length))?;
        }
        ["map", path] => _ = map(&open(path, 0)?, PROT_WRITE, MAP_SHARED)?,
        ["store", path, at, bytes] => store(path, number(at), &data(bytes))?,
        ["map-private", path] => _ = map(&open(path, 0)?, PROT_WRITE, MAP_PRIVATE)?,
        ["mprotect", path] => {
            let address = map(&open(path, 0)?, PROT_READ, MAP_SHARED)?;
            syscall(libc::SYS_mprotect, &[address, 1, PROT_WRITE.into()])?;
        }
        ["memfd"] => {
            let mut file = File::from(rustix::fs::memfd_create("m", MemfdFlags::empty())?);
            file.write_all(b"a")?;
            map(&file, PROT_WRITE, MAP_SHARED)?;
        }
        ["refused", path] => assert_refusals(path)?,
        _ => change_folder(words)?,
    }
    Ok(())
}

fn assert_refusals(path: &str) -> io::Result<()> {
    let (file, path, how) = (open(path, 0)?, CString::new(path)?, [libc::O_TRUNC.into(), 0_i64, 0]);
    let (fd, here) = (file.as_raw_fd().into(), libc::AT_FDCWD.into());
    let collapse = libc::FALLOC_FL_COLLAPSE_RANGE.into();
    for (number, arguments, error) in [
        (libc::SYS_ioctl, [fd, libc::FICLONE as i64, fd, 0], libc::EOPNOTSUPP),
        (libc::SYS_fallocate, [fd, collapse, 0, 4096], libc::EOPNOTSUPP),
        (libc::SYS_openat2, [here, path.as_ptr() as i64, how.as_ptr() as i64, 24], libc::ENOSYS),
        (libc::SYS_pwrite64, [fd, 1, 1, 0], libc::EFAULT),
    ] {
        assert_eq!(syscall(number, &arguments).unwrap_err().raw_os_error(), Some(error));
    }
    Ok(())
}

fn change_folder(words: &[&str]) -> io::Result<()> {
    match *words {
        ["cd", path] => std::env::set_current_dir(path)?,
        ["create", path] => _ = File::create(path)?,
        ["creat", path] => {
            let path = CString::new(path)?;
            let (path, flags) =
                (path.as_ptr() as i64, libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC);
            let fd = match crate::arch::SYS_CREAT {
                Some(number) => syscall(number, &[path, 0o644])?,
                None => {
                    syscall(libc::SYS_openat, &[libc::AT_FDCWD.into(), path, flags.into(), 0o644])?
                }
            };
            syscall(libc::SYS_close, &[fd])?;
        }
        ["tmpfile", bytes, path] => {
            let mut file = open(".", libc::O_TMPFILE)?;
            file.write_all(&data(bytes))?;
            let own = format!("/proc/self/fd/{}", file.as_raw_fd());
            rustix::fs::linkat(CWD, own, CWD, path, AtFlags::SYMLINK_FOLLOW)?;
        }
        ["mkdir", path] => fs::create_dir(path)?,
        ["mkfifo", path] => rustix::fs::mkfifoat(CWD, path, Mode::RUSR)?,
        ["link", from, to] => fs::hard_link(from, to)?,
        ["symlink", target, path] => std::os::unix::fs::symlink(target, path)?,
        ["unlink", path] => fs::remove_file(path)?,
        ["rmdir", path] => rustix::fs::unlinkat(File::open(".")?, path, AtFlags::REMOVEDIR)?,
        ["rename", from, to] => fs::rename(from, to)?,
        ["exchange", from, to] => {
            rustix::fs::renameat_with(CWD, from, CWD, to, RenameFlags::EXCHANGE)?;
        }
        _ => sync(words)?,
    }
    Ok(())
}

fn sync(words: &[&str]) -> io::Result<()> {
    match *words {
        ["fsync", path] => File::open(path)?.sync_all()?,
        ["fdatasync", path] => File::open(path)?.sync_data()?,
        // This is one command, so that no listing of the folder comes between its calls.
        ["replace-and-sync-folder", from, to] => {
            fs::rename(from, to)?;
            File::open(".")?.sync_all()?;
        }
        ["sync"] => rustix::fs::sync(),
        ["syncfs", path] => rustix::fs::syncfs(File::open(path)?)?,
        ["sync_file_range", path] => {
            let file = File::open(path)?;
            syscall(libc::SYS_sync_file_range, &[file.as_raw_fd().into(), 0, 0, 7])?;
        }
        ["flush-page", path, page] => {
            let (file, offset) = (File::open(path)?, 4096 * number(page) as i64);
            syscall(libc::SYS_sync_file_range, &[file.as_raw_fd().into(), offset, 4096, 7])?;
        }
        ["msync", path] => {
            let address = map(&open(path, 0)?, PROT_READ, MAP_SHARED)?;
            syscall(libc::SYS_msync, &[address, 1, libc::MS_SYNC.into()])?;
        }
        ["msync", path, at] => {
            let address = map(&open(path, 0)?, PROT_READ, MAP_SHARED)? + number(at) as i64;
            syscall(libc::SYS_msync, &[address, 1, libc::MS_SYNC.into()])?;
        }
        ["write-during-fsync", path, bytes] => std::thread::scope(|scope| {
            let syncer = scope.spawn(|| sync(&["fsync", path]));
            std::thread::sleep(Duration::from_micros(300));
            assert!(!syncer.is_finished());
            change_file(&["write", path, bytes]).and(syncer.join().unwrap())
        })?,
        _ => panic!("no such command: {words:?}"),
    }
    Ok(())
}
