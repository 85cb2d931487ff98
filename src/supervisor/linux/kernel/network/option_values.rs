//! Sets and reads the options that `option_table` does not share with earlier rules.

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;

use super::option_table::Support;
use crate::linux::abi::Timespec;
use crate::linux::kernel::thread::Syscall;
use crate::network::{IpHeader, Options, SYN_RETRIES, Socket, SocketId};
use crate::time::{FOREVER, MICROSECOND, Time};

/// The most bytes that a program can ask for as a buffer: `rmem_max` and `wmem_max`.
pub(super) const BUFFER_REQUEST_MAX: usize = 4 << 20;
const SEND_BUFFER_MIN: usize = 4608;
const RECEIVE_BUFFER_MIN: usize = 2304;
/// What `TCP_MAXSEG` reports before a connection.
const DEFAULT_SEGMENT_SIZE: usize = 536;
/// The name that `TCP_CONGESTION` reports, in its whole field.
const CONGESTION_CONTROL: [u8; 16] = *b"cubic\0\0\0\0\0\0\0\0\0\0\0";
/// The bits of a traffic class that belong to ECN, and that TCP keeps to itself.
const ECN_BITS: i32 = 3;

/// Up to `most` of the bytes that a `setsockopt` gives.
fn given_bytes(call: &Syscall, most: usize) -> Result<Vec<u8>> {
    let [_, _, _, address, length, _] = call.arguments();
    call.tracee.read(address, most.min(length as u32 as usize))
}

/// The `int` that a `setsockopt` gives. An option of IPv4 may be shorter.
fn given_int(call: &Syscall) -> Result<i32> {
    match given_bytes(call, size_of::<i32>())?[..] {
        [a, b, c, d] => Ok(i32::from_le_bytes([a, b, c, d])),
        ref short if call.arguments()[1] as i32 == SOL_IP => {
            Ok(short.first().copied().unwrap_or(0).into())
        }
        _ => Err(Errno::EINVAL),
    }
}

/// The timeout that a `setsockopt` gives. Zero means none, and a negative one ends at once.
fn given_timeout(call: &Syscall) -> Result<Option<Time>> {
    let [_, _, _, address, length, _] = call.arguments();
    if (length as u32 as usize) < size_of::<Timespec>() {
        return Err(Errno::EINVAL);
    }
    let given: Timespec = call.tracee.read_value(address)?;
    if !(0..1_000_000).contains(&given.fraction) {
        return Err(Errno::EDOM);
    } else if given.seconds < 0 {
        return Ok(Some(Time::ZERO));
    }
    let time = given.time(MICROSECOND)?;
    Ok(Some(time).filter(|time| *time > Time::ZERO && *time < FOREVER))
}

/// The size of a buffer for which a `setsockopt` asks. Linux doubles it, to allow for its overhead.
fn given_buffer(call: &Syscall, least: usize) -> Result<usize> {
    let wanted = given_int(call)?.cast_unsigned() as usize;
    Ok(least.max(2 * wanted.min(BUFFER_REQUEST_MAX)))
}

/// Whether the text that a `setsockopt` gives is `name`.
fn is_given_name(call: &Syscall, name: &[u8]) -> Result<bool> {
    let bytes = given_bytes(call, name.len() + 1)?;
    Ok(bytes.strip_suffix(&[0]).unwrap_or(&bytes) == name)
}

/// Accepts an option only if the call leaves it at its default.
fn require_default(is_default: bool) -> Result<()> {
    if is_default { Ok(()) } else { Err(Errno::ENOPROTOOPT) }
}

