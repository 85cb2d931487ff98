//! Histories with one record per call, in the style of Porcupine.
//!
//! An example is `{"ClientId":0,"Input":{"Op":"get","Key":"x"},"Call":10,"Output":{},"Return":30}`.
//! The records may be in any order, and each becomes two events. As in Porcupine, a call that is
//! invoked at the time when another returns is concurrent with that call.
//!
//! - A record with an error, such as `"Err":"timeout"` or `"status":503`, has an unknown outcome,
//!   and causes a warning. So does a read or an unconditional write whose `ok` is false. If the
//!   role `unknown` is mapped to a field, only that field marks unknown outcomes.
//! - A read with an error such as `ErrNoKey` found nothing.
//! - If no read in the file has a `result`, the `value` of a read is its result.
//! - Any other field that looks like a result is ignored, with a warning. It is an error if no read
//!   in the file has a `result`.
//! - Mapping a role to a field that no record has is an error, or a warning if the role is
//!   optional.

mod outcome;

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::str::FromStr;

use seedbed_support::spelling::hint;
use serde::Deserialize;
use serde_json::Value as Json;

use super::edn::Form;
use super::event::{Event, Kind, Labels, Process};
use super::field_names::OBSERVING;
use super::json_lines::AsEdn;
use super::json_objects::{self, not_parsed, objects};
use super::operations::{Operations, SkippedEvents};
use super::processes::{self, Names};
use super::text::{Fault, faulty};
use super::{fractions, iso_time, long_integers};
use outcome::{Ending, Notes, Outcome, Reads};

/// What a field can mean, and where it is looked for by default, in any case of letters.
const ROLES: [(&str, &[&str]); 12] = [
    ("process", &["ClientId", "client_id", "client", "process"]),
    ("call", &["Call", "start"]),
    ("return", &["Return", "end"]),
    ("f", &["Input.Op", "Input.f", "Input.Type", "Input.Operation", "op", "f"]),
    ("key", &["Input.Key", "key"]),
    ("value", &["Input.Value", "value"]),
    ("from", &["Input.From", "Input.Old", "Input.Expected", "from", "old", "expected"]),
    ("to", &["Input.To", "Input.New", "Input.Value", "to", "new", "value"]),
    ("result", &["Output.Value", "Output.Result", "result", "Output"]),
    ("ok", &["Output.Ok", "Output.Success", "ok", "success"]),
    ("exists", &["Output.Exists", "Output.Found", "exists", "found"]),
    ("unknown", &["Output.Unknown", "unknown"]),
];

/// The functions that return nothing, whatever a record has as their output.
const SILENT: [&str; 8] =
    ["put", "write", "append", "delete", "enqueue", "push", "insert", "transfer"];

/// Whether a function takes no value, whatever a record has as its input.
fn takes_no_value(function: &str) -> bool {
    function == "delete" || OBSERVING.contains(&function)
}

/// A mapping from roles to the field names of per-call records, as given by `--fields`.
///
/// Its text form is `f=Input.Op:get/put/append,call=Start`. A dot selects a field of a nested
/// object, and the names after the colon are those of the operation codes 0, 1 and 2.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fields {
    paths: BTreeMap<String, String>,
    functions: Vec<String>,
}

impl FromStr for Fields {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut fields = Fields::default();
        for part in text.split(',').map(str::trim) {
            let (role, mut path) =
                part.split_once('=').ok_or("a field must be given as ROLE=NAME")?;
            if ROLES.iter().all(|(known, _)| *known != role) {
                let hint = hint(role, "roles", ROLES.map(|(known, _)| known));
                return Err(format!("no field has the role `{role}`; {hint}"));
            }
            if let ("f", Some((name, functions))) = (role, path.split_once(':')) {
                (path, fields.functions) = (name, functions.split('/').map(Into::into).collect());
            }
            fields.paths.insert(role.to_owned(), path.to_owned());
        }
        Ok(fields)
    }
}

/// The records of all files.
#[derive(Default)]
pub(super) struct Records {
    all: Vec<Record>,
    pub skipped: SkippedEvents,
    /// The named roles that some record has.
    roles: BTreeSet<String>,
    /// The first line with a result and no return.
    endless: Option<usize>,
    notes: Notes,
    /// The first line with a read that has no result, and whether any read says what it returned.
    read_without_result: Option<usize>,
    has_answered_reads: bool,
    /// Whether the times so far were dates.
    has_dates: Option<bool>,
}

/// One call.
#[derive(Debug)]
struct Record {
    file: usize,
    process: u32,
    /// The name of its client, if that has no number.
    name: Option<String>,
    invocation: Event,
    invoked: i128,
    /// When it returned, and what.
    returned: Option<(i128, Form)>,
}

