//! No model holds where nothing was compared. Each case that the module `coverage` lists has a
//! history that lacks the evidence, and the calls that supply it.

use crate::common::{Recording, edn};

const QUIET: &str = ":nemesis quiescence -> ?nil";
const TRANSFER: &str = "0 transfer {:from 0 :to 1 :amount 2}";
const SEND: &str = "0 send [[:send 1 5]] -> [[:send 1 [0 5]]]";
const POLL: &str = "1 poll [[:poll]] -> [[:poll {1 [[0 5]]}]]";

/// A history is not applicable for some reason, and holds with further calls.
#[track_caller]
fn assert_needs(object: &str, model: &str, [calls, further]: [&str; 2], why: &str) {
    let recorded = |calls: &str| Recording::of(&edn(calls)).models(model);
    let judgement = recorded(calls).judged(object);
    assert!(judgement.exit_status() == 3 && judgement.to_string().contains(why), "{judgement}");
    let judgement = recorded(&format!("{calls}; {further}")).judged(object);
    assert_eq!(judgement.exit_status(), 0, "{judgement}");
}

#[test]
fn a_general_model_needs_a_result_that_could_be_wrong() {
    for (object, calls) in [
        ("register", ["0 write 1", "0 read -> 1"]),
        ("register", ["0 write 1; 0 read -> nil; 0 read -> ?nil", "1 read -> 1"]),
        ("cas-register", ["0 write 1; 1 cas [2 3] -> !nil", "0 cas [1 2]"]),
        ("kv", ["0 append [:k \"a\"]", "0 get [:k nil] -> [:k \"a\"]"]),
        ("revision-kv", ["0 put [:k 1]", "0 get [:k nil] -> [:k [1 1]]"]),
        ("queue", ["0 enqueue 1", "0 dequeue -> 1"]),
        ("unordered-queue", ["0 enqueue 1", "0 drain -> [1]"]),
        ("stack", ["0 push 1", "0 pop -> 1"]),
        ("priority-queue", ["0 insert 1", "0 delete-min -> 1"]),
        ("channel:2", ["0 send 1", "0 receive -> 1"]),
        ("channel:2", ["0 send 1; 0 close", "0 receive -> 1"]),
        (
            "memcached",
            [
                "0 set [:k 1] -> [:k :stored]; 0 get [:k nil]",
                "0 set [:k 1] -> [:k :stored]; 0 get [:k nil] -> [:k 1]",
            ],
        ),
        ("memcached", ["0 add [:k 1] -> [:k :stored]", "0 add [:k 2] -> [:k :not-stored]"]),
        ("set", ["0 add 1", "0 contains 1 -> true"]),
        ("set", ["0 add 1; 1 read -> ?nil", "0 read -> [1]"]),
        ("counter", ["0 add 1", "0 read -> 1"]),
        ("bank", ["0 read -> [5 5]", "0 read -> [5 5]"]),
    ] {
        for model in ["linearizable", "sequential"] {
            assert_needs(object, model, calls, "no call returned a result that could be wrong");
        }
    }
    for model in ["all", "causal", "k-atomicity"] {
        assert_needs("register", model, ["0 write 1", "0 read -> 1"], "could be wrong");
    }
    assert_needs("mutex", "linearizable", ["0 acquire -> ?nil", "1 release"], "no call returned.");
    let keys = Recording::of(&edn("0 write [1 1]; 0 write [2 1]; 0 read [1 nil] -> [1 1]"));
    keys.assert_says("register", &["holds for 1 of the 2 keys"]);
}

#[test]
fn the_initial_state_is_no_evidence() {
    for (object, initial, call) in [
        ("mutex", "held", "0 release"),
        ("semaphore:2", "1", "0 acquire"),
        ("bank", "{0 5, 1 5}", "0 read -> [5 5]"),
    ] {
        let says = |calls: &str, text| {
            Recording::of(&edn(calls)).initial(initial).assert_says(object, &[text])
        };
        says(&format!("{} -> ?nil", call.split(" -> ").next().unwrap()), "not applicable");
        says(call, ": holds");
    }
}

/// What the model skips in a history for which it holds.
fn skipped(object: &str, model: &str, text: &str) -> String {
    let recording = Recording::of(text).models(model);
    let (judgement, coverage) = recording.request.clone().judge_with_coverage(object).unwrap();
    assert_eq!(judgement.exit_status(), 0, "{judgement}");
    let skips = coverage.last().unwrap().counts.iter().filter(|count| count.skipped > 0);
    Vec::from_iter(skips.map(|count| count.to_string())).join(", ")
}

