//! A history prepared for checking: the calls on an object, with all the metadata that a
//! consistency model may need.

use std::sync::OnceLock;
use std::time::Instant;

use seedbed_formats::import::Import;
use seedbed_histories::history::{Clock, History, Mark};
use seedbed_histories::object::Object;
use seedbed_support::memory_limit;
use seedbed_support::sorting::CompactSort;

use crate::linearizable::{self, Effort};
use crate::memory::{Assumptions, CallNames, Memory};
use crate::subject::keyed::Keyed;
use crate::subject::{Subject, Typed, Words};
use crate::verdict::Verdict;
use crate::{interleave, witness};

/// A history of calls on one object, with its labels, ready to be checked against any model.
#[doc(alias = "history")]
pub struct Calls<'a> {
    subject: Box<dyn Subject + 'a>,
    marks: &'a [Mark],
    clock: Option<&'a Clock>,
    assumptions: Assumptions,
    names: Option<CallNames<'a>>,
    threads: usize,
    bytes: Option<usize>,
    until: Option<Instant>,
    memory: OnceLock<Result<Memory, String>>,
    /// Whether the calls are linearizable, once that is decided.
    linearizable: OnceLock<bool>,
    /// The calls on each key, if these are the calls on several keys together.
    keys: Vec<&'a Calls<'a>>,
}

impl<'a> Calls<'a> {
    /// Combines an object with its history.
    pub fn new<O: Object>(
        object: &'a O,
        history: &'a History<O::Op, O::Ret>,
        assumptions: Assumptions,
    ) -> Self {
        Calls::of(Typed::new(object, history.calls()), history, assumptions)
    }

    /// Combines an object with a recorded history. Explanations show the calls in the notation of
    /// history files, not as Rust values.
    pub fn recorded<O: Import>(
        object: &'a O,
        history: &'a History<O::Op, O::Ret>,
        assumptions: Assumptions,
    ) -> Self {
        Calls::worded(object, history, assumptions, O::in_words)
    }

    /// Combines an object with a history. Explanations show the calls in the notation of `words`.
    pub(crate) fn worded<O: Object>(
        object: &'a O,
        history: &'a History<O::Op, O::Ret>,
        assumptions: Assumptions,
        words: Words<O>,
    ) -> Self {
        Calls::of(Typed::worded(object, history.calls(), words), history, assumptions)
    }

    fn of<O: Object>(
        subject: Typed<'a, O>,
        history: &'a History<O::Op, O::Ret>,
        assumptions: Assumptions,
    ) -> Self {
        Calls {
            subject: Box::new(subject),
            marks: history.marks(),
            clock: history.clock(),
            assumptions,
            names: None,
            threads: 1,
            bytes: None,
            until: None,
            memory: OnceLock::new(),
            linearizable: OnceLock::new(),
            keys: Vec::new(),
        }
    }

