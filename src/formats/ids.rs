//! A generator of ids, and the encoding of its calls in history files.

use seedbed_histories::object::Object;

use super::edn::Form;
use super::event::{EncodedCall, Event, Value};
use super::import::{Import, NilReads};
use super::vocabulary::{mismatch, unknown_function};

/// A generator of ids. It may return any new id, so no history is compared with [`Object::apply`],
/// which counts.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct IdGenerator;

impl Object for IdGenerator {
    type State = i64;
    type Op = ();
    type Ret = Value;
    type Held = ();

    fn init(&self) -> i64 {
        0
    }

    fn apply(&self, count: &mut i64, (): &()) -> Value {
        *count += 1;
        Value::Number(*count)
    }

    fn reads(&self, (): &()) -> bool {
        false
    }
}

impl Import for IdGenerator {
    fn op(event: &Event) -> Result<(), String> {
        if event.function == "generate" { Ok(()) } else { unknown_function(event, "generate") }
    }

    fn ret(op: &(), event: &Event, _: NilReads) -> Result<Option<Value>, String> {
        match &event.value {
            _ if event.function != "generate" => mismatch::<Self, _>(op, event),
            Form::Nil => Err("generate must return its id in `value`".to_owned()),
            id => Ok(Some(id.into())),
        }
    }

    fn encoded((): &(), id: Option<&Value>) -> EncodedCall {
        EncodedCall::of("generate", id.unwrap_or(&Value::Nil))
    }
}