/// Whether JSON begins with a record, and not with an event.
pub(super) fn begin(text: impl BufRead) -> bool {
    let mut is_record = false;
    let _ = objects(text, &mut |line, text| {
        let first: Json = serde_json::from_str(&long_integers::protected(text)).unwrap_or_default();
        let is_event = ["invoke", "ok", "fail", "info"].iter().any(|it| first["type"] == *it);
        is_record = !is_event && Fields::default().roles(&first).get("call").is_some();
        Err(faulty(line, "the first is enough"))
    });
    is_record
}

/// The field of one record for each role. Looking a field up is slow, so it is done once.
struct Roles<'a>([Option<&'a Json>; ROLES.len()]);

impl<'a> Roles<'a> {
    fn get(&self, role: &str) -> Option<&'a Json> {
        self.0[ROLES.iter().position(|(known, _)| *known == role)?]
    }

    /// Whether this very field has a role.
    fn has(&self, field: &Json) -> bool {
        self.0.iter().flatten().any(|own| std::ptr::eq(*own, field))
    }
}

impl Fields {
    /// Finds the field of each role: the one that is named, or else the first of its defaults.
    fn roles<'a>(&self, record: &'a Json) -> Roles<'a> {
        let fields_of = |json: &'a Json| json.as_object().into_iter().flatten();
        // Each field of the record and of its objects, after the name of its object.
        let mut fields = Vec::with_capacity(16);
        for (name, field) in fields_of(record) {
            fields.push(("", name, field));
            fields.extend(fields_of(field).map(|(inner, field)| (name.as_str(), inner, field)));
        }
        let by_default = |path: &&str| {
            let (object, name) = path.split_once('.').unwrap_or(("", path));
            let mut fields = fields.iter();
            let found = fields.find(|(own_object, own_name, _)| {
                own_name.eq_ignore_ascii_case(name) && own_object.eq_ignore_ascii_case(object)
            });
            found.map(|(_, _, field)| *field)
        };
        let inner = |json: &'a Json, name: &str| match json {
            Json::Object(map) => Some(map.iter().find(|it| it.0.eq_ignore_ascii_case(name))?.1),
            _ => json.get(name.parse::<usize>().ok()?),
        };
        Roles(ROLES.map(|(role, defaults)| match self.paths.get(role) {
            Some(path) => path.split('.').try_fold(record, inner),
            None => defaults.iter().find_map(by_default),
        }))
    }

    /// Reads the records of one file.
    pub(super) fn read(
        &self,
        text: impl BufRead,
        file: usize,
        operations: &Operations,
        records: &mut Records,
    ) -> Result<(), Fault> {
        let mut reads = Reads::default();
        objects(text, &mut |line, text| {
            let json = parsed(text).map_err(|error| not_parsed(line, "record", &error))?;
            let roles = self.roles(&json);
            let function = self.function(&roles, operations).map_err(|why| faulty(line, why))?;
            if operations.skipped.iter().any(|name| name.eq_ignore_ascii_case(&function)) {
                records.skipped.count(&function, 2);
                return Ok(());
            }
            let record = self.record(&roles, function, file, line);
            let mut record = record.map_err(|why| faulty(line, why))?;
            let times = [roles.get("call"), record.returned.as_ref().and(roles.get("return"))];
            for is_date in times.into_iter().flatten().map(|time| date(time).is_some()) {
                if *records.has_dates.get_or_insert(is_date) != is_date {
                    return Err(faulty(line, iso_time::MIXED));
                }
            }
            if let Some((time, _)) = record.returned {
                let (function, notes) = (&record.invocation.function, &mut records.notes);
                let ending =
                    Ending { fields: self, json: &json, roles: &roles, function, line, notes };
                let outcome = ending.outcome(records.all.len(), &mut reads);
                record.returned = match outcome.map_err(|why| faulty(line, why))? {
                    Outcome::Returned(result) => Some((time, result)),
                    Outcome::Unknown => None,
                };
            }
            records.all.push(record);
            for role in self.paths.keys().filter(|role| roles.get(role).is_some()) {
                if !records.roles.contains(role) {
                    records.roles.insert(role.clone());
                }
            }
            let is_said =
                |it: &Json| it.is_number() || it.as_str().is_some_and(|it| !it.is_empty());
            if roles.get("return").is_none()
                && roles.get("unknown").is_none_or(|it| *it != true)
                && roles.get("result").is_some_and(is_said)
            {
                records.endless.get_or_insert(line);
            }
            Ok(())
        })?;
        records.read_without_result = records.read_without_result.or(reads.first_without_result);
        records.has_answered_reads |= reads.are_answered();
        if self.paths.contains_key("result") {
            return Ok(());
        }
        reads.complete(&mut records.all, &mut records.notes)
    }

    /// What may be a typing error. Some fields are left out where they are false or unused.
    pub(super) fn doubts(&self, records: &Records) -> Result<Vec<String>, String> {
        let mut notes = Vec::from_iter(records.endless.map(|line| {
            format!(
                "Warning: a record has a result but no return time, first on line {line}. Its \
                 outcome is treated as unknown."
            )
        }));
        notes.extend(
            records.notes.iter().map(|(note, line)| format!("{note} The first is on line {line}.")),
        );
        if let Some(line) = records.read_without_result.filter(|_| !records.has_answered_reads) {
            notes.push(format!(
                "Warning: no read has a `result`, so all reads are taken to have returned \
                 nothing, first on line {line}. `--fields result=NAME` names the field."
            ));
        }
        for (role, path) in self.paths.iter().filter(|it| !records.roles.contains(it.0)) {
            let lacks = format!("no record has `{path}`, which `--fields` names for `{role}`");
            let mut functions = records.all.iter().map(|it| it.invocation.function.as_str());
            match role.as_str() {
                "value" if functions.all(takes_no_value) => (),
                "result" if functions.all(|it| SILENT.contains(&it)) => (),
                "from" | "to" | "ok" | "exists" | "unknown" => {
                    notes.push(format!("Warning: {lacks}."))
                }
                _ => return Err(lacks),
            }
        }
        Ok(notes)
    }

    /// A call without its result.
    fn record(
        &self,
        roles: &Roles<'_>,
        function: String,
        file: usize,
        line: usize,
    ) -> Result<Record, String> {
        let find = |role| roles.get(role).filter(|it| !it.is_null());
        let form = |role| find(role).and_then(|it| AsEdn::deserialize(it).ok()).map(|it| it.0);
        let client = form("process").unwrap_or(Form::Integer(file as i64));
        let (process, name) = match processes::decode(&client) {
            Ok(Process::Client(number)) => (number, None),
            Ok(Process::Other) => (0, Some(client.name())),
            Err(_) => return Err(lacks("process", "a number or a name")),
        };
        let value = match (function.as_str(), form("value")) {
            ("cas", pair @ Some(Form::Vector(_))) => pair,
            ("cas", _) => {
                Some(Form::Vector(["from", "to"].map(|it| form(it).unwrap_or(Form::Nil)).into()))
            }
            (function, _) if takes_no_value(function) => None,
            (_, value) => value,
        };
        let invoked = find("call").and_then(time).ok_or_else(|| lacks("call", "a time"))?;
        if invoked.abs() >= NEVER {
            return Err("the time of the call has more than 63 bits".to_owned());
        }
        let returned = find("return").map(|it| time(it).ok_or_else(|| lacks("return", "a time")));
        let is_known = |time: &i128| *time > 0 || *time >= invoked;
        let returned = returned.transpose()?.filter(is_known).filter(|it| *it != NEVER);
        if returned.is_some_and(|returned| returned < invoked) {
            return Err("the call returns before it is invoked".to_owned());
        }
        let (key, value) = (form("key"), value.unwrap_or(Form::Nil));
        let (kind, labels) = (Kind::Invoke, Labels::default());
        let invocation =
            Event { line, process: Process::Other, kind, function, key, value, labels };
        let returned = returned.map(|time| (time, Form::Nil));
        Ok(Record { file, process, name, invocation, invoked, returned })
    }

    /// The function of a record. The case of its letters does not matter.
    fn function(&self, roles: &Roles<'_>, operations: &Operations) -> Result<String, String> {
        let name = self.recorded_function(roles.get("f").filter(|name| !name.is_null()))?;
        let renamed = operations.renamed.iter().find(|(old, _)| old.eq_ignore_ascii_case(&name));
        Ok(renamed.map_or(name, |(_, new)| new.clone()))
    }

    fn recorded_function(&self, name: Option<&Json>) -> Result<String, String> {
        let number = match name.ok_or_else(|| lacks("f", "a function"))? {
            Json::String(name) => return Ok(name.to_lowercase()),
            Json::Bool(truth) => Some(u64::from(*truth)),
            other => other.as_u64(),
        };
        let name = number.and_then(|number| self.functions.get(number as usize));
        let taken = "name the functions in their order, as in `--fields f=Input.Op:get/put/append`";
        name.cloned().ok_or_else(|| format!("the function is a number that has no name: {taken}"))
    }
}

