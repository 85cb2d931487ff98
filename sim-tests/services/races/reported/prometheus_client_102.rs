//! Check-then-act in `Family::get_or_create` of the Prometheus client for Rust.
//!
//! A lookup that misses under the read lock releases it, takes the write lock and inserts a new
//! gauge without looking again. If two threads miss, the later insertion replaces a gauge that may
//! already have been raised. That increment is lost, and its decrement wraps the gauge below zero.
//! The fix inserts only into a vacant entry, and downgrades the write lock instead of releasing it.
//!
//! Report: <https://github.com/prometheus/client_rust/pull/102>

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::thread;

const LABEL: &str = "GET";

type Gauges = HashMap<&'static str, AtomicU64>;

struct Family {
    gauges: RwLock<Gauges>,
    is_fixed: bool,
}

impl Family {
    /// Returns the map, locked for reading, with a gauge for `label` in it.
    fn ensure(&self, label: &'static str) -> RwLockReadGuard<'_, Gauges> {
        let reader = self.gauges.read().unwrap();
        if reader.contains_key(label) {
            return reader;
        }
        drop(reader);

        // Another thread can create and raise the gauge before this one has the write lock.
        let mut writer = self.gauges.write().unwrap();
        if self.is_fixed {
            writer.entry(label).or_default();
            RwLockWriteGuard::downgrade(writer)
        } else {
            writer.insert(label, AtomicU64::new(0));
            drop(writer);
            self.gauges.read().unwrap()
        }
    }
}

pub fn round(is_fixed: bool) {
    let family = Arc::new(Family { gauges: RwLock::default(), is_fixed });
    let requests = [(); 2].map(|()| {
        let family = Arc::clone(&family);
        thread::spawn(move || {
            family.ensure(LABEL)[LABEL].fetch_add(1, Ordering::Relaxed);
        })
    });
    for request in requests {
        request.join().unwrap();
    }

    // Both requests end, and each takes back its increment.
    for _ in 0..2 {
        family.ensure(LABEL)[LABEL].fetch_sub(1, Ordering::Relaxed);
    }
    let in_flight = family.ensure(LABEL)[LABEL].load(Ordering::Relaxed);
    assert!(in_flight == 0, "a gauge in use was replaced: it reads {in_flight} instead of 0");
}
