//! Records each distinct query of a search to its protocol, with the answer.
//!
//! The states and transitions of a search follow from these answers and from the scenario's
//! settings. So a program that gives the same answers has the same levels (`verifier`). Properties
//! are not recorded: there are too many evaluations, and `properties` repeats them instead. The
//! exception is the monitor of linearizability, which decides which histories are merged.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::HashSet;
use std::hash::BuildHasherDefault;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Mutex, MutexGuard};

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::Notice;
use crate::protocol::{Attempt, Chooser, Circumstances, Layers, NodeId, Retries};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, ClockUse, Digest, Disk, Event, FaultTimer, FinalCall, Input, Judged, Lane,
    Linearizations, Machine, Model, Monitors, Msg, Numbered, Op, Record, Renaming, Ret, Running,
    Sort, State, StepContext, System, Timer, Words, digest_of,
};
use crate::{delegate, forward_settings, released_steps};

use super::query::{
    Answered, Key, Keys, PANICKED, Query, SavedCaller, SavedEvent, SavedHistory, SavedInput,
    SavedNode, SavedStep, answer, attempt_answer, call_answer, fault_timer_answer,
    final_call_answer, flag_answer, lane_answer, layered_answer, reset_answer, step_answer,
    watch_answer,
};

/// A model that behaves like another one, and keeps a log.
pub(super) struct Recorder {
    pub inner: Arc<dyn Model>,
    /// The recorders of one check share it.
    log: Arc<Mutex<Log>>,
}

#[derive(Default)]
struct Log {
    /// The digests of the entries that the checkpoint has, or that are in `unsaved`.
    known: HashSet<u64, BuildHasherDefault<Digest>>,
    /// Encoded entries, in order. A value is part of an answer before it is part of a query.
    unsaved: Vec<u8>,
}

impl Recorder {
    pub fn new(inner: Arc<dyn Model>) -> Recorder {
        Recorder { inner, log: Arc::default() }
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.log.lock().expect("no thread panics with the log")
    }

    /// Begins a new log.
    pub fn clear(&self) {
        *self.log() = Log::default();
    }

    /// The entries that are new since the last call.
    pub fn take_unsaved(&self) -> Vec<u8> {
        std::mem::take(&mut self.log().unsaved)
    }

    /// Notes that the checkpoint has the entry with this digest.
    pub fn note_saved(&self, entry: u64) {
        self.log().known.insert(entry);
    }

    /// Logs a query with its result, and returns the result. A panic is logged, and then goes on.
    fn record<T>(
        &self,
        query: Query,
        result: std::thread::Result<T>,
        answer: impl FnOnce(&T) -> Key,
    ) -> T {
        let answer = result.as_ref().map_or(PANICKED, answer);
        let entry = Answered { retries: self.inner.retries(), query, answer };
        let digest = digest_of(&entry);
        let mut log = self.log();
        if log.known.insert(digest) {
            postcard::to_extend(&entry, &mut log.unsaved).expect("it is plain data");
        }
        drop(log);
        result.unwrap_or_else(|payload| panic::resume_unwind(payload))
    }

    fn keys(&self) -> Digests<'_> {
        Digests(&*self.inner)
    }
}

/// The keys of a model's values.
pub(super) struct Digests<'a>(pub &'a dyn Model);

impl Keys for Digests<'_> {
    fn key<V: Numbered>(&mut self, value: V) -> Key {
        self.0.digest_of(value).to_le_bytes()
    }
}

fn attempt<T>(run: impl FnOnce() -> T) -> std::thread::Result<T> {
    panic::catch_unwind(AssertUnwindSafe(run))
}

