//! Which steps may be in a cycle, judged by the steps of each node alone.
//!
//! In a cycle, each node returns to its value, and each message that arrives is sent again. Most
//! steps fail one of these tests, so the search for cycles need not follow them.

use crate::check::scc;
use crate::check::state::ids::{Id, ValueId};
use crate::protocol::NodeId;
use crate::world::{DigestSet, TransitionKind};

/// A step without a fault, or a tick, as one node sees it.
#[derive(PartialEq, Eq, Hash)]
pub struct Move {
    pub node: NodeId,
    pub from: ValueId,
    pub to: ValueId,
    pub kind: TransitionKind,
    /// The deliveries of the messages that it sends.
    pub sent: Vec<TransitionKind>,
    pub changes_node: bool,
    pub changes_monitors: bool,
}

/// What may be in a cycle.
#[derive(Default)]
pub struct Recurrence {
    /// For each node and value, its strongly connected component.
    components: Vec<Vec<u32>>,
    deliveries: DigestSet<TransitionKind>,
    /// Whether any step but a tick may be in a cycle, and any that changes a node's state or disk.
    pub has_step: bool,
    pub has_change_of_node: bool,
    /// Whether a step that changes no node may be in a cycle, although it is a restart or changes a
    /// monitor. The fair rounds to quiescence don't judge such a cycle by its states.
    pub has_hidden_change: bool,
}

impl Recurrence {
    /// Removes the moves that can't be in a cycle of the others, until all that are left can.
    /// `values` has the number of values of each node.
    pub fn of(mut moves: Vec<&Move>, values: &[usize]) -> Recurrence {
        loop {
            let mut edges = Vec::from_iter(values.iter().map(|count| vec![Vec::new(); *count]));
            for step in &moves {
                edges[step.node.index()][step.from.index()].push(step.to.word());
            }
            let recurrence = Recurrence {
                components: edges.iter().map(|edges| scc::numbered(edges)).collect(),
                deliveries: moves.iter().flat_map(|step| step.sent.iter().copied()).collect(),
                has_step: moves.iter().any(|step| !matches!(step.kind, TransitionKind::Tick(_))),
                has_change_of_node: moves.iter().any(|step| step.changes_node),
                has_hidden_change: moves.iter().any(|step| {
                    let is_restart = matches!(step.kind, TransitionKind::Restart(_));
                    !step.changes_node && (is_restart || step.changes_monitors)
                }),
            };
            let before = moves.len();
            moves.retain(|it| {
                recurrence.has_move(it.node, it.from, it.to) && recurrence.has_action(it.kind)
            });
            if moves.len() == before {
                return recurrence;
            }
        }
    }

    pub fn has_move(&self, node: NodeId, from: ValueId, to: ValueId) -> bool {
        let components = &self.components[node.index()];
        components.get(from.index()) == components.get(to.index())
    }

    pub fn has_action(&self, kind: TransitionKind) -> bool {
        !matches!(kind, TransitionKind::Deliver(..)) || self.deliveries.contains(&kind)
    }
}
