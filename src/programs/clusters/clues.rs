//! What leads a reader from a violation to its cause: the value that a read has missed, the changes
//! of leader, and the lines of the logs that no passing run has.

use std::collections::BTreeSet;

use seedbed_support::digest::digest_of;
use seedbed_support::small::by_insertion;
use serde_json::Value;

use super::cluster::Cluster;
use super::run::{Call, Event, LogLine, Run};
use super::tasks::{Leader, Search};
use crate::harness::time::Time;

/// An acknowledged write, and a later read that does not show it.
pub struct MissedValue<'a> {
    pub write: &'a Call,
    pub read: &'a Call,
}

/// Whether `read` has begun after `write` was acknowledged in `run`, and shows an earlier state.
fn misses(run: &Run, read: &Call, write: &Call) -> bool {
    let Some(result) = read.result().filter(|_| read.is_read()) else { return false };
    let written = &write.request["value"];
    let lacks_value = match (write.function(), result) {
        ("add", Value::Array(elements)) => !elements.contains(written),
        ("write", _) => {
            let is_of_key = |call: &Call| call.request["key"] == write.request["key"];
            let is_source = |call: &&Call| {
                let value = &call.request["value"];
                is_of_key(call) && !call.is_read() && (value == result || value[1] == *result)
            };
            let is_earlier =
                |call: &Call| call.has_succeeded() && call.last_time() <= write.invoked.time;
            let mut sources = run.calls.iter().filter(is_source).peekable();
            is_of_key(read)
                && (result.is_null() || sources.peek().is_some() && sources.all(is_earlier))
        }
        _ => false,
    };
    lacks_value && write.has_succeeded() && write.last_time() <= read.invoked.time
}

/// The last write among the calls of a violation, which are those at `core`, that a read misses.
pub fn missed_value<'a>(run: &'a Run, core: &[usize]) -> Option<MissedValue<'a>> {
    let calls = || core.iter().map(|index| &run.calls[*index]);
    let pair =
        |write| Some(MissedValue { write, read: calls().rfind(|it| misses(run, it, write))? });
    calls().filter_map(pair).max_by_key(|missed| missed.write.last_time())
}

/// The sentence that names the clients whose final reads do have an element that another read has
/// `missed`, if there are any. The replicas have then diverged.
pub fn divergence(cluster: &Cluster, run: &Run, missed: &MissedValue<'_>) -> Option<String> {
    let element = &missed.write.request["value"];
    let has_element = |call: &&Call| {
        let elements = call.result().and_then(Value::as_array);
        call.is_final() && elements.is_some_and(|all| all.contains(element))
    };
    let clients: BTreeSet<_> =
        by_insertion(run.calls.iter().filter(has_element).map(|it| it.client));
    if clients.is_empty() || !missed.read.is_final() || missed.write.function() != "add" {
        return None;
    }
    let names = Vec::from_iter(clients.into_iter().map(|client| cluster.name_of(client)));
    Some(format!("{element} is in the final reads of {}.", names.join(" and ")))
}

/// Whether `line` says that its server has become the leader.
fn claims_leadership(cluster: &Cluster, line: &LogLine) -> bool {
    let Some(Leader { search: Search::Log(texts), .. }) = &cluster.tasks.leader else {
        return false;
    };
    texts.get(line.node).is_some_and(|text| line.text.contains(text))
}

/// The time for which one server was the last that is known to have become the leader.
pub struct Leadership {
    pub node: usize,
    pub begin: Time,
    /// When the next one is known, or the server's process ends. A server may not notice the first.
    pub end: Time,
}

/// The leaders of a run in their order, as far as the test says how to tell them.
pub fn leaders(cluster: &Cluster, run: &Run) -> Vec<Leadership> {
    let logged = run.logs.iter().filter(|line| claims_leadership(cluster, line));
    let mut changes = Vec::from_iter(logged.map(|line| (line.time, line.node)));
    if changes.is_empty() {
        changes.extend(run.events.iter().filter_map(|timed| match timed.event {
            Event::Leader { node } => Some((timed.timestamp.time, node)),
            _ => None,
        }));
    }
    let leadership = |(index, &(begin, node)): (usize, &(Time, usize))| {
        let death = run.events.iter().find(|timed| {
            let is_death = match &timed.event {
                Event::FaultBegins(fault) => fault.kills_node(node),
                event => matches!(event, Event::Exit { node: exited, .. } if *exited == node),
            };
            is_death && timed.timestamp.time >= begin
        });
        let next = changes.get(index + 1).map_or(run.end, |(time, _)| *time);
        Leadership { node, begin, end: death.map_or(next, |it| it.timestamp.time.min(next)) }
    };
    let mut leaders = Vec::from_iter(changes.iter().enumerate().map(leadership));
    // A leader may say so again and again.
    leaders.dedup_by(|next, earlier| {
        let goes_on = next.node == earlier.node && next.begin == earlier.end;
        if goes_on {
            earlier.end = next.end;
        }
        goes_on
    });
    leaders
}

