//! The findings of `g-counter` and `pn-counter`: reads that the adds don't explain.

use seedbed_support::plural::counted;

use super::calls::{Calls, Finding, listed};
use crate::harness::verdict::Outcome;
use crate::maelstrom::run::Call;

const WRONG_SUM: &str = "A read did not return the sum of the adds";

fn delta(call: &Call) -> i128 {
    call.request["delta"].as_i64().unwrap_or(0).into()
}

fn sum(calls: &Calls<'_>, read: &Call) -> Option<i128> {
    calls.result(read, "value").as_i64().map(i128::from)
}

pub fn findings(calls: &Calls<'_>) -> Vec<Finding> {
    // With negative adds, a low sum may also come from an add that counts twice.
    let only_grows = calls.run.workload_calls().iter().all(|call| delta(call) >= 0);
    let finding = |read: &&Call| {
        out_of_bounds(calls, read, only_grows).or_else(|| wrong_in_end(calls, read, only_grows))
    };
    calls.cited.iter().filter_map(finding).collect()
}

fn out_of_bounds(calls: &Calls<'_>, read: &Call, only_grows: bool) -> Option<Finding> {
    let sum = sum(calls, read)?;
    let mut least = 0;
    let mut most = 0;
    for call in calls.visible_to(read) {
        least += delta(call).min(0);
        most += delta(call).max(0);
    }
    let (headline, bound) = match sum {
        _ if sum < least => (WRONG_SUM, format!("at least {least}")),
        _ if sum <= most => return None,
        _ if only_grows => ("A read counted more than had been added", format!("at most {most}")),
        _ => (WRONG_SUM, format!("at most {most}")),
    };
    let place = calls.place(read);
    let sentence =
        format!("A read at {place} returns {sum}, but the adds until then give {bound}.");
    Some(Finding::new(headline, sentence))
}

fn wrong_in_end(calls: &Calls<'_>, read: &Call, only_grows: bool) -> Option<Finding> {
    if !calls.is_final(read) {
        return None;
    }
    let returned = sum(calls, read)?;
    let acknowledged: i128 = calls.successful("add").into_iter().map(delta).sum();
    let finals = calls.final_reads();
    let is_low = |read: &&Call| sum(calls, read) < Some(acknowledged);
    let headline = if !only_grows || !is_low(&read) {
        WRONG_SUM
    } else if finals.iter().all(is_low) {
        "An add was lost"
    } else {
        "An add is missing from the final reads of some nodes"
    };
    let is_open = |call: &&Call| call.outcome() == Outcome::Unknown && delta(call) != 0;
    let rest = match calls.run.workload_calls().iter().filter(is_open).count() {
        0 => String::new(),
        adds => format!(", and {} of unknown outcome can't explain that", counted(adds, "add")),
    };
    let sentence = format!(
        "The final read at {} returns {returned}, but the acknowledged adds sum to \
         {acknowledged}{rest}.",
        calls.place(read)
    );
    let mut finding = Finding::new(headline, sentence);
    if finals.iter().any(|other| sum(calls, other) != Some(returned)) {
        let shown =
            |read: &&Call| format!("{} at {}", calls.result(read, "value"), calls.node(read));
        let sums = listed(finals.iter().map(shown).collect());
        finding.sentences.push(format!("The final reads return {sums}."));
    }
    Some(finding)
}
