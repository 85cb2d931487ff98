//! The in-process primitives as a separate crate: see `Cargo.toml`.

#[path = "../../../models/local/mod.rs"]
pub mod local;
#[path = "../../../models/sync.rs"]
mod sync;

// As in `models/lib.rs`.
use local::condvar::Condvar;
use local::mutex::{Mutex, MutexGuard};
use local::test_and_set::SpinLock;
