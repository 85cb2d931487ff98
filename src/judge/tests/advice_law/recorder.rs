//! Recorders with random conventions, which know what their fields and values mean.

use seedbed_judge::history::records::proposals::{Detail, Proposal, Role};
use serde_json::{Map, Value, json};

use super::calls::Call;
use crate::random::TestRng;

/// A field and its value.
type Field = (&'static str, Value);

/// What a put returns.
#[derive(Clone, Copy, PartialEq)]
enum PutResult {
    Nothing,
    Previous,
    /// The word for a missing value, as from a function of Python.
    NoValue,
    Zero,
    Status(&'static str),
}

/// How the times of a call are written.
#[derive(Clone, Copy)]
enum Times {
    Usual,
    Renamed,
    /// The field `call` is no time.
    Shadowed,
    /// Only the duration has a unit.
    Duration,
    /// The first call has only a duration.
    Mixed,
}

pub struct Recorder {
    is_table: bool,
    client: &'static str,
    argument: &'static str,
    /// The field with the value that a read has found.
    found: &'static str,
    /// What marks a read that found nothing, and one that timed out.
    missing: Field,
    timeout: Field,
    put: PutResult,
    /// The field with the outcome of a cas, and its values for a refusal and a success.
    swap: (&'static str, [Value; 2]),
    /// Whether other calls have `false` in that field, as in a struct of Go.
    has_zero_values: bool,
    times: Times,
    /// Whether a read that has found a value has the status `hit` in `result`.
    marks_hits: bool,
}

fn one_of<T: Clone>(rng: &mut TestRng, all: &[T]) -> T {
    all[rng.below(all.len())].clone()
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

impl Recorder {
    pub fn random(rng: &mut TestRng) -> Recorder {
        use PutResult::{NoValue, Nothing, Previous, Status, Zero};
        use Times::{Duration, Mixed, Renamed, Shadowed, Usual};
        let argument = one_of(rng, &["value", "value", "arg"]);
        let found = one_of(rng, &["result", "result", "result", "ret", argument]);
        let missing = [
            (found, json!(null)),
            (found, json!("None")),
            (found, json!("not_found")),
            ("status", json!(404)),
        ];
        let timeout = [(found, json!("timeout")), ("error", json!("eof")), ("status", json!(503))];
        let swaps = [
            ("result", [json!(false), json!(true)]),
            ("result", [json!(0), json!(1)]),
            ("result", [json!("conflict"), json!("swapped")]),
            ("swapped", [json!(false), json!(true)]),
            ("won", [json!(false), json!(true)]),
        ];
        let swap = one_of(rng, &swaps);
        Recorder {
            is_table: rng.percent(50),
            client: one_of(rng, &["client", "client", "client", "worker"]),
            argument,
            found,
            missing: one_of(rng, &missing),
            timeout: one_of(rng, &timeout),
            put: one_of(rng, &[Nothing, Previous, NoValue, Zero, Status("OK"), Status("written")]),
            has_zero_values: swap.0 != "result" && rng.percent(50),
            swap,
            times: one_of(rng, &[Usual, Usual, Usual, Renamed, Shadowed, Duration, Mixed]),
            marks_hits: found == "value" && rng.percent(50),
        }
    }

    /// A value to write, which may look like a status. If a put returned `failed` as its previous
    /// value, nobody could tell that from a failure.
    pub fn value(&self, rng: &mut TestRng) -> String {
        let failure = if self.put == PutResult::Previous { "old" } else { "failed" };
        one_of(rng, &["old", "old", "empty", failure]).to_owned()
    }

    fn fields(&self, call: &Call) -> Vec<Field> {
        let (function, mut fields) = match call {
            Call::Get { found: Some(value) } => ("get", vec![(self.found, json!(value))]),
            Call::Get { found: None } => ("get", vec![self.missing.clone()]),
            Call::Lost { expected, initial } => {
                ("get", vec![(self.argument, json!(expected)), ("result", json!(initial))])
            }
            Call::TimedOut => ("get", vec![self.timeout.clone()]),
            Call::Put { value, previous } => {
                let result = match (self.put, previous) {
                    (PutResult::Status(word), _) => json!(word),
                    (PutResult::Zero, _) => json!(0),
                    (PutResult::Previous, Some(previous)) => json!(previous),
                    (PutResult::Previous | PutResult::NoValue, _) => json!(self.missing.1.as_str()),
                    (PutResult::Nothing, _) => json!(null),
                };
                ("put", vec![(self.argument, json!(value)), ("result", result)])
            }
            Call::Cas { from, to, swapped } => {
                let outcome = (self.swap.0, self.swap.1[usize::from(*swapped)].clone());
                let new = if self.argument == "value" { "value" } else { "to" };
                ("cas", vec![("from", json!(from)), (new, json!(to)), outcome])
            }
            Call::Acquire { granted: true } => ("acquire", vec![("result", json!(200))]),
            Call::Acquire { granted: false } => ("acquire", vec![("result", json!(409))]),
            Call::Release => ("release", Vec::new()),
        };
        if self.marks_hits && matches!(call, Call::Get { found: Some(_) }) {
            fields.push(("result", json!("hit")));
        }
        if self.has_zero_values && ["get", "put"].contains(&function) {
            fields.push((self.swap.0, json!(false)));
        }
        let is_status = |field: &Field| field.0 == "status";
        if (is_status(&self.missing) || is_status(&self.timeout)) && !fields.iter().any(is_status) {
            fields.push(("status", json!(200)));
        }
        fields.extend([("op", json!(function)), ("key", json!("k"))]);
        fields
    }

    fn record(&self, index: usize, call: &Call) -> Map<String, Value> {
        let (start, end) = (json!(10 * index + 1), json!(10 * index + 3));
        let mut fields = match self.times {
            Times::Mixed if index == 0 => vec![("start", start), ("duration", json!(2))],
            Times::Usual | Times::Mixed => vec![("start", start), ("end", end)],
            Times::Renamed => vec![("start_time", start), ("end_time", end)],
            Times::Shadowed => vec![("call", json!("rpc")), ("begin", start), ("end", end)],
            Times::Duration => vec![("start", start), ("duration_ms", json!(2))],
        };
        fields.push((self.client, json!(index % 3)));
        fields.extend(self.fields(call));
        fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// The text of a history file.
    pub fn write(&self, calls: &[Call]) -> String {
        let records = calls.iter().enumerate().map(|(index, call)| self.record(index, call));
        if !self.is_table {
            return records.map(|record| json!(record).to_string() + "\n").collect();
        }
        let header = Map::from_iter(records.clone().flatten());
        let row = |record: Map<String, Value>| {
            let cell = |name: &String| record.get(name).map(text).unwrap_or_default();
            Vec::from_iter(header.keys().map(cell)).join(",") + "\n"
        };
        let names = Vec::from_iter(header.keys().cloned()).join(",");
        format!("{names}\n{}", String::from_iter(records.map(row)))
    }

    /// The statuses that the recorder writes into a field, each with its meaning.
    fn statuses(&self, path: &str) -> Vec<(Role, String)> {
        let (swap, [refusal, success]) = self.swap.clone();
        let mut all = vec![
            (Role::Missing, self.missing.clone()),
            (Role::Unknown, self.timeout.clone()),
            (Role::Refused, (swap, refusal)),
            (Role::Ok, (swap, success)),
            (Role::Refused, ("result", json!(409))),
            (Role::Ok, ("result", json!(200))),
        ];
        if let PutResult::Status(word) = self.put {
            all.push((Role::Ok, ("result", json!(word))));
        }
        all.retain(|(_, (name, value))| *name == path && !value.is_null());
        all.into_iter().map(|(role, (_, value))| (role, text(&value))).collect()
    }

    /// The mapping with which the recorder's author follows a proposal for these calls.
    /// The author only declines to give one of the statuses a meaning that it does not have.
    pub fn follow(&self, proposal: &Proposal, calls: &[Call]) -> Option<String> {
        let Proposal { role, path, detail, .. } = proposal;
        let written = Vec::from_iter(calls.iter().flat_map(|call| self.fields(call)));
        let occurs = |status: &str| {
            written.iter().any(|(name, value)| name == path && text(value) == status)
        };
        let mut statuses = self.statuses(path).into_iter();
        match detail {
            Detail::Values(values) => {
                let is_false = statuses.any(|(own, value)| own != *role && values.contains(&value));
                (!is_false).then(|| proposal.to_string())
            }
            Detail::OpenValues => {
                let own = statuses.filter(|(own, value)| own == role && occurs(value));
                let values = Vec::from_iter(own.map(|(_, value)| value)).join("/");
                (!values.is_empty()).then(|| format!("{}={path}:{values}", role.name()))
            }
            _ => Some(proposal.to_string()),
        }
    }

    /// Whether the outcome of a call is in a field to which only advice gives a role.
    pub fn obscures(&self, call: &Call) -> bool {
        matches!(call, Call::Cas { .. }) && self.swap.0 != "result"
    }
}
