//! What the seeds of a single node do to its threads: preemptions, wake-ups and time slices.
#![cfg(target_os = "linux")]

use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::mpsc::{self, TrySendError};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};
use std::{hint, thread};

use seedbed_cluster::Cluster;

/// The writer's two stores must both be around the reader's second load, and after its first one.
fn read_twice() {
    static VALUE: AtomicU32 = AtomicU32::new(0);
    let writer = thread::spawn(|| [1, 2].map(|value| VALUE.store(value, SeqCst)));
    let seen = [VALUE.load(SeqCst), VALUE.load(SeqCst)];
    writer.join().unwrap();
    assert_ne!(seen, [0, 1]);
}

#[test]
#[should_panic = "preemptions to 2, "]
fn a_window_between_two_loads_is_hit_and_shrunk_to_its_two_preemptions() {
    Cluster::blocking_single(read_twice).simulate(0..500).assert_holds();
}

#[test]
#[ignore = "slow"]
fn preemptions_outlast_the_start_of_a_child_process() {
    let cluster = Cluster::blocking_single(|| {
        assert!(Command::new("true").status().unwrap().success());
        assert!(Command::new("no-such-program").status().is_err());
        read_twice();
    });
    cluster.simulate(0..500).assert_panics("[0, 1]");
}

/// Coverage has seen many loads with another ordering before those of the race.
#[test]
#[ignore = "slow"]
fn a_late_arm_of_a_match_has_its_points() {
    let cluster = Cluster::blocking_single(|| {
        let other = AtomicU32::new(0);
        (0..50).for_each(|_| _ = other.load(std::sync::atomic::Ordering::Relaxed));
        read_twice();
    });
    cluster.simulate(0..500).assert_panics("[0, 1]");
}

fn wait_for_flag(checks_again: bool) {
    let (flag, changed) = (Mutex::new(false), Condvar::new());
    thread::scope(|scope| {
        let guard = flag.lock().unwrap();
        scope.spawn(|| {
            thread::sleep(Duration::from_secs(1));
            *flag.lock().unwrap() = true;
            changed.notify_one();
        });
        let guard = changed.wait(guard).unwrap();
        assert!(
            *changed.wait_while(guard, |is_set| checks_again && !*is_set).unwrap(),
            "too early"
        );
    });
}

#[test]
#[ignore = "slow"]
fn a_wait_without_a_loop_meets_a_spurious_wake_up() {
    Cluster::blocking_single(|| wait_for_flag(false)).simulate(0..120).assert_panics("too early");
    Cluster::blocking_single(|| wait_for_flag(true)).simulate(0..120).assert_holds();
}

/// Unless the notifier `locks`, its wake-up may come between the waiter's check and its wait.
fn notify(locks: bool) {
    let (lock, changed, flag) = (Mutex::new(()), Condvar::new(), AtomicBool::new(false));
    thread::scope(|scope| {
        scope.spawn(|| drop(changed.wait_while(lock.lock().unwrap(), |()| !flag.load(SeqCst))));
        scope.spawn(|| {
            let _guard = locks.then(|| lock.lock());
            flag.store(true, SeqCst);
            changed.notify_one();
        });
    });
}

#[test]
#[ignore = "slow"]
fn a_notification_without_the_lock_is_lost() {
    Cluster::blocking_single(|| notify(false)).simulate(0..500).assert_violated("steps end");
    Cluster::blocking_single(|| notify(true)).simulate(0..500).assert_holds();
}

/// In this workspace tokio is optimised, but the instances of its generic functions in this test
/// are not. The task must run before its parent goes on, and then stop before a load of tokio's.
#[test]
#[ignore = "slow"]
fn a_task_that_checks_before_it_subscribes_misses_its_notification() {
    static FLAG: AtomicBool = AtomicBool::new(false);
    static CHANGED: tokio::sync::Notify = tokio::sync::Notify::const_new();
    let cluster = Cluster::single(async || {
        let task = tokio::spawn(async {
            if !FLAG.load(SeqCst) {
                CHANGED.notified().await;
            }
        });
        FLAG.store(true, SeqCst);
        CHANGED.notify_waiters();
        task.await.unwrap();
    });
    cluster.simulate(0..3_000).assert_violated("steps end");
}

