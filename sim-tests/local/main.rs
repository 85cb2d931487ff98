//! Explores every interleaving of the in-process primitives with loom.
//!
//! `models/local` is included here a second time, with [`crate::sync`], which wraps loom and
//! records what each thread does. Each file of this folder contains small programs for some
//! primitives. The text file beside it contains the results: the number of executions, and for each
//! injected bug an interleaving that shows it.

#[cfg(all(target_os = "linux", not(madsim)))]
compile_error!(
    "the test targets need `--cfg madsim`, which .cargo/config.toml sets; an environment RUSTFLAGS \
     replaces it: unset RUSTFLAGS, or add `--cfg madsim` to it"
);

mod coordination;
mod defects;
mod explore;
mod followers;
mod histories;
mod litmus;
mod locks;
mod page;
mod programs;
mod recording;
mod stress;
mod threads;
mod trace;
mod turns;
mod violation;

/// `models/local` once more, over loom: see `models/sync.rs`.
#[allow(unsafe_code, reason = "as in the library")]
#[allow(dead_code, reason = "the models use what there is to explore, not all that there is")]
#[path = "../../models/local/mod.rs"]
mod primitives;

/// The wrapper of loom that the primitives use here.
#[allow(unsafe_code, reason = "a mutex gives out what it guards")]
#[allow(dead_code, reason = "it has all that `models/sync.rs` has")]
#[path = "over_loom.rs"]
mod sync;

// Loom's versions of the primitives that others are built on: see `models/lib.rs`.
use sync::{Condvar, Mutex, MutexGuard, SpinLock};
