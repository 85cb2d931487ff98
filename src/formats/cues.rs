//! What a status or an error that is no plain success says about the result of its call.
//!
//! A call with an unknown outcome contradicts nothing. That is right after a timeout. But a status
//! that seedbed does not know may stand for a result, such as a missing key, and that result may be
//! the only sign of a lost write. A history with such a status can be violated, but never holds.

use super::edn::Form;
use super::field_names::letters;

/// What one field suggests. Of the cues of a call, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cue {
    /// The call has failed, and the field does not say why.
    Failure,
    /// The value may mean anything.
    Unclear,
    /// The call has ended without a result, as after a timeout.
    NoResult,
    /// Something was not found, and that may be the key.
    Absence,
    /// The user has said what the value means.
    Declared,
}

const FAILURE: [&str; 6] = ["error", "err", "fail", "failed", "failure", "exception"];

/// Whole statuses, parts of statuses, and HTTP's codes for a call that ends without a result.
const NO_RESULT: [&str; 4] = ["eof", "info", "pending", "unknown"];
const NO_RESULT_PARTS: [&str; 20] = [
    "timeout",
    "timedout",
    "deadline",
    "unavail",
    "abort",
    "cancel",
    "indeterminate",
    "connect",
    "unreachable",
    "brokenpipe",
    "network",
    "socket",
    "leader",
    "quorum",
    "redirect",
    "busy",
    "overload",
    "throttl",
    "hostnotfound",
    "nosuchhost",
];
const NO_RESULT_CODES: [&str; 7] = ["408", "429", "500", "501", "502", "503", "504"];

/// Parts of statuses, and HTTP's codes, that say that something was not found.
const ABSENCE_PARTS: [&str; 13] = [
    "notfound",
    "miss",
    "absent",
    "notexist",
    "ntexist",
    "nonexist",
    "nosuch",
    "nokey",
    "keyerror",
    "unknownkey",
    "enoent",
    "norow",
    "novalue",
];
const ABSENCE_CODES: [&str; 2] = ["404", "410"];

/// Texts with one of `ABSENCE_PARTS` that are about no key, such as `permission`.
const NO_ABSENCE: [&str; 4] = ["mission", "hostnotfound", "nosuchhost", "leadernotfound"];

/// What clients print for a read without a value. 204 is HTTP's code for that, and 20 Maelstrom's.
const NOTHING: [&str; 9] = ["nil", "null", "none", "nx", "empty", "end", "nocontent", "204", "20"];

/// Whether the error of a read may only stand for the absence of a value. It may be a list that
/// begins with its code, or a map that has one.
pub(super) fn may_mean_nothing(error: &Form) -> bool {
    if let Some(parts) = error.items() {
        return parts.first().is_some_and(may_mean_nothing);
    }
    if let Some(entries) = error.entries() {
        return entries.iter().any(|(name, code)| name.name() == "code" && may_mean_nothing(code));
    }
    *error != Form::Nil && NOTHING.contains(&letters(&error.name()).as_str())
}

impl Cue {
    /// What the words of a status or an error suggest.
    pub fn of(status: &Form) -> Cue {
        let name = status.name();
        let has_code = |codes: &[&str]| {
            name.split(|letter: char| !letter.is_alphanumeric()).any(|word| codes.contains(&word))
        };
        let text = letters(&name);
        let of_keys = NO_ABSENCE.iter().fold(text.clone(), |text, part| text.replace(part, " "));
        if ABSENCE_PARTS.iter().any(|part| of_keys.contains(part)) || has_code(&ABSENCE_CODES) {
            Cue::Absence
        } else if NO_RESULT.contains(&text.as_str())
            || NO_RESULT_PARTS.iter().any(|part| text.contains(part))
            || has_code(&NO_RESULT_CODES)
        {
            Cue::NoResult
        } else if FAILURE.contains(&text.as_str()) {
            Cue::Failure
        } else {
            Cue::Unclear
        }
    }

    /// Whether the call may have had a result that could violate a model.
    pub fn may_hide_result(self) -> bool {
        matches!(self, Cue::Unclear | Cue::Absence)
    }
}

/// Why no model holds: a `status`, which is described with its place, is not understood.
pub(super) fn not_understood(status: &str, remedy: &str) -> String {
    format!(
        "no violation was found, but {status} is not understood, and may hide one, such as a lost \
         write: {remedy}"
    )
}
