//! The model checker's view of a protocol: all values are interned, so equal values have equal ids
//! and a step can start from any state.

use std::any::Any;
use std::hash::{Hash, Hasher};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::Notice;
use crate::protocol::{Chooser, Circumstances, Layers, NodeId, Retries, notes};
use crate::released_steps;
use crate::world::panics::{Author, by, catch};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, Digest, DigestSet, Disk, Event, FaultTimer, Input, Judged, Kind, Lane, Linearizations,
    Machine, Model, Monitors, Msg, Op, Record, Ret, Running, Sort, State, StepContext, System,
    Timer, many_later_times, take_remarks,
};

use super::clock::{Clock, LATER, have_same_outline};
use super::definition::Definition;
use super::handlers::{Condition, Evaluation, Handlers, NodeState, Step};
use super::values::{Sent, Values};

/// A protocol in a scenario, and its values by number.
#[derive(Clone)]
pub struct Interned {
    pub(super) handlers: Arc<dyn Handlers>,
    pub(super) definition: Arc<Definition>,
    pub(super) values: Arc<Values>,
    /// What is known of how the nodes use their clocks. All machines of a world share it.
    pub(super) clock: Arc<Clock>,
    /// Whether an `always` property may have read the budgets, in any machine of the world.
    pub(super) reads_budgets: Arc<AtomicBool>,
    pub(super) retries: Retries,
    /// The digests of the steps that were repeated at later times. They are made of ids, so they
    /// hold only for these handlers and values.
    pub(super) repeated: Arc<Mutex<DigestSet<u64>>>,
}

/// A step that was taken, with what is needed to take it again.
struct Taken<'a> {
    step: Step<'a>,
    state: State,
    ctx: &'a StepContext,
    /// The circumstances before the step, if there are layers.
    circumstances: Option<Circumstances>,
    /// The number of choices that were made before the step.
    earlier_choices: usize,
}

/// A chooser while a workload has it. Its owner gets it back even if the workload panics, because
/// the choices up to there are part of the run.
struct LentChooser<'a> {
    chooser: Mutex<Chooser>,
    owner: &'a mut Chooser,
}

impl Drop for LentChooser<'_> {
    fn drop(&mut self) {
        std::mem::swap(self.owner, self.chooser.get_mut().unwrap_or_else(PoisonError::into_inner));
    }
}

impl Interned {
    /// The machine that is behind a model.
    ///
    /// # Panics
    /// If the model is not that of a scenario.
    pub fn behind(model: &dyn Model) -> &Self {
        model.as_any().downcast_ref().expect("the model is that of a scenario")
    }

    /// The protocol's values.
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// The protocol's configuration.
    pub fn config(&self) -> &dyn Any {
        self.handlers.config()
    }

    /// The protocol's state at a node, given the id that `system` has for it.
    pub fn state_in(&self, system: &System, state: State) -> &dyn Any {
        let own = match self.definition.layers.connections {
            Some(_) => system.instance.machine.protocol_state(state),
            None => state,
        };
        self.values.states().erased(own.0)
    }

