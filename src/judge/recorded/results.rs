//! The result of one model or measure for a whole history, whose keys are checked independently.
//!
//! The worst verdict of any key is the verdict of the history. A key whose initial value is unknown
//! satisfies a model if it does so for some initial value.

use std::time::Instant;

use seedbed_checkers::invariant::definition::{Check, Checked};
use seedbed_support::limit;
use seedbed_support::memory_limit::{self, NO_MEMORY};
use seedbed_support::sorting::SortByInteger;

use super::selection::{Method, Selected};
use crate::calls::Calls;
use crate::coverage::{Coverage, Skip};
use crate::judgement::{CoreCall, Judgement, MOST_LINES, MeasureResult, ModelResult, Order};
use crate::model::Model;
use crate::report::profile::Profile;
use crate::staleness::{Amount, Measure};
use crate::subject::Subject;
use crate::verdict::{Core, NO_TIME, Vacuous, Verdict};

pub(super) fn out_of_time(measure: &Measure) -> Amount {
    Amount::Unknown { at_least: measure.least, at_most: None, why: NO_TIME.to_owned() }
}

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
}

pub(super) fn profile(judgement: &Judgement) -> Profile {
    let Judgement { models, numbers, .. } = judgement;
    let found = models.iter().map(|result| (result.model, &result.verdict));
    let applies = |result: &&MeasureResult| !matches!(result.amount, Amount::NotApplicable(_));
    let numbers = numbers.iter().filter(applies);
    let numbers = numbers.map(|result| format!("{}: {}", result.measure, result.amount));
    let implies = |model: &str, weaker: &str| judgement.implies(model, weaker);
    Profile::with_implications(&found.collect::<Vec<_>>(), &implies, numbers.collect())
}

