//! Decides by one table which system calls stop a thread, and who handles each of them.

mod filters;
mod notes;
pub mod page;
pub(super) mod recorded;
mod row;
mod table;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use nix::errno::Errno;

use super::Kernel;
use super::disk::DiskCall;
use super::thread::{Action, Syscall};
use crate::devices::Devices;
use crate::linux::arch::libc;
use crate::linux::arch::number_of_call;
use crate::linux::behaviours::Behaviours;
use crate::linux::seccomp::Trapped;
use filters::Filter;
pub(super) use filters::{has as argument_has, is as argument_is};
use notes::Note;
use row::{Row, Treatment};
use table::TABLE;

/// The bound below which all system calls have their numbers.
const NUMBERS_END: usize = 512;

/// The row for any number that the table lacks, which a newer Linux may have given to a call.
static UNKNOWN: Row = Row { note: Note::Unknown, ..row::unsupported("unknown") };

/// The number of further system calls after which a program is taken to have fallen back from a
/// refused one.
const CALLS_AFTER_REFUSAL: u32 = 200;

/// The row for each number below `NUMBERS_END`.
static BY_NUMBER: LazyLock<Vec<&Row>> = LazyLock::new(|| {
    let mut rows = vec![&UNKNOWN; NUMBERS_END];
    for row in TABLE {
        if let Some(number) = number_of_call(row.name) {
            rows[number as usize] = row;
        }
    }
    rows
});

fn row_of(number: i64) -> &'static Row {
    BY_NUMBER.get(number as usize).copied().unwrap_or(&UNKNOWN)
}

/// Each number below `NUMBERS_END`, with its row.
fn numbered_rows() -> impl Iterator<Item = (i64, &'static Row)> {
    (0..).zip(BY_NUMBER.iter().copied())
}

/// A system call that Linux has, and that the supervisor has refused within the last
/// `CALLS_AFTER_REFUSAL` calls. It is kept as the probable cause, should the program then fail.
#[derive(Clone, Copy)]
struct Refusal {
    name: &'static str,
    /// The number of further calls after which the refusal is forgotten.
    calls_left: u32,
}

/// The refused system calls of one program that may explain its failure.
#[derive(Clone, Default)]
pub(super) struct Refusals {
    last: Option<Refusal>,
    /// The names of the calls that were `last` at some point of this step.
    of_step: BTreeSet<&'static str>,
}

impl Refusals {
    /// Counts `call`, which has failed with `error` or succeeded.
    pub fn count(&mut self, call: &Syscall, error: Option<Errno>, behaviours: &Behaviours) {
        let older = |it: Refusal| Some(Refusal { calls_left: it.calls_left.checked_sub(1)?, ..it });
        self.last = match error.is_some_and(|error| is_unsupported(call, error, behaviours)) {
            true => {
                Some(Refusal { name: row_of(call.number()).name, calls_left: CALLS_AFTER_REFUSAL })
            }
            false => self.last.and_then(older),
        };
        self.of_step.extend(self.last());
    }

    /// The name of the refused call that the program may still suffer from.
    pub fn last(&self) -> Option<&'static str> {
        self.last.map(|refusal| refusal.name)
    }

    /// Notes that the program has done without the last refused call.
    pub fn forget_last(&mut self) {
        self.last = None;
    }

    /// Ends the step, and returns the names of its refusals.
    pub fn take(&mut self) -> BTreeSet<&'static str> {
        std::mem::take(&mut self.of_step)
    }
}

/// Whether `call` has failed with `error` because the supervisor lacks what it asks for.
fn is_unsupported(call: &Syscall, error: Errno, behaviours: &Behaviours) -> bool {
    match call.number() {
        // The C library looks for a local daemon whenever it needs a user's name.
        libc::SYS_socket => call.arguments()[0] as i32 != libc::AF_UNIX,
        libc::SYS_bind => error == Errno::EACCES,
        libc::SYS_futex | libc::SYS_signalfd | libc::SYS_signalfd4 => error == Errno::ENOSYS,
        libc::SYS_recvmmsg | libc::SYS_sendmmsg => error == Errno::ENOSYS,
        libc::SYS_io_setup | libc::SYS_pwritev2 => error == Errno::ENOSYS,
        // Linux also takes requests on devices, and polls.
        libc::SYS_io_submit => error == Errno::EINVAL && behaviours.has_async_io,
        number => matches!(row_of(number).under(behaviours).0, Treatment::Unsupported),
    }
}

/// The name of `call`, if it has failed with `error` although Linux might have served it.
pub(super) fn denied_call(
    call: &Syscall,
    error: Errno,
    behaviours: &Behaviours,
) -> Option<&'static str> {
    let row = row_of(call.number());
    let is_denied = match call.number() {
        libc::SYS_getsockopt | libc::SYS_setsockopt => error == Errno::ENOPROTOOPT,
        _ => matches!(row.note, Note::SettingClocks) || is_unsupported(call, error, behaviours),
    };
    if is_denied { Some(row.name) } else { None }
}

/// The name of `call`, if its `error` is a refusal of the supervisor. Unlike `denied_call`, this
/// includes the calls that programs usually do without.
pub(super) fn refused_call(
    call: &Syscall,
    error: Errno,
    behaviours: &Behaviours,
) -> Option<&'static str> {
    let row = row_of(call.number());
    let is_refused = matches!(row.under(behaviours).0, Treatment::Refused(own) if own == error);
    if is_refused { Some(row.name) } else { denied_call(call, error, behaviours) }
}

