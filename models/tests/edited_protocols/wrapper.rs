//! Edits that fit any protocol, as a wrapper around its machine.
//!
//! The wrapper has no state of its own, so the properties see the protocol's nodes as they are. Its
//! messages and timers are those of the protocol, each in a [`Role`].

use std::any::Any;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use seedbed::judge::verdict::Verdict;
use seedbed::protocol::{Chooser, Circumstances, Delay, Layers, NodeId};
use seedbed::world::second_judge::SecondJudge;
use seedbed::world::{
    Annotations, Caller, ClockUse, Disk, Event, FaultTimer, FinalCall, Input, Instance, Judged,
    Lane, Links, Machine, Model, Monitors, Msg, Op, Record, Renaming, Ret, Running, Sort, State,
    StepContext, StepEffect, System, Timer, digest_of,
};
use seedbed_engine::{delegate, forward_settings, released_steps};

use super::spelling::reshaped;

/// The most units by which a backoff makes a timer longer.
const BACKOFF_MAX: u32 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edit {
    /// Messages and timers have other names, and their fields have names.
    Reshape,
    /// Each message is inside another one.
    Envelope,
    /// A node offers each message, and sends it when the receiver wants it.
    RoundTrip,
    /// A third node forwards each message. On FIFO links, the sender itself does.
    Relay,
    /// Each message is sent when a timer fires.
    SendTimer,
    /// A timer that is armed again when it fires gets longer.
    Backoff,
}

impl Edit {
    pub const ALL: [Edit; 6] = [
        Edit::Reshape,
        Edit::Envelope,
        Edit::RoundTrip,
        Edit::Relay,
        Edit::SendTimer,
        Edit::Backoff,
    ];

    /// The machine of an instance, with this edit.
    pub fn of(self, instance: &Instance) -> Arc<dyn Model> {
        let inner = Arc::clone(&instance.machine);
        Arc::new(Edited { inner, edit: self, nodes: instance.nodes(), values: Arc::default() })
    }
}

/// What a message or a timer of the wrapper does with the protocol's value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Role {
    /// The message itself.
    Payload,
    Offer,
    Want,
    Forward {
        to: NodeId,
    },
    Relayed {
        from: NodeId,
    },
    /// The timer itself, which is longer by `backoff`.
    Timer {
        backoff: u32,
    },
    /// A timer that sends the message.
    Flush {
        to: NodeId,
    },
}

/// A message or a timer of the wrapper.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Value {
    role: Role,
    /// The number of the protocol's message or timer.
    inner: u32,
}

impl Value {
    fn inner_sort(self) -> Sort {
        if matches!(self.role, Role::Timer { .. }) { Sort::Timer } else { Sort::Msg }
    }
}

#[derive(Default)]
struct Values {
    by_number: Vec<Value>,
    numbers: HashMap<Value, u32>,
}

#[derive(Clone)]
struct Edited {
    inner: Arc<dyn Model>,
    edit: Edit,
    nodes: u8,
    values: Arc<Mutex<Values>>,
}

impl Edited {
    fn number(&self, role: Role, inner: u32) -> u32 {
        let value = Value { role, inner };
        let Values { by_number, numbers } = &mut *self.values.lock().expect("nothing panics");
        *numbers.entry(value).or_insert_with(|| {
            by_number.push(value);
            u32::try_from(by_number.len() - 1).expect("there are few values")
        })
    }

    fn value(&self, number: u32) -> Value {
        self.values.lock().expect("nothing panics").by_number[number as usize]
    }

    /// The value with a number, if the wrapper has its own values of this sort.
    fn wrapped(&self, sort: Sort, number: u32) -> Option<Value> {
        matches!(sort, Sort::Msg | Sort::Timer).then(|| self.value(number))
    }

    /// The protocol's timer that a timer of the wrapper is.
    fn own_timer(&self, timer: Timer) -> Option<Timer> {
        let value = self.value(timer.0);
        (value.inner_sort() == Sort::Timer).then_some(Timer(value.inner))
    }

    fn send(&self, to: NodeId, role: Role, msg: u32) -> StepEffect {
        StepEffect::Send(to, Msg(self.number(role, msg)))
    }

