//! Tests of the supervisor. The programs are shell scripts, and this test binary itself.

#[cfg(supervised)]
mod arch;
#[cfg(supervised)]
mod busy_loops;
#[cfg(supervised)]
mod calls;
#[cfg(supervised)]
mod common;
#[cfg(supervised)]
mod containers;
#[cfg(supervised)]
mod datagrams;
#[cfg(supervised)]
mod disk;
#[cfg(supervised)]
mod facts;
#[cfg(supervised)]
mod failures;
#[cfg(supervised)]
mod filters;
mod function_names;
#[cfg(supervised)]
mod inputs;
#[cfg(supervised)]
mod locks;
#[cfg(supervised)]
mod loopback;
#[cfg(supervised)]
mod machines;
#[cfg(supervised)]
mod namespaces;
#[cfg(supervised)]
mod overlays;
#[cfg(supervised)]
mod preemptions;
#[cfg(supervised)]
#[path = "confine/profile.rs"]
mod profile;
#[cfg(supervised)]
mod retries;
#[cfg(supervised)]
mod runners;
#[cfg(supervised)]
mod socket_options;
#[cfg(supervised)]
mod sockets;
#[cfg(supervised)]
mod spins;
#[cfg(supervised)]
mod stacks;
#[cfg(supervised)]
mod steps;
#[cfg(supervised)]
mod suites;
#[cfg(supervised)]
mod sync_points;
#[cfg(supervised)]
mod table;
#[cfg(supervised)]
mod threads;
#[cfg(supervised)]
mod vdso;

/// Stands for all tests of this program, which compile only where the supervisor does.
#[cfg(not(supervised))]
#[cfg_attr(not(supervised), ignore = "needs Linux")]
#[test]
fn all_tests_of_the_supervisor() {
    panic!("this platform has no supervisor");
}
