//! Bugs in published Go programs outside of locks: foreign memory, a copied node, a shared
//! counter, a closed channel.
//!
//! Each program is written correctly, with the published version as a broken variant.
//! `programs.rs` and `models/elections/raft_node.rs` name the sources.

use std::sync::Arc;

use crate::primitives::channel::Channel;
use crate::primitives::condvar::Condvar;
use crate::primitives::mutex::Mutex;
use crate::sync::Ordering::Relaxed;
use crate::sync::{AtomicBool, AtomicUsize, Plain, broken};

use super::explore::{NO_HANG, NO_RACE, TestCase, case, spawn, test};
use super::violation::always;

/// A text in another language's memory. It exists until it is freed.
struct Foreign {
    text: AtomicUsize,
    allocated: AtomicBool,
}

impl Foreign {
    fn allocate(text: usize) -> Arc<Self> {
        let text = AtomicUsize::new(text);
        let allocated = AtomicBool::new(true);
        Arc::new(Foreign { text, allocated })
    }

    fn read(&self) -> usize {
        always("no memory is read after it is freed", self.allocated.load(Relaxed));
        self.text.load(Relaxed)
    }

    fn free(&self) {
        always("no memory is freed twice", self.allocated.swap(false, Relaxed));
    }
}

/// Kozyra's program passes a text to C and never frees it. C may keep it after the call.
fn foreign_memory() -> TestCase {
    case("foreign-memory", "a string is passed to another language, which reads it later", || {
        let text = Foreign::allocate(42);
        let theirs = Arc::clone(&text);
        let reader = spawn("reader", move || {
            always("it is the text", theirs.read() == 42);
            if broken("foreign-memory/both-free") {
                theirs.free();
            }
        });
        let early = broken("foreign-memory/frees-early");
        if early {
            text.free();
        }
        reader.join();
        if !early && !broken("foreign-memory/leaks") {
            text.free();
        }
        always("allocated memory is freed", !text.allocated.load(Relaxed));
    })
    .breaks("foreign-memory/leaks", "allocated memory is freed")
    .breaks("foreign-memory/frees-early", "no memory is read after it is freed")
    .breaks("foreign-memory/both-free", "no memory is freed twice")
}

/// A node of Go Amu's `RaftNode`: its task finds that it is the leader, and the main task waits for
/// the notification. The original never notifies it. The main task does not check the condition
/// before it waits. And `Start` works on a copy of the node, because its receiver is a value.
fn raft_node() -> TestCase {
    case(
        "raft-node",
        "a node becomes the leader, and the main task waits for the notification",
        || {
            let node = Arc::new((Mutex::new(false), Condvar::new()));
            let theirs = Arc::clone(&node);
            let election = spawn("election", move || {
                let copy = Mutex::new(false);
                let by_value = broken("raft-node/by-value");
                let leader = if by_value { &copy } else { &theirs.0 };
                *leader.lock().expect("nobody panics") = true;
                if !broken("raft-node/never-tells") {
                    theirs.1.notify_all();
                }
            });
            let mut leader = node.0.lock().expect("nobody panics");
            let looks = !broken("raft-node/does-not-look");
            while !looks || !*leader {
                leader = node.1.wait(leader).expect("nobody panics");
                if !looks {
                    break;
                }
            }
            always("the node is the leader", *leader);
            drop(leader);
            election.join();
        },
    )
    .reaches(&["a thread slept"])
    .breaks("raft-node/never-tells", NO_HANG)
    .breaks("raft-node/does-not-look", NO_HANG)
    .breaks("raft-node/by-value", NO_HANG)
}

/// Two tasks of one program count their elections in the same variable.
fn election_count() -> TestCase {
    case("election-count", "two tasks count in one variable, under a lock", || {
        let count = Plain::new(0);
        let shared = Arc::new((Mutex::new(()), count));
        let bump = |name| {
            let shared = Arc::clone(&shared);
            spawn(name, move || {
                let (lock, count) = &*shared;
                let guard = lock.lock().expect("nobody panics");
                let guard = (!broken("election-count/unlocked")).then_some(guard);
                count.set(count.get() + 1);
                drop(guard);
            })
        };
        let tasks = [bump("elect"), bump("proclaim")];
        tasks.into_iter().for_each(|task| task.join());
        always("no update is lost", shared.1.get() == 2);
    })
    .breaks("election-count/unlocked", NO_RACE)
}

/// In Go, receiving from a closed channel returns a zero value. The original treats that as an
/// event, and reads its first part.
fn watch() -> TestCase {
    case("watch", "one task sends an event and closes, another receives", || {
        let events = Arc::new(Channel::new(1));
        let theirs = Arc::clone(&events);
        let store = spawn("store", move || {
            always("it is open", theirs.send(7).is_ok());
            theirs.close();
        });
        let takes_the_end = broken("watch/takes-the-end");
        let mut taken = 0;
        while let Some(event) = events.receive().or(takes_the_end.then_some(0)) {
            always("every received event was sent", event == 7);
            taken += 1;
        }
        always("every event is taken", taken == 1);
        store.join();
    })
    .breaks("watch/takes-the-end", "every received event was sent")
}

/// The original creates its file with mode 0x777 instead of 0o777. That is 3567 in octal: the owner
/// may read and execute the file, but not write it again.
fn mode() -> TestCase {
    case("file-mode", "a task makes a file and writes it again", || {
        let mode = if broken("file-mode/wrong-base") { 0x777 } else { 0o777 };
        let may_write = |mode: u32| mode & 0o200 != 0;
        always("the owner may write again", may_write(mode));
    })
    .breaks("file-mode/wrong-base", "the owner may write again")
}

#[test]
fn defects() {
    test("defects.txt", &[foreign_memory(), raft_node(), election_count(), watch(), mode()]);
}
