//! The encoding of memcached's commands in history files. The module `object::memcached` documents
//! it for users.

use seedbed_histories::object::memcached::{Command, Memcached, Op, Reply};
use seedbed_histories::object::recorded_memcached::{self as recorded, RecordedMemcached};

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::each_entry;

const COMMANDS: &str = "get, gets, set, add, replace, cas, append, prepend, incr, decr, touch, \
                        delete and flush_all";

/// The errors after which an item is known not to be stored, in the form of [`reply_words`].
const REFUSALS: [&str; 2] =
    ["SERVER_ERROR OBJECT TOO LARGE", "SERVER_ERROR OUT OF MEMORY STORING OBJECT"];

const WORDS: [(&str, Reply); 8] = [
    ("OK", Reply::Done),
    ("STORED", Reply::Done),
    ("TOUCHED", Reply::Done),
    ("DELETED", Reply::Done),
    ("NOT_STORED", Reply::NotStored),
    ("EXISTS", Reply::Exists),
    ("NOT_FOUND", Reply::NotFound),
    ("CLIENT_ERROR", Reply::ClientError),
];

fn text(form: &Form) -> String {
    if let Form::String(text) = form { text.clone() } else { emit_str(form) }
}

fn number<T: std::str::FromStr>(form: &Form) -> Result<T, String> {
    text(form)
        .parse()
        .map_err(|_| format!("{} is not a number that memcached accepts here", emit_str(form)))
}

/// A reply as the protocol spells its first word, also if it is a keyword such as `:not-stored`.
fn reply_words(reply: &Form) -> String {
    text(reply).trim().trim_start_matches(':').to_uppercase().replace('-', "_")
}

fn is_refusal(reply: &Form) -> bool {
    let words = reply_words(reply);
    REFUSALS.iter().any(|refusal| words.starts_with(refusal))
}

/// A value as a list of arguments.
fn arguments(value: &Form) -> &[Form] {
    match value {
        Form::Nil => &[],
        Form::Vector(all) | Form::List(all) => all,
        one => std::slice::from_ref(one),
    }
}

/// Reads one of [`COMMANDS`]. The error for any other command lists `further` ones before these.
fn basic_op(event: &Event, further: &str) -> Result<Op, String> {
    let expiry = |rest: &[Form]| rest.first().map_or(Ok(0), number);
    let command = match (event.function.as_str(), arguments(&event.value)) {
        ("get", _) => Command::Get,
        ("gets", _) => Command::Gets,
        ("set", [value, rest @ ..]) => Command::Set(text(value), expiry(rest)?),
        ("add", [value, rest @ ..]) => Command::Add(text(value), expiry(rest)?),
        ("replace", [value, rest @ ..]) => Command::Replace(text(value), expiry(rest)?),
        ("cas", [version, value, rest @ ..]) => {
            Command::Cas(text(value), expiry(rest)?, number(version)?)
        }
        ("append", [value]) => Command::Append(text(value)),
        ("prepend", [value]) => Command::Prepend(text(value)),
        ("incr", [by]) => Command::Incr(number(by)?),
        ("decr", [by]) => Command::Decr(number(by)?),
        ("touch", [expiry]) => Command::Touch(number(expiry)?),
        ("delete", _) => Command::Delete,
        ("flush_all" | "flush-all", []) => Command::FlushAll,
        (name, _) => {
            return Err(format!(
                "memcached has no {name} with the value {}; its commands are {further}{COMMANDS}",
                emit_str(&event.value)
            ));
        }
    };
    let key = event.key.as_ref().map(text).or((command == Command::FlushAll).then(String::new));
    Ok(Op { key: key.ok_or("a command of memcached needs a key")?, command, shown: None })
}

impl Import for Memcached {
    const HAS_KEYS: bool = true;

    fn op(event: &Event) -> Result<Op, String> {
        basic_op(event, "")
    }

    fn ret(op: &Op, event: &Event, _: NilReads) -> Result<Option<Reply>, String> {
        let word = reply_words(&event.value);
        let known = WORDS.into_iter().find(|(it, _)| word.split(' ').next() == Some(it));
        Ok(Some(match (&op.command, arguments(&event.value), known) {
            (Command::Get | Command::Gets | Command::Incr(_) | Command::Decr(_), [], _) => {
                Reply::NotFound
            }
            (Command::Get, [value], _) => Reply::Value(text(value)),
            (Command::Gets, [version, value], _) => Reply::Version(text(value), number(version)?),
            (.., Some((_, reply))) => reply,
            (Command::Incr(_) | Command::Decr(_), [new], _) => Reply::Number(number(new)?),
            (Command::Set(..) | Command::FlushAll, [], _) => Reply::Done,
            (Command::Gets, ..) => {
                return Err("gets must return [version, value] or nothing".to_owned());
            }
            _ => {
                return Err(format!(
                    "{} is not a memcached reply, such as \"STORED\"",
                    emit_str(&event.value)
                ));
            }
        }))
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each_entry("set", state)
    }

