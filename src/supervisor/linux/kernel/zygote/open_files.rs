//! The open files of a zygote. Forks would share offsets, pipes and epoll sets, so the tracer opens
//! each file anew for each clone.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::path::{Path, PathBuf};

use nix::fcntl::{self, OFlag, SpliceFFlags, tee};
use nix::libc;
use nix::poll::PollFlags;
use nix::sys::stat::Mode;
use nix::unistd::{Whence, lseek, pipe2};
use rustix::event::{EventfdFlags, epoll, eventfd};

use super::{require, unclonable};
use crate::disk::path_of;
use crate::identity::Identity;
use crate::linux::arch::epoll_event;
use crate::linux::injection::Injector;
use crate::linux::inputs::Inputs;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::{File, open_descriptors};
use crate::linux::kernel::thread::Id;
use crate::linux::tracee::{ProcFile, Tracee};

/// The most descriptors of one process. Their numbers must fit into the buffer of an [`Injector`].
pub(super) const DESCRIPTORS_MAX: usize = 40;
/// The major number of `/dev/null`, `/dev/zero` and the random devices.
const MEMORY_DEVICES: u32 = 1;

/// The path of the file behind `link`, a link in `/proc`. It is relative if the file is in the
/// machine's `directory`, and so can be joined to that of another machine.
pub(super) fn portable_path(link: &Path, directory: &Path) -> io::Result<PathBuf> {
    let path = link.read_link()?;
    require(Identity::at(&path) == Some(Identity::of(&link.metadata()?)))?;
    require(path.is_absolute() && !path.starts_with("/proc"))?;
    Ok(path.strip_prefix(directory).unwrap_or(&path).to_owned())
}

/// An entry of an epoll set.
struct Interest {
    fd: u64,
    events: u32,
    data: u64,
}

impl Interest {
    /// Parses a line such as `tfd: 5 events: 19 data: 5 pos:0 ino:61af sdev:7`. Returns `None`
    /// unless `tracee` can add the same entry again.
    fn parse(line: &str, tracee: Tracee) -> Option<Self> {
        let number = |name, radix| {
            let (_, rest) = line.split_once::<&str>(name)?;
            u64::from_str_radix(rest.split_whitespace().next()?, radix).ok()
        };
        let (fd, events) = (number("tfd:", 10)?, number("events:", 16)? as u32);
        let file = Identity::of(&tracee.descriptor_path(fd as i32).metadata().ok()?);
        let is_plain = file.1 == number("ino:", 16)? && events as i32 & libc::EPOLLONESHOT == 0;
        is_plain.then_some(Self { fd, events, data: number("data:", 16)? })
    }
}

/// The byte in `pipe`, which stays there. Fails if there are more.
fn only_byte(pipe: &File) -> io::Result<u8> {
    let ((reader, writer), mut byte) = (pipe2(OFlag::O_CLOEXEC)?, [0]);
    require(tee(&pipe.fd, &writer, 2, SpliceFFlags::SPLICE_F_NONBLOCK)? == 1)?;
    nix::unistd::read(&reader, &mut byte)?;
    Ok(byte[0])
}

enum Kind {
    /// The program's end of the standard stream with this number.
    Stream(usize),
    /// The file with this [`portable_path`].
    Named { path: PathBuf, offset: i64 },
    /// An end of a pipe, with the only byte that can be read from it. libuv uses one as a lock.
    Pipe(Option<u8>),
    /// An `eventfd` with this count.
    Counter(u32),
    /// An epoll set without a ready entry.
    Epoll,
}

