//! Finds the points among system calls, and carries out what their observer decides.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

use std::fs;
use std::path::Path;
use std::sync::Arc;

use nix::Result;
use nix::sys::stat::fstat;

use super::changes::open_flags;
use super::descriptors::File;
use super::disk::{DiskCall, errno_of, extent, length_of_copy, synced_mapping, written_file};
use super::path_requests::{Named, Request, WORKING_DIRECTORY, followed, path, real_path, request};
use super::thread::{Action, Syscall};
use super::{Kernel, attribute_requests};
use crate::disk::path_of;
use crate::linux::arch::libc::*;
use crate::namespace::TMP;
use crate::output::Stream;
use crate::point::{CallKind, Decision, Extent, Point};

/// The name that a point has for a file without one.
const UNNAMED: &str = "(unnamed)";
/// The path of the point of `syncfs`.
const FILE_SYSTEM: &str = "(filesystem)";

/// A function that gives the point at which a call is, if it is at one.
type FindPoint<'a> = &'a dyn Fn(&Kernel, &Syscall) -> Option<Point>;

impl Kernel {
    /// Whether a write to the standard output is a point. A program without a network sends so.
    pub(super) fn observes_stdout(&self) -> bool {
        self.devices.observer.is_some() && self.sockets.is_none()
    }

    /// The path under which a point names the real path `real`; `None` unless that is on the
    /// program's disk.
    fn path_on_disk(&self, real: &Path) -> Option<String> {
        let shown = match real.strip_prefix(&self.directory) {
            Ok(inside) if inside.as_os_str().is_empty() => ".".into(),
            Ok(inside) => inside.to_owned(),
            Err(_) => {
                let own = real.strip_prefix(&self.private_files()?.directory).ok()?;
                Some(Path::new("/").join(own)).filter(|shown| shown.starts_with(TMP))?
            }
        };
        Some(shown.to_string_lossy().into_owned())
    }

    fn point_at(&self, kind: CallKind, real: &Path) -> Option<Point> {
        Some(Point { kind, path: Some(self.path_on_disk(real)?), to: None })
    }

    fn disk_follows_linux(&self) -> bool {
        self.devices.disk.as_ref().is_some_and(|disk| disk.recorder().follows_linux())
    }

    /// The point of a call of this `kind` on `file`. No restart finds a file without a name, but
    /// its calls can fail, and it may yet be linked or copied.
    pub(super) fn point_on(&self, kind: CallKind, file: &File) -> Option<Point> {
        let real = fs::read_link(path_of(&file.fd)).ok()?;
        if !self.disk_follows_linux() {
            let has_name = fstat(&file.fd).is_ok_and(|status| status.st_nlink > 0);
            return self.point_at(kind, &real).filter(|_| has_name);
        }
        // Even after a link, `/proc` shows a file from `O_TMPFILE` by its real inode number.
        let is_unnamed = real.as_os_str().as_encoded_bytes().ends_with(b" (deleted)");
        self.point_at(kind, &if is_unnamed { real.with_file_name(UNNAMED) } else { real })
    }

    /// The point of a `call` that writes to `file`. A copy from the end of a file has none.
    fn point_of_write(&self, call: &Syscall, file: &File) -> Option<Point> {
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let is_empty = self.disk_follows_linux() && length_of_copy(call, descriptors) == Some(0);
        self.point_on(CallKind::Write, file).filter(|_| !is_empty)
    }

    /// The point of a `call` that sends, or that splices into a file.
    pub(super) fn point_of_transfer(&self, call: &Syscall) -> Option<Point> {
        let index = match call.number() {
            _ if call.deadline.is_some() => return None,
            SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg | SYS_sendfile => 0,
            SYS_sendmmsg if self.behaviours.has_batches => 0,
            SYS_splice => 2,
            _ => return None,
        };
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let file = descriptors.get(call.arguments()[index] as i32).ok()?;
        if file.kind() == S_IFREG && matches!(call.number(), SYS_sendfile | SYS_splice) {
            return self.point_of_write(call, &file);
        }
        let is_send = match &self.sockets {
            Some(sockets) => file.kind() == S_IFSOCK && sockets.handle(&file).is_some(),
            None => self.streams.find(&file) == Some(Stream::Stdout),
        };
        if is_send { Some(Point { kind: CallKind::Send, path: None, to: None }) } else { None }
    }

    /// Whether the observer wants the calls that open or read a file.
    pub(super) fn observes_reads(&self) -> bool {
        self.devices.observer.as_ref().is_some_and(|observer| observer.observes_reads())
    }

    /// The point of a `call` that opens or reads a regular file, if such calls are observed. Its
    /// path is translated already.
    pub(super) fn point_of_reading(&self, call: &Syscall) -> Option<Point> {
        let [first, second, ..] = call.arguments();
        let named = match call.number() {
            _ if !self.observes_reads() => return None,
            SYS_read | SYS_readv | SYS_pread64 | SYS_preadv => {
                let file = self.file(call).ok().filter(|file| file.kind() == S_IFREG)?;
                return self.point_on(CallKind::Read, &file);
            }
            SYS_open => (WORKING_DIRECTORY, first),
            SYS_openat | SYS_openat2 => (first, second),
            _ => return None,
        };
        if open_flags(call)? & (O_PATH | O_EXCL) != 0 {
            return None;
        }
        let real = followed(call, path(call, named).ok()?).canonicalize().ok()?;
        self.point_at(CallKind::Open, &real).filter(|_| real.is_file())
    }

