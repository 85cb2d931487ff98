//! The machine's two network devices, `lo` and `eth0`, as `ioctl` and netlink describe them.
//!
//! The messages of netlink are those of rtnetlink(7). Only requests that read are answered.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use nix::Result;
use nix::errno::Errno;
use nix::libc::*;
use zerocopy::{FromBytes, FromZeros, IntoBytes};

use super::addresses;
use super::table::Handle;
use crate::linux::abi::{Ifaddrmsg, Ifconf, Ifinfomsg, Ifreq, Nlmsghdr, Rtmsg};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::thread::{Action, Syscall};
use crate::network::{ETHERNET_MTU, Family, LOOPBACK_MTU, ipv6_of};

const LOOPBACK_INDEX: i32 = 1;
const ETHERNET_INDEX: i32 = 2;
const QUEUE_LENGTH: u32 = 1000;
/// The operational state of a device that is up.
const IF_OPER_UP: u8 = 6;

/// A network device.
pub(in crate::linux::kernel) struct Device {
    pub name: &'static str,
    pub index: i32,
    /// The device's IPv4 address, and the length of its network's prefix.
    pub ipv4: (Ipv4Addr, u8),
    /// The device's IPv6 address, and the length of its network's prefix.
    pub ipv6: (Ipv6Addr, u8),
    pub hardware_address: [u8; 6],
}

/// The index of the device through which the packets for the machine's own `address` arrive.
pub(super) fn index_of(address: IpAddr) -> i32 {
    if address.is_loopback() { LOOPBACK_INDEX } else { ETHERNET_INDEX }
}

/// Whether a device has this `index`.
pub(super) fn is_index(index: i32) -> bool {
    matches!(index, LOOPBACK_INDEX | ETHERNET_INDEX)
}

/// The bytes of a netlink attribute, with their padding.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [[4 + value.len() as u16, kind].as_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

impl Device {
    pub fn is_loopback(&self) -> bool {
        self.index == LOOPBACK_INDEX
    }

    fn flags(&self) -> i32 {
        let kind = if self.is_loopback() { IFF_LOOPBACK } else { IFF_BROADCAST | IFF_MULTICAST };
        IFF_UP | IFF_RUNNING | kind
    }

    fn hardware_type(&self) -> u16 {
        if self.is_loopback() { ARPHRD_LOOPBACK } else { ARPHRD_ETHER }
    }

    fn mtu(&self) -> u32 {
        (if self.is_loopback() { LOOPBACK_MTU } else { ETHERNET_MTU }) as u32
    }

    fn netmask(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(!(u32::MAX >> self.ipv4.1))
    }

    /// Whether `address` reaches all machines on the device's network.
    pub fn is_broadcast(&self, address: Ipv4Addr) -> bool {
        address.is_broadcast() || address == self.ipv4.0 | !self.netmask()
    }

    fn terminated_name(&self) -> Vec<u8> {
        [self.name.as_bytes(), &[0]].concat()
    }

    /// The `ifreq` of this device whose value begins with `bytes`.
    fn request(&self, bytes: &[u8]) -> Ifreq {
        let mut request = Ifreq::new_zeroed();
        request.name[..self.name.len()].copy_from_slice(self.name.as_bytes());
        request.value[..bytes.len()].copy_from_slice(bytes);
        request
    }

    /// The body of the message `RTM_NEWLINK`.
    fn link(&self) -> Vec<u8> {
        let (kind, flags) = (self.hardware_type(), (self.flags() | IFF_LOWER_UP).cast_unsigned());
        let head = Ifinfomsg { kind, index: self.index, flags, ..Ifinfomsg::new_zeroed() };
        let attributes = [
            attribute(IFLA_IFNAME, &self.terminated_name()),
            attribute(IFLA_TXQLEN, QUEUE_LENGTH.as_bytes()),
            attribute(IFLA_OPERSTATE, &[IF_OPER_UP]),
            attribute(IFLA_MTU, self.mtu().as_bytes()),
            attribute(IFLA_ADDRESS, &self.hardware_address),
        ];
        [head.as_bytes(), &attributes.concat()].concat()
    }

