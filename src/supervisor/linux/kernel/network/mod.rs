//! The system calls on sockets, for a program that has an [`Interface`](crate::network::Interface).
//!
//! The interface has the state and the data of an Internet socket. The program's descriptor is a
//! Unix socket that only shows its readiness, so `epoll`, `dup` and `fork` are left to Linux.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod addresses;
mod batches;
mod connections;
mod control;
mod data;
mod devices;
mod option_table;
mod option_values;
mod options;
mod proxy;
mod send_options;
mod table;
mod unix;
mod unix_names;

use nix::Result;
use nix::libc::{S_IFMT, S_IFSOCK};

use super::Kernel;
use super::thread::{Action, Syscall};
pub(super) use devices::Device;
pub(super) use table::{Handle, SocketRow, Sockets};

/// The handler of a call whose first argument is an Internet socket.
pub(super) type SocketHandler = fn(&mut Kernel, &mut Syscall, &Handle) -> Result<Action>;

/// The socket operation for which the simulated network handles a system call.
#[derive(Clone, Copy)]
pub(super) enum NetworkCall {
    /// The call creates a socket.
    Create,
    /// The call's first argument may be a socket. This handler gets the call if it is an Internet
    /// socket.
    OnSocket(SocketHandler),
}

impl Kernel {
    /// Handles `call`, which is of this `kind`, if it creates a socket or is on one. `None` leaves
    /// the call to its usual handler.
    pub(super) fn network_call(
        &mut self,
        call: &mut Syscall,
        kind: Option<NetworkCall>,
    ) -> Result<Option<Action>> {
        if self.sockets.is_none() {
            return Ok(None);
        }
        self.update_sockets()?;
        let handler = match kind {
            None => return Ok(None),
            Some(NetworkCall::Create) => return self.create_socket(call).map(Some),
            Some(NetworkCall::OnSocket(handler)) => handler,
        };
        let file = self.sockets().resumed.take().or_else(|| self.file(call).ok());
        let Some(file) = file.filter(|file| file.status.st_mode & S_IFMT == S_IFSOCK) else {
            return Ok(None);
        };
        let Some(handle) = self.sockets().handle(&file) else {
            return self.unix_socket_call(call, &file);
        };
        let action = handler(self, call, &handle);
        self.sockets().show(&handle)?;
        action.map(Some)
    }
}
