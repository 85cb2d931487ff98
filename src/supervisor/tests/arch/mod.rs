//! The tests that are for one processor, and what the other tests need to know about it.

mod x86_64;

pub use x86_64::*;
