//! The counter, random numbers and the features of the processor.

use std::arch::asm;
use std::time::Duration;

use nix::libc;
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
