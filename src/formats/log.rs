//! The encoding of calls on logs, as in Jepsen's and Maelstrom's Kafka tests.
//! `docs/histories/objects.md` documents it for users.

use clojure_reader::edn::Edn;
use seedbed_histories::object::log::{Atom, AtomRef, Batch, Log, Op, Step};

use super::accounts::{form, map_key, map_key_of_edn};
use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Kind, Value};
use super::import::{Import, NilReads};
use super::log_fields::{REBALANCE, SEEK};
use super::vocabulary::{mismatch, number, unknown_function};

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

fn atoms(keys: &[Form]) -> Box<[Atom]> {
    keys.iter().map(|key| map_key(key).into()).collect()
}

fn invoked(step: &Form) -> Option<Step> {
    match parts(step)? {
        ("send", [key, message]) => {
            let (key, message) = (map_key(key).into(), Value::from(message).into());
            Some(Step::Send { key, offset: None, message })
        }
        ("poll", [] | [_]) => Some(Step::Poll(Box::default())),
        _ => None,
    }
}

fn batch(key: &Edn<'_>, pairs: &Edn<'_>) -> Option<Batch> {
    let (Edn::Vector(pairs) | Edn::List(pairs)) = pairs else { return None };
    let mut records = Vec::with_capacity(pairs.len());
    for pair in pairs {
        let (Edn::Vector(pair) | Edn::List(pair)) = pair else { return None };
        let [Edn::Int(offset), message] = &pair[..] else { return None };
        records.push((*offset, Value::from(&form(message)).into()));
    }
    Some(Batch { key: map_key_of_edn(key).into(), records: records.into() })
}

/// Copies the result of a step into it. `None` if the form is no result of that step.
fn take_result(step: &mut Step, form: &Form) -> Option<()> {
    match (step, parts(form)?) {
        (Step::Send { key, offset, message }, ("send", [to, result]))
            if Atom::from(map_key(to)) == *key =>
        {
            let is_sent = |form: &Form| Atom::from(Value::from(form)) == *message;
            *offset = match list(result) {
                Some([Form::Nil, sent]) if is_sent(sent) => None,
                Some([at, sent]) if is_sent(sent) => Some(number(at).ok()?),
                _ => is_sent(result).then_some(None)?,
            };
        }
        (Step::Poll(_), ("poll", [] | [Form::Nil])) => (),
        (Step::Poll(polled), ("poll", [Form::Other(Edn::Map(logs))])) => {
            let mut batches = Vec::with_capacity(logs.len());
            for (key, pairs) in logs.iter().filter(|(_, pairs)| !matches!(pairs, Edn::Nil)) {
                batches.push(batch(key, pairs)?);
            }
            *polled = batches.into();
        }
        _ => return None,
    }
    Some(())
}

/// Copies the results of a call into its steps. Returns whether each step has one.
fn take_results(steps: &mut Box<[Step]>, mut forms: &[Form]) -> bool {
    let mut rebalance = None;
    if let Some((last, others)) = forms.split_last()
        && let Some((REBALANCE, [keys])) = parts(last)
    {
        rebalance = list(keys).map(|keys| Step::Rebalance(atoms(keys)));
        forms = others;
    }
    let results = steps.iter_mut().zip(forms).filter_map(|(step, form)| take_result(step, form));
    let is_complete = results.count() == forms.len() && forms.len() == asked(steps).len();
    if let Some(rebalance) = rebalance {
        *steps = [asked(steps), &[rebalance]].concat().into();
    }
    is_complete
}

/// The steps that the invocation has.
fn asked(steps: &[Step]) -> &[Step] {
    if let [asked @ .., Step::Rebalance(_)] = steps { asked } else { steps }
}

fn expected(what: &str, event: &Event) -> String {
    format!("the value of {} must be {what}, not {}", event.function, emit_str(&event.value))
}

fn as_form(atom: &Atom) -> Form {
    Form::from(&atom.value())
}

fn listed(keys: &[Atom]) -> Form {
    Form::Vector(keys.iter().map(as_form).collect())
}