    /// The body of the message `RTM_NEWADDR` for the device's address of `family`.
    fn address(&self, family: i32) -> Vec<u8> {
        let (bytes, prefixlen) = match family {
            AF_INET => (self.ipv4.0.octets().to_vec(), self.ipv4.1),
            _ => (self.ipv6.0.octets().to_vec(), self.ipv6.1),
        };
        let scope = if self.is_loopback() { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE };
        let flags = IFA_F_PERMANENT as u8;
        let head = Ifaddrmsg { family: family as u8, prefixlen, flags, scope, index: self.index };
        let mut body = [head.as_bytes(), &attribute(IFA_ADDRESS, &bytes)].concat();
        if family == AF_INET {
            body.extend(attribute(IFA_LOCAL, &bytes));
            body.extend(attribute(IFA_LABEL, &self.terminated_name()));
        }
        body
    }

    /// The body of the message `RTM_NEWROUTE` for a default route of IPv4 through this device.
    fn default_route(&self) -> Vec<u8> {
        let head = Rtmsg {
            family: AF_INET as u8,
            table: RT_TABLE_MAIN,
            protocol: RTPROT_BOOT,
            kind: RTN_UNICAST,
            ..Rtmsg::new_zeroed()
        };
        let attributes = [
            attribute(RTA_TABLE, u32::from(RT_TABLE_MAIN).as_bytes()),
            attribute(RTA_PREFSRC, &self.ipv4.0.octets()),
            attribute(RTA_OIF, self.index.as_bytes()),
        ];
        [head.as_bytes(), &attributes.concat()].concat()
    }
}

/// The type and the bodies of the messages that answer a request with this `header` and `body`.
fn answer(devices: &[Device], header: Nlmsghdr, body: &[u8]) -> Result<(u16, Vec<Vec<u8>>)> {
    let is_dump = i32::from(header.flags) & NLM_F_DUMP != 0;
    let asked = body.first().map_or(AF_UNSPEC, |family| (*family).into());
    let is_asked = |family: &i32| asked == AF_UNSPEC || asked == *family;
    match header.kind {
        RTM_GETLINK if is_dump => Ok((RTM_NEWLINK, devices.iter().map(Device::link).collect())),
        RTM_GETLINK => {
            let (Ifinfomsg { index, .. }, rest) =
                FromBytes::read_from_prefix(body).map_err(|_| Errno::EINVAL)?;
            let is_named =
                |it: &Device| memchr::memmem::find(rest, &it.terminated_name()).is_some();
            let device = devices.iter().find(|it| it.index == index || index == 0 && is_named(it));
            Ok((RTM_NEWLINK, vec![device.ok_or(Errno::ENODEV)?.link()]))
        }
        RTM_GETADDR if is_dump => {
            let families = [AF_INET, AF_INET6].into_iter().filter(is_asked);
            let of_family = |family| devices.iter().map(move |device| device.address(family));
            Ok((RTM_NEWADDR, families.flat_map(of_family).collect()))
        }
        RTM_GETROUTE => {
            let routed = devices.iter().filter(|it| !it.is_loopback() && is_asked(&AF_INET));
            Ok((RTM_NEWROUTE, routed.map(Device::default_route).collect()))
        }
        _ => Err(Errno::EOPNOTSUPP),
    }
}

impl Kernel {
    /// The machine's network devices. A machine without an interface has only the loopback device.
    pub(in crate::linux::kernel) fn network_devices(&self) -> Vec<Device> {
        let loopback = Device {
            name: "lo",
            index: LOOPBACK_INDEX,
            ipv4: (Ipv4Addr::LOCALHOST, 8),
            ipv6: (Ipv6Addr::LOCALHOST, 128),
            hardware_address: [0; 6],
        };
        let ethernet = self.devices.interface.as_ref().map(|interface| {
            let address = interface.stack().address;
            let [a, b, c, d] = address.octets();
            Device {
                name: "eth0",
                index: ETHERNET_INDEX,
                ipv4: (address, 24),
                ipv6: (ipv6_of(address), 64),
                hardware_address: [2, 0, a, b, c, d],
            }
        });
        [loopback].into_iter().chain(ethernet).collect()
    }

