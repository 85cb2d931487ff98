//! Programs with many threads: the order in which they wake, their cost, and their limit.

use std::sync::{Barrier, Mutex};
use std::thread::{self, Builder};
use std::time::Duration;

use nix::sys::time::TimeSpec;
use nix::time::{ClockId, ClockNanosleepFlags, clock_nanosleep};
use seedbed_supervisor::local::{Devices, with_tracer};
use seedbed_supervisor::{Failure, Process, Rules};

use crate::common::{MS, guest, run};

fn small_thread() -> Builder {
    Builder::new().stack_size(64 << 10)
}

#[test]
fn many_sleepers_wake_in_the_order_of_their_deadlines() {
    let mut launch = guest(|| {
        let woken = &Mutex::new(Vec::new());
        thread::scope(|scope| {
            // The threads start in another order than that in which they wake.
            for seconds in (0..200).map(|index| 1 + index * 77 % 200) {
                let sleeper = move || {
                    thread::sleep(Duration::from_secs(seconds));
                    woken.lock().unwrap().push(seconds);
                };
                small_thread().spawn_scoped(scope, sleeper).unwrap();
            }
        });
        assert_eq!(*woken.lock().unwrap(), Vec::from_iter(1..=200));
    });
    launch.rules = Rules::V6;
    run(&launch);
}

#[test]
fn ten_times_the_threads_cost_at_most_fifteen_times_the_visits() {
    let mut launch = guest(|| {
        let count = std::env::var("THREADS").unwrap().parse().unwrap();
        let barrier = &Barrier::new(count);
        thread::scope(|scope| {
            for _ in 0..count {
                let work = || {
                    barrier.wait();
                    thread::sleep(Duration::from_secs(1));
                };
                small_thread().spawn_scoped(scope, work).unwrap();
            }
        });
        println!("all threads have ended");
        thread::sleep(Duration::from_secs(60));
    });
    launch.rules = Rules::V6;
    let visits = |count: u32| {
        let mut launch = launch.clone();
        launch.environment.push(("THREADS".into(), count.to_string()));
        let visits = with_tracer(|tracer| {
            let mut process = tracer.spawn_with(&launch, Devices::default()).unwrap();
            let mut output = process.step(0);
            while !output.stdout.iter().any(|line| line.ends_with("all threads have ended")) {
                output = process.step(output.wake.unwrap());
            }
            process.thread_visits().unwrap()
        });
        visits.unwrap()
    };
    // Each step also visits up to 49 threads that wait for a futex, so both counts lie above that.
    let few = visits(100);
    let many = visits(1_000);
    assert!(few >= 100 && many <= 15 * few, "{few} and {many} visits");
}

#[test]
fn a_deadline_of_the_wall_clock_moves_when_that_clock_jumps() {
    let launch = guest(|| {
        let clock = ClockId::CLOCK_REALTIME;
        let deadline = clock.now().unwrap() + TimeSpec::new(60, 0);
        clock_nanosleep(clock, ClockNanosleepFlags::TIMER_ABSTIME, &deadline).unwrap();
    });
    let mut process = Process::spawn(&launch).unwrap();
    let seconds = |wake: Option<u64>| wake.unwrap() / (1_000 * MS);
    assert_eq!(seconds(process.step(0, None).wake), 60);
    process.set_clock_offset(-5_000_000_000);
    assert_eq!(seconds(process.step(61_000 * MS, None).wake), 65);
    process.set_clock_offset(0);
    assert_eq!(process.step(61_000 * MS, None).failure, Some(Failure::Exited(0)));
}

#[test]
#[ignore = "slow"]
fn a_thread_too_many_ends_the_program_or_under_earlier_rules_is_refused() {
    let mut launch = guest(|| {
        let park = || small_thread().spawn(|| thread::sleep(Duration::from_secs(60)));
        assert!((0..5_000).any(|_| park().is_err()));
    });
    launch.cpu_max = Duration::from_secs(100);
    launch.rules = Rules::V5;
    run(&launch);
    launch.rules = Rules::V6;
    let failure = Process::spawn(&launch).unwrap().step(0, None).failure.unwrap();
    assert_eq!(failure, Failure::ThreadLimit(4_096));
    assert!(failure.is_supervisor_limit());
}
