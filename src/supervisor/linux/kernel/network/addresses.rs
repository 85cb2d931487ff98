//! Socket addresses in a program's memory.

use std::net::{Ipv4Addr, SocketAddrV4};

use nix::errno::Errno;
use nix::{Result, libc};

use crate::linux::tracee::Tracee;

const SIZE: usize = size_of::<libc::sockaddr_in>();

pub(super) fn read_family(tracee: Tracee, address: u64) -> Result<i32> {
    Ok(u16::from_le_bytes(tracee.read(address, 2)?.as_chunks().0[0]).into())
}

pub(super) fn read(tracee: Tracee, address: u64, length: u64) -> Result<SocketAddrV4> {
    if (length as u32 as usize) < SIZE {
        return Err(Errno::EINVAL);
    } else if read_family(tracee, address)? != libc::AF_INET {
        return Err(Errno::EAFNOSUPPORT);
    }
    let [_, _, high, low, ip @ ..] = tracee.read_words::<1>(address)?[0].to_le_bytes();
    Ok(SocketAddrV4::new(Ipv4Addr::from(ip), u16::from_be_bytes([high, low])))
}

/// Writes as much of a result as fits, and its whole length to the `socklen_t` at `length`.
pub(super) fn write(
    tracee: Tracee,
    [address, length]: [u64; 2],
    value: Option<SocketAddrV4>,
) -> Result<()> {
    if address == 0 {
        return Ok(());
    }
    let Some(value) = value else { return tracee.write_int(length, 0) };
    let room = usize::try_from(tracee.read_int(length)?).map_err(|_| Errno::EINVAL)?;
    let family = (libc::AF_INET as u16).to_le_bytes();
    let bytes = [&family[..], &value.port().to_be_bytes(), &value.ip().octets(), &[0; 8]].concat();
    tracee.write(address, &bytes[..room.min(SIZE)])?;
    tracee.write_int(length, SIZE as i32)
}
