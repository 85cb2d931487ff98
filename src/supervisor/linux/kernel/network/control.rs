//! The control messages with which datagrams are sent and received.

use std::mem::offset_of;
use std::net::IpAddr;

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use zerocopy::{FromBytes, IntoBytes};

use super::addresses::as_ipv6;
use super::devices::index_of;
use crate::linux::abi::{Cmsghdr, Msghdr};
use crate::linux::tracee::Tracee;
use crate::network::{IpHeader, Options, Received};

/// The most bytes of control messages in one send: Linux's `optmem_max`.
const CONTROL_MAX: u64 = 128 << 10;

/// The options that ask for control messages which the supervisor does not have.
pub(super) const UNSUPPORTED: [(i32, i32); 6] = [
    (SOL_SOCKET, SO_TIMESTAMP),
    (SOL_SOCKET, SO_TIMESTAMPNS),
    (SOL_SOCKET, SO_TIMESTAMPING),
    (SOL_IP, IP_RECVORIGDSTADDR),
    (SOL_IPV6, IPV6_RECVORIGDSTADDR),
    (SOL_IPV6, IPV6_RECVPATHMTU),
];

/// A control message.
pub(super) struct Message {
    pub level: i32,
    pub kind: i32,
    pub data: Vec<u8>,
}

/// Reads the control messages of the `msghdr` at `header`.
pub(super) fn read(tracee: Tracee, header: u64) -> Result<Vec<Message>> {
    let Msghdr { control, controllen, .. } = tracee.read_value(header)?;
    let bytes = match controllen {
        0 => return Ok(Vec::new()),
        CONTROL_MAX.. => return Err(Errno::ENOBUFS),
        length => tracee.read(control, length as usize)?,
    };
    let (mut rest, mut messages) = (&bytes[..], Vec::new());
    while let Ok((Cmsghdr { len, level, kind }, _)) = Cmsghdr::read_from_prefix(rest) {
        let data = rest.get(size_of::<Cmsghdr>()..len as usize).ok_or(Errno::EINVAL)?;
        messages.push(Message { level, kind, data: data.to_vec() });
        rest = rest.get(len.next_multiple_of(8) as usize..).unwrap_or_default();
    }
    Ok(messages)
}

/// The control messages that a socket's `options` ask for, if it has `received` a datagram.
pub(super) fn messages(options: &Options, received: &Received) -> Vec<Message> {
    let Some(to) = received.ends.map(|[_, to]| to.ip()) else { return Vec::new() };
    let int = |value: i32| value.to_le_bytes().to_vec();
    let IpHeader { traffic_class, hop_limit } = received.header;
    let (device, hops) = (index_of(to).to_le_bytes(), int(hop_limit.into()));
    let of_ipv6 = [&as_ipv6(to).octets()[..], &device].concat();
    let mut all = vec![(SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, of_ipv6)];
    match to {
        IpAddr::V4(to) => all.extend([
            (SOL_IP, IP_PKTINFO, IP_PKTINFO, [device, to.octets(), to.octets()].concat()),
            (SOL_IP, IP_RECVTTL, IP_TTL, hops),
            (SOL_IP, IP_RECVTOS, IP_TOS, vec![traffic_class]),
        ]),
        IpAddr::V6(_) => all.extend([
            (SOL_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, hops),
            (SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, int(traffic_class.into())),
        ]),
    }
    all.retain(|(level, option, ..)| {
        options.others.get(&(*level, *option)).is_some_and(|on| *on != 0)
    });
    if let Some(size) = received.segment_size.filter(|_| options.takes_coalesced) {
        all.insert(0, (SOL_UDP, UDP_GRO, UDP_GRO, int(size.into())));
    }
    all.into_iter().map(|(level, _, kind, data)| Message { level, kind, data }).collect()
}

/// Writes as much of `messages` as fits into the buffer of the `msghdr` at `header`. Returns
/// `MSG_CTRUNC` if that is not all, and otherwise 0.
pub(super) fn write(tracee: Tracee, header: u64, messages: &[Message]) -> Result<i32> {
    let (mut bytes, mut flags) = (Vec::new(), 0);
    if !messages.is_empty() {
        let Msghdr { control, controllen, .. } = tracee.read_value(header)?;
        for &Message { level, kind, ref data } in messages {
            let room = (controllen as usize).saturating_sub(bytes.len());
            let (start, length) = (bytes.len(), size_of::<Cmsghdr>() + data.len());
            flags |= if room < length { MSG_CTRUNC } else { 0 };
            if room >= size_of::<Cmsghdr>() {
                bytes.extend(Cmsghdr { len: length.min(room) as u64, level, kind }.as_bytes());
                bytes.extend(data);
                bytes.resize(start + length.next_multiple_of(8).min(room), 0);
            }
        }
        tracee.write(control, &bytes)?;
    }
    tracee.write_value(header + offset_of!(Msghdr, controllen) as u64, &bytes.len()).map(|()| flags)
}
