//! The store of `models/etcd` answers like a real etcd. `etcd/observed.jsonl` has what etcd 3.4.23
//! answered to some 110 requests, one after the other, and random requests are played to both.
//!
//! The tests that need an installed etcd run with `cargo test etcd -- --ignored`.

#[path = "etcd/corners.rs"]
mod corners;
#[path = "etcd/differential.rs"]
mod differential;
#[path = "etcd/gateway.rs"]
mod gateway;
#[path = "etcd/replay.rs"]
mod replay;

use std::collections::BTreeMap;

use models::etcd::api::{EventKind, KeyRange, Put, Range, Request, Response, Txn, Watch};
use models::etcd::store::{Etcd, Store};
use seedbed::judge::object::Object;
use serde_json::Value;

use differential::{Player, brief, compare, like_installed, random};

/// What etcd 3.4.23 answered: a line is a headline, or a request and the answer.
const OBSERVED: &str = include_str!("etcd/observed.jsonl");

fn observed() -> Vec<(Request, Value)> {
    let lines = OBSERVED.lines().filter(|line| line.starts_with('['));
    lines.map(|line| serde_json::from_str(line).expect("a request and an answer")).collect()
}

#[test]
fn the_store_answers_as_observed() {
    let mut store = Store::new().loses_deletions();
    for (request, observed) in observed() {
        let answer: Value = serde_json::from_str(&brief(&store.apply(&request))).expect("JSON");
        assert_eq!(answer, observed, "{}", brief(&request));
    }
}

#[test]
#[ignore = "needs etcd"]
fn the_store_answers_like_the_installed_etcd() {
    let store = like_installed();
    let mut player = Player::new(store.clone());
    let get = |_| Request::Range(Range::of(KeyRange::one("a")));
    let txn = |ops| Request::Txn(Txn { success: (0..ops).map(get).collect(), ..Txn::default() });
    let inside = |ops| Request::Txn(Txn { failure: vec![txn(ops)], ..Txn::default() });
    let long = [txn(128), txn(129), inside(127), inside(128)];
    let requests = observed().into_iter().map(|(request, _)| request).chain(long);
    for request in requests.filter(|request| !matches!(request, Request::Watch(_))) {
        player.ask(request).unwrap_or_else(|difference| panic!("{difference}"));
    }
    drop(player);
    let compared = compare(&store, 10_000, 1).unwrap_or_else(|difference| panic!("{difference}"));
    assert_eq!(compared, 10_000);
}

/// Bugs of the model are bugs of the installed etcd: it gives the same answers.
#[test]
#[ignore = "needs etcd"]
fn the_installed_etcd_follows_counterexamples() {
    let run = |scenario: &str| replay::run(scenario).unwrap_or_else(|why| panic!("{why}"));
    // In the second one a client waits for another, and in the third one for ever.
    let bugs = ["mutex/late-unlock", "double-barrier/current", "double-barrier/left-waiting"];
    for bug in bugs {
        let answers = replay::play(&run(&format!("etcd-{bug}")), drop);
        assert!(answers.as_ref().is_ok_and(|answers| *answers > 3), "{bug}: {answers:?}");
    }
    let mut other = run("etcd-mutex/late-unlock");
    // The first request, which writes a key.
    other.path.remove(1);
    let difference = replay::play(&other, drop).expect_err("the key is missing");
    assert!(difference.contains("the model answers"), "{difference}");
}

/// One of the two variants of the store is not like the installed etcd.
#[test]
#[ignore = "needs etcd"]
fn a_difference_is_found_and_shrunk() {
    let store = like_installed();
    let other = if store == Store::new() { store.loses_deletions() } else { Store::new() };
    let difference = compare(&other, 10_000, 1).expect_err("the deletion is lost in one of them");
    let length = difference.lines().count();
    assert!(length < 30 && difference.contains("{\"Compact\":"), "{difference}");
}

/// A request without effect has no revision, and the events of a watch tell everything.
#[test]
fn random_requests_keep_the_invariants() {
    let (etcd, mut store, mut seen) = (Etcd::default(), Store::new(), BTreeMap::new());
    let mut changes = 0;
    for seed in 0..100_000 {
        let request = random(seed, &store);
        let before = store.clone();
        let answer = etcd.apply(&mut store, &request);
        if etcd.silent(&request, &answer) {
            assert_eq!(store, before, "{}", brief(&request));
        }
        let (keys, start_revision) = (KeyRange::prefix(""), before.revision() + 1);
        let watch = Watch { keys: keys.clone(), start_revision, ..Watch::default() };
        for event in store.watch(&watch).expect("the range is not empty").events {
            changes += 1;
            match event.kind {
                EventKind::Put => seen.insert(event.kv.key.clone(), event.kv),
                EventKind::Delete => seen.remove(&event.kv.key),
            };
        }
        let all = Request::Range(Range::of(keys));
        let Ok(Response::Range(all)) = store.apply(&all) else { panic!("a range is refused") };
        assert!(all.kvs.iter().eq(seen.values()), "{}", brief(&request));
        if seed % 100 == 0 {
            store.apply(&Request::Compact(store.revision())).ok();
        }
    }
    assert!(changes > 10_000, "{changes}");
    let put = Request::Put(Put::new("a", "1"));
    assert!(!etcd.reads(&put) && etcd.reads(&Request::LeaseTimeToLive(1)));
}
