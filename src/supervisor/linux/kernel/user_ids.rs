//! Changes of a thread's user and group, under a tracer without `CAP_SYS_PTRACE`.
//!
//! Such a tracer reaches a thread only if the thread's process is dumpable, and if its real,
//! effective and saved ids are equal: see [`credentials`]. Linux runs each change, and the tracer
//! then restores both conditions. If the three ids differ, as after `seteuid`, the thread really
//! has its effective id three times. It gets the other two back for its next change.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use nix::Result;
use nix::libc::*;

use super::Kernel;
use super::thread::{Ids, Syscall, UserIds};
use crate::linux::credentials;
use crate::linux::injection::{Injector, with_thread};
use crate::linux::tracee::{ProcFile, Tracee};
use crate::linux::tracer_error::TracerError;

#[rustfmt::skip]
pub(super) const SETTERS: [i64; 8] = [
    SYS_setuid, SYS_setreuid, SYS_setresuid, SYS_setfsuid,
    SYS_setgid, SYS_setregid, SYS_setresgid, SYS_setfsgid,
];
/// The calls that return a real or a saved id.
pub(super) const GETTERS: [i64; 4] = [SYS_getuid, SYS_getresuid, SYS_getgid, SYS_getresgid];

/// `_LINUX_CAPABILITY_VERSION_3`, with which `capget` and `capset` take two halves of each set.
const CAPABILITY_VERSION: u32 = 0x2008_0522;

/// The ids that Linux has for `tracee`.
fn ids_of(tracee: Tracee) -> UserIds {
    let status = ProcFile::read(tracee.0, "status");
    let [user, group] = ["Uid", "Gid"].map(|name| {
        let mut numbers = status.fields(name).flat_map(str::parse);
        let [real, effective, saved, file_system] = [(); 4].map(|()| numbers.next().unwrap_or(0));
        Ids { real, effective, saved, file_system }
    });
    UserIds { user, group }
}

fn assign(injector: &Injector, UserIds { user, group }: UserIds) -> Result<()> {
    for (number, ids) in [(SYS_setresgid, group), (SYS_setresuid, user)] {
        injector.call(number, &[ids.real, ids.effective, ids.saved].map(u64::from))?;
    }
    injector.call(SYS_setfsgid, &[group.file_system.into()])?;
    injector.call(SYS_setfsuid, &[user.file_system.into()]).map(drop)
}

/// Gives the thread the `ids` that it seems to have, by means of its permitted capabilities.
fn reveal(injector: &mut Injector, ids: UserIds) -> Result<()> {
    let header = injector.push(&[CAPABILITY_VERSION, 0])?;
    let own = injector.push(&[[0_u32; 3]; 2])?;
    injector.call(SYS_capget, &[header, own])?;
    let halves: [[u32; 3]; 2] = injector.tracee.read_value(own)?;
    let raised = halves.map(|[_, permitted, inheritable]| [permitted, permitted, inheritable]);
    let raised = injector.push(&raised)?;
    injector.call(SYS_capset, &[header, raised])?;
    assign(injector, ids)?;
    injector.call(SYS_capset, &[header, own]).map(drop)
}

fn equal(ids: Ids) -> Ids {
    Ids { real: ids.effective, saved: ids.effective, ..ids }
}

/// Brings the thread within the tracer's reach, and returns the ids that it had.
fn equalise(injector: &Injector) -> Result<UserIds> {
    let ids = ids_of(injector.tracee);
    let equal = ids.map(equal);
    if equal != ids {
        let keeps_capabilities = injector.call(SYS_prctl, &[PR_GET_KEEPCAPS as u64])?;
        injector.call(SYS_prctl, &[PR_SET_KEEPCAPS as u64, 1])?;
        assign(injector, equal)?;
        injector.call(SYS_prctl, &[PR_SET_KEEPCAPS as u64, keeps_capabilities])?;
    }
    injector.call(SYS_prctl, &[PR_SET_DUMPABLE as u64, 1])?;
    Ok(ids)
}

impl Kernel {
    /// Runs one of the [`SETTERS`], and returns its result.
    pub(super) fn set_ids(&mut self, call: &Syscall) -> Result<i64> {
        credentials::follow_tracees();
        let shared = self.process(call.process)?.image.shared;
        let earlier = self.thread(call.thread)?.apparent_ids;
        let is_of_user =
            matches!(call.number(), SYS_setuid | SYS_setreuid | SYS_setresuid | SYS_setfsuid);
        // The call concerns the user or the group, and the ids of the other stay as they are.
        let merged = |concerned: UserIds, other: UserIds| match is_of_user {
            true => UserIds { user: concerned.user, ..other },
            false => UserIds { group: concerned.group, ..other },
        };
        let change = with_thread(call.tracee, shared, |injector| {
            earlier.map(|ids| reveal(injector, merged(ids, ids_of(call.tracee)))).transpose()?;
            let result = injector.call(call.number(), &call.arguments());
            let is_dumpable = injector.call(SYS_prctl, &[PR_GET_DUMPABLE as u64])? == 1;
            Ok((result, is_dumpable, equalise(injector)?))
        });
        let (result, is_dumpable, ids) = change.map_err(|errno| {
            let remedy = "Start the container with `--cap-add SYS_PTRACE`";
            TracerError::record("following a change of the user", errno, Some(remedy))
        })?;
        let ids = merged(ids, earlier.unwrap_or(ids));
        self.thread(call.thread)?.apparent_ids = (ids != ids.map(equal)).then_some(ids);
        self.process(call.process)?.image.seems_undumpable |= !is_dumpable;
        result.map(u64::cast_signed)
    }

    /// The result of one of the [`GETTERS`]; `None` if Linux has the right one.
    pub(super) fn get_ids(&mut self, call: &Syscall) -> Result<Option<i64>> {
        let Some(UserIds { user, group }) = self.thread(call.thread)?.apparent_ids else {
            return Ok(None);
        };
        let ids = if matches!(call.number(), SYS_getuid | SYS_getresuid) { user } else { group };
        if matches!(call.number(), SYS_getuid | SYS_getgid) {
            return Ok(Some(ids.real.into()));
        }
        for (address, id) in call.arguments().iter().zip([ids.real, ids.effective, ids.saved]) {
            call.tracee.write_value(*address, &id)?;
        }
        Ok(Some(0))
    }
}
