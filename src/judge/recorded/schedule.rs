//! The order in which models are checked, and the verdicts that follow from those of others.
//!
//! If a model holds, so do all that it implies. If it is violated, so are all that imply it, with
//! the same counterexample. So the object's own checks come first, which need no search. Then
//! linearizability gets a short try, because it implies most models. The others follow from the
//! weakest to the strongest. A model that is not applicable stays so.

use std::collections::BTreeMap;
use std::time::Instant;

use seedbed_support::limit;
use seedbed_support::memory_limit;
use seedbed_support::sorting::CompactSort;

use super::coverage;
use super::groups::{Groups, LEFT_OUT};
use super::part::Part;
use super::results::{result, vacuity};
use super::selection::{Method, Selected};
use crate::calls::Calls;
use crate::coverage::Coverage;
use crate::judgement::Judgement;
use crate::memory::Source;
use crate::model::{Model, Need, model_named};
use crate::object::{AbstractOp, Kind};
use crate::verdict::{Core, Vacuous, Verdict};

const LINEARIZABLE: &str = "linearizable";

/// The steps for each call of the short try at linearizability. `FURTHER_STEPS` are added to the
/// total.
const STEPS_PER_CALL: u64 = 200;
const FURTHER_STEPS: u64 = 500_000;

/// The number of calls, or of sessions, from which a weak model may cost far more than
/// linearizability.
const MANY: usize = 200;

/// Gives a hint at what else may have caused a violation.
pub(super) type Hints<'a> = &'a dyn Fn(&Calls<'_>, &Core) -> Option<String>;

/// A history, and how its models are checked.
pub(super) struct Plan<'a> {
    pub parts: &'a [Part<'a>],
    pub groups: &'a Groups<'a>,
    pub models: &'a [Selected],
    /// Whether the first calls lead to an initial state.
    pub is_primed: bool,
    pub until: Option<Instant>,
    pub hints: Hints<'a>,
    /// Shares the results so far.
    pub publish: &'a dyn Fn(&Judgement),
}

/// A check of several models that is in progress.
pub(super) struct Schedule<'a> {
    plan: Plan<'a>,
    pub judgement: Judgement,
    /// For each model what the object's own check has counted.
    counted: Vec<Coverage>,
    /// For each violated model the calls that its core refers to.
    violated: BTreeMap<&'static str, &'a Calls<'a>>,
    /// Whether linearizability decides the open models; `None` before its short try.
    is_linearizable: Option<bool>,
    follows_real_time: bool,
}

/// Whether real time includes every order that the weak models respect. It does not if calls of one
/// session overlap, or if fences order them.
fn follows_real_time(calls: &Calls<'_>) -> bool {
    let subject = calls.subject();
    let mut last_return = BTreeMap::new();
    (0..subject.size()).all(|index| {
        let call = subject.call(index);
        let last = last_return.entry(call.session).or_insert(None);
        let is_in_order = *last < Some(call.invoked);
        *last = call.returned.max(*last);
        let op = || subject.numbered().calls[index].op;
        let is_fence =
            call.sync.is_some() && !matches!(op(), AbstractOp::Read(_) | AbstractOp::Write(_));
        is_in_order && !is_fence
    })
}

fn needs_timing(name: &str) -> bool {
    model_named(name).is_some_and(|model| model.needs.contains(&Need::Timing))
}

/// Whether the model's own algorithm may need a search, or quadratic time.
fn is_costly(model: &Model, calls: &Calls<'_>) -> bool {
    let subject = calls.subject();
    subject.size() >= MANY
        && subject.numbered().kind == Kind::Memory
        && calls.memory().is_ok_and(|memory| {
            ["sequential", "processor"].contains(&model.name)
                || memory.sessions >= MANY
                || memory.sources.contains(&Source::Unclear)
        })
}

