//! The final phase of a run: faults end, the system settles, and clients make the scenario's final
//! calls, one after the other.
//!
//! The phase has no action of its own. It begins with the first final call, which is enabled only
//! in a settled world. So every trace that has a final call also has the steps that led there, and
//! shrinking can't remove them.

use std::collections::VecDeque;

use crate::protocol::NodeId;
use crate::world::base::Interval;
use crate::world::state::{Draws, Topic, World};
use crate::world::step::{Transition, TransitionKind};
use crate::world::system::{Client, FinalCall, System};

use super::interpreter::{Interpreter, Point, Uncached};
use super::{EXTRA_MESSAGES_MAX, NotQuiescent, ROUNDS_TO_SETTLE, Settling};

/// The most runs with other choices that one test for quiescence follows beyond their first step.
const BRANCHES_MAX: usize = 64;

/// Why a run lacks some or all of its final calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MissingFinalCalls {
    #[error(
        "the final phase does not begin, because the system does not become quiescent: bound the \
         delays of messages, and set `final_delay`"
    )]
    NeverQuiescent,
    #[error(
        "final calls are not made, because a call stays open and the system does not become \
         quiescent, so that call may be only slow: let calls time out"
    )]
    MayBeSlow,
    #[error("final calls are not made, because a client waits for a node that does not take calls")]
    ClientWaits,
    #[error("final calls are not made, because the messages in flight keep growing")]
    Flooded,
}

/// What a system alone says about its next final call, for a search that caches its steps.
#[derive(Clone, Copy)]
pub(crate) struct FinalCallDue {
    /// Whether what is pending decides if that call is enabled, or what it does.
    pub depends_on_pending: bool,
    /// Whether the call is never made unless the world becomes quiescent.
    pub needs_quiescence: bool,
    /// Whether it also matters that a client whose workload makes choices can call then.
    pub has_chooser: bool,
    /// Whether the call waits for the end of `final_delay`, and not for quiescence.
    pub has_countdown: bool,
}

impl System {
    /// Whether the next final call may be made whatever is pending, and leaves that as it is.
    pub(crate) fn is_between_final_calls(&self) -> bool {
        self.final_calls_made() > 0 && !self.is_called()
    }

    /// See [`FinalCallDue::depends_on_pending`].
    pub(crate) fn final_call_depends_on_pending(&self) -> bool {
        self.next_final_call().is_some() && !self.is_between_final_calls()
    }

    pub(crate) fn final_call_due(&self) -> FinalCallDue {
        let is_called = self.is_called();
        let goes_on = match is_called {
            true => self.instance.calls_must_return(),
            false => self.final_calls_made() > 0,
        };
        let has_chooser = (0..self.clients.len()).any(|client| self.workload_chooses(client));
        let has_countdown = !is_called && self.instance.final_delay().is_some();
        FinalCallDue {
            depends_on_pending: self.final_call_depends_on_pending(),
            needs_quiescence: self.has_final_calls_left()
                && !goes_on
                && !self.may_call()
                && (has_chooser || !has_countdown),
            has_chooser,
            has_countdown,
        }
    }
}

impl World {
    /// The final call that a client can make now.
    pub(crate) fn enabled_final_call(&self, client: usize) -> Option<FinalCall> {
        let call = self.system.next_final_call().filter(|call| call.client == client)?;
        self.has_settled().then_some(call)
    }

    /// Whether the next final call may be made in a calm world.
    fn has_settled(&self) -> bool {
        match self.system.instance.final_delay() {
            // Only quiescence tells a blocked call from a slow one.
            _ if self.system.is_called() => self.is_quiescent(),
            _ if self.system.final_calls_made() > 0 => true,
            Some(_) => self.waiting.patience[0].is_some_and(Interval::ready),
            None => self.is_quiescent(),
        }
    }

    /// Whether fair rounds reach quiescence without a step that changes the state or the disk of a
    /// node, or ends a call. To compare the states after the rounds would miss changes that cancel
    /// out.
    pub(crate) fn is_quiescent(&self) -> bool {
        let copy = self.without_final_calls();
        let clients = copy.system.clients.clone();
        let interpreter = UntilChange { clients, ..UntilChange::default() };
        let mut settling = Settling::new(copy, interpreter);
        if settling.settle(ROUNDS_TO_SETTLE, |_| false).is_err() {
            return false;
        }
        // Another choice may send a message or arm a timer that changes a node only later.
        for _ in 0..BRANCHES_MAX {
            let UntilChange { branches, has_changed: false, .. } = &mut settling.interpreter else {
                break;
            };
            let Some((_, branch)) = branches.pop_front() else { break };
            settling = Settling::new(branch, settling.interpreter);
            // A branch that never settles is reported by the run that takes it.
            if settling.settle(ROUNDS_TO_SETTLE, |_| false).is_err() {
                break;
            }
        }
        !settling.interpreter.has_changed
    }

