//! The shared memory, semaphores and message queues of System V, whose keys and ids belong to a
//! [`Namespace`](crate::local::Namespace).
//!
//! An object is real, but private. So nodes don't find each other's, and none outlives its machine.
//! Without private files, a namespace has only shared memory, and shows its real ids.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use zerocopy::IntoBytes;

use super::Kernel;
use super::thread::{Action, Syscall};
use crate::linux::abi::{IpcPerm, MsqidDs, Sembuf, ShmidDs};
use crate::linux::arch::SemidDs;
use crate::linux::clock::EPOCH;
use crate::linux::sys;
use crate::linux::tracee::checked;
use crate::namespace::{IpcKind, IpcObject};
use crate::time::{NANOSECOND, SECOND, Time};

/// The most operations of one `semop`, as on Linux by default.
const OPERATIONS_MAX: u64 = 500;

fn kind_of(call: &Syscall) -> IpcKind {
    match call.number() {
        SYS_shmget | SYS_shmat | SYS_shmctl => IpcKind::Segment,
        SYS_semget | SYS_semop | SYS_semtimedop | SYS_semctl => IpcKind::Semaphores,
        _ => IpcKind::Queue,
    }
}

impl Kernel {
    /// Replaces the id in the first argument of `call` by the real one. Returns the object's key.
    fn translate_ipc_id(&self, call: &mut Syscall) -> Result<i32> {
        let ipc = self.namespace().ipc.borrow();
        let name = (kind_of(call), call.arguments()[0] as i32);
        let object = ipc.objects.iter().find(|it| (it.kind, it.id) == name).ok_or(Errno::EINVAL)?;
        call.replace_argument(0, object.real_id as u64);
        Ok(object.key)
    }

    /// Handles `shmget`, `semget` and `msgget`, which create an object or find one by its key.
    pub(super) fn get_ipc_object(&mut self, call: &mut Syscall) -> Result<Action> {
        let (kind, ipc) = (kind_of(call), &mut *self.namespace().ipc.borrow_mut());
        let key = call.arguments()[0] as i32;
        let flags = call.arguments()[if kind == IpcKind::Queue { 1 } else { 2 }] as i32;
        let has = |flag: i32| flags & flag != 0;
        match ipc.objects.iter().find(|it| (it.kind, it.key) == (kind, key) && key != IPC_PRIVATE) {
            Some(_) if has(IPC_CREAT) && has(IPC_EXCL) => Err(Errno::EEXIST),
            Some(object) => Ok(Action::Return(object.id.into())),
            None if !has(IPC_CREAT) && key != IPC_PRIVATE => Err(Errno::ENOENT),
            None => {
                let real_id = checked(call.execute(call.number(), &[IPC_PRIVATE as u64])?)? as i32;
                ipc.created += 1;
                let id = if self.private_files().is_some() { ipc.created } else { real_id };
                let remove = sys::remove_ipc_object;
                ipc.objects.push(IpcObject::new(kind, key, id, real_id, remove));
                Ok(Action::Executed(id.into()))
            }
        }
    }

    /// Handles `shmat`.
    pub(super) fn attach_segment(&mut self, call: &mut Syscall) -> Result<Action> {
        self.translate_ipc_id(call).map(|_| Action::Pass)
    }

    /// Handles `shmctl`, `semctl` and `msgctl`. The commands that list the host's objects fail.
    pub(super) fn control_ipc_object(&mut self, call: &mut Syscall) -> Result<Action> {
        let (kind, [id, rest @ ..]) = (kind_of(call), call.arguments());
        let [command, address] = match kind {
            IpcKind::Semaphores => [rest[1], rest[2]],
            _ => [rest[0], rest[1]],
        };
        let key = self.translate_ipc_id(call)?;
        self.releases += u64::from(kind != IpcKind::Segment);
        match (kind, command as i32) {
            (_, IPC_RMID) => {
                let objects = &mut self.namespace().ipc.borrow_mut().objects;
                objects.retain(|it| (it.kind, it.id) != (kind, id as i32));
                Ok(Action::Return(0))
            }
            (_, IPC_STAT) => {
                checked(call.execute(call.number(), &[])?)?;
                self.translate_ipc_status(call, address, key).map(|()| Action::Executed(0))
            }
            (IpcKind::Semaphores, GETPID) => {
                let real = checked(call.execute(call.number(), &[])?)?;
                Ok(Action::Executed(self.tasks.virtual_id(real as i32).into()))
            }
            (_, IPC_SET)
            | (IpcKind::Segment, SHM_LOCK | SHM_UNLOCK)
            | (IpcKind::Semaphores, GETVAL..=SETALL) => Ok(Action::Pass),
            _ => Err(Errno::EINVAL),
        }
    }

