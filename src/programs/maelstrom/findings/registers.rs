//! The findings of `lin-kv`: a call has seen a value that nobody wrote, or that was overwritten.

use serde_json::Value;

use super::calls::{Calls, Finding, precedes};
use crate::harness::verdict::Outcome;
use crate::maelstrom::run::Call;
use crate::maelstrom::workload::response::kind;

/// The headlines for a read of a value that nobody wrote, and of a value that was overwritten.
const OF_READ: [&str; 2] =
    ["A read returned a value that nobody had written", "A read returned a stale value"];
/// The headlines for a `cas` from a value that nobody wrote, and from one that was overwritten.
const OF_CAS: [&str; 2] = [
    "A compare-and-set succeeded on a value that nobody had written",
    "A compare-and-set succeeded on a stale value",
];

fn written(call: &Call) -> Option<&Value> {
    call.request.get("value").or(call.request.get("to"))
}

/// The finding about the first cited call that has seen an invented or a stale value; `None` if no
/// single call is to blame, but only the order of several.
pub fn finding(calls: &Calls<'_>) -> Option<Finding> {
    let mut successful = calls.cited.iter().filter(|call| call.outcome() == Outcome::Ok);
    successful.find_map(|call| of_call(calls, call))
}

fn of_call(calls: &Calls<'_>, call: &Call) -> Option<Finding> {
    let kind = kind(&call.request);
    let key = &call.request["key"];
    let (seen, verb, [invented, stale]) = match kind {
        "read" => (calls.result(call, "value"), "returns", OF_READ),
        "cas" => (call.request["from"].clone(), "succeeds from", OF_CAS),
        _ => return None,
    };
    let result =
        if seen.is_null() { "finds no value".to_owned() } else { format!("{verb} {seen}") };
    let description = format!("A {kind} of key {key} at {} {result}", calls.place(call));
    let mut writes = calls.visible_to(call);
    writes.retain(|write| write.request["key"] == *key && write.invoked != call.invoked);
    let mut sources = writes.clone();
    sources.retain(|write| written(write) == Some(&seen));
    if sources.is_empty() && !seen.is_null() {
        return Some(Finding::new(
            invented,
            format!("{description}, which nobody had written to it."),
        ));
    }
    writes.retain(|write| {
        written(write).is_some()
            && precedes(write, call)
            && sources.iter().all(|source| precedes(source, write))
    });
    let write = writes.iter().find(|write| calls.cited.contains(write)).or(writes.last())?;
    let change = if seen.is_null() { "written" } else { "replaced that value by" };
    let name = write.name();
    let place = calls.place(write);
    let sentence =
        format!("{description}, but {name} had {change} {} at {place}.", written(write)?);
    Some(Finding::new(stale, sentence))
}