#[test]
#[ignore = "slow"]
fn many_yields_are_no_hang_but_endless_ones_are() {
    let cluster = |rounds: u64| {
        Cluster::blocking_single(move || (0..rounds).for_each(|_| thread::yield_now()))
    };
    cluster(50_000).simulate(0..1).assert_holds();
    cluster(u64::MAX).simulate(0..1).assert_violated("steps end");
}

fn reply_within_30_ms() {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || sender.send(()));
    receiver.recv_timeout(Duration::from_millis(30)).expect("it is late");
}

#[test]
#[ignore = "slow"]
fn a_thread_starves_for_more_than_25_ms_only_on_request() {
    let cluster = || Cluster::blocking_single(reply_within_30_ms);
    cluster().simulate(0..300).assert_holds();
    cluster().starvation(Duration::from_secs(1)).simulate(0..300).assert_panics("it is late");
}

#[test]
#[should_panic = "`starvation` must be from 0.025 to 7.5 s"]
fn a_starvation_that_would_look_like_a_hang_is_refused() {
    let cluster = Cluster::blocking_single(|| ()).starvation(Duration::from_secs(30));
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_busy_sender_notices_that_the_receiver_is_gone() {
    let cluster = Cluster::blocking_single(|| {
        let (sender, receiver) = mpsc::sync_channel(1);
        let other = thread::spawn(move || receiver.recv());
        let is_last = |it: &u64| matches!(sender.try_send(*it), Err(TrySendError::Disconnected(_)));
        let last = (0..u64::MAX).find(is_last);
        assert!(other.join().unwrap().ok() < last);
    });
    // In some builds, a seed first runs the loop up to the limit.
    cluster.cpu_limit(Duration::from_millis(500)).simulate(0..20).assert_holds();
}

#[test]
#[ignore = "slow"]
#[should_panic = "a loop is slowed down"]
fn a_failure_names_the_loop_that_has_got_time_slices() {
    static COUNT: AtomicU32 = AtomicU32::new(1);
    let cluster = Cluster::blocking_single(|| {
        thread::spawn(|| while COUNT.fetch_add(1, SeqCst) > 0 {});
        thread::sleep(Duration::from_millis(5));
        let count = COUNT.swap(0, SeqCst);
        thread::sleep(Duration::from_secs(1));
        assert!(count > 10_000);
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_loop_that_fills_memory_lets_a_sleeping_thread_stop_it() {
    static IS_STOPPED: AtomicBool = AtomicBool::new(false);
    let cluster = Cluster::blocking_single(|| {
        let worker = thread::spawn(|| {
            while !IS_STOPPED.load(SeqCst) {
                hint::black_box(Box::leak(Box::new([1_u8; 64])));
            }
        });
        thread::sleep(Duration::from_secs(1));
        IS_STOPPED.store(true, SeqCst);
        worker.join().unwrap();
    });
    cluster.simulate(0..5).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_long_computation_makes_no_timeout_expire() {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let cluster = Cluster::blocking_single(|| {
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            while COUNT.fetch_add(1, SeqCst) < 300_000_000 {}
            sender.send(())
        });
        receiver.recv_timeout(Duration::from_secs(1)).unwrap();
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_long_computation_slows_no_earlier_use_of_its_loop() {
    fn count_to(end: u32) {
        let count = AtomicU32::new(0);
        while count.fetch_add(1, SeqCst) < end {}
    }
    let cluster = Cluster::blocking_single(|| {
        thread::spawn(|| thread::sleep(Duration::from_secs(20)));
        let begin = Instant::now();
        count_to(4_000);
        assert!(begin.elapsed() < Duration::from_secs(1));
        count_to(300_000_000);
    });
    cluster.simulate(0..1).assert_holds();
}

#[test]
#[ignore = "slow"]
fn a_jump_to_itself_gets_time_slices() {
    let cluster = Cluster::blocking_single(|| {
        #[expect(clippy::empty_loop)]
        thread::spawn(|| loop {});
        thread::sleep(Duration::from_millis(5));
    });
    cluster.cpu_limit(Duration::from_millis(200)).simulate(0..1).assert_holds();
}
