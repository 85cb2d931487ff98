//! The buffers of a call that reads or writes.

use nix::{Result, libc};

use super::thread::Syscall;
use crate::linux::abi::{Iovec, Msghdr};

/// The most bytes that are copied from or to a program at once.
pub(super) const CHUNK: usize = 1 << 16;
/// The most bytes that Linux transfers in one call.
const TRANSFER_MAX: u64 = 0x7fff_f000;

/// The addresses and lengths of a call's buffers, in chunks, without what it has written already.
pub(super) fn chunks(call: &Syscall) -> Result<impl Iterator<Item = (u64, usize)> + use<>> {
    let [_, address, count, ..] = call.arguments();
    let buffers = match call.number() {
        libc::SYS_readv | libc::SYS_writev | libc::SYS_preadv => {
            call.tracee.read_iovecs(address, count)?
        }
        libc::SYS_sendmsg => {
            let header: Msghdr = call.tracee.read_value(address)?;
            call.tracee.read_iovecs(header.iov, header.iovlen)?
        }
        _ => vec![Iovec { base: address, len: count }],
    };
    let mut to_skip = call.written as u64;
    Ok(buffers.into_iter().flat_map(move |Iovec { base: address, len }| {
        let length = len.min(TRANSFER_MAX);
        let skipped = to_skip.min(length);
        to_skip -= skipped;
        let chunk =
            move |offset| (address.wrapping_add(offset), CHUNK.min((length - offset) as usize));
        (skipped..length).step_by(CHUNK).map(chunk)
    }))
}
