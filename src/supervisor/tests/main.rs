//! Tests of the supervisor. The programs are shell scripts, and this test binary itself.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod busy_loops;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod calls;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod common;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod containers;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod datagrams;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod decoder;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod disk;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod facts;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod failures;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod filters;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod inputs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod locks;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod loopback;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod machines;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod namespaces;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod preemptions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[path = "confine/profile.rs"]
mod profile;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod retries;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod runners;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod sockets;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod spins;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod stacks;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod steps;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod suites;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod sync_points;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod table;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod vdso;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod zygotes;

/// Stands for all tests of this program, which compile only where the supervisor does.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), ignore = "needs x86-64 Linux")]
#[test]
fn all_tests_of_the_supervisor() {
    panic!("this platform has no supervisor");
}
