//! Which descriptor is which virtual socket, and when the last one of a socket is closed.

use std::cell::RefMut;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::rc::Rc;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::poll::PollFlags;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::{Result, libc};
use seedbed_support::small::by_insertion;

use super::addresses::as_ipv6;
use super::proxy::Proxy;
use crate::identity::Identity;
use crate::linux::injection::with_thread;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::{File, open_descriptors};
use crate::linux::kernel::thread::{Action, Event, Id, Position, Syscall, Wait};
use crate::linux::tracee::{Tracee, checked};
use crate::linux::tracer_error::TracerResult;
use crate::network::{Error, Family, Interface, Readiness, SocketId, Stack};
use crate::time::Time;

/// The virtual socket that a system call is on, with the tracer's copy of the program's descriptor.
pub(in crate::linux::kernel) struct Handle {
    pub id: SocketId,
    pub file: Rc<File>,
}

/// An open virtual socket's proxy.
struct Entry {
    /// The proxy's near end, by whose inode number the program's descriptors are recognised.
    file: Identity,
    proxy: Proxy,
    /// The process and the descriptor at which the tracer has last found the near end.
    place: Option<(Id, i32)>,
}

/// A row of `/proc/net/tcp` or of a table like it.
pub(in crate::linux::kernel) struct SocketRow {
    pub local: SocketAddr,
    pub peer: SocketAddr,
    pub is_datagram: bool,
    pub state: u8,
    /// The file that the program has open.
    pub file: Identity,
}

/// The virtual sockets that a program has open. Dropping this value closes them.
pub(in crate::linux::kernel) struct Sockets {
    interface: Interface,
    entries: BTreeMap<SocketId, Entry>,
    /// The open sockets, by the inode number of the near end of their proxies.
    by_inode: BTreeMap<u64, SocketId>,
    /// An epoll set of the proxies' far ends. A far end hangs up when the program has closed its
    /// near end.
    far_ends: Epoll,
    /// An epoll set of the proxies' near ends, which the program holds. It shows when the program
    /// closes a proxy that the tracer has hung up: the set reports the near end until then.
    near_ends: Epoll,
    /// The sockets for which a thread has waited. Each stays here until it loses its last other
    /// reference.
    awaited: BTreeMap<SocketId, Rc<File>>,
    /// The socket of the call that resumes after its wait. The call's descriptor may have been
    /// closed or reused meanwhile.
    pub(super) resumed: Option<Rc<File>>,
    /// The sockets whose proxies have become unable to show a further arrival as an edge.
    saturated: BTreeSet<SocketId>,
    /// The value of `Kernel::releases` when closed sockets were last looked for.
    releases: u64,
}

impl From<Error> for Errno {
    fn from(error: Error) -> Errno {
        match error {
            Error::AddressInUse => Errno::EADDRINUSE,
            Error::AddressNotAvailable => Errno::EADDRNOTAVAIL,
            Error::AlreadyConnecting => Errno::EALREADY,
            Error::BrokenPipe => Errno::EPIPE,
            Error::ConnectionAborted => Errno::ECONNABORTED,
            Error::ConnectionRefused => Errno::ECONNREFUSED,
            Error::ConnectionReset => Errno::ECONNRESET,
            Error::DestinationRequired => Errno::EDESTADDRREQ,
            Error::InProgress => Errno::EINPROGRESS,
            Error::InvalidArgument => Errno::EINVAL,
            Error::IsConnected => Errno::EISCONN,
            Error::MessageTooLong => Errno::EMSGSIZE,
            Error::NetworkUnreachable => Errno::ENETUNREACH,
            Error::NotConnected => Errno::ENOTCONN,
            Error::NotSupported => Errno::EOPNOTSUPP,
            Error::TimedOut => Errno::ETIMEDOUT,
            Error::WouldBlock => Errno::EAGAIN,
        }
    }
}

impl Handle {
    pub fn blocks(&self) -> Result<bool> {
        Ok(!self.file.flags()?.contains(OFlag::O_NONBLOCK))
    }
}

