//! The calls that clients can make in a state: those of the workload, and those of the final phase.
//!
//! A workload may make choices. In an action, these come before the choices of the node's step.

use crate::protocol::{Chooser, NodeId};
use crate::world::base::Op;
use crate::world::base::panics::catch;
use crate::world::step::{Input, Transition, TransitionKind, next_choices};
use crate::world::system::Status;

use super::global_state::World;
use super::offers::{Draws, Listing, NodeStep};
use super::wide_choices::next_within_bound;

/// What a workload does with one list of choices.
struct Drawn {
    taken: Vec<u32>,
    /// The number of values of each choice.
    arities: Vec<u32>,
    /// The call; `None` if the workload is not well-formed for these choices.
    call: Option<(NodeId, Op)>,
}

impl World {
    /// Adds the next call of client `n`, if the client can make it now.
    pub(crate) fn add_calls(&self, n: usize, actions: &mut impl Listing) {
        if self.system.workload_chooses(n) {
            self.add_chosen_calls(n, actions);
        } else if let Some((node, op)) = self.system.next_call(n) {
            self.add_call(self.call_step(n, node, op), actions);
        } else if let Some(call) = self.enabled_final_call(n) {
            // Faults end before the step, so no crash tears it.
            let step = NodeStep { may_fail: false, ..self.call_step(n, call.node, call.op) };
            self.add_call(step, actions);
        }
    }

    /// Adds a call of client `n` for each list of the workload's choices that the listing wants.
    fn add_chosen_calls(&self, n: usize, actions: &mut impl Listing) {
        if let Draws::Near(wanted) = actions.draws() {
            let mut drawn = self.draw(n, wanted.to_vec());
            // A choice that is out of range ends the workload early.
            if drawn.call.is_none() {
                drawn = self.draw(n, drawn.taken);
            }
            self.add_drawn(n, drawn, actions);
            return;
        }
        let mut next = Some(Vec::new());
        while let Some(listed) = next {
            let drawn = self.draw(n, listed);
            next = next_within_bound(&drawn.taken, &drawn.arities);
            if self.add_drawn(n, drawn, actions) && actions.draws() == Draws::First {
                return;
            }
        }
    }

    /// The calls that the workload of client `n` can choose, each with its choices. These are the
    /// first `most` lists of choices, and up to `most` lists for each choice of `near` that differ
    /// from `near` only there.
    #[doc(hidden)]
    pub fn chosen_calls(
        &self,
        n: usize,
        near: &[u32],
        most: usize,
    ) -> Vec<(Vec<u32>, TransitionKind)> {
        if !self.system.workload_chooses(n) {
            return Vec::new();
        }
        let mut all = Vec::new();
        for (index, arity) in self.draw(n, near.to_vec()).arities.into_iter().enumerate() {
            for value in (0..arity).take(most) {
                let mut listed = near.to_vec();
                listed.resize(near.len().max(index + 1), 0);
                listed[index] = value;
                all.push(self.draw(n, listed));
            }
        }
        let after = |last: &Drawn| Some(self.draw(n, next_choices(&last.taken, &last.arities)?));
        all.extend(std::iter::successors(Some(self.draw(n, Vec::new())), after).take(most));
        let with_event = |Drawn { taken, call, .. }| {
            call.map(|(node, op)| (taken, self.call_step(n, node, op).kind))
        };
        all.into_iter().filter_map(with_event).collect()
    }

    fn draw(&self, n: usize, listed: Vec<u32>) -> Drawn {
        let (mut chooser, machine) = (Chooser::listed(listed), self.system.instance.machine());
        let chosen = catch(|| self.system.chosen_call(n, machine, &mut chooser));
        let (taken, arities) = chooser.choices.iter().map(|it| (it.taken, it.of)).unzip();
        Drawn { taken, arities, call: chosen.ok().and_then(Result::ok).flatten() }
    }

    /// Adds a drawn call if its node takes calls, and returns whether it does.
    fn add_drawn(&self, n: usize, drawn: Drawn, actions: &mut impl Listing) -> bool {
        match drawn.call {
            Some((node, _)) if !self.system.takes_calls(node) => return false,
            Some((node, op)) => {
                let step = NodeStep { drawn: drawn.taken, ..self.call_step(n, node, op) };
                self.add_call(step, actions);
            }
            // This action reports that the workload is not well-formed.
            None => {
                actions.push(Transition {
                    choices: drawn.taken,
                    ..self.system.first_option(n).into()
                });
            }
        }
        true
    }

    fn call_step(&self, n: usize, node: NodeId, op: Op) -> NodeStep {
        let call = self.system.next_call_id(n);
        NodeStep::new(TransitionKind::Call(call, node, op), node, Input::Call(call, op))
    }

    /// Adds a call. At a node that has crashed permanently or has not joined, it runs no handler.
    fn add_call(&self, step: NodeStep, actions: &mut impl Listing) {
        if self.system.node(step.node).status != Status::Up {
            actions.push(Transition { choices: step.drawn, ..step.kind.into() });
        } else {
            self.add_step(step, actions);
        }
    }
}
