//! Events that say in a status or an error that the key is missing.
//!
//! Many clients record such a read or `cas` as failed. But it has a result, which shows a lost
//! write if the key should have a value. So the call is read as one that has found nothing.

use seedbed_support::markup::shortened;

use super::cues::{self, Cue};
use super::edn::Form;
use super::event::{Event, Kind};
use super::field_names::{self, Purpose};

const REMEDY: &str = "remove that status, and if the call has a result, give its event the type \
    `ok` and that result as its `value`";

/// What the statuses of an event mean for its call.
pub(super) enum Lookup<'a> {
    /// The field with this name says that the key is missing.
    Missing(&'a str),
    /// This field may say so.
    Unclear(&'a str, &'a Form),
}

/// A field of an event: its name and its value.
pub(super) type Field<'a> = (&'a str, &'a Form);

fn is_read(event: &Event) -> bool {
    ["read", "get", "gets"].contains(&event.function.as_str())
}

/// Whether an event ends a call that a missing key decides.
pub(super) fn ends_lookup(event: &Event) -> bool {
    match event.kind {
        Kind::Invoke => false,
        Kind::Ok => is_read(event),
        Kind::Fail | Kind::Info => is_read(event) || event.function == "cas",
    }
}

/// What the `fields` of an event that [ends a lookup](ends_lookup) say about its key, if anything.
pub(super) fn lookup<'a>(event: &'a Event, fields: &[Field<'a>]) -> Option<Lookup<'a>> {
    lookup_by_status(event, fields).or_else(|| {
        if event.kind == Kind::Ok || !is_read(event) {
            return None;
        }
        let mut all = fields.iter().copied().chain([("value", &event.value)]);
        // After a timeout, a recorder may still write its defaults, such as `"found":false`.
        let has_no_result = all.clone().any(states_no_result);
        let is_default = |(_, value): Field<'_>| has_no_result && !field_names::says_missing(value);
        let (name, value) = all.find(|field| suggests_absence(*field) && !is_default(*field))?;
        Some(Lookup::Unclear(name, value))
    })
}

/// Whether a field is a status or an error which says that its call has no result.
fn states_no_result((name, value): Field<'_>) -> bool {
    let is_status = matches!(field_names::purpose(name), Some(Purpose::Status | Purpose::Error));
    (is_status || name == "value") && Cue::of(value) == Cue::NoResult
}

/// Whether any field of a failed read may say that the read has found nothing.
fn suggests_absence((name, value): Field<'_>) -> bool {
    match field_names::says_key_exists(name) {
        Some(exists) => field_names::truth(value) == Some(!exists),
        // The value of a read of one of several keys is a pair, whose key may be anything.
        None if name == "value" && value.items().is_some() => false,
        None if field_names::purpose(name) == Some(Purpose::Failure) => false,
        None => Cue::of(value) == Cue::Absence || cues::may_mean_nothing(value),
    }
}

/// What the statuses and the errors among `fields` say about the key.
fn lookup_by_status<'a>(event: &'a Event, fields: &[Field<'a>]) -> Option<Lookup<'a>> {
    let purpose = |(name, _): &Field<'_>| field_names::purpose(name);
    let is_status = |field: &Field<'_>| match purpose(field) {
        Some(Purpose::Status) => !field_names::is_empty(field.1),
        Some(Purpose::Error) => field_names::is_set(field.1),
        _ => false,
    };
    let mut statuses = Vec::from_iter(fields.iter().copied().filter(is_status));
    // A call that has not returned may have its error in the place of its value.
    if event.kind != Kind::Ok && matches!(event.value, Form::String(_) | Form::Keyword(_)) {
        statuses.push(("value", &event.value));
    }
    let missing = statuses.iter().find(|(_, value)| field_names::says_missing(value));
    let cue = |field: &Field<'_>| match Cue::of(field.1) {
        // The type of the event says how the call has ended, and an error only says why.
        Cue::Unclear if purpose(field) != Some(Purpose::Status) => Cue::Failure,
        cue => cue,
    };
    let &(name, value) = missing.or(statuses.iter().max_by_key(|field| cue(field)))?;
    let cue = if missing.is_some() { Cue::Absence } else { cue(&(name, value)) };
    match event.kind {
        Kind::Ok if cue != Cue::Absence => None,
        Kind::Ok if is_nil(&event.value) => Some(Lookup::Missing(name)),
        Kind::Fail | Kind::Info if missing.is_some() => Some(Lookup::Missing(name)),
        _ => cue.may_hide_result().then_some(Lookup::Unclear(name, value)),
    }
}

/// Whether a value is `nil`, or a pair of a key and `nil`.
fn is_nil(value: &Form) -> bool {
    *value == Form::Nil || matches!(value.items().as_deref(), Some([_, Form::Nil]))
}

/// Gives an event the one form in which a missing key reaches the reader of calls: a failure whose
/// value says so. A result of `nil` would not do, because it may stand for an unknown value.
pub(super) fn mark(event: &mut Event) {
    if event.kind == Kind::Ok {
        event.kind = Kind::Fail;
    }
    event.value = Form::Keyword("not-found".to_owned());
}

/// The response that an event stands for if it is [marked](mark): a read returns `nil`, and a `cas`
/// is refused.
pub(super) fn response(event: &Event) -> Option<Event> {
    let is_marked =
        event.kind != Kind::Ok && ends_lookup(event) && field_names::says_missing(&event.value);
    let value = || if is_read(event) { Form::Nil } else { Form::Boolean(false) };
    is_marked.then(|| Event { kind: Kind::Ok, value: value(), ..event.clone() })
}

/// Why no model holds if a field of the event at a place is not understood.
pub(super) fn not_understood((name, value): Field<'_>, place: &str) -> String {
    cues::not_understood(
        &format!("`{}` in `{name}` on {place}", shortened(&value.name(), 60)),
        REMEDY,
    )
}

/// Why no model holds if a key is missing, and the object has no response for that.
pub(super) fn without_response(event: &Event) -> String {
    cues::not_understood(
        &format!("the missing key of the `{}` on line {}", event.function, event.line),
        REMEDY,
    )
}
