//! Jepsen's EDN histories: one map per event, with `:process`, `:type`, `:f`, `:value`, and `:key`
//! if the value does not contain the key.
//!
//! The maps are written one per line, or in one or more vectors, with comments anywhere. The text
//! is split into maps as it is read, so parsing a file of any size needs memory for only one map.

use std::borrow::Cow;
use std::io::BufRead;

use clojure_reader::edn::Edn;
use seedbed_support::markup::shortened;

use super::edn::{self, DEEPEST, Form, Plain, Scanner, Step, emit_str, read_one};
use super::event::{Event, Kind, Labels, Process};
use super::field_names::{may_matter_in_event, repeated};
use super::other_fields::{OtherField, Undefined};
use super::text::{
    Fault, LONGEST, beginning, beginning_after, faulty, line_feeds, skips_comment, unreadable,
};
use super::watch::Watch;
use super::{Sync, SyncKind, processes};

/// The fields that are read. Others may hold anything.
const FIELDS: [&str; 11] =
    ["process", "type", "f", "value", "index", "time", "key", "session", "node", "sync", "final?"];

/// The fields of an event.
#[derive(Default)]
struct Fields {
    known: [Option<Form>; FIELDS.len()],
    /// The fields that are not read, but look like a result or an error.
    others: Vec<OtherField>,
    /// The names of all fields that are not read.
    other_names: Vec<Cow<'static, str>>,
}

/// Parses EDN text and passes every event to `sink`, in order.
pub fn events(
    input: impl BufRead,
    mut sink: impl FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    watched(input, &mut Watch::default(), &mut sink)
}

/// Parses EDN text and passes every event to `sink`, in order. `watch` reads the times and checks
/// the events.
pub(super) fn watched(
    input: impl BufRead,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let mut forms = Forms::new(input);
    loop {
        if let Some((line, fields)) = forms.next_plain()? {
            emit(line, fields, watch, sink)?;
            continue;
        }
        let Some((line, text)) = forms.next_form()? else { return Ok(()) };
        let text = String::from_utf8(text).map_err(|_| faulty(line, "the event is not UTF-8"))?;
        match (text.strip_prefix("#_"), plain_fields(text.as_bytes())) {
            (None, Some((fields, _))) => emit(line, fields, watch, sink)?,
            (None, None) => emit(line, parsed_fields(line, &text)?, watch, sink)?,
            (Some(dropped), _) if dropped.trim_start().starts_with('{') => (),
            (Some(_), _) => return Err(faulty(line, "`#_` may only discard a map here")),
        }
    }
}

/// The fields of the map with which a text begins, and its length, unless that takes the parser.
fn plain_fields(text: &[u8]) -> Option<(Fields, usize)> {
    let (mut plain, mut fields) = (Plain::new(text), Fields::default());
    if let [b'#', b'a'..=b'z', ..] = text {
        plain.word();
    }
    plain.peek().filter(|next| *next == b'{')?;
    plain.at += 1;
    while plain.peek()? != b'}' {
        let name = plain.word().strip_prefix(b":")?;
        let Some(place) = FIELDS.iter().position(|known| known.as_bytes() == name) else {
            let text = plain.skip()?;
            fields.other_names.push(String::from_utf8_lossy(name).into_owned().into());
            if let Some(name) = str::from_utf8(name).ok().filter(|name| may_matter_in_event(name)) {
                let text = String::from_utf8_lossy(text);
                let value = edn::parse(0, &text).unwrap_or_else(|_| Form::String(text.into()));
                fields.others.push(OtherField { name: name.to_owned(), value });
            }
            continue;
        };
        let start = plain.at;
        let value = plain.value(1).or_else(|| {
            plain.at = start;
            edn::parse(0, str::from_utf8(plain.skip()?).ok()?).ok()
        });
        fields.known[place].replace(value?).is_none().then_some(())?;
    }
    // The parser refuses a repeated field.
    repeated(&fields.other_names).is_none().then_some((fields, plain.at + 1))
}

fn parsed_fields(line: usize, text: &str) -> Result<Fields, Fault> {
    let text = edn::unescaped(text);
    let mut value = read_one(line, &text)?;
    let tagged = if let Edn::Tagged(_, inner) = &mut value { inner } else { &mut value };
    let Edn::Map(map) = tagged else { return Err(faulty(line, "an event must be a map")) };
    let known = FIELDS.map(|name| map.remove(&Edn::key(name)).map(Form::from));
    let others = map.iter().filter_map(|(name, value)| {
        let name = Form::from(name.clone()).name();
        may_matter_in_event(&name).then(|| OtherField { name, value: value.clone().into() })
    });
    let other_names = map.keys().map(|name| Form::from(name.clone()).name().into()).collect();
    Ok(Fields { known, others: others.collect(), other_names })
}

