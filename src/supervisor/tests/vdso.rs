//! A program that finds the kernel's vDSO by itself, or reads the real `/proc`, still gets the
//! virtual clock.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use nix::libc;
use nix::sys::signal::SigSet;
use rustix::time::{ClockId, clock_gettime};
use seedbed_supervisor::Rules;

use crate::arch::emulated_constant;
use crate::common::{check, guest, inside, lines, shell};
use crate::profile::Engine;
use crate::runners::with_c_library;

/// rustix finds the vDSO by `PR_GET_AUXV`, or else in `/proc/self/auxv`.
#[test]
fn rustix_reads_the_virtual_clock() {
    let launch = guest(|| {
        let now = || UNIX_EPOCH + Duration::try_from(clock_gettime(ClockId::Realtime)).unwrap();
        std::thread::sleep(Duration::from_secs(10));
        assert!([SystemTime::now(), now(), SystemTime::now()].is_sorted());
        assert_eq!(rustix::thread::sched_getcpu(), 0);
    });
    check(&launch);
    inside(Engine::Docker, || check(&launch));
}

#[test]
fn the_vdso_that_proc_names_has_the_virtual_functions_only() {
    let launch = guest(|| {
        let vector = fs::read("/proc/self/auxv").unwrap();
        let words = Vec::from_iter(vector.as_chunks().0.iter().copied().map(u64::from_le_bytes));
        let real = words.chunks(2).find(|pair| pair[0] == libc::AT_SYSINFO_EHDR).unwrap()[1];
        let maps = fs::read_to_string("/proc/self/maps").unwrap();
        let address_of = |name: &str| {
            let line = maps.lines().find(|line| line.contains(name)).unwrap();
            u64::from_str_radix(line.split('-').next().unwrap(), 16).unwrap()
        };
        let headers_and_symbols = |address| {
            let mut bytes = [0; 600];
            File::open("/proc/self/mem").unwrap().read_exact_at(&mut bytes, address).unwrap();
            bytes
        };
        assert_eq!(address_of("[vdso]"), real);
        assert_eq!(headers_and_symbols(real), headers_and_symbols(address_of("memfd:vdso")));
    });
    check(&launch);
    inside(Engine::Docker, || check(&launch));
}

#[test]
#[ignore = "needs cpython"]
fn a_program_cannot_restore_the_real_timestamp_counter() {
    use libc::{PR_GET_TSC, PR_SET_TSC, PR_TSC_ENABLE, PR_TSC_SIGSEGV};
    let launch = with_c_library(&[
        "mode = c_int()",
        &format!("print(libc.prctl({PR_SET_TSC}, {PR_TSC_ENABLE}))"),
        &format!("libc.prctl({PR_GET_TSC}, byref(mode))"),
        "print(mode.value)",
    ]);
    assert_eq!(lines(&launch), ["0", &PR_TSC_SIGSEGV.to_string()]);
}

/// `cat` reads a file at once, and the shell a byte at a time.
#[test]
fn the_uptime_and_the_uuids_of_the_real_proc_are_virtual() {
    let mut launch = shell(
        "cd /proc; cat uptime; sleep 100; read -r up _ <uptime; echo $up; \
         cd sys/kernel/random; cat uuid uuid",
    );
    let first = lines(&launch);
    let seconds = |line: &str| line.split(' ').next().unwrap().parse::<f64>().unwrap();
    assert_eq!((seconds(&first[1]) - seconds(&first[0])).round(), 100.0, "{first:?}");
    assert!(first[2].len() == 36 && first[2] != first[3], "{first:?}");
    assert_eq!(lines(&launch), first);
    launch.seed += 1;
    assert_ne!(lines(&launch)[2], first[2]);
}

/// Rust handles `SIGSEGV`, to report an overflow of the stack.
#[test]
fn an_emulated_instruction_with_blocked_signals_keeps_the_handlers() {
    let mut launch = guest(|| {
        let caught = || {
            let status = fs::read_to_string("/proc/self/status").unwrap();
            let set = status.lines().find_map(|line| line.strip_prefix("SigCgt:\t")).unwrap();
            u64::from_str_radix(set, 16).unwrap()
        };
        let earlier = (emulated_constant(), caught());
        assert_ne!(earlier.1 & 1 << (libc::SIGSEGV - 1), 0);
        SigSet::all().thread_block().unwrap();
        assert_eq!((emulated_constant(), caught()), earlier);
    });
    launch.rules = Rules::V5;
    check(&launch);
}
