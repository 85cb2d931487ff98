//! Tests of the supervisor. The programs are shell scripts, and this test binary itself.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod calls;
mod common;
mod containers;
mod decoder;
mod disk;
mod facts;
mod failures;
mod filters;
mod locks;
mod loopback;
mod machines;
mod namespaces;
mod preemptions;
#[path = "confine/profile.rs"]
mod profile;
mod runners;
mod sockets;
mod spins;
mod steps;
mod suites;
mod table;
mod vdso;
