//! Linux's asynchronous I/O: `io_setup`, `io_submit`, `io_getevents` and `io_destroy`.
//!
//! Linux gets none of these calls. The tracer transfers the data of a request at once, as
//! `transfers` describes. Only a request that syncs takes time. Its sync ends when the program
//! reads its event, since a crash point needs a system call, and the program can't know of the
//! result before.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod transfers;

use std::collections::VecDeque;
use std::rc::Rc;

use nix::Result;
use nix::errno::Errno;
use seedbed_support::small::SmallMap;

use super::Kernel;
use super::descriptors::File;
use super::disk::errno_of;
use super::thread::{Action, ContextId, Event, Id, Syscall, Wait};
use crate::disk::Syncer;
use crate::linux::abi::{IoEvent, Iocb};
use crate::linux::arch::libc::*;
use crate::linux::arch::number_of_call;
use crate::linux::sys::page_size;
use crate::linux::tracee::checked;
use crate::point::{CallKind, Decision, Point};
use crate::time::{NANOSECOND, Time};
use transfers::Transfer;

/// The most requests of one context, which is Linux's default for all contexts together.
const CAPACITY_MAX: u64 = 65_536;
/// The fewest requests for which Linux has room in a context.
const CAPACITY_MIN: u64 = 127;
/// The flag of a request whose completion is added to an `eventfd`.
const IOCB_FLAG_RESFD: u32 = 1;

/// A request whose event the program has not read.
struct Request {
    event: IoEvent,
    /// The time at which the request completes.
    due: Time,
    /// The sync of the request that has not ended, with its file.
    sync: Option<(Syncer, Rc<File>)>,
    eventfd: Option<Rc<File>>,
}

#[derive(Default)]
struct Context {
    capacity: usize,
    running: Vec<Request>,
    /// The completed requests, from the oldest on.
    completed: VecDeque<Request>,
}

/// The contexts of all processes of a program.
#[derive(Default)]
pub(super) struct AsyncIo {
    contexts: SmallMap<ContextId, Context>,
    /// The number of requests so far.
    requests: u64,
}

impl AsyncIo {
    /// Ends the contexts of a `process` that exits or calls `exec`.
    pub fn forget(&mut self, process: Id) {
        self.contexts.retain(|(owner, _), _| *owner != process);
    }

    /// The time at which the next request completes.
    pub fn next_completion(&self) -> Option<Time> {
        self.contexts.values().flat_map(|context| &context.running).map(|it| it.due).min()
    }

    /// Whether the context `id` has `count` completed requests, or no longer exists.
    pub fn has_completed(&self, id: ContextId, count: usize) -> bool {
        self.contexts.get(&id).is_none_or(|context| context.completed.len() >= count)
    }

    /// Completes the requests that are due at the time `now`.
    pub fn complete(&mut self, now: Time) {
        for Context { running, completed, .. } in self.contexts.values_mut() {
            for request in running.extract_if(.., |request| request.due <= now) {
                if let Some(eventfd) = &request.eventfd {
                    // Only a counter that is about to overflow refuses this.
                    let _ = nix::unistd::write(&eventfd.fd, &1_u64.to_le_bytes());
                }
                completed.push_back(request);
            }
        }
    }

    /// The context in the first argument of `call`.
    fn context(&mut self, call: &Syscall) -> Result<&mut Context> {
        self.contexts.get_mut(&(call.process, call.arguments()[0])).ok_or(Errno::EINVAL)
    }
}

impl Kernel {
    pub(super) fn io_setup(&mut self, call: &mut Syscall) -> Result<Action> {
        let [count, address, ..] = call.arguments();
        let count = u64::from(count as u32);
        if call.tracee.read_value::<u64>(address)? != 0 || count == 0 {
            return Err(Errno::EINVAL);
        } else if count > CAPACITY_MAX {
            return Err(Errno::EAGAIN);
        }
        // Libraries look for a ring of events at the id. Without one, they make system calls.
        let flags = (MAP_PRIVATE | MAP_ANONYMOUS) as u64;
        let arguments = [0, page_size(), PROT_READ as u64, flags, u64::MAX, 0];
        let id = checked(call.execute(SYS_mmap, &arguments)?);
        let id = id.and_then(|id| call.tracee.write_value(address, &id).map(|()| id as u64));
        Ok(Action::Executed(match id {
            Ok(id) => {
                let capacity = count.max(CAPACITY_MIN) as usize;
                let context = Context { capacity, ..Context::default() };
                self.async_io.contexts.insert((call.process, id), context);
                0
            }
            Err(error) => -(error as i64),
        }))
    }

    pub(super) fn io_submit(&mut self, call: &mut Syscall) -> Result<Action> {
        let [_, count, list, ..] = call.arguments();
        self.async_io.context(call)?;
        let count = u64::try_from(count.cast_signed()).or(Err(Errno::EINVAL))?;
        while u64::from(call.messages) < count {
            let address = call.tracee.read_value(list + 8 * u64::from(call.messages));
            match address.and_then(|address| self.submit(call, address)) {
                Ok(Some(point)) => return Ok(Action::Stop(point)),
                Ok(None) => call.messages += 1,
                Err(error) if call.messages == 0 => return Err(error),
                Err(_) => break,
            }
            call.is_resumed = false;
        }
        self.async_io.complete(self.clock.now());
        Ok(Action::Return(call.messages.into()))
    }

