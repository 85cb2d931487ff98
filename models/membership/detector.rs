//! The scenarios and properties that the failure detectors share.
//!
//! These scenarios let a crashed node restart, and model a permanent failure as a partition
//! that isolates a node forever. A detector is *complete* if all other nodes then declare that node
//! dead. It is *eventually accurate* if no node considers a live node dead forever. Both are
//! liveness properties, from Chandra and Toueg, *Unreliable Failure Detectors for Reliable
//! Distributed Systems* (JACM 1996), <https://doi.org/10.1145/226643.226647>.

use std::collections::BTreeSet;

use seedbed::holds;
use seedbed::prelude::*;
use seedbed::protocol::Checkable;

use crate::parts::worlds;

/// A failure detector. A call returns the nodes that the detector considers dead.
pub trait Detector: Checkable + Protocol<Op = (), Ret = BTreeSet<NodeId>, Config: Default> {
    fn dead(&self) -> BTreeSet<NodeId>;
}

pub const COMPLETE: &str = "complete";
pub const ACCURATE: &str = "accurate in the end";

/// The node that has failed, which is the isolated node, if there is one.
pub fn died<P: Protocol>(system: &System<'_, P>) -> Option<NodeId> {
    worlds::isolated(system)
}

fn is_complete<P: Detector>(system: &System<'_, P>) -> bool {
    let Some(failed) = died(system) else { return true };
    system.nodes().all(|node| {
        holds!(
            node.id == failed || node.dead().contains(&failed),
            "{failed} is isolated forever, but {} does not consider it dead",
            node.id
        )
    })
}

pub fn is_accurate<P: Detector>(system: &System<'_, P>) -> bool {
    let mut living = system.nodes().filter(|node| Some(node.id) != died(system));
    living.all(|node| {
        node.dead().into_iter().all(|dead| {
            holds!(Some(dead) == died(system), "{} considers {dead} dead, which is alive", node.id)
        })
    })
}

/// The base scenario: three nodes, without clients in the small world.
pub fn scenario<P: Detector>() -> Scenario<P> {
    Scenario::<P>::new()
        .fifo()
        .nodes_min(3)
        .small(|world| worlds::timed(world).clients(0))
        .large(|world| world.nodes(4).clients(2).calls(30).delay(0..=1))
        .workload(|client| (client.next_node(), ()))
}

/// Lets one node fail permanently, and checks completeness.
pub fn dying<P: Detector>(scenario: Scenario<P>) -> Scenario<P> {
    let dying = scenario.small(|world| worlds::cut(world).lasting(true));
    dying.leads_to(COMPLETE, |system| !is_complete(system), is_complete)
}

/// Checks eventual accuracy: every false suspicion is eventually withdrawn.
pub fn accurate<P: Detector>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.leads_to(ACCURATE, |system| !is_accurate(system), is_accurate)
}
