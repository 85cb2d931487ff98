//! The history of one key. If its initial value is unknown, it satisfies a model if it does so for
//! some initial value.

use std::time::Instant;

use seedbed_checkers::invariant::definition::{Check, Checked};
use seedbed_support::{limit, memory_limit};

use crate::calls::Calls;
use crate::coverage::Coverage;
use crate::model::Model;
use crate::verdict::{NO_TIME, Vacuous, Verdict};

/// The first sentence of a violation if the initial value is unknown.
pub(super) const EVERY_INITIAL_VALUE: &str = "Every initial value leads to a contradiction. The \
    following one assumes an initial value that no call observed.";

/// The history of one key, or the whole history.
pub(super) struct Part<'a> {
    pub key: Option<String>,
    /// The calls, once for each object that may have had them.
    pub calls: Vec<Calls<'a>>,
    /// Whether some response could be wrong.
    pub has_evidence: bool,
    /// Whether the response of one call could be wrong.
    pub is_evidence: Box<dyn Fn(usize) -> bool + 'a>,
    /// The number of calls whose result is unknown.
    pub unknown_results: usize,
    /// The object's own checks of these calls, if it has any.
    pub own: Option<OwnCheck<'a>>,
}

type OwnCheck<'a> = Box<dyn Fn(Check, &mut Coverage) -> Checked + 'a>;

impl Part<'_> {
    pub fn has_returns(&self) -> bool {
        let subject = self.calls[0].subject();
        (0..subject.size()).any(|call| subject.span(call).returned.is_some())
    }

    /// Why the verdict *holds* of a general model or a measure says nothing about the calls of this
    /// part, if that is so.
    pub fn vacuity(&self, model: Option<&Model>) -> Option<Vacuous> {
        match self.has_evidence {
            true => model?.vacuity(&self.calls[0]),
            false if self.has_returns() => Some(Vacuous::NoEvidence),
            false => Some(Vacuous::NoCall),
        }
    }

    /// Judges these calls. They satisfy the model if they do so for some initial value. Also
    /// returns the index in `calls` that the verdict is about.
    pub fn judge(&self, model: &Model, budget: u64, until: Option<Instant>) -> (Verdict, usize) {
        let mut found: Option<(Verdict, usize)> = None;
        for (index, calls) in self.calls.iter().enumerate() {
            let is_late = limit::is_over(until);
            // A violation is final only if no other initial value can explain the history.
            let is_final = index + 1 == self.calls.len()
                && found
                    .as_ref()
                    .is_none_or(|(verdict, _)| matches!(verdict, Verdict::Violated(_)));
            let verdict = if is_late {
                Verdict::unknown(NO_TIME)
            } else if is_final {
                model.judge(calls, budget)
            } else {
                memory_limit::without_announcements(|| model.judge(calls, budget))
            };
            let decides = matches!(verdict, Verdict::Holds(_) | Verdict::NotApplicable(_));
            if decides || is_late {
                return (verdict, index);
            }
            let undecided = matches!(verdict, Verdict::Unknown(_));
            if found.is_none() || undecided {
                found = Some((verdict, index));
            }
        }
        let (mut verdict, index) = found.expect("an object has an initial value");
        if let (Verdict::Violated(core), true) = (&mut verdict, self.calls.len() > 1) {
            core.explanation.insert(0, EVERY_INITIAL_VALUE.to_owned());
        }
        (verdict, index)
    }
}
