//! Synchronization primitives for the threads of one process, written once for both loom and the
//! standard library.
//!
//! Locks that use only reads and writes ([`peterson`], [`bakery`]); spin locks ([`test_and_set`],
//! [`ticket`], [`mcs`], [`clh`]); locks whose waiters sleep ([`mutex`], [`rw_lock`],
//! [`semaphore`], [`watched`]), based on one queue of sleeping threads ([`parking`]); and
//! coordination ([`condvar`], [`once`], [`wait_group`], [`barrier`], [`buffer`], [`channel`],
//! [`rendezvous`], [`broadcast`], [`select`], [`workers`]).
//!
//! An uncontended operation takes a constant number of steps, except in `bakery`, which checks
//! every competitor. `test_and_set` needs a byte, `ticket` two words, and the other spin locks some
//! words for each thread. The waiters of `ticket` all spin on one word, and those of `mcs` and
//! `clh` each on a flag of its own.
//!
//! Every file is compiled twice, see `crate::sync`. Each well-known bug is a switch such as
//! `broken("ticket/wrap-around")`, which is read in one place and is the constant `false` in the
//! library. `sim-tests/local` injects each bug in turn, and loom finds it. `reports/local.md` lists
//! the guarantees and the number of explored executions; a test keeps it up to date.
//!
//! ```
//! use models::local::{channel::Channel, mutex::Mutex};
//!
//! let (total, numbers) = (Mutex::new(0), Channel::new(16));
//! std::thread::scope(|scope| {
//!     for _ in 0..3 {
//!         scope.spawn(|| {
//!             while let Some(number) = numbers.receive() {
//!                 *total.lock().unwrap() += number;
//!             }
//!         });
//!     }
//!     (1..=100).for_each(|number| numbers.send(number).unwrap());
//!     numbers.close();
//! });
//! assert_eq!(total.into_inner().unwrap(), 5050);
//! ```
//!
//! This is the only folder with `unsafe` code. Each such block explains why it is sound.

pub mod bakery;
pub mod barrier;
pub mod broadcast;
pub mod buffer;
pub mod channel;
pub mod clh;
pub mod condvar;
pub mod guarded;
pub mod mcs;
pub mod mutex;
pub mod once;
pub mod parking;
pub mod peterson;
pub mod rendezvous;
pub mod rw_lock;
pub mod select;
pub mod semaphore;
pub mod test_and_set;
pub mod ticket;
pub mod wait_group;
pub mod watched;
pub mod workers;
