//! The encoding in history files of calls on a set that can be read as a whole, and on an unordered
//! queue. `docs/histories/objects.md` documents it for users.

use seedbed_histories::object::{Set, UnorderedQueue, WholeSet, unordered_queue, whole_set};

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::text::Fault;
use super::vocabulary::{each, mismatch, unknown_function};
use super::{Call, batches};

/// The values that a call returns together, in their order.
fn values(event: &Event) -> Result<Vec<Value>, String> {
    let found = || {
        format!("{} must return a list or a set, not {}", event.function, emit_str(&event.value))
    };
    let none = (event.value == Form::Nil).then(Default::default);
    let values = event.value.items().or(none).ok_or_else(found)?;
    let mut values: Vec<Value> = values.iter().map(Value::from).collect();
    values.sort_unstable();
    Ok(values)
}

fn listed(function: &'static str, values: &[Value]) -> EncodedCall {
    EncodedCall::with(function, Form::Vector(values.iter().map(Form::from).collect()))
}

/// Maelstrom's `broadcast` adds a message to the set of each node.
fn as_add(event: &Event) -> Event {
    Event { function: "add".to_owned(), ..event.clone() }
}

impl Import for WholeSet<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "read" | "final-read" => Ok(whole_set::Op::Read),
            "broadcast" => Self::op(&as_add(event)),
            "add" | "remove" | "contains" => Set::op(event).map(whole_set::Op::One),
            _ => unknown_function(event, "add, remove, contains and read"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, nil: NilReads) -> Result<Option<Self::Ret>, String> {
        match op {
            whole_set::Op::One(_) if event.function == "broadcast" => {
                Self::ret(op, &as_add(event), nil)
            }
            whole_set::Op::One(op) => Ok(Set::ret(op, event, nil)?.map(whole_set::Ret::One)),
            _ if Self::op(event) != Ok(whole_set::Op::Read) => mismatch::<Self, _>(op, event),
            _ => Ok(Some(whole_set::Ret::All(values(event)?))),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match (op, ret) {
            (whole_set::Op::One(op), Some(whole_set::Ret::One(ret))) => Set::encoded(op, Some(ret)),
            (whole_set::Op::One(op), _) => Set::encoded(op, None),
            (_, Some(whole_set::Ret::All(values))) => listed("read", values),
            _ => EncodedCall::with("read", Form::Nil),
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each("add", state)
    }
}

impl Import for UnorderedQueue<Value> {
    fn op(event: &Event) -> Result<Self::Op, String> {
        match event.function.as_str() {
            "enqueue" if event.value == Form::Nil => Err("enqueue needs a value".to_owned()),
            "enqueue" => Ok(unordered_queue::Op::Put((&event.value).into())),
            "dequeue" => Ok(unordered_queue::Op::Take(None)),
            "drain" => Ok(unordered_queue::Op::Drain(None)),
            _ => unknown_function(event, "enqueue, dequeue and drain"),
        }
    }

    fn ret(op: &Self::Op, event: &Event, _: NilReads) -> Result<Option<Self::Ret>, String> {
        Ok(Some(Some(match event.function.as_str() {
            other if other != Self::encoded(op, None).function => {
                return mismatch::<Self, _>(op, event);
            }
            "drain" => values(event)?,
            "dequeue" if event.value != Form::Nil => vec![(&event.value).into()],
            _ => Vec::new(),
        })))
    }

    fn ignores_result(op: &Self::Op, event: &Event) -> bool {
        matches!(op, unordered_queue::Op::Put(value) if *value != Value::from(&event.value))
    }

    fn check_encoding(calls: &[Call<Self::Op, Self::Ret>]) -> Result<(), Fault> {
        let mut put = calls.iter().filter_map(|call| match &call.op {
            unordered_queue::Op::Put(value) => Some(value),
            _ => None,
        });
        let mut taken = calls.iter().filter_map(|call| match &call.op {
            unordered_queue::Op::Take(Some(Some(value))) => Some((value, call.return_line)),
            _ => None,
        });
        batches::refuse("dequeue", &mut put, &mut taken)
    }

    fn complete(op: &mut Self::Op, ret: &Self::Ret) {
        match op {
            unordered_queue::Op::Take(it) => *it = ret.as_ref().map(|all| all.first().cloned()),
            unordered_queue::Op::Drain(values) => values.clone_from(ret),
            unordered_queue::Op::Put(_) => (),
        }
    }

    fn encoded(op: &Self::Op, ret: Option<&Self::Ret>) -> EncodedCall {
        match (op, ret.and_then(Option::as_deref)) {
            (unordered_queue::Op::Put(value), _) => EncodedCall::of("enqueue", value),
            (unordered_queue::Op::Take(_), Some([value])) => EncodedCall::of("dequeue", value),
            (unordered_queue::Op::Take(_), _) => EncodedCall::with("dequeue", Form::Nil),
            (_, Some(values)) => listed("drain", values),
            (_, None) => EncodedCall::with("drain", Form::Nil),
        }
    }

    fn leading_to(state: &Form) -> Option<Vec<(EncodedCall, Form)>> {
        each("enqueue", state)
    }
}
