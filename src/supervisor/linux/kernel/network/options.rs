//! `getsockopt`, `setsockopt` and `ioctl` on Internet sockets.
//!
//! This file has the options that all rules share. With `has_linux_socket_options`,
//! `option_table` decides which options exist, and `option_values` has the further ones.

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use zerocopy::{FromZeros, IntoBytes};

use super::option_table::{Support, Transport, support_of};
use super::table::Handle;
use super::{control, option_values};
use crate::linux::abi::{Linger, TcpInfo, Timespec};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::network::{Family, IpHeader, Options, SEGMENT_SIZE, Socket, SocketId};
use crate::time::{FOREVER, MICROSECOND, MILLISECOND, SECOND, Time};

/// The least size of a socket's buffer without `has_linux_socket_options`. The size that is asked
/// for is doubled, and kept between this minimum and the maximum.
const BUFFER_MIN: usize = 4608;
const BUFFER_MAX: usize = 425_984;

fn ints(values: &[i32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_le_bytes()).collect()
}

/// A timeout as a `timeval`, which is zero if there is no timeout.
fn time_value(timeout: Option<Time>) -> Vec<u8> {
    Timespec::of(timeout.unwrap_or_default(), MICROSECOND).as_bytes().to_vec()
}

/// The bytes that `getsockopt` returns for the settable option `name` at `level`.
fn value_of(options: &Options, level: i32, name: i32) -> Vec<u8> {
    let seconds = |time: Time| (time / SECOND) as i32;
    ints(&[match (level, name) {
        (SOL_SOCKET, SO_RCVTIMEO) => return time_value(options.receive_timeout),
        (SOL_SOCKET, SO_SNDTIMEO) => return time_value(options.send_timeout),
        (SOL_SOCKET, SO_LINGER) => {
            let (onoff, linger) =
                (options.linger.is_some().into(), options.linger.map_or(0, seconds));
            return Linger { onoff, linger }.as_bytes().to_vec();
        }
        (SOL_SOCKET, SO_REUSEADDR) => options.reuses_address.into(),
        (SOL_SOCKET, SO_REUSEPORT) => options.reuses_port.into(),
        (SOL_SOCKET, SO_KEEPALIVE) => options.keeps_alive.into(),
        (SOL_SOCKET, SO_SNDBUF) => options.send_buffer as i32,
        (SOL_SOCKET, SO_RCVBUF) => options.receive_buffer as i32,
        (SOL_TCP, TCP_KEEPIDLE) => seconds(options.keep_alive_idle),
        (SOL_TCP, TCP_KEEPINTVL) => seconds(options.keep_alive_interval),
        (SOL_TCP, TCP_KEEPCNT) => options.keep_alive_probes as i32,
        (SOL_TCP, TCP_USER_TIMEOUT) => {
            (options.user_timeout.unwrap_or_default() / MILLISECOND) as i32
        }
        (SOL_TCP, TCP_MAXSEG) => SEGMENT_SIZE as i32,
        (SOL_IPV6, IPV6_V6ONLY) => options.is_v6_only.into(),
        other @ ((SOL_IP, IP_TTL) | (SOL_IPV6, IPV6_UNICAST_HOPS)) => {
            options.others.get(&other).copied().unwrap_or(IpHeader::default().hop_limit.into())
        }
        other => options.others.get(&other).copied().unwrap_or(0),
    }])
}

/// The value of `TCP_INFO` for a socket in `state`, whose connection has this `round_trip` time.
fn tcp_info(state: u8, round_trip: Time) -> Vec<u8> {
    let (size, rtt) = (SEGMENT_SIZE as u32, (round_trip / MICROSECOND) as u32);
    let (rto, pmtu, snd_cwnd) = (200_000 + rtt, 1_500, 10);
    let info = TcpInfo {
        state,
        rto,
        snd_mss: size,
        rcv_mss: size,
        pmtu,
        rtt,
        snd_cwnd,
        ..TcpInfo::new_zeroed()
    };
    info.as_bytes().to_vec()
}

