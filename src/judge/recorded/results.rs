//! The result of one model or measure for a whole history.
//!
//! Each key is first checked by itself, which finds most violations quickly. For a model that is
//! not local, the groups of keys follow. The worst verdict is the verdict of the history.

use std::ptr;
use std::time::Instant;

use seedbed_checkers::invariant::definition::{Check, Checked};
use seedbed_support::limit;
use seedbed_support::memory_limit::{self, NO_MEMORY};
use seedbed_support::sorting::SortByInteger;

use super::groups::{Groups, LEFT_OUT};
use super::part::Part;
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

pub(super) fn profile(judgement: &Judgement) -> Profile {
    let Judgement { models, numbers, .. } = judgement;
    let found = models.iter().map(|result| (result.model, &result.verdict));
    let applies = |result: &&MeasureResult| !matches!(result.amount, Amount::NotApplicable(_));
    let numbers = numbers.iter().filter(applies);
    let numbers = numbers.map(|result| format!("{}: {}", result.measure, result.amount));
    let implies = |model: &str, weaker: &str| judgement.implies(model, weaker);
    Profile::with_implications(&found.collect::<Vec<_>>(), &implies, numbers.collect())
}

/// Makes each verdict *holds* unknown, and each staleness only a lower bound, because the history
/// may lack results for a `reason`. Violations stay, since more results can't undo them.
pub(super) fn withhold_passes(judgement: &mut Judgement, reason: &str) {
    for result in &mut judgement.models {
        if matches!(result.verdict, Verdict::Holds(_)) {
            result.verdict = Verdict::unknown(reason);
        }
    }
    for result in &mut judgement.numbers {
        if let Amount::Exactly { number: at_least, .. } | Amount::Unknown { at_least, .. } =
            result.amount
        {
            result.amount = Amount::Unknown { at_least, at_most: None, why: reason.to_owned() };
        }
    }
    judgement.order = None;
    if judgement.profile.is_some() {
        judgement.profile = Some(profile(judgement));
    }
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

/// What the keys and groups so far have shown.
#[derive(Default)]
struct Tally<'a> {
    /// The first result with the highest rank, and the calls that it is about.
    worst: Option<(Checked, &'a Calls<'a>)>,
    /// The number of results that hold, and not only vacuously.
    holding: usize,
    orders: Vec<(&'a dyn Subject, Vec<usize>)>,
}

impl<'a> Tally<'a> {
    fn add(&mut self, checked: Checked, calls: &'a Calls<'a>) {
        self.holding += usize::from(matches!(checked, Ok(Verdict::Holds(_))));
        if self.worst.as_ref().is_none_or(|(worst, _)| rank(worst) < rank(&checked)) {
            self.worst = Some((checked, calls));
        }
    }

    /// Adds the verdict of a general model. `vacuity` says why *holds* would mean nothing.
    fn add_general(
        &mut self,
        verdict: Verdict,
        calls: &'a Calls<'a>,
        vacuity: &dyn Fn() -> Option<Vacuous>,
    ) {
        let mut vacuous = None;
        if let Verdict::Holds(witness) = &verdict {
            self.orders.push((calls.subject(), witness.order.clone()));
            vacuous = vacuity();
        }
        self.add(vacuous.map_or(Ok(verdict), Err), calls);
    }

    fn is_violated(&self) -> bool {
        matches!(self.worst, Some((Ok(Verdict::Violated(_)), _)))
    }
}

/// Judges each key and then each group against a general model, up to the first violation.
fn by_general_model<'a>(
    parts: &'a [Part<'a>],
    groups: &'a Groups<'a>,
    model: &Model,
    budget: u64,
    until: Option<Instant>,
) -> Tally<'a> {
    let mut tally = Tally::default();
    let mut initial_values = Vec::new();
    for (index, part) in parts.iter().enumerate() {
        let (verdict, initial) = part.judge(model, budget, until);
        initial_values.push(initial);
        // A key of a group can refute the model, but only the group can satisfy it.
        if groups.with_part(model, index).is_none() || matches!(verdict, Verdict::Violated(_)) {
            tally.add_general(verdict, &part.calls[initial], &|| part.vacuity(Some(model)));
        }
        if tally.is_violated() {
            return tally;
        }
    }
    for group in groups.for_model(model) {
        let verdict = group.judge(model, &initial_values, budget, until);
        tally.add_general(verdict, &group.calls, &|| group.vacuity(model));
        if tally.is_violated() {
            break;
        }
    }
    tally
}

/// Runs one of the object's own checks on each key, up to the first violation.
fn by_own_check<'a>(parts: &'a [Part<'a>], check: Check, coverage: &mut Coverage) -> Tally<'a> {
    let mut tally = Tally::default();
    for part in parts {
        let checked = part.own.as_ref().expect("the object has checks")(check, coverage);
        if part.key.is_some() {
            coverage.add_each(Skip::UnreadKey, &[checked.is_ok()]);
        }
        tally.add(checked, &part.calls[0]);
        if tally.is_violated() {
            break;
        }
    }
    tally
}

/// Why a model holds for a history with a number of `keys`, of which some are `holding`.
fn on_keys(method: &Method, groups: &Groups<'_>, keys: usize, holding: usize) -> String {
    match method {
        _ if keys == 1 => "The model holds for the only key.".to_owned(),
        Method::General(model) if groups.weaken(model) => format!(
            "The model holds for each of the {keys} keys by itself, which leaves out {LEFT_OUT}."
        ),
        Method::General(model) if !model.is_local() => {
            format!("The model holds for the {keys} keys together.")
        }
        _ if holding < keys => {
            format!("The model holds for {holding} of the {keys} keys, and vacuously for the rest.")
        }
        _ => format!("The model holds for each of the {keys} keys."),
    }
}

/// Judges a history against a model. Also returns the calls that the verdict is about, and the
/// order of all calls if there is one.
pub(super) fn result<'a>(
    parts: &'a [Part<'a>],
    groups: &'a Groups<'a>,
    selected: &Selected,
    budget: u64,
    until: Option<Instant>,
    coverage: &mut Coverage,
) -> (ModelResult, &'a Calls<'a>, Option<Order>) {
    let started = Instant::now();
    let model = selected.meaning.model;
    memory_limit::begin_model(Some(model));
    let Tally { worst, holding, orders } = match &selected.method {
        Method::General(model) => by_general_model(parts, groups, model, budget, until),
        Method::Own(check) => by_own_check(parts, *check, coverage),
        Method::Inapplicable(why) => {
            let worst = Some((Ok(Verdict::NotApplicable(why.clone())), &parts[0].calls[0]));
            Tally { worst, ..Tally::default() }
        }
    };
    let (checked, about) = worst.expect("a history has a part");
    let mut verdict = checked.unwrap_or_else(Vacuous::verdict);
    let part = parts.iter().find(|part| part.calls.iter().any(|calls| ptr::eq(calls, about)));
    if let Some(key) = part.and_then(|part| part.key.as_ref()) {
        verdict.concerns(key);
    }
    match &mut verdict {
        Verdict::Unknown(_) if memory_limit::is_full() => verdict = Verdict::unknown(NO_MEMORY),
        Verdict::Holds(witness) if parts[0].key.is_some() => {
            witness.explanation = on_keys(&selected.method, groups, parts.len(), holding).into();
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