    fn node(&self, node: Running) -> NodeState<'_> {
        NodeState { node, state: self.values.states().erased(node.state.0) }
    }

    /// Takes a step, and interns its results.
    fn run(
        &self,
        (me, state, input): (NodeId, State, Input),
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        let step = Step { me, input, values: &self.values, retries: self.retries };
        let before = circumstances.as_deref().cloned();
        let earlier_choices = ctx.chooser.choices.len();
        let (after, reads_clock) =
            by(Author::Node(me), || self.handlers.step(step, state, ctx, circumstances));
        // Connections add effects, so their machine finds the places of the remarks.
        if self.definition.layers.connections.is_none() {
            take_remarks(&mut ctx.effects);
        }
        // A repetition would make the step's remarks again.
        if reads_clock && !notes::is_recording() {
            self.try_later_times(&Taken {
                step,
                state,
                ctx,
                circumstances: before,
                earlier_choices,
            });
        }
        after
    }

    /// What a step does if its clock shows this time, as text; `None` if it panics, which may be
    /// for the distance alone.
    fn repeated_at(&self, taken: &Taken<'_>, time: u32) -> Option<String> {
        let choices = taken.ctx.taken().split_off(taken.earlier_choices);
        let mut ctx = StepContext::new(Chooser::listed(choices));
        (ctx.disk, ctx.timers, ctx.clock) = (taken.ctx.disk, taken.ctx.timers.clone(), time);
        let mut circumstances = taken.circumstances.clone();
        let repeat = || {
            self.handlers.describe_step(taken.step, taken.state, &mut ctx, circumstances.as_mut())
        };
        catch(|| by(Author::Node(taken.step.me), repeat)).ok()
    }

    /// If the clock may have stopped, tests whether a step that read it behaves differently at
    /// later times.
    fn try_later_times(&self, taken: &Taken<'_>) {
        let now = taken.ctx.clock;
        let stands_still = self.clock.read();
        let may_have_stopped = self.clock.may_have_stopped(now);
        if !stands_still && !may_have_stopped || self.was_repeated(taken) {
            return;
        }
        let at = |time: u32| self.repeated_at(taken, time);
        let Some(did) = at(now) else { return };
        if stands_still && at(LATER).is_some_and(|does| !have_same_outline(&does, &did)) {
            self.clock.decided();
        }
        let differs = |by: u32| at(now.saturating_add(by)).is_some_and(|does| does != did);
        if may_have_stopped && many_later_times().any(differs) {
            self.clock.differed_after_horizon();
        }
    }

    /// Whether an equal step was repeated before; from now on it counts as repeated. A search takes
    /// each step several times: to list it, to perform it, and to audit it.
    fn was_repeated(&self, taken: &Taken<'_>) -> bool {
        let Taken { step, state, ctx, circumstances: None, earlier_choices } = taken else {
            return false;
        };
        let mut digest = Digest::default();
        (step.me, step.input, state, ctx.disk, ctx.clock, ctx.timers.len()).hash(&mut digest);
        for (timer, reading) in &ctx.timers {
            (timer, reading.lo, reading.hi, reading.shown).hash(&mut digest);
        }
        for choice in &ctx.chooser.choices[*earlier_choices..] {
            choice.taken.hash(&mut digest);
        }
        let mut repeated = self.repeated.lock().unwrap_or_else(PoisonError::into_inner);
        !repeated.insert(digest.finish())
    }

    fn evaluate(&self, condition: Condition, system: &System) -> Evaluation {
        let states = |_, state| Some(self.state_in(system, state));
        let evaluate = || self.handlers.evaluate(condition, &self.values, system, &states, None);
        let (evaluation, has_read_history) = Record::watch_reads(evaluate);
        if has_read_history {
            self.definition.annotations.reads_history.store(true, Relaxed);
        }
        evaluation
    }

    /// Evaluates a condition. If that reads a clock at the horizon, this finds out whether it has
    /// another result at later times.
    fn ask(&self, condition: Condition, system: &System) -> bool {
        let system = &*system.for_properties();
        let Evaluation { is_true, has_read_clock, may_have_read_budgets } =
            self.evaluate(condition, system);
        // A repetition would make the condition's messages again.
        if may_have_read_budgets && !notes::is_recording() {
            self.note_read_budgets(condition, system, is_true);
        }
        if has_read_clock {
            self.clock.read();
            let differs = |units| {
                let later = system.later_by(units);
                catch(|| self.evaluate(condition, &later)).is_ok_and(|it| it.is_true != is_true)
            };
            let is_open = system.ticks_to_horizon() == 0 && !self.clock.depends_on_horizon();
            if is_open && system.instance.timed() && many_later_times().any(differs) {
                self.clock.differed_after_horizon();
            }
        }
        is_true
    }

    /// Notes what a search must know about a condition that has had access to the budgets.
    fn note_read_budgets(&self, condition: Condition, system: &System, is_true: bool) {
        let (Condition::Holds(index) | Condition::IsOwed(index)) = condition;
        let kind = self.definition.properties[index].kind;
        if kind == Kind::System && !self.reads_budgets.load(Relaxed) {
            self.reads_budgets.store(true, Relaxed);
        }
        let result = |other: &System| catch(|| self.evaluate(condition, other).is_true);
        system.test_other_budgets(kind, &|other| result(other) != Ok(is_true));
    }

    /// Passes events to the monitors, and returns the first property that one saw violated.
    pub(super) fn tell(
        &self,
        sent: Option<&dyn Sent>,
        monitors: &mut dyn Any,
        events: &[Event],
        node: Option<NodeState<'_>>,
    ) -> Option<(usize, String)> {
        let watch = || self.handlers.watch(&self.values, sent, monitors, events, node);
        let (monitor, reason) = by(Author::Monitor, watch)?;
        let properties = self.definition.properties.iter().enumerate();
        let mut watched = properties.filter(|(_, property)| property.kind == Kind::Events);
        Some((watched.nth(monitor).expect("each monitor has its property").0, reason))
    }
}

