//! Published Go programs that run in one process, with their bugs, in every interleaving.
//!
//! They come from chapter 4 of Nathan Kozyra's *Mastering Concurrency in Go* (Packt, 2014), and the
//! table of locks from the anonymous article that `models/locks/counter_lock.rs` cites. Each
//! program is written correctly, with the published version as a broken variant, whose switch is
//! in this file. The clock and the hundred thousand tasks run on virtual time, in
//! `sim-tests/go_programs.rs`.

use std::sync::Arc;

use crate::primitives::channel::Channel;
use crate::primitives::mutex::Mutex;
use crate::primitives::rendezvous::Rendezvous;
use crate::primitives::rw_lock::RwLock;
use crate::primitives::wait_group::WaitGroup;
use crate::sync::Ordering::{Acquire, Relaxed, Release};
use crate::sync::{AtomicBool, AtomicUsize, Plain, broken, mark};

use super::explore::{NO_HANG, NO_RACE, TestCase, Thread, case, spawn, test};
use super::trace::say;
use super::violation::always;

/// A file system: a name that refers to one of several files, each with a few cells. Truncating a
/// file and writing each cell are separate steps, as in `WriteFile`. Renaming is a single step.
struct Disk {
    /// The index of the file that the name refers to.
    name: AtomicUsize,
    files: Vec<File>,
    /// After a crash of the machine nothing is written.
    crashed: AtomicBool,
}

struct File {
    length: AtomicUsize,
    cells: [AtomicUsize; 2],
}

impl File {
    fn new(value: usize) -> Self {
        let length = AtomicUsize::new(2);
        let first = AtomicUsize::new(value);
        let second = AtomicUsize::new(value);
        File { length, cells: [first, second] }
    }
}

impl Disk {
    /// The named file with this value, and some other files.
    fn new(value: usize, others: usize) -> Self {
        let files = (0..=others).map(|_| File::new(value)).collect();
        let name = AtomicUsize::new(0);
        Disk { name, files, crashed: AtomicBool::new(false) }
    }

    fn step(&self, step: impl FnOnce()) {
        if !self.crashed.load(Relaxed) {
            step();
        }
    }

    fn crash(&self) {
        say("crashes");
        self.crashed.store(true, Relaxed);
    }

    /// Truncates a file and writes the value.
    fn write(&self, file: usize, value: usize) {
        let file = &self.files[file];
        self.step(|| file.length.store(0, Relaxed));
        for (n, cell) in file.cells.iter().enumerate() {
            self.step(|| cell.store(value, Relaxed));
            self.step(|| file.length.store(n + 1, Relaxed));
        }
    }

    /// Makes the name refer to this file.
    fn rename(&self, file: usize) {
        self.step(|| self.name.store(file, Relaxed));
    }

    /// The content of the named file at the end.
    fn content(&self) -> Vec<usize> {
        let file = &self.files[self.name.load(Relaxed)];
        let cells = file.cells.iter().map(|cell| cell.load(Relaxed));
        cells.take(file.length.load(Relaxed)).collect()
    }
}

/// The state that two writers share.
struct Writers {
    lock: RwLock<()>,
    disk: Disk,
}

impl Writers {
    /// Writes the file as `i`. Kozyra's program takes only the read lock.
    fn write_file(&self, i: usize) {
        if broken("write-file/read-lock") {
            let _guard = self.lock.read();
            self.disk.write(0, i);
        } else {
            let _guard = self.lock.write();
            self.disk.write(0, i);
        }
    }
}

/// Kozyra has ten writers. Two are sufficient to show the same behaviour.
fn two_writers() -> TestCase {
    case("write-file", "two tasks write one file, under a lock", || {
        let shared = Arc::new(Writers { lock: RwLock::new(()), disk: Disk::new(9, 0) });
        let writer = |name, i| {
            let shared = Arc::clone(&shared);
            spawn(name, move || shared.write_file(i))
        };
        let writers = [writer("writer 1", 1), writer("writer 2", 2)];
        writers.into_iter().for_each(Thread::join);
        let content = shared.disk.content();
        say(format!("reads {content:?}"));
        always("the file holds one whole value", content == [1, 1] || content == [2, 2]);
    })
    .breaks("write-file/read-lock", "the file holds one whole value")
}

