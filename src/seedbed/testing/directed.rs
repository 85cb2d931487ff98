//! Directed runs: executes a given sequence of steps, written as traces print them.

use std::marker::PhantomData;

use seedbed_traces::enabled_as;
use seedbed_traces::saved::{Written, is_start, start};

use crate::protocol::Checkable;
use crate::scenario::{Scenario, System};
use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Wording, World, identifiers};

/// The state that a directed run has reached: see [`Scenario::run`].
#[doc(alias = "directed test")]
pub struct Reached<P> {
    world: World,
    violation: Option<Violation>,
    of: PhantomData<P>,
}

/// The error for a step of a directed run that is not enabled.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "step {}, `{step}`, is not enabled; the enabled steps are:\n  {}",
    .after + 1,
    .possible.join("\n  ")
)]
pub struct Impossible {
    /// The step that is not enabled.
    pub step: String,
    /// The number of steps that were executed before the failing one.
    pub after: usize,
    /// The steps that are enabled instead.
    pub possible: Vec<String>,
}

impl<P: Checkable> Scenario<P> {
    /// Executes the given steps in the small world. The steps are written as `check` prints them in
    /// a counterexample, or as a trace file stores them:
    ///
    /// ```
    /// # use seedbed::prelude::*;
    /// # #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    /// # struct Token(bool);
    /// # impl Protocol for Token {
    /// #     types!();
    /// #     fn boot(ctx: &mut Context<Self>) -> Self { Token(ctx.me == NodeId(0)) }
    /// #     fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
    /// #         match input {
    /// #             Call(call, ()) => {
    /// #                 self.0 = false;
    /// #                 ctx.send(NodeId(1), ());
    /// #                 ctx.reply(call, ());
    /// #             }
    /// #             Recv(_, ()) => self.0 = true,
    /// #             _ => {}
    /// #         }
    /// #     }
    /// # }
    /// # let scenario = Scenario::<Token>::new().crashes(1).workload(|_| (NodeId(0), ()));
    /// let passed = scenario.run(["p0#0 calls () at n0", "n1 gets () from n0"]).unwrap();
    /// assert_eq!(passed.system().state(NodeId(1)), Some(&Token(true)));
    /// let lost = passed.then(["n1 crashes", "n1 restarts"]).unwrap();
    /// assert_eq!(lost.system().state(NodeId(1)), Some(&Token(false)));
    /// ```
    ///
    /// If the scenario has several initial states, the first step must select one.
    ///
    /// # Errors
    /// If a step is not enabled. The error lists the steps that are enabled instead.
    #[doc(alias = "directed test")]
    pub fn run<S: AsRef<str>>(
        &self,
        steps: impl IntoIterator<Item = S>,
    ) -> Result<Reached<P>, Impossible> {
        let instance = self.instance();
        let mut steps = steps.into_iter().peekable();
        let first = steps.next_if(|step| is_start(step.as_ref()));
        let words = first.as_ref().map_or("start", AsRef::as_ref);
        let (world, _) = start(&instance, words).ok_or_else(|| {
            let starts = World::initial_states(&instance).take(STARTS);
            let possible = starts.map(|(_, action)| instance.stored_step(&action)).collect();
            Impossible { step: words.to_owned(), after: 0, possible }
        })?;
        let violation = PropertyChecker::new(&instance).examine(&world);
        Reached { world, violation, of: PhantomData }.then(steps)
    }
}

/// The maximum number of initial states to list if none matches the first step.
const STARTS: usize = 20;

impl<P: Checkable> Reached<P> {
    /// Executes further steps from this state, and returns the state that they reach.
    ///
    /// # Errors
    /// If a step is not enabled. The error lists the steps that are enabled instead.
    pub fn then<S: AsRef<str>>(
        &self,
        steps: impl IntoIterator<Item = S>,
    ) -> Result<Reached<P>, Impossible> {
        let (mut world, mut violation) = (self.world.clone(), self.violation.clone());
        let property_checker = PropertyChecker::new(&world.system.instance);
        for (after, step) in steps.into_iter().enumerate() {
            let action = enabled_as(&world, &Written(step.as_ref().to_owned()));
            let action = action.ok_or_else(|| Impossible {
                step: step.as_ref().to_owned(),
                after,
                possible: alternatives(&world, step.as_ref()),
            })?;
            world = world.next_state(&action).expect("an enabled action can be done");
            violation = violation.or_else(|| property_checker.examine(&world));
        }
        Ok(Reached { world, violation, of: PhantomData })
    }

    /// The global state: the nodes, the clients and the history.
    pub fn system(&self) -> System<'_, P> {
        System::of(&self.world.system)
    }

    /// The first violation of the run so far, if there is one.
    pub fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// The steps that are enabled in this state, as a trace file stores them.
    #[doc(alias = "enabled")]
    pub fn possible(&self) -> Vec<String> {
        possible(&self.world)
    }
}

fn possible(world: &World) -> Vec<String> {
    world
        .enabled_transitions()
        .iter()
        .map(|action| world.system.instance.stored_step(action))
        .collect()
}

/// The enabled steps, in the spelling of a step that is not enabled. Steps that are shown alike
/// have their stored spelling.
fn alternatives(world: &World, step: &str) -> Vec<String> {
    let stored = possible(world);
    if !identifiers(step).is_empty() {
        return stored;
    }
    let wording = Wording::of(world);
    let shown = Vec::from_iter(
        world.enabled_transitions().iter().map(|it| wording.step(world, it).sentence),
    );
    let is_unique = |text: &String| shown.iter().filter(|other| *other == text).count() == 1;
    let both = shown.iter().zip(stored);
    both.map(|(shown, stored)| if is_unique(shown) { shown.clone() } else { stored }).collect()
}

impl<P: Checkable> std::fmt::Debug for Reached<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reached")
            .field("world", &self.world.system)
            .field("violation", &self.violation)
            .finish()
    }
}
