//! Coverage, and preemptions at writes and at instructions.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread;

use seedbed_supervisor::local::{Coverage, Tracer, with_tracer};
use seedbed_supervisor::{Launch, Output, Preemption, Rules, Site, SiteKind, Switch};

use crate::common::{MS, guest, inside, shell};
use crate::profile::Engine;

static COUNTER: AtomicU32 = AtomicU32::new(0);

/// Increments `COUNTER` with a race. The store is in this function if the tests are optimised, and
/// otherwise in `atomic_store`.
#[inline(never)]
fn increment() {
    COUNTER.store(COUNTER.load(SeqCst) + 1, SeqCst);
}

/// A program in which, for each line of input, two threads count without a lock. Then it prints the
/// count.
fn counter() -> Launch {
    let mut launch = guest(|| {
        for _ in std::io::stdin().lines() {
            let threads = [(); 2].map(|()| thread::spawn(increment));
            threads.into_iter().for_each(|thread| thread.join().unwrap());
            println!("{}", COUNTER.swap(0, SeqCst));
        }
    });
    launch.rules = Rules::V2;
    launch
}

fn sites_of(launch: &Launch) -> Vec<Site> {
    let cover = |tracer: &Tracer| {
        let mut process = tracer.spawn(launch).unwrap();
        let mut coverage = Coverage::default();
        for step in 0..4 {
            process.queue("");
            assert_eq!(process.step_with_coverage(step * MS, &mut coverage).failure, None);
            coverage.begin();
        }
        coverage.sites()
    };
    with_tracer(cover).unwrap()
}

/// For each preemption in `orders`, the outputs of the step in which the program gets a line, and
/// of the step 10 ms later.
fn steps_with(launch: &Launch, orders: &[Preemption]) -> Vec<[Output; 2]> {
    with_tracer(|tracer| {
        let mut process = tracer.spawn(launch).unwrap();
        process.step(0);
        let steps = (1..).zip(orders).map(|(round, order)| {
            process.preempt(order.clone());
            process.queue("");
            [0, 10].map(|later| process.step((100 * round + later) * MS))
        });
        steps.collect()
    })
    .unwrap()
}

#[test]
fn a_preemption_before_the_store_that_coverage_finds_loses_an_update() {
    let launch = counter();
    let sites = sites_of(&launch);
    assert_eq!(sites, sites_of(&launch));
    let is_in = |site: &Site, name| site.function.as_ref().is_some_and(|it| it.ends_with(name));
    let stores =
        sites.iter().filter(|site| matches!(site.kind, SiteKind::Store | SiteKind::Atomic));
    let is_own = |site: &&Site| is_in(site, "::increment") || is_in(site, "atomic::atomic_store");
    let stores = Vec::from_iter(stores.filter(is_own));
    let order = |site: &Site, skips| Preemption::new(Some(site.clone()), skips, 150);
    let count = |order| steps_with(&launch, &[order])[0][0].stdout.concat();
    let racy = stores.into_iter().find(|site| count(order(site, 0)) == "1").expect("none is racy");

    assert_eq!(count(order(racy, 1)), "2", "the second thread comes after the first");
    assert_eq!(inside(Engine::Docker, || count(order(racy, 0))), "1");

    let mut changed = racy.clone();
    (changed.address, changed.function, changed.file) = (0x1000, None, "renamed".to_owned());
    assert_eq!(count(order(&changed, 0)), "1", "the point is found by its offset");
    changed.code ^= 1 << 63;
    assert_eq!(count(order(&changed, 0)), "2", "other code gets no breakpoint");
    (changed.offset, changed.function) = (racy.offset + 64, racy.function.clone());
    assert_eq!(count(order(&changed, 0)), "1", "the point is found by its function");
}

#[test]
fn a_point_in_a_library_is_found_at_another_address() {
    let launch = counter();
    let in_library = sites_of(&launch).into_iter().filter(|site| site.file.starts_with("libc"));
    let orders =
        Vec::from_iter(in_library.take(30).map(|site| Preemption::new(Some(site), 0, 150)));
    let preemptions = |orders: &[Preemption]| {
        let outputs = steps_with(&launch, orders).concat();
        Vec::from_iter(outputs.iter().map(|output| output.switches.len()))
    };
    let mut moved = orders.clone();
    moved.iter_mut().flat_map(|order| &mut order.site).for_each(|site| site.address -= 0x3000);
    let expected = preemptions(&orders);
    assert!(expected.iter().sum::<usize>() > 10, "{expected:?}");
    assert_eq!(preemptions(&moved), expected);
}

#[test]
fn no_site_harms_the_program() {
    let launch = counter();
    let orders = sites_of(&launch).into_iter().map(|site| Preemption::new(Some(site), 0, 150));
    let orders = Vec::from_iter(orders);
    let outputs = steps_with(&launch, &orders).concat();
    assert!(outputs.iter().all(|output| output.failure.is_none()));
    assert_eq!(outputs.iter().flat_map(|output| &output.stdout).count(), orders.len());
    assert!(outputs.iter().flat_map(|output| &output.switches).count() > orders.len() / 2);
}

#[test]
fn a_long_preemption_before_a_write_lasts_beyond_the_step() {
    let mut launch = shell("sleep 99 & while read _; do echo a; echo b >&2; done");
    launch.rules = Rules::V2;
    let order = Preemption::new(None, 1, 8_000);
    // By the later rounds, the writes go through the shim.
    for [first, second] in steps_with(&launch, &vec![order.clone(); 6]) {
        let preempted = Switch::Preempted { thread: 0, by: order.clone(), descriptor: Some(1) };
        assert_eq!((first.stdout.concat(), &*first.stderr), ("a".to_owned(), ""));
        assert_eq!((first.switches, first.wake.unwrap() / MS % 100), (vec![preempted], 8));
        assert_eq!(
            (second.switches, &*second.stderr),
            (vec![Switch::Resumed { thread: 0 }], "b\n")
        );
    }
}

#[test]
fn a_program_with_one_thread_has_no_sites() {
    assert_eq!(sites_of(&shell("exec cat")), []);
}
