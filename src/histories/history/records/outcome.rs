//! The outcome of a per-call record: its result, or an unknown outcome.
//!
//! A record with an error has an unknown outcome, which contradicts nothing. Every other field that
//! looks like a result or an error is either used or named in a warning.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value as Json;

use super::{Fields, Record, Roles, SILENT, lacks};
use crate::history::edn::Form;
use crate::history::field_names::{self, Meaning, OBSERVING};
use crate::history::json_lines::AsEdn;
use crate::history::text::{Fault, faulty};

/// The end of a call.
pub(super) enum Outcome {
    /// It returned this, or `nil` for nothing.
    Returned(Form),
    Unknown,
}

/// What the user should know, each note with the first line that caused it.
pub(super) type Notes = BTreeMap<String, usize>;

/// What the reads of one file have in place of a result. It counts if none of them has a result.
#[derive(Default)]
pub(super) struct Reads {
    pub have_results: bool,
    /// The first line with a read that has no result.
    pub first_without_result: Option<usize>,
    /// The `value` of each read that has one, by its place among the records.
    values: Vec<(usize, Form)>,
    /// Whether some of these is more than an input that was never set.
    have_values: bool,
    /// The first other field that looks like a result, with its line.
    candidate: Option<(String, usize)>,
}

impl Reads {
    /// Takes the results of the reads from their `value`, if they have no other.
    pub fn complete(self, records: &mut [Record], notes: &mut Notes) -> Result<(), Fault> {
        if self.have_results {
            return Ok(());
        }
        if let Some((name, line)) = self.candidate {
            let reason = format!(
                "no read has a field for `result`, but this one has `{name}`: if that is what it \
                 returned, use `--fields result={name}`"
            );
            return Err(faulty(line, reason));
        }
        for (place, value) in self.values.into_iter().filter(|_| self.have_values) {
            let record = &mut records[place];
            if let Some((_, result)) = &mut record.returned {
                *result = value;
                let note = "Reads have no `result`, so their `value` is used as the result.";
                notes.entry(note.to_owned()).or_insert(record.invocation.line);
            }
        }
        Ok(())
    }

    /// Whether the reads say in some way what they returned.
    pub fn are_answered(&self) -> bool {
        self.have_results || self.have_values
    }
}

/// The fields of one record that has a time of return.
pub(super) struct Ending<'a> {
    pub fields: &'a Fields,
    pub json: &'a Json,
    pub roles: &'a Roles<'a>,
    pub function: &'a str,
    pub line: usize,
    pub notes: &'a mut Notes,
}

fn as_form(json: &Json) -> Form {
    AsEdn::deserialize(json).map_or(Form::Nil, |converted| converted.0)
}

impl<'a> Ending<'a> {
    /// The outcome of the call, which will have this place among the records.
    pub fn outcome(mut self, place: usize, reads: &mut Reads) -> Result<Outcome, String> {
        let observes = OBSERVING.contains(&self.function);
        if self.form("unknown").is_some_and(|flag| field_names::is_set(&flag)) {
            return Ok(Outcome::Unknown);
        }
        let mut candidates = Vec::new();
        for (name, value, meaning) in self.other_fields() {
            match meaning {
                Meaning::Result => candidates.push((name, value)),
                Meaning::Error if observes && field_names::says_missing(&value) => {
                    return Ok(Outcome::Returned(Form::Nil));
                }
                Meaning::Error if self.fields.paths.contains_key("unknown") => self.warn(&format!(
                    "records have an error in `{name}`, which is ignored because `--fields` names \
                     another field for `unknown`."
                )),
                Meaning::Error => {
                    return Ok(self.unknown(&format!(
                        "records have an error in `{name}`, so their outcome is treated as \
                         unknown. `--fields unknown={name}` does the same without this warning."
                    )));
                }
            }
        }
        let outcome = if observes { self.of_read(place, reads)? } else { self.of_update() };
        for (name, value) in candidates {
            if observes && reads.candidate.is_none() {
                reads.candidate = Some((name.clone(), self.line));
            }
            let is_known = matches!(&outcome, Outcome::Returned(result) if *result == value);
            if !is_known && !field_names::is_acknowledgement(&value) {
                self.warn(&format!(
                    "records have a field `{name}`, which is ignored. If that is what the call \
                     returned, use `--fields result={name}`."
                ));
            }
        }
        Ok(outcome)
    }

    fn of_read(&mut self, place: usize, reads: &mut Reads) -> Result<Outcome, String> {
        if self.is_false("exists") {
            return Ok(Outcome::Returned(Form::Nil));
        }
        if self.is_false("ok") {
            return Ok(self.unknown(
                "reads have `ok` false, so their outcome is treated as unknown. If they found \
                 nothing, name that field with `--fields exists=NAME`.",
            ));
        }
        if self.envelope().is_some() && ["get", "read"].contains(&self.function) {
            return Err(lacks("result", "a value"));
        }
        let result = self.form("result");
        let value = self.form("value").filter(|_| result.is_none());
        let is_input = || self.input().zip(self.find("value")).is_some_and(has_field);
        if self.find("result").is_some() {
            reads.have_results = true;
        } else {
            reads.first_without_result.get_or_insert(self.line);
        }
        if let Some(value) = value {
            let is_set = !field_names::is_zero(&value);
            reads.have_values |= is_set || !is_input();
            if reads.have_results && is_set && !is_input() {
                self.warn(
                    "reads have a `value`, which is ignored, and no `result`. If they returned \
                     that value, use `--fields result=value`.",
                );
            }
            reads.values.push((place, value));
        }
        Ok(Outcome::Returned(result.unwrap_or(Form::Nil)))
    }

