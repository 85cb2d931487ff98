//! A pair of Unix sockets that shows the readiness of a virtual socket.
//!
//! The program has the *near* end, and the tracer the *far* end. A byte from the far end makes the
//! near end readable, and bytes that it has sent itself keep it from being writable. Only a call on
//! a socket makes it less ready, and then the tracer has the near end, too.

use std::os::fd::{AsRawFd, OwnedFd, RawFd};

use nix::Result;
use nix::sys::socket::{MsgFlags, Shutdown, getsockopt, recv, send, setsockopt, shutdown, sockopt};

use crate::linux::tracer_error::TracerResult;
use crate::network::Readiness;

/// `SO_SNDBUF` of the proxy. Linux doubles it, and reports `POLLOUT` while under a quarter is used.
const SEND_BUFFER: usize = 8192;
/// The number of bytes that the near end sends to become unwritable.
const FILLING: usize = 6000;
/// The most unread bytes of the near end. Each arrival takes one, so that it is an edge for
/// `EPOLLET`.
const TOKENS_MAX: usize = 8;
/// What the tracer's calls on a proxy are for, in the message about an error.
const SHOWING: &str = "showing the readiness of a socket";

/// The tracer's side of a pair of Unix sockets that shows the readiness of a virtual socket.
pub(super) struct Proxy {
    /// The tracer's end of the pair. Closing it signals an error to the near end, because it always
    /// has an unread byte.
    far: Option<OwnedFd>,
    /// The number of unread bytes at the near end, which make it readable.
    tokens: usize,
    /// The readiness that the near end shows.
    shown: Readiness,
}

fn put(socket: RawFd, count: usize) -> Result<()> {
    send(socket, &[0; FILLING][..count], MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL)
        .map(drop)
        .of_tracer(SHOWING)
}

fn take(socket: RawFd, count: usize) -> Result<()> {
    recv(socket, &mut vec![0; count], MsgFlags::MSG_DONTWAIT).map(drop).of_tracer(SHOWING)
}

impl Proxy {
    pub fn new(near: &OwnedFd, far: OwnedFd) -> Result<Self> {
        setsockopt(near, sockopt::SndBuf, &SEND_BUFFER).of_tracer(SHOWING)?;
        put(near.as_raw_fd(), 1)?;
        let shown = Readiness { is_writable: true, ..Readiness::default() };
        Ok(Self { far: Some(far), tokens: 0, shown })
    }

    /// Whether the proxy has shown an end of input or an error, which can't be taken back.
    pub fn is_spent(&self) -> bool {
        self.shown.is_read_shut
    }

    pub fn is_hung_up(&self) -> bool {
        self.shown.is_hung_up
    }

    /// Whether a further arrival would be no edge, until the proxy is lowered.
    pub fn is_saturated(&self) -> bool {
        self.tokens == TOKENS_MAX && !self.shown.is_read_shut
    }

    /// Raises the poll events that `wanted` has and the proxy lacks.
    pub fn raise(&mut self, wanted: Readiness) -> Result<()> {
        let (Some(far), shown) = (self.far.as_ref().map(AsRawFd::as_raw_fd), &mut self.shown)
        else {
            return Ok(());
        };
        let is_edge = self.tokens == 0 || wanted.arrivals != shown.arrivals;
        if wanted.is_readable && is_edge && self.tokens < TOKENS_MAX && !shown.is_read_shut {
            put(far, 1)?;
            self.tokens += 1;
        }
        shown.arrivals = wanted.arrivals;
        if wanted.is_writable && !std::mem::replace(&mut shown.is_writable, true) {
            take(far, 1 + FILLING)?;
        }
        if wanted.has_error {
            self.far = None;
            (shown.has_error, shown.is_hung_up, shown.is_read_shut) = (true, true, true);
        } else if wanted.is_hung_up && !shown.is_hung_up {
            shutdown(far, Shutdown::Both).of_tracer(SHOWING)?;
            (shown.is_hung_up, shown.is_read_shut) = (true, true);
        } else if wanted.is_read_shut && !shown.is_read_shut {
            shutdown(far, Shutdown::Write).of_tracer(SHOWING)?;
            shown.is_read_shut = true;
        }
        Ok(())
    }

    /// Clears the poll events that the proxy shows and `wanted` lacks, through the tracer's copy
    /// `near` of the near end.
    pub fn lower(&mut self, near: &OwnedFd, wanted: Readiness) -> Result<()> {
        if !wanted.has_error && std::mem::take(&mut self.shown.has_error) {
            getsockopt(near, sockopt::SocketError).of_tracer(SHOWING)?;
        }
        if self.shown.is_hung_up {
            return Ok(());
        }
        let kept = self.tokens.min(wanted.is_readable.into());
        if self.tokens > kept {
            take(near.as_raw_fd(), self.tokens - kept)?;
            self.tokens = kept;
        }
        if !wanted.is_writable && std::mem::take(&mut self.shown.is_writable) {
            // The byte that stays must not hold the memory of the filling.
            put(near.as_raw_fd(), FILLING)?;
            put(near.as_raw_fd(), 1)?;
        }
        Ok(())
    }
}