/// The machine may crash at any step of a write. The correct version writes another file, syncs it
/// and renames it.
fn crash() -> TestCase {
    case("write-file", "a task writes a file, and the machine crashes", || {
        let disk = Arc::new(Disk::new(9, 1));
        let theirs = Arc::clone(&disk);
        let writer = spawn("writer", move || {
            if broken("write-file/in-place") {
                theirs.write(0, 1);
            } else if broken("write-file/no-sync") {
                // Without a sync, writes reach the disk in any order. Here the new name comes
                // first.
                theirs.rename(1);
                theirs.write(1, 1);
            } else {
                theirs.write(1, 1);
                theirs.rename(1);
            }
        });
        disk.crash();
        writer.join();
        let content = disk.content();
        say(format!("reads {content:?}"));
        mark(if content == [1, 1] { "the new value is there" } else { "the old value is there" });
        always("after a crash the file is old or new", content == [9, 9] || content == [1, 1]);
    })
    .reaches(&["the new value is there", "the old value is there"])
    .breaks("write-file/in-place", "after a crash the file is old or new")
    .breaks("write-file/no-sync", "after a crash the file is old or new")
}

/// Each writer reports its end over an unbuffered channel, and the main task must receive all
/// reports.
fn acknowledged() -> TestCase {
    case("write-file", "two tasks report their end, and the main task receives the reports", || {
        let done = Arc::new(Rendezvous::new());
        let writer = |name| {
            let done = Arc::clone(&done);
            spawn(name, move || always("nobody closes it", done.send(true).is_ok()))
        };
        let writers = [writer("writer 1"), writer("writer 2")];
        let heard = if broken("write-file/listens-once") { 1 } else { 2 };
        for _ in 0..heard {
            done.receive();
        }
        writers.into_iter().for_each(Thread::join);
    })
    .preemptions(3)
    .reaches(&["a thread slept"])
    .breaks("write-file/listens-once", NO_HANG)
}

/// A counter that is incremented by a call into another language: read, call, write back.
fn opaque_call() -> TestCase {
    case("increment", "two tasks increment a counter through an opaque call, under a lock", || {
        fn increment(number: usize) -> usize {
            number + 1
        }
        let my_number = AtomicUsize::new(0);
        let shared = Arc::new((Mutex::new(()), my_number));
        let bump = |name| {
            let shared = Arc::clone(&shared);
            spawn(name, move || {
                let (lock, my_number) = &*shared;
                let guard = lock.lock().expect("nobody panics");
                if broken("increment/unlocked") {
                    drop(guard);
                    my_number.store(increment(my_number.load(Relaxed)), Relaxed);
                } else {
                    my_number.store(increment(my_number.load(Relaxed)), Relaxed);
                    drop(guard);
                }
            })
        };
        let tasks = [bump("task 1"), bump("task 2")];
        tasks.into_iter().for_each(Thread::join);
        always("no update is lost", shared.1.load(Relaxed) == 2);
    })
    .breaks("increment/unlocked", "no update is lost")
}

/// A table of locks that another task fills. The original sleeps for a second, and then takes a
/// lock from it.
fn table_of_locks() -> TestCase {
    case("lock-table", "a task fills a table of locks, another takes one out", || {
        let table = Arc::new(Mutex::new(Vec::<Arc<Mutex<()>>>::new()));
        let filled = Arc::new(WaitGroup::new());
        filled.add(1);
        let (theirs, done) = (Arc::clone(&table), Arc::clone(&filled));
        let filler = spawn("filler", move || {
            theirs.lock().expect("nobody panics").push(Arc::new(Mutex::new(())));
            done.done();
        });
        // No sleep guarantees that the other task has run.
        if !broken("lock-table/sleeps") {
            filled.wait();
        }
        let found = table.lock().expect("nobody panics").first().cloned();
        always("the lock is there", found.is_some_and(|lock| lock.lock().is_ok()));
        filler.join();
    })
    .breaks("lock-table/sleeps", "the lock is there")
}

/// A task that adds itself to the group may do so after the main task has stopped waiting.
fn adds_itself() -> TestCase {
    case("clock-group", "a task is added to a wait group by whoever starts it", || {
        let finished = AtomicBool::new(false);
        let shared = Arc::new((WaitGroup::new(), finished));
        let theirs = Arc::clone(&shared);
        let inside = broken("clock-group/adds-itself");
        if !inside {
            shared.0.add(1);
        }
        let task = spawn("task", move || {
            if inside {
                theirs.0.add(1);
            }
            theirs.1.store(true, Relaxed);
            theirs.0.done();
        });
        shared.0.wait();
        always("the task is done after the wait", shared.1.load(Relaxed));
        task.join();
    })
    .reaches(&["a thread slept"])
    .breaks("clock-group/adds-itself", "the task is done after the wait")
}

/// The clock's task never reports its end, as Kozyra admits.
fn never_done() -> TestCase {
    case("clock-group", "the clock's task reports its end", || {
        let group = Arc::new(WaitGroup::new());
        group.add(1);
        let theirs = Arc::clone(&group);
        let clock = spawn("clock", move || {
            if !broken("clock-group/never-done") {
                theirs.done();
            }
        });
        group.wait();
        clock.join();
    })
    .breaks("clock-group/never-done", NO_HANG)
}

