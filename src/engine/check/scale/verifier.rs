//! Repeats the queries of a checkpoint in the running program, and compares the answers.
//!
//! A checkpoint holds no values of a protocol, only their digests. Each value of a query was part
//! of an earlier answer, so the verifier has it once it has repeated the queries in their order.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasherDefault;
use std::sync::Arc;

use crate::protocol::{Chooser, Circumstances, Retries};
use crate::world::panics::catch;
use crate::world::{Digest, Disk, Event, Model, Monitors, Numbered, Sort, digest_of};

use super::query::{
    Answered, Key, Keys, PANICKED, Query, SavedCaller, StepArguments, Values, answer,
    attempt_answer, call_answer, fault_timer_answer, final_call_answer, flag_answer, lane_answer,
    layered_answer, reset_answer, step_answer, watch_answer,
};
use super::recorder::{Digests, Recorder};

pub(super) struct Verifier {
    recorder: Arc<Recorder>,
    /// The number of each value that an answer had.
    numbers: HashMap<(Sort, Key), u32, BuildHasherDefault<Digest>>,
    /// Whether two values in `numbers` have one digest. Then a query may mean either of them.
    is_ambiguous: bool,
    /// The digests of the entries that were verified. Several processes record the same ones.
    verified: HashSet<u64, BuildHasherDefault<Digest>>,
}

impl Verifier {
    pub fn new(recorder: Arc<Recorder>) -> Self {
        let mut verifier = Verifier {
            recorder,
            numbers: HashMap::default(),
            is_ambiguous: false,
            verified: HashSet::default(),
        };
        verifier.key(Disk::EMPTY);
        verifier.key(Monitors::FRESH);
        verifier
    }

    /// Verifies the entries of a log.
    ///
    /// # Errors
    /// Which answer differs, or why that can't be known.
    pub fn verify(&mut self, mut log: &[u8]) -> Result<(), String> {
        while !log.is_empty() {
            let (entry, rest) = postcard::take_from_bytes::<Answered>(log)
                .map_err(|_| "its steps can't be decoded".to_owned())?;
            log = rest;
            let digest = digest_of(&entry);
            if !self.verified.insert(digest) {
                continue;
            }
            if catch(|| self.ask(&entry)).unwrap_or(Some(PANICKED)) != Some(entry.answer) {
                return Err(difference(&entry.query));
            }
            if self.is_ambiguous {
                return Err("two different values have the same `Hash`, so its steps can't be \
                            verified"
                    .to_owned());
            }
            self.recorder.note_saved(digest);
        }
        Ok(())
    }

    /// The answer of the running program; `None` if it does not have a value of the query.
    fn ask(&mut self, entry: &Answered) -> Option<Key> {
        let model = match entry.retries {
            Retries::Exact => Arc::clone(&self.recorder.inner),
            retries => self.recorder.inner.with_retries(retries)?,
        };
        Some(match &entry.query {
            Query::Step(step) => {
                let StepArguments { state, input, mut context } = step.restore(self)?;
                let next = model.handle(step.node, state, input, &mut context, None);
                step_answer(self, next, &context.effects, &context.chooser.choices)
            }
            &Query::LayeredStep { ref step, lost_power, incarnation, ref injected } => {
                let StepArguments { state, input, mut context } = step.restore(self)?;
                let injected = injected.clone();
                let mut around =
                    Circumstances { lost_power, incarnation, injected, ..Default::default() };
                let next = model.handle(step.node, state, input, &mut context, Some(&mut around));
                let of_step = step_answer(self, next, &context.effects, &context.chooser.choices);
                layered_answer(of_step, &around.points)
            }
            Query::FaultTimer { timer } => {
                let timer = model.fault_timer(self.value(*timer)?);
                fault_timer_answer(self, timer)
            }
            Query::Lane { msg } => lane_answer(model.lane(self.value(*msg)?)),
            Query::Reset { msg } => {
                let reset = model.refusal(self.value(*msg)?);
                reset_answer(self, reset)
            }
            Query::NextCall(caller) => self.ask_workload(&*model, caller, &[])?,
            Query::ChosenCall { caller, choices } => self.ask_workload(&*model, caller, choices)?,
            Query::FinalCall { index } => {
                final_call_answer(self, model.final_call(*index), model.final_calls())
            }
            Query::Watch { monitors, events, node } => {
                let events = events.iter().map(|event| event.restore(self));
                let events: Vec<Event> = events.collect::<Option<_>>()?;
                let node = match node {
                    Some(node) => Some(node.restore(self)?),
                    None => None,
                };
                let watched = model.watch(self.value(*monitors)?, &events, node);
                watch_answer(self, &watched)
            }
            Query::Attempt { msg, ends } => {
                let ends = ends.map(|end| end.and_then(|key| self.value(key)));
                attempt_answer(self, model.attempt(self.value(*msg)?, ends))
            }
            Query::MeansUnknown { op, ret } => {
                flag_answer(model.means_unknown(self.value(*op)?, self.value(*ret)?))
            }
            Query::IsFair(input) => flag_answer(model.is_fair(input.restore(self)?)),
            Query::IsRare { timer } => flag_answer(model.is_rare(self.value(*timer)?)),
            Query::Linearizations { property, history } => {
                answer(model.linearizations(*property, &history.restore(self)?))
            }
        })
    }

    fn ask_workload(
        &mut self,
        model: &dyn Model,
        caller: &SavedCaller,
        choices: &[u32],
    ) -> Option<Key> {
        let mut chooser = Chooser::listed(choices.to_vec());
        let call = model.choose_call(&caller.restore(self)?, &mut chooser);
        Some(call_answer(self, call, &chooser.choices))
    }
}

impl Keys for Verifier {
    fn key<V: Numbered>(&mut self, value: V) -> Key {
        let key = Digests(&*self.recorder.inner).key(value);
        let known = self.numbers.entry((V::SORT, key)).or_insert(value.number());
        self.is_ambiguous |= *known != value.number();
        key
    }
}

impl Values for Verifier {
    fn value<V: Numbered>(&self, key: Key) -> Option<V> {
        self.numbers.get(&(V::SORT, key)).copied().map(V::new)
    }
}

/// Says whose answer to a query has changed.
fn difference(query: &Query) -> String {
    match query {
        Query::Step(step) | Query::LayeredStep { step, .. } => {
            format!("the outcome of a step of {} has changed", step.node)
        }
        Query::NextCall(caller) | Query::ChosenCall { caller, .. } => {
            format!("a call of client {} has changed", caller.client)
        }
        Query::FinalCall { .. } => "a call of the final phase has changed".to_owned(),
        Query::Watch { .. } => "the outcome of a monitor has changed".to_owned(),
        Query::Attempt { .. } => "a client now waits for a different request".to_owned(),
        Query::FaultTimer { .. } => "the set of fault timers has changed".to_owned(),
        Query::Lane { .. } | Query::Reset { .. } => "the lane of a message has changed".to_owned(),
        Query::MeansUnknown { .. } => "other replies now mean an unknown outcome".to_owned(),
        Query::IsFair(_) => "the set of fair choices has changed".to_owned(),
        Query::IsRare { .. } => "the set of rare timers has changed".to_owned(),
        Query::Linearizations { .. } => "the sequential object has changed".to_owned(),
    }
}
