//! What a machine that holds only copies does with a system call, once its paths are translated.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::path::{Path, PathBuf};

use nix::Result;
use nix::errno::Errno;

use crate::identity::Identity;
use crate::linux::arch::libc::*;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::attribute_requests::{self, Attribute};
use crate::linux::kernel::changes::linked_file;
use crate::linux::kernel::path_requests::{Access, Request, path, real_path, request};
use crate::linux::kernel::thread::{Action, Syscall};
use crate::namespace::PrivateFiles;

/// The function that sees a call before its usual handler, and returns `None` to leave it to that.
pub(in crate::linux::kernel) type CopyHandler =
    fn(&mut Kernel, &mut Syscall) -> Result<Option<Action>>;

impl Kernel {
    /// Offers `call` to the `handler` of its row, on a machine that holds only copies.
    pub(in crate::linux::kernel) fn copy_call(
        &mut self,
        call: &mut Syscall,
        handler: Option<CopyHandler>,
    ) -> Result<Option<Action>> {
        let Some(private) = self.copying_files() else { return Ok(None) };
        if let Some((attribute, real)) = attribute_requests::any_request(call) {
            self.prepare_attribute(private, attribute, &real)?;
        }
        if let Some(real) = linked_file(call).filter(|it| !it.starts_with(&private.directory)) {
            private.refuse_link_to_workspace(&real)?;
        }
        handler.map_or(Ok(None), |handler| handler(self, call))
    }

    /// Prepares the change of an `attribute` of the file `real`, which a descriptor may have named.
    fn prepare_attribute(
        &self,
        private: &PrivateFiles,
        attribute: Attribute,
        real: &Path,
    ) -> Result<()> {
        if !real.starts_with(&private.directory) {
            return private.refuse_link_to_workspace(real);
        }
        let Some(file) = Identity::at(real) else { return Ok(()) };
        // The copy of another user's file belongs to this user, so Linux would allow the change.
        let needs_owner = match attribute {
            Attribute::Mode(_) | Attribute::Flags => true,
            Attribute::Owner(ids) => ids.iter().any(|id| *id as u32 != u32::MAX),
            Attribute::Times => real.metadata().is_ok_and(|it| it.permissions().readonly()),
            Attribute::Extended => false,
        };
        if needs_owner && private.inodes.borrow().ownership(file).is_some() {
            return Err(Errno::EPERM);
        }
        let shown = self.shown_path(real);
        private.note_access(&shown, Access::Change);
        // A directory may then admit no further copies, in it or anywhere below it.
        match attribute {
            Attribute::Mode(mode) if mode as u32 & S_IXUSR == 0 && real.is_dir() => {
                private.complete_tree(&shown)?;
                private.fill_all()?;
            }
            Attribute::Mode(_) | Attribute::Flags => private.complete(&shown)?,
            _ => {}
        }
        private.fill(file)
    }

    /// Fills the placeholders that a rename takes out of the machine's directory, and guards the
    /// host's files that it brings in.
    pub(in crate::linux::kernel) fn prepare_rename(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let Some(private) = self.copying_files() else { return Ok(None) };
        let Some(Request::Rename(from, to, flags)) = request(call)? else { return Ok(None) };
        let [Some(from), Some(to)] = [from, to].map(|named| real_path(&path(call, named).ok()?))
        else {
            return Ok(None);
        };
        let (inside, entering) = match [&from, &to].map(|it| it.starts_with(&private.directory)) {
            [true, false] => (from, (flags & RENAME_EXCHANGE != 0).then_some(to)),
            [false, true] => (to, Some(from)),
            _ => return Ok(None),
        };
        if let Some(entering) = entering {
            private.refuse_links_to_workspace_in(&entering)?;
            self.note_moving_in(&entering);
        }
        // A watch would notice if the tracer looked for the placeholders in a directory.
        let is_directory = inside.symlink_metadata().is_ok_and(|metadata| metadata.is_dir());
        if is_directory { private.fill_all() } else { private.fill_at(&inside) }.map(|()| None)
    }

    /// Lets Linux run a `sendfile` that can't block, so that its events are those of one call.
    pub(in crate::linux::kernel) fn send_between_files(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [to, from, ..] = call.arguments();
        self.fill_descriptor(call, from)?;
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let [to, from] = [descriptors.get(to as i32)?, descriptors.get(from as i32)?];
        let is_on_disk = |kind| matches!(kind, S_IFREG | S_IFDIR | S_IFLNK);
        if !is_on_disk(to.kind()) || !is_on_disk(from.kind()) || self.devices.disk.is_some() {
            return Ok(None);
        }
        let result = call.execute(call.number(), &[])?;
        if result > 0 {
            self.note_read(&from);
            self.note_write(&to);
        }
        Ok(Some(Action::Executed(result)))
    }

    /// Fills the placeholder that a `linkat` or an `execveat` names by its descriptor.
    pub(in crate::linux::kernel) fn fill_unnamed(
        &mut self,
        call: &mut Syscall,
    ) -> Result<Option<Action>> {
        let [fd, .., flags, _] = call.arguments();
        if flags as i32 & AT_EMPTY_PATH != 0 {
            self.fill_descriptor(call, fd)?;
        }
        Ok(None)
    }

    /// Keeps other runs away from the lock that `call` takes or looks at. A file outside the
    /// overlays has no copy, and its lock may guard other shared files, so such runs take turns.
    pub(in crate::linux::kernel) fn isolate_lock(&self, call: &Syscall) {
        let Some(private) = self.copying_files() else { return };
        let real = call.tracee.descriptor_path(call.arguments()[0] as i32).read_link();
        let is_outside = |real: PathBuf| !real.starts_with(&private.directory) && real.exists();
        if real.is_ok_and(is_outside) {
            private.copies().claim_outside_locks();
        }
    }

    /// Refuses a call that would reach the host's file, or a placeholder without its contents. The
    /// error is that of a Linux without the call, which programs are prepared for.
    pub(in crate::linux::kernel) fn refuse_untranslated(
        &mut self,
        _: &mut Syscall,
    ) -> Result<Option<Action>> {
        Err(Errno::ENOSYS)
    }
}