    fn of_update(&mut self) -> Outcome {
        let function = self.function;
        // An `Output` without a value holds flags and errors, unless the call returns a map.
        let is_bare = |fields: &serde_json::Map<String, Json>| {
            fields.keys().all(|name| field_names::may_matter(name))
        };
        let result = self.form("result").filter(|_| !self.envelope().is_some_and(is_bare));
        let result = result.unwrap_or(Form::Nil);
        let is_silent = SILENT.contains(&function) && function != "transfer";
        let answers = ["add", "remove", "contains"].contains(&function);
        let is_refused = self.is_false("ok") || result == Form::Boolean(false) && !answers;
        let says_failure =
            field_names::says_failure(&result) && Some(&result) != self.form("value").as_ref();
        if is_refused && (is_silent || answers) || says_failure && (is_silent || function == "cas")
        {
            return self.unknown(&format!(
                "the `result` or `ok` of a `{function}` reports a failure, so its outcome is \
                 treated as unknown. Omit the calls that definitely did not take effect."
            ));
        }
        if is_refused {
            return Outcome::Returned(Form::Boolean(false));
        }
        if answers {
            return Outcome::Returned(result);
        }
        if field_names::is_acknowledgement(&result) {
            return Outcome::Returned(Form::Nil);
        }
        if !is_silent && !["cas", "release"].contains(&function) {
            return Outcome::Returned(result);
        }
        let is_echo =
            ["value", "from", "to"].iter().any(|role| self.form(role).as_ref() == Some(&result));
        if !field_names::is_zero(&result) && !is_echo {
            self.warn(&format!(
                "the `result` of a `{function}` is ignored. If it says whether the call \
                 succeeded, record `true` or `false` instead."
            ));
        }
        Outcome::Returned(Form::Nil)
    }

    /// The fields without a role that have a meaning, each with its path. They are the record's
    /// own, or those of an object in it other than the input.
    fn other_fields(&self) -> Vec<(String, Form, Meaning)> {
        let envelope = self.envelope().and(self.find("result"));
        let input = self.input();
        let is = |one: Option<&Json>, field: &Json| one.is_some_and(|one| std::ptr::eq(one, field));
        let has_role = |field: &Json| self.roles.has(field) && !is(envelope, field);
        let mut found = Vec::new();
        let mut look = |parent: &str, name: &str, field: &Json| {
            if !has_role(field) && field_names::may_matter(name) {
                let value = as_form(field);
                let meaning = field_names::meaning(name, &value);
                found.extend(meaning.map(|meaning| (format!("{parent}{name}"), value, meaning)));
            }
        };
        for (name, field) in self.json.as_object().into_iter().flatten() {
            let is_error = || field_names::meaning(name, &as_form(field)) == Some(Meaning::Error);
            match field.as_object() {
                _ if is(input, field) => (),
                Some(inner) if !has_role(field) && !is_error() => {
                    let parent = format!("{name}.");
                    inner.iter().for_each(|(name, field)| look(&parent, name, field));
                }
                _ => look("", name, field),
            }
        }
        found
    }

    /// The object in the record that holds the function, if there is one.
    fn input(&self) -> Option<&'a Json> {
        let function = self.find("f")?;
        self.json.as_object()?.values().find(|object| has_field((object, function)))
    }

    /// The record's `Output`, if that is an object without a field for the result.
    fn envelope(&self) -> Option<&'a serde_json::Map<String, Json>> {
        let result = self.find("result").filter(|_| !self.fields.paths.contains_key("result"))?;
        result.as_object().filter(|_| has_field((self.json, result)))
    }

    fn find(&self, role: &str) -> Option<&'a Json> {
        self.roles.get(role)
    }

    fn form(&self, role: &str) -> Option<Form> {
        self.find(role).filter(|field| !field.is_null()).map(as_form)
    }

    fn is_false(&self, role: &str) -> bool {
        self.find(role).is_some_and(|field| *field == false)
    }

    fn warn(&mut self, warning: &str) {
        self.notes.entry(format!("Warning: {warning}")).or_insert(self.line);
    }

    fn unknown(&mut self, warning: &str) -> Outcome {
        self.warn(warning);
        Outcome::Unknown
    }
}

/// Whether this very field is one of an object's own.
fn has_field((object, field): (&Json, &Json)) -> bool {
    object.as_object().is_some_and(|fields| fields.values().any(|own| std::ptr::eq(own, field)))
}
