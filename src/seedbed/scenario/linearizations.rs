//! Translates a history for the monitor of linearizability.

use seedbed_engine::world::{Linearizations, ObjectCall, ObjectValue};

use crate::judge::object::{Object, is_nondeterministic};
use crate::protocol::Protocol;

use super::Record;

/// Runs the monitor over a history, if a search has asked for that.
pub(super) fn note<P: Protocol, O: Object>(
    record: &Record<'_, P>,
    object: &O,
    as_object: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>,
) {
    record.note_linearizations(&|| {
        let mut calls = Vec::new();
        for entry in record.unwatched_entries() {
            let Some((op, ret)) = as_object(entry.op, entry.ret) else { continue };
            // A pending call takes effect as the operation that is known before its return.
            if as_object(entry.op, None)?.0 != op {
                return None;
            }
            calls.push(ObjectCall {
                call: entry.call,
                op: ObjectValue::new(op),
                ret: ret.map(ObjectValue::new),
                invoked: entry.invoked,
                returned: entry.returned,
            });
        }
        monitor(object, &calls)
    });
}

/// This part is not generic over the protocol. The monitor has to know each response that a pending
/// call may get, so a history with a nondeterministic operation has none.
fn monitor<O: Object>(object: &O, calls: &[ObjectCall]) -> Option<Linearizations> {
    let initial = object.init();
    if calls.iter().any(|call| is_nondeterministic(object, &initial, call.op.get())) {
        return None;
    }
    Linearizations::of(calls, ObjectValue::new(initial), &|state, op| {
        let mut state = state.get::<O::State>().clone();
        let response = object.apply(&mut state, op.get());
        (ObjectValue::new(state), ObjectValue::new(response))
    })
}
