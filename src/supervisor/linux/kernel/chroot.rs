//! `chroot`, with which a server confines itself before it gives up root.
//!
//! The new root is a real directory, in which a namespace has no mounts. So the paths of such a
//! process are not translated, and the tracer reaches its files through `/proc/PID/root`.

use nix::{Result, libc};

use super::Kernel;
use super::namespace::NamespaceCall;
use super::path_requests::own_link;
use super::thread::Syscall;
use crate::linux::injection::with_thread;
use crate::linux::tracee::Tracee;

impl Kernel {
    /// Runs a `chroot`, and returns its result.
    pub(super) fn chroot(&mut self, call: &mut Syscall) -> Result<i64> {
        self.has_called_chroot = true;
        // During a guarded call, the shim's log may still occupy the buffer for a translated path.
        let buffer = self.lend(call, 0, &[]).ok();
        let logged = buffer.map(|it| call.tracee.read(it, libc::PATH_MAX as usize)).transpose()?;
        self.namespace_call(call, Some(NamespaceCall::Paths(&[0])))?;
        let shared = self.process(call.process)?.image.shared;
        let result =
            with_thread(call.tracee, shared, |it| it.call(libc::SYS_chroot, &call.arguments()));
        logged.map(|bytes| self.lend(call, 0, &bytes)).transpose()?;
        result.map(u64::cast_signed)
    }

    /// Whether `tracee` has another root directory than the tracer.
    pub(super) fn has_own_root(&self, tracee: Tracee) -> bool {
        self.has_called_chroot
            && own_link(tracee, "root".as_ref()).is_ok_and(|root| root.parent().is_some())
    }
}
