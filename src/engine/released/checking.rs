//! The released functions and results of the model checker.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::check::reduce::{Reduce, ReductionSummary, Refusal};
use crate::check::scale::Scale;
use crate::check::space::Space;
use crate::check::{
    CheckOptions, CheckOutcome, CountedCopies, SearchResult, Stop, model_check, model_check_with,
    search_space,
};
use crate::process::check_resources;
use crate::world::verify::Violation;
use crate::world::{Action, Instance, Refused, World};

use super::{actions, transitions};

/// The verdict of a model-checking run. In JSON, it has the keys `verdict`, `property` and
/// `reason`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "lowercase")]
pub enum Verdict {
    /// Every reachable state was checked, and no property is violated.
    Holds,
    /// A property is violated.
    Violated(Violation),
    /// The search found no violation, but it stopped early or could not decide a property.
    Incomplete {
        /// Why the search is incomplete.
        reason: String,
    },
    /// No property is violated, but only because a property was never put to the test.
    #[doc(alias = "vacuity")]
    Vacuous {
        /// Why the result is vacuous.
        reason: String,
    },
}

impl Verdict {
    /// Returns the name of the verdict, as in JSON: `holds`, `violated`, `incomplete` or `vacuous`.
    pub fn word(&self) -> &'static str {
        match self {
            Verdict::Holds => "holds",
            Verdict::Violated(_) => "violated",
            Verdict::Incomplete { .. } => "incomplete",
            Verdict::Vacuous { .. } => "vacuous",
        }
    }

    /// Returns the violation, if there is one.
    pub fn violation(&self) -> Option<&Violation> {
        if let Verdict::Violated(violation) = self { Some(violation) } else { None }
    }
}

impl From<CheckOutcome> for Verdict {
    #[inline]
    fn from(outcome: CheckOutcome) -> Self {
        match outcome {
            CheckOutcome::Holds => Verdict::Holds,
            CheckOutcome::Violated(finding) => Verdict::Violated(finding.into()),
            CheckOutcome::Incomplete { reason } => {
                Verdict::Incomplete { reason: reason.to_string() }
            }
            CheckOutcome::Vacuous { reason } => Verdict::Vacuous { reason },
        }
    }
}

impl From<Verdict> for CheckOutcome {
    #[inline]
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Holds => Self::Holds,
            Verdict::Violated(violation) => Self::Violated((&violation).into()),
            Verdict::Incomplete { reason } => Self::Incomplete { reason: Stop::Undecided(reason) },
            Verdict::Vacuous { reason } => Self::Vacuous { reason },
        }
    }
}

impl CheckOutcome {
    /// Writes the keys of a report: `verdict`, `property` and `reason`.
    #[doc(hidden)]
    pub fn serialize_as_verdict<S: serde::Serializer>(
        &self,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Verdict::from(self.clone()).serialize(serializer)
    }
}

/// The effect of the reductions on a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reduction {
    /// The requested reductions.
    pub reduce: Reduce,
    /// The order of the symmetry group: the number of permutations, including the identity. It is 1
    /// without symmetry reduction.
    pub names: usize,
    /// The number of distinct states that the explored states represent. If dead messages are
    /// dropped, states are counted without them.
    pub states: usize,
    /// The number of transitions between the represented states, plus the number of initial states.
    pub transitions: usize,
    /// For each requested reduction that was not applied, the reason.
    pub refused: Vec<String>,
}

impl From<ReductionSummary> for Reduction {
    #[inline]
    fn from(summary: ReductionSummary) -> Self {
        let ReductionSummary { reduce, names, states, transitions, refused, .. } = summary;
        let refused = refused.iter().map(Refusal::to_string).collect();
        Reduction { reduce, names, states, transitions, refused }
    }
}