/// Whether a socket of `family` has options at `level`, besides those of all sockets.
fn has_level(family: Family, level: i32) -> bool {
    match family {
        Family::Ipv4 => matches!(level, SOL_TCP | SOL_IP),
        Family::Ipv6 => matches!(level, SOL_TCP | SOL_IP | SOL_IPV6),
        Family::Netlink { .. } => level == SOL_NETLINK,
    }
}

/// Sets `option` of a UDP socket, if it affects datagrams. Returns whether it does.
fn set_for_datagrams(options: &mut Options, option: (i32, i32), value: i32) -> Result<bool> {
    match (option, value) {
        ((SOL_UDP, UDP_SEGMENT), 0..=0xffff) => options.segment_size = value as u16,
        ((SOL_UDP, UDP_GRO), _) => options.takes_coalesced = value != 0,
        ((SOL_IP, IP_TTL) | (SOL_IPV6, IPV6_TCLASS | IPV6_UNICAST_HOPS), -1) => {
            options.others.remove(&option);
        }
        ((SOL_IP, IP_TOS), _)
        | ((SOL_IP, IP_TTL), 1..=255)
        | ((SOL_IPV6, IPV6_TCLASS | IPV6_UNICAST_HOPS), 0..=255)
        | ((SOL_IP, IP_MTU_DISCOVER) | (SOL_IPV6, IPV6_MTU_DISCOVER), 0..=IP_PMTUDISC_OMIT) => {
            options.others.insert(option, value & 0xff);
        }
        ((SOL_UDP, UDP_SEGMENT) | (SOL_IP, IP_TTL | IP_MTU_DISCOVER), _)
        | ((SOL_IPV6, IPV6_TCLASS | IPV6_UNICAST_HOPS | IPV6_MTU_DISCOVER), _) => {
            return Err(Errno::EINVAL);
        }
        _ => return Ok(false),
    }
    Ok(true)
}

fn set(
    options: &mut Options,
    family: Family,
    has_send_options: bool,
    call: &Syscall,
) -> Result<()> {
    let [_, level, name, address, length, _] = call.arguments();
    let (option, length) = ((level as i32, name as i32), length as u32 as usize);
    let value = match length {
        4.. => call.tracee.read_int(address)?,
        1.. if option.0 == SOL_IP => call.tracee.read(address, 1)?[0].into(),
        _ => return Err(Errno::EINVAL),
    };
    let is_known_level = option.0 == SOL_UDP || has_level(family, option.0);
    if has_send_options && is_known_level && set_for_datagrams(options, option, value)? {
        return Ok(());
    }
    let timeout = || match length {
        16.. => {
            let time = call.tracee.read_time(address, MICROSECOND)?;
            Ok(time.filter(|time| *time > Time::ZERO && *time < FOREVER))
        }
        _ => Err(Errno::EINVAL),
    };
    let buffer = (2 * value as u32 as usize).clamp(BUFFER_MIN, BUFFER_MAX);
    let seconds = |value: i32| SECOND.times(value.cast_unsigned().into());
    match (option, value) {
        ((SOL_SOCKET, SO_RCVTIMEO), _) => options.receive_timeout = timeout()?,
        ((SOL_SOCKET, SO_SNDTIMEO), _) => options.send_timeout = timeout()?,
        ((SOL_SOCKET, SO_LINGER), _) if length >= size_of::<Linger>() => {
            let Linger { onoff, linger } = call.tracee.read_value(address)?;
            options.linger = (onoff != 0).then(|| seconds(linger));
        }
        ((SOL_SOCKET, SO_REUSEADDR), _) => options.reuses_address = value != 0,
        ((SOL_SOCKET, SO_REUSEPORT), _) => options.reuses_port = value != 0,
        ((SOL_SOCKET, SO_KEEPALIVE), _) => options.keeps_alive = value != 0,
        ((SOL_SOCKET, SO_SNDBUF), _) => options.send_buffer = buffer,
        ((SOL_SOCKET, SO_RCVBUF), _) => options.receive_buffer = buffer,
        ((SOL_TCP, TCP_KEEPIDLE), 1..=32767) => options.keep_alive_idle = seconds(value),
        ((SOL_TCP, TCP_KEEPINTVL), 1..=32767) => options.keep_alive_interval = seconds(value),
        ((SOL_TCP, TCP_KEEPCNT), 1..=127) => options.keep_alive_probes = value.cast_unsigned(),
        ((SOL_TCP, TCP_USER_TIMEOUT), 0..) => {
            options.user_timeout = (value > 0).then_some(MILLISECOND.times(value.into()));
        }
        ((SOL_SOCKET, SO_LINGER), _)
        | ((SOL_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL | TCP_KEEPCNT | TCP_USER_TIMEOUT), _) => {
            return Err(Errno::EINVAL);
        }
        // A program would wait for notifications that never come.
        ((SOL_SOCKET, SO_ZEROCOPY) | (SOL_TCP, TCP_ULP), _) => return Err(Errno::ENOPROTOOPT),
        ((level, _), _) if level != SOL_SOCKET && !has_level(family, level) => {
            return Err(Errno::ENOPROTOOPT);
        }
        ((SOL_IPV6, IPV6_V6ONLY), _) => options.is_v6_only = value != 0,
        _ => drop(options.others.insert(option, value)),
    }
    Ok(())
}

