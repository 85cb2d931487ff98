//! Time slices that end in a loop without a system call.

use std::cell::RefCell;
use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use seedbed_supervisor::local::with_tracer;
use seedbed_supervisor::{Failure, Launch, Output, Process, Rules, Site};

use crate::common::guest;

/// The steps of the last attempt at a run, and the loops of each attempt.
fn run(launch: &Launch, known: &[Site]) -> (Vec<Output>, Vec<Vec<Site>>) {
    let mut launch = launch.clone();
    launch.rules = Rules::V5;
    let result = with_tracer(|tracer| {
        let attempts = RefCell::new(Vec::new());
        let outputs = tracer.with_busy_loops(known, |loops| {
            attempts.borrow_mut().push(loops);
            let mut process = tracer.spawn(&launch).unwrap();
            let first = process.step(0);
            std::iter::successors(Some(first), |last| Some(process.step(last.wake?))).collect()
        });
        (outputs, attempts.take())
    });
    result.unwrap()
}

/// Counts until a thread that sleeps for `sleep` sets a flag, and prints the count.
fn count_until_stopped(sleep: Duration) {
    static IS_STOPPED: AtomicBool = AtomicBool::new(false);
    thread::spawn(move || {
        thread::sleep(sleep);
        IS_STOPPED.store(true, SeqCst);
    });
    println!("{:?}", (0..u64::MAX).find(|_| IS_STOPPED.load(SeqCst)));
}

#[test]
fn a_loop_that_counts_until_another_thread_acts_ends_at_the_same_count() {
    let launch = guest(|| count_until_stopped(Duration::from_millis(100)));
    let (outputs, attempts) = run(&launch, &[]);
    assert_eq!(outputs.last().unwrap().failure, Some(Failure::Exited(0)));
    assert_eq!(Vec::from_iter(attempts.iter().map(Vec::len)), [0, 1]);
    assert_eq!(run(&launch, &[]), (outputs.clone(), attempts.clone()));
    assert_eq!(run(&launch, &attempts[1]), (outputs, attempts[1..].to_vec()));
}

#[test]
fn a_loop_that_no_thread_ends_runs_as_if_it_had_not_been_suspected() {
    let mut launch = guest(|| count_until_stopped(Duration::MAX));
    launch.cpu_max = Duration::from_secs(1);
    let (outputs, attempts) = run(&launch, &[]);
    assert_eq!(Vec::from_iter(attempts.iter().map(Vec::len)), [0, 1, 0]);
    assert!(matches!(&outputs[..], [only] if only.failure.as_ref().unwrap().is_resource_limit()));
}

#[test]
fn memory_that_fills_while_another_thread_is_ready_is_a_limit_of_the_supervisor() {
    let launch = guest(|| {
        let other = thread::spawn(thread::park);
        thread::sleep(Duration::from_micros(10));
        if std::env::var_os("WAKES").is_some() {
            other.thread().unpark();
        }
        loop {
            black_box(vec![1_u8; 100_000].leak());
        }
    });
    const LIMIT: u64 = 600_000_000;
    for (name, failure) in
        [("WAKES", Failure::Starvation(LIMIT)), ("_", Failure::MemoryLimit(LIMIT))]
    {
        let mut launch = launch.clone();
        (launch.rules, launch.memory_max) = (Rules::V5, LIMIT);
        launch.environment.push((name.into(), "1".into()));
        assert_eq!(Process::spawn(&launch).unwrap().step(0, None).failure, Some(failure));
    }
}

#[test]
fn time_slices_that_outlast_the_program_are_kept_only_if_it_reaches_a_limit_without_them() {
    let mut launch = guest(|| {
        thread::spawn(|| count_until_stopped(Duration::MAX));
        thread::sleep(Duration::from_millis(100));
    });
    launch.cpu_max = Duration::from_secs(1);
    let (outputs, attempts) = run(&launch, &[]);
    assert_eq!(Vec::from_iter(attempts.iter().map(Vec::len)), [0, 1, 0, 1]);
    assert_eq!(outputs.last().unwrap().failure, Some(Failure::Exited(0)));
}
