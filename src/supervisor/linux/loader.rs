//! Prepares a process after `exec`, by making system calls in its name.

use std::io;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::libc;
use nix::sys::ptrace;
use seccompiler::BpfProgram;

use super::abi::{SockFilter, SockFprog};
use super::arch::{self, Registers, VDSO};
use super::behaviours::Behaviours;
use super::descriptor_passing::Channel;
use super::initial_stack::InitialStack;
use super::injection::{inject, scratch, with_scratch};
use super::seccomp::{self, Trapped};
use super::shared::Shared;
use super::sys::PAGE;
use super::tracee::Tracee;
use super::tracer_error::{TracerError, TracerResult};
use super::vdso_layout::{CLOCK_OFFSET, CODE_SIZE, SHARED_SIZE, SHIM_OFFSET};
use super::{layout, patches};

/// A free address from which jumps reach an executable that is not position-independent.
const LOW_ADDRESS: u64 = 0x10_0000;
/// The message of a seccomp stop that only the filter of [`install_marked_traps`] has caused.
pub(super) const MARK: u32 = 1;

/// Checks that the tracer can reach a process that has just called `exec`, and gives it fixed
/// addresses. Returns the bytes of address space that this has reserved.
pub(super) fn take_over(tracee: Tracee) -> nix::Result<u64> {
    let registers = Registers::of(tracee)?;
    if !registers.has_64_bits() {
        let remedy = "The supervisor runs only 64-bit programs";
        return Err(TracerError::record("loading the program", Errno::ENOEXEC, Some(remedy)));
    }
    let stack = registers.sp();
    // Linux hides the memory of a process whose user may not read its executable.
    if ptrace::read(tracee.0, stack as ptrace::AddressType) == Err(Errno::EIO) {
        let remedy = "Make the executable readable for its user, or give seedbed `CAP_SYS_PTRACE`";
        return Err(TracerError::record("reading a new process", Errno::EACCES, Some(remedy)));
    }
    tracee.read(stack, 1)?;
    layout::derandomise(tracee)
}

/// Installs a seccomp `filter`, by way of the memory at `header`.
fn install_filter(tracee: Tracee, filter: &BpfProgram, header: u64) -> nix::Result<()> {
    let code = filter.iter().map(|it| SockFilter { code: it.code, jt: it.jt, jf: it.jf, k: it.k });
    let address = header + size_of::<SockFprog>() as u64;
    let program = SockFprog { len: filter.len() as u16, padding: [0; 3], filter: address };
    tracee.write_value(header, &program)?;
    tracee.write_value(address, &Vec::from_iter(code)[..])?;
    let arguments = [libc::SECCOMP_SET_MODE_FILTER.into(), 0, header];
    inject(tracee, libc::SYS_seccomp, &arguments).map(drop).of_tracer("seccomp")
}

/// Makes the process of `tracee` and its descendants stop at reads of the processor's counter, and
/// at the `trapped` and the `guarded` system calls. The guarded ones may differ between hosts.
///
/// Before `exec` this would be too early: a process could not report that its program is missing.
pub(super) fn install_traps(
    tracee: Tracee,
    [trapped, guarded]: [Trapped; 2],
    behaviours: &Behaviours,
) -> io::Result<()> {
    let counter = [libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64];
    match inject(tracee, libc::SYS_prctl, &counter) {
        Err(Errno::EINVAL) if !arch::ALWAYS_TRAPS_COUNTER => {}
        result => result.map(drop).of_tracer("prctl(PR_SET_TSC)")?,
    }
    let guards = seccomp::short_filter(guarded)?;
    with_scratch(tracee, |page| install_filter(tracee, &guards, page))?;
    // This filter is left on the stack, so runs under older rules depend on its bytes.
    let compile =
        if behaviours.has_short_filter { seccomp::short_filter } else { seccomp::plain_filter };
    let filter = compile(trapped)?;
    let header = scratch(tracee, size_of::<SockFprog>() + size_of_val(&filter[..]))?;
    Ok(install_filter(tracee, &filter, header)?)
}

/// Installs a filter for the `trapped` calls whose stops have the message [`MARK`]. It must precede
/// the other filters, since Linux reports the message of the latest one that traps a call.
pub(super) fn install_marked_traps(tracee: Tracee, trapped: Trapped) -> io::Result<()> {
    let mut filter = seccomp::short_filter(trapped)?;
    let returns = filter.iter_mut().filter(|it| u32::from(it.code) == libc::BPF_RET);
    returns.filter(|it| it.k == libc::SECCOMP_RET_TRACE).for_each(|stop| stop.k |= MARK);
    assert!(size_of::<SockFprog>() + size_of_val(&filter[..]) <= PAGE, "the filter is too long");
    Ok(with_scratch(tracee, |page| install_filter(tracee, &filter, page))?)
}