#[test]
fn a_model_that_holds_counts_what_it_skips() {
    let keys = "0 write [1 1]; 0 write [2 1]; 0 read [1 nil] -> [1 1]";
    let early = format!("{keys}; 0 read [2 nil] -> [2 1]; {QUIET}; 0 read [1 nil] -> [1 1]");
    let bank = format!("{TRANSFER}; 0 read -> [3 7]; 1 read -> [3 7]; 2 read -> !nil");
    let log = format!("{SEND}; {POLL}; 0 send [[:send 2 5]] -> [[:send 2 [0 5]]]");
    let lists = "0 txn [[:append 1 1] [:append 2 1]]; 0 txn [[:r 1 nil]] -> [[:r 1 [1]]]";
    let sets = "0 add [1 1]; 0 add [2 1]; 0 read [1 nil] -> [1 [1]]";
    for (object, model, calls, expected) in [
        ("register", "linearizable", "0 write 1; 0 read -> 1", ""),
        ("register", "linearizable", "0 write 1 -> ?1; 1 read -> 1; 1 read", "2 of 3 results"),
        ("register", "linearizable,causal", keys, "1 of 2 keys"),
        ("register", "linearizable", &early, ""),
        ("register", "linearizable,eventual", &early, "1 of 2 keys"),
        ("set", "linearizable", "0 add 1; 0 add 2; 0 contains 1 -> true", "1 of 2 elements"),
        ("set", "set-full", "0 add 1; 0 read -> [1]; 0 add 2", "1 of 2 elements"),
        ("set", "eventual", sets, "1 of 2 keys"),
        ("set", "eventual", "0 add 1; 0 read -> [1]; 1 read -> !nil", "1 of 2 final reads"),
        ("counter", "eventual", "0 add 1; 0 read -> 1; 1 read -> !nil", "1 of 2 final reads"),
        ("bank", "eventual", &bank, "1 of 3 final reads"),
        ("kafka", "log-offsets", &log, "1 of 2 messages"),
        ("list-append", "serializable", lists, "1 of 2 keys"),
    ] {
        assert_eq!(skipped(object, model, &edn(calls)), expected, "{object}, {model}: {calls}");
    }
    let of_key = |key: &str, calls: &str| edn(calls).replace('{', &format!("{{:key {key} "));
    let both = of_key("1", "0 put 1; 0 get -> 1") + &of_key("2", "0 put 1");
    assert_eq!(skipped("kv", "linearizable", &both), "1 of 2 keys");
    let late = both + &of_key("2", "0 get -> 1") + &edn(QUIET) + &of_key("1", "0 get -> 1");
    assert_eq!(skipped("kv", "linearizable", &late), "");
    assert_eq!(skipped("kv", "eventual", &late), "1 of 2 keys");
}

#[test]
fn a_poll_keeps_records_of_any_size_and_number() {
    for (first, suffix) in [(0_i64, ""), (u32::MAX.into(), ""), (-1, ""), (0, ".5")] {
        for count in 1..=3 {
            let records =
                Vec::from_iter((first..first + count).map(|n| (n, format!("{n}{suffix}"))));
            let send = |(at, it): &(i64, String)| {
                format!("0 send [[:send 1 {it}]] -> [[:send 1 [{at} {it}]]];")
            };
            let sends = String::from_iter(records.iter().map(send));
            let says = |polled: &[(i64, String)], text| {
                let polled =
                    String::from_iter(polled.iter().map(|(at, it)| format!("[{at} {it}]")));
                let calls = format!("{sends} 1 poll [[:poll]] -> [[:poll {{1 [{polled}]}}]]");
                Recording::of(&edn(&calls)).models("eventual").assert_says("kafka", &[text]);
            };
            says(&records, ": holds");
            says(&records[1..], ": violated");
        }
    }
}

#[test]
fn a_set_may_have_fractions_that_round_to_the_same_double() {
    let [one, other] = ["1.00000000000000001", "1.00000000000000002"];
    for (read, expected) in [(format!("{one} {other}"), ": holds"), (one.to_owned(), ": violated")]
    {
        let calls = format!("0 add {one}; 0 add {other}; 0 read -> #{{{read}}}");
        Recording::of(&edn(&calls)).assert_says("set", &[expected]);
    }
}

#[test]
fn a_weak_model_needs_a_read_that_it_constrains() {
    let early = format!("0 write 1; 0 read -> 1; {QUIET}");
    assert_needs("register", "eventual", [&early, "1 read -> 1"], "no read follows quiescence");
    let unsettled =
        Recording::of(&edn(&format!("0 write 1; 1 write 2 -> ?2; {QUIET}; 0 read -> 2")));
    unsettled.models("linearizable,eventual").assert_says("register", &["eventual: Vacuous"]);
    let write = |kind| format!("{{:process 0 :type :{kind} :f :write :value 1}}\n");
    let disturbed = write("invoke") + &edn("1 read -> 7") + &write("ok");
    Recording::of(&disturbed).models("safe").assert_says("register", &["every read is concurrent"]);
    let later = Recording::of(&(disturbed + &edn("1 read -> 1")));
    later.models("safe").assert_says("register", &[": holds"]);
}