impl From<Reduction> for ReductionSummary {
    #[inline]
    fn from(reduction: Reduction) -> Self {
        use Reduce::*;
        // The inverse of a refusal's `Display`.
        let parse = |text: &String| {
            let as_refusal_of = |method| {
                let reason = text.strip_prefix(&Refusal::new(method, "").to_string())?;
                Some(Refusal::new(method, reason))
            };
            let known = [Dead, Symmetry, Order, Persistent, Quorum, All]
                .into_iter()
                .find_map(as_refusal_of);
            known.unwrap_or_else(|| Refusal::new(All, text))
        };
        let Reduction { reduce, names, states, transitions, refused } = reduction;
        let refused = refused.iter().map(parse).collect();
        ReductionSummary { reduce, names, states, transitions, merges_histories: false, refused }
    }
}

impl fmt::Display for Reduction {
    #[inline]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ReductionSummary::from(self.clone()).fmt(f)
    }
}

/// The result of a model-checking run: the verdict, the counts and the counterexample.
#[derive(Debug)]
pub struct Checked {
    /// The verdict.
    pub verdict: Verdict,
    /// Whether every reachable state was explored. This can be true even if a liveness property is
    /// violated, or if the engine can't check liveness properties.
    #[doc(alias = "complete search")]
    pub exhausted: bool,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions, plus the number of initial states.
    pub transitions: usize,
    /// The effect of the reductions, if any was requested or omitted something.
    pub reduction: Option<Reduction>,
    /// The depth of the search: the number of states on the longest of the shortest paths. The
    /// initial state has depth 1.
    #[doc(alias = "diameter")]
    pub depth: usize,
    /// Whether some message is *repeatable*: its sender can retransmit it without changing state.
    /// The search delivers any number of copies of such a message, except while it checks liveness.
    #[doc(alias("repeatable", "retransmission"))]
    pub has_standing: bool,
    /// The size of the second search that checked liveness, if some message is repeatable.
    pub liveness: Option<CountedCopies>,
    /// Whether the liveness search dropped a retransmission because an equal message was in flight:
    /// see [`Params::resends`](field@crate::world::Params::resends).
    pub drops_resends: bool,
    /// The number of distinct histories that were checked.
    pub histories: usize,
    /// The wall-clock time of the check, in seconds.
    pub seconds: f64,
    /// The marks (coverage points) that some transition emitted.
    #[doc(alias = "coverage")]
    pub marks: BTreeSet<&'static str>,
    /// The counterexample: the path to the violation. It is empty if there is no violation.
    #[doc(alias = "counterexample")]
    pub trace: Vec<Action>,
    /// The length of the stem, if the counterexample is a lasso: the number of steps before its
    /// cycle.
    #[doc(alias = "lasso")]
    pub cycle: Option<usize>,
}

impl From<SearchResult> for Checked {
    #[inline]
    fn from(result: SearchResult) -> Self {
        Checked {
            verdict: result.verdict.into(),
            exhausted: result.exhausted,
            states: result.states,
            transitions: result.transitions,
            reduction: result.reduction.map(Reduction::from),
            depth: result.depth,
            has_standing: result.has_standing,
            liveness: result.liveness,
            drops_resends: result.drops_resends,
            histories: result.histories,
            seconds: result.seconds,
            marks: result.marks,
            trace: actions(result.trace),
            cycle: result.cycle,
        }
    }
}

/// Model-checks an instance: explores every reachable state, unless a limit stops the search.
///
/// # Panics
/// If the options select one of stateright's searches. `seedbed::stateright::check` runs those.
#[doc(alias("model check", "verify"))]
#[inline]
pub fn check(instance: &Arc<Instance>, options: CheckOptions) -> Checked {
    Checked::by(instance, &|instance| model_check(instance, options))
}

/// Model-checks an instance with the disk, checkpoint or other processes that `scale` provides.
///
/// Each process of a distributed search calls this function, and all get the same result.
///
/// # Panics
/// If an option is [not supported](CheckOptions::refuses_scale).
#[inline]
pub fn check_with(instance: &Arc<Instance>, options: CheckOptions, scale: &Scale) -> Checked {
    Checked::by(instance, &|instance| model_check_with(instance, options, scale))
}

