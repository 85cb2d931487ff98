//! The sentences in which the models of reads and writes explain a violation.

use std::collections::BTreeSet;
use std::path::Path;

use seedbed_judge::object::kv::Kv;
use seedbed_judge::{Calls, Core, Model, Verdict, model_named, models};

use crate::litmus::{Litmus, read_folder};

const BUDGET: u64 = 1_000_000;

/// The name that a scenario would give a call: `p0#0` is the first call of the first process,
/// which has the number 1 in a litmus test.
fn name(litmus: &Litmus, index: usize) -> String {
    let calls = litmus.history.calls();
    let earlier = calls[..index].iter().filter(|call| call.process == calls[index].process);
    format!("p{}#{}", calls[index].process - 1, earlier.count())
}

fn violation(litmus: &Litmus, model: &Model, is_named: bool) -> Option<Core> {
    let names = |index: usize| name(litmus, index);
    let calls = Calls::new(&Kv, &litmus.history, litmus.assumptions.clone());
    match model.judge(&if is_named { calls.named(&names) } else { calls }, BUDGET) {
        Verdict::Violated(core) => Some(core),
        _ => None,
    }
}

fn explanation(model: &str, line: &str, is_named: bool) -> String {
    let (litmus, model) = (Litmus::parse(line).unwrap(), model_named(model).unwrap());
    violation(&litmus, model, is_named).expect("it is violated").explanation.join(" ")
}

#[test]
fn a_reason_says_what_a_read_saw_and_what_it_missed() {
    for (model, line, expected) in [
        (
            "pram",
            "w x1; w y1 | r y1; r x0",
            "p1#0 saw p0#1, but p1#1 then missed the earlier p0#0: it returned the initial value.",
        ),
        (
            "monotonic-reads",
            "w x1 | r x1; r x0",
            "p1#0 saw p0#0, but p1#1 then missed that write: it returned the initial value.",
        ),
        (
            "read-your-writes",
            "w x1; w x2; r x1",
            "p0#2 missed p0#1, an earlier write of the same process: it saw p0#0. p0#0 is older \
             than p0#1, because p0#1 followed p0#0 in the same process.",
        ),
        (
            "pram",
            "w x1; w x2 | r x2; r x1",
            "p1#0 saw p0#1, but p1#1 then missed that write: it saw p0#0. p0#0 is older than p0#1, \
             because p0#1 followed p0#0 in the same process.",
        ),
        (
            "regular",
            "w x1[0,1] | r x0[2,3]",
            "p1#0 began after p0#0 had returned, but missed it: it returned the initial value.",
        ),
        (
            "causal",
            "w x1 | r x1; w y1 | r y1; r x0",
            "p1#0 saw p0#0, p1#1 followed p1#0 in the same process, p2#0 saw p1#1, and p2#1 \
             followed p2#0 in the same process, so p2#1 must see p0#0, but missed it: it returned \
             the initial value.",
        ),
        (
            "causal",
            "r x1; w x1",
            "p0#0 would have to come before itself, because p0#1 followed p0#0 in the same \
             process, and p0#0 saw p0#1.",
        ),
        ("pram", "r x7", "Nobody wrote the value that p0#0 returned."),
    ] {
        assert_eq!(explanation(model, line, true), expected, "{model}: {line}");
    }
}

#[test]
fn calls_without_names_are_described() {
    assert_eq!(
        explanation("pram", "w x1; w y2 | r y2; r x0", false),
        "Process 2's read of \"2\" from key y saw process 1's write of \"2\" to key y, but process \
         2's read of nothing from key x then missed process 1's earlier write of \"1\" to key x: \
         it returned the initial value."
    );
}

/// Scenarios explain linearizability by a list of calls.
#[test]
fn every_weak_model_explains_every_litmus_test_by_the_names_of_its_calls() {
    let files = read_folder(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/litmus")).unwrap();
    let mut explained = BTreeSet::new();
    for file in files {
        let litmus = Litmus::parse(&file.line).unwrap();
        for model in models().iter().filter(|model| model.name != "linearizable") {
            let Some(core) = violation(&litmus, model, true) else { continue };
            let text = core.explanation.join(" ");
            println!("{}, {}: {text}", file.line, model.name);
            let words = text.split(' ').map(|word| word.trim_end_matches([',', '.', ':']));
            let named = BTreeSet::from_iter(words.filter(|word| word.contains('#')));
            let calls = Vec::from_iter(core.calls.iter().map(|call| name(&litmus, *call)));
            assert!(!named.is_empty(), "{text}");
            assert!(named.iter().all(|it| calls.iter().any(|call| call == it)), "{text}");
            assert!(!text.contains("'s ") && !text.contains("key "), "{text}");
            let plain = violation(&litmus, model, false).expect("names change no verdict");
            assert_eq!(plain.calls, core.calls);
            let is_sentence = |it: &String| it.starts_with(char::is_uppercase);
            assert!(plain.explanation.iter().all(is_sentence), "{:?}", plain.explanation);
            explained.insert(model.name);
        }
    }
    assert_eq!(explained.len(), models().len() - 1, "{explained:?}");
}

#[test]
fn a_reason_under_release_consistency_names_the_release_and_the_acquire() {
    for line in [
        "w x1; rel l1 | acq l2; r x0 | guard x=l",
        "w x1; REL s1 | ACQ s1; r x0 | guard x=s",
        "w x1; bar b1 | bar b1; r x0 | guard x=b",
    ] {
        for model in ["weak-ordering", "release-sc", "release-pc", "lazy-release", "entry"] {
            let litmus = Litmus::parse(line).unwrap();
            let core = violation(&litmus, model_named(model).unwrap(), true).unwrap();
            let text = core.explanation.join(" ");
            assert!(text.contains("p0#1") && text.contains("p1#0"), "{model}, {line}: {text}");
            assert_eq!(core.calls, [0, 1, 2, 3], "{model}, {line}");
        }
    }
}
