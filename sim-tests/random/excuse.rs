//! What the properties of a case read besides the phases of its nodes.

use seedbed::prelude::*;
use seedbed::world::{self, Disk, Status};

use super::features::Feature::{self, *};
use super::table::HORIZON;

/// A condition under which each property of states counts as true.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Excuse {
    /// Some budget is smaller than at the start.
    AnyFault,
    NoFault,
    /// The budget `lost_saves` is smaller than at the start.
    PowerLoss,
    /// Node 1 has something durable on its disk.
    Saved,
    /// The clock of node 0 shows a time before the horizon.
    Early,
    /// A partition is in effect, or a node is paused.
    Disturbed,
    /// A call of client 0 has ended.
    Answered,
}

/// Each excuse, with features under which it can be true and false.
pub const EXCUSES: [(Excuse, &[Feature]); 10] = [
    (Excuse::AnyFault, &[Faults]),
    (Excuse::AnyFault, &[Faults, FinalPhase]),
    (Excuse::NoFault, &[Faults]),
    (Excuse::NoFault, &[Faults, FinalPhase]),
    (Excuse::NoFault, &[Faults, Resends]),
    (Excuse::PowerLoss, &[Faults, Files]),
    (Excuse::Saved, &[Faults, Disks]),
    (Excuse::Early, &[Horizon]),
    (Excuse::Disturbed, &[Faults]),
    (Excuse::Answered, &[]),
];

impl Excuse {
    /// Whether the excuse applies, as a user's property finds out.
    pub fn applies<P: Protocol>(self, system: &System<'_, P>) -> bool {
        match self {
            Excuse::Early => system.clock(NodeId(0)) < HORIZON,
            Excuse::Saved => *system.durable(NodeId(1)) != P::Disk::default(),
            _ => self.applies_with(system, &system.left),
        }
    }

    /// Whether the excuse applies in a run that has these budgets left.
    pub fn applies_with(self, system: &world::System, left: &world::Faults) -> bool {
        let budgets = &system.instance.params.faults;
        match self {
            Excuse::AnyFault => left != budgets,
            Excuse::NoFault => left == budgets,
            Excuse::PowerLoss => left.lost_saves < budgets.lost_saves,
            Excuse::Saved => system.nodes[1].durable() != Disk::EMPTY,
            Excuse::Early => system.clock(NodeId(0)) < HORIZON,
            Excuse::Disturbed => {
                system.partition.is_some()
                    || system.nodes.iter().any(|node| node.status == Status::Paused)
            }
            Excuse::Answered => system.clients[0].last.is_some(),
        }
    }
}