/// The system calls that stop a thread with these `behaviours` and `devices`.
pub(super) fn trapped(behaviours: &Behaviours, devices: &Devices) -> Trapped {
    let mut all = Trapped::new();
    let private = devices.namespace.as_ref().and_then(|it| it.private.as_ref());
    let has_private_files = private.is_some();
    let has_copies = private.is_some_and(|it| it.copies.get().is_some());
    let notes_changes =
        behaviours.notes_file_changes && (has_private_files || devices.outside.is_some());
    let observes_reads = devices.observer.as_ref().is_some_and(|it| it.observes_reads());
    for (number, row) in numbered_rows() {
        let is_open = matches!(number, libc::SYS_open | libc::SYS_openat);
        let (treatment, filter) = row.under(behaviours);
        let is_change =
            |(_, call): &(Filter, DiskCall)| call.changes_files() || number == libc::SYS_mmap;
        let filters = [
            if matches!(treatment, Treatment::Passed) { None } else { Some(filter) },
            devices.interface.as_ref().and(row.network).map(|(filter, _)| filter),
            devices.namespace.as_ref().and(row.namespace).map(|(filter, _)| filter),
            if has_private_files { row.private.map(|_| Filter::Always) } else { None },
            if has_copies { row.copies.map(|(filter, _)| filter) } else { None },
            if observes_reads && is_open { Some(Filter::Always) } else { None },
            row.disk
                .filter(|it| devices.disk.is_some() || notes_changes && is_change(it))
                .map(|it| it.0),
        ];
        if filters.iter().any(Option::is_some) {
            // If any filter stops each call, the call needs no rule.
            let each: Option<Vec<_>> =
                filters.iter().flatten().map(|it| it.conditions(behaviours, devices)).collect();
            let conditions = each.unwrap_or_default().concat().into_iter();
            all.insert(number, conditions.map(|it| it.seccomp_rule()).collect());
        }
    }
    all
}

/// Whether the system call `number` takes no time and causes no switch unless it waits, as if it
/// were not trapped.
pub(super) fn is_unobserved(number: i64, behaviours: &Behaviours) -> bool {
    matches!(row_of(number).under(behaviours).0, Treatment::Tracked(_) | Treatment::Passed)
}

impl Kernel {
    /// Offers `call` to the observer of points, the network interface, the namespace and the disk.
    /// If none of them handles it, the call gets the treatment of its row.
    pub(super) fn dispatch(&mut self, call: &mut Syscall) -> nix::Result<Action> {
        let row = row_of(call.number());
        call.replaced_arguments = None;
        self.record_call(call);
        let disk_call = row.disk_call(&self.behaviours);
        let mut changes = Vec::new();
        let action = if let Some(action) = self.observe(call, &Kernel::point_of_transfer)? {
            action
        } else if let Some(action) = self.network_call(call, row.network_call(&self.behaviours))? {
            action
        } else if let Some(action) = self.namespace_call(call, row.namespace.map(|it| it.1))? {
            action
        } else if let Some(action) = self.copy_call(call, row.copies.map(|it| it.1))? {
            action
        } else if let Err(error) = self.refuse_crossing(call) {
            return Err(error);
        } else if let Some(action) = self.observe(call, &Kernel::point_of_reading)? {
            action
        } else if let Some(action) = self.observe(call, &Kernel::point_of_attribute)? {
            action
        } else if let Some(kind) = disk_call
            && let Some(action) =
                self.observe(call, &|kernel, call| kernel.point_of_disk_call(call, kind))?
        {
            action
        } else {
            changes = self.begin_changes(call, disk_call);
            let treated = self.treat(call, row);
            treated.inspect_err(|errno| self.check_space(call, &changes, -(*errno as i64)))?
        };
        let action = match action {
            Action::Pass if call.replaced_arguments.is_some() || !changes.is_empty() => {
                call.pass_replaced()?
            }
            Action::Pass if self.is_checked_write(call) => {
                let result = call.execute(call.number(), &[])?;
                self.check_space(call, &changes, result);
                // Threads switch as if the tracer had not waited for the result.
                call.finish(result).map(|()| Action::Pass)?
            }
            Action::Pass => self.pass_recorded(call)?,
            action => action,
        };
        if let Action::Executed(result) | Action::Return(result) = action {
            self.check_space(call, &changes, result);
        }
        match action {
            Action::Executed(result @ 0..) => self.complete_changes(call, changes, result),
            Action::Executed(error) if error == -(Errno::EEXIST as i64) => {
                self.note_existence(&changes);
            }
            _ => {}
        }
        Ok(action)
    }

    /// Handles a call that neither the network interface nor the namespace has answered.
    fn treat(&mut self, call: &mut Syscall, row: &Row) -> nix::Result<Action> {
        if let Some(action) = self.disk_call(call, row.disk_call(&self.behaviours))? {
            return Ok(action);
        } else if let Some(handler) = row.private
            && self.private_files().is_some()
        {
            return handler(self, call);
        }
        match row.under(&self.behaviours).0 {
            Treatment::Emulated(handler) | Treatment::Tracked(handler) => handler(self, call),
            Treatment::Refused(error) => Err(error),
            Treatment::Unsupported => Err(Errno::ENOSYS),
            Treatment::Passed => Ok(Action::Pass),
        }
    }
}
