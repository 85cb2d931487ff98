//! A machine whose clients make the calls of a saved trace, wherever the workload can choose them.

use std::any::Any;
use std::cmp::Ordering;
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex};

use seedbed_checkers::verdict::Verdict as HistoryVerdict;
use seedbed_engine::{delegate, forward_queries, forward_settings, forward_values, released_steps};

use crate::protocol::connections::Notice;
use crate::protocol::{Attempt, CallId, Chooser, Circumstances, Layers, NodeId, Retries};
use crate::saved::{self, Frame, Outline};
use crate::substitute::client;
use crate::world::panics::catch;
use crate::world::second_judge::SecondJudge;
use crate::world::{
    Caller, Client, ClockUse, Disk, Event, FaultTimer, FinalCall, Input, Instance, Lane, Machine,
    Model, Monitors, Msg, Op, Record, Renaming, Running, Sort, State, StepContext, System, Timer,
    Transition, TransitionKind, World, next_choices,
};

/// Limits how many of a workload's lists of choices are tried for a saved call.
const DRAWS_MAX: usize = 256;

/// The calls of a saved trace, and the world in which they are made.
pub(super) struct SavedCalls {
    world: Arc<Instance>,
    script: Arc<Script>,
}

struct Script {
    /// The saved calls, by their clients and their numbers.
    calls: HashMap<(u32, u16), SavedCall>,
    /// The steps of the calls that no workload has offered so far.
    missing: Mutex<BTreeSet<usize>>,
}

struct SavedCall {
    step: usize,
    call: CallId,
    words: String,
}

/// A call of a workload, with the choices that give it.
struct Drawn {
    choices: Vec<u32>,
    call: (NodeId, Op),
}

impl SavedCall {
    fn is(&self, machine: &dyn Machine, (node, op): (NodeId, Op)) -> bool {
        TransitionKind::Call(self.call, node, op).words(machine) == saved::event(&self.words)
    }
}

impl Script {
    /// The saved call of a caller, if its workload can make that call now.
    fn draw(&self, machine: &dyn Machine, caller: &Caller) -> Option<Drawn> {
        let saved = self.calls.get(&(caller.client.into(), caller.number))?;
        let attempt = |listed: Vec<u32>| {
            let mut chooser = Chooser::listed(listed);
            let call = catch(|| machine.choose_call(caller, &mut chooser)).ok().flatten();
            let (choices, arities): (Vec<u32>, Vec<u32>) =
                chooser.choices.iter().map(|it| (it.taken, it.of)).unzip();
            let next = next_choices(&choices, &arities);
            let call = call.filter(|call| saved.is(machine, *call));
            (call.map(|call| Drawn { choices, call }), next)
        };
        let (mut found, _) = attempt(saved::choices(&saved.words));
        let mut next = Some(Vec::new());
        for _ in 0..DRAWS_MAX {
            if found.is_some() {
                break;
            }
            (found, next) = attempt(next?);
        }
        if found.is_some() {
            self.missing.lock().expect("no workload runs under the lock").remove(&saved.step);
        }
        found
    }
}

impl SavedCalls {
    pub fn new(world: &Arc<Instance>, trace: &[String]) -> SavedCalls {
        let clients = world.settings().clients.max(1);
        let machine = &*world.machine;
        let final_calls = (0..machine.final_calls()).filter_map(|index| machine.final_call(index));
        let final_calls = Vec::from_iter(final_calls);
        let mut calls = HashMap::new();
        let mut missing = BTreeSet::new();
        for (step, words) in trace.iter().enumerate() {
            let Some(Outline { frame: Frame::Call(call), .. }) = Outline::parse(words) else {
                continue;
            };
            let saved = SavedCall { step, call, words: words.clone() };
            // The final phase makes its calls without the workload.
            if !final_calls.iter().any(|it| saved.is(machine, (it.node, it.op))) {
                missing.insert(step);
            }
            calls.insert((client(call, clients), call.number), saved);
        }
        let script = Arc::new(Script { calls, missing: Mutex::new(missing) });
        SavedCalls { world: Arc::clone(world), script }
    }

    /// The world in which no workload has a choice for a saved call that it can make.
    pub fn instance(&self) -> Arc<Instance> {
        let inner = Arc::clone(&self.world.machine);
        let machine = Arc::new(Scripted { inner, script: Arc::clone(&self.script) });
        Arc::new(Instance { machine, ..Instance::clone(&self.world) })
    }

    /// The index of the first saved call that no workload has offered in a run of
    /// [`instance`](Self::instance).
    pub fn first_missing(&self) -> Option<usize> {
        self.script.missing.lock().expect("no workload runs under the lock").first().copied()
    }

    /// Converts a run of [`instance`](Self::instance) into one of `plain`, whose workloads choose.
    pub fn with_workload_choices(
        &self,
        plain: &Arc<Instance>,
        run: &[Transition],
    ) -> Option<Vec<Transition>> {
        let (start, steps) = run.split_first()?;
        let (mut world, start) = World::initial_with(plain, &start.choices)?;
        let mut actions = vec![start];
        for step in steps {
            let mut action = step.clone();
            if let TransitionKind::Call(call, ..) = step.kind {
                let index = client(call, plain.settings().clients);
                let Client { process, made, last, .. } = world.system.clients[index as usize];
                let caller = Caller { client: index.try_into().ok()?, process, number: made, last };
                if let Some(drawn) = self.script.draw(plain.machine(), &caller) {
                    action.choices.splice(..0, drawn.choices);
                }
            }
            world.execute(&action).ok()?;
            actions.push(action);
        }
        Some(actions)
    }
}

#[derive(Clone)]
struct Scripted {
    inner: Arc<dyn Model>,
    script: Arc<Script>,
}

impl Scripted {
    fn around(&self, inner: Arc<dyn Model>) -> Arc<dyn Model> {
        Arc::new(Scripted { inner, script: Arc::clone(&self.script) })
    }
}

// The default of a provided method would hide the answer of the inner model.
#[deny(clippy::missing_trait_methods)]
impl Machine for Scripted {
    released_steps!();

    delegate! {
        fn handle(me: NodeId, state: State, input: Input, ctx: &mut StepContext,
            circumstances: Option<&mut Circumstances>) -> State;
    }

    fn next_call(&self, caller: &Caller) -> Option<(NodeId, Op)> {
        self.choose_call(caller, &mut Chooser::listed(Vec::new()))
    }

    fn choose_call(&self, caller: &Caller, chooser: &mut Chooser) -> Option<(NodeId, Op)> {
        match self.script.draw(&*self.inner, caller) {
            Some(drawn) => Some(drawn.call),
            None => self.inner.choose_call(caller, chooser),
        }
    }

    forward_queries!(except the workload);
}

#[deny(clippy::missing_trait_methods)]
impl Model for Scripted {
    forward_settings!();

    fn live(&self, _: u8, _: bool) -> Box<dyn Machine> {
        Box::new(self.clone())
    }

    fn without_values(&self) -> Arc<dyn Model> {
        self.around(self.inner.without_values())
    }

    fn without_audit(&self) -> Arc<dyn Model> {
        self.around(self.inner.without_audit())
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        Some(self.around(self.inner.with_retries(retries)?))
    }

    fn sharing(&self, other: &dyn Model) -> Arc<dyn Model> {
        self.around(self.inner.sharing(other))
    }

    forward_values!();
}
