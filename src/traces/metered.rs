//! A machine that executes each distinct step once, within a budget of [`Work`].
//!
//! Shrinking and explaining take the same steps again and again: a node's step is the same whatever
//! was left out at other nodes. A handler is a pure function, so its result can be looked up.
//!
//! A search can't be stopped in the middle of a step. So once the budget is exceeded, a node
//! ignores each input whose result is not known. That is another protocol, but a deterministic one,
//! and every search of it ends. Its results mean nothing: **whoever uses one asks
//! [`Work::is_exceeded`] first.**

use std::any::Any;
use std::cmp::Ordering;
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Mutex, MutexGuard};

use seedbed_checkers::verdict::Verdict as HistoryVerdict;
use seedbed_engine::{delegate, forward_queries, forward_settings, forward_values, released_steps};

use crate::protocol::connections::Notice;
use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{
    Attempt, Chance, Choice, Chooser, Circumstances, Layers, NodeId, Reading, Retries, notes,
};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, ClockUse, DigestMap, Disk, Event, FaultTimer, FinalCall, Input, Instance, Lane,
    Machine, Model, Monitors, Msg, Op, Record, Renaming, Running, Sort, State, StepContext,
    StepEffect, System, Timer, Work,
};

/// With more eager calls than this, one action may have too many lists of choices to enumerate.
const EAGER_CALLS_MAX: u32 = 12;

/// Whether the budget may fail to bound a search. The lists of choices of a chain of eager calls
/// multiply, although each of its steps is looked up and costs nothing.
pub(super) fn has_long_eager_chains(instance: &Instance) -> bool {
    let settings = instance.settings();
    instance.eager && settings.clients * settings.calls > EAGER_CALLS_MAX
}

/// A copy of `instance` whose handlers are paid from `work`. Its values keep their numbers.
pub(super) fn metered(instance: &Instance, work: &Arc<Work>) -> Arc<Instance> {
    let inner = Arc::clone(&instance.machine);
    let machine = Metered { inner, work: Arc::clone(work), known: Arc::default() };
    Arc::new(Instance { machine: Arc::new(machine), ..instance.clone() })
}

#[derive(Clone)]
struct Metered {
    inner: Arc<dyn Model>,
    work: Arc<Work>,
    known: Arc<Mutex<DigestMap<Point, Next>>>,
}

/// A point in the execution of a handler: all that it can have read so far.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Point {
    retries: Retries,
    me: NodeId,
    state: State,
    input: Input,
    disk: Disk,
    lost_power: bool,
    incarnation: u16,
    injected: Vec<FaultPoint>,
    stopwatches: Vec<Stopwatch>,
    /// `None` if the handler is known not to have read the clock.
    clock: Option<u32>,
    choices: Vec<u32>,
}

/// An armed timer and its [`Reading`].
#[derive(Clone, PartialEq, Eq, Hash)]
struct Stopwatch {
    timer: Timer,
    lo: u32,
    hi: u32,
    shown: Option<u32>,
}

/// What a handler does next at a point.
#[derive(Clone)]
enum Next {
    /// The handler makes a choice; the value is the number of alternatives.
    Chooses(u32),
    /// The handler returns.
    Returns { state: State, effects: Vec<StepEffect>, points: Vec<FaultPoint> },
    /// The handler panics. Only an execution repeats that.
    Panics,
}

