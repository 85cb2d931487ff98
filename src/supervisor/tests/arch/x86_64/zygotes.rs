//! A clone of a zygote gives the same run as a start by `exec`.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::{Duration, SystemTime};
use std::{fs, thread};

use nix::libc;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::eventfd::EventFd;
use nix::sys::signal::{SigSet, Signal};
use seedbed_supervisor::Launch;
use seedbed_supervisor::local::{Tracer, Zygotes, with_tracer};

use crate::common::{guest, inside, shell};
use crate::inputs::{State, python};
use crate::profile::Engine;

/// Runs a program after each of the `changes` of the usual state, with zygotes and without. Returns
/// the number of clones.
fn compare(launch: &Launch, changes: &[&str]) -> usize {
    let test = |tracer: &Tracer| {
        let mut zygotes = Zygotes::default();
        for change in changes {
            let state = State::new(change);
            let outputs = state.run(tracer, launch, Some((&state.inputs(), &mut zygotes)));
            let expected = State::new(change).run(tracer, launch, None);
            assert_eq!(outputs, expected, "{:?}: {change}", launch.arguments);
        }
        zygotes.clones()
    };
    with_tracer(test).unwrap()
}

/// States that differ in the file `a`, so that a zygote is made where the program opens it.
const STATES: [&str; 4] = ["echo 1 > a", "echo 22 > a", "echo 333 > a", "echo 4444 > a"];

#[test]
fn a_clone_has_the_processes_files_clock_and_random_bytes_of_its_start() {
    let script = "ls -i . /bin/sh /proc/self/stat; date +%N >&2; exec 7< d/b 8<&7 9< d/b; cd d; \
                  head -c 2 <&7; text=$(head -c 2 - ../a <&8); echo $text $$; cat <&7; cat <&9; \
                  ls -i .. . /bin/sh /proc/self/stat; date +%N; od -N4 /dev/urandom; sleep 1; cat";
    assert_eq!(compare(&shell(script), &STATES), 2);
    assert_eq!(inside(Engine::Docker, || compare(&shell(script), &STATES)), 2);
}

#[test]
fn no_zygote_is_cloned_for_a_state_in_which_its_start_would_differ() {
    for (script, change) in [
        ("test -e d/c; echo $?", ": > d/c"),
        ("test -e /tmp/seedbed-c; echo $?", ": > ../tmp/seedbed-c"),
        ("test -e /proc/self/cwd/c; echo $?", ": > c"),
        ("test -r link; echo $?", "rm d/b"),
        ("test -s a; echo $?", ": > a"),
        ("test -x a; echo $?", "chmod +x a"),
        ("test a -nt d; echo $?", "newer=a"),
        ("read text < a; echo $text", "printf abcdefgX > a"),
        ("echo d/*", "mv d/b d/c"),
        ("./tool", "echo '#!/bin/echo' > tool"),
    ] {
        assert_eq!(compare(&shell(script), &["", "", "", change]), 1, "{script}");
    }
}

#[test]
fn a_clone_gets_its_own_input() {
    let inputs =
        ["seq 2", "seq 2", "seq 2", "seq 3", "seq 4", "", "seq 3000", "seq 3001", "seq 3002"];
    for script in ["cksum; : > new; cat", "read line; : > new; echo $line; cksum"] {
        assert!(compare(&shell(script), &inputs) >= 2, "{script}");
    }
}