fn encoded_step(step: &Step, has_result: bool) -> Form {
    let keyword = |name: &str| Form::Keyword(name.to_owned());
    let pair = |offset, message: AtomRef<'_>| {
        Form::Vector(vec![Form::Integer(offset), Form::from(&message.value())])
    };
    Form::Vector(match step {
        Step::Send { key, offset: Some(offset), message } if has_result => {
            vec![keyword("send"), as_form(key), pair(*offset, message.into())]
        }
        Step::Send { key, message, .. } => vec![keyword("send"), as_form(key), as_form(message)],
        Step::Poll(_) if !has_result => vec![keyword("poll")],
        Step::Poll(batches) => {
            let mut logs = Vec::new();
            for Batch { key, records } in batches {
                let pairs = records.iter().map(|(offset, message)| pair(offset, message));
                logs.push((as_form(key), Form::Vector(pairs.collect())));
            }
            vec![keyword("poll"), Form::map(logs)]
        }
        Step::Rebalance(keys) => vec![keyword(REBALANCE), listed(keys)],
    })
}

impl Import for Log {
    fn op(event: &Event) -> Result<Op, String> {
        let keys = || match event.value.items() {
            Some(keys) => Ok(atoms(&keys)),
            None if event.value == Form::Nil => Ok(Box::default()),
            None => Err(expected("a list of keys", event)),
        };
        match event.function.as_str() {
            "poll" if event.value == Form::Nil => {
                Ok(Op::Steps(Box::new([Step::Poll(Box::default())])))
            }
            "send" | "poll" | "txn" => {
                let wrong = || expected(INVOKED, event);
                let forms = list(&event.value).ok_or_else(wrong)?;
                let mut steps = Vec::with_capacity(forms.len());
                for form in forms {
                    steps.push(invoked(form).ok_or_else(wrong)?);
                }
                Ok(Op::Steps(steps.into()))
            }
            name @ ("assign" | SEEK) => Ok(Op::Assign { keys: keys()?, seeks: name == SEEK }),
            "subscribe" => keys().map(Op::Subscribe),
            "crash" => Ok(Op::Crash),
            "debug-topic-partitions" => Ok(Op::Debug),
            _ => unknown_function(event, "send, poll, txn, assign, subscribe and crash"),
        }
    }

    fn ret(op: &Op, event: &Event, _: NilReads) -> Result<Option<()>, String> {
        let matches = match op {
            Op::Steps(_) => true,
            Op::Assign { .. } => ["assign", SEEK].contains(&event.function.as_str()),
            _ => event.function == Self::encoded(op, None).function,
        };
        if matches { Ok(Some(())) } else { mismatch::<Self, _>(op, event) }
    }

    /// A call without an `ok` may have stopped at any step, or say in its value what went wrong.
    fn take_end(op: &mut Op, event: &Event) -> Result<(), String> {
        match op {
            Op::Steps(steps) => {
                let is_complete = list(&event.value).is_some_and(|all| take_results(steps, all));
                if event.kind == Kind::Ok && !is_complete {
                    return Err(expected(RETURNED, event));
                }
            }
            Op::Assign { seeks, .. } => *seeks |= event.function == SEEK,
            _ => (),
        }
        Ok(())
    }

    fn encoded(op: &Op, ret: Option<&()>) -> EncodedCall {
        match op {
            Op::Steps(steps) => {
                let function = match asked(steps) {
                    [Step::Send { .. }] => "send",
                    [Step::Poll(_)] => "poll",
                    _ => "txn",
                };
                let steps = if ret.is_some() { steps } else { asked(steps) };
                let steps = steps.iter().map(|step| encoded_step(step, ret.is_some()));
                EncodedCall::with(function, Form::Vector(steps.collect()))
            }
            Op::Assign { keys, seeks: false } => EncodedCall::with("assign", listed(keys)),
            Op::Assign { keys, seeks: true } => EncodedCall::with(SEEK, listed(keys)),
            Op::Subscribe(keys) => EncodedCall::with("subscribe", listed(keys)),
            Op::Crash => EncodedCall::with("crash", Form::Nil),
            Op::Debug => EncodedCall::with("debug-topic-partitions", Form::Nil),
        }
    }

    fn partial_results(op: &Op) -> Option<EncodedCall> {
        let has_offset = |step: &Step| matches!(step, Step::Send { offset: Some(_), .. });
        let has_results = op.batches().next().is_some() || op.steps().iter().any(has_offset);
        has_results.then(|| Self::encoded(op, Some(&())))
    }
}
