//! A query to a protocol, as a checkpoint stores it: a step of a handler, of the monitors or of the
//! workload, whether a timer is rare, whether a client awaits a message, or how a history can be
//! linearized.
//!
//! The numbers of values differ between processes, so a query names each value by its digest. The
//! answer is stored as one digest.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{
    Attempt, CallId, Choice, Chooser, Name, NodeId, Outcome, ProcessId, Reading, Retries,
};
use crate::world::{
    Caller, Digest, Entry, Event, FaultTimer, FinalCall, HistoryForm, Input, Lane, Monitors, Msg,
    Numbered, Op, Record, Running, State, StepContext, StepEffect, Timer,
};

/// The digest of a value. As bytes it is shorter than as a number of variable length.
pub(super) type Key = [u8; 8];

/// Gives values their keys.
pub(super) trait Keys {
    fn key<V: Numbered>(&mut self, value: V) -> Key;
}

/// Finds the values of keys.
pub(super) trait Values {
    fn value<V: Numbered>(&self, key: Key) -> Option<V>;
}

/// A query with its answer.
#[derive(Hash, Serialize, Deserialize)]
pub(super) struct Answered {
    pub retries: Retries,
    pub query: Query,
    pub answer: Key,
}

#[derive(Hash, Serialize, Deserialize)]
pub(super) enum Query {
    Step(SavedStep),
    NextCall(SavedCaller),
    Watch { monitors: Key, events: Vec<SavedEvent>, node: Option<SavedNode> },
    IsRare { timer: Key },
    Attempt { msg: Key, ends: [Option<Key>; 2] },
    ChosenCall { caller: SavedCaller, choices: Vec<u32> },
    FinalCall { index: usize },
    LayeredStep { step: SavedStep, lost_power: bool, incarnation: u16, injected: Vec<FaultPoint> },
    FaultTimer { timer: Key },
    Lane { msg: Key },
    Reset { msg: Key },
    MeansUnknown { op: Key, ret: Key },
    IsFair(SavedInput),
    Linearizations { property: usize, history: SavedHistory },
}

/// All that a step of a handler can read.
#[derive(Hash, Serialize, Deserialize)]
pub(super) struct SavedStep {
    pub node: NodeId,
    /// A node that boots has no state.
    state: Option<Key>,
    input: SavedInput,
    disk: Key,
    timers: Vec<SavedTimer>,
    clock: u32,
    /// The values that `choose` returned.
    pub choices: Vec<u32>,
}

/// The arguments of [`Machine::handle`](crate::world::Machine::handle).
pub(super) struct StepArguments {
    pub state: State,
    pub input: Input,
    pub context: StepContext,
}

impl SavedStep {
    /// A step that is about to be taken. Its choices are not known yet.
    pub fn new(
        keys: &mut impl Keys,
        node: NodeId,
        state: State,
        input: Input,
        context: &StepContext,
    ) -> SavedStep {
        let StepContext { disk, timers, clock, .. } = context;
        SavedStep {
            node,
            state: (input != Input::Boot).then(|| keys.key(state)),
            input: SavedInput::new(keys, input),
            disk: keys.key(*disk),
            timers: timers.iter().map(|timer| SavedTimer::new(keys, *timer)).collect(),
            clock: *clock,
            choices: Vec::new(),
        }
    }

    pub fn restore(&self, values: &impl Values) -> Option<StepArguments> {
        let state = match self.state {
            Some(key) => values.value(key)?,
            None => State(self.node.0.into()),
        };
        let context = StepContext {
            disk: values.value(self.disk)?,

            timers: self.timers.iter().map(|timer| timer.restore(values)).collect::<Option<_>>()?,
            clock: self.clock,
            ..StepContext::new(Chooser::listed(self.choices.clone()))
        };
        Some(StepArguments { state, input: self.input.restore(values)?, context })
    }
}

#[derive(Hash, Serialize, Deserialize)]
pub(super) enum SavedInput {
    Boot,
    Recv { from: NodeId, msg: Key },
    Fired { timer: Key },
    Call { call: CallId, op: Key },
    Cancel { call: CallId },
}

impl SavedInput {
    pub fn new(keys: &mut impl Keys, input: Input) -> SavedInput {
        match input {
            Input::Boot => SavedInput::Boot,
            Input::Recv(from, msg) => SavedInput::Recv { from, msg: keys.key(msg) },
            Input::Fired(timer) => SavedInput::Fired { timer: keys.key(timer) },
            Input::Call(call, op) => SavedInput::Call { call, op: keys.key(op) },
            Input::Cancel(call) => SavedInput::Cancel { call },
        }
    }

    pub fn restore(&self, values: &impl Values) -> Option<Input> {
        Some(match *self {
            SavedInput::Boot => Input::Boot,
            SavedInput::Recv { from, msg } => Input::Recv(from, values.value(msg)?),
            SavedInput::Fired { timer } => Input::Fired(values.value(timer)?),
            SavedInput::Call { call, op } => Input::Call(call, values.value(op)?),
            SavedInput::Cancel { call } => Input::Cancel(call),
        })
    }
}

