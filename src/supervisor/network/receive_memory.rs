//! How much of a socket's receive buffer a datagram takes.

use super::options::Options;

/// The bytes of the receive buffer that a datagram of `length` bytes takes.
///
/// Linux counts the memory that it has allocated: a power of two for the payload with its headers,
/// unless that is very small or large, and the `sk_buff`.
pub(super) fn memory_of(length: usize, options: &Options) -> usize {
    if !options.follows_linux {
        return length + 512;
    }
    match length + 384 {
        ..=576 => 832,
        size @ ..=16_384 => size.next_power_of_two() + 256,
        _ => length + 832,
    }
}

/// Whether a receive buffer of which so many bytes are `used` takes a datagram of `length` bytes.
pub(super) fn fits(length: usize, used: usize, options: &Options) -> bool {
    if options.follows_linux {
        used == 0 || used + memory_of(length, options) <= options.receive_buffer
    } else {
        used < options.receive_buffer
    }
}