/// Why the verdict *holds* of a general model or a measure says nothing about any key of a history,
/// if that is so. The reason is that of the first part.
pub(super) fn vacuity(parts: &[Part<'_>], model: Option<&Model>) -> Option<Vacuous> {
    let first = parts[0].vacuity(model)?;
    parts[1..].iter().all(|part| part.vacuity(model).is_some()).then_some(first)
}

/// The verdict of a history is that of its key with the highest rank. A key that gave a check
/// nothing to look at does not count.
fn rank(checked: &Checked) -> u8 {
    match checked {
        Err(_vacuous) => 0,
        Ok(Verdict::Holds(_)) => 1,
        Ok(Verdict::NotApplicable(_)) => 2,
        Ok(Verdict::Unknown(_)) => 3,
        Ok(Verdict::Violated(_)) => 4,
    }
}

/// The number of calls of a large core that are shown.
const EXCERPT: usize = 12;

/// The calls of a large core that are closest to the response that no order explains. If each
/// response depends on all earlier updates, as a counter's does, a core is most of the history.
pub(super) fn excerpt(core: &Core) -> Option<Core> {
    let mut nearest = [&core.calls[..], &core.free].concat();
    let stuck =
        core.stuck.as_ref().filter(|_| nearest.len() > MOST_LINES && core.cycle.is_empty())?;
    nearest.sort_by_integer(|call| call.abs_diff(stuck.call));
    let mut excerpt = core.clone();
    for calls in [&mut excerpt.calls, &mut excerpt.context, &mut excerpt.free] {
        calls.retain(|call| nearest[..EXCERPT].contains(call));
    }
    Some(excerpt)
}

/// The calls that the report lists for a violation. The explanation says if they are not all.
fn listed(subject: &dyn Subject, core: &mut Core) -> Vec<CoreCall> {
    let size = core.calls.len() + core.free.len();
    if let Some(excerpt) = excerpt(core) {
        core.explanation.push(format!("Only the {EXCERPT} calls around that response are shown."));
        shown(subject, &excerpt.calls, &excerpt.free)
    } else if can_list(size) {
        shown(subject, &core.calls, &core.free)
    } else {
        core.explanation
            .push(format!("There is not enough memory to list the {size} calls of the violation."));
        Vec::new()
    }
}

/// Judges the history of each key against a model, up to the first violation. Also returns the
/// calls that the verdict is about, and the order of all calls if there is one.
pub(super) fn result<'a, 'b>(
    parts: &'b [Part<'a>],
    selected: &Selected,
    budget: u64,
    until: Option<Instant>,
    coverage: &mut Coverage,
) -> (ModelResult, &'b Calls<'a>, Option<Order>) {
    let started = Instant::now();
    let model = selected.meaning.model;
    memory_limit::begin_model(Some(model));
    let (mut total, mut about, mut orders) = (None, &parts[0].calls[0], Vec::new());
    let (mut highest_rank, mut holding) = (None, 0);
    for part in parts {
        let (checked, calls) = match &selected.method {
            Method::General(model) => {
                let (verdict, calls) = judge_part(part, model, budget, until);
                let mut vacuity = None;
                if let Verdict::Holds(witness) = &verdict {
                    orders.push((calls.subject(), witness.order.clone()));
                    vacuity = part.vacuity(Some(model));
                }
                (vacuity.map_or(Ok(verdict), Err), calls)
            }
            Method::Own(check) => {
                let checked = part.own.as_ref().expect("the object has checks")(*check, coverage);
                if part.key.is_some() {
                    coverage.add_each(Skip::UnreadKey, &[checked.is_ok()]);
                }
                (checked, &part.calls[0])
            }
            Method::Inapplicable(why) => (Ok(Verdict::NotApplicable(why.clone())), &part.calls[0]),
        };
        let rank = rank(&checked);
        let mut verdict = checked.unwrap_or_else(Vacuous::verdict);
        holding += usize::from(matches!(verdict, Verdict::Holds(_)));
        if let Some(key) = &part.key {
            verdict.concerns(key);
        }
        if highest_rank < Some(rank) {
            highest_rank = Some(rank);
            (total, about) = (Some(verdict), calls);
        }
        if matches!(total, Some(Verdict::Violated(_))) {
            break;
        }
    }
    let mut verdict = total.expect("a history has a part");
    match &mut verdict {
        Verdict::Unknown(_) if memory_limit::is_full() => verdict = Verdict::unknown(NO_MEMORY),
        Verdict::Holds(witness) if parts[0].key.is_some() => {
            witness.explanation = match parts.len() {
                keys if holding < keys => format!(
                    "The model holds for {holding} of the {keys} keys, and vacuously for the rest."
                )
                .into(),
                1 => "The model holds for the only key.".into(),
                keys => format!("The model holds for each of the {keys} keys.").into(),
            };
        }
        _ => (),
    }
    let core = match &mut verdict {
        Verdict::Violated(core) => listed(about.subject(), core),
        _ => Vec::new(),
    };
    let seconds = started.elapsed().as_secs_f64();
    let order = matches!(verdict, Verdict::Holds(_)).then(|| merged(model, orders)).flatten();
    (ModelResult { model, verdict, core, seconds }, about, order)
}

/// One order of the calls of all keys. Only linearizability is local, so only its orders merge:
/// each call takes effect when it and all before it on its key are invoked.
fn merged(model: &'static str, mut orders: Vec<(&dyn Subject, Vec<usize>)>) -> Option<Order> {
    if orders.len() == 1 {
        let (subject, calls) = orders.pop().filter(|(_, order)| !order.is_empty())?;
        let lines = calls.iter().map(|call| subject.call(*call).line).collect();
        return Some(Order { model, calls, lines });
    }
    let (mut invocations, mut points) = (Vec::new(), Vec::new());
    for (subject, order) in orders {
        invocations.extend((0..subject.size()).map(|call| subject.span(call).invoked));
        let mut moment = 0;
        points.extend(order.iter().map(|call| subject.call(*call)).map(|call| {
            moment = moment.max(call.invoked);
            (moment, call.invoked, call.line)
        }));
    }
    if points.is_empty() || model != "linearizable" {
        return None;
    }
    points.sort_by_integer(|point| point.0);
    invocations.sort();
    let number = |invoked| invocations.partition_point(|other| *other < invoked);
    let (calls, lines) =
        points.into_iter().map(|(_, invoked, line)| (number(invoked), line)).unzip();
    Some(Order { model, calls, lines })
}