/// The clock's printer and updater as separate tasks. Printing needs the read lock.
fn clock_reads() -> TestCase {
    case("clock-lock", "one task updates time and count, another prints both", || {
        let current_time = AtomicUsize::new(0);
        let total_changes = AtomicUsize::new(0);
        let shared = Arc::new((RwLock::new(()), (current_time, total_changes)));
        let theirs = Arc::clone(&shared);
        let updater = spawn("updater", move || {
            let (lock, (now, total_changes)) = &*theirs;
            let _guard = lock.write();
            now.store(10, Relaxed);
            total_changes.store(1, Relaxed);
        });
        let (lock, (now, total_changes)) = &*shared;
        let guard = (!broken("clock-lock/no-read-lock")).then(|| lock.read());
        let printed = (now.load(Relaxed), total_changes.load(Relaxed));
        drop(guard);
        say(format!("prints {printed:?}"));
        if printed == (10, 1) {
            mark("an update was printed");
        }
        always("no torn print", printed == (0, 0) || printed == (10, 1));
        updater.join();
    })
    .reaches(&["an update was printed"])
    .breaks("clock-lock/no-read-lock", "no torn print")
}

/// Ten values through an unbuffered channel, then `done`. The main task may
/// end before the consumer has printed the last one. No lock is wrong there, but the count shows
/// it.
fn producer_and_consumer<const VALUES: usize>(about: &'static str) -> TestCase {
    case("producer-consumer", about, || {
        let comm = Arc::new(Rendezvous::new());
        let done = Arc::new(Rendezvous::new());
        let printed = Arc::new(AtomicUsize::new(0));
        let (out, over) = (Arc::clone(&comm), Arc::clone(&done));
        let producer = spawn("producer", move || {
            for _ in 0..VALUES {
                always("somebody receives", out.send(true).is_ok());
            }
            always("somebody waits for the end", over.send(true).is_ok());
            out.close();
        });
        let (into, count) = (Arc::clone(&comm), Arc::clone(&printed));
        let consumer = spawn("consumer", move || {
            while into.receive().is_some() {
                count.fetch_add(1, Relaxed);
            }
        });
        done.receive();
        let at_the_end = printed.load(Relaxed);
        mark(if at_the_end == VALUES { "all was printed" } else { "the last print was missed" });
        producer.join();
        consumer.join();
        always("all is received", printed.load(Relaxed) == VALUES);
    })
    .reaches(&["all was printed", "the last print was missed"])
}

/// A flag that publishes a value, from the end of the chapter, which is about atomics.
fn publication() -> TestCase {
    case("publication", "one task writes a value and sets a flag, another reads the value", || {
        let value = Plain::new(0);
        let ready = AtomicBool::new(false);
        let shared = Arc::new((value, ready));
        let theirs = Arc::clone(&shared);
        let writer = spawn("writer", move || {
            let (value, ready) = &*theirs;
            value.set(42);
            ready.store(true, if broken("publication/relaxed") { Relaxed } else { Release });
        });
        let (value, ready) = &*shared;
        if ready.load(Acquire) {
            mark("the flag was seen");
            always("the complete value is seen", value.get() == 42);
        }
        writer.join();
    })
    .reaches(&["the flag was seen"])
    .breaks("publication/relaxed", NO_RACE)
}

/// A lock that is held during a callback from another language.
fn callback() -> TestCase {
    case("callback", "a call into another language calls back", || {
        let lock = Arc::new(Channel::new(1));
        always("it is free", lock.send(()).is_ok());
        let square = |number: usize| {
            lock.receive();
            let squared = number * number;
            always("it was held", lock.send(()).is_ok());
            squared
        };
        let held = broken("callback/holds-the-lock");
        if held {
            lock.receive();
        }
        always("five squared", square(5) == 25);
        if held {
            always("it was held", lock.send(()).is_ok());
        }
    })
    .breaks("callback/holds-the-lock", NO_HANG)
}

#[test]
fn files() {
    test("program_files.txt", &[two_writers(), crash(), acknowledged()]);
}

#[test]
fn other_programs() {
    let cases = [
        opaque_call(),
        callback(),
        table_of_locks(),
        adds_itself(),
        never_done(),
        clock_reads(),
        producer_and_consumer::<2>("a producer sends two values, and then reports its end")
            .preemptions(3),
        producer_and_consumer::<10>("the same with all ten values").preemptions(1),
        publication(),
    ];
    test("programs.txt", &cases);
}
