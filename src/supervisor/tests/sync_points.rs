//! The points at which coverage sees threads meet, and preemptions that count passes by caller.

use std::hint::black_box;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::thread;

use seedbed_supervisor::local::{Coverage, SyncPoint, with_tracer};
use seedbed_supervisor::{Launch, Preemption, Rules, Site, SiteKind, Switch};

use crate::common::{MS, guest};

#[inline(never)]
fn add(counter: &AtomicU32, amount: u32) -> u32 {
    counter.fetch_add(amount, Relaxed)
}

#[inline(never)]
fn add_ones(counter: &AtomicU32) {
    (0..black_box(3)).for_each(|_| _ = black_box(add(counter, 1)));
}

#[inline(never)]
fn add_tens(counter: &AtomicU32) {
    (0..black_box(3)).for_each(|_| _ = black_box(add(counter, 10)));
}

#[inline(never)]
fn look(counter: &AtomicU32) -> u32 {
    counter.load(Relaxed)
}

/// A program that wakes a second thread when it gets a line, and counts to 33. That thread prints
/// the count as soon as it runs.
fn program() -> Launch {
    let mut launch = guest(|| {
        let counter: &AtomicU32 = Box::leak(Box::default());
        let other = thread::spawn(|| {
            thread::park();
            println!("{}", look(counter));
        });
        for _ in std::io::stdin().lines() {
            other.thread().unpark();
            add_ones(counter);
            add_tens(counter);
        }
    });
    launch.rules = Rules::V5;
    launch
}

fn points_of(launch: &Launch) -> Vec<SyncPoint> {
    let points = with_tracer(|tracer| {
        let (mut process, mut coverage) = (tracer.spawn(launch).unwrap(), Coverage::default());
        process.step_with_coverage(0, &mut coverage);
        coverage.begin();
        process.queue("");
        assert_eq!(process.step_with_coverage(MS, &mut coverage).stdout, ["33"]);
        coverage.sync_points()
    });
    points.unwrap()
}

/// The index of the point of `kind` that is in the function `name`, or is called by it.
fn find(points: &[SyncPoint], kind: SiteKind, name: &str) -> usize {
    let is_in =
        |site: &Site| site.function.iter().chain(&site.callers).any(|it| it.ends_with(name));
    points.iter().position(|point| point.site.kind == kind && is_in(&point.site)).expect(name)
}

/// What the program prints with preemptions after these `skips` at `site`, and how many happen.
fn count_with(launch: &Launch, site: &Site, skips: &[u32]) -> (String, usize) {
    let output = with_tracer(|tracer| {
        let mut process = tracer.spawn(launch).unwrap();
        process.step(0);
        skips.iter().for_each(|it| process.preempt(Preemption::new(Some(site.clone()), *it, 150)));
        process.queue("");
        process.step(MS)
    });
    let output = output.unwrap();
    let preemptions = output.switches.iter().filter(|it| matches!(it, Switch::Preempted { .. }));
    (output.stdout.concat(), preemptions.count())
}

#[test]
fn a_load_conflicts_with_each_caller_of_an_atomic_instruction() {
    let launch = program();
    let points = points_of(&launch);
    assert_eq!(points, points_of(&launch));
    let [ones, tens] = ["::add_ones", "::add_tens"].map(|it| find(&points, SiteKind::Atomic, it));
    assert_eq!(points[ones].site.address, points[tens].site.address);
    assert_eq!([points[ones].passes, points[tens].passes], [3, 3]);
    assert_eq!(points[find(&points, SiteKind::Load, "::look")].conflicts, [ones, tens].into());
    assert!(points.iter().any(|point| point.follows_wake_up));
}

#[test]
fn each_preemption_counts_the_passes_of_its_own_callers() {
    let launch = program();
    let points = points_of(&launch);
    let mut site = points[find(&points, SiteKind::Atomic, "::add_tens")].site.clone();
    assert_eq!(count_with(&launch, &site, &[0]), ("3".into(), 1));
    assert_eq!(count_with(&launch, &site, &[2, 1]), ("13".into(), 2));
    assert_eq!(count_with(&launch, &site, &[2, 3]), ("23".into(), 1), "no pass counts twice");
    site.callers[0] = "another".into();
    assert_eq!(count_with(&launch, &site, &[0]), ("33".into(), 0));
}

/// By its path, the supervisor takes `atomic_load` for the function of the standard library that
/// unoptimised code calls for each atomic load.
mod sync {
    pub mod atomic {
        use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

        #[inline(never)]
        pub fn atomic_load(counter: &AtomicU32) -> u32 {
            // The increment keeps the compiler from merging this function with an equal one.
            counter.load(Relaxed) + 1
        }
    }
}

#[inline(never)]
fn add_and_look(counter: &AtomicU32) -> u32 {
    counter.fetch_add(1, Relaxed) + black_box(counter).load(Relaxed)
}

/// On arm64, the atomic instruction that shows the optimised code is in an outline atomic.
#[test]
fn a_load_beside_an_atomic_instruction_is_a_point_in_a_crate_with_unoptimised_code() {
    let mut launch = guest(|| {
        let counter: &AtomicU32 = Box::leak(Box::default());
        let other = thread::spawn(|| {
            thread::park();
            println!("{}", add(counter, 32) + 32);
        });
        for _ in std::io::stdin().lines() {
            other.thread().unpark();
            black_box(sync::atomic::atomic_load(counter));
            black_box(add_and_look(counter));
        }
    });
    launch.rules = Rules::V5;
    let is_own = |site: &Site| site.function.iter().any(|it| it.ends_with("::add_and_look"));
    let points = points_of(&launch);
    let mut sites = points.iter().map(|point| &point.site);
    assert!(sites.any(|site| site.kind == SiteKind::Load && is_own(site)), "{points:#?}");
}