#[test]
fn a_clone_has_the_threads_of_its_start() {
    let launch = guest(|| {
        let (mut reader, mut writer) = std::io::pipe().unwrap();
        let (epoll, counter) =
            (Epoll::new(EpollCreateFlags::empty()).unwrap(), EventFd::new().unwrap());
        epoll.add(&counter, EpollEvent::new(EpollFlags::EPOLLIN, 7)).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| {
                SigSet::from(Signal::SIGUSR1).thread_block().unwrap();
                let mut events = [EpollEvent::empty()];
                epoll.wait(&mut events, EpollTimeout::NONE).unwrap();
                let status = fs::read_to_string("/proc/thread-self/status").unwrap();
                println!("{} {status}", events[0].data());
            });
            scope.spawn(|| println!("{:?} {:?}", reader.read(&mut [0; 9]), SystemTime::now()));
            scope.spawn(|| thread::sleep(Duration::from_secs(1)));
            (0..50).for_each(|_| thread::yield_now());
            writer.write_all(&fs::read("a").unwrap()).unwrap();
            counter.write(1).unwrap();
            scope.spawn(|| println!("{}", RandomState::new().hash_one(0)));
        });
    });
    assert_eq!(compare(&launch, &STATES), 2);
    assert_eq!(inside(Engine::Docker, || compare(&launch, &STATES)), 2);
}

#[test]
#[ignore = "needs cpython"]
fn a_clone_has_the_memory_that_a_fork_would_lack_and_shares_none() {
    let launch = python(&[
        "import mmap, os, random, time",
        "omitted, wiped = [mmap.mmap(-1, 1, mmap.MAP_PRIVATE) for _ in range(2)]",
        "omitted.madvise(mmap.MADV_DONTFORK)",
        &format!("wiped.madvise({})", libc::MADV_WIPEONFORK),
        "omitted[0] = wiped[0] = 1",
        "os.getpid()",
        "shared = mmap.mmap(-1, 1)",
        "size = os.path.getsize('a')",
        "shared[0] += size",
        "print(omitted[0], wiped[0], shared[0], time.time(), random.random())",
        "print(os.wait() if os.fork() else os._exit(wiped[0]))",
    ]);
    assert_eq!(compare(&launch, &STATES), 2);
}

#[test]
fn a_clone_has_the_byte_that_its_start_has_left_in_a_pipe() {
    let launch = guest(|| {
        let (reader, mut writer) = std::io::pipe().unwrap();
        writer.write_all(b"*").unwrap();
        writer.write_all(&fs::read("a").unwrap()).unwrap();
        drop(writer);
        println!("{:?}", std::io::read_to_string(reader));
    });
    assert_eq!(compare(&launch, &STATES), 2);
}

#[test]
fn a_program_with_an_open_socket_leaves_an_earlier_zygote() {
    let launch = guest(|| {
        let (mut one, mut other) = UnixStream::pair().unwrap();
        one.write_all(&fs::read("a").unwrap()).unwrap();
        println!("{:?}", other.read(&mut [0; 9]));
    });
    assert_eq!(compare(&launch, &STATES), 1);
}

#[test]
fn a_program_starts_by_exec_if_its_clone_fails() {
    let launch = guest(|| {
        let (epoll, counter) =
            (Epoll::new(EpollCreateFlags::empty()).unwrap(), EventFd::from_value(1).unwrap());
        epoll.add(&counter, EpollEvent::new(EpollFlags::EPOLLIN | EpollFlags::EPOLLET, 0)).unwrap();
        // No clone can have an edge that is already consumed.
        let poll = || epoll.wait(&mut [EpollEvent::empty()], EpollTimeout::ZERO);
        println!("{:?} {:?} {:?}", poll(), fs::read("a"), poll());
    });
    assert_eq!(compare(&launch, &STATES[..3]), 0);
}

#[test]
fn a_clone_has_read_the_files_of_the_host_that_its_start_has() {
    let launch = shell("read line < /etc/passwd; cat a");
    let files = BTreeSet::from([fs::canonicalize("/etc/passwd").unwrap()]);
    let test = |tracer: &Tracer| {
        let mut zygotes = Zygotes::default();
        for state in STATES.map(State::new) {
            state.run(tracer, &launch, Some((&state.inputs(), &mut zygotes)));
            assert_eq!(state.outside.leftovers(&files), files);
        }
        zygotes.clones()
    };
    assert_eq!(with_tracer(test).unwrap(), 2);
}
