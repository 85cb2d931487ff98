//! If one initialiser of a `Once` fails, a concurrent one has undefined behaviour.
//!
//! spin 0.9.7, fixed in 0.9.8: <https://rustsec.org/advisories/RUSTSEC-2023-0031.html>

use std::thread;

fn round() {
    let once = spin::Once::<u64>::new();
    let initialise = |result: Result<u64, ()>| once.try_call_once(|| result).copied();
    thread::scope(|scope| {
        scope.spawn(|| initialise(Err(())));
        scope.spawn(|| assert_eq!(initialise(Ok(7)), Ok(7), "the value is not initialised"));
    });
}

tests!(threads);