/// Passes the event with these fields to `sink`.
fn emit(
    line: usize,
    fields: Fields,
    watch: &mut Watch,
    sink: &mut dyn FnMut(Event) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let [who, what, f, value, index, time, key, session, at, label, is_final] = fields.known;
    if let (None, None, None, [_, ..]) = (&who, &what, &f, &fields.other_names[..]) {
        if fields.other_names.iter().all(|name| name.starts_with('\'')) {
            let reason = "the names are in single quotes, as in a dictionary that Python prints. \
                          Write JSON instead, with `json.dumps`";
            return Err(faulty(line, reason));
        }
        let names = shortened(&fields.other_names.join(" :"), 200).to_string();
        let advice = "if this map wraps the history, save only the list of its events";
        return Err(faulty(line, format!("the event has no :process, but :{names}; {advice}")));
    }
    let missing = |name| faulty(line, format!("the event has no :{name}"));
    let fault = |reason| faulty(line, reason);
    let process = who.filter(|who| *who != Form::Nil).map(|who| watch.processes.of_field(&who));
    let process = process.transpose().map_err(fault)?;
    let lacking = |name| missing(if process.is_some() { name } else { "process" });
    let kind = kind(line, &what.ok_or_else(|| lacking("type"))?)?;
    let other = Undefined {
        names: fields.other_names,
        fields: fields.others,
        is_value_absent: value.is_none(),
    };
    let value = value.unwrap_or(Form::Nil);
    let function = match f {
        Some(Form::Keyword(name)) if !name.contains('/') => Some(name),
        None | Some(Form::Nil) => None,
        Some(other) => Some(name(line, ":f", &other)?),
    };
    let function = watch.function(function, kind, &value).ok_or_else(|| lacking("f"))?;
    let process = match process {
        None if function == "txn" => watch.processes.of_anonymous(kind).map_err(fault)?,
        process => process.ok_or_else(|| missing("process"))?,
    };
    let time = time.filter(|time| *time != Form::Nil);
    let index = if let Some(Form::Integer(index)) = index { Some(index) } else { None };
    let time = time.map(|time| watch.read(&time)).transpose().map_err(|why| faulty(line, why))?;
    let labels = Labels {
        time: watch.time(index, time),
        session: session.map(|session| number(line, "session", &session)).transpose()?,
        node: at.as_ref().and_then(node),
        sync: label.map(|label| sync(line, label.into())).transpose()?,
    };
    let mut event = Event { line, process, kind, function, key, value, labels };
    watch.check(&mut event, other)?;
    if let Some(quiescence) = watch.quiescence_before(&event, is_final) {
        sink(quiescence)?;
    }
    sink(event)
}

pub(super) fn number<N: TryFrom<i64>>(line: usize, what: &str, value: &Form) -> Result<N, Fault> {
    let number = if let Form::Integer(number) = value { N::try_from(*number).ok() } else { None };
    let found = || format!("the {what} is not an integer, or is out of range: {}", emit_str(value));
    number.ok_or_else(|| faulty(line, found()))
}

/// A node is a number, or a name that ends with one. Other names are ignored.
pub(super) fn node(value: &Form) -> Option<u32> {
    match value {
        Form::Integer(number) => u32::try_from(*number).ok(),
        Form::String(name) => {
            let digits = name.rfind(|c: char| !c.is_ascii_digit()).map_or(0, |last| last + 1);
            name.get(digits..)?.parse().ok()
        }
        _ => None,
    }
}

fn sync(line: usize, mut value: Edn<'_>) -> Result<Sync, Fault> {
    let Edn::Map(map) = &mut value else { return Err(faulty(line, "a :sync must be a map")) };
    let mut need = |name: &'static str| {
        let value = map.remove(&Edn::key(name)).map(Form::from);
        value.ok_or_else(|| faulty(line, format!("the :sync has no :{name}")))
    };
    let kind = match name(line, ":kind", &need("kind")?)?.as_str() {
        "acquire" => SyncKind::Acquire,
        "release" => SyncKind::Release,
        "barrier" => SyncKind::Barrier,
        "both" => SyncKind::Both,
        _ => return Err(faulty(line, "the :kind must be :acquire, :release, :barrier or :both")),
    };
    let Form::String(object) = need("object")? else {
        return Err(faulty(line, "the :object of a :sync must be a string"));
    };
    Ok(Sync { kind, object, grant: number(line, "grant", &need("grant")?)? })
}

