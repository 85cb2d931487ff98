//! The processes of a zygote, each of which is a stopped fork.
//!
//! A fork must keep no file of the original open. Its only descriptor is a socket, over which each
//! of its clones receives its own files.

use std::cell::Cell;
use std::io;
use std::ops::Range;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::path::{Path, PathBuf};

use nix::libc::{self, SYS_close_range, SYS_madvise};
use nix::sched::sched_getcpu;
use nix::sys::socket::{ControlMessage, MsgFlags, UnixAddr, sendmsg};
use nix::unistd::Pid;
use zerocopy::FromZeros;

use super::open_files::{DESCRIPTORS_MAX, Reopened, portable_path};
use super::require;
use super::threads::SavedThread;
use crate::linux::abi::{Cmsghdr, Msghdr};
use crate::linux::affinity::Placement;
use crate::linux::injection::{Injector, with_thread};
use crate::linux::inputs::Inputs;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::process::Process;
use crate::linux::kernel::thread::Id;
use crate::linux::mappings::Region;
use crate::linux::tracee::{ProcFile, Tracee};
use crate::linux::vdso_layout::SHARED_SIZE;

/// The most files that a clone receives: its open files, its shared memory and its directory.
const RECEIVED_MAX: usize = DESCRIPTORS_MAX + 2;
/// The descriptor of a fork's socket, which is above those that a clone receives.
const SOCKET: u64 = RECEIVED_MAX as u64;
const LAST_DESCRIPTOR: u64 = u32::MAX as u64;

/// An advice of `madvise` that keeps memory out of a fork.
struct Advice {
    /// The name of the advice in `/proc/PID/smaps`.
    flag: &'static str,
    set: i32,
    unset: i32,
}

static ADVICE: [Advice; 2] = [
    Advice { flag: "dc", set: libc::MADV_DONTFORK, unset: libc::MADV_DOFORK },
    Advice { flag: "wf", set: libc::MADV_WIPEONFORK, unset: libc::MADV_KEEPONFORK },
];

