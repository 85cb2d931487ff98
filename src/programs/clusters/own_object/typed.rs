//! Converts between the types of a test's own object and the JSON of a run.

use std::sync::Arc;

use seedbed_judge::history::{Call, History, Mark, SystemEvent};
use seedbed_judge::object::Object;
use seedbed_judge::{Assumptions, BUDGET, Calls, Model, Need, model_named};
use seedbed_support::sorting::CompactSort;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Choices, Erased, OwnObject};
use crate::clusters::run::{Event, Run};
use crate::harness::judges;
use crate::harness::verdict::{Outcome, Skip, Verdict};

struct Typed<O, G> {
    object: O,
    generate: G,
}

impl OwnObject {
    /// Erases the types of `object`, and of the function that draws its operations.
    pub fn new<O: Object>(
        object: O,
        generate: impl Fn(&mut Choices) -> O::Op + Send + Sync + 'static,
    ) -> OwnObject {
        OwnObject(Arc::new(Typed { object, generate }))
    }
}

/// The request of the operation with the JSON `op`. Its name begins with a capital letter, so that
/// no rule of a built-in operation applies to it.
fn request_of(op: Value) -> Value {
    let (variant, fields) = match &op {
        Value::String(variant) => (variant.as_str(), &Value::Null),
        Value::Object(map) if map.len() == 1 => {
            map.iter().map(|(key, fields)| (key.as_str(), fields)).next().expect("it has one")
        }
        other => ("", other),
    };
    let is_identifier = variant.starts_with(|it: char| it.is_ascii_alphabetic())
        && variant.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
    if !is_identifier {
        return json!({ "f": "Call", "value": op, "op": op });
    }
    let name = variant[..1].to_ascii_uppercase() + &variant[1..];
    json!({ "f": name, "value": fields, "op": op })
}

/// The verdict of `model` on `calls`, of which each is the one at `indices` in its run.
fn verdict_of(model: &Model, calls: &Calls<'_>, indices: &[usize]) -> Verdict {
    let verdict = match model.judge(calls, BUDGET) {
        seedbed_judge::Verdict::Holds(_) if let Some(why) = model.vacuity(calls) => why.verdict(),
        verdict => verdict,
    };
    judges::converted(model.name, &verdict, &|core| {
        let mut all = Vec::from_iter(core.calls.iter().chain(&core.free).map(|it| indices[*it]));
        all.sort_unstable();
        all
    })
}

impl<O: Object, G: Fn(&mut Choices) -> O::Op + Send + Sync> Erased for Typed<O, G> {
    fn request(&self, choices: &mut Choices) -> Value {
        let op = (self.generate)(choices);
        match serde_json::to_value(&op) {
            Ok(json) => request_of(json),
            Err(error) => panic!("JSON can't hold the operation {op:?}: {error}"),
        }
    }

    fn reads(&self, request: &Value) -> Option<bool> {
        Some(self.object.reads(&O::Op::deserialize(request.get("op")?).ok()?))
    }

    fn first_observable(
        &self,
        updates: &mut dyn Iterator<Item = Value>,
        reads: &[&Value],
        run: &Run,
    ) -> Option<Value> {
        let op_of = |request: &Value| O::Op::deserialize(&request["op"]).ok();
        let reads = Vec::from_iter(reads.iter().filter_map(|read| op_of(read)));
        let responses = |mut state: O::State| {
            Vec::from_iter(reads.iter().map(|read| self.object.apply(&mut state, read)))
        };
        let state = self.likely_state(run);
        let before = responses(state.clone());
        for update in updates {
            let mut next = state.clone();
            self.object.apply(&mut next, &op_of(&update)?);
            if responses(next) != before {
                return Some(update);
            }
        }
        None
    }

    fn verdict(&self, models: &[&str], run: &Run) -> Result<Verdict, String> {
        let mut verdicts = Vec::new();
        for name in models {
            let model = model_named(name).expect("the test has checked its models");
            verdicts.push(self.judge(model, run)?);
        }
        judges::worst(verdicts.into_iter())
    }
}

