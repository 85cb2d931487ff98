//! The control messages that come with a datagram, if the socket's options ask for them.

use std::mem::offset_of;
use std::net::IpAddr;

use nix::Result;
use nix::libc::*;
use zerocopy::IntoBytes;

use super::addresses::as_ipv6;
use super::devices::index_of;
use crate::linux::abi::{Cmsghdr, Msghdr};
use crate::linux::tracee::Tracee;
use crate::network::Options;

/// The time to live with which each packet arrives.
pub(super) const HOPS: i32 = 64;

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
    level: i32,
    kind: i32,
    data: Vec<u8>,
}

/// The control messages for a datagram to the address `to`, on a socket with `options`.
pub(super) fn messages(options: &Options, to: IpAddr) -> Vec<Message> {
    let (device, hops) = (index_of(to).to_le_bytes(), HOPS.to_le_bytes().to_vec());
    let of_ipv6 = [&as_ipv6(to).octets()[..], &device].concat();
    let mut all = vec![(SOL_IPV6, IPV6_RECVPKTINFO, IPV6_PKTINFO, of_ipv6)];
    match to {
        IpAddr::V4(to) => all.extend([
            (SOL_IP, IP_PKTINFO, IP_PKTINFO, [device, to.octets(), to.octets()].concat()),
            (SOL_IP, IP_RECVTTL, IP_TTL, hops),
            (SOL_IP, IP_RECVTOS, IP_TOS, vec![0]),
        ]),
        IpAddr::V6(_) => all.extend([
            (SOL_IPV6, IPV6_RECVHOPLIMIT, IPV6_HOPLIMIT, hops),
            (SOL_IPV6, IPV6_RECVTCLASS, IPV6_TCLASS, vec![0; 4]),
        ]),
    }
    all.retain(|(level, option, ..)| {
        options.others.get(&(*level, *option)).is_some_and(|on| *on != 0)
    });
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
