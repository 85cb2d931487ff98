//! The counter, random numbers and the features of the processor.

use std::arch::asm;
use std::time::Duration;

use nix::libc;
use nix::sys::signal::SigSet;
use seedbed_supervisor::local::with_tracer;
use seedbed_supervisor::{Launch, Rules};

use crate::common::{guest, inside, lines, shell};
use crate::profile::Engine;
use crate::runners::{in_new_folder, run_as_node};

/// Reads the system register with this name.
macro_rules! read {
    ($name:literal) => {{
        let value: u64;
        // SAFETY: the instruction only writes its operand and the flags.
        unsafe { asm!(concat!("mrs {}, ", $name), out(reg) value) };
        value
    }};
}

pub fn frequency() -> u64 {
    read!("cntfrq_el0")
}

fn under_latest_rules(mut launch: Launch) -> Launch {
    launch.rules = Rules::V5;
    launch
}

#[test]
fn the_counter_follows_the_virtual_clock() {
    let launch = under_latest_rules(guest(|| {
        let before = read!("cntvct_el0");
        std::thread::sleep(Duration::from_secs(100));
        let after = read!("cntvct_el0");
        assert_eq!((after - before) / frequency(), 100);
        println!("{before} {after}");
    }));
    assert_eq!(lines(&launch), lines(&launch));
}

/// Reads the counter by code that is in no file, and so has no patch.
fn counter_in_generated_code() -> u64 {
    // These are `mrs x0, cntvct_el0` and `ret`.
    const CODE: [u32; 2] = [0xd53b_e040, 0xd65f_03c0];
    let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANON);
    // SAFETY: the new page gets a function. Linux makes the caches coherent at the `mprotect`.
    unsafe {
        let page = libc::mmap(std::ptr::null_mut(), size_of_val(&CODE), access, flags, -1, 0);
        page.cast::<[u32; 2]>().write(CODE);
        assert_eq!(libc::mprotect(page, size_of_val(&CODE), libc::PROT_READ | libc::PROT_EXEC), 0);
        std::mem::transmute::<*mut libc::c_void, extern "C" fn() -> u64>(page)()
    }
}

/// The trap is a `SIGSEGV`, for which Rust has a handler.
#[test]
fn generated_code_reads_the_virtual_counter_if_linux_can_trap_it() {
    let launch = under_latest_rules(guest(|| {
        let caught = || {
            let status = std::fs::read_to_string("/proc/self/status").unwrap();
            status.lines().find(|line| line.starts_with("SigCgt:")).unwrap().to_owned()
        };
        let handlers = caught();
        SigSet::all().thread_block().unwrap();
        let before = counter_in_generated_code();
        std::thread::sleep(Duration::from_secs(100));
        println!("{}", (counter_in_generated_code() - before) / frequency() == 100);
        assert_eq!(caught(), handlers);
    }));
    let mut mode = 0;
    // SAFETY: the call writes one integer.
    let can_trap = unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) } == 0;
    assert_eq!(lines(&launch).last(), Some(&can_trap.to_string()));
}

/// A processor without `rndr` gets the numbers too, since the instruction is never executed.
#[test]
fn random_numbers_come_from_the_seed() {
    let mut launch = under_latest_rules(guest(|| {
        let (rndr, rndrrs) = (read!("s3_3_c2_c4_0"), read!("s3_3_c2_c4_1"));
        assert_ne!(rndr, rndrrs);
        println!("{rndr} {rndrrs}");
    }));
    let first = lines(&launch);
    assert_eq!(lines(&launch), first);
    launch.seed += 1;
    assert_ne!(lines(&launch), first);
}

#[test]
fn a_program_sees_only_the_fixed_features() {
    let launch = under_latest_rules(guest(|| {
        // SAFETY: the function takes any key.
        let [first, second] =
            [libc::AT_HWCAP, libc::AT_HWCAP2].map(|it| unsafe { libc::getauxval(it) });
        let hidden = libc::HWCAP_CPUID | libc::HWCAP_SVE | libc::HWCAP_PACA | libc::HWCAP_EVTSTRM;
        assert_eq!((first & (libc::HWCAP_FP | hidden), second), (libc::HWCAP_FP, 0));
    }));
    lines(&launch);
    let script = shell("grep ^Features /proc/cpuinfo");
    let lines = in_new_folder(|it| with_tracer(|tracer| run_as_node(tracer, script, it))).unwrap();
    assert!(lines[0].contains(": fp asimd") && !lines[0].contains("cpuid"), "{lines:?}");
}

/// Linux draws new keys for each program, so a signed address would differ between runs.
#[test]
fn return_addresses_are_not_signed() {
    let launch = under_latest_rules(guest(|| {
        let mut address = 0x1234_5678_u64;
        // SAFETY: `pacia1716` only changes `x17`. A processor without it ignores it.
        unsafe { asm!("hint #8", inout("x17") address, in("x16") 0) };
        assert_eq!(address, 0x1234_5678);
    }));
    lines(&launch);
    inside(Engine::Docker, || lines(&launch));
}