impl Metered {
    fn known(&self) -> MutexGuard<'_, DigestMap<Point, Next>> {
        self.known.lock().expect("no handler runs under the lock")
    }

    fn beginning(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &StepContext,
        circumstances: &Circumstances,
    ) -> Point {
        let stopwatch = |&(timer, Reading { lo, hi, shown })| Stopwatch { timer, lo, hi, shown };
        Point {
            retries: self.inner.retries(),
            me,
            state,
            input,
            disk: ctx.disk,
            lost_power: circumstances.lost_power,
            incarnation: circumstances.incarnation,
            injected: circumstances.injected.clone(),
            stopwatches: ctx.timers.iter().map(stopwatch).collect(),
            clock: None,
            choices: Vec::new(),
        }
    }

    /// What comes next at a point, if that is known for any time or for this one.
    fn next(&self, point: &mut Point, clock: u32) -> Option<Next> {
        let known = self.known();
        [None, Some(clock)].into_iter().find_map(|clock| {
            point.clock = clock;
            known.get(point).cloned()
        })
    }

    /// Executes a handler from its beginning, and stores what it does at each point.
    fn execute(
        &self,
        mut point: Point,
        ctx: &mut StepContext,
        circumstances: &mut Circumstances,
    ) -> State {
        let (earlier_choices, earlier_effects) = (ctx.chooser.choices.len(), ctx.effects.len());
        let step =
            || self.inner.handle(point.me, point.state, point.input, ctx, Some(circumstances));
        let result = panic::catch_unwind(AssertUnwindSafe(step));
        // A machine notes that the clock was read only when the handler returns.
        let may_have_read = result.is_err() || self.inner.clock_use() != ClockUse::Unread;
        point.clock = may_have_read.then_some(ctx.clock);
        point.choices.clear();
        let mut known = self.known();
        for Choice { taken, of } in &ctx.chooser.choices[earlier_choices..] {
            known.insert(point.clone(), Next::Chooses(*of));
            point.choices.push(*taken);
        }
        match result {
            Ok(state) => {
                let effects = ctx.effects[earlier_effects..].to_vec();
                let points = circumstances.points.clone();
                known.insert(point, Next::Returns { state, effects, points });
                state
            }
            Err(payload) => {
                // The reason may be a choice out of range, and then more may be known already.
                known.entry(point).or_insert(Next::Panics);
                drop(known);
                panic::resume_unwind(payload)
            }
        }
    }
}

/// Whether the next of a chooser's values is less than `of`.
fn is_in_range(chooser: &Chooser, of: u32) -> bool {
    match &chooser.chance {
        Chance::Listed(list) => list.get(chooser.choices.len()).is_none_or(|value| *value < of),
        Chance::Drawn(_) => true,
    }
}

// The default of a provided method would hide the answer of the inner model.
#[deny(clippy::missing_trait_methods)]
impl Machine for Metered {
    released_steps!();

    fn handle(
        &self,
        me: NodeId,
        state: State,
        input: Input,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        let mut usual = Circumstances::default();
        let circumstances = circumstances.unwrap_or(&mut usual);
        // Only an execution makes notes.
        if notes::is_recording() {
            return self.inner.handle(me, state, input, ctx, Some(circumstances));
        }
        let mut point = self.beginning(me, state, input, ctx, circumstances);
        // The chooser before the first choice, for the case that the handler has to run after all.
        let mut unused = None;
        let is_panic = loop {
            match self.next(&mut point, ctx.clock) {
                Some(Next::Returns { state, effects, points }) => {
                    circumstances.points = points;
                    ctx.effects.extend(effects);
                    return state;
                }
                Some(Next::Chooses(of)) if is_in_range(&ctx.chooser, of) => {
                    unused.get_or_insert_with(|| ctx.chooser.clone());
                    point.choices.push(ctx.chooser.choose(of));
                }
                Some(Next::Chooses(_) | Next::Panics) => break true,
                None => break false,
            }
        };
        // Even without a budget, a known panic must recur, and a node that boots needs a state.
        if !self.work.pay() && !is_panic {
            if input != Input::Boot {
                return state;
            }
            // It shows no further choices: after a power loss there are exponentially many.
            let chooser = std::mem::take(&mut ctx.chooser);
            circumstances.injected.clear();
            let booted = self.inner.handle(me, state, input, ctx, Some(circumstances));
            circumstances.points.clear();
            ctx.chooser = chooser;
            return booted;
        }
        if let Some(unused) = unused {
            ctx.chooser = unused;
        }
        self.execute(point, ctx, circumstances)
    }

    forward_queries!();
}

#[deny(clippy::missing_trait_methods)]
impl Model for Metered {
    forward_settings!();

    /// The simulator runs on this machine, too: the seeds of a small world share most steps. So the
    /// states of a running system are interned, and don't have the numbers of their nodes.
    fn live(&self, _: u8, _: bool) -> Box<dyn Machine> {
        Box::new(self.clone())
    }

    /// The values stay, because the known steps refer to them.
    fn without_values(&self) -> Arc<dyn Model> {
        Arc::new(self.clone())
    }

    fn without_audit(&self) -> Arc<dyn Model> {
        self.without_values()
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        Some(Arc::new(Metered { inner: self.inner.with_retries(retries)?, ..self.clone() }))
    }

    delegate! {
        fn sharing(other: &dyn Model) -> Arc<dyn Model>;
    }

    forward_values!();
}