/// Sets an option with [`Support::Own`].
fn set_own(
    options: &mut Options,
    socket: &Socket,
    option: (i32, i32),
    call: &Syscall,
) -> Result<()> {
    let class_bits = if socket.is_datagram() { 0xff } else { 0xff & !ECN_BITS };
    match option {
        (SOL_SOCKET, SO_RCVTIMEO) => options.receive_timeout = given_timeout(call)?,
        (SOL_SOCKET, SO_SNDTIMEO) => options.send_timeout = given_timeout(call)?,
        (SOL_SOCKET, SO_RCVBUF) => options.receive_buffer = given_buffer(call, RECEIVE_BUFFER_MIN)?,
        (SOL_SOCKET, SO_SNDBUF) => {
            options.send_buffer = given_buffer(call, SEND_BUFFER_MIN)?;
            options.tunes_send_buffer = false;
        }
        (SOL_SOCKET, SO_BROADCAST) => options.may_broadcast = given_int(call)? != 0,
        (SOL_SOCKET, SO_BINDTODEVICE) => require_default(is_given_name(call, b"")?)?,
        (SOL_SOCKET, SO_RCVLOWAT) => {
            let bytes = given_int(call)?;
            options.others.insert(option, if bytes < 0 { i32::MAX } else { bytes.max(1) });
        }
        (SOL_TCP, TCP_SYNCNT) => match given_int(call)? {
            retries @ 1..=127 => options.syn_retries = Some(retries.cast_unsigned()),
            _ => return Err(Errno::EINVAL),
        },
        (SOL_TCP, TCP_CORK) => options.is_corked = given_int(call)? != 0,
        (SOL_TCP, TCP_MAXSEG) => require_default(given_int(call)? == 0)?,
        (SOL_TCP, TCP_CONGESTION) => require_default(is_given_name(call, b"cubic")?)?,
        (SOL_IP, IP_OPTIONS) => require_default(given_bytes(call, 1)?.is_empty())?,
        (SOL_IP, IP_MULTICAST_IF) => {
            let device = given_bytes(call, size_of::<ip_mreqn>())?;
            require_default(device.iter().all(|byte| *byte == 0))?;
        }
        (SOL_IP, IP_TOS) => drop(options.others.insert(option, given_int(call)? & class_bits)),
        (SOL_IP, IP_TTL) => match given_int(call)? {
            -1 => drop(options.others.remove(&option)),
            hops @ 1..=255 => drop(options.others.insert(option, hops)),
            _ => return Err(Errno::EINVAL),
        },
        (SOL_IPV6, IPV6_TCLASS) => match given_int(call)? {
            class @ -1..=255 => drop(options.others.insert(option, class.max(0) & class_bits)),
            _ => return Err(Errno::EINVAL),
        },
        (SOL_IPV6, IPV6_V6ONLY) if socket.local().is_some() => return Err(Errno::EINVAL),
        (SOL_IPV6, IPV6_V6ONLY) => options.is_v6_only = given_int(call)? != 0,
        _ => return Err(Errno::ENOPROTOOPT),
    }
    Ok(())
}

/// Makes the change that `call` asks for in `options`, which are a copy of those of `socket`.
pub(super) fn set(
    options: &mut Options,
    socket: &Socket,
    support: Support,
    call: &Syscall,
) -> Result<()> {
    let option = (call.arguments()[1] as i32, call.arguments()[2] as i32);
    match support {
        Support::Own => set_own(options, socket, option, call)?,
        Support::Flag { .. } => drop(options.others.insert(option, (given_int(call)? != 0).into())),
        Support::Number { range, .. } => match given_int(call)? {
            value if !range.contains(&value) => return Err(Errno::EINVAL),
            -1 => drop(options.others.remove(&option)),
            value => drop(options.others.insert(option, value)),
        },
        Support::Fixed(default) => require_default(given_int(call)? == default)?,
        Support::Shared | Support::ReadOnly => return Err(Errno::ENOPROTOOPT),
    }
    Ok(())
}

/// The value of `option` of `socket`, which has this `id`; `None` if earlier rules read it alike.
pub(super) fn get(
    socket: &Socket,
    id: SocketId,
    support: Support,
    option: (i32, i32),
) -> Option<Vec<u8>> {
    let options = &socket.options;
    let stored = |default: i32| options.others.get(&option).copied().unwrap_or(default);
    let value = match (support, option) {
        (Support::Flag { default }, _) => stored(default.into()),
        (Support::Number { default, .. }, _) => stored(default),
        (Support::Fixed(value), _) => value,
        (_, (SOL_SOCKET, SO_SNDBUF)) => socket.send_buffer() as i32,
        (_, (SOL_SOCKET, SO_BROADCAST)) => options.may_broadcast.into(),
        (_, (SOL_SOCKET, SO_RCVLOWAT | SO_SNDLOWAT)) => stored(1),
        (_, (SOL_SOCKET, SO_BINDTODEVICE)) => return Some(Vec::new()),
        (_, (SOL_SOCKET, SO_COOKIE)) => return Some(id.0.to_le_bytes().into()),
        // An Internet socket's peer has no process, no user and no group.
        (_, (SOL_SOCKET, SO_PEERCRED)) => return Some([0, -1, -1].map(i32::to_le_bytes).concat()),
        (_, (SOL_TCP, TCP_SYNCNT)) => options.syn_retries.unwrap_or(SYN_RETRIES).cast_signed(),
        (_, (SOL_TCP, TCP_CORK)) => options.is_corked.into(),
        (_, (SOL_TCP, TCP_MAXSEG)) => socket.segment_size().unwrap_or(DEFAULT_SEGMENT_SIZE) as i32,
        (_, (SOL_TCP, TCP_CONGESTION)) => return Some(CONGESTION_CONTROL.into()),
        (_, (SOL_IP, IP_TTL)) => stored(IpHeader::default().hop_limit.into()),
        _ => return None,
    };
    Some(value.to_le_bytes().into())
}
