//! Prepares a process after `exec`, by making system calls in its name.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};

use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::sys::socket::{ControlMessage, MsgFlags, sendmsg};
use zerocopy::FromZeros;

use super::abi::{Cmsghdr, Msghdr, SockFilter, SockFprog};
use super::processor;
use super::seccomp::{self, Trapped};
use super::shared::Shared;
use super::sys::PAGE;
use super::tracee::{Tracee, checked, with_arguments};
use crate::Rules;

const SYSCALL_INSTRUCTION: i64 = 0x050f;
const CODE_SEGMENT_64_BITS: u64 = 0x33;
/// A free address from which jumps reach an executable that is not position-independent.
const LOW_ADDRESS: u64 = 0x10_0000;

fn inject(tracee: Tracee, number: i64, arguments: &[u64]) -> nix::Result<u64> {
    let saved = ptrace::getregs(tracee.0)?;
    if saved.cs != CODE_SEGMENT_64_BITS {
        return Err(Errno::ENOEXEC);
    }
    let entry = saved.rip as ptrace::AddressType;
    let code = ptrace::read(tracee.0, entry)?;
    ptrace::write(tracee.0, entry, SYSCALL_INSTRUCTION)?;
    let registers = user_regs_struct { rax: number as u64, ..with_arguments(saved, arguments) };
    ptrace::setregs(tracee.0, registers)?;
    tracee.run_to_call_boundary()?;
    let result = tracee.run_to_call_boundary()?;
    ptrace::write(tracee.0, entry, code)?;
    ptrace::setregs(tracee.0, saved)?;
    checked(result).map(i64::cast_unsigned)
}

/// The address of `size` unused bytes on the stack of `tracee`. A new process has 128 kB of stack,
/// and the longest seccomp program has 32 kB.
fn scratch(tracee: Tracee, size: usize) -> nix::Result<u64> {
    // Runs depend on what is left on the stack, so the usual address must stay as it is.
    Ok(ptrace::getregs(tracee.0)?.rsp - size.next_multiple_of(4 * PAGE) as u64)
}

/// Makes the process of `tracee` and its descendants stop at `rdtsc`, and at the `trapped` system
/// calls.
///
/// Before `exec` this would be too early: a process could not report that its program is missing.
pub(super) fn install_traps(tracee: Tracee, trapped: Trapped, rules: Rules) -> io::Result<()> {
    // The filter is left on the stack, so runs under older rules depend on its bytes.
    let compile = if rules >= Rules::V4 { seccomp::short_filter } else { seccomp::plain_filter };
    let filter = compile(trapped)?;
    let code = filter.iter().map(|it| SockFilter { code: it.code, jt: it.jt, jf: it.jf, k: it.k });
    let header = scratch(tracee, size_of::<SockFprog>() + size_of_val(&filter[..]))?;
    let address = header + size_of::<SockFprog>() as u64;
    let program = SockFprog { len: filter.len() as u16, padding: [0; 3], filter: address };
    tracee.write_value(header, &program)?;
    tracee.write_value(address, &Vec::from_iter(code)[..])?;
    inject(tracee, libc::SYS_prctl, &[libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64])?;
    inject(tracee, libc::SYS_seccomp, &[libc::SECCOMP_SET_MODE_FILTER.into(), 0, header])?;
    Ok(())
}

/// Gives the process of `tracee` a descriptor of the `shared` memory, and returns its number.
fn open_shared(tracee: Tracee, shared: &Shared) -> nix::Result<u64> {
    let (path, path_address) = (shared.path() + "\0", scratch(tracee, PAGE)?);
    tracee.write(path_address, path.as_bytes())?;
    let opened = inject(tracee, libc::SYS_open, &[path_address, libc::O_RDWR as u64]);
    // The path has a real id, which must not show up in uninitialised variables.
    tracee.write(path_address, &[0; 64])?;
    // A process that has changed its user may not open the tracer's files.
    if opened == Err(Errno::EACCES) { send_descriptor(tracee, shared.as_fd()) } else { opened }
}

