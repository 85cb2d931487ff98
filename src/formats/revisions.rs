//! The encoding in history files of calls on a key-value store with revisions.
//! `docs/histories/objects.md` documents it for users.

use seedbed_histories::object::revisions::{Act, Op, Ret, RevisionKv};

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::{each_entry, key_of, mismatch, number, unknown_function};

fn revision(form: &Form) -> Result<u64, String> {
    u64::try_from(number(form)?).map_err(|_| "a revision can't be negative".to_owned())
}

/// A value with its revision: a pair, or a map of both.
fn versioned(form: &Form) -> Result<(Option<Value>, u64), String> {
    let (value, at) = match (form.items().as_deref(), form.field("revision")) {
        (Some([at, value]), _) => (value.clone(), at.clone()),
        (_, Some(at)) => (form.field("value").unwrap_or(Form::Nil), at),
        _ => return Err(format!("{} is not a pair [revision value]", emit_str(form))),
    };
    Ok((present(&value), revision(&at)?))
}

fn present(value: &Form) -> Option<Value> {
    (*value != Form::Nil).then(|| value.into())
}

fn pair(revision: u64, value: Option<&Value>) -> Form {
    Form::Vector(vec![Form::Integer(revision as i64), value.map_or(Form::Nil, Form::from)])
}

impl Import for RevisionKv<Value> {
    const HAS_KEYS: bool = true;

    fn op(event: &Event) -> Result<Op<Value>, String> {
        let act = match event.function.as_str() {
            "get" | "read" => Act::Get,
            "put" | "write" => Act::Put(None, present(&event.value)),
            "delete" => Act::Put(None, None),
            "cas" => versioned(&event.value).map(|(value, at)| Act::Put(Some(at), value))?,
            _ => return unknown_function(event, "get, put, cas and delete"),
        };
        Ok(Op { key: key_of(event)?, act, ret: None })
    }

    fn ret(op: &Op<Value>, event: &Event, _: NilReads) -> Result<Option<Ret<Value>>, String> {
        let reads = matches!(event.function.as_str(), "get" | "read");
        Ok(Some(match (&op.act, &event.value) {
            (act, _) if reads != (*act == Act::Get) => return mismatch::<Self, _>(op, event),
            (Act::Get, Form::Nil) => Ret::Found(None),
            (Act::Get, found) => versioned(found).map(|(it, at)| Ret::Found(it.zip(Some(at))))?,
            (Act::Put(Some(_), _), Form::Boolean(false)) => Ret::Refused,
            // A write that returns its own value says nothing of its revision.
            (_, value) if *value == Self::encoded(op, None).value => Ret::Written(None),
            (_, Form::Nil | Form::Boolean(true)) => Ret::Written(None),
            (_, written) => Ret::Written(Some(versioned(written)?.1)),
        }))
    }

    fn complete(op: &mut Op<Value>, ret: &Ret<Value>) {
        op.ret = Some(ret.clone());
    }

    fn encoded(op: &Op<Value>, ret: Option<&Ret<Value>>) -> EncodedCall {
        let (function, written, value) = match &op.act {
            Act::Get => ("get", None, Form::Nil),
            Act::Put(None, None) => ("delete", None, Form::Nil),
            Act::Put(None, Some(value)) => ("put", Some(value), value.into()),
            Act::Put(Some(at), value) => ("cas", value.as_ref(), pair(*at, value.as_ref())),
        };
        let call = match ret {
            Some(Ret::Refused) => EncodedCall::refused(function),
            Some(Ret::Found(Some((value, at)))) => {
                EncodedCall::with(function, pair(*at, Some(value)))
            }
            Some(Ret::Written(Some(at))) => EncodedCall::with(function, pair(*at, written)),
            _ => EncodedCall::with(function, value),
        };
        EncodedCall { key: Some(Form::String(op.key.clone())), ..call }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each_entry("put", state)
    }
}
