//! A lookup that waits for a value, and is polled with another waker, reaches unreachable code.
//!
//! quick_cache 0.6.19, fixed in 0.6.20: <https://github.com/arthurprs/quick-cache/pull/104>

use std::pin::pin;
use std::task::{Context, Waker};
use std::thread;

use crate::harness::block_on;

fn round() {
    let cache = quick_cache::sync::Cache::<u8, u8>::new(10);
    let guard = block_on(cache.get_value_or_guard_async(&0)).unwrap_err();
    let mut lookup = pin!(cache.get_value_or_guard_async(&0));
    assert!(lookup.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    thread::scope(|scope| {
        scope.spawn(move || guard.insert(1).unwrap());
        assert_eq!(block_on(lookup).ok(), Some(1), "the lookup misses the value");
    });
}

tests!(threads);