/// Sends `file` to the process of `tracee` over a pair of sockets, and returns its number there.
fn send_descriptor(tracee: Tracee, file: BorrowedFd<'_>) -> nix::Result<u64> {
    let pair = scratch(tracee, PAGE)?;
    let (header, control) = (pair + 8, pair + 8 + size_of::<Msghdr>() as u64);
    inject(
        tracee,
        libc::SYS_socketpair,
        &[libc::AF_UNIX as u64, libc::SOCK_DGRAM as u64, 0, pair],
    )?;
    let ends: [u32; 2] = tracee.read_value(pair)?;
    let sender = tracee.copy_descriptor(ends[0].cast_signed())?;
    let rights = [ControlMessage::ScmRights(&[file.as_raw_fd()])];
    sendmsg::<()>(sender.as_raw_fd(), &[], &rights, MsgFlags::empty(), None)?;
    let controllen = size_of::<Cmsghdr>() as u64 + 8;
    tracee.write_value(header, &Msghdr { control, controllen, ..Msghdr::new_zeroed() })?;
    inject(tracee, libc::SYS_recvmsg, &[ends[1].into(), header, 0])?;
    for end in ends {
        inject(tracee, libc::SYS_close, &[end.into()])?;
    }
    tracee.read_value::<u32>(control + size_of::<Cmsghdr>() as u64).map(u64::from)
}

/// The address of the null that ends the array of pointers at `address`.
fn end_of_pointers(tracee: Tracee, mut address: u64) -> nix::Result<u64> {
    loop {
        // No piece crosses the end of a page, after which the stack may end.
        let pointers = tracee.read_values::<u64>(address, (PAGE - address as usize % PAGE) / 8)?;
        match pointers.iter().position(|pointer| *pointer == 0) {
            Some(index) => return Ok(address + 8 * index as u64),
            None => address += size_of_val(&pointers[..]) as u64,
        }
    }
}

/// Replaces the vDSO and the random bytes that Linux gives to a new program, and patches the
/// instructions of its executable that must trap.
///
/// Returns the addresses at which the process has the shim.
pub(super) fn prepare_image(
    tracee: Tracee,
    shared: &Shared,
    rules: Rules,
    random: &[u8],
) -> nix::Result<Vec<u64>> {
    let file = open_shared(tracee, shared)?;
    let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
    // The size decides the addresses of later mappings, on which runs depend.
    let size = if rules == Rules::V1 { 2 * PAGE } else { Shared::SIZE } as u64;
    let map = |address: u64, flags: i32| {
        let flags = (libc::MAP_SHARED | flags) as u64;
        inject(tracee, libc::SYS_mmap, &[address, size, access, flags, file, 0])
    };
    let vdso = map(0, 0)?;
    let mut shims = Vec::new();
    if rules != Rules::V1 {
        shims.push(vdso);
        shims.extend(map(LOW_ADDRESS, libc::MAP_FIXED_NOREPLACE));
    }
    inject(tracee, libc::SYS_close, &[file])?;

    // The stack has a count, the arguments, a null, the environment, a null, and then pairs.
    let stack = ptrace::getregs(tracee.0)?.rsp;
    let argument_count: u64 = tracee.read_value(stack)?;
    let environment = stack + 8 * (argument_count + 2);
    let pairs = end_of_pointers(tracee, environment)? + 8;
    for pair in (pairs..).step_by(16) {
        match tracee.read_value::<[u64; 2]>(pair)? {
            [libc::AT_NULL, _] => break,
            [libc::AT_SYSINFO_EHDR, _] => tracee.write_value(pair + 8, &vdso)?,
            [libc::AT_RANDOM, bytes] => tracee.write(bytes, random)?,
            [libc::AT_ENTRY, entry] if rules >= Rules::V4 => {
                for patch in processor::patches(format!("/proc/{}/exe", tracee.0).as_ref()).iter() {
                    tracee.write_code(entry.wrapping_add(patch.from_entry), &patch.trap)?;
                }
            }
            _ => {}
        }
    }
    Ok(shims)
}