impl<O: Object, G> Typed<O, G> {
    /// The verdict of `model` on the history of `run`.
    fn judge(&self, model: &Model, run: &Run) -> Result<Verdict, String> {
        let unreadable = |error| format!("a call does not have the types of the object: {error}");
        let mut calls = Vec::new();
        let mut indices = Vec::new();
        for (index, call) in run.calls.iter().enumerate() {
            let op = O::Op::deserialize(&call.request["op"]).map_err(unreadable)?;
            // An update after the final reads would make those reads seem early.
            if call.is_final() && !self.object.reads(&op) && model.needs.contains(&Need::Quiescence)
            {
                break;
            }
            let process = call.process as u32;
            let invoked = call.invoked.position;
            calls.push(match &call.end {
                Some(end) if end.outcome == Outcome::Failed => continue,
                Some(end) if end.outcome == Outcome::Ok => {
                    let ret = O::Ret::deserialize(&end.response["value"]).map_err(unreadable)?;
                    Call::done(process, op, Some(ret), invoked, end.timestamp.position)
                }
                _ => Call::open(process, op, invoked),
            });
            indices.push(index);
        }
        if !self.object.could_be_wrong(&calls) {
            let reason = "no call has returned a result that could be wrong";
            return Ok(Verdict::vacuous(Skip::NotApplicable, reason));
        }
        let has_evidence = self.shows_an_update(&calls);
        let final_phase = run.events.iter().find(|timed| timed.event == Event::FinalPhase);
        let quiescence = final_phase.map(|timed| Mark {
            what: SystemEvent::Quiescence,
            node: None,
            time: timed.timestamp.position,
            line: None,
        });
        let history = History::of_recorded(calls)
            .with_failed_and_marks(Vec::new(), Vec::from_iter(quiescence));
        let calls = Calls::new(&self.object, &history, Assumptions::default());
        Ok(match verdict_of(model, &calls, &indices) {
            Verdict::Holds if !has_evidence => Verdict::vacuous(
                Skip::NotApplicable,
                "no response depends on an update: the object allows each in its initial state",
            ),
            verdict => verdict,
        })
    }

    /// A guess at the object's state after `run`: its successful calls take effect in the order in
    /// which they have returned, with their recorded responses. If a response does not fit, one of
    /// the last updates may have taken effect later, or without a response.
    fn likely_state(&self, run: &Run) -> O::State {
        const LATE_UPDATES_MAX: usize = 64;
        let mut calls = Vec::from_iter(run.calls.iter().filter(|call| call.has_succeeded()));
        calls.compact_sort_by(|one, other| one.last_time().cmp(&other.last_time()));
        let mut state = self.object.init();
        for call in calls {
            let Ok(op) = O::Op::deserialize(&call.request["op"]) else { continue };
            let ret = call.result().and_then(|result| O::Ret::deserialize(result).ok());
            let next = |state: &O::State| self.states_after(state, &op, ret.as_ref()?).pop();
            let after_late_update = || {
                let begun = run.calls.partition_point(|it| it.invoked.time <= call.last_time());
                let updates = run.calls[..begun].iter().rev().filter(|it| it.updates());
                updates.take(LATE_UPDATES_MAX).find_map(|update| {
                    let mut state = state.clone();
                    self.object.apply(&mut state, &O::Op::deserialize(&update.request["op"]).ok()?);
                    next(&state)
                })
            };
            match next(&state).or_else(after_late_update) {
                Some(next) => state = next,
                None => _ = self.object.apply(&mut state, &op),
            }
        }
        state
    }

    /// Whether some response shows that an update has taken effect. It does if the initial state
    /// does not allow it, or if the update before it has ruled out its own response, as a unique id
    /// does. Otherwise a service without any state would pass.
    fn shows_an_update(&self, calls: &[Call<O::Op, O::Ret>]) -> bool {
        let initial = self.object.init();
        let answered = calls.iter().filter_map(|call| Some((&call.op, call.ret.as_ref()?)));
        if answered.clone().any(|(op, ret)| self.states_after(&initial, op, ret).is_empty()) {
            return true;
        }
        let updates = Vec::from_iter(answered.filter(|(op, _)| !self.object.reads(op)));
        updates.array_windows().any(|[(first, ret), (second, _)]| {
            let rules_out = |state: &O::State| self.states_after(state, second, ret).is_empty();
            !rules_out(&initial) && self.states_after(&initial, first, ret).iter().any(rules_out)
        })
    }

    /// The states in which `op` may leave the object, if it gives the response `ret` in `state`.
    fn states_after(&self, state: &O::State, op: &O::Op, ret: &O::Ret) -> Vec<O::State> {
        if let Some(states) = self.object.next_states(state, op, Some(ret)) {
            return states;
        }
        let mut next = state.clone();
        if self.object.apply(&mut next, op) == *ret { vec![next] } else { Vec::new() }
    }
}
