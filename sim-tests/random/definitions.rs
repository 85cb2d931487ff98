//! What the properties of a case mean, decided on its graph.

use std::collections::BTreeSet;

use seedbed::world::{
    Budget, Budgets, CALLS_RETURN, Node, Status, Transition, TransitionKind, WELL_FORMED,
};

use super::case::{Case, ENDS_WELL, INVARIANT, PROGRESS, STABLE, has_progressed};
use super::features::Feature::*;
use super::graph::{Edge, Graph};

/// What a graph says about its case.
#[derive(Debug, Default)]
pub struct Expected {
    /// The properties that are violated.
    pub violated: BTreeSet<&'static str>,
    /// Whether a fair run stays for ever in a state that violates `in_the_end`, although another
    /// run from there goes on. Whether that is quiescence depends on the schedule of the rounds.
    pub may_end_badly: bool,
    /// Whether a fair run changes a node for ever, although no client has a call to make, and
    /// something waits for quiescence.
    pub has_livelock: bool,
    /// Whether some world has no run without faults that makes all final calls.
    pub lacks_final_calls: bool,
    /// Whether a final call waits for quiescence, and is enabled where every fair run has a change.
    pub reads_too_early: bool,
    /// Whether all runs are finite.
    pub runs_end: bool,
    /// Whether the graph has all worlds. Otherwise there may be further violations.
    pub is_complete: bool,
}

pub struct Definitions<'a> {
    case: &'a Case,
    graph: &'a Graph,
    /// For each world, how many final calls it has yet to make.
    finals_left: Vec<usize>,
    /// For each world, the budgets of its start without the faults since then.
    budgets_left: Vec<Budgets>,
}

impl<'a> Definitions<'a> {
    /// The starts of the graph must have made no final call.
    pub fn new(case: &'a Case, graph: &'a Graph) -> Self {
        let finals = graph.worlds[0].system.instance.machine.final_calls();
        let finals_left = vec![finals; graph.worlds.len()];
        let budgets_left = graph.worlds.iter().map(|it| it.system.budgets()).collect();
        let mut this = Definitions { case, graph, finals_left, budgets_left };
        for (from, edges) in graph.edges.iter().enumerate() {
            for edge in edges {
                let made = usize::from(this.is_final_call(&edge.action));
                this.finals_left[edge.to] = this.finals_left[from] - made;
                let spent = Budgets::spent(std::slice::from_ref(&edge.action));
                for budget in Budget::ALL.into_iter().filter(|_| case.excuse.is_some()) {
                    *this.budgets_left[edge.to].of(budget) =
                        this.budgets_left[from].get(budget) - spent.get(budget);
                }
            }
        }
        this
    }

    pub fn is_final_call(&self, action: &Transition) -> bool {
        let TransitionKind::Call(_, _, op) = action.kind else { return false };
        let machine = &self.graph.worlds[0].system.instance.machine;
        self.case.has(FinalPhase) && machine.final_call(0).is_some_and(|call| call.op == op)
    }

    pub fn expected(&self) -> Expected {
        let Definitions { case, graph, .. } = *self;
        let has_livelock = self.has_livelock();
        let ends = case.has(InTheEnd);
        let verdicts = [
            (INVARIANT, graph.set(|it| self.is_forbidden(it)).contains(&true)),
            (WELL_FORMED, self.has_timelock()),
            (CALLS_RETURN, !case.has(Blocking) && self.has_stuck_call()),
            (ENDS_WELL, ends && (has_livelock || self.ends_badly())),
            (PROGRESS, case.has(Eventually) && self.may_never_progress()),
            (STABLE, case.has(EventuallyAlways) && self.may_never_stabilize()),
        ];
        let violated = verdicts.into_iter().filter(|(_, is)| *is).map(|(name, _)| name);
        let broken = graph.worlds.iter().filter_map(|it| Some(it.system.broken.as_ref()?.0));
        Expected {
            violated: violated.chain(broken).collect(),
            may_end_badly: ends && self.idle_ends().concat().iter().any(|it| self.is_bad_end(*it)),
            has_livelock,
            lacks_final_calls: graph.may_reach(|it| self.finals_left[it] == 0).contains(&false),
            reads_too_early: self.reads_too_early(),
            runs_end: graph.is_complete() && !graph.has_cycle(),
            is_complete: graph.is_complete(),
        }
    }

    fn is_excused(&self, world: usize) -> bool {
        let (system, left) = (&self.graph.worlds[world].system, self.budgets_left[world].into());
        self.case.excuse.is_some_and(|excuse| excuse.applies_with(system, &left))
    }

    fn is_forbidden(&self, world: usize) -> bool {
        self.case.phases(&self.graph.worlds[world]) == self.case.forbidden.always
            && !self.is_excused(world)
    }

