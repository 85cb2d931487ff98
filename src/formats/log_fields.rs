//! The fields in which Jepsen's Kafka test says that a consumer's positions have moved.
//!
//! An [`Event`] has no place for them. So an `assign` with `seek-to-beginning?` becomes the
//! function [`SEEK`], and a `rebalance-log` a last step `[:rebalance keys]`. The export to EDN
//! undoes both.

use super::edn::{Form, emit_str};
use super::event::{EncodedCall, Event, Kind};

pub(super) const SEEK: &str = "seek-to-beginning";
pub(super) const REBALANCE: &str = "rebalance";

/// Moves a field into the function or the value of its event, if it is one of these.
pub(super) fn take(event: &mut Event, name: &str, field: &Form) {
    match (name.trim_end_matches('?'), event.function.as_str(), &mut event.value) {
        (SEEK, "assign", _) if *field == Form::Boolean(true) => event.function = SEEK.to_owned(),
        ("rebalance-log", "poll" | "send" | "txn", Form::Vector(steps) | Form::List(steps))
            if event.kind != Kind::Invoke =>
        {
            let mut keys = Vec::new();
            for change in field.items().unwrap_or_default().iter() {
                let moved = change.field("keys").unwrap_or(Form::Nil);
                keys.extend_from_slice(&moved.items().unwrap_or_default());
            }
            if !keys.is_empty() {
                let name = Form::Keyword(REBALANCE.to_owned());
                steps.push(Form::Vector(vec![name, Form::Vector(keys)]));
            }
        }
        _ => (),
    }
}

/// The call as Jepsen writes it and the text of its further field, if it has one.
pub(super) fn restored(call: &EncodedCall) -> Option<(EncodedCall, String)> {
    if call.function == SEEK {
        let assign = EncodedCall { function: "assign", ..call.clone() };
        return Some((assign, format!(", :{SEEK}? true")));
    }
    let ("poll" | "send" | "txn", Form::Vector(steps)) = (call.function, &call.value) else {
        return None;
    };
    let (Form::Vector(last), steps) = steps.split_last()? else { return None };
    let [Form::Keyword(name), keys] = &last[..] else { return None };
    (name == REBALANCE).then(|| {
        let plain = EncodedCall { value: Form::Vector(steps.to_vec()), ..call.clone() };
        (plain, format!(", :rebalance-log [{{:keys {}}}]", emit_str(keys)))
    })
}