impl Checked {
    /// Searches an instance, and then that of each of its conditional properties. These have the
    /// scenario's settings, so they are left out if a program has changed the instance's `params`.
    #[doc(hidden)]
    pub fn by(instance: &Arc<Instance>, search: &dyn Fn(&Arc<Instance>) -> SearchResult) -> Self {
        let mut all = search(&Instance::entered(instance));
        for (conditional, exclusion) in instance.conditional().filter(|_| instance.is_entered()) {
            if all.verdict.violation().is_some() {
                break;
            }
            let context = exclusion.context();
            let verdict = match conditional.machine.lacks() {
                Some(what) => {
                    let reason = Stop::Undecided(format!("the scenario needs {what}"));
                    CheckOutcome::Incomplete { reason }
                }
                None => match search(conditional) {
                    found if found.verdict.violation().is_none() => found.verdict,
                    found => {
                        let (from, to) = (&*conditional.machine, &*instance.machine);
                        let trace = found.trace.into_iter().map(|it| it.moved(from, to)).collect();
                        return SearchResult { trace, ..found }.into();
                    }
                },
            };
            match verdict {
                CheckOutcome::Incomplete { reason } if all.verdict.stop().is_none() => {
                    let reason = reason.explained(&context, "");
                    (all.verdict, all.exhausted) = (CheckOutcome::Incomplete { reason }, false);
                }
                CheckOutcome::Vacuous { reason } if all.verdict == CheckOutcome::Holds => {
                    all.verdict = CheckOutcome::Vacuous { reason: context + &reason };
                }
                _ => {}
            }
        }
        all.into()
    }
}

/// Searches every state of one space, unless a limit stops it. The trace is a path of that space.
/// A verdict about the world may need several searches: [`check`] runs them.
///
/// # Panics
/// If the options name one of stateright's searches.
#[inline]
pub fn search(space: &Space, options: CheckOptions) -> Checked {
    let mut space = space.clone();
    space.instance = Instance::entered(&space.instance);
    search_space(&space, options).into()
}

/// Whether a search may continue: it was not interrupted, it has time left, and with the bytes that
/// it needs next, the process uses at most `bytes_max`. By default, it may use two thirds of what
/// was free when this was first asked.
///
/// # Errors
/// The reason why it must stop.
#[inline]
pub fn within_budget(bytes_max: Option<u64>, bytes_next: u64) -> Result<(), String> {
    check_resources(bytes_max, bytes_next).map_err(|shortage| shortage.to_string())
}

impl Space {
    /// Every initial state, with its action.
    #[inline]
    pub fn starts(&self) -> impl Iterator<Item = (World, Action)> {
        self.initial_states().map(|(world, start)| (world, start.into()))
    }

    /// The actions that a search takes in a state, in a fixed order.
    #[inline]
    pub fn actions(&self, state: &World) -> Vec<Action> {
        actions(self.transitions(state))
    }

    /// The state after an action.
    ///
    /// # Errors
    /// See [`World::apply`].
    #[inline]
    pub fn successor(&self, state: &World, action: &Action) -> Result<World, Refused> {
        self.next_state(state, &state.transition(action))
    }

    /// Each action of a state, with the state after it.
    #[inline]
    pub fn steps(&self, state: &World) -> impl Iterator<Item = (Action, World)> {
        self.successors(state).map(|(step, next)| (step.into(), next))
    }

    /// The last state of a path that has its start first; `None` if it is no path.
    #[inline]
    pub fn end_of(&self, path: &[Action]) -> Option<World> {
        self.last_state(&transitions(path, &self.instance))
    }

    /// The run of the world that a path represents; `None` if it is no path.
    #[inline]
    pub fn run(&self, path: &[Action]) -> Option<Vec<Action>> {
        self.concrete_run(&transitions(path, &self.instance)).map(actions)
    }
}