/// Sets an option of `socket` as Linux does, and returns the socket's new options.
fn set_checked(socket: &Socket, call: &Syscall) -> Result<Options> {
    let [_, level, name, ..] = call.arguments().map(|argument| argument as i32);
    let support = support_of(socket.family, Transport::of(socket), (level, name));
    let mut options = socket.options.clone();
    match support.ok_or(Errno::ENOPROTOOPT)? {
        Support::Shared => set(&mut options, socket.family, socket.is_datagram(), call)?,
        support => option_values::set(&mut options, socket, support, call)?,
    }
    Ok(options)
}

/// The value of an option of the socket `id` as Linux has it; `None` if all rules share it.
fn checked_value(socket: &Socket, id: SocketId, option: (i32, i32)) -> Result<Option<Vec<u8>>> {
    let protocol = Transport::of(socket);
    let is_foreign = socket.family == Family::Ipv4
        && ![SOL_SOCKET, SOL_IP, protocol.level()].contains(&option.0);
    let unknown = if is_foreign { Errno::EOPNOTSUPP } else { Errno::ENOPROTOOPT };
    let support = support_of(socket.family, protocol, option).ok_or(unknown)?;
    Ok(option_values::get(socket, id, support, option))
}

/// Returns `value` as the result of a `getsockopt`.
fn write_value(call: &Syscall, mut value: Vec<u8>) -> Result<Action> {
    let [_, _, _, address, length, _] = call.arguments();
    value.truncate(call.tracee.read_int(length)?.try_into().map_err(|_| Errno::EINVAL)?);
    call.tracee.write(address, &value)?;
    call.tracee.write_int(length, value.len() as i32).map(|()| Action::Return(0))
}

impl Kernel {
    /// The most bytes that a program can ask for as a buffer: `rmem_max` and `wmem_max`.
    pub(in crate::linux::kernel) fn buffer_request_max(&self) -> usize {
        if self.behaviours.has_linux_socket_options {
            option_values::BUFFER_REQUEST_MAX
        } else {
            BUFFER_MAX / 2
        }
    }

    pub(in crate::linux::kernel) fn set_option(
        &mut self,
        call: &mut Syscall,
        socket: &Handle,
    ) -> Result<Action> {
        let [_, level, name, ..] = call.arguments().map(|argument| argument as i32);
        if self.behaviours.has_linux_socket_options {
            let mut stack = self.stack();
            let was_corked = stack.socket(socket.id).options.is_corked;
            let options = set_checked(stack.socket(socket.id), call)?;
            stack.set_options(socket.id, &options);
            let has_no_delay = (level, name) == (SOL_TCP, TCP_NODELAY)
                && options.others.get(&(level, name)) == Some(&1);
            if was_corked && (has_no_delay || !options.is_corked) {
                stack.push(socket.id);
            }
            return Ok(Action::Return(0));
        } else if self.behaviours.receives_control_messages
            && control::UNSUPPORTED.contains(&(level, name))
        {
            return Err(Errno::ENOPROTOOPT);
        }
        let family = self.family_of(socket);
        let has_send_options = self.has_send_options(socket);
        let mut stack = self.stack();
        let mut options = stack.socket(socket.id).options.clone();
        set(&mut options, family, has_send_options, call)?;
        stack.set_options(socket.id, &options);
        Ok(Action::Return(0))
    }

