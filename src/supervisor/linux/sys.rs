//! The system calls that have no safe wrapper.
//!
//! The wrappers of `nix` don't know real-time signals.
#![allow(unsafe_code)]

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::sync::atomic::AtomicI64;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};
use nix::sys::stat::{Mode, umask};
use nix::sys::{prctl, ptrace};
use nix::unistd::{Pid, getpid, getppid, pipe2, setsid};
use nix::{Result, libc};

use super::abi::Siginfo;
use super::credentials;
use super::tracer_error::{TracerError, TracerResult};
use super::vdso_layout::{CODE_SIZE, SHARED_SIZE, WORDS};
use crate::namespace::IpcKind;

/// The size of the smallest page that any host has. Memory within one is mapped, or not, as a
/// whole.
pub(super) const PAGE: usize = 4096;

/// The size of a page on this host.
pub(super) fn page_size() -> u64 {
    rustix::param::page_size() as u64
}

/// A call by which a new process gets into a state that is the same for every host.
struct Preparation {
    name: &'static str,
    run: fn() -> Result<()>,
    remedy: Option<&'static str>,
}

const fn preparation(name: &'static str, run: fn() -> Result<()>) -> Preparation {
    Preparation { name, run, remedy: None }
}

const PREPARATIONS: [Preparation; 6] = [
    preparation("setsid", || setsid().map(drop)),
    preparation("prctl(PR_SET_PDEATHSIG)", || prctl::set_pdeathsig(Signal::SIGKILL)),
    preparation("rt_sigprocmask", reset_signals),
    preparation("prlimit64", set_limits),
    preparation("prctl(PR_SET_NO_NEW_PRIVS)", prctl::set_no_new_privs),
    Preparation {
        remedy: Some(
            "Start a container with `--cap-add SYS_PTRACE`, and set `kernel.yama.ptrace_scope` to \
             0 or 1. The call also fails under `strace -f`, and on an emulated processor",
        ),
        ..preparation("ptrace", ptrace::traceme)
    },
];

fn reset_signals() -> Result<()> {
    for signal in 1..=64 {
        // SAFETY: the default action runs no code of this process.
        unsafe { libc::signal(signal, libc::SIG_DFL) };
    }
    SigSet::empty().thread_set_mask()
}

/// The soft limit of open files with which a program starts.
const OPEN_FILES_MAX: u64 = 1024;

/// Lets the process `pid` open as many files as so many `programs` may, within the hard limit.
pub(super) fn multiply_open_files(pid: Pid, programs: u64) -> Result<()> {
    let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let limit = libc::rlimit { rlim_cur: hard.min(OPEN_FILES_MAX * programs), rlim_max: hard };
    // SAFETY: `limit` lives during the call, and no old limit is written.
    let result =
        unsafe { libc::prlimit(pid.as_raw(), libc::RLIMIT_NOFILE, &limit, std::ptr::null_mut()) };
    Errno::result(result).map(drop)
}

fn set_limits() -> Result<()> {
    for (resource, soft) in
        [(Resource::RLIMIT_STACK, 8 << 20), (Resource::RLIMIT_NOFILE, OPEN_FILES_MAX)]
    {
        let (_, hard) = getrlimit(resource)?;
        setrlimit(resource, hard.min(soft), hard)?;
    }
    setrlimit(Resource::RLIMIT_CORE, 0, 0)
}

/// Starts `command` as a tracee of this thread, in a state that is the same for every host.
pub(super) fn spawn_traced(mut command: Command) -> io::Result<Child> {
    let host = getpid();
    // The child reports the index of a failed preparation here.
    let (failures, report) = pipe2(OFlag::O_CLOEXEC | OFlag::O_NONBLOCK).of_tracer("pipe2")?;
    let prepare = move || {
        for (index, preparation) in (0..).zip(&PREPARATIONS) {
            // A host that has died before `PR_SET_PDEATHSIG` sends no signal. Its orphan must not
            // go on to `ptrace`, which would make `init` its tracer and leave it stopped for ever.
            if getppid() != host {
                return Err(Errno::ESRCH.into());
            }
            (preparation.run)().inspect_err(|_| _ = nix::unistd::write(&report, &[index]))?;
        }
        umask(Mode::from_bits_truncate(0o022));
        // Where this call is refused, the module `layout` makes up for it.
        let _ = personality::set(Persona::ADDR_NO_RANDOMIZE);
        Ok(())
    };
    // SAFETY: the closure only makes system calls. It neither allocates nor takes a lock.
    unsafe { command.pre_exec(prepare) }.spawn().inspect_err(|error| {
        let mut index = [0];
        if nix::unistd::read(&failures, &mut index) == Ok(1) {
            let Preparation { name, remedy, .. } = PREPARATIONS[usize::from(index[0])];
            TracerError::record(name, Errno::from_raw(error.raw_os_error().unwrap_or(0)), remedy);
        }
    })
}

