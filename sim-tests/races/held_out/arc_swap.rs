//! `compare_and_swap` with a guard replaces a value other than the guard's.
//!
//! arc-swap 0.2.0, fixed in 0.3.0: <https://github.com/vorner/arc-swap/commit/e4fbadf>

use std::sync::Arc;
use std::{ptr, thread};

fn round() {
    let counter = arc_swap::ArcSwap::from(Arc::new(0));
    let increment = |_| loop {
        let current = counter.peek();
        let expected = ptr::from_ref(&*current);
        let next = Arc::new(*current + 1);
        if ptr::eq(&*counter.compare_and_swap(current, next), expected) {
            break;
        }
    };
    thread::scope(|scope| {
        scope.spawn(|| (0..3).for_each(increment));
        scope.spawn(|| (0..3).for_each(increment));
    });
    assert_eq!(*counter.load(), 6, "an update is lost");
}

tests!(threads);
