//! Histories with an object for each key: the models that are not local see all keys together.

use std::collections::BTreeSet;
use std::fs;

use seedbed_judge::recorded::Judgement;
use seedbed_judge::{Verdict, model_named, models};
use serde_json::{Value, json};

use crate::common::{Recording, edn};
use crate::random::{TestRng, cases};

/// One client writes data and then a flag. Another sees the flag, but not the data.
const FLAG: &str = r#"0 write "data" "new"; 0 write "flag" "set"; 1 read "flag" "set"
    ; 1 read "data" null"#;

/// The invocation and the response of a call. `value` is its argument, or its result if it has no
/// argument.
fn call(process: usize, function: &str, key: &Value, value: &Value) -> [Value; 2] {
    let argument = if ["read", "dequeue"].contains(&function) { &Value::Null } else { value };
    [("invoke", argument), ("ok", value)].map(|(kind, value)| {
        json!({"process": process, "type": kind, "f": function, "key": key, "value": value})
    })
}

fn recording(events: &[Value]) -> Recording {
    Recording::of(&String::from_iter(events.iter().map(|event| format!("{event}\n"))))
}

/// The events of calls between semicolons, each with its process, function, key and value.
fn events(calls: &str) -> Vec<Value> {
    let parse = |text: &str| {
        let words = Vec::from_iter(text.split_whitespace());
        let json = |word: usize| serde_json::from_str::<Value>(words[word]).unwrap();
        call(words[0].parse().unwrap(), words[1], &json(2), &json(3))
    };
    calls.split(';').flat_map(parse).collect()
}

fn keyed(calls: &str, models: &str) -> Recording {
    recording(&events(calls)).models(models)
}

/// The events of [`FLAG`], where the write of the flag is a release, and its read an acquire.
fn labelled_flag() -> Vec<Value> {
    let mut events = events(FLAG);
    for (line, kind) in [(2, "release"), (4, "acquire")] {
        events[line]["sync"] = json!({"kind": kind, "object": "l", "grant": 0});
    }
    events
}

/// A history in which the lock `l` guards the key `data`.
fn guarded(events: &[Value]) -> Recording {
    let mut history = recording(events);
    history.request.options.assumptions.guards.insert("data".into(), "l".into());
    history
}

fn key_by_key(mut recording: Recording) -> Recording {
    recording.request.key_by_key = true;
    recording
}

#[test]
fn a_flag_without_its_data_violates_the_models_that_are_not_local() {
    for object in ["register", "cas-register", "kv"] {
        for model in ["sequential", "causal", "pram", "processor", "prefix", "monotonic-writes"] {
            let judged = keyed(FLAG, model).judged(object);
            assert_eq!(judged.exit_status(), 1, "{judged}");
            let lines = Vec::from_iter(judged.models[0].core.iter().map(|call| call.line));
            assert_eq!(lines, [1, 3, 5, 7].map(Some), "{judged}");
        }
        keyed(FLAG, "cache").assert_says(object, &["cache: holds"]);
        keyed(FLAG, "all").assert_says(object, &["\n  monotonic-writes: ", "then missed", "!Hint"]);
    }
    keyed(FLAG, "pram").assert_says(
        "register",
        &["from key data", "read on key \"data\" -> nil (lines 7 to 8)", "!independently"],
    );
    keyed(&FLAG.replace("null", "\"new\""), "causal")
        .assert_says("register", &["causal: holds", "for the 2 keys together"]);
}

#[test]
fn the_pairs_of_jepsen_are_checked_together() {
    let calls = "0 write [1 5]; 0 write [2 6]; 1 read [2 nil] -> [2 6]; 1 read [1 nil] -> [1 0]";
    let history = Recording::of(&edn(calls)).models("sequential");
    history.initial("0").assert_says("register", &[": violated", "write 5 on key 1"]);
    Recording::of(&edn(&calls.replace("[1 0]", "[1 nil]")))
        .models("sequential")
        .assert_says("kv", &[": violated", "!on key"]);
}

#[test]
fn a_verdict_key_by_key_says_what_it_leaves_out() {
    let left_out = "leaves out the order of each session's calls on different keys";
    for object in ["register", "kv"] {
        for models in ["sequential", "sequential,pram,cache"] {
            let judged = key_by_key(keyed(FLAG, models)).judged(object);
            assert_eq!(judged.exit_status(), 0, "{judged}");
            assert!(judged.to_string().contains(left_out), "{judged}");
            for result in &judged.models {
                let is_weakened = result.verdict.explanation().contains(left_out);
                assert_eq!(is_weakened, result.model != "cache", "{}", judged.in_full());
            }
        }
    }
    key_by_key(keyed(FLAG, "cache")).assert_says("register", &[": holds", "!leaves out"]);
    for (object, calls) in [("register", "0 write 1"), ("list-append", "0 txn [[:append 1 1]]")] {
        key_by_key(Recording::of(&edn(calls))).assert_says(object, &["refused", "--key-by-key"]);
    }
}