/// Receives a datagram on a Unix `socket` with `SO_PASSCRED`. Returns the process that has sent it,
/// and the descriptor that it carries.
pub(super) fn receive_descriptor(socket: &OwnedFd) -> Result<(Option<Pid>, Option<OwnedFd>)> {
    let (mut control, flags) = (nix::cmsg_space!(libc::ucred, i32), MsgFlags::MSG_CMSG_CLOEXEC);
    let message = recvmsg::<()>(socket.as_raw_fd(), &mut [], Some(&mut control), flags)?;
    let (mut sender, mut file) = (None, None);
    // Linux truncates the control messages if the receiver has no free descriptor.
    for control in message.cmsgs().map_err(|_| Errno::EMFILE)? {
        match control {
            ControlMessageOwned::ScmCredentials(it) => sender = Some(Pid::from_raw(it.pid())),
            ControlMessageOwned::ScmRights(descriptors) => {
                for fd in descriptors {
                    // SAFETY: Linux has just created this descriptor, and nothing else owns it.
                    file = Some(unsafe { OwnedFd::from_raw_fd(fd) });
                }
            }
            _ => {}
        }
    }
    Ok((sender, file))
}

/// Gives a new tracer thread a table of file descriptors with only the standard streams.
pub(super) fn unshare_descriptors() -> Result<()> {
    // SAFETY: the descriptors of other threads stay open. A tracer calls this before it owns any,
    // and none is ever passed to it or from it.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_UNSHARE)
    })
    .map(drop)
}

/// Waits until a tracee of this thread in the process group `group` stops or ends. Returns the
/// tracee and its wait status. Linux looks at all tracees for this, so it takes longer than
/// [`wait_for`].
pub(super) fn wait_in(group: Pid) -> Result<(Pid, i32)> {
    wait(-group.as_raw(), libc::__WNOTHREAD)
}

/// Waits until one tracee stops or ends, and returns its wait status.
///
/// The end of a process's first thread is reported only when the others have been waited for.
pub(super) fn wait_for(thread: Pid) -> Result<i32> {
    wait(thread.as_raw(), libc::__WNOTHREAD).map(|(_, status)| status)
}

/// Reaps the tracee `zombie`, which has ended. Any thread of the host may do so.
pub(super) fn release(zombie: Pid) {
    let _ = wait(zombie.as_raw(), libc::WNOHANG);
}

fn wait(selector: i32, options: i32) -> Result<(Pid, i32)> {
    let mut status = 0;
    loop {
        // SAFETY: `status` is valid for writing.
        let pid = unsafe { libc::waitpid(selector, &mut status, libc::__WALL | options) };
        match Errno::result(pid) {
            Err(Errno::EINTR) => {}
            result => return result.map(|pid| (Pid::from_raw(pid), status)),
        }
    }
}

/// Resumes the tracee `thread`, and delivers `signal` unless that is 0.
pub(super) fn resume(thread: Pid, signal: i32) -> Result<()> {
    // SAFETY: this request takes no pointer.
    Errno::result(unsafe { libc::ptrace(libc::PTRACE_CONT, thread.as_raw(), 0u64, signal as u64) })
        .map(drop)
}

/// Replaces the set of signals that a stopped tracee blocks, and returns the old one.
pub(super) fn swap_signal_mask(thread: Pid, mask: u64) -> Result<u64> {
    let (thread, size, mut old) = (thread.as_raw(), size_of::<u64>(), 0u64);
    // SAFETY: both pointers are valid for the size that the requests are given.
    unsafe {
        Errno::result(libc::ptrace(libc::PTRACE_GETSIGMASK, thread, size, &raw mut old))?;
        Errno::result(libc::ptrace(libc::PTRACE_SETSIGMASK, thread, size, &raw const mask))?;
    }
    Ok(old)
}

/// Makes the `request` to get or set a register set of a stopped tracee, and returns its size.
fn transfer_register_set(
    request: ptrace::Request,
    thread: Pid,
    kind: i32,
    bytes: &mut [u8],
) -> Result<usize> {
    let mut buffer = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    // SAFETY: `buffer` describes memory that is valid for reading and writing.
    Errno::result(unsafe {
        libc::ptrace(request as _, thread.as_raw(), kind as usize, &raw mut buffer)
    })?;
    Ok(buffer.iov_len)
}

/// Reads the register set of this `kind` from a stopped tracee, and returns its size.
pub(super) fn read_register_set(thread: Pid, kind: i32, buffer: &mut [u8]) -> Result<usize> {
    transfer_register_set(ptrace::Request::PTRACE_GETREGSET, thread, kind, buffer)
}

pub(super) fn write_register_set(thread: Pid, kind: i32, bytes: &[u8]) -> Result<()> {
    let request = ptrace::Request::PTRACE_SETREGSET;
    transfer_register_set(request, thread, kind, &mut bytes.to_vec()).map(drop)
}

