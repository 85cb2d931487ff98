//! One event of a run: performs its action, logs it, and evaluates the invariants.

use std::hash::Hash;

use crate::protocol::NodeId;
use crate::simulate::faults::pick;
use crate::world::{Budget, CrashPoint, Finding, State, StepEnv, Tearing, TransitionKind, Words};

use super::{Hashed, Simulator};

impl Simulator {
    /// Performs a step of a node and what follows it: the log, the checks, network faults on the
    /// messages just sent, and the planned faults.
    ///
    /// Inlined where a message arrives: there the action is known, and most events are such.
    #[inline(always)]
    pub(super) fn step(&mut self, node: NodeId, kind: TransitionKind) {
        let torn = self.act(kind);
        // The step was torn, or has ended its process.
        if self.system.nodes[node.index()].state.is_none() {
            self.crashed(node);
        }
        self.log(kind, Some(node), torn);
        self.programs_go_on();
        self.network();
        if !self.healed {
            self.planned_faults(node);
        }
    }

    /// Calls `step` without inlining it, for the steps that are not the arrival of a message.
    #[inline(never)]
    pub(super) fn rare_step(&mut self, node: NodeId, kind: TransitionKind) {
        self.step(node, kind);
    }

    /// Performs an action that is not a step.
    #[inline(never)]
    pub(super) fn happen(&mut self, kind: TransitionKind) {
        self.act(kind);
        self.log(kind, None, None);
    }

    /// Performs an action. A planned crash may happen in the middle of it, if it is a step with
    /// effects.
    #[inline(always)]
    fn act(&mut self, kind: TransitionKind) -> Option<CrashPoint> {
        self.out.begin_transition();
        self.queue.fresh.clear();
        self.doing = Some(kind);
        let named_before = (!self.due_faults.is_empty()).then(|| {
            self.offer_due_faults(kind);
            self.system.named_left.clone()
        });
        let due = self.tear_is_due();
        let Simulator { system, machine, out, queue, faults, .. } = self;
        let mut pick_one = |ways: usize| pick(faults, ways);
        let tearing = if due { Tearing::Pick(&mut pick_one) } else { Tearing::Not };
        let env = &mut StepEnv { machine: &**machine, out, pending: queue };
        let torn = system.perform(kind, tearing, env).expect("only what can happen falls due");
        // A late join does not count as a fault, and neither do the lost saves of a crash.
        if let Some(budget) = kind.costs().first()
            && *budget != Budget::Joins
        {
            self.count(budget.words());
        }
        if let Some(before) = named_before {
            self.count_named_faults(before);
        }
        if torn.is_some() {
            self.count(Budget::Crashes.words());
            self.plan.tears.pop();
        }
        torn
    }

    #[inline(always)]
    fn log(&mut self, kind: TransitionKind, node: Option<NodeId>, torn: Option<CrashPoint>) {
        self.run.events += 1;
        if self.keeps_log {
            // No call can change a copy, so it need not be read again after each.
            let mut digest = self.digest;
            self.queue.now.hash(&mut digest);
            let wanted = (self.hashed != Hashed::Nothing).then_some(&mut digest);
            self.run.log.record((kind, torn), &self.out, &*self.machine, wanted);
            if let Some(state) = node.and_then(|node| self.system.nodes[node.index()].state) {
                if self.hashed == Hashed::EachState {
                    self.machine.digest_of(state).hash(&mut digest);
                }
                if self.audits > 0 {
                    self.audit(state);
                }
            }
            self.digest = digest;
        }
        self.doing = None;
        if !self.queue.marks.is_empty() {
            self.run.marks.extend(self.queue.marks.drain(..).map(|mark| mark.name));
        }
        let judges = self.judges_state || self.system.broken.is_some();
        // Nothing is moved if there is no violation.
        if judges
            && self.run.finding.is_none()
            && let Some(violation) = self.judge(node)
        {
            self.run.finding = Some(violation);
        }
        if !self.goals.is_empty() && self.run.finding.is_none() {
            self.follow_goals();
        }
    }

    /// Gives a state its number among those before it. That shows whether its `Eq` and `Hash`
    /// agree, which this engine does not need, and all others do.
    #[cold]
    fn audit(&mut self, state: State) {
        self.audits -= 1;
        if self.instance.machine.keeps_states() {
            self.machine.move_to(&*self.instance.machine, state);
        }
    }

    /// The first property that is violated after an event that changed this node.
    #[inline(always)]
    fn judge(&self, node: Option<NodeId>) -> Option<Finding> {
        let Simulator { evaluator, system, .. } = self;
        let judge = |node| evaluator.node(&*self.machine, system, node);
        if let Some(violation) = evaluator.system(&*self.machine, system) {
            return Some(violation);
        }
        match node {
            Some(node) => judge(node),
            // A world starts all of its nodes at once.
            None if self.run.events == 1 => NodeId::all(self.instance.nodes()).find_map(judge),
            None => None,
        }
    }
}