    /// The protocol's input for one of the wrapper, or else the wrapper's own answer.
    fn unwrapped(&self, input: Input) -> Result<Input, StepEffect> {
        let (sender, Value { role, inner }) = match input {
            Input::Recv(sender, msg) => (Some(sender), self.value(msg.0)),
            Input::Fired(timer) => (None, self.value(timer.0)),
            _ => return Ok(input),
        };
        let sender = || sender.expect("it is a message");
        match role {
            Role::Payload => Ok(Input::Recv(sender(), Msg(inner))),
            Role::Relayed { from } => Ok(Input::Recv(from, Msg(inner))),
            Role::Timer { .. } => Ok(Input::Fired(Timer(inner))),
            Role::Offer => Err(self.send(sender(), Role::Want, inner)),
            Role::Want => Err(self.send(sender(), Role::Payload, inner)),
            Role::Forward { to } => Err(self.send(to, Role::Relayed { from: sender() }, inner)),
            Role::Flush { to } => Err(self.send(to, Role::Payload, inner)),
        }
    }

    /// What the wrapper does when the protocol sends a message.
    fn sending(&self, me: NodeId, to: NodeId, msg: Msg) -> StepEffect {
        let third = NodeId::all(self.nodes).find(|node| ![me, to].contains(node));
        // On FIFO links, a third node would put the messages of different senders in one order.
        let relay = if self.settings().links == Links::Fifo { Some(me) } else { third };
        match (self.edit, relay) {
            _ if me == to => self.send(to, Role::Payload, msg.0),
            (Edit::RoundTrip, _) => self.send(to, Role::Offer, msg.0),
            (Edit::Relay, Some(relay)) => self.send(relay, Role::Forward { to }, msg.0),
            (Edit::SendTimer, _) => {
                StepEffect::Arm(Timer(self.number(Role::Flush { to }, msg.0)), Delay::from(0..=1))
            }
            _ => self.send(to, Role::Payload, msg.0),
        }
    }

    /// The wrapper's effects for one of the protocol, in a step in which a timer may have `fired`.
    fn effects(&self, me: NodeId, fired: Option<Value>, effect: StepEffect) -> Vec<StepEffect> {
        let longest = if self.edit == Edit::Backoff { BACKOFF_MAX } else { 0 };
        let timer = |own: Timer, backoff| Timer(self.number(Role::Timer { backoff }, own.0));
        match effect {
            StepEffect::Send(to, msg) => vec![self.sending(me, to, msg)],
            StepEffect::Disarm(own) => {
                (0..=longest).map(|backoff| StepEffect::Disarm(timer(own, backoff))).collect()
            }
            StepEffect::Arm(own, Delay { lo, hi }) => {
                let backoff = match fired {
                    Some(Value { role: Role::Timer { backoff }, inner }) if inner == own.0 => {
                        longest.min(backoff + 1)
                    }
                    _ => 0,
                };
                let delay = Delay { lo: lo + backoff, hi: hi + backoff };
                let others = (0..=longest).filter(|other| *other != backoff);
                let disarmed = others.map(|other| StepEffect::Disarm(timer(own, other)));
                disarmed.chain([StepEffect::Arm(timer(own, backoff), delay)]).collect()
            }
            other => vec![other],
        }
    }

    /// An event as the protocol's monitors know it: each message is sent once, to its receiver.
    fn own_event(&self, event: Event) -> Option<Event> {
        let Event::Sent(from, to, msg) = event else { return Some(event) };
        let Value { role, inner } = self.value(msg.0);
        let receiver = match role {
            Role::Payload if self.edit == Edit::RoundTrip && from != to => return None,
            Role::Payload | Role::Offer => to,
            Role::Forward { to } => to,
            _ => return None,
        };
        Some(Event::Sent(from, receiver, Msg(inner)))
    }
}

