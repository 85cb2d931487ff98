//! The short seccomp filter traps the same calls as the one that seccompiler makes.

#[path = "../linux/seccomp.rs"]
mod seccomp;

use nix::libc::{BPF_ABS, BPF_JA, BPF_JEQ, BPF_JGE, BPF_JGT, BPF_JMP, BPF_RET};
use seccompiler::sock_filter;

use crate::arch;
use seccomp::{AUDIT_ARCH, Trapped, plain_filter, short_filter};

/// What a filter without conditions on arguments returns for a call.
fn action(code: &[sock_filter], (arch, number): (u32, u32)) -> u32 {
    let (mut at, mut value) = (0, 0);
    loop {
        let sock_filter { code, jt, jf, k } = code[at];
        let jump = |is_true: bool| usize::from(if is_true { jt } else { jf });
        at += 1;
        match u32::from(code) {
            BPF_RET => return k,
            BPF_ABS => value = if k == 0 { number } else { arch },
            code if code == BPF_JMP | BPF_JA => at += k as usize,
            code if code == BPF_JMP | BPF_JEQ => at += jump(value == k),
            code if code == BPF_JMP | BPF_JGE => at += jump(value >= k),
            code if code == BPF_JMP | BPF_JGT => at += jump(value > k),
            code => panic!("the instruction {code:#x} is unknown"),
        }
    }
}

#[test]
fn ranges_trap_the_same_calls_as_single_numbers() {
    let numbers = (0..512).filter(|number| number % 7 < 3 || number % 11 == 0 || *number > 460);
    let trapped = Trapped::from_iter(numbers.map(|number| (number, Vec::new())));
    let [single, ranged] = [plain_filter, short_filter].map(|it| it(trapped.clone()).unwrap());
    assert!(ranged.len() * 3 < single.len());
    let i386 = 0x4000_0003;
    for number in (0..600).chain([0x4000_0001, u32::MAX]) {
        for call in [(AUDIT_ARCH, number), (i386, number)] {
            assert_eq!(action(&ranged, call), action(&single, call), "{call:?}");
        }
    }
}
