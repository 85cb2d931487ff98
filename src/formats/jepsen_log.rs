//! Jepsen's log format: lines such as `INFO jepsen.util - 0 :invoke :read nil`.
//!
//! The dash may also come before `jepsen.util`, or a line may have only the four fields, as in
//! `history.txt`: process, type, function and value, separated by tabs or spaces.
//!
//! Other lines, such as those of other loggers or of a stack trace, are counted and skipped. But a
//! line that looks like an event and can't be parsed is an error, because skipping it could falsify
//! the verdict.
//!
//! A last line without a line end causes a warning, because its value may be cut off.

use std::borrow::Cow;
use std::io::BufRead;

use super::edn::{self, Form, Plain};
use super::event::{Event, Kind, Labels, Process};
use super::jepsen_edn;
use super::other_fields::{OtherField, Undefined};
use super::text::{Fault, LineReader, faulty};
use super::watch::Watch;

/// The text before the fields of an event.
const MARKS: [&str; 3] = ["jepsen.util - ", "jepsen.util: ", " - jepsen.util "];

const TYPES: [&str; 4] = [":invoke", ":ok", ":fail", ":info"];

/// Parses a log and passes every event to `sink`, in order.
pub fn events(
    input: impl BufRead,
    mut sink: impl FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    events_and_skipped(input, &mut Watch::default(), &mut sink).map(drop)
}

/// The lines of a log that are no events.
#[derive(Default)]
pub(super) struct Skipped {
    pub lines: usize,
    /// The first that looks like a call in another format.
    pub foreign_call: Option<usize>,
    /// The last line, if it has no line end. Nothing else shows that a value of a log is complete.
    pub unfinished: Option<usize>,
    /// What the reader of a table has to say.
    pub notes: Vec<String>,
}

/// Parses a log, passes every event to `sink` in order, and returns the lines that are no events.
pub(super) fn events_and_skipped(
    input: impl BufRead,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<Skipped, Fault> {
    let (mut lines, mut skipped) = (LineReader::new(input), Skipped::default());
    while let Some((line, text)) = lines.next_line()? {
        let has_end = text.ends_with(['\n', '\r']);
        let text = without_colours(text);
        skipped.unfinished = (!has_end && !text.trim().is_empty()).then_some(line);
        match fields_of(line, text.trim())? {
            Some(fields) => sink(event(line, fields, watch)?)?,
            None if text.trim().is_empty() => (),
            None => {
                skipped.lines += 1;
                if is_foreign_call(text.trim()) {
                    skipped.foreign_call.get_or_insert(line);
                }
            }
        }
    }
    Ok(skipped)
}

/// Whether a line looks like a call in JSON, in EDN or in the lines of Plume.
fn is_foreign_call(text: &str) -> bool {
    let text = text.trim_start_matches(['[', ' ']);
    let is_map = text.starts_with('{')
        && ["process", "Call", "events"].iter().any(|name| text.contains(name));
    is_map || text.starts_with("r(") || text.starts_with("w(")
}

/// A line without the codes with which a terminal colours it.
fn without_colours(text: &str) -> Cow<'_, str> {
    let is_final = |it: char| ('@'..='~').contains(&it);
    let Some((first, rest)) = text.split_once('\x1b') else { return text.into() };
    let rest = rest.split('\x1b').map(|part| {
        let after = part.strip_prefix(['[', '(']).and_then(|it| it.split_once(is_final));
        after.map_or(part, |it| it.1)
    });
    String::from_iter([first].into_iter().chain(rest)).into()
}

fn is_process(word: &str) -> bool {
    word == ":nemesis" || !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// The part of a line that has the fields of an event.
fn fields_of(line: usize, text: &str) -> Result<Option<&str>, Fault> {
    let marked = MARKS.iter().find_map(|mark| Some(text.split_once(mark)?.1));
    let fields = marked.unwrap_or(text);
    let mut words = fields.split_whitespace();
    let (first, second) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let has_type = TYPES.contains(&second) && first != ":type" && !first.starts_with(['{', '[']);
    let is_no_prose = fields.contains('\t') || words.next().is_some_and(|it| it.starts_with(':'));
    let may_be_type =
        || second.starts_with(':') || is_no_prose && TYPES.iter().any(|it| it[1..] == *second);
    if has_type || is_process(first) && (marked.is_some() || may_be_type()) {
        return Ok(Some(fields));
    }
    let is_map =
        first.starts_with('{') && fields.contains(":process ") && fields.contains(":type ");
    if is_map && marked.is_some() {
        let taken =
            "an event in a log consists of process, type, function and value, and is not a map";
        return Err(faulty(line, format!("this looks like an event, but {taken}")));
    }
    let words: Vec<&str> = text.split_whitespace().collect();
    match words.windows(2).find(|two| is_process(two[0]) && TYPES.contains(&two[1])) {
        Some(two) => {
            let taken = "an event must begin its line or follow `jepsen.util - `";
            Err(faulty(line, format!("`{}` looks like an event, but {taken}", two.join(" "))))
        }
        None => Ok(None),
    }
}

fn event(line: usize, mut rest: &str, watch: &mut Watch) -> Result<Event, Fault> {
    let missing = |name: &str| faulty(line, format!("the event has no {name}"));
    let mut field = |name: &str| {
        let text = rest.trim_start();
        let field;
        (field, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        if field.is_empty() { Err(missing(name)) } else { Ok(field) }
    };
    let process = edn::parse(line, field("process")?)?;
    let process = watch.processes.of_field(&process).map_err(|reason| faulty(line, reason))?;
    let kind = kind(line, field("type")?)?;
    let function = function(line, field("function")?)?;
    let function = watch.operations.new_name(&function).unwrap_or(function);
    // After the value, Jepsen writes the error.
    let (text, error) = rest.trim_start().split_once('\t').unwrap_or((rest.trim_start(), ""));
    let (text, error) = (text.trim_end(), error.trim());
    let value = match (text, edn::parse(line, text)) {
        ("", _) => return Err(missing("value")),
        (_, Ok(value)) => value,
        // What went wrong is said in any words.
        _ if process == Process::Other || matches!(kind, Kind::Fail | Kind::Info) => {
            let first = Plain::new(text.as_bytes()).value(0).filter(|_| process != Process::Other);
            first.unwrap_or_else(|| Form::String(text.to_owned()))
        }
        (_, Err(fault)) => return Err(fault),
    };
    let labels = Labels::default();
    let mut event = Event { line, process, kind, function, key: None, value, labels };
    let error = (!error.is_empty())
        .then(|| OtherField { name: "error".to_owned(), value: Form::String(error.to_owned()) });
    watch.check(&mut event, Undefined { fields: Vec::from_iter(error), ..Undefined::default() })?;
    Ok(event)
}

/// Decodes the usual keywords without the parser.
fn kind(line: usize, text: &str) -> Result<Kind, Fault> {
    match text {
        ":invoke" => Ok(Kind::Invoke),
        ":ok" => Ok(Kind::Ok),
        ":fail" => Ok(Kind::Fail),
        ":info" => Ok(Kind::Info),
        other => jepsen_edn::kind(line, &edn::parse(line, other)?),
    }
}

fn function(line: usize, text: &str) -> Result<String, Fault> {
    match text.strip_prefix(':') {
        Some(name) if !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase()) => {
            Ok(name.to_owned())
        }
        _ => jepsen_edn::name(line, "function", &edn::parse(line, text)?),
    }
}