impl Machine for Edited {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        let own_input = match self.unwrapped(input) {
            Ok(own_input) => own_input,
            Err(answer) => {
                ctx.effects.push(answer);
                return state;
            }
        };
        let fired = if let Input::Fired(timer) = input { Some(self.value(timer.0)) } else { None };
        let timers = std::mem::take(&mut ctx.timers);
        let own = |(timer, reading): &(Timer, _)| Some((self.own_timer(*timer)?, *reading));
        ctx.timers = timers.iter().filter_map(own).collect();
        let earlier = ctx.effects.len();
        let next = self.inner.handle(me, state, own_input, ctx, circumstances);
        ctx.timers = timers;
        for effect in ctx.effects.split_off(earlier) {
            ctx.effects.extend(self.effects(me, fired, effect));
        }
        next
    }

    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>) {
        let events = Vec::from_iter(events.iter().filter_map(|event| self.own_event(*event)));
        self.inner.watch(monitors, &events, node)
    }

    fn show(&self, sort: Sort, number: u32) -> String {
        let Some(value) = self.wrapped(sort, number) else { return self.inner.show(sort, number) };
        let text = self.inner.show(value.inner_sort(), value.inner);
        match (value.role, self.edit) {
            (_, Edit::Reshape) => reshaped(&text),
            (Role::Payload, Edit::Envelope) => format!("Frame {{ version: 1, body: {text} }}"),
            (Role::Payload | Role::Timer { .. }, _) => text,
            (Role::Offer, _) => format!("Offered({text})"),
            (Role::Want, _) => format!("Wanted({text})"),
            (Role::Forward { to }, _) => format!("PassOn({to}, {text})"),
            (Role::Relayed { from }, _) => format!("PassedOn({from}, {text})"),
            (Role::Flush { to }, _) => format!("SendLater({to}, {text})"),
        }
    }

    fn digest(&self, sort: Sort, number: u32) -> u64 {
        match self.wrapped(sort, number) {
            Some(it) => digest_of(&(it.role, self.inner.digest(it.inner_sort(), it.inner))),
            None => self.inner.digest(sort, number),
        }
    }

    /// All copies of this machine share their values.
    fn moved(&self, _: Sort, number: u32, _: &dyn Model) -> u32 {
        number
    }

    fn is_rare(&self, timer: Timer) -> bool {
        self.own_timer(timer).is_some_and(|own| self.inner.is_rare(own))
    }

    fn fault_timer(&self, timer: Timer) -> Option<FaultTimer> {
        self.inner.fault_timer(self.own_timer(timer)?)
    }

    fn lane(&self, msg: Msg) -> Lane {
        self.inner.lane(Msg(self.value(msg.0).inner))
    }

    delegate! {
        fn layers() -> &Layers;
        fn has_unsynced_files(disk: Disk) -> bool;
        fn has_read_clock() -> bool;
        fn judges_by_clock() -> bool;
        fn next_call(caller: &Caller) -> Option<(NodeId, Op)>;
        fn choose_call(caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)>;
        fn breaks_alone(node: Running) -> Option<usize>;
        fn breaks_together(one: Running, other: Running) -> Option<usize>;
        fn holds(property: usize, system: &System) -> bool;
        fn is_owed(property: usize, system: &System) -> bool;
        fn goal_reads_clock(property: usize, system: &System) -> bool;
        fn means_unknown(op: Op, ret: Ret) -> bool;
        fn judge(property: usize, history: &Record) -> Verdict;
        fn judged(property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged;
    }
}

impl Model for Edited {
    forward_settings!();

    fn is_fair(&self, input: Input) -> bool {
        self.unwrapped(input).is_ok_and(|own| self.inner.is_fair(own))
    }

    fn is_random(&self, input: Input) -> bool {
        self.unwrapped(input).is_ok_and(|own| self.inner.is_random(own))
    }

    fn compare(&self, sort: Sort, one: u32, other: u32) -> Ordering {
        let (Some(one), Some(other)) = (self.wrapped(sort, one), self.wrapped(sort, other)) else {
            return self.inner.compare(sort, one, other);
        };
        let by_value = || self.inner.compare(one.inner_sort(), one.inner, other.inner);
        one.role.cmp(&other.role).then_with(by_value)
    }

    fn same_kind(&self, sort: Sort, one: u32, other: u32) -> bool {
        let (Some(one), Some(other)) = (self.wrapped(sort, one), self.wrapped(sort, other)) else {
            return self.inner.same_kind(sort, one, other);
        };
        one.role == other.role && self.inner.same_kind(one.inner_sort(), one.inner, other.inner)
    }

    fn renamed(&self, _: Sort, _: u32, _: &Renaming) -> u32 {
        panic!("no edited protocol is reduced by symmetry")
    }

    fn write(&self, _: Sort, _: u32) -> Vec<u8> {
        panic!("no edited protocol is deployed")
    }

    fn read(&self, _: Sort, _: &[u8]) -> Option<u32> {
        None
    }

    fn is_deployable(&self) -> bool {
        false
    }

    fn live(&self, _: u8, _: bool) -> Box<dyn Machine> {
        Box::new(self.clone())
    }

    fn without_values(&self) -> Arc<dyn Model> {
        Arc::new(self.clone())
    }

    fn sharing(&self, _: &dyn Model) -> Arc<dyn Model> {
        panic!("no edited protocol is shrunk")
    }

    delegate! {
        fn annotations() -> &Annotations;
        fn may_have_read_budgets() -> bool;
        fn final_calls() -> usize;
        fn final_call(index: usize) -> Option<FinalCall>;
        fn failure_at_end(property: usize, system: &System) -> Option<String>;
        fn keeps_states() -> bool;
        fn disagreement() -> Option<String>;
        fn clock_use() -> ClockUse;
        fn depends_on_horizon() -> bool;
        fn as_any() -> &dyn Any;
    }
}
