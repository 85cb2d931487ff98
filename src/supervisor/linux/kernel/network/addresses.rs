//! Socket addresses in a program's memory.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use nix::errno::Errno;
use nix::{Result, libc};
use zerocopy::IntoBytes;

use crate::linux::abi::{SockaddrIn, SockaddrIn6, SockaddrNl};
use crate::linux::tracee::Tracee;
use crate::network::Family;

pub(super) fn read_family(tracee: Tracee, address: u64) -> Result<i32> {
    Ok(tracee.read_value::<u16>(address)?.into())
}

/// Reads the address of `length` bytes at `address`, for a socket of `family`.
pub(super) fn read(
    tracee: Tracee,
    family: Family,
    address: u64,
    length: u64,
) -> Result<SocketAddr> {
    // Linux takes a `sockaddr_in6` without its last field.
    let size = if family == Family::Ipv6 { 24 } else { size_of::<SockaddrIn>() };
    let given = (length as u32 >= 2).then(|| read_family(tracee, address)).transpose()?;
    match (family, given) {
        (Family::Ipv4 | Family::Ipv6, Some(libc::AF_INET)) if length as u32 >= 16 => {
            let SockaddrIn { port, addr, .. } = tracee.read_value(address)?;
            Ok((addr, u16::from_be_bytes(port)).into())
        }
        _ if (length as u32 as usize) < size => Err(Errno::EINVAL),
        (Family::Ipv6, Some(libc::AF_INET6)) => {
            let SockaddrIn6 { port, addr, .. } = tracee.read_value(address)?;
            Ok((Ipv6Addr::from(addr).to_canonical(), u16::from_be_bytes(port)).into())
        }
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

/// The address `address` as an IPv6 socket shows it.
pub(super) fn as_ipv6(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

/// The `sockaddr` of `address` for a socket of `family`. The peer of a netlink socket is the
/// kernel.
pub(super) fn bytes_of(family: Family, address: SocketAddr) -> Vec<u8> {
    let port = address.port().to_be_bytes();
    match (family, address.ip()) {
        (Family::Netlink { .. }, _) => of_netlink(0),
        (Family::Ipv4, IpAddr::V4(ip)) => {
            let family = libc::AF_INET as u16;
            SockaddrIn { family, port, addr: ip.octets(), zero: [0; 8] }.as_bytes().to_vec()
        }
        (_, ip) => {
            let (family, addr) = (libc::AF_INET6 as u16, as_ipv6(ip).octets());
            SockaddrIn6 { family, port, flowinfo: 0, addr, scope_id: 0 }.as_bytes().to_vec()
        }
    }
}

/// The `sockaddr` of the netlink socket with this `port`.
pub(super) fn of_netlink(port: u32) -> Vec<u8> {
    let family = libc::AF_NETLINK as u16;
    SockaddrNl { family, padding: 0, pid: port, groups: 0 }.as_bytes().to_vec()
}

/// Writes as much of the `sockaddr` in `name` to `address` as fits, and its whole length to the
/// `socklen_t` at `length`.
pub(super) fn write(tracee: Tracee, [address, length]: [u64; 2], name: &[u8]) -> Result<()> {
    if address == 0 {
        return Ok(());
    } else if !name.is_empty() {
        let room = usize::try_from(tracee.read_int(length)?).map_err(|_| Errno::EINVAL)?;
        tracee.write(address, &name[..room.min(name.len())])?;
    }
    tracee.write_int(length, name.len() as i32)
}