    /// Takes the real times and ids out of the status at `address`, whose object has `key`.
    fn translate_ipc_status(&self, call: &Syscall, address: u64, key: i32) -> Result<()> {
        let time = |real: i64| if real == 0 { 0 } else { EPOCH / SECOND };
        let process = |real: i32| self.tasks.virtual_id(real);
        let perm = IpcPerm { key, seq: 0, ..call.tracee.read_value(address)? };
        match kind_of(call) {
            IpcKind::Segment => {
                let real: ShmidDs = call.tracee.read_value(address)?;
                let (times, pids) = (real.times.map(time), real.pids.map(process));
                call.tracee.write_value(address, &ShmidDs { perm, times, pids, ..real })
            }
            IpcKind::Semaphores => {
                let real: SemidDs = call.tracee.read_value(address)?;
                let (otime, ctime) = (time(real.otime), time(real.ctime));
                call.tracee.write_value(address, &SemidDs { perm, otime, ctime, ..real })
            }
            IpcKind::Queue => {
                let real: MsqidDs = call.tracee.read_value(address)?;
                let (times, pids) = (real.times.map(time), real.pids.map(process));
                call.tracee.write_value(address, &MsqidDs { perm, times, pids, ..real })
            }
        }
    }

    /// Handles `semop` and `semtimedop`.
    pub(super) fn semop(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, address, count, timeout, ..] = call.arguments();
        if count > OPERATIONS_MAX {
            return Err(Errno::E2BIG);
        }
        let timeout = match call.number() {
            SYS_semtimedop => call.tracee.read_time(timeout, NANOSECOND)?,
            _ => None,
        };
        let mut operations: Vec<Sembuf> = call.tracee.read_values(address, count as usize)?;
        let may_wait = operations.iter().any(|it| it.op <= 0 && it.flg & IPC_NOWAIT as i16 == 0);
        operations.iter_mut().for_each(|operation| operation.flg |= IPC_NOWAIT as i16);
        call.replace_argument(1, self.lend(call, 0, operations.as_bytes())?);
        self.try_ipc_call(call, may_wait, timeout)
    }

    /// Handles `msgsnd` and `msgrcv`.
    pub(super) fn pass_message(&mut self, call: &mut Syscall) -> Result<Action> {
        let index = if call.number() == SYS_msgsnd { 3 } else { 4 };
        let flags = call.arguments()[index];
        call.replace_argument(index, flags | IPC_NOWAIT as u64);
        self.try_ipc_call(call, flags as i32 & IPC_NOWAIT == 0, None)
    }

    /// Runs `call`, which has been made not to block. If it would have blocked and `may_wait`, the
    /// thread repeats the call until `timeout` has passed.
    fn try_ipc_call(
        &mut self,
        call: &mut Syscall,
        may_wait: bool,
        timeout: Option<Time>,
    ) -> Result<Action> {
        let earlier = self.thread(call.thread)?.retry_deadline.take();
        let deadline = earlier.unwrap_or(self.clock.after(timeout));
        self.translate_ipc_id(call)?;
        let result = call.execute(call.number(), &[])?;
        let would_block = matches!(checked(result), Err(Errno::EAGAIN | Errno::ENOMSG));
        if would_block && may_wait && self.clock.remaining(deadline) > Time::ZERO {
            self.thread(call.thread)?.retry_deadline = Some(deadline);
            return Ok(self.retry_by(deadline));
        }
        self.releases += u64::from(!would_block);
        Ok(Action::Executed(result))
    }
}