/// Parses a record. Of a repeated field, [`Json`] would keep the last value without a word.
fn parsed(text: &str) -> serde_json::Result<Json> {
    let text = long_integers::protected(text);
    let json = serde_json::from_str(&text)?;
    if count_fields(&json) != json_objects::count_fields(&text) {
        serde_json::from_str::<AsEdn>(&text)?;
    }
    Ok(json)
}

fn count_fields(json: &Json) -> usize {
    match json {
        Json::Array(items) => items.iter().map(count_fields).sum(),
        Json::Object(fields) => fields.len() + fields.values().map(count_fields).sum::<usize>(),
        _ => 0,
    }
}

fn lacks(role: &str, what: &str) -> String {
    format!(
        "the record has no field for `{role}` that is {what}: name it with `--fields {role}=NAME`"
    )
}

/// Times count in billionths, since some recorders write seconds with a fraction.
const FINE: i128 = 1_000_000_000;

/// The return of a call that has none.
const NEVER: i128 = i64::MAX as i128 * FINE;

fn date(json: &Json) -> Option<i128> {
    iso_time::nanoseconds(json.as_str()?)
}

fn time(json: &Json) -> Option<i128> {
    let integer = json.as_i64().or_else(|| json.as_str()?.parse().ok());
    let whole = integer.map(i128::from).or_else(|| date(json)).map(|time| (time * FINE).min(NEVER));
    whole.or_else(|| {
        let long = || Some(long_integers::digits_in(json.as_str()?)?.to_owned());
        let digits = json.as_f64().map(|time| time.to_string()).or_else(long)?;
        Some(fractions::in_parts(&digits, FINE as u64)?.min(NEVER))
    })
}

