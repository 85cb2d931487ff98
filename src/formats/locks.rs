//! The encoding in history files of calls on locks with named holders and fencing tokens, and on
//! semaphores whose calls take several permits. `docs/histories/objects.md` documents it for users.

use seedbed_histories::object::lock::{Lock, Op, Permits, Ret};

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Process, Value};
use super::import::{Import, NilReads};
use super::long_integers::is_long;
use super::vocabulary::{mismatch, number, unknown_function};

/// The owner whom a call names, or else its session.
fn owner(event: &Event) -> Value {
    let named = ["owner", "client"].iter().find_map(|name| event.value.field(name));
    match (named.as_ref().unwrap_or(&event.value), event.process) {
        (Form::Nil, Process::Client(process)) => {
            Value::Number(event.labels.session.unwrap_or(process).into())
        }
        (name, _) => name.into(),
    }
}

impl Import for Lock<Value> {
    fn op(event: &Event) -> Result<Op<Value>, String> {
        match event.function.as_str() {
            "acquire" | "acquire-write" | "lock" => Ok(Op::Acquire(owner(event), None)),
            "acquire-read" => Ok(Op::Share(owner(event))),
            "release" | "unlock" => Ok(Op::Release(owner(event))),
            _ => unknown_function(event, "acquire, acquire-read, acquire-write and release"),
        }
    }

    /// A number that an acquire returns is its token. A lock without fences ignores it.
    fn ret(op: &Op<Value>, event: &Event, _: NilReads) -> Result<Option<Ret>, String> {
        let token = ["token", "fence"].iter().find_map(|name| event.value.field(name));
        Ok(Some(match (op, Self::op(event)?, token.as_ref().unwrap_or(&event.value)) {
            (op, other, _) if std::mem::discriminant(op) != std::mem::discriminant(&other) => {
                return mismatch::<Self, _>(op, event);
            }
            (_, _, Form::Boolean(false)) => Ret::Refused,
            (Op::Acquire(..), _, Form::Integer(token)) => Ret::Done(Some(*token)),
            (Op::Acquire(who, _), _, token) if is_long(token) && *who != token.into() => {
                return Err(format!("the token {} has more than 63 bits", emit_str(token)));
            }
            _ => Ret::Done(None),
        }))
    }

    fn ignores_result(op: &Op<Value>, event: &Event) -> bool {
        let (Op::Acquire(who, _) | Op::Share(who) | Op::Release(who)) = op;
        let token = ["token", "fence"].iter().find_map(|name| event.value.field(name));
        match token.as_ref().unwrap_or(&event.value) {
            Form::Integer(1..) if token.is_some() => false,
            // Without fences, a number may well be a status that means a refusal.
            Form::Integer(number) => *who != Value::Number(*number),
            Form::Nil | Form::Boolean(_) => false,
            _ => token.is_some() || owner(event) != *who,
        }
    }

    fn complete(op: &mut Op<Value>, ret: &Ret) {
        if let (Op::Acquire(_, token), Ret::Done(returned)) = (op, ret) {
            *token = *returned;
        }
    }

    fn encoded(op: &Op<Value>, ret: Option<&Ret>) -> EncodedCall {
        let (function, who) = match op {
            Op::Acquire(who, _) => ("acquire", who),
            Op::Share(who) => ("acquire-read", who),
            Op::Release(who) => ("release", who),
        };
        match ret {
            Some(Ret::Refused) => EncodedCall::refused(function),
            Some(Ret::Done(Some(token))) => {
                let token = (Form::Keyword("token".to_owned()), Form::Integer(*token));
                EncodedCall::with(function, Form::map([token]))
            }
            _ => EncodedCall::of(function, who),
        }
    }

    fn leading_to(owner: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        Some(vec![(EncodedCall::with("acquire", owner.clone()), Form::Nil)])
    }
}

impl Import for Permits {
    fn op(event: &Event) -> Result<i64, String> {
        let permits = if event.value == Form::Nil { 1 } else { number(&event.value)? };
        match event.function.as_str() {
            _ if permits < 1 => {
                Err("a call must acquire or release at least one permit".to_owned())
            }
            "acquire" => Ok(permits),
            "release" => Ok(-permits),
            _ => unknown_function(event, "acquire and release"),
        }
    }

    fn ret(op: &i64, event: &Event, _: NilReads) -> Result<Option<bool>, String> {
        if event.function != Self::encoded(op, None).function {
            return mismatch::<Self, _>(op, event);
        }
        Ok(Some(event.value != Form::Boolean(false)))
    }

    fn ignores_result(op: &i64, event: &Event) -> bool {
        event.value != Form::Boolean(false) && Self::op(event) != Ok(*op)
    }

    fn encoded(op: &i64, ret: Option<&bool>) -> EncodedCall {
        let function = if *op > 0 { "acquire" } else { "release" };
        match ret {
            Some(false) => EncodedCall::refused(function),
            _ => EncodedCall::with(function, Form::Integer(op.abs())),
        }
    }

    fn leading_to(taken: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        let acquire = (EncodedCall::with("acquire", taken.clone()), Form::Nil);
        Some(Vec::from_iter((*taken != Form::Integer(0)).then_some(acquire)))
    }
}
