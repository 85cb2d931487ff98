//! The encoding of calls on logs, as in Jepsen's and Maelstrom's Kafka tests. `docs/objects.md`
//! documents it for users.

use clojure_reader::edn::Edn;

use super::accounts::{form, map_key, map_key_of_edn};
use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::{mismatch, number, unknown_function};
use crate::object::log::{Log, Op, Record, Step};

const INVOKED: &str = "a list of steps, each [:send key message] or [:poll]";
const RETURNED: &str = "the steps of the invocation, each [:send key [offset message]] or \
    [:poll {key [[offset message] ...]}]";

fn list(value: &Form) -> Option<&[Form]> {
    if let Form::Vector(items) | Form::List(items) = value { Some(items) } else { None }
}

/// The name of a step, and its arguments.
fn parts(step: &Form) -> Option<(&str, &[Form])> {
    match list(step)? {
        [Form::Keyword(name) | Form::String(name), arguments @ ..] => Some((name, arguments)),
        _ => None,
    }
}

fn invoked(step: &Form) -> Option<Step> {
    match parts(step)? {
        ("send", [key, message]) => {
            Some(Step::Send(Record { key: map_key(key), offset: None, message: message.into() }))
        }
        ("poll", [] | [_]) => Some(Step::Poll(Vec::new())),
        _ => None,
    }
}

fn returned(invoked: &Step, step: &Form) -> Option<Step> {
    match (invoked, parts(step)?) {
        (Step::Send(sent), ("send", [key, result])) if map_key(key) == sent.key => {
            let is_sent = |message: &Form| Value::from(message) == sent.message;
            let offset = match list(result) {
                Some([Form::Nil, message]) if is_sent(message) => None,
                Some([offset, message]) if is_sent(message) => Some(number(offset).ok()?),
                _ => is_sent(result).then_some(None)?,
            };
            Some(Step::Send(Record { offset, ..sent.clone() }))
        }
        (Step::Poll(_), ("poll", [] | [Form::Nil])) => Some(Step::Poll(Vec::new())),
        (Step::Poll(_), ("poll", [Form::Other(Edn::Map(logs))])) => {
            let mut records = Vec::new();
            for (key, pairs) in logs.iter().filter(|(_, pairs)| **pairs != Edn::Nil) {
                let (Edn::Vector(pairs) | Edn::List(pairs)) = pairs else { return None };
                let key = map_key_of_edn(key);
                records.reserve_exact(pairs.len());
                for pair in pairs {
                    let (Edn::Vector(pair) | Edn::List(pair)) = pair else { return None };
                    let [Edn::Int(offset), message] = &pair[..] else { return None };
                    let message = Value::from(&form(message));
                    records.push(Record { key: key.clone(), offset: Some(*offset), message });
                }
            }
            Some(Step::Poll(records))
        }
        _ => None,
    }
}

fn expected(what: &str, event: &Event) -> String {
    format!("the value of {} must be {what}, not {}", event.function, emit_str(&event.value))
}

fn encoded_step(step: &Step, has_returned: bool) -> Form {
    let keyword = |name: &str| Form::Keyword(name.to_owned());
    let entry = |record: &Record| match record.offset {
        Some(offset) => Form::Vector(vec![Form::Integer(offset), (&record.message).into()]),
        None => (&record.message).into(),
    };
    Form::Vector(match step {
        Step::Send(record) => vec![keyword("send"), (&record.key).into(), entry(record)],
        Step::Poll(_) if !has_returned => vec![keyword("poll")],
        Step::Poll(records) => {
            let logs = records.chunk_by(|one, next| one.key == next.key);
            let of_key = |log: &[Record]| {
                (Form::from(&log[0].key), Form::Vector(log.iter().map(entry).collect()))
            };
            vec![keyword("poll"), Form::map(logs.map(of_key))]
        }
    })
}

impl Import for Log {
    fn op(event: &Event) -> Result<Op, String> {
        let keys = || match event.value.items() {
            Some(keys) => Ok(keys.iter().map(map_key).collect()),
            None if event.value == Form::Nil => Ok(Vec::new()),
            None => Err(expected("a list of keys", event)),
        };
        match event.function.as_str() {
            "poll" if event.value == Form::Nil => Ok(Op::Steps(vec![Step::Poll(Vec::new())])),
            "send" | "poll" | "txn" => {
                let wrong = || expected(INVOKED, event);
                let forms = list(&event.value).ok_or_else(wrong)?;
                let mut steps = Vec::with_capacity(forms.len());
                for form in forms {
                    steps.push(invoked(form).ok_or_else(wrong)?);
                }
                Ok(Op::Steps(steps))
            }
            "assign" => keys().map(Op::Assign),
            "subscribe" => keys().map(Op::Subscribe),
            "crash" => Ok(Op::Crash),
            "debug-topic-partitions" => Ok(Op::Debug),
            _ => unknown_function(event, "send, poll, txn, assign, subscribe and crash"),
        }
    }

    fn ret(op: &Op, event: &Event, _: NilReads) -> Result<Option<Vec<Step>>, String> {
        let Op::Steps(invoked) = op else {
            let matches = event.function == Self::encoded(op, None).function;
            return if matches { Ok(Some(Vec::new())) } else { mismatch::<Self, _>(op, event) };
        };
        let wrong = || expected(RETURNED, event);
        let forms = list(&event.value).filter(|forms| forms.len() == invoked.len());
        let mut steps = Vec::with_capacity(invoked.len());
        for (step, form) in invoked.iter().zip(forms.ok_or_else(wrong)?) {
            steps.push(returned(step, form).ok_or_else(wrong)?);
        }
        Ok(Some(steps))
    }

    fn encoded(op: &Op, ret: Option<&Vec<Step>>) -> EncodedCall {
        let listed = |keys: &[Value]| Form::Vector(keys.iter().map(Form::from).collect());
        match op {
            Op::Steps(steps) => {
                let function = match &steps[..] {
                    [Step::Send(_)] => "send",
                    [Step::Poll(_)] => "poll",
                    _ => "txn",
                };
                let steps = ret.unwrap_or(steps).iter();
                let steps = steps.map(|step| encoded_step(step, ret.is_some()));
                EncodedCall::with(function, Form::Vector(steps.collect()))
            }
            Op::Assign(keys) => EncodedCall::with("assign", listed(keys)),
            Op::Subscribe(keys) => EncodedCall::with("subscribe", listed(keys)),
            Op::Crash => EncodedCall::with("crash", Form::Nil),
            Op::Debug => EncodedCall::with("debug-topic-partitions", Form::Nil),
        }
    }
}