impl Sockets {
    pub fn new(interface: Interface) -> Result<Self> {
        let epoll = || Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC);
        let (entries, by_inode, awaited, resumed, saturated) = Default::default();
        Ok(Self {
            interface,
            entries,
            by_inode,
            awaited,
            resumed,
            saturated,
            far_ends: epoll()?,
            near_ends: epoll()?,
            releases: 0,
        })
    }

    pub(in crate::linux::kernel) fn handle(&self, file: &Rc<File>) -> Option<Handle> {
        Some(Handle { id: *self.by_inode.get(&file.status.st_ino)?, file: Rc::clone(file) })
    }

    /// Makes the pair of `handle.file` and `far` the proxy of the socket `handle.id`, in the place
    /// of any earlier proxy.
    pub(super) fn attach(&mut self, handle: &Handle, far: OwnedFd) -> Result<()> {
        let hang_up = EpollEvent::new(EpollFlags::empty(), handle.id.0);
        self.far_ends.add(&far, hang_up).of_tracer("epoll_ctl")?;
        self.near_ends.add(&handle.file.fd, hang_up).of_tracer("epoll_ctl")?;
        let (file, proxy) = (handle.file.identity(), Proxy::new(&handle.file.fd, far)?);
        if let Some(earlier) = self.entries.insert(handle.id, Entry { file, proxy, place: None }) {
            self.by_inode.remove(&earlier.file.1);
        }
        self.by_inode.insert(file.1, handle.id);
        self.show(handle)
    }

    pub(super) fn is_spent(&self, id: SocketId) -> bool {
        self.entries[&id].proxy.is_spent()
    }

    /// Updates the proxies after a call on `handle`, so that they show the readiness of its socket
    /// and of all others that have changed.
    pub(super) fn show(&mut self, handle: &Handle) -> Result<()> {
        let readiness = self.interface.stack().socket(handle.id).readiness();
        let is_current = |entry: &&mut Entry| entry.file == handle.file.identity();
        if let Some(entry) = self.entries.get_mut(&handle.id).filter(is_current) {
            entry.proxy.lower(&handle.file.fd, readiness)?;
            entry.proxy.raise(readiness)?;
        }
        self.show_changes()
    }

    /// Makes the socket of `handle` unwritable for a moment, so that even an instant connection is
    /// an edge for `EPOLLET`.
    pub(super) fn show_connecting(&mut self, handle: &Handle) -> Result<()> {
        let entry = self.entries.get_mut(&handle.id).ok_or(Errno::EBADF)?;
        entry.proxy.lower(&handle.file.fd, Readiness::default())
    }

    fn show_changes(&mut self) -> Result<()> {
        let mut stack = self.interface.stack();
        while let Some(id) = stack.changed.pop_first() {
            if let Some(entry) = self.entries.get_mut(&id) {
                entry.proxy.raise(stack.socket(id).readiness())?;
                self.saturated.extend(entry.proxy.is_saturated().then_some(id));
            }
        }
        Ok(())
    }

    fn hung_up(&self, ends: &Epoll) -> Result<BTreeSet<SocketId>> {
        let mut events = vec![EpollEvent::empty(); 2 * self.entries.len() + 1];
        let count = ends.wait(&mut events, EpollTimeout::ZERO).of_tracer("epoll_wait")?;
        Ok(by_insertion(events[..count].iter().map(|event| SocketId(event.data()))))
    }

    fn release_closed(&mut self) -> Result<()> {
        let (far, near) = (self.hung_up(&self.far_ends)?, self.hung_up(&self.near_ends)?);
        let is_closed = |id: &SocketId, entry: &mut Entry| match entry.proxy.is_hung_up() {
            true => !near.contains(id),
            false => far.contains(id),
        };
        for (id, entry) in self.entries.extract_if(.., is_closed) {
            self.by_inode.remove(&entry.file.1);
            self.interface.stack().close(id);
        }
        Ok(())
    }
}

impl Drop for Sockets {
    fn drop(&mut self) {
        let mut stack = self.interface.stack();
        self.entries.keys().for_each(|id| stack.close(*id));
    }
}

impl Kernel {
    pub(super) fn sockets(&mut self) -> &mut Sockets {
        self.sockets.as_mut().expect("only a program with an interface has sockets")
    }