/// Judges the history of one key. It satisfies the model if it does so for some initial value.
fn judge_part<'a, 'b>(
    part: &'b Part<'a>,
    model: &Model,
    budget: u64,
    until: Option<Instant>,
) -> (Verdict, &'b Calls<'a>) {
    let mut found: Option<(Verdict, &Calls<'_>)> = None;
    for (number, calls) in (1..).zip(&part.calls) {
        let is_late = limit::is_over(until);
        // A violation is final only if no other initial value can explain the history.
        let is_final = number == part.calls.len()
            && found.as_ref().is_none_or(|(verdict, _)| matches!(verdict, Verdict::Violated(_)));
        let verdict = if is_late {
            Verdict::unknown(NO_TIME)
        } else if is_final {
            model.judge(calls, budget)
        } else {
            memory_limit::without_announcements(|| model.judge(calls, budget))
        };
        let decides = matches!(verdict, Verdict::Holds(_) | Verdict::NotApplicable(_));
        if decides || is_late {
            return (verdict, calls);
        }
        let undecided = matches!(verdict, Verdict::Unknown(_));
        if found.is_none() || undecided {
            found = Some((verdict, calls));
        }
    }
    let (mut verdict, calls) = found.expect("an object has an initial value");
    if let (Verdict::Violated(core), true) = (&mut verdict, part.calls.len() > 1) {
        let why = "Every initial value leads to a contradiction. The following one assumes an \
            initial value that no call observed.";
        core.explanation.insert(0, why.to_owned());
    }
    (verdict, calls)
}

/// Measures the staleness of a history's reads: the largest number of all keys.
pub(super) fn measured(
    parts: &[Part<'_>],
    measure: &Measure,
    budget: u64,
    until: Option<Instant>,
) -> MeasureResult {
    let started = Instant::now();
    memory_limit::begin_model(None);
    let mut total: Option<(Amount, Vec<CoreCall>)> = None;
    for part in parts {
        let is_late = limit::is_over(until);
        let amount = match &part.calls[..] {
            _ if is_late => out_of_time(measure),
            [calls] => measure.of(calls, budget),
            _ => {
                let why = "the history does not say what the object's initial value was";
                Amount::NotApplicable(why.to_owned())
            }
        };
        let listed = if can_list(amount.core().len()) { amount.core() } else { &[] };
        let core = shown(part.calls[0].subject(), listed, &[]);
        total = Some(match total {
            Some((before, core)) if before.covers(&amount) => (before.and(&amount), core),
            Some((before, _)) => (amount.and(&before), core),
            None => (amount, core),
        });
    }
    let (mut amount, core) = total.expect("a history has a part");
    if let (Amount::Exactly { .. }, Some(vacuous)) = (&amount, vacuity(parts, None)) {
        amount = Amount::NotApplicable(vacuous.to_string());
    }
    if let (Amount::Unknown { why, .. }, true) = (&mut amount, memory_limit::is_full()) {
        NO_MEMORY.clone_into(why);
    }
    let seconds = started.elapsed().as_secs_f64();
    MeasureResult { measure: measure.name, amount, core, seconds }
}

/// The bytes that a call of a core takes while it is written as JSON.
const BYTES_PER_LISTED_CALL: usize = 2_000;

fn can_list(calls: usize) -> bool {
    memory_limit::fits_into_report(calls * BYTES_PER_LISTED_CALL)
}

fn shown(subject: &dyn Subject, bound: &[usize], free: &[usize]) -> Vec<CoreCall> {
    let bound = bound.iter().map(|index| (*index, false));
    let mut calls: Vec<_> = bound.chain(free.iter().map(|index| (*index, true))).collect();
    // In the order in which they were invoked.
    calls.sort_unstable();
    let shown = calls.into_iter().map(|(index, free)| {
        let call = subject.shown(index);
        CoreCall {
            process: call.process,
            op: call.op,
            ret: call.ret.filter(|_| !free),
            line: call.line,
            return_line: call.return_line,
            free,
        }
    });
    shown.collect()
}