impl Kind {
    /// The kind of `file`, whose text in `/proc/PID/fdinfo` is `info`.
    fn of(kernel: &Kernel, inputs: &Inputs, file: &File, info: &ProcFile) -> io::Result<Self> {
        let (link, events) = (path_of(&file.fd), file.events(PollFlags::POLLIN));
        if let Some(stream) = kernel.streams.pipes().iter().position(|it| *it == file.identity()) {
            let is_read = stream == 0 && inputs.record.borrow().has_read_input;
            return require(!is_read || events == PollFlags::POLLHUP)
                .map(|()| Kind::Stream(stream));
        } else if let Some(count) = info.number("eventfd-count", 16) {
            return count.try_into().map(Kind::Counter).map_err(|_| unclonable());
        }
        let (name, is_empty) = (link.read_link()?, !events.contains(PollFlags::POLLIN));
        match file.kind() {
            _ if name == Path::new("anon_inode:[eventpoll]") && is_empty => Ok(Kind::Epoll),
            libc::S_IFIFO if name.is_relative() && is_empty => Ok(Kind::Pipe(None)),
            libc::S_IFIFO if name.is_relative() => Ok(Kind::Pipe(Some(only_byte(file)?))),
            libc::S_IFCHR if libc::major(file.status.st_rdev) != MEMORY_DEVICES => {
                Err(unclonable())
            }
            libc::S_IFREG | libc::S_IFDIR | libc::S_IFCHR => Ok(Kind::Named {
                path: portable_path(&link, &inputs.state.directory)?,
                offset: lseek(&file.fd, 0, Whence::SeekCur)?,
            }),
            _ => Err(unclonable()),
        }
    }
}

/// An open file description, which several descriptors may share.
struct Description {
    identity: Identity,
    flags: OFlag,
    kind: Kind,
}

struct Descriptor {
    process: Id,
    number: u64,
    closes_on_exec: bool,
    /// The index of the descriptor's description.
    description: usize,
    /// The entries of an epoll set, if this is its first descriptor.
    interests: Vec<Interest>,
}

/// The index of the one of `known` that shares its description with `file`. A container may refuse
/// `kcmp`, so this looks for the one whose flags change with those of `file`.
fn find_description(known: &[File], file: &File) -> nix::Result<Option<usize>> {
    let flags = file.flags()?;
    for (index, other) in known.iter().enumerate() {
        if other.identity() == file.identity() && other.flags()? == flags {
            file.set_flags(flags ^ OFlag::O_NONBLOCK)?;
            let changed = other.flags();
            file.set_flags(flags)?;
            if changed? != flags {
                return Ok(Some(index));
            }
        }
    }
    Ok(None)
}

/// The open files of all processes of a program.
pub(super) struct OpenFiles {
    descriptions: Vec<Description>,
    /// The descriptors, sorted by their processes and their numbers.
    descriptors: Vec<Descriptor>,
}

impl OpenFiles {
    pub fn of(kernel: &Kernel, inputs: &Inputs) -> io::Result<Self> {
        let (mut descriptions, mut descriptors, mut copies) = (Vec::new(), Vec::new(), Vec::new());
        for (id, process) in &kernel.tasks.processes {
            let numbers = open_descriptors(process.real);
            require(numbers.len() <= DESCRIPTORS_MAX)?;
            for number in numbers {
                let file = File::new(process.descriptors.copy(number)?)?;
                let info = ProcFile::read(process.real, &format!("fdinfo/{number}"));
                let flags = info.number("flags", 8).ok_or_else(unclonable)? as i32;
                let description = find_description(&copies, &file)?.unwrap_or(copies.len());
                let mut interests = Vec::new();
                if description == copies.len() {
                    let (kind, flags) = (Kind::of(kernel, inputs, &file, &info)?, file.flags()?);
                    descriptions.push(Description { identity: file.identity(), flags, kind });
                    copies.push(file);
                    for line in info.into_text().lines().filter(|line| line.starts_with("tfd:")) {
                        let interest = Interest::parse(line, Tracee(process.real));
                        interests.push(interest.ok_or_else(unclonable)?);
                    }
                }
                descriptors.push(Descriptor {
                    process: *id,
                    number: number as u64,
                    closes_on_exec: flags & libc::O_CLOEXEC != 0,
                    description,
                    interests,
                });
            }
        }
        Ok(Self { descriptions, descriptors })
    }

    fn byte_in(&self, pipe: Identity) -> Option<u8> {
        let mut ends = self.descriptions.iter().filter(|end| end.identity == pipe);
        ends.find_map(|end| if let Kind::Pipe(byte) = end.kind { byte } else { None })
    }