    fn complete(op: &mut Op, ret: &Reply) {
        op.shown = Some(ret.clone());
    }

    fn encoded(op: &Op, ret: Option<&Reply>) -> EncodedCall {
        let text = |text: &str| Form::String(text.to_owned());
        let number = |it: u64| i64::try_from(it).map_or(text(&it.to_string()), Form::Integer);
        let (function, mut values) = match &op.command {
            Command::Get => ("get", vec![]),
            Command::Gets => ("gets", vec![]),
            Command::Set(value, _) => ("set", vec![text(value)]),
            Command::Add(value, _) => ("add", vec![text(value)]),
            Command::Replace(value, _) => ("replace", vec![text(value)]),
            Command::Cas(value, _, version) => ("cas", vec![number(*version), text(value)]),
            Command::Append(value) => ("append", vec![text(value)]),
            Command::Prepend(value) => ("prepend", vec![text(value)]),
            Command::Incr(by) => ("incr", vec![number(*by)]),
            Command::Decr(by) => ("decr", vec![number(*by)]),
            Command::Touch(_) => ("touch", vec![]),
            Command::Delete => ("delete", vec![]),
            Command::FlushAll => ("flush_all", vec![]),
        };
        values.extend(
            op.command.expiry().filter(|it| *it != 0 || function == "touch").map(Form::Integer),
        );
        let mut values = match ret {
            None => values,
            Some(Reply::Value(value)) => vec![text(value)],
            Some(Reply::Version(value, version)) => vec![number(*version), text(value)],
            Some(Reply::Number(new)) => vec![number(*new)],
            Some(Reply::NotFound) if function.starts_with("get") => vec![],
            Some(reply) => {
                Vec::from_iter(WORDS.iter().find(|it| it.1 == *reply).map(|it| text(it.0)))
            }
        };
        let value =
            if values.len() > 1 { Form::Vector(values) } else { values.pop().unwrap_or(Form::Nil) };
        let key = (op.command != Command::FlushAll).then(|| text(&op.key));
        EncodedCall { key, value, ..EncodedCall::of(function, &Value::Nil) }
    }

    fn in_words(&self, op: &Op, ret: Option<&Reply>) -> (String, Option<String>) {
        (Self::encoded(op, None).to_string(), ret.map(|_| emit_str(&Self::encoded(op, ret).value)))
    }
}

impl Import for RecordedMemcached {
    const HAS_KEYS: bool = true;

    fn op(event: &Event) -> Result<recorded::Op, String> {
        let (function, expiry) = match (event.function.as_str(), arguments(&event.value)) {
            ("gat", [expiry]) => ("get", expiry),
            ("gats", [expiry]) => ("gets", expiry),
            ("gat" | "gats", _) => {
                return Err(format!("the value of a {} must be its expiry", event.function));
            }
            ("flush_all" | "flush-all", [delay]) => ("flush_all", delay),
            _ => {
                let basic = basic_op(event, "gat, gats, ")?;
                return Ok(recorded::Op { basic, expiry: None, refusal: None });
            }
        };
        let basic = Event { function: function.to_owned(), value: Form::Nil, ..event.clone() };
        Ok(recorded::Op {
            basic: Memcached::op(&basic)?,
            expiry: Some(number(expiry)?),
            refusal: None,
        })
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        if is_refusal(&event.value) {
            return Ok(Some(recorded::Reply::Refusal(text(&event.value))));
        }
        Ok(Memcached::ret(&op.basic, event, nil)?.map(recorded::Reply::Basic))
    }

    /// A proxy also reports a timeout as a `SERVER_ERROR`.
    fn is_indefinite(event: &Event) -> bool {
        reply_words(&event.value).split(' ').next() == Some("SERVER_ERROR")
            && !is_refusal(&event.value)
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Memcached::leading_to(state)
    }

    fn complete(op: &mut Self::Op, ret: &Self::Ret) {
        match ret {
            recorded::Reply::Basic(reply) => Memcached::complete(&mut op.basic, reply),
            recorded::Reply::Refusal(refusal) => op.refusal = Some(refusal.clone()),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let call = Memcached::encoded(&op.basic, None);
        let function = match (&op.basic.command, op.expiry) {
            (Command::Get, Some(_)) => "gat",
            (Command::Gets, Some(_)) => "gats",
            _ => call.function,
        };
        let value = match ret {
            None => op.expiry.map_or(call.value, Form::Integer),
            Some(recorded::Reply::Basic(reply)) => Memcached::encoded(&op.basic, Some(reply)).value,
            Some(recorded::Reply::Refusal(refusal)) => Form::String(refusal.clone()),
        };
        EncodedCall { function, value, ..call }
    }

    fn in_words(&self, op: &Self::Op, ret: Option<&Self::Ret>) -> (String, Option<String>) {
        (Self::encoded(op, None).to_string(), ret.map(|_| emit_str(&Self::encoded(op, ret).value)))
    }
}
