//! The released fields of an [`Instance`].
//!
//! An instance can't get a field for its [`Settings`], so its machine has them, and `params` is a
//! copy. A program may change that copy before it passes the instance to an engine. The change then
//! becomes part of the settings.

use std::any::Any;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::sync::Arc;

use seedbed_checkers::verdict::Verdict as HistoryVerdict;

use crate::protocol::connections::Notice;
use crate::protocol::{Attempt, Chooser, Circumstances, Layers, NodeId, Retries};
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Action, BadParam, Caller, ClockUse, Disk, Event, FaultTimer, FinalCall, Input, Instance, Lane,
    Machine, Model, Monitors, Msg, Op, Params, Record, Renaming, Running, Schedule, Settings, Sort,
    State, StepContext, System, Timer, Transition,
};
use crate::{delegate, forward_queries, forward_values, released_steps};

use super::{actions, transitions};

impl Instance {
    /// Checks that the settings are valid for this scenario.
    ///
    /// # Errors
    /// If the settings contradict each other or the scenario, or there are too few nodes.
    #[inline]
    pub fn fits(&self) -> Result<(), BadParam> {
        self.with_own_params().validate()
    }

    /// The scenario's schedule.
    #[inline]
    pub fn schedule(&self) -> &Schedule {
        self.machine.schedule()
    }

    /// Formats an action as it appears in a trace.
    #[inline]
    pub fn words(&self, action: &Action) -> String {
        action.words(self.machine())
    }

    /// Formats a sequence of actions as the steps of a trace.
    pub fn trace(&self, actions: &[Action]) -> Vec<String> {
        actions.iter().map(|action| self.words(action)).collect()
    }
}

#[doc(hidden)]
impl Instance {
    /// The instance that an engine works on, for one that a program has passed.
    pub fn entered(instance: &Arc<Instance>) -> Arc<Instance> {
        match instance.with_own_params() {
            Cow::Borrowed(_) => Arc::clone(instance),
            Cow::Owned(changed) => Arc::new(changed),
        }
    }

    /// Whether `params` is a copy of the settings, as it must be within the engines.
    pub(crate) fn is_entered(&self) -> bool {
        self.params == Params::from(self.settings())
    }

    pub(super) fn with_own_params(&self) -> Cow<'_, Instance> {
        if self.is_entered() {
            return Cow::Borrowed(self);
        }
        let mut settings = Settings::from(&self.params);
        settings.overlay(self.settings());
        Cow::Owned(self.with_settings(settings))
    }

    /// The same protocol, configuration and layers in a world with other settings.
    pub fn with_settings(&self, settings: Settings) -> Instance {
        let (params, schedule) = (Params::from(&settings), Schedule::of(&Arc::new(settings)));
        let machine = Arc::new(Reconfigured { inner: Arc::clone(&self.machine), schedule });
        Instance { params, machine, ..self.clone() }
    }

    /// The run after which a guided search begins, with its start; otherwise empty.
    pub(crate) fn guide(&self) -> Vec<Transition> {
        transitions(&self.prefix, self)
    }

    pub(crate) fn with_guide(&self, run: &[Transition]) -> Instance {
        Instance { prefix: actions(run.to_vec()), ..self.clone() }
    }
}

/// Gives a model the settings of `self.inner`, in both forms.
#[doc(hidden)]
#[macro_export]
macro_rules! forward_settings {
    () => {
        $crate::delegate! {
            fn settings() -> &$crate::world::Settings;
            fn schedule() -> &$crate::released::Schedule;
        }
    };
}

/// A model that differs from another one only in the settings of its world.
struct Reconfigured {
    inner: Arc<dyn Model>,
    schedule: Schedule,
}

impl Reconfigured {
    fn around(&self, inner: Arc<dyn Model>) -> Arc<dyn Model> {
        Arc::new(Reconfigured { inner, schedule: self.schedule.clone() })
    }
}

// The default of a provided method would hide the answer of the inner model.
#[deny(clippy::missing_trait_methods)]
impl Machine for Reconfigured {
    released_steps!();

    delegate! {
        fn handle(me: NodeId, state: State, input: Input, ctx: &mut StepContext,
            circumstances: Option<&mut Circumstances>) -> State;
    }

    forward_queries!();
}

#[deny(clippy::missing_trait_methods)]
impl Model for Reconfigured {
    fn settings(&self) -> &Settings {
        self.schedule.settings()
    }

    fn schedule(&self) -> &Schedule {
        &self.schedule
    }

    fn without_values(&self) -> Arc<dyn Model> {
        self.around(self.inner.without_values())
    }

    fn without_audit(&self) -> Arc<dyn Model> {
        self.around(self.inner.without_audit())
    }

    fn sharing(&self, other: &dyn Model) -> Arc<dyn Model> {
        self.around(self.inner.sharing(other))
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        Some(self.around(self.inner.with_retries(retries)?))
    }

    delegate! {
        fn live(nodes: u8, finds_equals: bool) -> Box<dyn Machine>;
    }

    forward_values!();
}