/// Decodes a process: a number is a client, and a keyword is any other process.
pub fn process(line: usize, value: &Form) -> Result<Process, Fault> {
    processes::decode_in_range(value).map_err(|reason| faulty(line, reason))
}

/// Decodes an event's type.
pub fn kind(line: usize, value: &Form) -> Result<Kind, Fault> {
    let wrong = |what: &str| Err(faulty(line, format!("{what}: it is {}", emit_str(value))));
    let Form::Keyword(name) = value else { return wrong("the :type is not a keyword") };
    match name.as_str() {
        "invoke" => Ok(Kind::Invoke),
        "ok" => Ok(Kind::Ok),
        "fail" => Ok(Kind::Fail),
        "info" => Ok(Kind::Info),
        _ => wrong("the type must be :invoke, :ok, :fail or :info"),
    }
}

/// Decodes a keyword, without its colon.
pub fn name(line: usize, what: &str, value: &Form) -> Result<String, Fault> {
    match value {
        Form::Keyword(name) if !name.contains('/') => Ok(name.clone()),
        _ => Err(faulty(line, format!("the {what} is not a keyword: it is {}", emit_str(value)))),
    }
}

/// Splits a text into its top-level forms. One vector or list may enclose them.
struct Forms<R> {
    input: R,
    line: usize,
    /// The line where the enclosing vector began, while inside one.
    vector: Option<usize>,
}

impl<R: BufRead> Forms<R> {
    fn new(input: R) -> Self {
        Forms { input, line: 1, vector: None }
    }

    fn byte(&mut self) -> Result<Option<u8>, Fault> {
        let buffer = self.input.fill_buf().map_err(|error| unreadable(self.line, &error))?;
        let Some(&byte) = buffer.first() else { return Ok(None) };
        self.input.consume(1);
        Ok(Some(byte))
    }

    /// The next event, if it is plain and all of it is in the buffer.
    fn next_plain(&mut self) -> Result<Option<(usize, Fields)>, Fault> {
        let buffer = self.input.fill_buf().map_err(|error| unreadable(self.line, &error))?;
        let (blank, text) = buffer.split_at(buffer.len() - buffer.trim_ascii_start().len());
        let Some((fields, length)) = plain_fields(&text[..text.len().min(LONGEST)]) else {
            return Ok(None);
        };
        let (line, length) = (self.line + line_feeds(blank), blank.len() + length);
        self.line += line_feeds(&buffer[..length]);
        self.input.consume(length);
        Ok(Some((line, fields)))
    }

    fn next_form(&mut self) -> Result<Option<(usize, Vec<u8>)>, Fault> {
        let mut scanner = Scanner::default();
        loop {
            let Some(byte) = self.byte()? else {
                return match self.vector {
                    Some(line) => Err(faulty(line, "the vector that begins here never ends")),
                    None => Ok(None),
                };
            };
            let step = scanner.step(byte);
            match (step, byte) {
                (Step::Blank | Step::Comment, _) => (),
                (_, b'[' | b'(') if self.vector.is_none() => self.vector = Some(self.line),
                (_, b']' | b')') if self.vector.is_some() => self.vector = None,
                (_, b'/' | b'#') if skips_comment(byte, &mut self.input, self.line)? => {
                    scanner = Scanner::default();
                }
                (_, b'{' | b'#') => return self.rest_of_form(scanner, byte).map(Some),
                _ => {
                    let found = beginning_after(byte, &mut self.input);
                    let reason = format!("expected an event (a map), but found {found}");
                    return Err(faulty(self.line, reason));
                }
            }
            self.line += usize::from(byte == b'\n');
        }
    }

    /// Reads up to the bracket that closes the form.
    fn rest_of_form(&mut self, mut scanner: Scanner, first: u8) -> Result<(usize, Vec<u8>), Fault> {
        let (start, mut text) = (self.line, vec![first]);
        let mut depth = usize::from(first == b'{');
        loop {
            let Some(byte) = self.byte()? else {
                let found = beginning(&text);
                return Err(faulty(
                    start,
                    format!("the event that begins here never ends: {found}"),
                ));
            };
            self.line += usize::from(byte == b'\n');
            text.push(byte);
            let step = scanner.step(byte);
            let opens = step == Step::Opens || (step == Step::Tag && b"([".contains(&byte));
            if opens {
                depth += 1;
            } else if step == Step::Closes {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    return Ok((start, text));
                }
            }
            if text.len() > LONGEST || depth > DEEPEST {
                let reason =
                    format!("the event is longer than {LONGEST} bytes, or is nested too deeply");
                return Err(faulty(start, reason));
            }
        }
    }
}