/// The events of all records in their order, each with its file. Fills in the clients' `names`.
pub(super) fn events(
    records: Records,
    names: &mut Names,
    notes: &mut Vec<String>,
) -> Vec<(usize, Event)> {
    let mut records = records.all;
    records.sort_by_key(|record| (record.invoked, record.returned.as_ref().map(|it| it.0)));
    *names = number_clients(&mut records);
    if overlap(&records) {
        *names = Names::default();
        renumber(&mut records);
        notes.push("Calls of one client overlap, so the processes are renumbered.".to_owned());
    }
    let (mut events, mut last) = (Vec::new(), BTreeMap::new());
    for Record { file, process, invocation, invoked, returned, .. } in records {
        let event = Event { process: Process::Client(process), ..invocation };
        // At the same time, a call comes before the returns of others and after its client's own.
        let own = last.get(&process).copied().unwrap_or((i128::MIN, 0));
        let begins = (invoked, 0).max((own.0, own.1 + 1));
        let (ends, kind, value) = match returned {
            Some((time, value)) => ((time, 1).max((begins.0, begins.1 + 1)), Kind::Ok, value),
            None => (begins, Kind::Info, Form::Nil),
        };
        last.insert(process, ends);
        let end = Event { kind, value, ..event.clone() };
        events.extend([(begins, file, event), (ends, file, end)]);
    }
    events.sort_by_key(|(place, ..)| *place);
    let is_whole = events.iter().all(|((time, _), ..)| time % FINE == 0 && *time >= 0);
    let timed = |((time, _), file, mut event): ((i128, u32), usize, Event)| {
        event.labels.time = is_whole.then_some((time / FINE) as u64);
        (file, event)
    };
    events.into_iter().map(timed).collect()
}

fn number_clients(records: &mut [Record]) -> Names {
    let numbered = records.iter().filter(|record| record.name.is_none());
    let taken = numbered.map(|record| record.process).collect();
    let names = records.iter().filter_map(|record| record.name.as_deref());
    let names = Names::numbered(names.collect(), taken);
    for record in records {
        let number = record.name.as_ref().and_then(|name| names.number(name));
        record.process = number.unwrap_or(record.process);
    }
    names
}

fn overlap(records: &[Record]) -> bool {
    let mut busy = BTreeMap::new();
    records.iter().any(|record| {
        let until = record.returned.as_ref().map_or(record.invoked, |it| it.0);
        busy.insert(record.process, until).is_some_and(|until| until > record.invoked)
    })
}

/// Gives each call to a process that is idle.
fn renumber(records: &mut [Record]) {
    let mut busy: BTreeSet<(i128, u32)> = BTreeSet::new();
    for record in records {
        let idle = busy.first().copied().filter(|(until, _)| *until < record.invoked);
        record.process = idle.map_or(busy.len() as u32, |(_, process)| process);
        idle.inspect(|idle| _ = busy.remove(idle));
        busy.insert((record.returned.as_ref().map_or(record.invoked, |it| it.0), record.process));
    }
}
