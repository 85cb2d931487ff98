//! Unix sockets, which are real. `unix_names` keeps their names within the machine.

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::poll::PollFlags;
use nix::{Result, libc};
use zerocopy::IntoBytes;

use crate::linux::abi::Msghdr;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::File;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracee::checked;

impl Kernel {
    pub(super) fn unix_socket_call(
        &mut self,
        call: &mut Syscall,
        file: &File,
    ) -> Result<Option<Action>> {
        let [fd, second, third, fourth, fifth, sixth] = call.arguments();
        match call.number() {
            libc::SYS_bind => self.bind_unix_socket(call).map(Some),
            libc::SYS_connect => {
                let [address, length] = self.lend_real_name(call, second, third)?;
                self.try_without_blocking(call, file, &[fd, address, length], 0)
            }
            libc::SYS_sendto if fifth != 0 => {
                let [address, length] = self.lend_real_name(call, fifth, sixth)?;
                let arguments = [fd, second, third, fourth, address, length];
                self.try_without_blocking(call, file, &arguments, fourth as i32)
            }
            libc::SYS_sendmsg => {
                let header: Msghdr = call.tracee.read_value(second)?;
                if header.name == 0 {
                    return Ok(None);
                }
                let [name, length] =
                    self.lend_real_name(call, header.name, header.namelen.into())?;
                let header = Msghdr { name, namelen: length as u32, ..header };
                let copy = self.lend(call, 1, header.as_bytes())?;
                self.try_without_blocking(call, file, &[fd, copy], third as i32)
            }
            libc::SYS_accept | libc::SYS_accept4 | libc::SYS_read | libc::SYS_readv => {
                self.take_input(call, file, 0)
            }
            libc::SYS_recvfrom => self.take_input(call, file, fourth as i32),
            libc::SYS_recvmsg => self.take_input(call, file, third as i32),
            libc::SYS_getsockname | libc::SYS_getpeername => self.show_name(call),
            libc::SYS_getsockopt
                if [second, third].map(|it| it as i32) == [libc::SOL_SOCKET, libc::SO_PEERCRED] =>
            {
                self.peer_credentials(call)
            }
            libc::SYS_ioctl => match second as u32 as libc::Ioctl {
                libc::FIONREAD | libc::TIOCOUTQ => Ok(None),
                _ if self.behaviours.describes_network_devices => {
                    self.describe_devices(call).map(Some)
                }
                _ => Err(Errno::ENODEV),
            },
            _ => Ok(None),
        }
    }

    /// Runs `call` on the Unix socket `file` with `arguments`, without blocking. A blocking call is
    /// retried later if the queue of the named socket is full, which no poll shows.
    fn try_without_blocking(
        &self,
        call: &Syscall,
        file: &File,
        arguments: &[u64],
        options: i32,
    ) -> Result<Option<Action>> {
        let flags = file.flags()?;
        file.set_flags(flags | OFlag::O_NONBLOCK)?;
        let result = call.execute(call.number(), arguments);
        file.set_flags(flags)?;
        let blocks = !flags.contains(OFlag::O_NONBLOCK) && options & libc::MSG_DONTWAIT == 0;
        Ok(Some(match result? {
            result if blocks && checked(result) == Err(Errno::EAGAIN) => self.retry_later(),
            result => Action::Executed(result),
        }))
    }

    /// Handles a call that takes data or a connection from the Unix socket `file`. It waits if the
    /// call would block, and shows the sender's name. `None` leaves the call to its usual handler.
    fn take_input(&self, call: &mut Syscall, file: &File, flags: i32) -> Result<Option<Action>> {
        if !file.events(PollFlags::POLLIN).is_empty() {
            return self.show_name(call);
        }
        let blocks = flags & libc::MSG_DONTWAIT == 0 && !file.flags()?.contains(OFlag::O_NONBLOCK);
        Ok(blocks.then(|| self.wait_for_file(call, file, PollFlags::POLLIN)))
    }

    /// Handles `SO_PEERCRED`, whose `ucred` begins with the id of a process.
    fn peer_credentials(&self, call: &Syscall) -> Result<Option<Action>> {
        if !self.behaviours.translates_rare_ids {
            return Ok(None);
        }
        let [.., address, length, _] = call.arguments();
        checked(call.execute(call.number(), &[])?)?;
        if call.tracee.read_int(length)? >= 4 {
            call.tracee
                .write_int(address, self.tasks.virtual_id(call.tracee.read_int(address)?))?;
        }
        Ok(Some(Action::Executed(0)))
    }
}
