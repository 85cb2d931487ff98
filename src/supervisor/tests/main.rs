//! Tests of the supervisor. The programs are shell scripts, and this test binary itself.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod calls;
mod common;
mod failures;
mod locks;
mod preemptions;
mod spins;
mod steps;
