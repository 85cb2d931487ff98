//! What a server sees of its machine, besides its sockets and its disk.

use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::pthread::{pthread_kill, pthread_self};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};

use crate::common::{guest, shell};
use crate::machines::{SERVER, with_machines};

#[test]
fn a_namespace_shows_its_own_name_and_paths() {
    let script = "uname -n; pwd -P; mkdir /node/sub; cd sub; pwd -P; echo a >/node/f; mv /node/f \
                  /node/sub/g; cat g; realpath g; cp /bin/readlink /node; /node/readlink \
                  /proc/self/exe; test -e /proc/cpuinfo || echo hidden";
    with_machines(&shell(script), 1, |network| {
        network.finish(SERVER);
        let printed = network.machines[SERVER].stdout.join(" ");
        assert_eq!(printed, "machine /node /node/sub a /node/sub/g /node/readlink hidden");
    });
}

#[test]
fn neither_a_link_nor_a_script_shows_the_real_path() {
    let script = "ln -s /node/target link; readlink link; \
                  printf '#! /bin/sh -u\\necho $0 $1 $-' >s; chmod +x s; /node/s word";
    with_machines(&shell(script), 1, |network| {
        network.finish(SERVER);
        assert_eq!(network.machines[SERVER].stdout, ["/node/target", "/node/s word u"]);
    });
}

#[test]
fn a_signalfd_is_readable_while_its_signal_is_pending() {
    let launch = guest(|| {
        let signals = SigSet::from(Signal::SIGUSR1);
        signals.thread_block().unwrap();
        let file = SignalFd::with_flags(&signals, SfdFlags::SFD_NONBLOCK).unwrap();
        let epoll = Epoll::new(EpollCreateFlags::empty()).unwrap();
        epoll.add(&file, EpollEvent::new(EpollFlags::EPOLLIN, 0)).unwrap();
        let (this, began) = (pthread_self(), Instant::now());
        std::thread::spawn(move || {
            sleep(Duration::from_secs(2));
            pthread_kill(this, Signal::SIGUSR1).unwrap();
        });
        let wait = || epoll.wait(&mut [EpollEvent::empty()], 5_000_u16).unwrap();
        assert_eq!((wait(), began.elapsed().as_secs()), (1, 2));
        let info = file.read_signal().unwrap().unwrap();
        assert_eq!((info.ssi_signo, info.ssi_pid), (Signal::SIGUSR1 as u32, std::process::id()));
        assert_eq!((file.read_signal(), wait()), (Ok(None), 0));
    });
    with_machines(&launch, 1, |network| network.finish(SERVER));
}

#[test]
fn shared_memory_ends_with_its_machine() {
    let exists = |id: &str| {
        let table = std::fs::read_to_string("/proc/sysvipc/shm").unwrap();
        table.lines().any(|line| line.split_whitespace().nth(1) == Some(id))
    };
    let mut id = String::new();
    with_machines(&shell("ipcmk --shmem 100"), 1, |network| {
        network.finish(SERVER);
        id = network.machines[SERVER].stdout[0].rsplit(' ').next().unwrap().to_owned();
        assert!(exists(&id));
    });
    assert!(!exists(&id));
}
