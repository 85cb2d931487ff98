//! Runs the handlers, the workload and the properties of a scenario for the engines, which know
//! its values only by their ids.

mod live;
mod step;

use std::any::Any;
use std::fmt::Debug;
use std::sync::{Arc, Mutex, OnceLock};

use seedbed_engine::machines::{
    Condition, Definition, Erased, Evaluation, Handlers, Interning, LiveNodes, NodeState, Sent,
    States, Step, Table, Values, downcast,
};

use crate::library::probe::Probe;
use crate::protocol::{Checkable, Chooser, Circumstances, NodeId, Protocol, Shown, notes};
use crate::world::panics::{Author, by};
use crate::world::second_judge::SecondJudge;
use crate::world::{self, Caller, Judged, Msg, Op, Ret, Sort, State, StepContext, digest_of};

use super::monitor::Watches;
use super::{Client, Event, Liveness, Node, Property, Record, Scenario, System};
use live::Nodes;
use step::Outbox;

/// How the states of nodes are copied and interned. Not every protocol allows that.
pub(super) struct StateFunctions<P> {
    copy: fn(&P) -> P,
    pub(super) number: fn(&Table, P) -> u32,
}

impl<P: Checkable> StateFunctions<P> {
    pub(super) const OF_CHECKABLE: &Self =
        &StateFunctions { copy: P::clone, number: Table::number };
}

/// A scenario that nothing changes any more.
pub(super) struct Typed<P: Protocol> {
    pub(super) scenario: Box<Scenario<P>>,
    pub(super) definition: Arc<Definition>,
    /// The number of nodes.
    pub(super) nodes: u8,
}

impl<P: Protocol> Typed<P> {
    pub(super) fn states(&self) -> &StateFunctions<P> {
        self.scenario.states.expect("a protocol whose states can't be compared is only simulated")
    }

