//! The system calls that change files, for a program that has a [`Disk`](crate::disk::Disk).

use std::collections::BTreeMap;

use nix::Result;
use seccompiler::SeccompRule;

use super::Kernel;
use super::thread::{Action, Call};

/// The calls that stop a thread because of its disk. Where a call has rules, one must match.
pub(super) fn trapped() -> BTreeMap<i64, Vec<SeccompRule>> {
    BTreeMap::new()
}

impl Kernel {
    /// Handles a call for the disk. `None` leaves it to its usual handler, or to Linux.
    pub(super) fn disk_call(&mut self, _: &mut Call) -> Result<Option<Action>> {
        let Some(_disk) = &self.devices.disk else { return Ok(None) };
        Ok(None)
    }
}
