//! Exclusive sequences, whose store fails after each stop of its thread.

use std::arch::asm;
use std::hint::black_box;
use std::io::Write;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use seedbed_supervisor::local::{Coverage, with_tracer};
use seedbed_supervisor::{Launch, Preemption, Rules, Site, SiteKind, Switch};

use crate::common::{MS, guest, run};

/// Replaces `expected` in `word` by `new`, and returns whether it has. There is only one attempt,
/// as in `compare_exchange_weak`.
#[inline(never)]
fn try_exchange(word: &AtomicU32, expected: u32, new: u32) -> bool {
    let mut status = 1_u32;
    // SAFETY: the sequence is an atomic access to `word`.
    unsafe {
        asm!(
            "ldaxr {old:w}, [{word}]",
            "cmp {old:w}, {expected:w}",
            "b.ne 2f",
            "stlxr {status:w}, {new:w}, [{word}]",
            "2:",
            word = in(reg) word.as_ptr(),
            expected = in(reg) expected,
            new = in(reg) new,
            old = out(reg) _,
            status = inout(reg) status,
        );
    }
    status == 0
}

/// Stores `new` in `word` by a loop of attempts, of which the first loads from `first`. That
/// attempt may fail if the two differ, as it would after an interrupt.
#[inline(never)]
fn store_by_attempts(word: &AtomicU32, first: &AtomicU32, new: u32) {
    // SAFETY: the sequence is an atomic access to `word`.
    unsafe {
        asm!(
            "2: ldaxr {status:w}, [{source}]",
            "mov {source}, {word}",
            "stlxr {status:w}, {new:w}, [{word}]",
            "cbnz {status:w}, 2b",
            word = in(reg) word.as_ptr(),
            source = inout(reg) first.as_ptr() => _,
            new = in(reg) new,
            status = out(reg) _,
        );
    }
}

/// A word that no sequence stores to.
static ELSEWHERE: AtomicU32 = AtomicU32::new(0);

/// Whether the first attempt of [`store_by_attempts`] fails if it loads from another word. Arm
/// leaves that to the processor, so this function says so if a test can show nothing.
fn can_fail_a_store() -> bool {
    let word = Box::new(AtomicU32::new(0));
    let status: u32;
    // SAFETY: the sequence is an atomic access to `word`.
    unsafe {
        asm!(
            "ldaxr {status:w}, [{source}]",
            "stlxr {status:w}, wzr, [{word}]",
            word = in(reg) word.as_ptr(),
            source = in(reg) ELSEWHERE.as_ptr(),
            status = out(reg) status,
        );
    }
    if status == 0 {
        // libtest does not capture this stream.
        let note = b"not tested: this processor lets a store to another word succeed\n";
        std::io::stderr().write_all(note).unwrap();
    }
    status != 0
}

/// A program that wakes a second thread when it gets a line, and counts to 5 with the function that
/// the line names, or spins until that thread ends. The thread prints the count when it runs.
fn program() -> Launch {
    let mut launch = guest(|| {
        let counter: &AtomicU32 = Box::leak(Box::default());
        let other = thread::spawn(|| {
            thread::park();
            println!("{}", counter.load(SeqCst));
        });
        for function in std::io::stdin().lines().map(Result::unwrap) {
            other.thread().unpark();
            let spin = |first| {
                while !other.is_finished() {
                    store_by_attempts(counter, first, 0);
                }
            };
            for old in 0..black_box(5) {
                match function.as_str() {
                    "try_exchange" => while !try_exchange(counter, old, old + 1) {},
                    "spin" => spin(counter),
                    "spin with retries" => spin(&ELSEWHERE),
                    _ => store_by_attempts(counter, &ELSEWHERE, old + 1),
                }
            }
        }
    });
    launch.rules = Rules::V5;
    launch
}

/// The preemption points in `function`, and the number of passes through its sequence.
fn covered(launch: &Launch, function: &str) -> (Vec<Site>, u32) {
    let cover = with_tracer(|tracer| {
        let (mut process, mut coverage) = (tracer.spawn(launch).unwrap(), Coverage::default());
        process.step_with_coverage(0, &mut coverage);
        coverage.begin();
        process.queue(function);
        assert_eq!(process.step_with_coverage(MS, &mut coverage).stdout, ["5"]);
        let is_own = |site: &Site| site.function.iter().any(|it| it.ends_with(function));
        let points = coverage.sync_points().into_iter().filter(|point| is_own(&point.site));
        let passes = points.map(|point| point.passes).sum();
        (coverage.sites().into_iter().filter(is_own).collect(), passes)
    });
    cover.unwrap()
}

/// Asserts that a preemption at the fourth pass through the sequence of `function`, which has
/// `length` bytes, comes before or after the fourth count.
fn assert_one_pass_for_each_count(function: &str, length: u64) {
    let launch = program();
    let (sites, passes) = covered(&launch, function);
    let [atomic, after] = &sites[..] else { panic!("{sites:#?}") };
    assert_eq!((atomic.kind, after.kind), (SiteKind::Atomic, SiteKind::AfterAtomic));
    assert_eq!((after.address - atomic.address, passes), (length, 5));
    for (site, count) in [(atomic, "3"), (after, "4")] {
        let output = with_tracer(|tracer| {
            let mut process = tracer.spawn(&launch).unwrap();
            process.step(0);
            process.preempt(Preemption::new(Some(site.clone()), 3, 150));
            process.queue(function);
            process.step(MS)
        });
        assert_eq!(output.unwrap().stdout, [count]);
    }
}

#[test]
fn a_sequence_is_one_atomic_instruction_that_succeeds_at_a_breakpoint() {
    assert_one_pass_for_each_count("try_exchange", 16);
}

#[test]
fn a_store_that_fails_by_chance_counts_as_no_pass() {
    if can_fail_a_store() {
        assert_one_pass_for_each_count("store_by_attempts", 12);
    }
}

/// The thread is found to spin after 17 passes, and so before the pass of its preemption.
#[test]
fn a_store_that_fails_by_chance_hides_no_spin() {
    if !can_fail_a_store() {
        return;
    }
    let launch = program();
    let (sites, _) = covered(&launch, "store_by_attempts");
    let after = sites.into_iter().find(|site| site.kind == SiteKind::AfterAtomic).unwrap();
    for line in ["spin", "spin with retries"] {
        let output = with_tracer(|tracer| {
            let mut process = tracer.spawn(&launch).unwrap();
            process.step(0);
            process.preempt(Preemption::new(Some(after.clone()), 30, 150));
            process.queue(line);
            process.step(MS)
        });
        let switches = output.unwrap().switches;
        assert!(matches!(switches[..], [Switch::Spins { .. }, ..]), "{line}: {switches:?}");
    }
}

/// The sequence leaves early in the first loop, and stores the same value in the second.
#[test]
fn a_thread_that_spins_through_a_sequence_waits() {
    static TURN: AtomicU32 = AtomicU32::new(0);
    let mut launch = guest(|| {
        thread::spawn(|| {
            for turn in [1, 2] {
                thread::sleep(Duration::from_millis(10));
                TURN.store(turn, SeqCst);
            }
        });
        while !try_exchange(&TURN, 1, 1) {}
        #[allow(clippy::missing_spin_loop, reason = "the loop is to have only atomic accesses")]
        while try_exchange(&TURN, 1, 1) || TURN.load(SeqCst) == 1 {}
    });
    launch.rules = Rules::V5;
    let switches = run(&launch).into_iter().flat_map(|output| output.switches);
    assert_eq!(switches.filter(|it| matches!(it, Switch::Spins { .. })).count(), 2);
}