    /// Submits the request at `address`, or returns the point before which the step is to end.
    fn submit(&mut self, call: &Syscall, address: u64) -> Result<Option<Point>> {
        let iocb: Iocb = call.tracee.read_value(address)?;
        let context = self.async_io.context(call)?;
        if context.running.len() + context.completed.len() >= context.capacity {
            return Err(Errno::EAGAIN);
        }
        let descriptors = &self.tasks.processes[&call.process].descriptors;
        let file = descriptors.get(iocb.fildes)?;
        let mut eventfd = None;
        if iocb.flags & IOCB_FLAG_RESFD != 0 {
            // An eventfd has no file type.
            let given = Some(descriptors.get(iocb.resfd)?).filter(|it| it.kind() == 0);
            eventfd = Some(given.ok_or(Errno::EINVAL)?);
        }
        let (result, scope) = match self.transfer(call, &iocb, &file)? {
            Transfer::Stopped(point) => return Ok(Some(point)),
            Transfer::Done { result, sync } => (result, sync),
        };
        let event = IoEvent { data: iocb.data, obj: address, res: result, res2: 0 };
        let mut request = Request { event, due: self.clock.now(), sync: None, eventfd };
        self.async_io.requests += 1;
        if let Some((scope, disk)) = scope.zip(self.devices.disk.clone()) {
            let syncer = Syncer::Request(self.async_io.requests);
            disk.recorder().begin_sync(syncer, scope, result);
            request.sync = Some((syncer, file));
            request.due = request.due + self.draw_duration_of_sync();
        }
        self.async_io.context(call)?.running.push(request);
        Ok(None)
    }

    /// Ends the syncs of the first `count` completed requests of the context of `call`, or returns
    /// the point before which the step is to end.
    fn end_syncs(&mut self, call: &mut Syscall, count: usize) -> Result<Option<Point>> {
        for index in 0..count {
            let sync = self.async_io.context(call)?.completed[index].sync.clone();
            let Some((syncer, file)) = sync else { continue };
            let find = |kernel: &Kernel, _: &Syscall| kernel.point_on(CallKind::Sync, &file);
            let error = match self.decide(call, &find, &|_| None) {
                Some((point, Decision::Stop)) => return Ok(Some(Point::clone(&point))),
                Some((_, Decision::Fail(error))) => Some(error),
                _ => None,
            };
            call.is_resumed = false;
            let error = self.end_async_sync(syncer, &file, error);
            let request = &mut self.async_io.context(call)?.completed[index];
            request.sync = None;
            if let Some(error) = error {
                request.event.res = -(errno_of(error) as i64);
            }
        }
        Ok(None)
    }

    /// Handles `io_getevents` and `io_pgetevents`.
    pub(super) fn io_getevents(&mut self, call: &mut Syscall) -> Result<Action> {
        let [id, least, most, address, timeout, mask] = call.arguments();
        if least > most || most.cast_signed() < 0 {
            return Err(Errno::EINVAL);
        }
        let count = self.async_io.context(call)?.completed.len().min(most as usize);
        if count < least as usize && !call.is_resumed {
            let deadline = self.clock.after(call.tracee.read_time(timeout, NANOSECOND)?);
            let has_mask = mask != 0 && Some(call.number()) == number_of_call("io_pgetevents");
            // The last argument points to the address of the mask.
            let mask = if has_mask { call.tracee.read_value(mask)? } else { 0 };
            let event = Event::Completions { context: (call.process, id), count: least as usize };
            match self.wait_or(call, Wait { event, deadline, mask }, 0) {
                Action::Return(_) | Action::Polled(_) if count > 0 => {}
                action => return Ok(action),
            }
        } else if count == 0 {
            return Ok(Action::Polled(0));
        }
        if let Some(point) = self.end_syncs(call, count)? {
            return Ok(Action::Stop(point));
        }
        let completed = &mut self.async_io.context(call)?.completed;
        let events = Vec::from_iter(completed.iter().take(count).map(|request| request.event));
        if address == 0 {
            return Err(Errno::EFAULT);
        }
        call.tracee.write_value(address, &events[..])?;
        completed.drain(..count);
        Ok(Action::Return(count as i64))
    }

    pub(super) fn io_destroy(&mut self, call: &mut Syscall) -> Result<Action> {
        let now = self.clock.now();
        self.async_io.complete(now);
        let context = self.async_io.context(call)?;
        if let Some(last) = context.running.iter().map(|request| request.due).max() {
            let deadline = self.clock.after(Some(last - now));
            return Ok(Action::Wait(Wait { event: Event::Disk, deadline, mask: 0 }));
        }
        let count = context.completed.len();
        if let Some(point) = self.end_syncs(call, count)? {
            return Ok(Action::Stop(point));
        }
        let id = call.arguments()[0];
        self.async_io.contexts.remove(&(call.process, id));
        call.execute(SYS_munmap, &[id, page_size()]).map(Action::Executed)
    }
}
