//! What the failure detectors share: their worlds, and the two properties of Chandra and Toueg.
//!
//! A node of a world always restarts. So here a node *dies* by a partition that cuts it off for
//! ever. A detector is *complete* if all others then hold it dead. It is *accurate in the end* if
//! nobody holds a living node dead for ever. Both are liveness properties.

use std::collections::BTreeSet;

use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::Partition;

use crate::parts::worlds;

/// A call returns the nodes that are held dead.
pub trait Detector: Checkable + Protocol<Op = (), Ret = BTreeSet<NodeId>, Config: Default> {
    fn dead(&self) -> BTreeSet<NodeId>;
}

pub const COMPLETE: &str = "complete";
pub const ACCURATE: &str = "accurate in the end";

/// The node that has died.
pub fn died<P: Protocol>(system: &System<'_, P>) -> Option<NodeId> {
    if let Some(Partition::Isolate(node)) = system.partition { Some(node) } else { None }
}

fn is_complete<P: Detector>(system: &System<'_, P>) -> bool {
    let knows = |dead| system.nodes().all(|it| it.id == dead || it.dead().contains(&dead));
    died(system).is_none_or(knows)
}

pub fn is_accurate<P: Detector>(system: &System<'_, P>) -> bool {
    let mut living = system.nodes().filter(|node| Some(node.id) != died(system));
    living.all(|node| node.dead().into_iter().all(|dead| Some(dead) == died(system)))
}

/// Three nodes, which nobody calls in the small world.
pub fn scenario<P: Detector>() -> Scenario<P> {
    Scenario::<P>::new()
        .fifo()
        .nodes_min(3)
        .small(|world| worlds::timed(world).clients(0))
        .large(|world| world.nodes(4).clients(2).calls(30).delay(0..=1))
        .workload(|client| (client.next_node(), ()))
}

/// One of them dies.
pub fn dying<P: Detector>(scenario: Scenario<P>) -> Scenario<P> {
    let dying = scenario.small(|world| worlds::cut(world).lasting(true));
    dying.leads_to(COMPLETE, |system| !is_complete(system), is_complete)
}

/// Whoever is held dead and lives is rehabilitated.
pub fn accurate<P: Detector>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.leads_to(ACCURATE, |system| !is_accurate(system), is_accurate)
}
