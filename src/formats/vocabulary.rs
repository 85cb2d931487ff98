//! The encoding of each object's calls in history files of all formats: a function, a value, and a
//! key if the object has keys. `docs/histories/objects.md` documents it for users.

use seedbed_histories::object::{
    ANYONE, CasRegister, Channel, Kv, Mutex, PriorityQueue, Queue, Register, RwLock, Semaphore,
    Set, Stack, cas_register, channel, kv, mutex, pool, register, rw_lock, semaphore, set,
};

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::long_integers::is_long;
use super::text::Fault;
use super::{Call, batches};

/// Whether a response says only that its call succeeded.
fn is_bare_success(value: &Form) -> bool {
    matches!(value, Form::Nil | Form::Boolean(true))
}

/// Checks that a write returns its own value, `true` or nothing.
fn echoes<O: Import>(op: &O::Op, event: &Event, returned: O::Op) -> Result<(), String> {
    if is_bare_success(&event.value) || *op == returned {
        return Ok(());
    }
    let [call, returned] = [op, &returned].map(|op| O::encoded(op, None));
    Err(format!("the call was {call}, but the response is for {returned}"))
}

/// Reports a return whose function differs from that of the call.
pub(super) fn mismatch<O: Import, T>(op: &O::Op, event: &Event) -> Result<T, String> {
    Err(format!(
        "the call was {}, but the response is for {}",
        O::encoded(op, None),
        event.function
    ))
}

pub(super) fn unknown_function<T>(event: &Event, known: &str) -> Result<T, String> {
    Err(format!(
        "the object has no operation {}; its operations are {known}. `--rename` and `--skip` \
         deal with others",
        event.function
    ))
}

pub(super) fn number(value: &Form) -> Result<i64, String> {
    if let Form::Integer(number) = value {
        return Ok(*number);
    }
    let what = if is_long(value) { "has more than 63 bits" } else { "is not an integer" };
    value.name().parse().map_err(|_| format!("{} {what}", emit_str(value)))
}

/// One call for each value of a list.
pub(super) fn each(function: &'static str, values: &Form) -> Option<Vec<(EncodedCall, Form)>> {
    let call = |value: &Form| (EncodedCall::with(function, value.clone()), Form::Nil);
    Some(values.items()?.iter().map(call).collect())
}

/// One call for each key and value of a map.
pub(super) fn each_entry(function: &'static str, map: &Form) -> Option<Vec<(EncodedCall, Form)>> {
    let call = |(key, value)| EncodedCall { key: Some(key), ..EncodedCall::with(function, value) };
    Some(map.entries()?.into_iter().map(|entry| (call(entry), Form::Nil)).collect())
}

/// The two values of a compare-and-set.
fn pair(value: &Form) -> Result<(&Form, &Form), String> {
    match value {
        Form::Vector(pair) | Form::List(pair) if pair.len() == 2 => Ok((&pair[0], &pair[1])),
        _ => Err("a compare-and-set needs a pair of values, [from to]".to_owned()),
    }
}

/// The value that a read of a register returned; `None` if it is unknown.
fn read(event: &Event, nil: NilReads) -> Option<Value> {
    let is_known = event.value != Form::Nil || nil == NilReads::Value;
    is_known.then(|| Value::from(&event.value))
}

impl Import for Register<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "read" => Ok(register::Op::Read),
            "write" => Ok(register::Op::Write((&event.value).into())),
            _ => unknown_function(event, "read and write"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        match (op, event.function.as_str()) {
            (register::Op::Read, "read") => Ok(read(event, nil).map(register::Ret::Value)),
            (register::Op::Write(_), "write") => {
                echoes::<Self>(op, event, Self::op(event)?)?;
                Ok(Some(register::Ret::Done))
            }
            _ => mismatch::<Self, _>(op, event),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match (op, ret) {
            (register::Op::Read, Some(register::Ret::Value(value))) => {
                EncodedCall::of("read", value)
            }
            (register::Op::Read, _) => EncodedCall::of("read", &Value::Nil),
            (register::Op::Write(value), _) => EncodedCall::of("write", value),
        }
    }
}