/// Removes an object of System V's IPC. A segment goes as soon as no process has it attached.
pub(super) fn remove_ipc_object(kind: IpcKind, id: i32) {
    let remove = || {
        // SAFETY: this command takes no pointer.
        Errno::result(unsafe {
            match kind {
                IpcKind::Segment => libc::shmctl(id, libc::IPC_RMID, std::ptr::null_mut()),
                IpcKind::Semaphores => libc::semctl(id, 0, libc::IPC_RMID),
                IpcKind::Queue => libc::msgctl(id, libc::IPC_RMID, std::ptr::null_mut()),
            }
        })
    };
    // Root in a container may remove only its own objects.
    if remove() == Err(Errno::EPERM)
        && let Some(owner) = owner_of_ipc_object(kind, id)
    {
        credentials::as_effective_user(owner, || _ = remove());
    }
}

fn owner_of_ipc_object(kind: IpcKind, id: i32) -> Option<u32> {
    let table = std::fs::read_to_string(match kind {
        IpcKind::Segment => "/proc/sysvipc/shm",
        IpcKind::Semaphores => "/proc/sysvipc/sem",
        IpcKind::Queue => "/proc/sysvipc/msg",
    });
    let mut rows = table.as_ref().ok()?.lines().map(str::split_whitespace);
    let column = rows.next()?.position(|heading| heading == "uid")?;
    rows.find(|row| row.clone().nth(1) == Some(&id.to_string()))?.nth(column)?.parse().ok()
}

/// The address at which the list of the robust futexes of `thread` begins, or null.
pub(super) fn robust_list(thread: Pid) -> u64 {
    let (mut head, mut size) = (0_u64, 0_usize);
    credentials::impersonate(thread);
    // SAFETY: both pointers are valid for writing a word.
    let result = Errno::result(unsafe {
        libc::syscall(libc::SYS_get_robust_list, thread.as_raw(), &raw mut head, &raw mut size)
    });
    result.of_tracer("get_robust_list").map_or(0, |_| head)
}

/// Sends `signal` to `process`, or to its `thread` if one is given.
pub(super) fn send_signal(process: Pid, thread: Option<Pid>, signal: i32) -> Result<()> {
    let send = || {
        // SAFETY: these calls take no pointer.
        Errno::result(unsafe {
            match thread {
                Some(thread) => {
                    libc::syscall(libc::SYS_tgkill, process.as_raw(), thread.as_raw(), signal)
                }
                None => libc::kill(process.as_raw(), signal).into(),
            }
        })
    };
    let sent = match send() {
        // The process has changed its user, and the host lacks `CAP_KILL`.
        Err(Errno::EPERM) => credentials::as_owner_of(thread.unwrap_or(process), send),
        result => result,
    };
    sent.map(drop).of_tracer_if("kill", |errno| errno != Errno::EAGAIN)
}

pub(super) fn set_signal_info(thread: Pid, info: Siginfo) -> Result<()> {
    // SAFETY: a `siginfo_t` consists of integers, so all bits are valid.
    ptrace::setsiginfo(thread, &unsafe { std::mem::transmute::<Siginfo, libc::siginfo_t>(info) })
}

/// The tracer's mapping of the shared memory, which the program's processes map too.
pub(super) struct SharedWords(*mut libc::c_void);

impl SharedWords {
    pub fn map(file: &File) -> Result<Self> {
        let (anywhere, access) = (std::ptr::null_mut(), libc::PROT_READ | libc::PROT_WRITE);
        // SAFETY: a mapping at an address that the kernel chooses overlaps nothing.
        Errno::result(unsafe {
            libc::mmap(anywhere, SHARED_SIZE, access, libc::MAP_SHARED, file.as_raw_fd(), 0)
        })
        .map(Self)
    }

    pub fn get(&self) -> &[AtomicI64; WORDS] {
        // SAFETY: the words are aligned and mapped while `self` lives. Atomics may always change.
        unsafe { &*self.0.byte_add(CODE_SIZE).cast() }
    }
}

impl Drop for SharedWords {
    fn drop(&mut self) {
        // SAFETY: this is the mapping of `map`, and no reference to it outlives `self`.
        unsafe { libc::munmap(self.0, SHARED_SIZE) };
    }
}

/// The signal that the description of `file` sends when I/O is possible, or 0 for the default.
pub(super) fn io_signal(file: &OwnedFd) -> Result<i32> {
    const F_GETSIG: i32 = 11;
    // SAFETY: The descriptor is open, and this command has no argument.
    Errno::result(unsafe { libc::fcntl(file.as_raw_fd(), F_GETSIG) })
}

pub(super) fn set_io_signal(file: &OwnedFd, signal: i32) -> Result<()> {
    const F_SETSIG: i32 = 10;
    // SAFETY: The descriptor is open, and the argument of this command is no pointer.
    Errno::result(unsafe { libc::fcntl(file.as_raw_fd(), F_SETSIG, signal) }).map(drop)
}