/// The memory that a process wants to keep out of its own forks, and that a clone still needs.
struct Unforked(Vec<(Range<u64>, &'static Advice)>);

impl Unforked {
    /// Fails if `process` shares memory, or has mapped a file of the machine's `directory`.
    fn of(process: &Process, directory: &Path) -> io::Result<Self> {
        let (mut all, mut addresses) = (Vec::new(), 0..0);
        for line in ProcFile::read(process.real, "smaps").into_text().lines() {
            if let Some(flags) = line.strip_prefix("VmFlags:") {
                require(!flags.contains("sh") || process.image.shims.contains(&addresses.start))?;
                let given = ADVICE.iter().filter(|advice| flags.contains(advice.flag));
                all.extend(given.map(|advice| (addresses.clone(), advice)));
            } else if !line.starts_with(char::is_uppercase)
                && let Some(region) = Region::parse(line)
            {
                require(!Path::new(&region.name).starts_with(directory))?;
                addresses = region.addresses;
            }
        }
        require(!addresses.is_empty()).map(|()| Self(all))
    }

    fn advise(&self, injector: &Injector, value: fn(&Advice) -> i32) -> nix::Result<()> {
        self.0.iter().try_for_each(|(Range { start, end }, advice)| {
            injector.call(SYS_madvise, &[*start, end - start, value(advice) as u64]).map(drop)
        })
    }
}

/// A stopped fork, which is killed when this value is dropped.
struct Fork(Injector);

impl Drop for Fork {
    fn drop(&mut self) {
        self.0.kill();
    }
}

/// Forks the process of `parent` into the real process group `group`, or into a new one.
fn fork_into(parent: &Injector, group: Option<Pid>) -> nix::Result<Injector> {
    let child = parent.clone_task(0)?;
    let joined = child.call(libc::SYS_setpgid, &[0, group.map_or(0, Pid::as_raw) as u64]);
    joined.inspect_err(|_| child.kill()).map(|_| child)
}

/// One process of a zygote.
pub(super) struct SavedProcess {
    id: Id,
    process: Process,
    fork: Fork,
    placement: Cell<Placement>,
    /// The tracer's end of the fork's socket.
    socket: OwnedFd,
    /// The [`portable_path`] of the working directory.
    directory: PathBuf,
    unforked: Unforked,
    threads: Vec<SavedThread>,
}

impl SavedProcess {
    pub fn of(kernel: &Kernel, id: Id, inputs: &Inputs) -> io::Result<Self> {
        let original = &kernel.tasks.processes[&id];
        let (tracee, shared) = (Tracee(original.real), original.image.shared);
        let mut threads = Vec::new();
        for (id, thread) in kernel.tasks.threads_of(id) {
            threads.push(SavedThread::of(*id, thread, shared)?);
        }
        let directory = portable_path(&tracee.proc_path("cwd"), &inputs.state.directory)?;
        let unforked = Unforked::of(original, &inputs.state.directory)?;
        let fork = with_thread(tracee, shared, |injector| {
            let fork = unforked
                .advise(injector, |advice| advice.unset)
                .and_then(|()| fork_into(injector, None).map(Fork));
            unforked.advise(injector, |advice| advice.set).and(fork)
        })?;
        let (process, mut injector) = (original.cloned_as(fork.0.tracee.0), fork.0.clone());
        let pair = [libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0, injector.push(&0_u64)?];
        injector.call(SYS_close_range, &[0, LAST_DESCRIPTOR, 0])?;
        injector.call(libc::SYS_socketpair, &pair)?;
        injector.call(libc::SYS_dup3, &[0, SOCKET, 0])?;
        let socket = process.descriptors.copy(1)?;
        injector.call(SYS_close_range, &[0, 1, 0])?;
        let placement = Cell::default();
        Ok(Self { id, process, fork, placement, socket, directory, unforked, threads })
    }

    /// Forks this process into the real process group `group`, or into a new one.
    pub fn fork(&self, group: Option<Pid>) -> nix::Result<Injector> {
        let mut placement = self.placement.get();
        placement.move_to(self.process.real, sched_getcpu().unwrap_or(0));
        self.placement.set(placement);
        fork_into(&self.fork.0, group)
    }

    /// Gives `files` to `fork`, as its descriptors from 0 on.
    fn send(&self, mut fork: Injector, files: &[RawFd]) -> io::Result<()> {
        let rights = [ControlMessage::ScmRights(files)];
        sendmsg::<UnixAddr>(self.socket.as_raw_fd(), &[], &rights, MsgFlags::empty(), None)?;
        let buffer = [0_u8; size_of::<Cmsghdr>() + size_of::<[RawFd; RECEIVED_MAX]>()];
        let (control, controllen) = (fork.push(&buffer[..])?, buffer.len() as u64);
        let header = fork.push(&Msghdr { control, controllen, ..Msghdr::new_zeroed() })?;
        fork.call(libc::SYS_recvmsg, &[SOCKET, header, libc::MSG_DONTWAIT as u64])?;
        require(fork.tracee.read_value::<Msghdr>(header)?.flags & libc::MSG_CTRUNC == 0)
    }

    /// Makes `fork`, a fork of this process, a process of `kernel` that has its share of `files`.
    pub fn restore(
        &self,
        kernel: &mut Kernel,
        fork: &Injector,
        files: &Reopened<'_>,
    ) -> io::Result<()> {
        let directory = std::fs::File::open(files.directory.join(&self.directory))?;
        let mut sent = files.of_process(self.id);
        let memory = sent.len() as u64;
        sent.extend([kernel.shared.as_fd().as_raw_fd(), directory.as_raw_fd()]);
        self.send(fork.clone(), &sent)?;
        let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        for address in &self.process.image.shims {
            fork.call(libc::SYS_mmap, &[*address, SHARED_SIZE as u64, access, flags, memory, 0])?;
        }
        fork.call(libc::SYS_fchdir, &[memory + 1])?;
        fork.call(SYS_close_range, &[memory, LAST_DESCRIPTOR, 0])?;
        files.arrange(self.id, fork)?;
        self.unforked.advise(fork, |advice| advice.set)?;
        for thread in self.threads.iter().rev() {
            kernel.tasks.threads.insert(thread.id, thread.restore(fork)?);
        }
        kernel.tasks.processes.insert(self.id, self.process.cloned_as(fork.tracee.0));
        Ok(())
    }
}