// The default of a provided method would hide the answer of the inner model.
#[deny(clippy::missing_trait_methods)]
impl Machine for Recorder {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        mut circumstances: Option<&mut Circumstances>,
    ) -> State {
        let mut step = SavedStep::new(&mut self.keys(), me, state, input, ctx);
        let (earlier_effects, earlier_choices) = (ctx.effects.len(), ctx.chooser.choices.len());
        let result =
            attempt(|| self.inner.handle(me, state, input, ctx, circumstances.as_deref_mut()));
        let effects = &ctx.effects[earlier_effects..];
        let choices = &ctx.chooser.choices[earlier_choices..];
        step.choices = choices.iter().map(|choice| choice.taken).collect();
        let answer = |next: &State| step_answer(&mut self.keys(), *next, effects, choices);
        let Some(circumstances) = circumstances else {
            return self.record(Query::Step(step), result, answer);
        };
        let Circumstances { lost_power, incarnation, ref injected, ref points, .. } =
            *circumstances;
        let query =
            Query::LayeredStep { step, lost_power, incarnation, injected: injected.clone() };
        self.record(query, result, |next| layered_answer(answer(next), points))
    }

    fn fault_timer(&self, timer: Timer) -> Option<FaultTimer> {
        if !self.layers().affect_steps() {
            return None;
        }
        let query = Query::FaultTimer { timer: self.keys().key(timer) };
        let result = attempt(|| self.inner.fault_timer(timer));
        self.record(query, result, |timer| fault_timer_answer(&mut self.keys(), *timer))
    }

    fn lane(&self, msg: Msg) -> Lane {
        // The lanes of connections follow from their packets.
        if !self.layers().has_lanes || self.layers().connections.is_some() {
            return self.inner.lane(msg);
        }
        let query = Query::Lane { msg: self.keys().key(msg) };
        self.record(query, attempt(|| self.inner.lane(msg)), |lane| lane_answer(*lane))
    }

    fn refusal(&self, msg: Msg) -> Option<Msg> {
        let query = Query::Reset { msg: self.keys().key(msg) };
        let result = Ok(self.inner.refusal(msg));
        self.record(query, result, |reset| reset_answer(&mut self.keys(), *reset))
    }

    fn next_call(&self, caller: &Caller) -> Option<(NodeId, Op)> {
        self.choose_call(caller, &mut Chooser::default())
    }

    fn choose_call(&self, caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)> {
        let result = attempt(|| self.inner.choose_call(caller, chooser));
        let caller = SavedCaller::new(&mut self.keys(), caller);
        // The workload's choices are the first ones of their action.
        let choices = Vec::from_iter(chooser.choices.iter().map(|choice| choice.taken));
        let query = match choices[..] {
            [] => Query::NextCall(caller),
            _ => Query::ChosenCall { caller, choices },
        };
        self.record(query, result, |call| call_answer(&mut self.keys(), *call, &chooser.choices))
    }

    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>) {
        let keys = &mut self.keys();
        let query = Query::Watch {
            monitors: keys.key(monitors),
            events: events.iter().map(|event| SavedEvent::new(keys, *event)).collect(),
            node: node.map(|node| SavedNode::new(keys, node)),
        };
        let result = attempt(|| self.inner.watch(monitors, events, node));
        self.record(query, result, |watched| watch_answer(keys, watched))
    }

    fn is_rare(&self, timer: Timer) -> bool {
        let query = Query::IsRare { timer: self.keys().key(timer) };
        let result = attempt(|| self.inner.is_rare(timer));
        self.record(query, result, |is_rare| flag_answer(*is_rare))
    }

    fn means_unknown(&self, op: Op, ret: Ret) -> bool {
        let keys = &mut self.keys();
        let query = Query::MeansUnknown { op: keys.key(op), ret: keys.key(ret) };
        let result = attempt(|| self.inner.means_unknown(op, ret));
        self.record(query, result, |is_unknown| flag_answer(*is_unknown))
    }

    fn linearizations(&self, property: usize, history: &Record) -> Option<Linearizations> {
        let saved = SavedHistory::new(&mut self.keys(), history);
        let query = Query::Linearizations { property, history: saved };
        let result = attempt(|| self.inner.linearizations(property, history));
        self.record(query, result, |monitor| answer(monitor))
    }

    delegate! {
        fn layers() -> &Layers;
        fn has_unsynced_files(disk: Disk) -> bool;
        fn has_socket(state: Option<State>, msg: Msg) -> bool;
        fn closed_ends(me: NodeId, state: State) -> Vec<(NodeId, Msg)>;
        fn socket_event(notice: Notice) -> Option<Msg>;
        fn protocol_state(state: State) -> State;
        fn move_nodes(state: State, to: &dyn Model) -> Option<(Box<dyn Machine>, State)>;
        fn has_read_clock() -> bool;
        fn judges_by_clock() -> bool;
        fn breaks_alone(node: Running) -> Option<usize>;
        fn breaks_together(one: Running, other: Running) -> Option<usize>;
        fn breaks(me: Running, system: &System) -> Option<(usize, Option<NodeId>)>;
        fn holds(property: usize, system: &System) -> bool;
        fn is_owed(property: usize, system: &System) -> bool;
        fn goal_reads_clock(property: usize, system: &System) -> bool;
        fn judge(property: usize, history: &Record) -> HistoryVerdict;
        fn judge_twice(property: usize, history: &Record, second: &SecondJudge) -> HistoryVerdict;
        fn judged(property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged;
        fn show(sort: Sort, number: u32) -> String;
        fn digest(sort: Sort, number: u32) -> u64;
        fn moved(sort: Sort, number: u32, to: &dyn Model) -> u32;
    }
}