    pub(super) fn stack(&mut self) -> RefMut<'_, Stack> {
        self.sockets().interface.stack()
    }

    /// Runs the interface's timers, closes the sockets that have lost their last descriptor, and
    /// shows the pending events in the proxies.
    pub(in crate::linux::kernel) fn update_sockets(&mut self) -> Result<()> {
        let Some(sockets) = &mut self.sockets else { return Ok(()) };
        sockets.interface.stack().advance_to(self.clock.now());
        let has_closed = std::mem::replace(&mut sockets.releases, self.releases) != self.releases;
        let unused = sockets.awaited.extract_if(.., |_, file| Rc::strong_count(file) == 1).count();
        if (has_closed || unused > 0) && !sockets.entries.is_empty() {
            sockets.release_closed()?;
        }
        sockets.show_changes()?;
        let saturated = std::mem::take(&mut sockets.saturated);
        if self.behaviours.relieves_proxies {
            saturated.into_iter().try_for_each(|id| self.relieve_proxy(id))?;
        }
        Ok(())
    }

    /// Lets the proxy of the socket `id` show further edges. That needs its near end, which only
    /// the program has.
    fn relieve_proxy(&mut self, id: SocketId) -> Result<()> {
        let Some(&Entry { file: near, place, .. }) = self.sockets().entries.get(&id) else {
            return Ok(());
        };
        let is_there = |(process, fd): &(Id, i32)| {
            let link =
                self.tasks.processes.get(process).map(|it| Tracee(it.real).descriptor_path(*fd));
            link.and_then(|link| std::fs::metadata(link).ok())
                .is_some_and(|it| Identity::of(&it) == near)
        };
        let all = self.tasks.processes.iter().flat_map(|(process, it)| {
            open_descriptors(it.real).into_iter().map(move |fd| (*process, fd))
        });
        let Some((process, fd)) = place.into_iter().chain(all).find(is_there) else {
            return Ok(());
        };
        let file = self.process(process)?.descriptors.get(fd)?;
        self.sockets().entries.entry(id).and_modify(|entry| entry.place = Some((process, fd)));
        self.sockets().show(&Handle { id, file })
    }

    pub(super) fn family_of(&mut self, socket: &Handle) -> Family {
        self.stack().socket(socket.id).family
    }

    /// The virtual socket for which `file` stands, if it does.
    pub(in crate::linux::kernel) fn internet_socket(&self, file: &Rc<File>) -> Option<Handle> {
        self.sockets.as_ref().filter(|_| file.kind() == libc::S_IFSOCK)?.handle(file)
    }

    /// The bound TCP and UDP sockets that the program has open.
    pub(in crate::linux::kernel) fn socket_rows(&self) -> Vec<SocketRow> {
        let Some(sockets) = &self.sockets else { return Vec::new() };
        let stack = sockets.interface.stack();
        let row = |(id, entry): (&SocketId, &Entry)| {
            let socket = stack.socket(*id);
            let shown = |address: SocketAddr| match socket.family {
                Family::Ipv6 => (as_ipv6(address.ip()), address.port()).into(),
                _ => address,
            };
            Some(SocketRow {
                local: shown(socket.local()?),
                peer: shown(socket.peer().unwrap_or(socket.family.any_address())),
                is_datagram: socket.is_datagram(),
                state: socket.state_number(),
                file: entry.file,
            })
        };
        sockets.entries.iter().filter_map(row).collect()
    }

    /// Whether `close` would wait until the peer of the socket `id` has acknowledged its data.
    pub(in crate::linux::kernel) fn lingers(&self, id: SocketId) -> bool {
        let sockets = self.sockets.as_ref().filter(|sockets| sockets.entries.contains_key(&id));
        sockets.is_some_and(|sockets| sockets.interface.stack().socket(id).readiness().lingers)
    }

    /// Lets the thread of `call` create a pair of Unix sockets with `flags`, for a proxy. Returns
    /// the thread's descriptor of the near end, and the tracer's copies of both ends.
    pub(in crate::linux::kernel) fn create_pair(
        &mut self,
        call: &Syscall,
        flags: i32,
        position: Position,
    ) -> Result<(i32, Rc<File>, OwnedFd)> {
        let result = self.lend(call, 0, &[0; 8])?;
        let kind = libc::SOCK_STREAM | flags & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
        let arguments = [libc::AF_UNIX as u64, kind as u64, 0, result];
        let created = checked(match position {
            Position::BeforeCall => call.execute(libc::SYS_socketpair, &arguments)?,
            Position::AfterCall => call.execute_another(libc::SYS_socketpair, &arguments)?,
        });
        if created == Err(Errno::EMFILE) {
            with_thread(call.tracee, self.process(call.process)?.image.shared, |injector| {
                injector.call_with_spare_descriptor(libc::SYS_socketpair, &arguments)
            })?;
        } else {
            created?;
        }
        let [near, far] = [call.tracee.read_int(result)?, call.tracee.read_int(result + 4)?];
        let descriptors = &self.process(call.process)?.descriptors;
        let copies = (descriptors.get(near), descriptors.copy(far));
        call.execute_another(libc::SYS_close, &[far as u64])?;
        Ok((near, copies.0?, copies.1?))
    }

    /// The event that `socket` has one of the `wanted` poll events. The socket stays open while a
    /// thread waits for the event.
    pub(super) fn readiness_of(&mut self, socket: &Handle, wanted: PollFlags) -> Event {
        self.sockets().awaited.insert(socket.id, Rc::clone(&socket.file));
        Event::Socket(Rc::clone(&socket.file), wanted)
    }

    pub(in crate::linux::kernel) fn resume_on_socket(&mut self, file: Rc<File>) {
        self.sockets().resumed = Some(file);
    }

    /// The action that makes `call` wait for `event`, for at most `timeout`. After that, the call
    /// returns the number of bytes that it has transferred, or else fails with `timed_out`.
    pub(in crate::linux::kernel) fn wait_for_socket(
        &self,
        call: &Syscall,
        event: Event,
        timeout: Option<Time>,
        timed_out: Errno,
    ) -> Action {
        let deadline = self.clock.after(timeout);
        let result = if call.written > 0 { call.written as i64 } else { -(timed_out as i64) };
        self.wait_or(call, Wait { event, deadline, mask: 0 }, result)
    }
}