    /// Opens the files for a clone on the machine in `directory`, with these standard `streams`.
    pub fn reopen<'a>(
        &'a self,
        directory: &'a Path,
        streams: [OwnedFd; 3],
    ) -> io::Result<Reopened<'a>> {
        let (mut streams, mut files) = (streams.map(Some), Vec::new());
        let mut pipes = Vec::<(Identity, [Option<OwnedFd>; 2])>::new();
        for Description { identity, flags, kind } in &self.descriptions {
            let file = File::new(match kind {
                Kind::Stream(number) => streams[*number].take().ok_or_else(unclonable)?,
                Kind::Named { path, offset } => {
                    let flags = *flags | OFlag::O_CLOEXEC;
                    let file = fcntl::open(&directory.join(path), flags, Mode::empty())?;
                    lseek(&file, *offset, Whence::SeekSet).map(|_| file)?
                }
                Kind::Pipe(_) => {
                    let index = pipes.iter().take_while(|(pipe, _)| pipe != identity).count();
                    if index == pipes.len() {
                        let (reader, writer) = pipe2(OFlag::O_CLOEXEC)?;
                        nix::unistd::write(&writer, self.byte_in(*identity).as_slice())?;
                        pipes.push((*identity, [Some(reader), Some(writer)]));
                    }
                    let (_, ends) = &mut pipes[index];
                    let end = usize::from(flags.contains(OFlag::O_WRONLY));
                    ends[end].take().ok_or_else(unclonable)?
                }
                Kind::Counter(count) => eventfd(*count, EventfdFlags::CLOEXEC)?,
                Kind::Epoll => epoll::create(epoll::CreateFlags::CLOEXEC)?,
            })?;
            file.set_flags(*flags)?;
            require(file.flags()? == *flags)?;
            files.push(file);
        }
        Ok(Reopened { saved: self, directory, files })
    }
}

/// A file of the original, and the file that a clone has in its place.
pub(super) struct Replacement {
    pub original: Identity,
    pub own: Identity,
}

/// The open files of one clone, while the tracer holds them.
pub(super) struct Reopened<'a> {
    saved: &'a OpenFiles,
    /// The directory of the clone's machine.
    pub directory: &'a Path,
    /// The file for each description.
    files: Vec<File>,
}

impl Reopened<'_> {
    fn descriptors(&self, process: Id) -> Vec<&Descriptor> {
        self.saved.descriptors.iter().filter(|it| it.process == process).collect()
    }

    /// The tracer's descriptor for each one of `process`, in ascending order of the latter.
    pub fn of_process(&self, process: Id) -> Vec<RawFd> {
        let descriptors = self.descriptors(process).into_iter();
        descriptors.map(|it| self.files[it.description].fd.as_raw_fd()).collect()
    }

    /// Moves the descriptors of `process` to their numbers, and fills its epoll sets. Its `fork`
    /// has received them as its descriptors from 0 on.
    pub fn arrange(&self, process: Id, fork: &Injector) -> nix::Result<()> {
        let descriptors = self.descriptors(process);
        for (received, descriptor) in descriptors.iter().enumerate().rev() {
            let (received, number) = (received as u64, descriptor.number);
            if received != number {
                fork.call(libc::SYS_dup3, &[received, number, 0])?;
                fork.call(libc::SYS_close, &[received])?;
            }
            if descriptor.closes_on_exec {
                fork.call(
                    libc::SYS_fcntl,
                    &[number, libc::F_SETFD as u64, libc::FD_CLOEXEC as u64],
                )?;
            }
        }
        for Descriptor { number, interests, .. } in descriptors {
            for Interest { fd, events, data } in interests {
                let event = fork.clone().push(&epoll_event(*events, *data)[..])?;
                fork.call(libc::SYS_epoll_ctl, &[*number, libc::EPOLL_CTL_ADD as u64, *fd, event])?;
            }
        }
        Ok(())
    }

    /// Closes the tracer's descriptors. Fails if an epoll set reports an edge that the original had
    /// consumed.
    pub fn finish(self) -> io::Result<Vec<Replacement>> {
        let mut replacements = Vec::new();
        for (saved, file) in self.saved.descriptions.iter().zip(&self.files) {
            let is_epoll = matches!(saved.kind, Kind::Epoll);
            require(!is_epoll || file.events(PollFlags::POLLIN).is_empty())?;
            replacements.push(Replacement { original: saved.identity, own: file.identity() });
        }
        Ok(replacements)
    }
}
