//! Sending on a UDP socket: the source address, the MTU, and segmentation offload.

use std::net::{IpAddr, SocketAddr};

use super::options::SendOptions;
use super::packet::{Error, Packet, Payload};
use super::socket::{Datagram, SocketId};
use super::stack::Stack;

pub(crate) const DATAGRAM_MAX: usize = 65_507;
/// The length in a header of IPv6 leaves out that header, so a datagram may be longer.
pub(crate) const IPV6_DATAGRAM_MAX: usize = 65_527;
pub(crate) const ETHERNET_MTU: usize = 1_500;
pub(crate) const LOOPBACK_MTU: usize = 65_536;
/// The number of packets waiting for the network at which further datagrams are dropped, as by a
/// network device of Linux.
const QUEUE_MAX: usize = 1000;
/// The most datagrams into which one send is cut: Linux's `UDP_MAX_SEGMENTS`.
const SEGMENTS_MAX: usize = 128;

impl Stack {
    /// The size of the largest IP packet that reaches `to` without fragmentation.
    pub fn mtu(&self, to: IpAddr) -> usize {
        match to {
            _ if !self.is_own(to) => ETHERNET_MTU,
            IpAddr::V4(_) => u16::MAX.into(),
            IpAddr::V6(_) => LOOPBACK_MTU,
        }
    }

    /// The source of a datagram to `to`, whose sender has asked for the source `wanted`.
    fn chosen_source(&self, wanted: IpAddr, to: IpAddr) -> Result<IpAddr, Error> {
        if wanted.is_unspecified() {
            Ok(self.source_for(to))
        } else if !self.is_own(wanted) && to.is_ipv4() {
            Err(Error::NetworkUnreachable)
        } else if !self.is_own(wanted) || wanted.is_loopback() && !self.is_own(to) {
            Err(Error::InvalidArgument)
        } else {
            Ok(wanted)
        }
    }

    fn check_length(&self, length: usize, to: IpAddr, options: &SendOptions) -> Result<(), Error> {
        let headers = if to.is_ipv4() { 28 } else { 48 };
        let room = self.mtu(to) - headers;
        match options.segment_size.into() {
            0 if options.forbids_fragments && length > room => Err(Error::MessageTooLong),
            0 => Ok(()),
            size if length.min(size) > room => Err(Error::MessageTooLong),
            size if length > size * SEGMENTS_MAX => Err(Error::InvalidArgument),
            _ => Ok(()),
        }
    }

    /// Sends `bytes` from the UDP socket `id` to `to`, or else to the socket's peer.
    pub(super) fn send_datagram(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        to: Option<SocketAddr>,
        options: &SendOptions,
    ) -> Result<(), Error> {
        let to = to.or(self.socket(id).peer()).ok_or(Error::DestinationRequired)?;
        let has_ipv6_limit = to.is_ipv6() && self.socket(id).options.follows_linux;
        if bytes.len() > if has_ipv6_limit { IPV6_DATAGRAM_MAX } else { DATAGRAM_MAX } {
            return Err(Error::MessageTooLong);
        }
        self.take_error(id).map_or(Ok(()), Err)?;
        let [mut from, to] = self.ends(id, to)?;
        if let Some(wanted) = options.source {
            from.set_ip(self.chosen_source(wanted, to.ip())?);
        }
        self.check_length(bytes.len(), to.ip(), options)?;
        if self.sent.len() >= QUEUE_MAX {
            return Ok(());
        }
        let SendOptions { header, segment_size, .. } = *options;
        let packet = |part: &[u8]| Packet { from, to, payload: Payload::Udp(part.into(), header) };
        if segment_size == 0 || bytes.len() <= segment_size.into() {
            self.output.push_back(packet(bytes));
        } else if self.is_own(to.ip())
            && let Some(receiver) = self.mailbox_for(&packet(&[]))
            && self.socket(receiver).options.takes_coalesced
        {
            let (bytes, segment_size) = (bytes.to_vec(), Some(segment_size));
            self.enqueue(receiver, Datagram { ends: [from, to], bytes, header, segment_size });
        } else {
            self.output.extend(bytes.chunks(segment_size.into()).map(packet));
        }
        Ok(())
    }
}
