//! A leader with its followers, and tasks that make calls into another language.

use std::sync::Arc;

use crate::primitives::broadcast::Broadcast;
use crate::primitives::watched::Watched;
use crate::sync::Ordering::Relaxed;
use crate::sync::{AtomicUsize, broken, mark};

use super::explore::{NO_HANG, TestCase, Thread, case, spawn, test};
use super::violation::always;

fn broadcast() -> TestCase {
    case("broadcast", "a leader hands two writes to two followers", || {
        let writes = Arc::new(Broadcast::new(2, 1));
        let followers = [("follower 0", 0), ("follower 1", 1)].map(|(name, me)| {
            let writes = Arc::clone(&writes);
            spawn(name, move || {
                let got: Vec<_> = std::iter::from_fn(|| writes.receive(me)).collect();
                always("each follower has all writes in order", got == [1, 2]);
            })
        });
        always("it is open", writes.send(1) && writes.send(2));
        writes.close();
        followers.into_iter().for_each(Thread::join);
    })
    .preemptions(2)
    .reaches(&["a thread slept"])
    .breaks("broadcast/shares-items", "each follower has all writes in order")
    .breaks("broadcast/wakes-one", NO_HANG)
}

fn deadlock() -> TestCase {
    case("watched", "two tasks take two locks in opposite orders", || {
        let locks = Arc::new(Watched::new(2));
        let both = |locks: &Watched, me: usize| {
            let first = locks.lock(me, me);
            always("who holds nothing is not refused", first.is_ok());
            match locks.lock(me, 1 - me) {
                Ok(_second) => always(
                    "only who waits is reported",
                    locks.report().iter().all(|it| it.task != me),
                ),
                Err(cycle) => {
                    mark("a deadlock was reported");
                    always(
                        "the report names both",
                        cycle.iter().map(|it| it.task).eq([me, 1 - me]),
                    );
                }
            }
        };
        let theirs = Arc::clone(&locks);
        let other = spawn("task 1", move || both(&theirs, 1));
        both(&locks, 0);
        other.join();
    })
    .preemptions(3)
    .reaches(&["a deadlock was reported"])
    .breaks("watched/unlisted", NO_HANG)
    .breaks("watched/stays-listed", "only who waits is reported")
}

/// C has no function with several results, so they come in a struct. Each call needs its own.
fn several_results() -> TestCase {
    case("results", "two tasks call a foreign function with two results", || {
        let new = || Arc::new([AtomicUsize::new(0), AtomicUsize::new(0)]);
        let shared = new();
        let tasks = [("task 1", 5), ("task 2", 6)].map(|(name, number)| {
            let results = if broken("results/static") { Arc::clone(&shared) } else { new() };
            spawn(name, move || {
                results[0].store(number, Relaxed);
                results[1].store(number * number, Relaxed);
                let got = results.each_ref().map(|result| result.load(Relaxed));
                always("both results are of this call", got == [number, number * number]);
            })
        });
        tasks.into_iter().for_each(Thread::join);
    })
    .breaks("results/static", "both results are of this call")
}

#[test]
fn followers_and_foreign_calls() {
    test("followers.txt", &[broadcast(), deadlock(), several_results()]);
}
