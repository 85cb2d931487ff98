//! The anomalies of a log, in words.

use std::fmt;

use seedbed_histories::history::{Call, History, Outcome};
use seedbed_histories::object::log::{Atom, AtomRef, Op};

use crate::invariant::findings::{Example, Findings};

pub type LogHistory = History<Op, ()>;

/// A message in the log of a key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Message<'a> {
    pub key: &'a Atom,
    pub value: AtomRef<'a>,
}

impl fmt::Display for Message<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} of key {:?}", self.value, self.key)
    }
}

/// A history with its anomalies. The failed calls are numbered after all others.
pub struct Report<'a> {
    pub history: &'a LogHistory,
    pub findings: Findings,
}

/// The rest of a sentence, which is only needed for the first few anomalies of a kind.
type Predicate<'a> = &'a dyn Fn() -> String;

impl<'a> Report<'a> {
    pub fn new(history: &'a LogHistory) -> Self {
        Report { history, findings: Findings::default() }
    }

    /// The number of calls, failed ones included.
    pub fn size(&self) -> u32 {
        (self.history.calls().len() + self.history.failed().len()) as u32
    }

    pub fn call(&self, index: u32) -> (&'a Call<Op, ()>, Outcome) {
        let calls = self.history.calls();
        match calls.get(index as usize) {
            Some(call) => (call, call.outcome()),
            None => (&self.history.failed()[index as usize - calls.len()], Outcome::Failed),
        }
    }

    pub fn message(&mut self, kind: &'static str, it: Message<'_>, why: Predicate<'_>, by: &[u32]) {
        self.add(kind, "Message", &it, why, by);
    }

    pub fn offset(&mut self, kind: &'static str, it: (&Atom, i64), why: Predicate<'_>, by: &[u32]) {
        self.add(kind, "Offset", &format_args!("{} of key {:?}", it.1, it.0), why, by);
    }

    /// A verdict can't list a failed call, so the sentence names its line.
    fn add(
        &mut self,
        kind: &'static str,
        noun: &str,
        subject: &dyn fmt::Display,
        why: Predicate<'_>,
        by: &[u32],
    ) {
        let history = self.history;
        self.findings.add(kind, &|| {
            let mut sentence = format!("{noun} {subject} {}.", why());
            let mut calls = Vec::new();
            for call in by.iter().map(|call| *call as usize) {
                match call.checked_sub(history.calls().len()) {
                    None => calls.push(call),
                    Some(failed) => {
                        let line = history.failed()[failed].return_line.unwrap_or_default();
                        sentence += &format!(" See the poll that fails on line {line}.");
                    }
                }
            }
            Example { subject: subject.to_string(), sentence, calls }
        });
    }
}
