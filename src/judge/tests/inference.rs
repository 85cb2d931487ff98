//! What `--model all` says of a model is that model's own verdict, for every object.

use std::collections::BTreeSet;

use seedbed_judge::recorded::object_names;

use crate::common::Recording;
use crate::random::{TestRng, cases};

/// The calls of an object as `function argument -> result`, where `#` is a small number.
fn vocabulary(object: &str) -> &'static str {
    match object {
        "register" => "write #; read nil -> #",
        "cas-register" => "write #; read nil -> #; cas [# #] -> true; cas [# #] -> false",
        "kv" => "put #; get nil -> #; get nil -> nil; delete nil",
        "revision-kv" => "put # -> [# 1]; get nil -> [# #]; get nil -> nil",
        "memcached" => "set # -> :stored; get nil -> #; get nil -> nil",
        "counter" | "g-counter" | "pn-counter" => "add 1; add 1; add -1; read nil -> #",
        "bank" => "transfer {:from 0 :to 1 :amount 1}; read nil -> [# #]; read nil -> [2 1]",
        "queue" => "enqueue #; dequeue nil -> #; dequeue nil -> nil",
        "unordered-queue" => "enqueue #; dequeue nil -> #; dequeue nil -> nil; drain nil -> []",
        "stack" => "push #; pop nil -> #; pop nil -> nil",
        "priority-queue" => "insert #; delete-min nil -> #; delete-min nil -> nil",
        "set" | "g-set" | "broadcast" => {
            "add #; add #; remove #; contains # -> true; read nil -> [#]; read nil -> []"
        }
        "rw-lock" | "owned-rw-lock" => "acquire-read nil; acquire-write nil; release nil",
        "channel:2" => "send #; receive nil -> #; receive nil -> false",
        "list-append" => "txn [[:append # @]]; txn [[:r 1 nil]] -> [[:r 1 []]]",
        "rw-register" => "txn [[:w 1 #]]; txn [[:r 1 nil]] -> [[:r 1 #]]",
        "unique-ids" => "generate nil -> #; generate nil -> @",
        "kafka" => {
            "send [[:send 0 1]] -> [[:send 0 [# 1]]]; poll [[:poll]] -> [[:poll {0 [[# 1]]}]]"
        }
        "fenced-mutex" | "reentrant-fenced-mutex" => "acquire nil -> #; release nil",
        lock if lock.contains("mutex") || lock == "semaphore:2" => "acquire nil; release nil",
        other => panic!("{other} has no random histories"),
    }
}

fn random_history(rng: &mut TestRng, object: &str) -> String {
    let calls = Vec::from_iter(vocabulary(object).split("; "));
    let key = if object.ends_with("kv") || object == "memcached" { ":key \"k\"" } else { "" };
    let mut open = [None, None, None];
    let mut text = String::new();
    for step in 0..2 + rng.below(4) {
        let process = rng.below(3);
        text.extend(open[process].take());
        let mut call = calls[rng.below(calls.len())].replace('@', &step.to_string());
        while call.contains('#') {
            call = call.replacen('#', ["1", "2"][rng.below(2)], 1);
        }
        let (function, rest) = call.split_once(' ').unwrap();
        let (argument, result) = rest.split_once(" -> ").unwrap_or((rest, rest));
        let event = |kind, value| {
            format!("{{:process {process} :type :{kind} :f :{function} :value {value} {key}}}\n")
        };
        text += &event("invoke", argument);
        let end = if rng.percent(25) { event("info", argument) } else { event("ok", result) };
        if rng.percent(70) {
            text += &end;
        } else {
            open[process] = Some(end);
        }
        if rng.percent(15) {
            text += "{:process :nemesis :type :info :f :quiescence}\n";
        }
    }
    text.extend(open.into_iter().flatten());
    text
}

/// Compares the verdicts of `all` with those of each model alone, and returns them. Most models
/// are not applicable to most objects, so it saves time to compare `only_applicable` ones.
fn compare(object: &str, text: &str, only_applicable: bool) -> Vec<&'static str> {
    let mut recording = Recording::of(text).models("all");
    let together = recording.judged(object);
    for result in &together.models {
        if only_applicable && result.verdict.word() == "not applicable" {
            continue;
        }
        recording = recording.models(result.model);
        let [inferred, own] =
            [result, &recording.judged(object).models[0]].map(|it| it.verdict.word());
        assert_eq!(inferred, own, "{} of {object}:\n{text}", result.model);
        let mut weaker =
            together.models.iter().filter(|it| together.implies(result.model, it.model));
        let is_refuted = weaker.any(|it| it.verdict.word() == "violated");
        assert!(own != "holds" || !is_refuted, "{} of {object}:\n{text}", result.model);
    }
    together.models.iter().map(|result| result.verdict.word()).collect()
}

#[test]
#[ignore = "slow"]
fn inferred_verdicts_are_those_of_each_model_alone() {
    for name in object_names() {
        let object = name.split_once(':').map_or(name.to_owned(), |(kind, _)| format!("{kind}:2"));
        let has_own_checks = ["set", "counter", "bank", "unordered-queue", "kafka"].contains(&name);
        let rng = &mut TestRng::new(3);
        let mut seen = BTreeSet::new();
        for case in 0..cases(if has_own_checks { 200 } else { 30 }) {
            seen.extend(compare(&object, &random_history(rng, &object), case % 20 != 0));
        }
        assert!(seen.contains("holds") && seen.contains("violated"), "{object}: {seen:?}");
    }
}

#[test]
fn a_dequeue_of_unknown_outcome_may_have_taken_the_value() {
    let text = crate::common::edn("0 enqueue 1; 1 dequeue -> ?nil; 2 drain -> []");
    assert_eq!(compare("unordered-queue", &text, false)[0], "holds");
}
