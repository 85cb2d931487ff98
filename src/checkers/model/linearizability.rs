//! Linearizability (Herlihy and Wing, TOPLAS 1990) as one of the models: every call takes effect at
//! one point between its invocation and its return, and the responses are those of the object in
//! that order. The module `linearizable` decides the model, and this module adds the explanation.

use std::fmt::{self, Display};

use seedbed_support::plural::counted_as;

use crate::calls::Calls;
use crate::linearizable::origins;
use crate::reason;
use crate::subject::{Lines, Shown, Subject};
use crate::verdict::{Core, Stuck, Verdict};

use super::definition::{Judge, Model, Need};

/// Linearizability.
pub const MODEL: Model = Model {
    name: "linearizable",
    about: "a total order of all calls explains every response and respects real-time order",
    implies: &["sequential", "regular", "eventual"],
    needs: &[Need::Timing],
    judge: Judge::Object(judge),
};

fn judge(calls: &Calls<'_>, budget: u64) -> Verdict {
    let mut verdict = calls.linearized(budget);
    match &mut verdict {
        Verdict::Holds(witness) => {
            let ordered = witness.order.len();
            let left_out = match calls.subject().size() - ordered {
                0 => String::new(),
                open => format!(
                    "; {} with an unknown outcome may not have taken effect",
                    counted_as(open, "call", "calls")
                ),
            };
            witness.explanation = format!(
                "An order of {} explains every response and respects real time{left_out}.",
                counted_as(ordered, "call", "calls")
            )
            .into();
        }
        Verdict::Violated(core) => {
            core.explanation.extend(why_not(calls.subject(), core));
            core.cycle =
                reason::cycle(calls.subject(), &core.calls, &core.free).unwrap_or_default();
            let reasons = core.cycle.iter().map(|edge| reason::describe(edge, calls.subject()));
            core.explanation.extend(reasons);
            if core.cycle.is_empty() && core.algorithm == origins::NAME {
                let why =
                    "Nothing that was invoked before it returned can have caused its response.";
                core.explanation.push(why.to_owned());
            }
        }
        Verdict::Unknown(_) | Verdict::NotApplicable(_) => (),
    }
    verdict
}

/// Explains the first return that no order explains.
fn why_not(subject: &dyn Subject, core: &Core) -> Option<String> {
    let Stuck { call, states, part, .. } = core.stuck.as_ref()?;
    let part = part.as_ref().map(|part| format!("On {part} alone: ")).unwrap_or_default();
    let size = core.calls.len() + core.free.len();
    let before = match states.as_slice() {
        states if size == 1 || states.is_empty() => String::new(),
        [only] => format!(" The calls before it leave this state: {only}."),
        // There may be more of them.
        states => format!(" The calls before it leave a state such as {}.", states.join("; ")),
    };
    let these = match core.minimal {
        _ if size == 1 => String::new(),
        true => format!(" These {size} calls contradict each other; none can be left out."),
        false => format!(
            " These {size} calls contradict each other; the budget ran out before fewer were tried."
        ),
    };
    Some(format!("{part}{} fits no order.{before}{these}", InSentence(subject.shown(*call))))
}

/// A call as part of a sentence.
struct InSentence(Shown);

impl Display for InSentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let call = &self.0;
        let lines = Lines(call.line, call.return_line);
        write!(f, "Process {}'s {}{lines}", call.process, call.op)?;
        call.ret.iter().try_for_each(|ret| write!(f, ", which returned {ret},"))
    }
}