impl Import for CasRegister<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "read" => Ok(cas_register::Op::Read),
            "write" => Ok(cas_register::Op::Write((&event.value).into())),
            "cas" => {
                let (from, to) = pair(&event.value)?;
                Ok(cas_register::Op::cas(from.into(), to.into()))
            }
            _ => unknown_function(event, "read, write and cas"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        use cas_register::{Op, Ret};
        match (op, event.function.as_str()) {
            (Op::Read, "read") => Ok(read(event, nil).map(Ret::Value)),
            (Op::Write(_), "write") => {
                echoes::<Self>(op, event, Self::op(event)?)?;
                Ok(Some(Ret::Done))
            }
            (Op::Cas { .. }, "cas") => {
                let done = event.value != Form::Boolean(false);
                if done && !is_bare_success(&event.value) {
                    echoes::<Self>(op, event, Self::op(event)?)?;
                }
                Ok(Some(Ret::Swapped(done)))
            }
            _ => mismatch::<Self, _>(op, event),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        use cas_register::{Op, Ret};
        match (op, ret) {
            (Op::Read, Some(Ret::Value(value))) => EncodedCall::of("read", value),
            (Op::Read, _) => EncodedCall::of("read", &Value::Nil),
            (Op::Write(value), _) => EncodedCall::of("write", value),
            (Op::Cas { .. }, Some(Ret::Swapped(false))) => EncodedCall::refused("cas"),
            (Op::Cas { from, to }, _) => {
                let value = Form::Vector(vec![from.into(), to.into()]);
                EncodedCall { value, ..EncodedCall::of("cas", &Value::Nil) }
            }
        }
    }
}

/// A value of a map as a string; other values are written as EDN. The empty string means no value.
fn text(value: &Form) -> Option<String> {
    match value {
        Form::Nil => None,
        Form::String(text) if text.is_empty() => None,
        Form::String(text) => Some(text.clone()),
        other => Some(emit_str(other)),
    }
}

const NO_KEY: &str = "a call on a map needs a key, which is a string or a number";

/// The name of a key.
fn name(key: &Form) -> Result<String, String> {
    match key {
        Form::String(key) => Ok(key.clone()),
        Form::Integer(_) | Form::Keyword(_) => Ok(emit_str(key)),
        _ if is_long(key) => Ok(emit_str(key)),
        _ => Err(NO_KEY.to_owned()),
    }
}

pub(super) fn key_of(event: &Event) -> Result<String, String> {
    name(event.key.as_ref().ok_or(NO_KEY)?)
}

/// In imported histories a missing key reads as "", so a put of "" is a deletion.
impl Import for Kv {
    const HAS_KEYS: bool = true;

    fn op(event: &Event) -> Result<Self::Op, String> {
        let key = key_of(event)?;
        let value = text(&event.value);
        let act = match event.function.as_str() {
            "get" | "read" => kv::Act::Get,
            "put" | "write" => value.map_or(kv::Act::Delete, kv::Act::Put),
            "append" => kv::Act::Append(value.unwrap_or_default()),
            "delete" => kv::Act::Delete,
            "cas" => {
                let (from, to) = pair(&event.value)?;
                kv::Act::Cas { from: text(from), to: text(to) }
            }
            _ => return unknown_function(event, "get, put, append, cas and delete"),
        };
        Ok(kv::Op { key, act })
    }

    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        if !matches!(&event.key, Some(Form::String(key)) if *key == op.key)
            && let Some(key) = event.key.as_ref().map(name).transpose()?
            && key != op.key
        {
            let call = Self::encoded(op, None);
            return Err(format!("the call was {call}, but the response is for the key {key:?}"));
        }
        let echoes = || match &event.value {
            Form::Nil | Form::Boolean(true) => Ok(()),
            _ => {
                let key = Some(Form::String(op.key.clone()));
                echoes::<Self>(op, event, Self::op(&Event { key, ..event.clone() })?)
            }
        };
        match (&op.act, event.function.as_str()) {
            (kv::Act::Get, "get" | "read") => Ok(Some(kv::Ret::Value(text(&event.value)))),
            (kv::Act::Cas { .. }, "cas") if event.value == Form::Boolean(false) => {
                Ok(Some(kv::Ret::Swapped(false)))
            }
            (kv::Act::Cas { .. }, "cas") => echoes().map(|()| Some(kv::Ret::Swapped(true))),
            (kv::Act::Put(_) | kv::Act::Delete, "put" | "write" | "delete")
            | (kv::Act::Append(_), "append") => echoes().map(|()| Some(kv::Ret::Done)),
            _ => mismatch::<Self, _>(op, event),
        }
    }

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        op.act == kv::Act::Delete && event.function == "delete"
    }

    fn encoded(Self::Op { key, act }: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let text = |text: &Option<String>| text.clone().map_or(Form::Nil, Form::String);
        let (function, value) = match (act, ret) {
            (kv::Act::Get, Some(kv::Ret::Value(value))) => ("get", text(value)),
            (kv::Act::Get, _) => ("get", Form::Nil),
            (kv::Act::Put(value), _) => ("put", Form::String(value.clone())),
            (kv::Act::Append(value), _) => ("append", Form::String(value.clone())),
            (kv::Act::Delete, _) => ("delete", Form::Nil),
            (kv::Act::Cas { .. }, Some(kv::Ret::Swapped(false))) => {
                let key = Some(Form::String(key.clone()));
                return EncodedCall { key, ..EncodedCall::refused("cas") };
            }
            (kv::Act::Cas { from, to }, _) => ("cas", Form::Vector(vec![text(from), text(to)])),
        };
        EncodedCall {
            key: Some(Form::String(key.clone())),
            value,
            ..EncodedCall::of(function, &Value::Nil)
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each_entry("put", state)
    }
}