impl<'a> Schedule<'a> {
    /// Starts with a judgement in which every model is unknown.
    pub fn new(plan: Plan<'a>, mut judgement: Judgement) -> Self {
        let general = plan.models.iter().filter(|model| matches!(model.method, Method::General(_)));
        let general = Vec::from_iter(general.map(|model| model.meaning.model));
        let follows_real_time = general.iter().all(|name| *name == LINEARIZABLE)
            || plan.parts.iter().all(|part| follows_real_time(&part.calls[0]))
                && plan.groups.all.iter().all(|group| follows_real_time(&group.calls));
        for meaning in &mut judgement.meanings {
            if !follows_real_time && needs_timing(meaning.model) {
                meaning.implies.retain(|weaker| needs_timing(weaker) || !general.contains(weaker));
            }
        }
        Schedule {
            counted: plan.models.iter().map(|model| Coverage::new(model.meaning.model)).collect(),
            plan,
            judgement,
            violated: BTreeMap::new(),
            is_linearizable: None,
            follows_real_time,
        }
    }

    /// Decides what is cheap, and what may save the other checks.
    pub fn begin(&mut self, budget: u64) {
        let models = self.plan.models;
        for (index, model) in models.iter().enumerate() {
            if !matches!(model.method, Method::General(_)) {
                self.check(index, budget);
            }
        }
        if models.len() > 1 && models[0].meaning.model == LINEARIZABLE {
            if self.is_open(0) {
                self.check(0, self.short(budget));
            }
            // If it holds, it has decided all that it implies.
            self.is_linearizable = Some(false);
        }
        for index in 0..models.len() {
            let is_lacking = |part: &Part<'_>| self.obstacle(index, &part.calls[0]).is_some();
            if self.is_open(index) && self.plan.parts.iter().all(is_lacking) {
                self.check(index, budget);
            }
        }
    }

    /// Checks each undecided model within a budget, the weakest first.
    pub fn round(&mut self, budget: u64) {
        let Plan { models, parts, groups, until, .. } = self.plan;
        let mut order = Vec::from_iter(0..models.len());
        order.compact_sort_by_key(|index| models[*index].meaning.implies.len());
        for index in order {
            let Method::General(model) = models[index].method else { continue };
            let is_weaker = model.name != LINEARIZABLE;
            let together = groups.for_model(model).iter().map(|group| &group.calls);
            let mut all = parts.iter().map(|part| &part.calls[0]).chain(together);
            if is_weaker && self.is_open(index) && all.any(|calls| is_costly(model, calls)) {
                self.try_linearizability(index, budget);
            }
            if self.is_open(index) && !limit::is_over(until) {
                self.check(index, budget);
            }
            if is_weaker && self.is_open(index) {
                self.try_linearizability(index, budget);
            }
        }
    }

    /// The core of the first of the weakest violated models, and the calls that it refers to.
    pub fn weakest_violation(&self) -> Option<(&Core, &'a Calls<'a>)> {
        let result = self.judgement.weakest_violated().next()?;
        let Verdict::Violated(core) = &result.verdict else { return None };
        Some((core, self.violated[result.model]))
    }

    /// What the models that hold were evaluated on.
    pub fn coverage(&self) -> Vec<Coverage> {
        let mut all = Vec::new();
        for (index, result) in self.judgement.models.iter().enumerate() {
            if matches!(result.verdict, Verdict::Holds(_)) {
                let mut counted = self.counted[index].clone();
                coverage::complete(&mut counted, &self.plan.models[index].method, self.plan.parts);
                all.push(counted);
            }
        }
        all
    }

    fn short(&self, budget: u64) -> u64 {
        budget.min(STEPS_PER_CALL * self.judgement.operations as u64 + FURTHER_STEPS)
    }

    fn is_open(&self, index: usize) -> bool {
        matches!(self.judgement.models[index].verdict, Verdict::Unknown(_))
    }

    /// Why a general model is not applicable to some calls.
    fn obstacle(&self, index: usize, calls: &Calls<'_>) -> Option<String> {
        let Method::General(model) = self.plan.models[index].method else { return None };
        model.obstacle(calls)
    }

    /// Lets a model hold if the history is linearizable, although nobody asked for that.
    fn try_linearizability(&mut self, index: usize, budget: u64) {
        if !self.follows_real_time || limit::is_over(self.plan.until) {
            return;
        }
        let steps = self.short(budget);
        (self.plan.publish)(&self.judgement);
        memory_limit::begin_model(None);
        let holds = |part: &Part<'_>| part.calls.iter().any(|calls| calls.is_linearizable(steps));
        let parts = self.plan.parts;
        let decide = || parts.iter().any(Part::has_returns) && parts.iter().all(holds);
        if *self.is_linearizable.get_or_insert_with(decide) {
            self.conclude_holds(index, LINEARIZABLE);
        }
    }

