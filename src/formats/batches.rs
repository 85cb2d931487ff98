//! Responses of a queue that look like an item, but are a batch of items or the word for none.

use std::collections::BTreeSet;

use super::edn::{Form, emit_str};
use super::event::Value;
use super::text::{Fault, faulty};

/// Refuses a response of `function` that is a batch of items or a word for an empty queue. It would
/// count as an item that nobody has put in. Each value that is `taken` comes with its line.
pub(super) fn refuse(
    function: &str,
    put: &mut dyn Iterator<Item = &Value>,
    taken: &mut dyn Iterator<Item = (&Value, Option<usize>)>,
) -> Result<(), Fault> {
    let mut suspects = taken.filter(|(value, _)| matches!(value, Value::Other(_))).peekable();
    if suspects.peek().is_none() {
        return Ok(());
    }
    let put = BTreeSet::from_iter(put);
    for (value, line) in suspects.filter(|(value, _)| !put.contains(value)) {
        let form = Form::from(value);
        let is_put = |item: &Form| put.contains(&Value::from(item));
        let reason = match form.items() {
            Some(items) if items.is_empty() || items.iter().any(is_put) => format!(
                "this {function} returns a batch, which is not supported: record one {function} \
                 for each item, each with a process of its own and the times of the batch"
            ),
            None if ["exhausted", "empty"].contains(&&*form.name()) => format!(
                "this {function} returns {}, which is no item: record nil for an empty queue",
                emit_str(&form)
            ),
            _ => continue,
        };
        return Err(faulty(line.unwrap_or(0), reason));
    }
    Ok(())
}
