//! How programs fail and are cleaned up, under the supervisor and in real time.

use std::io::{BufRead, BufReader, ErrorKind};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use nix::fcntl::{AT_FDCWD, OpenHow, openat2};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, getpgid, getpgrp};
use seedbed_supervisor::{Failure, Launch, Output, Process, RealProcess};

use crate::common::{guest, shell};

/// Starts a child, which prints its real id.
const WITH_CHILD: &str = "(read id _ </proc/self/stat; echo $id; exec sleep 99) & wait";

fn real(launch: &Launch) -> (RealProcess, Receiver<Output>) {
    let (sender, outputs) = mpsc::channel();
    (RealProcess::spawn(launch, move |output| drop(sender.send(output))).unwrap(), outputs)
}

fn assert_dies(id: &str) {
    let is_dead = |_| {
        std::thread::sleep(Duration::from_millis(10));
        !std::fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|stat| !stat.contains(") Z"))
    };
    assert!((0..3000).any(is_dead), "process {id} lives on");
}

#[test]
fn a_missing_program_is_an_error() {
    let launch = Launch::new("/missing", "/");
    assert_eq!(Process::spawn(&launch).unwrap_err().kind(), ErrorKind::NotFound);
    assert_eq!(RealProcess::spawn(&launch, drop).unwrap_err().kind(), ErrorKind::NotFound);
}

#[test]
fn exits_and_floods_are_reported() {
    for (script, text, is_limit) in [
        ("exit 3", "exits with status 3", false),
        ("kill -SEGV $$", "is killed by SIGSEGV", false),
        ("kill -9 $$", "is killed by SIGKILL", false),
        ("yes >&2", "writes more than 100000 lines in one step", true),
        ("cat /dev/zero", "writes more than 32 MB in one step", true),
        ("dd if=/dev/zero bs=90M | sleep 99", "uses more than 50 MB of memory", true),
    ] {
        let mut launch = shell(script);
        launch.memory_max = 50_000_000;
        let mut process = Process::spawn(&launch).unwrap();
        let failure = process.step(0, None).failure.expect(script);
        assert_eq!((&*failure.to_string(), failure.is_resource_limit()), (text, is_limit));
        assert_eq!(process.step(1, None).failure.as_ref(), Some(&failure));
        let (_process, outputs) = real(&launch);
        assert_eq!(outputs.iter().find_map(|output| output.failure), Some(failure));
    }
}

#[test]
fn endless_steps_are_ended() {
    for script in ["while :; do :; done", "while :; do (:); done"] {
        let mut launch = shell(script);
        launch.cpu_max = Duration::from_millis(200);
        let failure = Process::spawn(&launch).unwrap().step(0, None).failure.unwrap();
        assert_eq!(failure.to_string(), "computes for more than 0.2 s without waiting", "{script}");
        assert!(!failure.is_supervisor_limit());
    }
}

#[test]
fn blocking_in_a_call_that_is_not_emulated_is_a_limit_of_the_supervisor() {
    let mut launch = guest(|| {
        std::io::stdin().lines().next();
        nix::unistd::mkfifo("pipe", Mode::S_IRWXU).unwrap();
        openat2(AT_FDCWD, "pipe", OpenHow::new()).unwrap();
    });
    let folder = tempfile::tempdir().unwrap();
    launch.folder = folder.path().into();
    let failure = failure_after_line(launch);
    assert!(failure.to_string().starts_with("waits for something that is not simulated"));
    assert!(failure.is_supervisor_limit());
}

/// The failure of a program's second step, in which it gets a line.
fn failure_after_line(mut launch: Launch) -> Failure {
    launch.cpu_max = Duration::from_millis(200);
    let mut process = Process::spawn(&launch).unwrap();
    assert_eq!(process.step(0, None).failure, None);
    process.step(1, Some("go")).failure.unwrap()
}

static FLAG: AtomicBool = AtomicBool::new(false);

/// Waits for a line, and then spins until the flag is set. It counts, so no state recurs.
fn spin_beside(other_thread: fn(), before_spin: fn()) {
    std::io::stdin().lines().next();
    std::thread::spawn(other_thread);
    before_spin();
    std::hint::black_box((0_u64..).find(|_| FLAG.load(SeqCst)));
    std::thread::sleep(Duration::from_secs(99));
}

#[test]
fn a_counting_spin_that_another_thread_would_end_is_a_limit_of_the_supervisor() {
    let failure = failure_after_line(guest(|| {
        let set_later = || {
            std::thread::sleep(Duration::from_millis(10));
            FLAG.store(true, SeqCst);
        };
        spin_beside(set_later, || ());
    }));
    assert_eq!(failure.to_string(), "spins for 0.2 s while another thread could run");
    assert!(failure.is_supervisor_limit());
}