/// An armed timer with the reading of its stopwatch.
#[derive(Hash, Serialize, Deserialize)]
struct SavedTimer {
    timer: Key,
    lo: u32,
    hi: u32,
    shown: Option<u32>,
}

impl SavedTimer {
    fn new(keys: &mut impl Keys, (timer, reading): (Timer, Reading)) -> SavedTimer {
        let Reading { lo, hi, shown } = reading;
        SavedTimer { timer: keys.key(timer), lo, hi, shown }
    }

    fn restore(&self, values: &impl Values) -> Option<(Timer, Reading)> {
        let SavedTimer { timer, lo, hi, shown } = *self;
        Some((values.value(timer)?, Reading { lo, hi, shown }))
    }
}

#[derive(Hash, Serialize, Deserialize)]
pub(super) struct SavedCaller {
    pub client: u16,
    process: ProcessId,
    number: u16,
    last: Option<(Key, Outcome<Key>)>,
}

impl SavedCaller {
    pub fn new(keys: &mut impl Keys, caller: &Caller) -> SavedCaller {
        let Caller { client, process, number, last } = *caller;
        let last = last.map(|(op, outcome)| (keys.key(op), outcome.map(|ret| keys.key(ret))));
        SavedCaller { client, process, number, last }
    }

    pub fn restore(&self, values: &impl Values) -> Option<Caller> {
        let SavedCaller { client, process, number, last } = *self;
        let last = match last {
            Some((op, outcome)) => Some((values.value(op)?, restore_outcome(values, outcome)?)),
            None => None,
        };
        Some(Caller { client, process, number, last })
    }
}

fn restore_outcome<V: Numbered>(values: &impl Values, saved: Outcome<Key>) -> Option<Outcome<V>> {
    Some(match saved {
        Outcome::Ok(ret) => Outcome::Ok(values.value(ret)?),
        Outcome::Failed => Outcome::Failed,
        Outcome::Unknown => Outcome::Unknown,
    })
}

#[derive(Hash, Serialize, Deserialize)]
pub(super) struct SavedNode {
    id: NodeId,
    state: Key,
    disk: Key,
}

impl SavedNode {
    pub fn new(keys: &mut impl Keys, Running { id, state, disk }: Running) -> SavedNode {
        SavedNode { id, state: keys.key(state), disk: keys.key(disk) }
    }

    pub fn restore(&self, values: &impl Values) -> Option<Running> {
        let (state, disk) = (values.value(self.state)?, values.value(self.disk)?);
        Some(Running { id: self.id, state, disk })
    }
}

#[derive(Hash, Serialize, Deserialize)]
pub(super) enum SavedEvent {
    Called { call: CallId, node: NodeId, op: Key },
    Item { call: CallId, ret: Key },
    Ended { call: CallId, outcome: Outcome<Key> },
    Marked { node: NodeId, name: String, value: u64 },
    Sent { from: NodeId, to: NodeId, msg: Key },
    Booted { node: NodeId },
    Crashed { node: NodeId },
}

impl SavedEvent {
    pub fn new(keys: &mut impl Keys, event: Event) -> SavedEvent {
        match event {
            Event::Called(call, node, op) => SavedEvent::Called { call, node, op: keys.key(op) },
            Event::Item(call, ret) => SavedEvent::Item { call, ret: keys.key(ret) },
            Event::Ended(call, outcome) => {
                SavedEvent::Ended { call, outcome: outcome.map(|ret| keys.key(ret)) }
            }
            Event::Marked(node, mark) => {
                SavedEvent::Marked { node, name: mark.name.to_owned(), value: mark.value }
            }
            Event::Sent(from, to, msg) => SavedEvent::Sent { from, to, msg: keys.key(msg) },
            Event::Booted(node) => SavedEvent::Booted { node },
            Event::Crashed(node) => SavedEvent::Crashed { node },
        }
    }

    pub fn restore(&self, values: &impl Values) -> Option<Event> {
        Some(match *self {
            SavedEvent::Called { call, node, op } => Event::Called(call, node, values.value(op)?),
            SavedEvent::Item { call, ret } => Event::Item(call, values.value(ret)?),
            SavedEvent::Ended { call, outcome } => {
                Event::Ended(call, restore_outcome(values, outcome)?)
            }
            SavedEvent::Marked { node, ref name, value } => Event::Marked(node, name.mark(value)),
            SavedEvent::Sent { from, to, msg } => Event::Sent(from, to, values.value(msg)?),
            SavedEvent::Booted { node } => Event::Booted(node),
            SavedEvent::Crashed { node } => Event::Crashed(node),
        })
    }
}

/// A history in real-time order whose responses have no items. A search merges only those.
#[derive(Hash, Serialize, Deserialize)]
pub(super) struct SavedHistory(Vec<SavedEntry>);