    /// Runs the checker of a model, and draws the conclusions.
    fn check(&mut self, index: usize, budget: u64) {
        let Plan { parts, groups, models, until, hints, publish, .. } = self.plan;
        publish(&self.judgement);
        let (mut result, calls, order) =
            result(parts, groups, &models[index], budget, until, &mut self.counted[index]);
        if let Verdict::Violated(core) = &result.verdict {
            memory_limit::announce_violation(|| core.explanation.join(" "));
            // The hints are about values, which each key explains if only a group fails.
            if self.violated.is_empty() && !calls.are_of_several_keys() {
                self.judgement.notes.extend(hints(calls, core));
            }
            self.violated.insert(result.model, calls);
        }
        if order.is_some() && (self.judgement.order.is_none() || result.model == LINEARIZABLE) {
            self.judgement.order = order;
        }
        result.verdict = self.unless_primed(index, result.verdict);
        self.judgement.models[index] = result;
        if models.len() > 1 {
            publish(&self.judgement);
            self.conclude_from(index, calls);
        }
    }

    /// Decides the open models that the verdict of one model settles.
    fn conclude_from(&mut self, decided: usize, calls: &'a Calls<'a>) {
        let name = self.judgement.models[decided].model;
        for index in 0..self.plan.models.len() {
            let Selected { meaning, method } = &self.plan.models[index];
            let other = meaning.model;
            let result = &self.judgement.models[decided];
            match (&result.verdict, method) {
                _ if !self.is_open(index) => (),
                // An object's own checks need no search, and each knows best when it is vacuous.
                (_, Method::Own(_)) if name != LINEARIZABLE => (),
                (Verdict::Holds(_), Method::General(_) | Method::Own(_))
                    if self.judgement.implies(name, other) =>
                {
                    self.conclude_holds(index, name);
                }
                (Verdict::Violated(_), Method::General(_))
                    if self.judgement.implies(other, name)
                        && self.obstacle(index, calls).is_none() =>
                {
                    self.judgement.models[index] = result.inherited_by(other);
                    self.violated.insert(other, calls);
                }
                _ => (),
            }
        }
    }

    /// The verdict of a general model that is not applicable to some key, or to its group.
    fn inapplicable(&self, model: &Model) -> Option<Verdict> {
        self.plan.parts.iter().enumerate().find_map(|(index, part)| {
            let mut verdict = Verdict::NotApplicable(model.obstacle(&part.calls[0])?);
            if let Some(group) = self.plan.groups.with_part(model, index) {
                return model.obstacle(&group.calls).map(Verdict::NotApplicable);
            }
            part.key.iter().for_each(|key| verdict.concerns(key));
            Some(verdict)
        })
    }

    /// Records that a model holds because a stronger one does, if it is applicable.
    fn conclude_holds(&mut self, index: usize, stronger: &'static str) {
        let mut why = match stronger {
            LINEARIZABLE => "The history is linearizable, which implies this model.".to_owned(),
            _ => format!("The history satisfies {stronger}, which implies this model."),
        };
        let mut lacking = None;
        if let Method::General(model) = self.plan.models[index].method {
            let vacuous = || vacuity(self.plan.parts, Some(model)).map(Vacuous::verdict);
            lacking = self.inapplicable(model).or_else(vacuous);
            if self.plan.groups.weaken(model) {
                why = format!(
                    "Each key by itself satisfies {stronger}, which implies this model. That \
                     leaves out {LEFT_OUT}."
                );
            }
        }
        let verdict = lacking.unwrap_or_else(|| Verdict::holds(stronger, why));
        self.judgement.models[index].verdict = self.unless_primed(index, verdict);
    }

    /// Only real time puts the calls that lead to an initial state before all others.
    fn unless_primed(&self, index: usize, verdict: Verdict) -> Verdict {
        match (&verdict, &self.plan.models[index].method) {
            (Verdict::Holds(_), Method::General(model))
                if self.plan.is_primed && !needs_timing(model.name) =>
            {
                let why = "without real-time order, only a register can have an initial state";
                Verdict::NotApplicable(why.to_owned())
            }
            _ => verdict,
        }
    }
}
