//! [`Context`], the released form of a [`StepContext`]: for programs that step a machine or a
//! system themselves, and for their own machines and sinks.

use std::mem::{swap, take};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use crate::protocol::{Chance, Choice, Chooser, Circumstances, NodeId, Reading};
use crate::world::{
    Action, ActionKind, CrashPoint, Disk, EffectSink, Input, Machine, Refused, State, StepContext,
    StepEffect, StepEnv, System, Tearing, Timer,
};

use super::Effect;

/// What a step may read besides its input, and its effects. One context serves many steps.
#[derive(Debug)]
pub struct Context {
    /// The node's last save.
    pub disk: Disk,
    /// The effects, in order.
    pub effects: Vec<Effect>,
    /// The choices of this step.
    pub chooser: Chooser,
    /// The node's armed timers, with the reading of each stopwatch.
    pub timers: Vec<(Timer, Reading)>,
    /// The reading of the node's clock.
    pub clock: u32,
}

/// The environment of a step: the protocol, the context, and the sink for pending events.
pub struct Env<'a, W> {
    /// The protocol.
    pub machine: &'a dyn Machine,
    /// Where the step puts its effects.
    pub out: &'a mut Context,
    /// Receives the effects that have to wait.
    pub pending: &'a mut W,
}

impl Context {
    /// A context without timers, saves and effects.
    pub fn new(chooser: Chooser) -> Self {
        Context { disk: Disk::EMPTY, effects: Vec::new(), chooser, timers: Vec::new(), clock: 0 }
    }

    /// The values that were chosen, in order.
    pub fn taken(&self) -> Vec<u32> {
        self.chooser.choices.iter().map(|choice| choice.taken).collect()
    }

    /// Exchanges the contents of the two forms.
    fn swap(&mut self, other: &mut StepContext) {
        swap(&mut self.disk, &mut other.disk);
        swap(&mut self.chooser, &mut other.chooser);
        swap(&mut self.timers, &mut other.timers);
        swap(&mut self.clock, &mut other.clock);
        let own = take(&mut self.effects);
        self.effects.extend(other.effects.drain(..).map(Effect::from));
        other.effects.extend(own.into_iter().map(StepEffect::from));
    }

    /// Runs the engines' code in this context. Its choices are kept even if it panics.
    #[doc(hidden)]
    pub fn as_current<T>(&mut self, run: impl FnOnce(&mut StepContext) -> T) -> T {
        let mut current = StepContext::new(Chooser::default());
        self.swap(&mut current);
        let result = catch_unwind(AssertUnwindSafe(|| run(&mut current)));
        self.swap(&mut current);
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Takes a step of a machine that implements [`Machine::handle`].
    #[doc(hidden)]
    #[inline(never)]
    pub fn step(
        &mut self,
        machine: &dyn Machine,
        (me, state, input): (NodeId, State, Input),
        circumstances: Option<&mut Circumstances>,
    ) -> State {
        self.as_current(|ctx| machine.handle(me, state, input, ctx, circumstances))
    }
}

impl StepContext {
    /// Runs a program's code in this context. Its choices are kept even if it panics.
    pub(crate) fn as_released<T>(&mut self, run: impl FnOnce(&mut Context) -> T) -> T {
        let mut released = Context::new(Chooser::default());
        released.swap(self);
        let result = catch_unwind(AssertUnwindSafe(|| run(&mut released)));
        released.swap(self);
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }
}

/// Implements the released steps of a machine by its `handle`.
#[doc(hidden)]
#[macro_export]
macro_rules! released_steps {
    () => {
        fn step(
            &self,
            me: NodeId,
            state: State,
            input: Input,
            ctx: &mut $crate::released::Context,
        ) -> State {
            ctx.step(self, (me, state, input), None)
        }

        fn step_in(
            &self,
            me: NodeId,
            state: State,
            input: Input,
            ctx: &mut $crate::released::Context,
            circumstances: &mut Circumstances,
        ) -> State {
            ctx.step(self, (me, state, input), Some(circumstances))
        }
    };
}

/// Implements the released `show_timers` of a sink by its `read_timers`.
#[doc(hidden)]
#[macro_export]
macro_rules! released_timers {
    () => {
        #[inline]
        fn show_timers(&self, node: NodeId, out: &mut $crate::released::Context) {
            out.as_current(|out| self.read_timers(node, out));
        }
    };
}

impl System {
    /// Performs an action: removes the event that was pending, pays for a fault, and performs the
    /// step's effects. Returns the crash in the middle of the step, if there was one.
    ///
    /// # Errors
    /// If there is no such message, timer, call or node, or the budget is used up. The system must
    /// not be used after that.
    #[inline]
    pub fn act(
        &mut self,
        did: ActionKind,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Result<Option<CrashPoint>, Refused> {
        let (machine, pending) = (env.machine, &mut *env.pending);
        env.out.as_current(|out| {
            // In this form, the named faults and the surviving saves are among the choices.
            if let Chance::Listed(listed) = &mut out.chooser.chance {
                let later = listed.split_off(out.chooser.choices.len().min(listed.len()));
                let wanted = Action { did, choices: later, torn: None }.unresolved();
                listed.extend(wanted.choices);
                (out.injected, out.survivors) = (wanted.faults, wanted.survivors);
            }
            let kind = did.resolved(machine);
            let result = self.perform(kind, tearing, &mut StepEnv { machine, out, pending });
            let entries = Action::from(out.transition(kind, None)).choices;
            let added = entries.into_iter().skip(out.chooser.choices.len());
            out.chooser.choices.extend(added.map(|taken| Choice { taken, of: 1 }));
            result
        })
    }

    /// The crash points of a step with these effects, within the budgets.
    #[inline]
    pub fn tears(&self, node: NodeId, effects: &[Effect]) -> Vec<CrashPoint> {
        self.crash_points(node, &Vec::from_iter(effects.iter().copied().map(StepEffect::from)))
    }
}