#[test]
fn a_counting_spin_for_a_response_is_a_limit_of_the_supervisor() {
    let failure = failure_after_line(guest(|| {
        let read = || FLAG.store(std::io::stdin().lines().next().is_some(), SeqCst);
        spin_beside(read, || println!("request"));
    }));
    assert!(matches!(failure, Failure::Spinning(_)), "{failure}");
}

fn compute(rounds: u64) {
    (0..rounds).for_each(|round| _ = std::hint::black_box(round));
}

#[test]
fn a_loop_that_measures_its_speed_is_a_limit_of_the_supervisor() {
    let failure = failure_after_line(guest(|| {
        std::io::stdin().lines().next();
        let began = Instant::now();
        let mut rounds = 1_000;
        while began.elapsed() < Duration::from_millis(1) {
            compute(rounds);
            rounds += rounds / 4;
        }
    }));
    assert!(matches!(failure, Failure::FrozenClock(_)), "{failure}");
    assert!(failure.is_supervisor_limit());
}

#[test]
fn an_endless_loop_may_read_the_clock() {
    let failure = failure_after_line(guest(|| {
        std::io::stdin().lines().next();
        loop {
            compute(1_000_000);
            (0..20).for_each(|_| _ = Instant::now());
        }
    }));
    assert!(matches!(failure, Failure::CpuLimit(_)), "{failure}");
}

#[test]
fn an_endless_loop_beside_a_periodic_thread_is_no_spin() {
    let failure = failure_after_line(guest(|| {
        spin_beside(|| (0..999).for_each(|_| std::thread::sleep(Duration::from_millis(10))), || ());
    }));
    assert!(matches!(failure, Failure::CpuLimit(_)), "{failure}");
}

#[test]
fn an_unsupported_call_is_named_until_the_program_goes_on() {
    let launch = guest(|| {
        let ways_on: [fn(); 2] =
            [|| println!("on"), || (0..300).for_each(|_| _ = std::process::id())];
        for go_on in ways_on {
            nix::sys::signalfd::SignalFd::new(&nix::sys::signal::SigSet::empty()).unwrap_err();
            std::io::stdin().lines().next();
            go_on();
            std::io::stdin().lines().next();
        }
    });
    let mut process = Process::spawn(&launch).unwrap();
    let named = [None, Some(""), Some(""), Some("")].map(|line| process.step(0, line));
    let named = named.map(|output| output.unsupported_call);
    assert_eq!(named, [Some("signalfd4"), None, Some("signalfd4"), None]);
}

#[test]
fn a_real_process_takes_long_lines() {
    let (mut process, outputs) = real(&shell("head -n 1"));
    let line = "a".repeat(1_000_000);
    process.send(&line);
    assert!(outputs.iter().flat_map(|output| output.stdout).eq([line]));
}

#[test]
fn children_are_outside_the_terminals_group_and_die_with_a_drop() {
    let mut process = Process::spawn(&shell(WITH_CHILD)).unwrap();
    let (real_process, outputs) = real(&shell(WITH_CHILD));
    let ids = [process.step(0, None), outputs.recv().unwrap()].map(|output| output.stdout.concat());
    let group = |id: &String| getpgid(Some(Pid::from_raw(id.parse().unwrap())));
    assert!(ids.iter().all(|id| group(id).unwrap() != getpgrp()));
    drop((process, real_process));
    assert!(group(&ids[0]).is_err(), "it is not reaped");
    assert_dies(&ids[1]);
}

#[test]
fn children_die_with_their_host() {
    let launch = guest(|| {
        let mut process = Process::spawn(&shell(WITH_CHILD)).unwrap();
        let (_process, outputs) = real(&shell(WITH_CHILD));
        eprintln!("{} {}", process.step(0, None).stdout[0], outputs.recv().unwrap().stdout[0]);
        std::thread::sleep(Duration::from_secs(99));
    });
    let mut command = Command::new(launch.program);
    command.args(launch.arguments).envs(launch.environment);
    let mut host = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let ids = BufReader::new(host.stderr.take().unwrap()).lines().next().unwrap().unwrap();
    host.kill().unwrap();
    host.wait().unwrap();
    assert_eq!(ids.split(' ').flat_map(str::parse::<u32>).count(), 2, "{ids}");
    ids.split(' ').for_each(assert_dies);
}