/// The function names of each pool.
const QUEUE: [&str; 2] = ["enqueue", "dequeue"];
const STACK: [&str; 2] = ["push", "pop"];
const PRIORITY_QUEUE: [&str; 2] = ["insert", "delete-min"];

fn pool_op([put, take]: [&str; 2], event: &Event) -> Result<pool::Op<Value>, String> {
    match event.function.as_str() {
        function if function == put && event.value == Form::Nil => {
            Err(format!("{put} needs a value"))
        }
        function if function == put => Ok(pool::Op::Put((&event.value).into())),
        function if function == take => Ok(pool::Op::Take),
        _ => unknown_function(event, &format!("{put} and {take}")),
    }
}

/// A take returns the value, or `nil` if the pool was empty.
fn pool_ret<O: Import<Op = pool::Op<Value>>>(
    op: &O::Op,
    event: &Event,
) -> Result<Option<pool::Ret<Value>>, String> {
    match op {
        _ if event.function != O::encoded(op, None).function => mismatch::<O, _>(op, event),
        pool::Op::Put(_) => {
            if event.value != Form::Nil {
                echoes::<O>(op, event, O::op(event)?)?;
            }
            Ok(Some(pool::Ret::Done))
        }
        pool::Op::Take => {
            let value = Value::from(&event.value);
            Ok(Some(pool::Ret::Taken(Some(value).filter(|value| *value != Value::Nil))))
        }
    }
}

fn encode_pool(
    [put, take]: [&'static str; 2],
    op: &pool::Op<Value>,
    ret: Option<&pool::Ret<Value>>,
) -> EncodedCall {
    match (op, ret) {
        (pool::Op::Put(value), _) => EncodedCall::of(put, value),
        (pool::Op::Take, Some(pool::Ret::Taken(Some(value)))) => EncodedCall::of(take, value),
        (pool::Op::Take, _) => EncodedCall::of(take, &Value::Nil),
    }
}

/// Pools differ only in the names of their functions.
macro_rules! import_pool {
    ($pool:ident, $functions:ident) => {
        impl Import for $pool<Value> {
            fn op(event: &Event) -> Result<Self::Op, String> {
                pool_op($functions, event)
            }

            fn ret(
                op: &Self::Op,
                event: &Event,
                _nil: NilReads,
            ) -> Result<Option<Self::Ret>, String> {
                pool_ret::<Self>(op, event)
            }

            fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
                encode_pool($functions, op, ret)
            }

            fn check_encoding(calls: &[Call<Self::Op, Self::Ret>]) -> Result<(), Fault> {
                let mut put = calls.iter().filter_map(|call| match &call.op {
                    pool::Op::Put(value) => Some(value),
                    pool::Op::Take => None,
                });
                let mut taken = calls.iter().filter_map(|call| match &call.ret {
                    Some(pool::Ret::Taken(Some(value))) => Some((value, call.return_line)),
                    _ => None,
                });
                batches::refuse($functions[1], &mut put, &mut taken)
            }

            fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
                each($functions[0], state)
            }
        }
    };
}

import_pool!(Queue, QUEUE);
import_pool!(Stack, STACK);
import_pool!(PriorityQueue, PRIORITY_QUEUE);

