//! How a datagram is sent: what the options of its socket and its control messages say.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;

use super::control::Message;
use super::devices::is_index;
use super::table::Handle;
use crate::linux::kernel::Kernel;
use crate::network::{Family, IpHeader, Options, SendOptions};
use crate::output::Denied;

/// What the `options` of a socket say about its datagrams to `to`. A dual-stack socket uses the
/// options of IPv4 for an IPv4 destination.
fn of_socket(options: &Options, to: SocketAddr) -> SendOptions {
    let (level, class, hops, discovery) = match to {
        SocketAddr::V4(_) => (SOL_IP, IP_TOS, IP_TTL, IP_MTU_DISCOVER),
        SocketAddr::V6(_) => (SOL_IPV6, IPV6_TCLASS, IPV6_UNICAST_HOPS, IPV6_MTU_DISCOVER),
    };
    let value = |name| options.others.get(&(level, name)).copied();
    let usual = IpHeader::default();
    SendOptions {
        header: IpHeader {
            traffic_class: value(class).map_or(usual.traffic_class, |class| class as u8),
            hop_limit: value(hops).map_or(usual.hop_limit, |hops| hops as u8),
        },
        source: None,
        segment_size: options.segment_size,
        // The modes have the same numbers in IPv6.
        forbids_fragments: matches!(
            value(discovery),
            Some(IP_PMTUDISC_DO | IP_PMTUDISC_PROBE | IP_PMTUDISC_INTERFACE)
        ),
    }
}

fn exactly<const LENGTH: usize>(data: &[u8]) -> Result<[u8; LENGTH]> {
    data.try_into().map_err(|_| Errno::EINVAL)
}

fn int(data: &[u8]) -> Result<i32> {
    exactly(data).map(i32::from_le_bytes)
}

/// The `int` in `data`, which must fit into a byte.
fn byte(data: &[u8]) -> Result<u8> {
    int(data)?.try_into().map_err(|_| Errno::EINVAL)
}

/// Checks the index of a device in `data`. Only the destination decides the route.
fn check_device(data: &[u8]) -> Result<()> {
    let index = int(data)?;
    if index == 0 || is_index(index) { Ok(()) } else { Err(Errno::ENODEV) }
}

/// The address of the `in6_pktinfo` in `data`.
fn ipv6_source(data: &[u8]) -> Result<Ipv6Addr> {
    let (address, device) = data.get(..size_of::<in6_pktinfo>()).ok_or(Errno::EINVAL)?.split_at(16);
    check_device(device)?;
    exactly::<16>(address).map(Ipv6Addr::from)
}

/// Applies `messages` to a datagram of IPv4 from a socket of `family`.
fn apply_ipv4(options: &mut SendOptions, messages: &[Message], family: Family) -> Result<()> {
    for Message { level, kind, data } in messages {
        match (*level, *kind) {
            (SOL_IP, IP_TOS) if data.len() == 1 => options.header.traffic_class = data[0],
            (SOL_IP, IP_TOS) => options.header.traffic_class = byte(data)?,
            (SOL_IP, IP_TTL) if byte(data)? > 0 => options.header.hop_limit = byte(data)?,
            (SOL_IP, IP_PKTINFO) if data.len() == size_of::<in_pktinfo>() => {
                check_device(&data[..4])?;
                options.source = Some(Ipv4Addr::from(exactly::<4>(&data[4..8])?).into());
            }
            (SOL_IP, _) => return Err(Errno::EINVAL),
            (SOL_IPV6, IPV6_PKTINFO) if family == Family::Ipv6 => {
                let source = ipv6_source(data)?.to_ipv4_mapped().ok_or(Errno::EINVAL)?;
                options.source = Some(source.into());
            }
            _ => {}
        }
    }
    Ok(())
}

/// Applies `messages` to a datagram of IPv6 from a socket with the options `socket`.
fn apply_ipv6(options: &mut SendOptions, messages: &[Message], socket: &Options) -> Result<()> {
    let mut dont_fragment = socket.others.get(&(SOL_IPV6, IPV6_DONTFRAG)).copied().unwrap_or(0);
    for Message { kind, data, .. } in messages.iter().filter(|it| it.level == SOL_IPV6) {
        match *kind {
            IPV6_TCLASS | IPV6_HOPLIMIT if int(data)? == -1 => {}
            IPV6_TCLASS => options.header.traffic_class = byte(data)?,
            IPV6_HOPLIMIT => options.header.hop_limit = byte(data)?,
            IPV6_DONTFRAG if byte(data)? <= 1 => dont_fragment = int(data)?,
            IPV6_PKTINFO if ipv6_source(data)?.is_unspecified() => {}
            IPV6_PKTINFO => options.source = Some(ipv6_source(data)?.into()),
            _ => return Err(Errno::EINVAL),
        }
    }
    options.forbids_fragments |= dont_fragment != 0;
    Ok(())
}

impl Kernel {
    /// Whether `socket` is one of UDP whose options and control messages affect what it sends.
    pub(super) fn has_send_options(&mut self, socket: &Handle) -> bool {
        self.behaviours.has_send_options
            && matches!(self.family_of(socket), Family::Ipv4 | Family::Ipv6)
            && self.stack().socket(socket.id).is_datagram()
    }

    /// Fails if the UDP `socket` is to send to the broadcast address `to`. The network has no
    /// broadcast, so even a socket with `SO_BROADCAST` gets an error.
    pub(super) fn refuse_broadcast(&mut self, socket: &Handle, to: SocketAddr) -> Result<()> {
        if !self.behaviours.refuses_broadcasts || !self.has_send_options(socket) {
            return Ok(());
        }
        let SocketAddr::V4(to) = to else { return Ok(()) };
        if !self.network_devices().iter().any(|device| device.is_broadcast(*to.ip())) {
            return Ok(());
        } else if !self.stack().socket(socket.id).options.may_broadcast {
            return Err(Errno::EACCES);
        }
        self.note_denial(Denied::Call("sendto"));
        Err(Errno::ENETUNREACH)
    }

    /// The options of a send with the control `messages`, to `to` or else to the socket's peer.
    pub(super) fn send_options(
        &mut self,
        handle: &Handle,
        to: Option<SocketAddr>,
        messages: &[Message],
    ) -> Result<SendOptions> {
        if !self.has_send_options(handle) {
            return Ok(SendOptions::default());
        }
        let stack = self.stack();
        let socket = stack.socket(handle.id);
        let to = to.or(socket.peer()).ok_or(Errno::EDESTADDRREQ)?;
        let mut options = of_socket(&socket.options, to);
        for Message { kind, data, .. } in messages.iter().filter(|it| it.level == SOL_UDP) {
            match *kind {
                UDP_SEGMENT => options.segment_size = u16::from_le_bytes(exactly(data)?),
                _ => return Err(Errno::EINVAL),
            }
        }
        match to {
            SocketAddr::V4(_) => apply_ipv4(&mut options, messages, socket.family)?,
            SocketAddr::V6(_) => apply_ipv6(&mut options, messages, &socket.options)?,
        }
        Ok(options)
    }
}
