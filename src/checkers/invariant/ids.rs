//! A generator returns no id twice, as in Jepsen's checker `unique-ids`.

use seedbed_histories::history::{History, Value};
use seedbed_support::interner::Interner;
use seedbed_support::plural::counted;

use super::definition::{Checked, Invariant};
use super::findings::{Example, Findings};
use crate::verdict::Vacuous;

const ABOUT: &str = "no two calls of a generator return the same id";

pub static INVARIANT: Invariant = Invariant {
    name: "unique-ids",
    object: "unique-ids",
    about: ABOUT,
    about_eventual: ABOUT,
    implied_by: &["eventual"],
    is_eventual_implied: true,
    needs_timing: false,
    has_specification: false,
};

/// Checks the history of a generator of ids.
pub fn judge(history: &History<(), Value>) -> Checked {
    let mut findings = Findings::default();
    let mut ids = Interner::new(history.calls().len());
    // For each id the first call that returned it, until the id is reported.
    let mut first_calls = Vec::new();
    for (index, call) in history.calls().iter().enumerate() {
        let Some(id) = &call.ret else { continue };
        match first_calls.get_mut(ids.id(id) as usize).map(Option::take) {
            None => first_calls.push(Some(index)),
            Some(Some(first)) => findings.add("Duplicate ids", &|| Example {
                subject: format!("{id:?}"),
                sentence: format!("Two calls return {id:?}."),
                calls: vec![first, index],
            }),
            Some(None) => (),
        }
    }
    if findings.is_empty() && first_calls.len() < 2 {
        return Err(Vacuous::NoTwoIds);
    }
    let ids = counted(first_calls.len(), "id");
    Ok(findings.verdict(format!("The calls return {ids}, and none twice."), Vec::new()))
}