#[derive(Hash, Serialize, Deserialize)]
struct SavedEntry {
    call: CallId,
    node: NodeId,
    op: Key,
    ret: Option<Key>,
    invoked: u32,
    returned: Option<u32>,
}

impl SavedHistory {
    pub fn new(keys: &mut impl Keys, history: &Record) -> SavedHistory {
        let mut saved = Vec::new();
        for &Entry { call, node, op, ret, invoked, returned, .. } in history.unwatched_entries() {
            let op = keys.key(op);
            let ret = ret.map(|ret| keys.key(ret));
            saved.push(SavedEntry { call, node, op, ret, invoked, returned });
        }
        SavedHistory(saved)
    }

    /// The history with these entries. It can be judged, but not continued.
    pub fn restore(&self, values: &impl Values) -> Option<Record> {
        let mut history = Record::new(HistoryForm::RealTime);
        for &SavedEntry { call, node, op, ret, invoked, returned } in &self.0 {
            let op = values.value(op)?;
            let ret = match ret {
                Some(ret) => Some(values.value(ret)?),
                None => None,
            };
            let entry = Entry { call, node, op, ret, items: Vec::new(), invoked, returned };
            history.calls.entry(call.process).or_default().push(entry);
        }
        Some(history)
    }
}

/// The answer of user code that panicked.
pub(super) const PANICKED: Key = *b"panicked";

pub(super) fn answer(value: impl Hash) -> Key {
    crate::world::digest_of(&value).to_le_bytes()
}

/// The answer of a step: the next state, the effects, and how many values each choice had.
pub(super) fn step_answer(
    keys: &mut impl Keys,
    next: State,
    effects: &[StepEffect],
    choices: &[Choice],
) -> Key {
    let mut digest = Digest::default();
    for effect in effects {
        std::mem::discriminant(effect).hash(&mut digest);
        match *effect {
            StepEffect::Save(disk) => keys.key(disk).hash(&mut digest),
            StepEffect::Sync | StepEffect::Exit | StepEffect::Remark(_) => (),
            StepEffect::Send(to, msg) => (to, keys.key(msg)).hash(&mut digest),
            StepEffect::Arm(timer, delay) => (keys.key(timer), delay).hash(&mut digest),
            StepEffect::Disarm(timer) => keys.key(timer).hash(&mut digest),
            StepEffect::Item(call, ret) => (call, keys.key(ret)).hash(&mut digest),
            StepEffect::Reply(call, outcome) => {
                (call, outcome.map(|ret| keys.key(ret))).hash(&mut digest);
            }
            StepEffect::Mark(mark) => mark.hash(&mut digest),
        }
    }
    for choice in choices {
        (choice.taken, choice.of).hash(&mut digest);
    }
    answer((keys.key(next), effects.len(), choices.len(), digest.finish()))
}

/// The answer of a step in a scenario with layers, which has had these opportunities for faults.
pub(super) fn layered_answer(of_step: Key, points: &[FaultPoint]) -> Key {
    answer((of_step, points))
}

/// The answer to which fault a timer is.
pub(super) fn fault_timer_answer(keys: &mut impl Keys, timer: Option<FaultTimer>) -> Key {
    answer(timer.map(|it| (it.fault, it.reset.map(|(peer, reset)| (peer, keys.key(reset))))))
}

pub(super) fn lane_answer(lane: Lane) -> Key {
    answer(lane.number)
}

/// The answer to which message resets a connection.
pub(super) fn reset_answer(keys: &mut impl Keys, reset: Option<Msg>) -> Key {
    answer(reset.map(|reset| keys.key(reset)))
}

/// The answer of the workload, which has made these choices.
pub(super) fn call_answer(
    keys: &mut impl Keys,
    call: Option<(NodeId, Op)>,
    choices: &[Choice],
) -> Key {
    let call = call.map(|(node, op)| (node, keys.key(op)));
    if choices.is_empty() {
        return answer(call);
    }
    answer((call, Vec::from_iter(choices.iter().map(|choice| choice.of))))
}

/// A call of the final phase, and the number of these calls.
pub(super) fn final_call_answer(keys: &mut impl Keys, call: Option<FinalCall>, all: usize) -> Key {
    answer((call.map(|call| (call.client, call.node, keys.key(call.op))), all))
}

/// The answer of the monitors: their next states, and the violation that one of them saw.
pub(super) fn watch_answer(
    keys: &mut impl Keys,
    (monitors, violation): &(Monitors, Option<(usize, String)>),
) -> Key {
    answer((keys.key(*monitors), violation))
}

/// The answer to a question of yes or no, such as whether a timer is rare.
pub(super) fn flag_answer(is_so: bool) -> Key {
    answer(is_so)
}

/// The answer to what a message is to the client that it concerns.
pub(super) fn attempt_answer(keys: &mut impl Keys, attempt: Option<Attempt<Msg>>) -> Key {
    answer(attempt.map(|it| (keys.key(it.retired), it.is_request, it.is_reused, it.is_awaited)))
}
