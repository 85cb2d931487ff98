//! Time slices that end in a loop without a system call.

use std::cell::RefCell;
use std::hint::black_box;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread;
use std::time::{Duration, Instant};

use seedbed_supervisor::local::with_tracer;
use seedbed_supervisor::{Failure, Launch, Output, Process, Rules, Site};

use crate::common::guest;

/// The limit on the CPU time of a step that never ends.
const CPU_MAX: Duration = Duration::from_secs(1);

/// The line with which a program asks for `CPU_MAX` in its further steps.
const LOWER_LIMIT: &str = "lower the limit";

/// The steps of the last attempt at a run, and the loops of each attempt.
fn run(launch: &Launch, known: &[Site]) -> (Vec<Output>, Vec<Vec<Site>>) {
    run_with(launch, known, &[])
}

/// Like `run`, with loops that are presumed to be `computations`.
fn run_with(
    launch: &Launch,
    known: &[Site],
    computations: &[Site],
) -> (Vec<Output>, Vec<Vec<Site>>) {
    let mut launch = launch.clone();
    launch.rules = Rules::V5;
    let result = with_tracer(|tracer| {
        let attempts = RefCell::new(Vec::new());
        let (outputs, _) = tracer.with_computations(known, computations, |loops| {
            attempts.borrow_mut().push(loops);
            let mut process = tracer.spawn(&launch).unwrap();
            let first = process.step(0);
            let next = |last: &Output| {
                if last.stdout == [LOWER_LIMIT] {
                    process.set_cpu_max(CPU_MAX);
                }
                Some(process.step(last.wake?))
            };
            std::iter::successors(Some(first), next).collect()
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
#[ignore = "slow"]
fn a_loop_that_is_wrongly_presumed_to_compute_costs_only_an_attempt() {
    let mut launch = guest(|| count_until_stopped(Duration::from_millis(100)));
    launch.cpu_max = CPU_MAX;
    let (expected, attempts) = run(&launch, &[]);
    let (outputs, attempts) = run_with(&launch, &[], &attempts[1]);
    assert_eq!(Vec::from_iter(attempts.iter().map(Vec::len)), [0, 0, 1]);
    assert_eq!(outputs, expected);
}

#[test]
fn a_loop_that_no_thread_ends_runs_as_if_it_had_not_been_suspected() {
    let mut launch = guest(|| count_until_stopped(Duration::MAX));
    launch.cpu_max = CPU_MAX;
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
        launch.cpu_max = Duration::from_secs(60);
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
    launch.cpu_max = CPU_MAX;
    let (outputs, attempts) = run(&launch, &[]);
    assert_eq!(Vec::from_iter(attempts.iter().map(Vec::len)), [0, 1, 0, 1]);
    assert_eq!(outputs.last().unwrap().failure, Some(Failure::Exited(0)));
}

/// Calls `iteration` in one loop, first briefly and then `count` times. The program exits if time
/// slices have slowed the brief use.
fn use_one_loop_twice(count: u64, iteration: fn()) {
    #[inline(never)]
    fn repeat(count: u64, iteration: fn()) {
        (0..black_box(count)).for_each(|_| black_box(iteration)());
    }
    thread::spawn(thread::park);
    thread::sleep(Duration::from_millis(10));
    let begin = Instant::now();
    repeat(4_000, iteration);
    if begin.elapsed() > Duration::from_millis(100) {
        std::process::exit(0);
    }
    thread::sleep(Duration::from_millis(10));
    repeat(count, iteration);
}

#[test]
#[ignore = "slow"]
fn time_slices_hide_no_memory_limit_at_which_no_other_thread_could_run() {
    const LIMIT: u64 = 600_000_000;
    let mut launch =
        guest(|| use_one_loop_twice(u64::MAX, || _ = black_box(vec![1_u8; 64].leak())));
    (launch.memory_max, launch.cpu_max) = (LIMIT, Duration::from_secs(60));
    let (outputs, attempts) = run(&launch, &[]);
    assert!(attempts.len() >= 3, "the loop was never suspected");
    assert_eq!(outputs.last().unwrap().failure, Some(Failure::MemoryLimit(LIMIT)));
}

#[test]
#[ignore = "slow"]
fn time_slices_hide_no_limit_that_is_reached_after_their_loop() {
    let mut launch = guest(|| {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        use_one_loop_twice(300_000_000, || _ = black_box(COUNT.fetch_add(1, SeqCst)));
        println!("{LOWER_LIMIT}");
        thread::sleep(Duration::from_secs(1));
        count_until_stopped(Duration::MAX);
    });
    launch.cpu_max = Duration::from_secs(12);
    let (outputs, _) = run(&launch, &[]);
    let failure = outputs.last().unwrap().failure.clone().unwrap();
    assert!(failure.is_resource_limit(), "{failure:?}");
}