#[test]
fn other_objects_are_checked_together() {
    // The example with which Herlihy and Wing show that sequential consistency is not local.
    let queues = "0 enqueue 1 5; 1 enqueue 2 6; 0 enqueue 2 5; 1 enqueue 1 6; 0 dequeue 1 6
        ; 1 dequeue 2 5";
    let counters = "0 add 1 1; 0 add 2 1; 1 read 2 1; 1 read 1 0";
    let sets = "0 add 1 5; 0 add 2 6; 1 read 2 [6]; 1 read 1 []";
    let swaps = "0 write 1 5; 0 write 2 5; 1 cas 2 [5,6]; 1 read 1 null";
    for (object, calls) in
        [("queue", queues), ("counter", counters), ("set", sets), ("cas-register", swaps)]
    {
        keyed(calls, "sequential").assert_says(object, &["sequential: violated", "on key 2"]);
        key_by_key(keyed(calls, "sequential")).assert_says(object, &["sequential: holds"]);
    }
    keyed(&queues.replace("dequeue 2 5", "dequeue 2 6"), "sequential")
        .assert_says("queue", &["sequential: holds (search"]);
}

#[test]
fn a_core_has_only_the_keys_that_contradict_each_other() {
    let others = String::from_iter((3..9).map(|key| format!("0 write {key} 1; 1 write {key} 2;")));
    let calls = format!("{others} 0 write 1 5; 0 write 2 5; 1 cas 2 [5,6]; 1 read 1 null;");
    let judged = keyed(&format!("{calls}{others} 0 read 3 2"), "sequential").judged("cas-register");
    assert_eq!(judged.models[0].core.len(), 4, "{judged}");
}

#[test]
fn a_lock_on_one_key_orders_the_calls_on_another() {
    for model in ["weak-ordering", "release-sc", "release-pc", "lazy-release", "entry"] {
        guarded(&labelled_flag())
            .models(model)
            .assert_says("register", &[": violated", "releasing write", "acquiring read"]);
    }
}

#[test]
fn each_key_has_its_own_initial_value() {
    let calls = "0 write 1 5; 0 write 2 6; 1 read 2 6; 1 read 1 7";
    keyed(calls, "pram").initial("{1 7 2 8}").assert_says("register", &[": violated"]);
    keyed(calls, "pram").initial("{1 7 2 6}").assert_says("register", &[": holds"]);
    keyed(calls, "pram").initial("unknown").assert_says("register", &[": holds"]);
    keyed(&format!("2 read 2 8; {calls}"), "pram")
        .initial("unknown")
        .assert_says("register", &[": violated"]);
    let open = |keys: usize| {
        let round = |key| format!("0 write {key} 1; 1 read {key} 1;");
        let others = String::from_iter((3..3 + keys).map(round));
        let history = format!("2 read 2 8; {others} {calls}; {others} 0 read 1 5");
        keyed(&history, "pram").initial("unknown")
    };
    open(1).assert_says("register", &[": violated", "Every initial value"]);
    open(7).assert_says("register", &[": unknown", "combinations of initial values"]);
}

#[test]
fn what_is_not_decided_together_is_unknown() {
    let stale = |key| format!("0 enqueue {key} 1; 1 dequeue {key} null;");
    let calls = String::from_iter((0..20).chain(0..20).map(stale)) + "1 dequeue 0 1";
    let mut history = keyed(&calls, "sequential");
    history.assert_says("queue", &["sequential: holds"]);
    history.request.options.budget = 30;
    history.assert_says("queue", &["sequential: unknown", "For 20 keys together"]);
    key_by_key(history).assert_says("queue", &["sequential: holds"]);
}

/// The budget is enough for any one key, and for no search of all of them.
#[test]
fn many_keys_need_no_search_together_if_one_fails_or_no_session_returns() {
    let stale = |key| format!("0 write {key} 1; 1 read {key} null; 1 cas {key} [1,2];");
    let calls = String::from_iter((0..300).map(stale));
    for (last, expected) in [
        ("1 read 299 2", "holds for the 300 keys together"),
        ("0 write 0 3; 1 read 299 1", "Key 299 violates the model"),
    ] {
        let mut history = keyed(&format!("{calls}{last}"), "sequential");
        history.request.options.budget = 100;
        history.assert_says("cas-register", &[expected]);
    }
}

