//! Compiles the seccomp filter by which a program stops at some system calls.

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;

use nix::libc::{BPF_ABS, BPF_JA, BPF_JEQ, BPF_JGE, BPF_JGT, BPF_JMP, BPF_LD, BPF_RET};
use nix::libc::{SECCOMP_RET_TRACE, seccomp_data};
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, SeccompRule, TargetArch, sock_filter};

use super::arch::ELF_MACHINE;

/// The number by which seccomp names the processor: that of ELF, and two flags for 64 bits and
/// for little-endian.
pub(super) const AUDIT_ARCH: u32 = 0xc000_0000 | ELF_MACHINE as u32;

/// The system calls that stop a thread, by their numbers. If a call has seccomp rules, one of them
/// must match its arguments.
pub(super) type Trapped = BTreeMap<i64, Vec<SeccompRule>>;

fn instruction(code: u32, k: u32, [jt, jf]: [u8; 2]) -> sock_filter {
    sock_filter { code: code as u16, jt, jf, k }
}

/// The ranges of consecutive `numbers`, which are in ascending order.
fn ranges(numbers: impl Iterator<Item = u32>) -> Vec<RangeInclusive<u32>> {
    let mut ranges = Vec::<RangeInclusive<u32>>::new();
    for number in numbers {
        let extended = ranges.pop_if(|last| last.end() + 1 == number);
        ranges.push(extended.map_or(number, |last| *last.start())..=number);
    }
    ranges
}

/// The instructions that trap the 64-bit calls with these `numbers`. Any other call reaches the
/// instructions that follow.
fn trap_numbers(numbers: impl Iterator<Item = u32>) -> BpfProgram {
    let load = |offset: usize| instruction(BPF_LD | BPF_ABS, offset as u32, [0, 0]);
    let mut tests = vec![load(std::mem::offset_of!(seccomp_data, nr))];
    for range in ranges(numbers) {
        tests.extend([
            instruction(BPF_JMP | BPF_JGE, *range.start(), [0, 2]),
            instruction(BPF_JMP | BPF_JGT, *range.end(), [1, 0]),
            instruction(BPF_RET, SECCOMP_RET_TRACE, [0, 0]),
        ]);
    }
    let guard = [
        load(std::mem::offset_of!(seccomp_data, arch)),
        instruction(BPF_JMP | BPF_JEQ, AUDIT_ARCH, [1, 0]),
        instruction(BPF_JMP | BPF_JA, tests.len() as u32, [0, 0]),
    ];
    guard.into_iter().chain(tests).collect()
}

/// The filter that stops a thread at the `trapped` calls, and tests each number by itself.
pub(super) fn plain_filter(trapped: Trapped) -> io::Result<BpfProgram> {
    let (pass, stop) = (SeccompAction::Allow, SeccompAction::Trace(0));
    TargetArch::try_from(std::env::consts::ARCH)
        .and_then(|own| SeccompFilter::new(trapped, pass, stop, own))
        .and_then(BpfProgram::try_from)
        .map_err(io::Error::other)
}

/// A filter with the effect of [`plain_filter`] that tests ranges of numbers. It is much shorter,
/// so Linux installs it faster.
pub(super) fn short_filter(mut trapped: Trapped) -> io::Result<BpfProgram> {
    let unconditional = trapped.extract_if(.., |_, conditions| conditions.is_empty());
    let ranges = trap_numbers(unconditional.map(|(number, _)| number as u32));
    Ok([ranges, plain_filter(trapped)?].concat())
}
