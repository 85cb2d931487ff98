//! The names of Unix sockets, which must reach neither another node nor a service of the host.
//!
//! A path must be in a directory of the machine. On a machine with private files, an abstract name
//! is replaced by one that only that machine uses, and the calls that return a name show the
//! program's own.

use std::ffi::OsStr;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::{Result, libc};
use zerocopy::IntoBytes;

use super::addresses;
use crate::identity::Identity;
use crate::linux::abi::Msghdr;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::{Access, own_link};
use crate::linux::kernel::thread::{Action, Syscall};
use crate::linux::tracee::checked;
use crate::namespace::{PrivateFiles, SocketName};

const ADDRESS_SIZE: usize = size_of::<libc::sockaddr_un>();
/// The bytes of a `sockaddr_un` that precede the name.
const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_le_bytes();

/// The relative path from `directory` to `file`. Both are absolute, and have no symbolic links.
fn relative(file: &Path, directory: &Path) -> PathBuf {
    let common = file.iter().zip(directory).take_while(|(one, other)| one == other).count();
    let up = directory.iter().skip(common).map(|_| OsStr::new(".."));
    up.chain(file.iter().skip(common)).collect()
}

/// The real name for the abstract name `shown`.
fn abstract_name(private: &PrivateFiles, shown: &[u8]) -> Vec<u8> {
    let mut hasher = DefaultHasher::new();
    (&private.directory, shown).hash(&mut hasher);
    format!("\0seedbed-{:016x}", hasher.finish()).into_bytes()
}

impl Kernel {
    /// The real path of the socket file that the program calls `path`, if it is the machine's own.
    fn socket_file(&mut self, call: &Syscall, path: &Path) -> Result<PathBuf> {
        let is_binding = call.number() == libc::SYS_bind;
        let mounted = match self.private_files() {
            _ if call.has_own_root => {
                path.strip_prefix("/").ok().map(|within| call.tracee.proc_path("root").join(within))
            }
            Some(_) => {
                let access = if is_binding { Access::Change } else { Access::Read };
                self.translate(call, libc::AT_FDCWD, path, access)?
            }
            None => self.devices.namespace.as_ref().and_then(|it| it.resolve(path)),
        };
        let real = mounted.unwrap_or(own_link(call.tracee, "cwd".as_ref())?.join(path));
        let in_parent = || Some(real.parent()?.canonicalize().ok()?.join(real.file_name()?));
        let real = real.canonicalize().ok().or_else(in_parent).ok_or(Errno::ENOENT)?;
        let own = self.private_files().map_or(&self.directory, |private| &private.directory);
        match real.starts_with(own) && !path.as_os_str().is_empty() {
            true => Ok(real),
            false => Err(if is_binding { Errno::EACCES } else { Errno::ENOENT }),
        }
    }

    /// Translates the program's `sockaddr_un` of `length` bytes at `address`. Returns the name for
    /// Linux, and the real path of the socket's file unless the name is abstract.
    fn real_name(
        &mut self,
        call: &Syscall,
        address: u64,
        length: u64,
    ) -> Result<(Vec<u8>, Option<PathBuf>)> {
        let bytes = call.tracee.read(address, (length as u32 as usize).min(ADDRESS_SIZE))?;
        let given = bytes.get(FAMILY.len()..).ok_or(Errno::EINVAL)?;
        let path = given.split(|byte| *byte == 0).next().unwrap_or_default();
        let (shown, real, file) = match self.private_files().filter(|_| path.is_empty()) {
            // A socket that is bound without a name gets five hexadecimal digits, as on Linux.
            Some(private) if given.is_empty() => {
                let shown = format!("\0{:05x}", private.socket_names.borrow().len()).into_bytes();
                (shown.clone(), abstract_name(private, &shown), None)
            }
            Some(private) => (given.to_vec(), abstract_name(private, given), None),
            None => {
                let file = self.socket_file(call, OsStr::from_bytes(path).as_ref())?;
                // A relative path may be shorter, and does not show where the machine's files are.
                let is_usable = self.private_files().is_some()
                    && !call.has_own_root
                    && FAMILY.len() + file.as_os_str().len() < ADDRESS_SIZE;
                let name = match is_usable {
                    true => file.clone(),
                    false => relative(&file, &own_link(call.tracee, "cwd".as_ref())?),
                };
                ([path, &[0]].concat(), [name.as_os_str().as_bytes(), &[0]].concat(), Some(file))
            }
        };
        if let Some(private) = self.private_files().filter(|_| call.number() == libc::SYS_bind) {
            let mut names = private.socket_names.borrow_mut();
            names.retain(|name| name.real != real);
            names.push(SocketName { shown, real: real.clone() });
        }
        Ok(([&bytes[..FAMILY.len()], &real].concat(), file))
    }