    pub(in crate::linux::kernel) fn get_option(
        &mut self,
        call: &mut Syscall,
        handle: &Handle,
    ) -> Result<Action> {
        let [_, level, name, ..] = call.arguments();
        let has_info = self.behaviours.has_tcp_info;
        let has_send_options = self.has_send_options(handle);
        let mut stack = self.stack();
        let socket = stack.socket(handle.id);
        if socket.options.follows_linux
            && let Some(value) = checked_value(socket, handle.id, (level as i32, name as i32))?
        {
            return write_value(call, value);
        }
        let has_path = (has_send_options || socket.options.follows_linux)
            && has_level(socket.family, level as i32);
        let by_protocol = |udp, tcp| ints(&[if socket.is_datagram() { udp } else { tcp }]);
        let value = match (level as i32, name as i32) {
            (SOL_SOCKET, SO_TYPE) => by_protocol(SOCK_DGRAM, SOCK_STREAM),
            (SOL_SOCKET, SO_PROTOCOL) => by_protocol(IPPROTO_UDP, IPPROTO_TCP),
            (SOL_SOCKET, SO_DOMAIN) => ints(&[match socket.family {
                Family::Ipv4 => AF_INET,
                Family::Ipv6 => AF_INET6,
                Family::Netlink { .. } => AF_NETLINK,
            }]),
            (SOL_SOCKET, SO_ACCEPTCONN) => ints(&[socket.is_listening().into()]),
            (SOL_SOCKET, SO_ERROR) => {
                ints(&[stack.take_error(handle.id).map_or(0, |error| Errno::from(error) as i32)])
            }
            (SOL_UDP, UDP_SEGMENT) if has_send_options => {
                ints(&[socket.options.segment_size.into()])
            }
            (SOL_UDP, UDP_GRO) if has_send_options => {
                ints(&[socket.options.takes_coalesced.into()])
            }
            (SOL_UDP, _) if has_send_options => return Err(Errno::ENOPROTOOPT),
            (SOL_IP, IP_MTU) | (SOL_IPV6, IPV6_MTU) if has_path => {
                ints(&[stack.mtu(socket.peer().ok_or(Errno::ENOTCONN)?.ip()) as i32])
            }
            option @ ((SOL_IP, IP_MTU_DISCOVER) | (SOL_IPV6, IPV6_MTU_DISCOVER)) if has_path => {
                ints(&[socket.options.others.get(&option).copied().unwrap_or(IP_PMTUDISC_WANT)])
            }
            (SOL_IP, IP_OPTIONS) => Vec::new(),
            (SOL_TCP, TCP_INFO) if has_info => tcp_info(socket.state_number(), socket.round_trip()),
            (SOL_TCP, TCP_INFO) => return Err(Errno::ENOPROTOOPT),
            (level, name) if level == SOL_SOCKET || has_level(socket.family, level) => {
                value_of(&socket.options, level, name)
            }
            _ => return Err(Errno::EOPNOTSUPP),
        };
        write_value(call, value)
    }

    /// Handles `ioctl` on an Internet socket, which asks about the socket's queues or about network
    /// devices. Without `describes_network_devices`, no device is listed.
    pub(in crate::linux::kernel) fn control_socket(
        &mut self,
        call: &mut Syscall,
        handle: &Handle,
    ) -> Result<Action> {
        let [_, request, address, ..] = call.arguments();
        let value = match request as u32 as Ioctl {
            FIONREAD => self.stack().socket(handle.id).unread(),
            TIOCOUTQ => self.stack().socket(handle.id).unacknowledged(),
            _ if self.behaviours.describes_network_devices => return self.describe_devices(call),
            request if request == SIOCGIFCONF as Ioctl => 0,
            _ => return Err(Errno::ENODEV),
        };
        call.tracee.write_int(address, value as i32).map(|()| Action::Return(0))
    }
}
