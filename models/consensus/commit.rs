//! What the protocols of atomic commit share: their worlds and their properties.
//!
//! A client has node 0 begin one transaction. The other nodes are its participants, and each votes
//! by chance. One that has voted yes is *in doubt* until it learns the decision: it may neither
//! commit nor abort by itself.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::Partition;

use crate::parts::worlds;

pub const COORDINATOR: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Phase {
    #[default]
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// The configuration is the time-out. The call returns the decision.
pub trait Commit: Checkable + Protocol<Config = u32, Op = (), Ret = Phase> {
    fn phase(disk: &Self::Disk) -> Phase;
}

pub const COMMITS: Marker<NodeId> = Marker::new("commits");

pub const AGREE: &str = "all decide the same";
pub const DECIDES: &str = "nobody who is connected stays in doubt";

/// A participant's vote. Mostly it is yes, so that seeds reach a commit.
pub fn says_no<P: Protocol>(ctx: &mut Context<P>) -> bool {
    ctx.choose(2) == 1 && ctx.choose(4) == 0
}

/// What each node has saved.
fn phases<'a, P: Commit>(system: &'a System<'_, P>) -> impl Iterator<Item = (NodeId, Phase)> + 'a {
    NodeId::all(system.nodes.len() as u8).map(|node| (node, P::phase(system.durable(node))))
}

/// Two participants, where time is bounded.
pub fn scenario<P: Commit>() -> Scenario<P> {
    let doubts = |system: &System<'_, P>| {
        let is_cut_off = |node| system.partition == Some(Partition::Isolate(node));
        phases(system).any(|(node, phase)| phase == Phase::Prepared && !is_cut_off(node))
    };
    Scenario::<P>::new()
        .small(|world| worlds::timed(world).clients(1))
        .large(|world| world.delay(0..=2))
        .fifo()
        .nodes_min(2)
        .needs("one client with one call", |_, world| world.clients == 1 && world.calls == 1)
        .configure(|timeout, world| *timeout = 2 * worlds::timeout(world))
        .workload(|_| (COORDINATOR, ()))
        .always(AGREE, |system| {
            let any = |wanted| phases(system).any(|(_, phase)| phase == wanted);
            !(any(Phase::Committed) && any(Phase::Aborted))
        })
        .leads_to(DECIDES, doubts, move |system| !doubts(system))
        .covers([COMMITS.name])
}

/// One node is cut off for ever.
pub fn cut_off<P: Commit>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.small(|world| worlds::cut(world).lasting(true).crashes(0).losses(0)).may_block()
}