#[test]
fn an_isolation_level_needs_a_committed_read() {
    let read = "1 txn [[:r 1 nil]] -> [[:r 1 [1]]]";
    for model in ["serializable", "all"] {
        assert_needs("list-append", model, ["0 txn [[:append 1 1]]", read], "no read returned");
        let unknown = "0 txn [[:append 1 1]] -> ?nil";
        assert_needs("list-append", model, [unknown, read], "no transaction committed");
    }
}

#[test]
fn a_weaker_check_needs_something_to_compare() {
    let differ = format!("{TRANSFER}; 0 read -> [3 7]; 1 read -> [5 5]");
    let unsettled = format!("{TRANSFER} -> ?nil; {QUIET}; 0 read -> [3 7]; 1 read -> [5 5]");
    let timed_out = "0 add 1; 0 read -> [1]; 0 add 2; 0 read -> ?nil";
    let unpolled = format!("{SEND}; 1 poll [[:poll]] -> ?nil");
    let queue = "0 enqueue 1; 0 enqueue 2; 1 dequeue -> 1";
    for (object, model, calls, why) in [
        ("set", "set-full", ["0 read -> []; 0 add 1", "0 read -> [1]"], "the result of an update"),
        ("set", "eventual", [timed_out, "1 read -> [1 2]"], "No final read"),
        (
            "set",
            "eventual",
            ["0 add 1; 0 add 2; 0 contains 1 -> true", "1 read -> [1 2]"],
            "all its",
        ),
        ("counter", "counter-bounds", ["0 add 1", "0 read -> 1"], "no read returned"),
        ("counter", "eventual", ["0 read -> 0; 0 add 1", "0 read -> 1"], "No final read"),
        ("bank", "bank-total", [TRANSFER, "0 read -> [3 7]; 0 read -> [3 7]"], "no read returned"),
        ("bank", "bank-total", ["0 read -> [3 7]", "0 read -> [3 7]"], "only one read"),
        (
            "bank",
            "eventual",
            ["0 read -> [3 7]; 0 read -> [3 7]", "1 read -> [3 7]"],
            "no two final",
        ),
        ("bank", "eventual", [&differ, "1 read -> [3 7]"], "no `quiescence` event"),
        ("unique-ids", "unique-ids", ["0 generate -> 1", "0 generate -> 2"], "fewer than two"),
        ("kafka", "log-offsets", ["0 send [[:send 1 5]] -> ?nil", POLL], "returned an offset"),
        ("kafka", "log-offsets", [SEND, POLL], "no message was delivered"),
        ("kafka", "eventual", [&unpolled, POLL], "Not yet polled (1)"),
        ("unordered-queue", "total-queue", ["0 enqueue 1 -> ?1", "1 dequeue -> 1"], "no message"),
        ("unordered-queue", "total-queue", [queue, "1 drain -> [2]"], "Not yet dequeued (1): 2"),
    ] {
        assert_needs(object, model, calls, why);
    }
    let drains = format!("{queue}; 2 drain -> ?nil; 1 drain -> []");
    for (object, model, calls, why) in [
        ("bank", "bank-total", "0 read -> {}; 0 read -> {}", "no read shows an account"),
        ("bank", "eventual", &unsettled, "a transfer may still take effect"),
        ("unordered-queue", "total-queue", &drains, "No drain shows"),
    ] {
        Recording::of(&edn(calls)).models(model).assert_says(object, &["not applicable", why]);
    }
}

#[test]
fn a_model_that_is_named_must_be_applicable() {
    let status = |text: &str, object, models| {
        let recording = Recording::of(text).models(models);
        recording.request.exit_status(&recording.judged(object))
    };
    let fine = edn("0 write 1; 0 read -> 1");
    for (models, expected) in [("all", 0), ("linearizable,eventual", 3), ("all,delta-atomicity", 3)]
    {
        assert_eq!(status(&fine, "register", models), expected, "{models}");
    }
    assert_eq!(status(&edn("0 read -> 1"), "register", "linearizable,eventual"), 1);
    for (models, expected) in [("all", 0), ("serializable,PL-SS", 3)] {
        assert_eq!(status("w(1,1,0,0)\nr(1,1,1,1)\n", "rw-register", models), expected, "{models}");
    }
}

/// Scenarios ask the object itself.
#[test]
fn a_counter_with_only_adds_has_no_evidence() {
    use seedbed_judge::history::Call;
    use seedbed_judge::object::{Counter, Object, counter::Op};

    let calls =
        [Call::done(0, Op::Add(1), Some(None), 1, 2), Call::done(0, Op::Read, Some(Some(1)), 3, 4)];
    assert!(!Counter.could_be_wrong(&calls[..1]));
    assert!(Counter.could_be_wrong(&calls));
}
