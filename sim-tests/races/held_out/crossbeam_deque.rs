//! A work-stealing deque returns some tasks twice, and loses others.
//!
//! crossbeam-deque 0.8.0, fixed in 0.8.1: <https://rustsec.org/advisories/RUSTSEC-2021-0093.html>

use std::{iter, thread};

use crossbeam_deque::Worker;

fn round() {
    let worker = Worker::new_lifo();
    let stealer = worker.stealer();
    let thief = thread::spawn(move || {
        let own = Worker::new_lifo();
        for _ in 0..3 {
            let _ = stealer.steal_batch(&own);
        }
        own
    });
    let mut done = Vec::new();
    for burst in [0..100, 100..200, 200..300] {
        burst.for_each(|task| worker.push(task));
        done.extend(iter::from_fn(|| worker.pop()).take(90));
    }
    for deque in [thief.join().unwrap(), worker] {
        done.extend(iter::from_fn(|| deque.pop()));
    }
    done.sort_unstable();
    assert!(done.into_iter().eq(0..300), "a task is lost or done twice");
}

tests!(threads);