#[deny(clippy::missing_trait_methods)]
impl Model for Recorder {
    fn shown(&self, sort: Sort, number: u32) -> String {
        self.inner.shown(sort, number)
    }

    fn properties_set_aside(&self) -> Vec<&'static str> {
        self.inner.properties_set_aside()
    }

    fn annotations(&self) -> &crate::world::Annotations {
        self.inner.annotations()
    }

    fn may_have_read_budgets(&self) -> bool {
        self.inner.may_have_read_budgets()
    }

    fn node_roles(&self) -> Vec<Option<String>> {
        self.inner.node_roles()
    }

    forward_settings!();

    fn final_call(&self, index: usize) -> Option<FinalCall> {
        let result = Ok(self.inner.final_call(index));
        let answer = |call: &_| final_call_answer(&mut self.keys(), *call, self.final_calls());
        self.record(Query::FinalCall { index }, result, answer)
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        let inner = self.inner.with_retries(retries)?;
        Some(Arc::new(Recorder { inner, log: Arc::clone(&self.log) }))
    }

    fn attempt(&self, msg: Msg, ends: [Option<State>; 2]) -> Option<Attempt<Msg>> {
        let keys = &mut self.keys();
        let query = Query::Attempt {
            msg: keys.key(msg),
            ends: ends.map(|end| end.map(|state| keys.key(state))),
        };
        let result = Ok(self.inner.attempt(msg, ends));
        self.record(query, result, |attempt| attempt_answer(keys, *attempt))
    }

    fn is_fair(&self, input: Input) -> bool {
        let query = Query::IsFair(SavedInput::new(&mut self.keys(), input));
        self.record(query, attempt(|| self.inner.is_fair(input)), |is_fair| flag_answer(*is_fair))
    }

    delegate! {
        fn is_random(input: Input) -> bool;
        fn compare(sort: Sort, one: u32, other: u32) -> Ordering;
        fn same_kind(sort: Sort, one: u32, other: u32) -> bool;
        fn renamed(sort: Sort, number: u32, by: &Renaming) -> u32;
        fn live(nodes: u8, finds_equals: bool) -> Box<dyn Machine>;
        fn without_values() -> Arc<dyn Model>;
        fn without_audit() -> Arc<dyn Model>;
        fn final_calls() -> usize;
        fn failure_at_end(property: usize, system: &System) -> Option<String>;
        fn sharing(other: &dyn Model) -> Arc<dyn Model>;
        fn retries() -> Retries;
        fn lacks() -> Option<&'static str>;
        fn keeps_states() -> bool;
        fn disagreement() -> Option<String>;
        fn clock_use() -> ClockUse;
        fn depends_on_horizon() -> bool;
        fn is_deployable() -> bool;
        fn write(sort: Sort, number: u32) -> Vec<u8>;
        fn read(sort: Sort, bytes: &[u8]) -> Option<u32>;
        fn msg_types(msg: Msg) -> u64;
        fn disk_types(disk: Disk) -> String;
        fn as_any() -> &dyn Any;
        fn connection_values() -> Option<&dyn Any>;
    }
}
