//! Common kinds of race. Each function runs one round, with its fix or without.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;

/// Runs two closures on a new thread each.
fn in_parallel(one: impl FnOnce() + Send, other: impl FnOnce() + Send) {
    thread::scope(|scope| {
        scope.spawn(one);
        scope.spawn(other);
    });
}

/// An increment is a load and a store, neither of which has the prefix `lock`.
pub fn load_and_store(is_fixed: bool) {
    let count = Box::new(AtomicU64::new(0));
    let increment = || match is_fixed {
        true => _ = count.fetch_add(1, Ordering::AcqRel),
        false => count.store(count.load(Ordering::Acquire) + 1, Ordering::Release),
    };
    in_parallel(increment, increment);
    assert_eq!(count.into_inner(), 2, "an update is lost");
}

/// A thread says that a value is ready before it stores the value.
pub fn early_flag(is_fixed: bool) {
    let (is_ready, value) = (AtomicBool::new(false), Mutex::new(None));
    let publish = || {
        is_ready.store(!is_fixed, Ordering::SeqCst);
        *value.lock().unwrap() = Some(1);
        is_ready.store(true, Ordering::SeqCst);
    };
    let read = || {
        if is_ready.load(Ordering::SeqCst) {
            assert!(value.lock().unwrap().is_some(), "the value is ready, but missing");
        }
    };
    in_parallel(publish, read);
}

/// Two transfers take the locks of their accounts in opposite orders.
pub fn lock_order(is_fixed: bool) {
    let accounts = [Mutex::new(10), Mutex::new(10)];
    let transfer = |from: usize, to: usize| {
        let (first, second, change) =
            if is_fixed && from > to { (to, from, -1) } else { (from, to, 1) };
        let (mut first, mut second) =
            (accounts[first].lock().unwrap(), accounts[second].lock().unwrap());
        *first -= change;
        *second += change;
    };
    in_parallel(|| transfer(0, 1), || transfer(1, 0));
}
