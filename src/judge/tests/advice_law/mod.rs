//! The law of advice: following it never makes a history hold whose real calls violate the model.
//!
//! Each piece of advice is followed. Then one of those readings is chosen, each piece of its advice
//! is followed, and so on. No reading may hold. There is one exception: if the violation rests on a
//! field that the reader does not know, such as `won`, the history may hold while there is still
//! advice to follow.

mod calls;
mod recorder;

use std::collections::BTreeSet;

use seedbed_judge::history::files::Files;
use seedbed_judge::history::operations::{Operations, Values};
use seedbed_judge::history::records::proposals::{Advice, Cause};

use crate::common::Recording;
use crate::random::{TestRng, cases};
use recorder::Recorder;

/// The advice that the reader gives on a recording.
fn advice_on(recording: &Recording, values: Values) -> Vec<Advice> {
    let request = &recording.request;
    let files = Files::open(&request.files, None, request.fields.clone()).unwrap();
    let files = files.with(Operations { values, ..Operations::default() });
    // A refusal has advice, too.
    let _ = files.events(&mut |_| Ok(()));
    files.advice()
}

/// Follows all advice on one random history, and adds its causes to `followed`. The error describes
/// a reading that holds.
fn follow_all(seed: u64, followed: &mut BTreeSet<Cause>) -> Result<(), String> {
    let rng = &mut TestRng::new(seed);
    let recorder = Recorder::random(rng);
    let old = recorder.value(rng);
    let (object, values, calls) = match seed % 25 {
        0 => ("mutex", Values::Any, calls::of_mutex()),
        1..=5 => ("kv", Values::Texts, calls::of_lossy_store(rng)),
        _ => ("kv", Values::Texts, calls::of_store(rng, old)),
    };
    let is_obscure = calls.iter().rev().take(2).any(|call| recorder.obscures(call));
    let text = recorder.write(&calls);
    let mut recording = Recording::of(&text);
    // Checks one reading, and returns the mappings that its advice leads to.
    let mut read = |mappings: &[String]| {
        let fields = mappings.join(",");
        recording.request.fields = (!fields.is_empty()).then(|| fields.parse().unwrap());
        let mut advised = Vec::new();
        for advice in advice_on(&recording, values) {
            let more = advice.proposals.iter().map(|proposal| recorder.follow(proposal, &calls));
            let more = Option::<Vec<String>>::from_iter(more);
            if let Some(more) = more.filter(|more| !more.iter().all(|it| mappings.contains(it))) {
                advised.push((advice.cause, [mappings, &more].concat()));
            }
        }
        match recording.request.clone().judge(object) {
            Ok(judgement)
                if judgement.exit_status() == 0 && (!is_obscure || advised.is_empty()) =>
            {
                Err(format!("seed {seed}, --fields {fields}\n{text}{judgement}"))
            }
            _ => Ok(advised),
        }
    };
    let mut advised = read(&[])?;
    while !advised.is_empty() {
        let mut further = Vec::new();
        for (cause, mappings) in &advised {
            followed.insert(*cause);
            further.push(read(mappings)?);
        }
        advised = further.swap_remove(rng.below(further.len()));
    }
    Ok(())
}

fn check(histories: usize) {
    let mut followed = BTreeSet::new();
    let seeds = 0..cases(histories) as u64;
    let passes = Vec::from_iter(seeds.filter_map(|seed| follow_all(seed, &mut followed).err()));
    let first = passes[..passes.len().min(3)].join("\n");
    assert!(passes.is_empty(), "{} histories hold, such as:\n{first}", passes.len());
    assert_eq!(Vec::from_iter(followed), Cause::ALL);
}

#[test]
fn no_advice_makes_a_violated_history_hold() {
    check(75);
}

#[test]
#[ignore = "slow"]
fn no_advice_makes_one_of_many_violated_histories_hold() {
    check(1_250);
}
