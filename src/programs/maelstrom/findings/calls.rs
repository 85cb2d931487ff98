//! What the findings of all workloads ask about calls, and how they name them.

use serde_json::Value;

use crate::harness::text::excerpt;
use crate::harness::time;
use crate::harness::verdict::Outcome;
use crate::maelstrom::run::{Call, Run};
use crate::maelstrom::workload::response::kind;

/// The most items that a sentence of a finding lists.
const LISTED_MAX: usize = 8;
/// The most characters of a value that a finding quotes.
const VALUE_MAX: usize = 80;

/// One thing that is wrong with the calls of a violation, in the words of their workload.
pub struct Finding {
    /// A few words for the heading of a page.
    pub headline: &'static str,
    /// The explanation, with the calls, nodes and times that it concerns.
    pub sentences: Vec<String>,
}

impl Finding {
    pub fn new(headline: &'static str, sentence: String) -> Finding {
        Finding { headline, sentences: vec![sentence] }
    }
}

/// The calls of a run that violates a property, with the queries that findings need.
pub struct Calls<'a> {
    pub run: &'a Run,
    /// The calls that the judge cites, because they contradict each other.
    pub cited: Vec<&'a Call>,
}

/// Whether the call `one` has succeeded before the call `other` was invoked.
pub fn precedes(one: &Call, other: &Call) -> bool {
    one.outcome() == Outcome::Ok && one.last_step() < other.invoked
}

/// A JSON value that a program has returned, shortened and made safe for a terminal.
pub fn value(json: &str) -> String {
    excerpt(json, VALUE_MAX)
}

/// Joins `things` as in `a, b and c`. A long list ends with the number of the omitted ones.
pub fn listed(mut things: Vec<String>) -> String {
    if things.len() > LISTED_MAX {
        let rest = things.split_off(LISTED_MAX - 1);
        things.push(format!("{} more", rest.len()));
    }
    let last = things.pop().unwrap_or_default();
    if things.is_empty() { last } else { format!("{} and {last}", things.join(", ")) }
}

impl Calls<'_> {
    /// The field `field` of the response to `call`; `null` if it is missing or the call has not
    /// succeeded.
    pub fn result(&self, call: &Call, field: &str) -> Value {
        if call.outcome() != Outcome::Ok {
            return Value::Null;
        }
        let response = self.run.response(call);
        response.and_then(|response| response.fields().get(field)).unwrap_or_default()
    }

    /// The calls that may have taken effect before `call` ended.
    pub fn visible_to(&self, call: &Call) -> Vec<&Call> {
        let is_visible =
            |other: &&Call| other.outcome() != Outcome::Failed && other.invoked <= call.last_step();
        self.run.workload_calls().iter().filter(is_visible).collect()
    }

    /// The successful calls whose requests have the type `wanted`.
    pub fn successful(&self, wanted: &str) -> Vec<&Call> {
        let is_wanted =
            |call: &&Call| call.outcome() == Outcome::Ok && kind(&call.request) == wanted;
        self.run.workload_calls().iter().filter(is_wanted).collect()
    }

    pub fn is_final(&self, call: &Call) -> bool {
        self.run.final_phase().is_some_and(|begin| begin < call.invoked)
    }

    /// The final reads that succeed.
    pub fn final_reads(&self) -> Vec<&Call> {
        let mut reads = self.successful("read");
        reads.retain(|read| self.is_final(read));
        reads
    }

    pub fn node(&self, call: &Call) -> String {
        self.run.steps[call.invoked].at.map(|at| self.run.names.of(at)).unwrap_or_default()
    }

    /// Where and when a call ends, as in `n1 at 0.250 s`.
    pub fn place(&self, call: &Call) -> String {
        format!("{} at {}", self.node(call), time::shown(self.run.steps[call.last_step()].time))
    }
}