    /// Translates the program's `sockaddr_un` of `length` bytes at `address`, and returns the
    /// address and the length of the translation.
    pub(super) fn lend_real_name(
        &mut self,
        call: &Syscall,
        address: u64,
        length: u64,
    ) -> Result<[u64; 2]> {
        let (name, _) = self.real_name(call, address, length)?;
        Ok([self.lend(call, 0, &name)?, name.len() as u64])
    }

    pub(super) fn bind_unix_socket(&mut self, call: &Syscall) -> Result<Action> {
        let [fd, address, length, ..] = call.arguments();
        let (name, file) = self.real_name(call, address, length)?;
        let result =
            call.execute(call.number(), &[fd, self.lend(call, 0, &name)?, name.len() as u64])?;
        if let Some(file) = file.filter(|_| result == 0) {
            self.note_entry(Some(&file), Identity::at(&file));
        }
        Ok(Action::Executed(result))
    }

    /// Runs a call that returns the name of a Unix socket and does not block, and gives it the name
    /// that the program knows. `None` leaves the call to its usual handler.
    pub(super) fn show_name(&self, call: &mut Syscall) -> Result<Option<Action>> {
        let names = self.private_files().map(|private| private.socket_names.borrow());
        let Some(names) = names.filter(|names| !names.is_empty()) else { return Ok(None) };
        let [_, second, third, _, fifth, sixth] = call.arguments();
        let header =
            (call.number() == libc::SYS_recvmsg).then(|| call.tracee.read_value::<Msghdr>(second));
        let (header, length_offset) = (header.transpose()?, offset_of!(Msghdr, namelen) as u64);
        let (place, index) = match (call.number(), header) {
            (libc::SYS_read | libc::SYS_readv, _) => return Ok(None),
            (_, Some(header)) => ([header.name, second + length_offset], 1),
            (libc::SYS_recvfrom, _) => ([fifth, sixth], 4),
            _ => ([second, third], 1),
        };
        if place[0] == 0 {
            return Ok(None);
        }
        // Linux gets a buffer of the tracer, whose length is that of a lent `msghdr` in every case.
        let (name, namelen) = (self.lend(call, 0, &[])?, ADDRESS_SIZE as u32 + 1);
        let template = header.unwrap_or(zerocopy::FromZeros::new_zeroed());
        let copy = self.lend(call, 1, Msghdr { name, namelen, ..template }.as_bytes())?;
        call.replace_argument(index, if header.is_some() { copy } else { name });
        if header.is_none() {
            call.replace_argument(index + 1, copy + length_offset);
        }
        let result = checked(call.execute(call.number(), &[])?)?;
        let returned: Msghdr = call.tracee.read_value(copy)?;
        if let Some(Msghdr { name, namelen, .. }) = header {
            call.tracee.write_value(second, &Msghdr { name, namelen, ..returned })?;
        }
        let real = call.tracee.read(name, returned.namelen.min(namelen) as usize)?;
        let known = names.iter().find(|name| real.get(FAMILY.len()..) == Some(&name.real));
        let shown = known.map_or(real.clone(), |name| [&FAMILY[..], &name.shown].concat());
        addresses::write(call.tracee, place, &shown).map(|()| Some(Action::Executed(result)))
    }
}