    /// The point of a `call` that changes an attribute of a file. Only a machine with private files
    /// traps all such calls.
    pub(super) fn point_of_attribute(&self, call: &Syscall) -> Option<Point> {
        let (attribute, real) = self.private_files().and(attribute_requests::request(call))?;
        self.point_at(attribute.kind_for(&real.symlink_metadata().ok()?)?, &real)
    }

    /// The point of a `call` of this `kind`, whose paths are translated already.
    pub(super) fn point_of_disk_call(&self, call: &Syscall, kind: DiskCall) -> Option<Point> {
        // A sync changes nothing before its wait ends, and other threads may promise more by then.
        let ends_sync = call.deadline.is_some() || self.devices.disk.is_none();
        let written = || written_file(call, &self.tasks.processes[&call.process].descriptors);
        match (kind, call.number()) {
            (DiskCall::ByPath, _) => self.point_of_request(call),
            (DiskCall::Write, _) if call.deadline.is_some() => {
                self.point_on(CallKind::Sync, &*written()?)
            }
            (DiskCall::Write, SYS_ftruncate) => self.point_on(CallKind::Truncate, &*written()?),
            (DiskCall::Write, SYS_fallocate) => self.point_on(CallKind::Allocate, &*written()?),
            (DiskCall::Write, _) => self.point_of_write(call, &*written()?),
            (DiskCall::Sync, SYS_sync_file_range) if self.devices.disk.is_some() => {
                self.point_on(CallKind::SyncFileRange, &*self.file(call).ok()?)
            }
            (DiskCall::Sync, SYS_sync | SYS_syncfs) if ends_sync => {
                let can_fail = call.number() == SYS_syncfs && self.disk_follows_linux();
                let path = can_fail.then(|| FILE_SYSTEM.to_owned());
                Some(Point { kind: CallKind::Sync, path, to: None })
            }
            (DiskCall::Sync, SYS_msync) if ends_sync => {
                self.point_at(CallKind::Sync, &synced_mapping(call)?.file)
            }
            (DiskCall::Sync, _) if ends_sync => {
                self.point_on(CallKind::Sync, &*self.file(call).ok()?)
            }
            _ => None,
        }
    }

    /// The point of a `call` that changes a file by its path. A call that would change nothing has
    /// none.
    fn point_of_request(&self, call: &Syscall) -> Option<Point> {
        let entry = |named: Named| real_path(&path(call, named).ok()?);
        let file = |named: Named| followed(call, path(call, named).ok()?).canonicalize().ok();
        let exists = |real: &_| fs::symlink_metadata(real).is_ok();
        let (kind, real) = match request(call).ok()?? {
            Request::Open(named, flags) => match file(named) {
                Some(real) if flags & (O_TRUNC | O_EXCL) == O_TRUNC => {
                    let has_contents = real.metadata().is_ok_and(|it| it.is_file() && it.len() > 0);
                    (CallKind::Truncate, has_contents.then_some(real)?)
                }
                None if flags & O_CREAT != 0 => (CallKind::Create, entry(named)?),
                _ => return None,
            },
            Request::Truncate(named, _) => (CallKind::Truncate, file(named)?),
            Request::Create(named) => (CallKind::Create, entry(named).filter(|it| !exists(it))?),
            Request::Remove(named) => (CallKind::Remove, entry(named).filter(exists)?),
            Request::Rename(_, to, RENAME_NOREPLACE) if exists(&entry(to)?) => return None,
            Request::Rename(from, to, _) => {
                let point = self.point_at(CallKind::Rename, &entry(from).filter(exists)?)?;
                return Some(Point { to: Some(self.path_on_disk(&entry(to)?)?), ..point });
            }
        };
        self.point_at(kind, &real)
    }

    /// The point that `find` gives for `call`, if any, and what the observer decides there.
    pub(super) fn decide(
        &self,
        call: &Syscall,
        find: FindPoint<'_>,
        extent: &dyn Fn(CallKind) -> Option<Extent>,
    ) -> Option<(Arc<Point>, Decision)> {
        let observer = self.devices.observer.as_ref().filter(|_| !call.is_resumed)?;
        let point = find(self, call).map(Arc::new);
        self.devices.disk.iter().for_each(|disk| disk.recorder().note_point(point.clone()));
        let point = point?;
        let decision = observer.decide(&point, &|| extent(point.kind));
        Some((point, decision))
    }

    /// Asks the observer about `call`, if `find` says that it is at a point. `None` leaves the call
    /// to its usual handler.
    pub(super) fn observe(
        &mut self,
        call: &mut Syscall,
        find: FindPoint<'_>,
    ) -> Result<Option<Action>> {
        let extent = |kind| extent(call, kind, &self.tasks.processes[&call.process].descriptors);
        let Some((point, decision)) = self.decide(call, find, &extent) else { return Ok(None) };
        match decision {
            Decision::Shorten(length) => self.shorten(call, length).map(|()| None),
            Decision::Proceed => Ok(None),
            Decision::Stop => Ok(Some(Action::Stop(Point::clone(&point)))),
            Decision::Fail(error) => {
                if call.deadline.is_some() {
                    self.fail_sync(call, error);
                }
                Err(errno_of(error))
            }
        }
    }
}
