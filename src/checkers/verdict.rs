//! The verdict for a history and a model: *holds*, with a witness; *violated*, with a
//! counterexample; *unknown*, with the progress so far; or *not applicable*.

use std::borrow::Cow;
use std::fmt;

use seedbed_support::plural::counted;

use crate::reason::Edge;
use crate::search::Spent;

/// The result of checking a history against a consistency model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The model allows the history.
    Holds(Witness),
    /// The model forbids the history.
    Violated(Core),
    /// The step budget, the time or the memory ran out.
    Unknown(Unknown),
    /// The history lacks data that the model needs. The string says which data.
    NotApplicable(String),
}

/// The evidence that a model holds.
#[doc(alias = "linearization")]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    /// The name of the algorithm that decided.
    pub algorithm: Cow<'static, str>,
    /// The explanation, as text.
    pub explanation: Cow<'static, str>,
    /// The calls in the order in which they took effect, if the model requires a total order of all
    /// calls. Pending calls that did not take effect are omitted.
    pub order: Vec<usize>,
}

/// A counterexample: calls that contradict a model by themselves, as indices into the history.
#[doc(alias = "counterexample")]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Core {
    /// The name of the algorithm that decided.
    pub algorithm: Cow<'static, str>,
    /// The explanation, sentence by sentence. The function `linearizable` leaves it empty.
    pub explanation: Vec<String>,
    /// The contradiction as a cycle of ordering constraints with their premises, if it has that
    /// form.
    pub cycle: Vec<Edge>,
    /// The calls whose responses and order contradict each other.
    pub calls: Vec<usize>,
    /// The subset of `calls` that need not have taken effect. These calls only explain the
    /// responses of the others: for example, a read needs the write of its value.
    pub context: Vec<usize>,
    /// Other updates that are part of the contradiction. Each of them may take effect at any time
    /// after its invocation, with any response, or never.
    pub free: Vec<usize>,
    /// Whether the core is minimal, so that no call can be removed.
    pub minimal: bool,
    /// The first response that no order explains, if the model respects real-time order.
    pub stuck: Option<Stuck>,
}

/// The first response that no linearization explains.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(alias = "first non-linearizable response")]
pub struct Stuck {
    /// The call with that response. The history up to the response is linearizable without it. A
    /// specialised algorithm only considers a few contradictory calls, so the call is one of those.
    pub call: usize,
    /// The number of calls on the same part of the object that had been invoked by then. If a
    /// specialised algorithm decided, only the calls that it considered count.
    pub prefix: usize,
    /// A linearization of the history up to that response, excluding the response.
    pub partial: Vec<usize>,
    /// The first few possible states of the object before that response, as text. Empty if the
    /// contradiction is of another kind.
    pub states: Vec<String>,
    /// The part of the object, if it has parts.
    pub part: Option<String>,
}

/// The partial result of a check that ran out of steps, time or memory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unknown {
    /// The explanation, as text.
    pub explanation: String,
    /// The progress of the search for linearizability.
    pub progress: Option<Progress>,
}

/// The progress of a search when its budget ran out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The number of steps taken.
    pub steps: u64,
    /// The resource that ran out.
    pub spent: Spent,
    /// The number of parts that are known to be linearizable.
    pub parts_fine: usize,
    /// The number of independent parts of the object.
    pub parts: usize,
    /// The length of the longest partial linearization in an undecided part.
    pub explained: usize,
}

/// Why a check had nothing to look at. [`Verdict`] has no variant for this, so code that must tell
/// it from other reasons for *not applicable* keeps this type until it has decided.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Vacuous {
    NoCall,
    NoCommit,
    NoEvidence,
    NoFinalRead,
    NoMessage,
    NoMoney,
    NoOffset,
    NoRead,
    NoTwoIds,
    NoTwoReads,
    NoUndisturbedRead,
    NoVisibleUpdate,
}

impl Vacuous {
    /// The verdict that users see.
    pub fn verdict(self) -> Verdict {
        Verdict::NotApplicable(self.to_string())
    }
}