    /// The calls on several keys of one history together. Each key is given in EDN.
    ///
    /// # Panics
    /// If there is no key.
    #[doc(hidden)]
    pub fn together(keys: &[(&'a str, &'a Calls<'a>)]) -> Self {
        let subjects = Vec::from_iter(keys.iter().map(|(key, calls)| (*key, calls.subject())));
        let (_, first) = keys[0];
        Calls {
            subject: Box::new(Keyed::new(&subjects)),
            marks: first.marks,
            // The clock of a key has only the times of that key's calls.
            clock: None,
            assumptions: first.assumptions.clone(),
            names: None,
            threads: first.threads,
            bytes: first.bytes,
            until: first.until,
            memory: OnceLock::new(),
            linearizable: OnceLock::new(),
            keys: keys.iter().map(|(_, calls)| *calls).collect(),
        }
    }

    /// Whether these are the calls on several keys [together](Calls::together).
    #[doc(hidden)]
    pub fn are_of_several_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Sets the names by which the models of reads and writes refer to calls in an explanation.
    /// The function gets the index of a call.
    #[doc(hidden)]
    pub fn named(self, names: &'a (dyn Fn(usize) -> String + Sync)) -> Self {
        Calls { names: Some(names), ..self }
    }

    /// The names of the calls, if they have any.
    pub(crate) fn names(&self) -> Option<CallNames<'a>> {
        self.names
    }

    /// Sets the number of search threads. The verdict does not depend on that number.
    pub fn threads(self, threads: usize) -> Self {
        Calls { threads, ..self }
    }

    /// Sets the approximate memory limit of the linearizability search, in bytes.
    pub fn bytes(self, bytes: usize) -> Self {
        Calls { bytes: Some(bytes), ..self }
    }

    /// Sets the deadline of the linearizability search. With a deadline, the verdict depends on the
    /// speed of the machine.
    pub fn until(self, until: Option<Instant>) -> Self {
        Calls { until, ..self }
    }

    /// The calls, with their types erased.
    pub fn subject(&self) -> &dyn Subject {
        &*self.subject
    }

    /// The number of processes that made calls.
    pub fn processes(&self) -> usize {
        let processes = (0..self.subject.size()).map(|call| self.subject.span(call).process);
        let mut names: Vec<u32> = processes.collect();
        names.compact_sort();
        names.dedup();
        names.len()
    }

    /// The system events (faults, quiescence) during the history.
    pub fn marks(&self) -> &[Mark] {
        self.marks
    }

    /// The clock that timestamped the events, if there was one.
    pub fn clock(&self) -> Option<&Clock> {
        self.clock
    }

    /// Whether the calls of different sessions have a real-time order.
    pub fn is_timed(&self) -> bool {
        !self.assumptions.untimed
    }

    /// The calls as memory accesses, or the reason why they can't be treated as reads and writes.
    pub fn memory(&self) -> Result<&Memory, &String> {
        let seen = || Memory::of(self.subject(), self.marks, &self.assumptions);
        self.memory.get_or_init(seen).as_ref()
    }

    /// Checks linearizability. An independent checker confirms the witness.
    #[doc(alias = "linearizability")]
    pub fn linearized(&self, budget: u64) -> Verdict {
        let effort = Effort { threads: self.threads, until: self.until, ..Effort::steps(budget) };
        let effort = Effort { bytes: self.bytes.unwrap_or(effort.bytes), ..effort };
        let all: Vec<usize> = (0..self.subject.size()).collect();
        let verdict = confirmed(linearizable::judge(self.subject(), effort), |order| {
            witness::explains(self.subject(), &all, order)
        });
        if !matches!(verdict, Verdict::Unknown(_)) {
            self.linearizable.get_or_init(|| matches!(verdict, Verdict::Holds(_)));
        }
        verdict
    }

    /// Whether the calls are known to be linearizable, for a model that this implies.
    #[doc(hidden)]
    pub fn is_linearizable(&self, budget: u64) -> bool {
        if self.are_of_several_keys() {
            return self.keys.iter().all(|calls| calls.is_linearizable(budget));
        }
        if self.is_timed() && self.linearizable.get().is_none() {
            memory_limit::without_announcements(|| self.linearized(budget));
        }
        self.is_timed() && self.linearizable.get() == Some(&true)
    }

    /// Checks sequential consistency. An independent checker confirms the witness.
    #[doc(alias = "sequential consistency")]
    pub fn sequenced(&self, budget: u64) -> Verdict {
        // Whoever joins keys has checked each of them before.
        let checks_parts = !self.are_of_several_keys();
        confirmed(interleave::judge(self.subject(), checks_parts, budget), |order| {
            witness::respects_sessions(self.subject(), order)
        })
    }
}

/// Returns the verdict after its witness is confirmed.
///
/// # Panics
/// If the witness is refuted: that is a bug in seedbed, not in the history.
fn confirmed(verdict: Verdict, confirms: impl Fn(&[usize]) -> Result<(), String>) -> Verdict {
    if let Verdict::Holds(found) = &verdict
        && let Err(reason) = confirms(&found.order)
    {
        panic!("a witness is refuted by the second checker, which is a bug in seedbed: {reason}");
    }
    verdict
}