impl Machine for Interned {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        self.run((me, state, input), ctx, circumstances)
    }

    fn layers(&self) -> &Layers {
        &self.definition.layers
    }

    fn fault_timer(&self, timer: Timer) -> Option<FaultTimer> {
        let mut kinds = self.definition.hooks.fault_timers.iter();
        let (fault, _) = kinds.find(|(_, is_fault)| {
            by(Author::Scenario, || is_fault(self.values.timers.erased(timer.0)))
        })?;
        Some(FaultTimer {
            fault: self.definition.layers.fault_id(fault.name),
            reset: None,
            connection: None,
        })
    }

    fn has_unsynced_files(&self, disk: Disk) -> bool {
        let is_durable = self.definition.hooks.is_durable;
        is_durable.is_some_and(|is_durable| !is_durable(self.values.disks.erased(disk.0)))
    }

    fn lane(&self, msg: Msg) -> Lane {
        let Some(lane) = &self.definition.hooks.lane else { return Lane::default() };
        let number = by(Author::Scenario, || lane(self.values.msgs.erased(msg.0)));
        Lane { number: number.into(), ..Lane::default() }
    }

    fn socket_event(&self, notice: Notice) -> Option<Msg> {
        Some(self.definition.hooks.socket_event?(&self.values, notice))
    }

    fn next_call(&self, caller: &Caller) -> Option<(NodeId, Op)> {
        self.choose_call(caller, &mut Chooser::default())
    }

    fn choose_call(&self, caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)> {
        if u32::from(caller.number) >= self.definition.settings.calls {
            return None;
        }
        let lent = LentChooser { chooser: Mutex::new(std::mem::take(chooser)), owner: chooser };
        let next_call = || self.handlers.next_call(&self.values, caller, &lent.chooser);
        by(Author::Workload(caller.client), next_call)
    }

    fn watch(
        &self,
        monitors: Monitors,
        events: &[Event],
        node: Option<Running>,
    ) -> (Monitors, Option<(usize, String)>) {
        let mut next = self.values.monitors.erased(monitors.0).boxed_copy();
        let broken = self.tell(None, &mut *next, events, node.map(|node| self.node(node)));
        (Monitors(self.values.monitors.number_boxed(next)), broken)
    }

    fn breaks_alone(&self, node: Running) -> Option<usize> {
        self.handlers.breaks_alone(&self.values, self.node(node))
    }

    fn breaks_together(&self, one: Running, other: Running) -> Option<usize> {
        self.handlers.breaks_together(&self.values, [self.node(one), self.node(other)])
    }

    fn holds(&self, property: usize, system: &System) -> bool {
        self.ask(Condition::Holds(property), system)
    }

    fn goal_reads_clock(&self, property: usize, system: &System) -> bool {
        self.evaluate(Condition::Holds(property), &system.for_properties()).has_read_clock
    }

    fn is_owed(&self, property: usize, system: &System) -> bool {
        self.ask(Condition::IsOwed(property), system)
    }

    fn is_rare(&self, timer: Timer) -> bool {
        let is_rare = self.definition.hooks.is_rare.as_ref();
        let is_declared = is_rare.is_some_and(|is_rare| {
            by(Author::Scenario, || is_rare(self.values.timers.erased(timer.0)))
        });
        is_declared || self.fault_timer(timer).is_some()
    }

    fn means_unknown(&self, op: Op, ret: Ret) -> bool {
        let (op, ret) = (self.values.ops.erased(op.0), self.values.rets.erased(ret.0));
        let mut tests = self.definition.hooks.unknown_replies.iter();
        tests.any(|is_unknown| by(Author::Scenario, || is_unknown(op, ret)))
    }

    fn judge(&self, property: usize, history: &Record) -> HistoryVerdict {
        self.judged(property, history, None).verdict
    }

    fn judge_twice(
        &self,
        property: usize,
        history: &Record,
        second: &SecondJudge,
    ) -> HistoryVerdict {
        self.judged(property, history, Some(second)).verdict
    }

    fn judged(&self, property: usize, history: &Record, second: Option<&SecondJudge>) -> Judged {
        self.handlers.judge(property, &self.values, history, second, None)
    }

    fn linearizations(&self, property: usize, history: &Record) -> Option<Linearizations> {
        let monitors = Mutex::default();
        let judge = || self.handlers.judge(property, &self.values, history, None, Some(&monitors));
        let (_, is_read) = Record::watch_reads(judge);
        let mut monitors = monitors.into_inner().unwrap_or_else(PoisonError::into_inner);
        if is_read || monitors.len() != 1 {
            return None;
        }
        monitors.pop().flatten()
    }

    fn show(&self, sort: Sort, n: u32) -> String {
        format!("{:?}", self.values.table(sort).erased(n))
    }

    fn digest(&self, sort: Sort, n: u32) -> u64 {
        self.values.table(sort).digest(n)
    }

    fn moved(&self, sort: Sort, n: u32, to: &dyn Model) -> u32 {
        let value = match sort {
            Sort::Msg => self.values.message(self.values.sent.get().map(|sent| &**sent), n),
            _ => self.values.table(sort).erased(n),
        };
        Interned::behind(to).values.table(sort).adopt(value)
    }
}
