//! The crate `libc`, with a constant for each system call that any processor has.

pub use nix::libc::*;
