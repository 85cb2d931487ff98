//! The threads of a zygote. A fork has only one thread, so the others are created anew.

use std::io;

use nix::libc;

use super::{require, unclonable};
use crate::linux::abi::RobustListHead;
use crate::linux::affinity::Placement;
use crate::linux::arch::{NO_CALL, Registers, VECTOR_REGISTERS};
use crate::linux::injection::{Injector, is_at_entry, with_thread};
use crate::linux::kernel::syscalls::recorded::THREAD_FLAGS;
use crate::linux::kernel::thread::{Event, Id, Syscall, Thread, Wait};
use crate::linux::sys;
use crate::linux::tracee::{ProcFile, Tracee};

const VECTOR_BYTES_MAX: usize = 16 << 10;

/// What the first thread of a process keeps in a fork, and any other has to be given.
struct Settings {
    vector_registers: Vec<u8>,
    /// The `stack_t` of `sigaltstack`: an address, flags and a size.
    signal_stack: [u64; 3],
    name: [u8; 16],
}

impl Settings {
    fn of(injector: &mut Injector) -> nix::Result<Self> {
        let (stack, name) = (injector.push(&[0_u8; 24][..])?, injector.push(&[0_u8; 16][..])?);
        injector.call(libc::SYS_sigaltstack, &[0, stack])?;
        injector.call(libc::SYS_prctl, &[libc::PR_GET_NAME as u64, name])?;
        let mut vector_registers = vec![0; VECTOR_BYTES_MAX];
        let size =
            sys::read_register_set(injector.tracee.0, VECTOR_REGISTERS, &mut vector_registers)?;
        vector_registers.truncate(size);
        Ok(Self {
            vector_registers,
            signal_stack: injector.tracee.read_value(stack)?,
            name: injector.tracee.read_value(name)?,
        })
    }

    fn restore(&self, mut injector: Injector) -> nix::Result<()> {
        let (stack, name) = (injector.push(&self.signal_stack)?, injector.push(&self.name[..])?);
        injector.call(libc::SYS_sigaltstack, &[stack, 0])?;
        injector.call(libc::SYS_prctl, &[libc::PR_SET_NAME as u64, name])?;
        sys::write_register_set(injector.tracee.0, VECTOR_REGISTERS, &self.vector_registers)
    }
}

/// The state of one thread of a zygote.
pub(super) struct SavedThread {
    pub id: Id,
    thread: Thread,
    /// The registers with which the thread goes on from a seccomp stop.
    registers: Registers,
    signal_mask: u64,
    robust_list: u64,
    /// The settings of a thread that is not the first of its process.
    settings: Option<Settings>,
}

/// A copy of `thread` for `tracee`. Fails if the thread waits for an object of the tracer.
fn copy(thread: &Thread, tracee: Tracee) -> io::Result<Thread> {
    // The child of a `vfork` shares the memory of its parent.
    require(thread.spin.is_none() && thread.held_by.is_none())?;
    let mut waiting = None;
    if let Some((call, wait)) = &thread.waiting {
        let event = match wait.event {
            Event::Sleep { remaining } => Event::Sleep { remaining },
            Event::Files(ref files) => Event::Files(files.clone()),
            Event::Futex { address, bitset } => Event::Futex { address, bitset },
            Event::Child(selector) => Event::Child(selector),
            _ => return Err(unclonable()),
        };
        waiting = Some((Syscall { tracee, ..*call }, Wait { event, ..*wait }));
    }
    Ok(Thread {
        tracee,
        waiting,
        unhandled: thread.unhandled.map(|call| Syscall { tracee, ..call }),
        spin: None,
        polling: thread.polling.clone(),
        placement: Placement::default(),
        ..*thread
    })
}

impl SavedThread {
    /// Saves the thread `id`, whose process has the shared memory at the address `shared`.
    pub fn of(id: Id, thread: &Thread, shared: u64) -> io::Result<Self> {
        let tracee = thread.tracee;
        let (thread, status) = (copy(thread, tracee)?, ProcFile::read(tracee.0, "status"));
        require(["SigPnd", "ShdPnd"].iter().all(|pending| status.number(pending, 16) == Some(0)))?;
        let mut registers = Registers::of(tracee)?;
        if !is_at_entry(tracee)? {
            registers = registers.with_call(NO_CALL);
        }
        let settings = (id != thread.process).then(|| with_thread(tracee, shared, Settings::of));
        Ok(Self {
            id,
            thread,
            registers,
            signal_mask: status.number("SigBlk", 16).ok_or_else(unclonable)?,
            robust_list: sys::robust_list(tracee.0),
            settings: settings.transpose()?,
        })
    }

    /// Creates this thread in the process `fork`. The first thread takes the place of `fork`, and
    /// so must be restored last.
    pub fn restore(&self, fork: &Injector) -> io::Result<Thread> {
        let mut injector = fork.clone();
        if let Some(settings) = &self.settings {
            injector = fork.clone_task(THREAD_FLAGS)?;
            settings.restore(injector.clone())?;
        }
        let size = size_of::<RobustListHead>() as u64;
        injector.call(libc::SYS_set_robust_list, &[self.robust_list, size])?;
        self.registers.store(injector.tracee)?;
        sys::swap_signal_mask(injector.tracee.0, self.signal_mask)?;
        copy(&self.thread, injector.tracee)
    }
}
