//! The calls of a run as a history in JSON lines, which `seedbed judge` reads.

use seedbed_judge::history::files::Files;
use seedbed_judge::history::import::{self, NilReads, Reading};
use seedbed_judge::linearizable::{self, LongestOrder};
use seedbed_judge::object::Kv;
use seedbed_judge::subject::Typed;
use seedbed_support::sorting::CompactSort;
use serde_json::{Value, json};

use crate::harness::judges::History;
use crate::harness::settings::Workload;
use crate::harness::time::MILLISECOND;
use crate::harness::verdict::Outcome;
use crate::maelstrom::message::Fields;
use crate::maelstrom::run::{Call, Run};
use crate::maelstrom::workload::response::kind;

/// A line of the history. Within one step, the invocation precedes the responses.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    step: usize,
    is_response: bool,
    /// The index of the line's call; `None` for the line that marks the final phase.
    call: Option<usize>,
    /// All fields of the line except `time`, as JSON without braces.
    fields: String,
}

/// The history of a run. Its times are milliseconds.
pub fn of(workload: Workload, run: &Run) -> History {
    let final_phase = run.final_phase();
    let mut lines = Vec::new();
    for (index, call) in run.workload_calls().iter().enumerate() {
        let mut add = |step, phase: &str, response: Option<Fields<'_>>| {
            if let Some(operation) = operation(workload, call, response.as_ref()) {
                let fields = format!(r#""process":{},"type":"{phase}",{operation}"#, call.process);
                lines.push(Line {
                    step,
                    is_response: phase != "invoke",
                    call: Some(index),
                    fields,
                });
            }
        };
        // The final reads are made at one instant, so none precedes another.
        let invoked = match final_phase {
            Some(begin) if kind(&call.request) == "read" => call.invoked.min(begin),
            _ => call.invoked,
        };
        add(invoked, "invoke", None);
        let Some(end) = call.end else { continue };
        match end.outcome {
            Outcome::Ok => add(end.step, "ok", run.response(call).map(|message| message.fields())),
            Outcome::Unknown if kind(&call.request) != "read" => add(end.step, "info", None),
            Outcome::Unknown | Outcome::Failed => add(end.step, "fail", None),
        }
    }
    if let Some(step) = final_phase {
        let fields = r#""process":"nemesis","type":"info","f":"quiescence""#.to_owned();
        lines.push(Line { step, is_response: false, call: None, fields });
    }
    lines.compact_sort();
    let text = lines.iter().map(|Line { step, fields, .. }| {
        format!("{{{fields},\"time\":{}}}\n", run.steps[*step].time / MILLISECOND)
    });
    History { text: text.collect(), calls: lines.iter().map(|line| line.call).collect() }
}

/// The longest linearizable orders of a run of `lin-kv`, by the indices of its calls. There are
/// none if a response is malformed.
pub fn longest_orders(run: &Run) -> Vec<LongestOrder> {
    let history = of(Workload::LinKv, run);
    let reading = Reading { nil_reads: Some(NilReads::Value), ..Reading::default() };
    let files = Files::of_text(&history.text);
    let Ok(recorded) = import::read_files::<Kv>(&files, &reading, None, &mut Vec::new()) else {
        return Vec::new();
    };
    let calls = recorded.history.calls();
    let orders = linearizable::longest_orders(&Typed::new(&Kv, calls));
    let in_run = |call: usize| history.call_on(calls[call].line?);
    orders.iter().map(|order| order.renumbered(&in_run)).collect()
}

/// The fields `f`, `key` and `value` of a call's line in the history, as JSON without braces;
/// `None` if the judges ignore the call.
fn operation(workload: Workload, call: &Call, response: Option<&Fields<'_>>) -> Option<String> {
    use Workload::*;
    let request = &call.request;
    let asked = |name: &str| request[name].to_string();
    let returned = |name: &str| response.map_or("null", |fields| fields.text(name)).to_owned();
    let list = |name: &str| match returned(name) {
        missing if missing == "null" && response.is_some() => "[]".to_owned(),
        list => list,
    };
    let (function, value) = match (kind(request), workload) {
        ("generate", _) => ("generate", returned("id")),
        ("broadcast", _) => ("add", asked("message")),
        ("add", GSet) => ("add", asked("element")),
        ("add", _) => ("add", asked("delta")),
        ("read", Broadcast) => ("read", list("messages")),
        ("read", GSet) => ("read", list("value")),
        ("read", LinKv) => ("get", returned("value")),
        ("read", _) => ("read", returned("value")),
        ("write", _) => ("put", asked("value")),
        ("cas", _) => ("cas", json!([request["from"], request["to"]]).to_string()),
        ("txn", _) => ("txn", response.map_or_else(|| asked("txn"), completed_transaction)),
        ("send", _) => {
            let offset = response.and_then(|fields| fields.get::<i64>("offset"));
            let message = &request["msg"];
            let sent = offset.map_or_else(|| message.clone(), |offset| json!([offset, message]));
            ("send", json!([["send", request["key"], sent]]).to_string())
        }
        ("poll", _) => ("poll", format!(r#"[["poll",{}]]"#, returned("msgs"))),
        ("list_committed_offsets", _) => ("assign", asked("keys")),
        _ => return None,
    };
    let key = if workload == LinKv { format!(r#""key":{},"#, asked("key")) } else { String::new() };
    Some(format!(r#""f":"{function}",{key}"value":{value}"#))
}

/// The field `txn` of a response. Nodes in Go often read 0 from a key that was never written, which
/// Maelstrom accepts. No workload writes 0, so it stands for the initial value.
fn completed_transaction(response: &Fields<'_>) -> String {
    let mut steps: Vec<[Value; 3]> = response.get("txn").unwrap_or_default();
    for [_, _, value] in steps.iter_mut().filter(|[_, _, value]| *value == 0) {
        *value = Value::Null;
    }
    json!(steps).to_string()
}