/// Gives the process of `tracee` a descriptor of the `shared` memory, and returns its number.
fn open_shared(tracee: Tracee, shared: &Shared) -> nix::Result<u64> {
    let (path, path_address) = (shared.path() + "\0", scratch(tracee, PAGE)?);
    tracee.write(path_address, path.as_bytes())?;
    let arguments = [libc::AT_FDCWD as u64, path_address, libc::O_RDWR as u64];
    let opened = inject(tracee, libc::SYS_openat, &arguments);
    // The path has a real id, which must not show up in uninitialised variables.
    tracee.write(path_address, &[0; 64])?;
    // A process that has changed its user or its root can't open the tracer's files.
    opened.or_else(|_| Channel::new()?.give(tracee, shared.as_fd()))
}

/// Overwrites the process's copy of the kernel's vDSO, at the address `real`, with one that calls
/// the virtual one at the address `vdso`. A program can still find the former, by `PR_GET_AUXV` or
/// in `/proc/self`.
fn redirect_vdso(tracee: Tracee, real: u64, vdso: u64) -> nix::Result<()> {
    let jump = arch::far_jump(vdso + CLOCK_OFFSET as u64);
    let mut image = VDSO[..SHIM_OFFSET].to_vec();
    image[CLOCK_OFFSET..][..jump.len()].copy_from_slice(&jump);
    let memory = std::fs::File::options().write(true).open(tracee.proc_path("mem"));
    if memory.and_then(|memory| memory.write_all_at(&image, real)).is_ok() {
        return Ok(());
    }
    // A hardened kernel lets only ptrace write to code, a word at a time.
    let mut words = (real..).step_by(8).zip(image.chunks(8));
    words.try_for_each(|(address, word)| tracee.write_code(address, word))
}

/// Replaces the vDSO and the random bytes that Linux gives to a new program, moves its stack down
/// by `stack_offset` bytes, and patches the instructions of its executable that must trap.
///
/// Returns the address of the shared memory, and the addresses at which the process has the shim.
pub(super) fn prepare_image(
    tracee: Tracee,
    shared: &Shared,
    behaviours: &Behaviours,
    random: &[u8],
    stack_offset: u64,
) -> nix::Result<(u64, Vec<u64>)> {
    let file = open_shared(tracee, shared)?;
    let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
    // The size decides the addresses of later mappings, on which runs depend.
    let size = if behaviours.has_shim { SHARED_SIZE } else { 2 * CODE_SIZE } as u64;
    let map = |address: u64, flags: i32| {
        let flags = (libc::MAP_SHARED | flags) as u64;
        inject(tracee, libc::SYS_mmap, &[address, size, access, flags, file, 0])
    };
    let vdso = map(0, 0)?;
    let mut shims = Vec::new();
    if behaviours.has_shim && arch::HAS_SHIM {
        shims.push(vdso);
        shims.extend(map(LOW_ADDRESS, libc::MAP_FIXED_NOREPLACE));
    }
    inject(tracee, libc::SYS_close, &[file])?;
    for setting in arch::SETTINGS_OF_IMAGE {
        let _ = inject(tracee, libc::SYS_prctl, setting);
    }

    let mut stack = InitialStack::read(tracee, Registers::of(tracee)?.sp())?;
    if let real @ 1.. = stack.get(libc::AT_SYSINFO_EHDR) {
        redirect_vdso(tracee, real, vdso)?;
    }
    stack.set(libc::AT_SYSINFO_EHDR, vdso);
    for [key, value] in &mut stack.vector {
        *value = arch::shown_auxiliary_value(*key, *value);
    }
    stack.write(tracee)?;
    if stack_offset > 0 {
        stack.address -= stack_offset;
        stack.write(tracee)?;
        Registers::of(tracee)?.with_sp(stack.address).store(tracee)?;
    }
    tracee.write(stack.get(libc::AT_RANDOM), random)?;
    if behaviours.patches_instructions {
        let entry = stack.get(libc::AT_ENTRY);
        for patch in patches::of(&tracee.proc_path("exe")).iter() {
            tracee.write_code(entry.wrapping_add(patch.from_entry), &patch.trap)?;
        }
    }
    Ok((vdso, shims))
}