impl fmt::Display for Vacuous {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let why = match self {
            Vacuous::NoCall => "no call returned",
            Vacuous::NoCommit => "no transaction committed",
            Vacuous::NoEvidence => "no call returned a result that could be wrong",
            Vacuous::NoFinalRead => "no read follows quiescence and all writes of its key",
            Vacuous::NoMessage => "no message was delivered",
            Vacuous::NoMoney => "no read shows an account with a balance",
            Vacuous::NoTwoIds => "fewer than two calls returned an id",
            Vacuous::NoTwoReads => "only one read returned, and `--initial` gives no balances",
            Vacuous::NoUndisturbedRead => "every read is concurrent with a write to its key",
            Vacuous::NoOffset => "no call returned an offset",
            Vacuous::NoRead => "no read returned",
            Vacuous::NoVisibleUpdate => "no read shows the result of an update",
        };
        write!(f, "vacuous: {why}")
    }
}

/// Why a verdict is unknown after the deadline.
#[doc(hidden)]
pub const NO_TIME: &str = "the time ran out before there was a verdict";

impl Verdict {
    /// Creates the verdict *holds*, with the name of the algorithm and an explanation.
    pub fn holds(algorithm: &'static str, explanation: impl Into<Cow<'static, str>>) -> Self {
        let (algorithm, explanation) = (algorithm.into(), explanation.into());
        Verdict::Holds(Witness { algorithm, explanation, order: Vec::new() })
    }

    /// Creates the verdict *unknown*, with an explanation.
    pub fn unknown(explanation: impl Into<String>) -> Self {
        Verdict::Unknown(Unknown { explanation: explanation.into(), progress: None })
    }

    /// Adds to the explanation that the verdict concerns one key of several.
    pub fn concerns(&mut self, key: &str) {
        match self {
            Verdict::Holds(_) => (),
            Verdict::Violated(core) => {
                core.explanation.insert(0, format!("Key {key} violates the model."))
            }
            Verdict::Unknown(Unknown { explanation: why, .. }) | Verdict::NotApplicable(why) => {
                *why = format!("key {key}: {why}");
            }
        }
    }

    /// The verdict as a word: `holds`, `violated`, `unknown` or `not applicable`.
    pub fn word(&self) -> &'static str {
        match self {
            Verdict::Holds(_) => "holds",
            Verdict::Violated(_) => "violated",
            Verdict::Unknown(_) => "unknown",
            Verdict::NotApplicable(_) => "not applicable",
        }
    }

    /// The name of the algorithm that decided; empty if no algorithm did.
    pub fn algorithm(&self) -> &str {
        match self {
            Verdict::Holds(Witness { algorithm, .. })
            | Verdict::Violated(Core { algorithm, .. }) => algorithm,
            Verdict::Unknown(_) | Verdict::NotApplicable(_) => "",
        }
    }

    /// The explanation as text, with one step per line.
    pub fn explanation(&self) -> String {
        match self {
            Verdict::Holds(witness) => witness.explanation.to_string(),
            Verdict::Violated(core) => core.explanation.join("\n"),
            Verdict::Unknown(unknown) => sentence(&unknown.explanation),
            Verdict::NotApplicable(missing) => sentence(missing),
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Progress { steps, spent, parts_fine, parts, explained } = self;
        let what = match spent {
            Spent::Steps => "budget",
            Spent::Memory => "memory",
            Spent::Time => "time",
        };
        let steps = counted(steps, "step");
        let (parts, explained) = (counted(parts, "part"), counted(explained, "call"));
        write!(
            f,
            "the {what} ran out after {steps}; an order was found for {parts_fine} of {parts}, \
             and the longest order in an undecided part has {explained}"
        )
    }
}

/// Turns a clause into a sentence, with a capital letter and a full stop.
pub fn sentence(reason: &str) -> String {
    let (first, rest) = reason.split_at(reason.chars().next().map_or(0, char::len_utf8));
    format!("{}{rest}.", first.to_uppercase())
}
