//! The shared memory of System V, whose keys belong to a [`Namespace`](crate::local::Namespace).
//!
//! A segment is real, but private. So nodes don't find each other's, and none outlives its machine.

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::{Result, libc};
use seccompiler::{SeccompCmpOp, SeccompRule};

use super::Kernel;
use super::thread::{Action, Call};
use crate::linux::loader::rule;
use crate::linux::sys;
use crate::linux::tracee::checked;
use crate::namespace::Segment;

/// The calls that stop a thread that has a namespace. Where a call has rules, one must match.
pub(super) fn trapped() -> BTreeMap<i64, Vec<SeccompRule>> {
    let removal = rule(1, SeccompCmpOp::Eq, libc::IPC_RMID);
    [(libc::SYS_shmget, Vec::new()), (libc::SYS_shmctl, vec![removal])].into()
}

impl Kernel {
    /// Handles a call that creates, finds or removes a segment.
    pub(super) fn shared_memory_call(&self, call: &Call) -> Result<Option<Action>> {
        let Some(namespace) = &self.devices.namespace else { return Ok(None) };
        let mut segments = namespace.segments.borrow_mut();
        let [first, size, flags, ..] = call.arguments();
        let (key, has) = (first as i32, |flag: i32| flags as i32 & flag != 0);
        match call.number() {
            libc::SYS_shmget => {}
            libc::SYS_shmctl => {
                let removed = segments.extract_if(.., |segment| segment.id == first as i32).count();
                return if removed > 0 { Ok(Some(Action::Return(0))) } else { Err(Errno::EINVAL) };
            }
            _ => return Ok(None),
        }
        match segments.iter().find(|segment| segment.key == key && key != libc::IPC_PRIVATE) {
            Some(_) if has(libc::IPC_CREAT) && has(libc::IPC_EXCL) => Err(Errno::EEXIST),
            Some(segment) => Ok(Some(Action::Return(segment.id.into()))),
            None if !has(libc::IPC_CREAT) && key != libc::IPC_PRIVATE => Err(Errno::ENOENT),
            None => {
                let id = call.execute(libc::SYS_shmget, &[libc::IPC_PRIVATE as u64, size])?;
                segments.push(Segment {
                    id: checked(id)? as i32,
                    key,
                    remove: sys::remove_segment,
                });
                Ok(Some(Action::Executed(id)))
            }
        }
    }
}