#[test]
fn the_page_shows_the_keys_of_a_violation_and_what_is_left_out() {
    let folder = tempfile::tempdir().unwrap();
    let page = |mut history: Recording| {
        let file = folder.path().join("page.html");
        history.request.options.outputs.html = Some(file.clone());
        history.judged("register");
        fs::read_to_string(file).unwrap()
    };
    let together = page(keyed(FLAG, "causal"));
    assert!(together.contains(r#""keys":["data","flag"]"#), "{together}");
    assert!(together.contains(r#""core":[0,1,2,3]"#), "{together}");
    assert!(page(key_by_key(keyed(FLAG, "causal"))).contains("holds (key by key, without"));
}

/// A few calls of three processes on two or three keys. A read mostly returns a value that is no
/// older than the last one that its process has seen of that key, so most keys are right by
/// themselves. With `has_swaps`, some writes are a `cas` instead.
fn random_events(rng: &mut TestRng, has_swaps: bool) -> Vec<Value> {
    let keys = &["flag", "data", "other"][..2 + rng.below(2)];
    let is_labelled = !has_swaps && rng.percent(40);
    // The values of a key count from 1, and 0 stands for the initial one.
    let value = |version: usize| json!((version > 0).then_some(version));
    let mut latest = [0; 3];
    let mut seen = [[0; 3]; 3];
    let mut events = Vec::new();
    for _ in 0..8 + rng.below(6) {
        let process = rng.below(3);
        let key = rng.below(keys.len());
        let writes = rng.percent([80, 20, 20][process]);
        let seen = &mut seen[process][key];
        let (function, argument) = if writes {
            latest[key] += 1;
            *seen = latest[key];
            match has_swaps && rng.percent(40) {
                true => ("cas", json!([value(*seen - 1), *seen])),
                false => ("write", value(*seen)),
            }
        } else {
            if rng.percent(if key == 0 { 80 } else { 20 }) {
                *seen = latest[key];
            }
            ("read", value(if rng.percent(4) { rng.below(latest[key] + 2) } else { *seen }))
        };
        let mut both = call(process, function, &json!(keys[key]), &argument);
        if is_labelled && key == 0 {
            let kind = if writes { "release" } else { "acquire" };
            both[0]["sync"] = json!({"kind": kind, "object": "l", "grant": 0});
        }
        events.extend(both);
    }
    events.push(quiescence());
    events.extend(call(2, "read", &json!("flag"), &value(latest[0])));
    events
}

fn quiescence() -> Value {
    json!({"process": "nemesis", "type": "info", "f": "quiescence"})
}

fn violated(judgement: &Judgement) -> Vec<&'static str> {
    let results = judgement.models.iter();
    let violated = results.filter(|result| matches!(result.verdict, Verdict::Violated(_)));
    violated.map(|result| result.model).collect()
}

/// Compares the verdicts for keyed registers with those of `kv`, which has all keys in one object,
/// and which other tests compare with brute force. Returns the models that only the keys together
/// violate.
fn compare_with_kv(events: &[Value], models: &str) -> Vec<&'static str> {
    let history = guarded(events).models(models);
    let whole = history.judged("kv");
    let together = history.judged("cas-register");
    for (expected, found) in whole.models.iter().zip(&together.models) {
        assert_eq!(found.verdict.word(), expected.verdict.word(), "{found:?} of {events:?}");
    }
    let apart = violated(&key_by_key(history).judged("cas-register"));
    violated(&whole).into_iter().filter(|model| !apart.contains(model)).collect()
}

#[test]
fn exactly_the_models_that_are_not_local_need_all_keys() {
    let relayed = events("0 write 1 1; 1 read 1 1; 1 write 2 1; 2 read 2 1; 2 read 1 null");
    let mut cyclic = events("0 read 1 1; 0 write 2 1; 1 read 2 1; 1 write 1 1");
    cyclic.push(quiescence());
    cyclic.extend(events("0 read 1 1"));
    let histories = [labelled_flag(), relayed, cyclic];
    let found = histories.iter().flat_map(|events| compare_with_kv(events, "all"));
    let not_local = models().iter().filter(|model| !model.is_local());
    assert_eq!(BTreeSet::from_iter(found), not_local.map(|model| model.name).collect());
}

fn compare_random_histories(histories: usize) {
    let mut need_all_keys = 0;
    for seed in 0..cases(histories) {
        let has_swaps = seed % 3 == 0;
        let events = random_events(&mut TestRng::new(seed as u64), has_swaps);
        let alone = models()[seed % models().len()].name;
        for models in if has_swaps { vec!["sequential"] } else { vec!["all", alone] } {
            let found = compare_with_kv(&events, models);
            assert!(found.iter().all(|name| !model_named(name).unwrap().is_local()), "{events:?}");
            need_all_keys += usize::from(!found.is_empty());
        }
    }
    assert!(need_all_keys > histories / 20, "only {need_all_keys} histories need all keys");
}

#[test]
fn keyed_registers_have_the_verdicts_of_kv() {
    compare_random_histories(60);
}

#[test]
#[ignore = "slow"]
fn many_keyed_registers_have_the_verdicts_of_kv() {
    compare_random_histories(1_500);
}