    /// Posts the answers to the netlink messages in `requests` to `socket`, which has `port`.
    pub(super) fn answer_netlink(&mut self, socket: &Handle, port: u32, mut requests: &[u8]) {
        let (devices, nowhere) = (self.network_devices(), [Family::Ipv4.any_address(); 2]);
        while let Ok((header, rest)) = Nlmsghdr::read_from_prefix(requests)
            && let Some(length) = (header.len as usize).checked_sub(size_of::<Nlmsghdr>())
            && let Some(body) = rest.get(..length)
        {
            requests = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
            let has = |flag: i32| i32::from(header.flags) & flag != 0;
            let message = |kind: u16, body: &[u8]| {
                let is_part = has(NLM_F_DUMP) && i32::from(kind) != NLMSG_ERROR;
                let (len, flags) =
                    (size_of::<Nlmsghdr>() + body.len(), if is_part { NLM_F_MULTI } else { 0 });
                let head = Nlmsghdr {
                    len: len as u32,
                    kind,
                    flags: flags as u16,
                    seq: header.seq,
                    pid: port,
                };
                [head.as_bytes(), body].concat()
            };
            let status = |error: i32| {
                message(NLMSG_ERROR as u16, &[(-error).as_bytes(), header.as_bytes()].concat())
            };
            let datagrams = match answer(&devices, header, body) {
                Err(error) => [status(error as i32), Vec::new()],
                Ok((kind, bodies)) => [
                    bodies.iter().flat_map(|body| message(kind, body)).collect(),
                    match has(NLM_F_DUMP) {
                        true => message(NLMSG_DONE as u16, &[0; 4]),
                        false if has(NLM_F_ACK) => status(0),
                        false => Vec::new(),
                    },
                ],
            };
            for datagram in datagrams.into_iter().filter(|bytes| !bytes.is_empty()) {
                self.stack().post(socket.id, nowhere, datagram);
            }
        }
    }

    /// Handles an `ioctl` about network devices, on any socket.
    pub(super) fn describe_devices(&self, call: &Syscall) -> Result<Action> {
        let ([_, request, address, ..], devices) = (call.arguments(), self.network_devices());
        let name_of = |ip: Ipv4Addr| addresses::bytes_of(Family::Ipv4, (ip, 0).into());
        if request as u32 == SIOCGIFCONF as u32 {
            let mut list: Ifconf = call.tracee.read_value(address)?;
            let room =
                if list.buf == 0 { usize::MAX } else { list.len as usize / size_of::<Ifreq>() };
            let all = devices.iter().take(room).map(|it| it.request(&name_of(it.ipv4.0)));
            let all = Vec::from_iter(all);
            call.tracee.write_value(list.buf, &all[..])?;
            list.len = size_of_val(&all[..]) as i32;
            return call.tracee.write_value(address, &list).map(|()| Action::Return(0));
        }
        let asked: Ifreq = call.tracee.read_value(address)?;
        let device = devices.iter().find(|device| match request as u32 as u64 {
            SIOCGIFNAME => asked.value.starts_with(device.index.as_bytes()),
            _ => asked.name.starts_with(&device.terminated_name()),
        });
        let device = device.ok_or(Errno::ENODEV)?;
        let value = match request as u32 as u64 {
            SIOCGIFNAME | SIOCGIFINDEX => device.index.as_bytes().to_vec(),
            SIOCGIFFLAGS => device.flags().as_bytes().to_vec(),
            SIOCGIFMTU => device.mtu().as_bytes().to_vec(),
            SIOCGIFTXQLEN => QUEUE_LENGTH.as_bytes().to_vec(),
            SIOCGIFMETRIC | SIOCGIFMAP => Vec::new(),
            SIOCGIFADDR | SIOCGIFDSTADDR => name_of(device.ipv4.0),
            SIOCGIFNETMASK => name_of(device.netmask()),
            SIOCGIFBRDADDR => name_of(device.ipv4.0 | !device.netmask()),
            SIOCGIFHWADDR => [device.hardware_type().as_bytes(), &device.hardware_address].concat(),
            _ => return Err(Errno::EOPNOTSUPP),
        };
        call.tracee.write_value(address, &device.request(&value)).map(|()| Action::Return(0))
    }
}