impl Import for Set<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        let value = || Value::from(&event.value);
        match event.function.as_str() {
            "add" => Ok(set::Op::Add(value())),
            "remove" => Ok(set::Op::Remove(value())),
            "contains" => Ok(set::Op::Has(value())),
            _ => unknown_function(event, "add, remove and contains"),
        }
    }

    /// The response is true or false. Any other value leaves it unknown.
    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let function = Self::encoded(op, None).function;
        match event.value {
            _ if event.function != function => mismatch::<Self, _>(op, event),
            Form::Boolean(answer) => Ok(Some(set::Ret(answer))),
            Form::Nil => Ok(None),
            _ => echoes::<Self>(op, event, Self::op(event)?).map(|()| None),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let (function, value) = match op {
            set::Op::Add(value) => ("add", value),
            set::Op::Remove(value) => ("remove", value),
            set::Op::Has(value) => ("contains", value),
        };
        match ret {
            Some(set::Ret(answer)) => {
                EncodedCall { value: Form::Boolean(*answer), ..EncodedCall::of(function, value) }
            }
            None => EncodedCall::of(function, value),
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each("add", state)
    }
}

/// The lock's holder, if the value names one.
fn who(event: &Event) -> Result<u32, String> {
    let who = match &event.value {
        Form::Nil => Some(ANYONE),
        Form::Integer(who) => u32::try_from(*who).ok().filter(|who| *who != ANYONE),
        _ => None,
    };
    who.ok_or_else(|| {
        "the holder of a lock must be a non-negative integer, or be omitted".to_owned()
    })
}

/// Encodes an operation of a holder, who may have no name.
fn held(function: &'static str, who: u32) -> EncodedCall {
    let who = Some(who).filter(|who| *who != ANYONE);
    EncodedCall::of(function, &who.map_or(Value::Nil, |who| Value::Number(who.into())))
}

/// Checks that the same function returns. True if the call was done, false if it was refused.
fn is_done<O: Import>(op: &O::Op, event: &Event) -> Result<bool, String> {
    let encoded = O::encoded(op, None);
    let is_for_anyone = O::holder(&mut op.clone()).is_some_and(|who| *who == ANYONE);
    match &event.value {
        _ if event.function != encoded.function => mismatch::<O, _>(op, event),
        Form::Boolean(false) => Ok(false),
        Form::Integer(_) if is_for_anyone => Ok(true),
        value if *value == Form::Nil || *value == encoded.value => Ok(true),
        value => {
            let [call, value] = [encoded.function, &emit_str(value)];
            Err(format!("{call} must return nothing, or false if it was refused, not {value}"))
        }
    }
}

/// Whether a call on a lock returns a number that is not its holder, such as a status.
fn returns_other_number<O: Import>(op: &O::Op, event: &Event) -> bool {
    matches!(event.value, Form::Integer(_)) && event.value != O::encoded(op, None).value
}

/// Encodes a call that was done or refused.
fn done_or_refused(encoded: EncodedCall, done: bool) -> EncodedCall {
    if done { encoded } else { EncodedCall::refused(encoded.function) }
}

impl Import for Mutex {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "acquire" => who(event).map(mutex::Op::Lock),
            "release" => who(event).map(mutex::Op::Unlock),
            _ => unknown_function(event, "acquire and release"),
        }
    }

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        returns_other_number::<Self>(op, event)
    }

    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let done = is_done::<Self>(op, event)?;
        Ok(Some(if done { mutex::Ret::Done } else { mutex::Ret::Refused }))
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let (function, who) = match op {
            mutex::Op::Lock(who) => ("acquire", *who),
            mutex::Op::Unlock(who) => ("release", *who),
        };
        let encoded = held(function, who);
        done_or_refused(encoded, ret != Some(&mutex::Ret::Refused))
    }

    fn holder(op: &mut Self::Op) -> Option<&mut u32> {
        let (mutex::Op::Lock(who) | mutex::Op::Unlock(who)) = op;
        Some(who)
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        let who = if state.name() == "held" { Form::Nil } else { state.clone() };
        Some(vec![(EncodedCall::with("acquire", who), Form::Nil)])
    }
}