/// Whether `line` is the one with which one of the `leaders` begins.
pub fn begins_leadership(cluster: &Cluster, leaders: &[Leadership], line: &LogLine) -> bool {
    claims_leadership(cluster, line)
        && leaders.iter().any(|leader| (leader.node, leader.begin) == (line.node, line.time))
}

/// The kind of a line of a log: a digest of its words without digits, which leaves out times,
/// numbers, addresses and most ids.
pub fn kind_of(line: &LogLine) -> u64 {
    let words = line.text.split(|it: char| !it.is_alphanumeric());
    let is_kept = |word: &&str| !word.is_empty() && !word.contains(|it: char| it.is_numeric());
    digest_of(&Vec::from_iter(words.filter(is_kept)))
}

/// The indices of the lines of `run` that are the first of a kind which is not among the `usual`
/// ones. Of many, the earliest may show the cause, and the latest the violation.
pub fn unusual_lines(run: &Run, usual: &BTreeSet<u64>) -> Vec<usize> {
    const AT_EACH_END: usize = 10;
    let mut seen = BTreeSet::new();
    let is_new = |index: &usize| {
        let kind = kind_of(&run.logs[*index]);
        !usual.contains(&kind) && seen.insert(kind)
    };
    let mut all = Vec::from_iter((0..run.logs.len()).filter(is_new));
    if all.len() > 2 * AT_EACH_END {
        all.drain(AT_EACH_END..all.len() - AT_EACH_END);
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::clusters::run::{End, Timestamp};
    use crate::harness::verdict::Outcome;

    fn run_with(texts: &[&str]) -> Run {
        let line = |text: &&str| LogLine { time: 0, node: 0, text: text.to_string(), after: None };
        Run { logs: texts.iter().map(line).collect(), ..Run::default() }
    }

    #[test]
    fn a_read_misses_a_write_only_if_it_shows_an_earlier_value() {
        let call = |function: &str, value: Value, [begin, end]: [Time; 2]| {
            let at = |time| Timestamp { time, position: time };
            let written = if function == "read" { &Value::Null } else { &value };
            let request = json!({ "f": function, "key": "k", "value": written });
            let response = json!({ "value": value });
            let end = Some(End { timestamp: at(end), outcome: Outcome::Ok, response });
            Call { client: 0, process: 0, request, invoked: at(begin), end }
        };
        let writes = [(1, [0, 1]), (2, [2, 3]), (3, [2, 9])];
        let calls = writes.map(|(value, times)| call("write", json!(value), times)).into();
        let run = Run { calls, ..Run::default() };
        let is_missed = |result| misses(&run, &call("read", result, [4, 5]), &run.calls[1]);
        let results = [json!(null), json!(1), json!(2), json!(3), json!(7)];
        assert_eq!(results.map(is_missed), [true, true, false, false, false]);
    }

    #[test]
    fn a_line_is_unusual_for_its_words_and_not_for_its_numbers_or_ids() {
        let passing = run_with(&["12:00:01 s1 votes for 8e9e05c5 in term 2"]);
        let usual = BTreeSet::from_iter(passing.logs.iter().map(kind_of));
        let failing = run_with(&[
            "12:00:07 s3 votes for 91bc3c39 in term 10",
            "12:00:08 s3 drops 4 entries",
            "12:00:09 s2 drops 7 entries",
            "12:00:09 s2 votes twice",
        ]);
        assert_eq!(unusual_lines(&failing, &usual), [1, 3]);
        let many = Vec::from_iter((1..=30).map(|length| "a".repeat(length)));
        let many = run_with(&Vec::from_iter(many.iter().map(String::as_str)));
        assert_eq!(unusual_lines(&many, &usual), Vec::from_iter((0..10).chain(20..30)));
    }
}