    /// A copy that has made all its final calls. A round may list the enabled actions, and a final
    /// call among them would run the rounds again.
    pub(crate) fn without_final_calls(&self) -> World {
        let mut copy = self.clone();
        // With one more than there are, no call of the copy is taken for the last final call.
        let final_calls = self.system.instance.machine.final_calls() + 1;
        copy.system.clients[0].finals_made = final_calls.try_into().expect("they are few");
        copy
    }

    /// Why the next final call is never made, if no further fault happens and no client goes on.
    pub(crate) fn missing_final_calls(&self) -> Option<MissingFinalCalls> {
        let system = &self.system;
        if !system.final_call_due().needs_quiescence {
            return None;
        }
        let is_called = system.is_called();
        let choosers = (0..system.clients.len()).filter(|client| system.workload_chooses(*client));
        let choosers = Vec::from_iter(choosers);
        let begin = self.without_final_calls();
        let has_ended_call = |world: &World| world.system.clients != begin.system.clients;
        let ends = |at: Point<'_>| has_ended_call(at.world);
        match begin.run_to_quiescence(ROUNDS_TO_SETTLE, EXTRA_MESSAGES_MAX, ends) {
            Ok((end, _)) if has_ended_call(&end) || choosers.is_empty() => None,
            Ok((end, _)) => {
                let can_call = |client: &usize| {
                    !end.offers_about(Topic::Call(*client), Draws::First).is_empty()
                };
                (!choosers.iter().any(can_call)).then_some(MissingFinalCalls::ClientWaits)
            }
            Err(NotQuiescent::Flooded) => Some(MissingFinalCalls::Flooded),
            Err(_) if is_called => Some(MissingFinalCalls::MayBeSlow),
            Err(_) => Some(MissingFinalCalls::NeverQuiescent),
        }
    }
}

/// Runs the protocol, and ends the rounds once a step has changed a node or a client.
#[derive(Default)]
struct UntilChange {
    steps: Uncached,
    clients: Vec<Client>,
    has_changed: bool,
    /// The deliveries and firings whose other choices have been tried.
    tried: Vec<TransitionKind>,
    /// The actions with such choices that no round has taken, each with the world after it.
    branches: VecDeque<(Transition, World)>,
}

impl UntilChange {
    /// Whether `action` changes a node or a client with any value of its choices. The rounds try
    /// only one value for a message or a timer that does not come again.
    fn may_change(&mut self, world: &World, action: &Transition) -> bool {
        if action.choices.is_empty() || self.tried.contains(&action.kind) {
            return false;
        }
        self.tried.push(action.kind);
        let topic = match action.kind {
            TransitionKind::Fire(node, _) => Some(Topic::Timers(node)),
            TransitionKind::Deliver(from, to, msg) => {
                let mut flights = world.waiting.flights.iter();
                flights.position(|flight| flight.what() == (from, to, msg)).map(Topic::Arrival)
            }
            _ => None,
        };
        let mut alternatives = Vec::new();
        topic.into_iter().for_each(|topic| world.steps_to_settle(topic, &mut alternatives));
        alternatives.into_iter().filter(|it| it.kind == action.kind).any(|alternative| {
            let mut copy = world.clone();
            let changes =
                self.steps.apply(&mut copy, &alternative) || copy.system.clients != self.clients;
            if self.branches.len() < BRANCHES_MAX {
                self.branches.push_back((alternative, copy));
            }
            changes
        })
    }
}

impl Interpreter for UntilChange {
    fn deliveries(
        &mut self,
        world: &World,
        n: usize,
        actions: &mut Vec<Transition>,
    ) -> Option<Transition> {
        // The rest of a long chain of replies can't matter any more.
        if self.has_changed { None } else { self.steps.deliveries(world, n, actions) }
    }

    fn firings(&mut self, world: &World, node: NodeId, actions: &mut Vec<Transition>) {
        self.steps.firings(world, node, actions);
    }

    fn apply(&mut self, world: &mut World, action: &Transition) -> bool {
        self.has_changed = self.has_changed || self.may_change(world, action);
        self.branches.retain(|(untaken, _)| untaken != action);
        let changes_node = self.steps.apply(world, action);
        self.has_changed |= changes_node || world.system.clients != self.clients;
        changes_node
    }

    fn knows_rest(&mut self, _: Point<'_>) -> bool {
        self.has_changed
    }
}
