//! The primitives that `local` is built on: the standard library here, loom in
//! `sim-tests/local/over_loom.rs`.
//!
//! A primitive uses the platform only through this module. The library compiles the files of
//! `models/local` against the standard library. The tests in `sim-tests/local` include the same
//! files again, with a replacement for this module that explores every interleaving. So there is a
//! single source, in plain Rust without type parameters or conditional compilation, and only the
//! tests depend on loom.
//!
//! Two names exist for the tests, and have no cost here. [`broken`] is the switch that injects a
//! known bug; here it is the constant `false`. [`mark`] reports that an interesting case was
//! reached.

pub use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering, fence};
pub use std::thread;

/// Whether to inject this bug. Always false with the standard library.
#[inline(always)]
pub const fn broken(_variant: &str) -> bool {
    false
}

/// Reports that an interesting case was reached.
#[inline(always)]
pub const fn mark(_name: &str) {}

/// A memory location that several threads may access, but only one at a time if it writes.
#[derive(Debug, Default)]
pub struct UnsafeCell<T>(std::cell::UnsafeCell<T>);

impl<T> UnsafeCell<T> {
    /// A cell with an initial value.
    pub const fn new(value: T) -> Self {
        UnsafeCell(std::cell::UnsafeCell::new(value))
    }

    /// Gives read access.
    #[inline(always)]
    pub fn with<R>(&self, read: impl FnOnce(*const T) -> R) -> R {
        read(self.0.get())
    }

    /// Gives write access.
    #[inline(always)]
    pub fn with_mut<R>(&self, write: impl FnOnce(*mut T) -> R) -> R {
        write(self.0.get())
    }

    /// The value. The exclusive borrow proves that no other thread can access it.
    pub fn get_mut(&mut self) -> &mut T {
        self.0.get_mut()
    }

    /// Consumes the cell and returns its value.
    pub fn into_inner(self) -> T {
        self.0.into_inner()
    }
}

/// The number of checks before a spinning thread yields. If there are more threads than cores, a
/// spinning thread may keep the thread that it waits for from running.
const LOOKS: u32 = 100;

/// Waits by checking repeatedly.
#[inline]
pub fn spin_until(mut condition: impl FnMut() -> bool) {
    let mut looks = 0;
    while !condition() {
        looks += 1;
        if looks < LOOKS {
            std::hint::spin_loop();
        } else {
            thread::yield_now();
        }
    }
}
