//! The findings of `kafka`: messages that are invented, misplaced, lost or skipped.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde_json::Value;

use super::calls::{Calls, Finding, precedes, value};
use crate::maelstrom::run::Call;
use crate::maelstrom::workload::response::kind;

/// A message at its place in a log, as a send or a poll shows it.
struct Record<'a> {
    key: String,
    offset: i64,
    message: Value,
    /// The send or the poll that shows the record.
    call: &'a Call,
}

impl Record<'_> {
    fn is_sent_by(&self, call: &Call) -> bool {
        call.request["key"] == self.key && call.request["msg"] == self.message
    }

    fn is_polled(&self) -> bool {
        kind(&self.call.request) == "poll"
    }

    /// The call that shows the record, as in `a poll at n1 at 0.250 s`.
    fn source(&self, calls: &Calls<'_>) -> String {
        format!("a {} at {}", kind(&self.call.request), calls.place(self.call))
    }
}

impl Display for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "message {} of key {:?}", value(&self.message.to_string()), self.key)
    }
}

/// The records that the sends and polls `of` show. The records of a poll keep their order.
fn records<'a>(calls: &Calls<'_>, of: &[&'a Call]) -> Vec<Record<'a>> {
    let mut records = Vec::new();
    for &call in of {
        if let Some(key) = call.request["key"].as_str()
            && let Some(offset) = calls.result(call, "offset").as_i64()
        {
            let message = call.request["msg"].clone();
            records.push(Record { key: key.to_owned(), offset, message, call });
        }
        let polled: BTreeMap<String, Option<Vec<(i64, Value)>>> =
            serde_json::from_value(calls.result(call, "msgs")).unwrap_or_default();
        for (key, pairs) in polled {
            for (offset, message) in pairs.into_iter().flatten() {
                records.push(Record { key: key.clone(), offset, message, call });
            }
        }
    }
    records
}

pub fn findings(calls: &Calls<'_>) -> Vec<Finding> {
    let cited = records(calls, &calls.cited);
    let in_pairs = |finding: fn(&Calls<'_>, &Record<'_>, &Record<'_>) -> Option<Finding>| {
        cited.iter().enumerate().find_map(|(index, later)| {
            let mut earlier = cited[..index].iter().filter(|earlier| earlier.key == later.key);
            earlier.find_map(|earlier| finding(calls, earlier, later))
        })
    };
    let findings = [
        invented(calls, &cited),
        in_pairs(shared_offset),
        in_pairs(two_offsets),
        lost(calls, &cited),
        in_pairs(send_goes_back),
        (0..cited.len()).rev().find_map(|index| poll_out_of_order(calls, &cited, index)),
    ];
    findings.into_iter().flatten().collect()
}

fn invented(calls: &Calls<'_>, cited: &[Record<'_>]) -> Option<Finding> {
    let record = cited.iter().find(|record| {
        !calls.visible_to(record.call).into_iter().any(|send| record.is_sent_by(send))
    })?;
    let sentence = format!(
        "A poll at {} returns the {record}, but nobody had sent it, or its send had failed.",
        calls.place(record.call)
    );
    Some(Finding::new("A poll returned a message that nobody had sent", sentence))
}

fn shared_offset(calls: &Calls<'_>, one: &Record<'_>, other: &Record<'_>) -> Option<Finding> {
    if one.offset != other.offset || one.message == other.message {
        return None;
    }
    let Record { key, offset, .. } = one;
    let first = format!("{} in {}", value(&one.message.to_string()), one.source(calls));
    let second = format!("{} in {}", value(&other.message.to_string()), other.source(calls));
    let sentence =
        format!("Offset {offset} of key {key:?} has two messages: {first}, and {second}.");
    Some(Finding::new("Two messages got the same offset", sentence))
}

fn two_offsets(calls: &Calls<'_>, one: &Record<'_>, other: &Record<'_>) -> Option<Finding> {
    if one.offset == other.offset || one.message != other.message {
        return None;
    }
    let first = format!("{} in {}", one.offset, one.source(calls));
    let second = format!("{} in {}", other.offset, other.source(calls));
    let sentence = format!("The {one} has two offsets: {first}, and {second}.");
    Some(Finding::new("One message got two offsets", sentence))
}

fn lost(calls: &Calls<'_>, cited: &[Record<'_>]) -> Option<Finding> {
    let polled = records(calls, &calls.successful("poll"));
    let sent = cited.iter().find(|sent| {
        !sent.is_polled() && !polled.iter().any(|record| record.is_sent_by(sent.call))
    })?;
    let sentence = format!(
        "The {sent} gets offset {} at {}, but no poll returns it.",
        sent.offset,
        calls.place(sent.call)
    );
    Some(Finding::new("A sent message was lost: no poll returned it", sentence))
}

fn send_goes_back(calls: &Calls<'_>, one: &Record<'_>, next: &Record<'_>) -> Option<Finding> {
    let are_sends = !one.is_polled() && !next.is_polled();
    let follows = one.call.process == next.call.process && precedes(one.call, next.call);
    if !are_sends || !follows || next.offset >= one.offset {
        return None;
    }
    let sentence = format!(
        "The {next} gets offset {} at {}, but its client had got offset {} before.",
        next.offset,
        calls.place(next.call),
        one.offset
    );
    Some(Finding::new("A later send got a lower offset", sentence))
}

/// The finding if the polled record `cited[index]` goes back in its log or skips a message. The
/// record is compared with the previous one of its poll, or else with the offset that was asked
/// for. Where the first poll of a key begins is not checked.
fn poll_out_of_order(calls: &Calls<'_>, cited: &[Record<'_>], index: usize) -> Option<Finding> {
    let Record { key, offset, call, .. } = &cited[index];
    let previous = cited[..index].last().filter(|last| last.call == *call && last.key == *key);
    let (expected, context) = match previous {
        Some(last) => (last.offset.saturating_add(1), format!("after offset {}", last.offset)),
        None => {
            let asked = call.request["offsets"][key].as_i64().filter(|asked| *asked > 0)?;
            (asked, format!("first, when asked for offset {asked}"))
        }
    };
    let place = calls.place(call);
    let description = format!("A poll at {place} returns offset {offset} of key {key:?} {context}");
    if *offset < expected {
        return Some(Finding::new("A poll went back in its log", format!("{description}.")));
    }
    let between = expected..*offset;
    let skipped =
        cited.iter().find(|other| other.key == *key && between.contains(&other.offset))?;
    let sentence = format!("{description}, and skips the {skipped} at offset {}.", skipped.offset);
    Some(Finding::new("A poll skipped a message", sentence))
}
