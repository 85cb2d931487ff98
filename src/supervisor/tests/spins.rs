//! Threads that spin on memory.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread;
use std::time::{Duration, Instant};

use seedbed_supervisor::{Failure, Process, Rules, Switch};

use crate::common::{guest, run, under_all_rules};

static TURN: AtomicU32 = AtomicU32::new(0);

fn spin_until(turn: u32) {
    while TURN.load(SeqCst) != turn {
        std::hint::spin_loop();
    }
}

#[test]
fn threads_that_spin_for_each_other_take_turns_and_repeat() {
    let launch = guest(|| {
        let began = Instant::now();
        // Each thread has its own copy. A spinning thread may also be woken by a change of memory
        // that one of its registers points to, and would then spin once more.
        let play = move |turns: [u32; 2]| {
            for turn in turns {
                spin_until(turn);
                println!("{turn} at {:?}", began.elapsed());
                thread::sleep(Duration::from_millis(10));
                TURN.store(turn + 1, SeqCst);
            }
        };
        thread::scope(|scope| {
            scope.spawn(move || play([1, 3]));
            play([0, 2]);
        });
    });
    for launch in under_all_rules(&launch) {
        let outputs = run(&launch);
        let lines = outputs.iter().flat_map(|output| &output.stdout);
        let turns = lines.filter_map(|line| Some(line.split_once(" at ")?.0));
        assert_eq!(Vec::from_iter(turns), ["0", "1", "2", "3"]);
        let spins = Vec::from_iter(outputs.iter().flat_map(|output| &output.switches));
        let [Switch::Spins { thread: one }, Switch::Spins { thread: other }, third] = spins[..]
        else {
            panic!("{spins:?}");
        };
        assert!(one != other && third == spins[0], "{spins:?}");
        (0..3).for_each(|_| assert_eq!(run(&launch), outputs));
    }
}

#[test]
fn a_thread_that_spins_through_a_lock_is_left_without_it() {
    static IS_DONE: Mutex<bool> = Mutex::new(false);
    let mut launch = guest(|| {
        thread::spawn(|| {
            thread::sleep(Duration::from_millis(10));
            *IS_DONE.try_lock().unwrap() = true;
        });
        // The loop begins, at its lowest address, with the lock held.
        let mut is_done = IS_DONE.lock().unwrap();
        while !*std::hint::black_box(&*is_done) {
            drop(is_done);
            is_done = IS_DONE.lock().unwrap();
        }
    });
    launch.rules = Rules::V5;
    assert_eq!(run(&launch).last().unwrap().failure, Some(Failure::Exited(0)));
}

#[test]
fn a_spin_lock_that_is_1_while_it_is_free_is_left_free() {
    static LOCK: AtomicU32 = AtomicU32::new(1);
    let mut launch = guest(|| {
        thread::spawn(|| {
            thread::sleep(Duration::from_millis(10));
            TURN.store(LOCK.load(SeqCst), SeqCst);
        });
        while LOCK.fetch_sub(1, SeqCst) == 1 && TURN.load(SeqCst) == 0 {
            LOCK.store(1, std::sync::atomic::Ordering::Release);
        }
    });
    launch.rules = Rules::V5;
    assert_eq!(run(&launch).last().unwrap().failure, Some(Failure::Exited(0)));
}

#[test]
fn a_spin_for_a_response_lasts_from_step_to_step() {
    let launch = guest(|| {
        thread::spawn(|| TURN.store(std::io::stdin().lines().next().map_or(0, |_| 1), SeqCst));
        spin_until(1);
    });
    let mut process = Process::spawn(&launch).unwrap();
    for now in [0, 1] {
        let output = process.step(now, None);
        assert_eq!((output.wake, output.failure), (None, None));
    }
    assert_eq!(process.step(2, Some("response")).failure, Some(Failure::Exited(0)));
}

#[test]
fn a_signal_reaches_a_spinning_thread() {
    let launch = guest(|| {
        nix::unistd::alarm::set(5);
        spin_until(1);
    });
    let mut process = Process::spawn(&launch).unwrap();
    let wake = process.step(0, None).wake.unwrap();
    assert_eq!(process.step(wake, None).failure, Some(Failure::Killed(nix::libc::SIGALRM)));
}

#[test]
fn a_long_computation_beside_another_thread_is_not_preempted() {
    let outputs = run(&guest(|| {
        thread::spawn(|| thread::sleep(Duration::from_secs(99)));
        (0..10_000_000).for_each(|_| _ = TURN.fetch_add(1, SeqCst));
    }));
    assert_eq!((outputs.len(), &outputs[0].switches[..]), (1, &[][..]));
}

#[test]
fn a_loop_that_reads_no_memory_is_endless() {
    let mut launch = guest(|| {
        thread::spawn(|| thread::sleep(Duration::from_secs(99)));
        #[allow(clippy::empty_loop, reason = "this is the bug")]
        loop {}
    });
    launch.cpu_max = Duration::from_millis(200);
    let output = Process::spawn(&launch).unwrap().step(0, None);
    assert_eq!(output.switches, []);
    assert!(output.failure.unwrap().is_resource_limit());
}

#[test]
fn a_step_with_too_many_spins_is_a_limit_of_the_supervisor() {
    let mut launch = guest(|| {
        let play = |own: u32| loop {
            spin_until(own);
            TURN.store(1 - own, SeqCst);
        };
        thread::spawn(move || play(1));
        play(0);
    });
    launch.cpu_max = Duration::from_millis(300);
    let failure = Process::spawn(&launch).unwrap().step(0, None).failure;
    assert_eq!(failure, Some(Failure::Spinning(launch.cpu_max)));
}