    fn nodes_differ(&self, one: usize, other: usize) -> bool {
        let nodes = |world: usize| self.graph.worlds[world].system.nodes.iter().map(Node::contents);
        !nodes(one).eq(nodes(other))
    }

    fn clients_differ(&self, one: usize, other: usize) -> bool {
        self.graph.worlds[one].system.clients != self.graph.worlds[other].system.clients
    }

    /// Whether a step changes no node and no client.
    fn is_idle(&self, from: usize, edge: &Edge) -> bool {
        !edge.action.is_fault()
            && !self.nodes_differ(from, edge.to)
            && !self.clients_differ(from, edge.to)
    }

    /// Whether each client is done, has an open call, or waits for a node to join.
    fn makes_no_call(&self, world: usize) -> bool {
        let system = &self.graph.worlds[world].system;
        let mut callees = (0..system.clients.len()).filter_map(|client| system.next_node(client));
        callees.all(|node| system.nodes[node.index()].status == Status::Absent)
    }

    /// Whether each client is done, waits for a node to join, or has an open call that may block.
    fn clients_rest(&self, world: usize) -> bool {
        self.makes_no_call(world)
            && (self.case.has(Blocking) || !self.graph.worlds[world].system.is_called())
    }

    fn has_timelock(&self) -> bool {
        let worlds = &self.graph.worlds;
        self.case.has(Clocks)
            && self.graph.may_reach(|world| worlds[world].ticks_allowed() > 0).contains(&false)
    }

    /// Whether a call is open, and no run without faults ends it or makes another one.
    fn has_stuck_call(&self) -> bool {
        let graph = self.graph;
        let goes_on = |world: usize| {
            !graph.worlds[world].system.is_called()
                || graph.steps(world).any(|edge| self.clients_differ(world, edge.to))
        };
        graph.may_reach(goes_on).contains(&false)
    }

    fn is_bad_end(&self, world: usize) -> bool {
        self.clients_rest(world)
            && self.finals_left[world] == 0
            && !self.is_excused(world)
            && self.case.forbidden.ends_badly(self.case.phases(&self.graph.worlds[world]))
    }

    /// Whether `in_the_end` is false in a world that no run without faults changes any more.
    fn ends_badly(&self) -> bool {
        let graph = self.graph;
        let changes = graph.may_reach(|from| {
            self.is_excused(from) || graph.steps(from).any(|it| !self.is_idle(from, it))
        });
        (0..changes.len()).any(|world| !changes[world] && self.is_bad_end(world))
    }

    /// Where a fair run without further calls can stay without any change.
    fn idle_ends(&self) -> Vec<Vec<usize>> {
        let owes = |kind| !matches!(kind, TransitionKind::Call(..));
        self.graph.fair_ends(&|from, edge| self.is_idle(from, edge), &owes)
    }

    fn has_livelock(&self) -> bool {
        let matters = |world: usize| self.case.has(InTheEnd) || self.finals_left[world] > 0;
        let stays = |from: usize, _: &Edge| self.makes_no_call(from) && matters(from);
        let ends = self.graph.fair_ends(&stays, &|_| true);
        ends.iter().any(|end| end.iter().any(|world| self.nodes_differ(end[0], *world)))
    }

    fn may_never_progress(&self) -> bool {
        let graph = self.graph;
        let waits = graph.set(|world| {
            !has_progressed(self.case.phases(&graph.worlds[world])) && !self.is_excused(world)
        });
        let stays = |from: usize, edge: &Edge| waits[from] && waits[edge.to];
        let ends = graph.fair_ends(&stays, &|_| true).concat();
        let ends = graph.set(|world| waits[world] && ends.contains(&world));
        graph.leading_to(ends, &stays)[..graph.starts].contains(&true)
    }

    fn may_never_stabilize(&self) -> bool {
        let is_unstable = |world: &usize| {
            self.case.forbidden.is_unstable(self.case.phases(&self.graph.worlds[*world]))
                && !self.is_excused(*world)
        };
        self.graph.fair_ends(&|_, _| true, &|_| true).concat().iter().any(is_unstable)
    }

    fn reads_too_early(&self) -> bool {
        let graph = self.graph;
        if !self.case.has(FinalPhase) {
            return false;
        }
        let mut ends = graph.frontier.clone();
        self.idle_ends().concat().into_iter().for_each(|world| ends[world] = true);
        let may_rest = graph.leading_to(ends, &|from, edge| self.is_idle(from, edge));
        let waits = |world: usize| {
            let system = &graph.worlds[world].system;
            let is_first = self.finals_left[world] == system.instance.machine.final_calls();
            system.is_called() || is_first && system.instance.settings().final_delay.is_none()
        };
        let reads = |world: usize| graph.steps(world).any(|edge| self.is_final_call(&edge.action));
        (0..may_rest.len()).any(|world| !may_rest[world] && waits(world) && reads(world))
    }
}
