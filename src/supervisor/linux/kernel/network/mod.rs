//! The system calls on sockets, for a program that has an [`Interface`](crate::network::Interface).
//!
//! The interface has the state and the data of an Internet socket. The program's descriptor is a
//! Unix socket that only shows its readiness, so `epoll`, `dup` and `fork` are left to Linux.
#![allow(non_upper_case_globals, reason = "libc names system calls so")]

mod addresses;
mod connections;
mod data;
mod options;
mod proxy;
mod table;
mod unix;

use std::collections::BTreeMap;

use nix::Result;
use nix::libc::*;
use seccompiler::{SeccompCmpOp, SeccompRule};

use super::Kernel;
use super::thread::{Action, Call};
use crate::linux::loader::rule;
use table::Handle;
pub(super) use table::Sockets;

type Handler = fn(&mut Kernel, &mut Call, &Handle) -> Result<Action>;

/// The requests of `ioctl` about network devices have this byte above their lowest.
const DEVICE_REQUESTS: i32 = 0x8900;

/// The handler of a call whose first argument is an Internet socket.
fn handler(number: i64) -> Option<Handler> {
    Some(match number {
        SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg => Kernel::receive_from_socket,
        SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg => Kernel::send_to_socket,
        SYS_bind => Kernel::bind,
        SYS_listen => Kernel::listen,
        SYS_accept | SYS_accept4 => Kernel::accept,
        SYS_connect => Kernel::connect,
        SYS_shutdown => Kernel::shut_down,
        SYS_close => Kernel::linger,
        SYS_getsockname | SYS_getpeername => Kernel::socket_name,
        SYS_getsockopt => Kernel::get_option,
        SYS_setsockopt => Kernel::set_option,
        SYS_ioctl => Kernel::control_socket,
        _ => return None,
    })
}

/// The calls that stop a thread because of its sockets. Where a call has rules, one must match.
pub(super) fn trapped() -> BTreeMap<i64, Vec<SeccompRule>> {
    let numbers = (0..512).filter(|number| handler(*number).is_some());
    let mut all = BTreeMap::from_iter(numbers.map(|number| (number, Vec::new())));
    let requests = vec![
        rule(1, SeccompCmpOp::Eq, FIONREAD as i32),
        rule(1, SeccompCmpOp::Eq, TIOCOUTQ as i32),
        rule(1, SeccompCmpOp::MaskedEq(!0xff), DEVICE_REQUESTS),
    ];
    all.insert(SYS_ioctl, requests);
    all
}

impl Kernel {
    /// Handles a call on a socket. `None` leaves it to its usual handler, or to Linux.
    pub(super) fn network_call(&mut self, call: &mut Call) -> Result<Option<Action>> {
        if self.sockets.is_none() {
            return Ok(None);
        }
        self.update_sockets()?;
        if call.number() == SYS_socket {
            return self.create_socket(call).map(Some);
        }
        let Some(handler) = handler(call.number()) else { return Ok(None) };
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
