//! Lets a tracer without `CAP_SYS_PTRACE` reach a process that has changed its user.
//!
//! Root in a container lacks that capability. Linux then grants access to a process's memory and to
//! its files in `/proc` only if the caller's real or file system ids are those of the process: see
//! "Ptrace access mode checking" in ptrace(2). So the tracer's thread takes on these ids. It keeps
//! its effective ids and its capabilities, and no other thread of the host is affected.

use std::cell::Cell;
use std::os::unix::fs::MetadataExt;

use nix::unistd::{Pid, getgid, getuid, setfsgid, setfsuid};
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{
    CapabilitySet, capabilities, set_capabilities, set_thread_res_gid, set_thread_res_uid,
};

use super::tracer_error::TracerResult;

#[derive(Clone, Copy, PartialEq)]
struct Owner {
    user: u32,
    group: u32,
}

/// The ids of a thread that follows those of its tracees.
#[derive(Clone, Copy)]
struct Impersonation {
    own: Owner,
    current: Owner,
}

thread_local! {
    /// `None` until a tracee of this thread has changed its ids.
    static IMPERSONATION: Cell<Option<Impersonation>> = const { Cell::new(None) };
}

/// Whether a tracee of this thread could change its ids, and would then be out of reach.
pub(super) fn may_lose_access() -> bool {
    capabilities(None).is_ok_and(|sets| {
        sets.effective.intersects(CapabilitySet::SETUID | CapabilitySet::SETGID)
            && !sets.effective.contains(CapabilitySet::SYS_PTRACE)
    })
}

/// Makes [`impersonate`] take effect in this thread from now on.
pub(super) fn follow_tracees() {
    let own = Owner { user: getuid().as_raw(), group: getgid().as_raw() };
    IMPERSONATION.set(IMPERSONATION.get().or(Some(Impersonation { own, current: own })));
}

fn set_ids(Owner { user, group }: Owner) -> rustix::io::Result<()> {
    let sets = capabilities(None)?;
    set_thread_res_gid(Gid::from_raw(group), None, None)?;
    set_thread_res_uid(Uid::from_raw(user), None, None)?;
    setfsgid(group.into());
    setfsuid(user.into());
    // `setfsuid` has dropped the capabilities that concern files.
    set_capabilities(None, sets)
}

fn switch_to(owner: Owner, state: Impersonation) {
    if state.current != owner {
        IMPERSONATION.set(Some(Impersonation { current: owner, ..state }));
        let _ = set_ids(owner).of_tracer("taking on the user of a process");
    }
}

/// Takes on the ids of `thread`, until the next call of this function or of [`restore`].
pub(super) fn impersonate(thread: Pid) {
    if let Some(state) = IMPERSONATION.get()
        && let Ok(directory) = std::fs::metadata(format!("/proc/{thread}"))
    {
        switch_to(Owner { user: directory.uid(), group: directory.gid() }, state);
    }
}

/// Returns to the tracer's own ids, so that it owns the files that it creates.
pub(super) fn restore() {
    if let Some(state) = IMPERSONATION.get() {
        switch_to(state.own, state);
    }
}

/// Runs `work` with the real ids of `process`, as far as this thread may take them on. The thread
/// need not be a tracer.
pub(super) fn as_owner_of<T>(process: Pid, work: impl FnOnce() -> T) -> T {
    restore();
    let earlier = IMPERSONATION.get();
    follow_tracees();
    impersonate(process);
    let result = work();
    restore();
    IMPERSONATION.set(earlier);
    result
}

/// Runs `work` with `user` as this thread's effective user, unless that is not permitted.
pub(super) fn as_effective_user(user: u32, work: impl FnOnce()) {
    restore();
    let own = geteuid();
    if let Ok(sets) = capabilities(None)
        && set_thread_res_uid(None, Uid::from_raw(user), None).is_ok()
    {
        work();
        let back = set_thread_res_uid(None, own, None).and_then(|()| set_capabilities(None, sets));
        let _ = back.of_tracer("returning to the supervisor's user");
    }
}