    fn node<'a>(&'a self, values: &'a Values, node: NodeState<'a>) -> Node<'a, P> {
        Node::new(node.node, downcast(node.state), (values, &self.scenario.config))
    }

    /// Takes a step from a copy of an interned state. Returns the state after it, and whether it
    /// read its clock.
    #[inline(never)]
    fn step_copy(
        &self,
        outbox: &mut Outbox<P>,
        (step, state): (Step<'_>, State),
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> (P, bool) {
        let mut node = match step.input {
            world::Input::Boot => None,
            _ => Some((self.states().copy)(step.values.states().get(state.0))),
        };
        let reads_clock = outbox.step(self, &mut node, step, ctx, circumstances);
        (node.expect("a node runs after its step"), reads_clock)
    }
}

fn step_as_text(effects: &dyn Debug, state: &dyn Debug, digest: u64) -> String {
    format!("{:?}", (effects, state, digest))
}

impl<P: Protocol> Handlers for Typed<P> {
    fn config(&self) -> &dyn Any {
        &self.scenario.config
    }

    fn empty_disk(&self) -> Box<dyn Erased> {
        Box::new(P::Disk::default())
    }

    fn fresh_monitors(&self) -> Box<dyn Erased> {
        let mut monitors: Box<Watches<P>> = Box::default();
        for property in &self.scenario.properties {
            if let Property::Events(_, monitor) = property {
                monitors.push(monitor.clone());
            }
        }
        monitors
    }

    fn step(
        &self,
        step: Step<'_>,
        state: State,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> (State, bool) {
        let mut outbox = Outbox::new();
        let (after, reads_clock) = self.step_copy(&mut outbox, (step, state), ctx, circumstances);
        outbox.take_effects(step.values, Interning::ALL, ctx);
        (State((self.states().number)(step.values.states(), after)), reads_clock)
    }

    fn describe_step(
        &self,
        step: Step<'_>,
        state: State,
        ctx: &mut StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> String {
        let mut outbox = Outbox::new();
        let (after, _) = self.step_copy(&mut outbox, (step, state), ctx, circumstances);
        step_as_text(&outbox.buffer.effects, &after, digest_of(&after))
    }

    fn next_call(
        &self,
        values: &Values,
        caller: &Caller,
        chooser: &Mutex<Chooser>,
    ) -> Option<(NodeId, Op)> {
        let Caller { client: id, process, number, .. } = *caller;
        let last = caller.last.map(|(op, outcome)| {
            (values.ops.get(op.0), outcome.map(|ret| values.rets.get::<P::Ret>(ret.0).clone()))
        });
        let last = last.as_ref().map(|(op, outcome)| (*op, outcome));
        let Scenario { config, params, workload, .. } = &*self.scenario;
        let servers = self.definition.servers;
        let client = Client { id, number, last, process, config, params, servers, chooser };
        let (node, op) = workload(&client)?;
        if let Some(probe) = Probe::of(&self.definition.layers) {
            probe.record_operation(&op, (caller, chooser), values);
        }
        Some((node, Op(values.ops.number(op))))
    }

    fn watch(
        &self,
        values: &Values,
        sent: Option<&dyn Sent>,
        monitors: &mut dyn Any,
        events: &[world::Event],
        node: Option<NodeState<'_>>,
    ) -> Option<(usize, String)> {
        let monitors: &mut Watches<P> = monitors.downcast_mut().expect("they are the scenario's");
        let node = node.map(|node| self.node(values, node));
        let mut broken = None;
        for event in events {
            let end;
            let event = match *event {
                world::Event::Called(call, node, Op(op)) => {
                    Event::Called(call, node, values.ops.get(op))
                }
                world::Event::Item(call, Ret(ret)) => Event::Item(call, values.rets.get(ret)),
                world::Event::Ended(call, outcome) => {
                    end = outcome.map(|ret| values.rets.get::<P::Ret>(ret.0).clone());
                    Event::Ended(call, &end)
                }
                world::Event::Marked(node, mark) => Event::Marked(node, mark),
                world::Event::Sent(from, to, Msg(msg)) => {
                    Event::Sent(from, to, downcast(values.message(sent, msg)))
                }
                world::Event::Booted(node) => Event::Booted(node),
                world::Event::Crashed(node) => Event::Crashed(node),
            };
            for (n, monitor) in monitors.iter_mut().enumerate() {
                if let Err(reason) = monitor.watch(&self.scenario.config, &event, node.as_ref()) {
                    notes::monitor(n, &reason);
                    broken.get_or_insert((n, reason));
                }
            }
        }
        monitors.iter_mut().for_each(|monitor| monitor.finish_step());
        broken
    }

    fn breaks_alone(&self, values: &Values, node: NodeState<'_>) -> Option<usize> {
        let node = self.node(values, node);
        self.scenario.properties.iter().position(|property| match property {
            Property::EachNode(name, holds) => !by(Author::Property(name), || holds(&node)),
            _ => false,
        })
    }

    fn breaks_together(&self, values: &Values, nodes: [NodeState<'_>; 2]) -> Option<usize> {
        let (one, other) = (self.node(values, nodes[0]), self.node(values, nodes[1]));
        self.scenario.properties.iter().position(|property| match property {
            Property::EachPair(name, holds) => {
                !by(Author::Property(name), || holds(&one, &other) && holds(&other, &one))
            }
            _ => false,
        })
    }

    fn evaluate<'a>(
        &'a self,
        condition: Condition,
        values: &'a Values,
        system: &'a world::System,
        states: States<'a, '_>,
        monitors: Option<&'a dyn Erased>,
    ) -> Evaluation {
        let mut system = System::new(system, (values, &self.scenario.config), states);
        system.live_monitors = monitors;
        let system = &system;
        let (Condition::Holds(index) | Condition::IsOwed(index)) = condition;
        let property = &self.scenario.properties[index];
        let is_true = by(Author::Property(property.name()), || match (condition, property) {
            (Condition::IsOwed(_), Property::Liveness(_, Liveness::LeadsTo(from, _))) => {
                from(system)
            }
            (Condition::IsOwed(_), _) => unreachable!("no other property has a condition"),
            (_, Property::Always(_, holds) | Property::Quiescent(_, holds)) => holds(system),
            (_, Property::EachNode(_, holds)) => system.nodes().all(|node| holds(&node)),
            (_, Property::EachPair(_, holds)) => system
                .nodes()
                .all(|one| system.nodes().all(|other| one.id == other.id || holds(&one, &other))),
            (_, Property::Liveness(_, Liveness::Eventually(goal) | Liveness::LeadsTo(_, goal))) => {
                goal(system)
            }
            _ => unreachable!("no other property is one of states"),
        });
        let may_have_read_budgets = system.is_dereferenced();
        Evaluation { is_true, has_read_clock: system.has_read_clock(), may_have_read_budgets }
    }

    fn judge(
        &self,
        property: usize,
        values: &Values,
        history: &world::Record,
        second: Option<&SecondJudge>,
        monitors: Option<&Mutex<Vec<Option<world::Linearizations>>>>,
    ) -> Judged {
        let Property::History(name, _, judge) = &self.scenario.properties[property] else {
            unreachable!("no other property judges histories")
        };
        let (skip, mut record) = (OnceLock::new(), Record::new(history, values, second));
        record.skip = Some(&skip);
        record.handlers = Some(self);
        record.monitors = monitors;
        let verdict = by(Author::Property(name), || judge(&record));
        Judged::new(verdict, skip.get().copied())
    }

    fn shown(&self, sort: Sort, value: &dyn Any) -> Option<Shown> {
        let config = &self.scenario.config;
        Some(match sort {
            Sort::State => P::show_state(downcast(value)),
            Sort::Msg => P::show_msg(downcast(value)),
            Sort::Timer => P::show_timer(downcast(value)),
            Sort::Disk => P::show_disk(downcast(value)),
            Sort::Op => P::show_erased_op(downcast(value), config),
            Sort::Ret => P::show_erased_ret(downcast(value), config),
            Sort::Monitors => return None,
        })
    }

    fn node_role(&self, node: NodeId) -> Option<&'static str> {
        P::node_role(node, &self.scenario.config)
    }

    fn live(self: Arc<Self>, nodes: u8) -> Box<dyn LiveNodes> {
        Box::new(Nodes::new(self, nodes))
    }
}