impl Import for RwLock {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "acquire-read" => who(event).map(rw_lock::Op::Read),
            "acquire-write" => who(event).map(rw_lock::Op::Write),
            "release" => who(event).map(rw_lock::Op::Leave),
            _ => unknown_function(event, "acquire-read, acquire-write and release"),
        }
    }

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        returns_other_number::<Self>(op, event)
    }

    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let done = is_done::<Self>(op, event)?;
        Ok(Some(if done { rw_lock::Ret::Done } else { rw_lock::Ret::Refused }))
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let (function, who) = match op {
            rw_lock::Op::Read(who) => ("acquire-read", *who),
            rw_lock::Op::Write(who) => ("acquire-write", *who),
            rw_lock::Op::Leave(who) => ("release", *who),
        };
        let encoded = held(function, who);
        done_or_refused(encoded, ret != Some(&rw_lock::Ret::Refused))
    }

    fn holder(op: &mut Self::Op) -> Option<&mut u32> {
        let (rw_lock::Op::Read(who) | rw_lock::Op::Write(who) | rw_lock::Op::Leave(who)) = op;
        Some(who)
    }
}

impl Import for Semaphore {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            _ if event.value != Form::Nil => {
                Err("a semaphore acquires and releases one permit at a time, without a value"
                    .to_owned())
            }
            "acquire" => Ok(semaphore::Op::Acquire),
            "release" => Ok(semaphore::Op::Release),
            _ => unknown_function(event, "acquire and release"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        let done = is_done::<Self>(op, event)?;
        Ok(Some(if done { semaphore::Ret::Done } else { semaphore::Ret::Refused }))
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        let function = match op {
            semaphore::Op::Acquire => "acquire",
            semaphore::Op::Release => "release",
        };
        let encoded = EncodedCall::of(function, &Value::Nil);
        done_or_refused(encoded, ret != Some(&semaphore::Ret::Refused))
    }
}

/// The response of a closed channel. So this string can't be an item.
const CLOSED: &str = "closed";

fn says_closed(value: &Form) -> bool {
    matches!(value, Form::String(text) if text == CLOSED)
}

/// The response `false` means that the channel was full (for a send) or empty (for a receive).
impl Import for Channel<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match (event.function.as_str(), &event.value) {
            ("send", Form::Nil | Form::Boolean(false)) => {
                Err("send needs an item other than nil and false".to_owned())
            }
            ("send", item) if says_closed(item) => {
                Err(format!("{CLOSED:?} can't be an item: it is the response of a closed channel"))
            }
            ("send", item) => Ok(channel::Op::Send(item.into())),
            ("receive" | "close", Form::Nil) => Ok(match event.function.as_str() {
                "receive" => channel::Op::Receive,
                _ => channel::Op::Close,
            }),
            (call @ ("receive" | "close"), _) => Err(format!("{call} takes no value")),
            _ => unknown_function(event, "send, receive and close"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, _nil: NilReads) -> Result<Option<Self::Ret>, String> {
        use channel::{Op, Ret};
        let value = &event.value;
        match op {
            _ if event.function != Self::encoded(op, None).function => {
                mismatch::<Self, _>(op, event)
            }
            Op::Send(_) if says_closed(value) => Ok(Some(Ret::Closed)),
            Op::Send(_) if *value == Form::Boolean(false) => Ok(Some(Ret::Full)),
            Op::Send(_) if *value == Form::Nil => Ok(Some(Ret::Done)),
            Op::Send(_) => echoes::<Self>(op, event, Self::op(event)?).map(|()| Some(Ret::Done)),
            Op::Receive if *value == Form::Nil => Ok(None),
            Op::Receive if says_closed(value) => Ok(Some(Ret::End)),
            Op::Receive if *value == Form::Boolean(false) => Ok(Some(Ret::Empty)),
            Op::Receive => Ok(Some(Ret::Item(value.into()))),
            Op::Close if *value == Form::Nil => Ok(Some(Ret::Done)),
            Op::Close => Err("close returns nothing".to_owned()),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        use channel::{Op, Ret};
        let (function, value) = match op {
            Op::Send(item) => ("send", item),
            Op::Receive => ("receive", &Value::Nil),
            Op::Close => ("close", &Value::Nil),
        };
        let encoded = EncodedCall::of(function, value);
        match ret {
            Some(Ret::Full | Ret::Empty) => EncodedCall { value: Form::Boolean(false), ..encoded },
            Some(Ret::Closed | Ret::End) => {
                EncodedCall { value: Form::String(CLOSED.to_owned()), ..encoded }
            }
            Some(Ret::Item(item)) => EncodedCall::of(function, item),
            Some(Ret::Done) | None => encoded,
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each("send", state)
    }
}
