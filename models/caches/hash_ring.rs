//! Consistent hashing: routers agree on the node of each key, even if they learn of membership
//! changes in different orders.
//!
//! The algorithm is from <cite>Karger et al., Consistent hashing and random trees (STOC
//! 1997)</cite>, <https://doi.org/10.1145/258533.258660>. Each router has its own [`Ring`], and
//! notifies the other routers when a node joins or leaves. Two of the node names have the same
//! hash.
//!
//! Guarantees: every key maps to a node, unless the ring is empty. A key moves only to a node that
//! joins, or from a node that leaves. Routers with the same members agree, in whatever order those
//! members joined. Eventually, every router knows every change.
//!
//! Tolerates: delays, partitions, pauses. Each change is sent once, so links must be reliable and
//! FIFO, and a partition must hold its messages until it heals.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{Links, Node};
use seedbed::{Shown, holds, show};

use crate::parts::words::map;

use super::ring::{self, Ring, hash};

pub const NODES: [&str; 5] = ["vn-xs4ibwwl", "vn-adwoqc8j", "node1", "node2", "node3"];
const KEYS: [&str; 6] = ["data1", "data2", "data3", NODES[0], NODES[2], NODES[3]];

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// The lookup searches for an index `i` that equals `(i + hash) mod n`.
    NoRing,
    Modulo,
    DropsPoint,
}

/// A node of [`NODES`] joins or leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Change {
    Join(usize),
    Leave(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Router {
    ring: Ring,
    members: [bool; NODES.len()],
    placed: [Option<&'static str>; KEYS.len()],
    /// Whether the last change has moved a key between two nodes that it did not concern.
    has_shuffled: bool,
}

const COLLIDE: Marker<NodeId> = Marker::new("two points collide");

impl Protocol for Router {
    // The configuration is the number of virtual nodes (points on the ring) of each node.
    types!(Config = u32, Msg = Change, Op = Change, Ret = Option<&'static str>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let (members, placed, has_shuffled) = Default::default();
        Router { ring: Ring::new(*ctx.config), members, placed, has_shuffled }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (Call(_, change) | Recv(_, change)) = input else { return };
        let (Change::Join(node) | Change::Leave(node)) = change;
        let (name, joins) = (NODES[node], change == Change::Join(node));
        if ctx.has(Bug::DropsPoint) {
            self.ring.points.retain(|(place, _)| *place != hash(name));
        }
        if joins {
            self.ring.join(name)
        } else {
            self.ring.leave(name)
        }
        self.members[node] = joins;
        if self.members[0] && self.members[1] {
            ctx.mark(COLLIDE, ctx.me);
        }
        let placed = KEYS.map(|key| self.node(key, ctx));
        let mut moves = self.placed.into_iter().zip(placed).filter(|(old, new)| old != new);
        self.has_shuffled = moves.any(|(old, new)| Some(name) != if joins { new } else { old });
        self.placed = placed;
        if let Call(call, _) = input {
            ctx.broadcast(ctx.others(), change);
            ctx.reply(call, placed[0]);
        }
    }

    fn node_role(_: NodeId, _: &u32) -> Option<&'static str> {
        Some("router")
    }

    fn show_msg(change: &Change) -> Shown {
        Self::show_op(change)
    }

    fn show_op(change: &Change) -> Shown {
        match *change {
            Change::Join(node) => show!("Join({:?})", NODES[node]),
            Change::Leave(node) => show!("Leave({:?})", NODES[node]),
        }
    }

    fn show_ret(node: &Option<&'static str>) -> Shown {
        show!(Lookup { key: KEYS[0], node })
    }

    fn show_state(router: &Self) -> Shown {
        let positions = router.ring.points.chunk_by(|one, next| one.0 == next.0);
        let ring = map(positions
            .map(|points| (points[0].0, Vec::from_iter(points.iter().map(|(_, node)| node)))));
        show!(Router { members: router.member_names(), ring, node_of_key: router.node_of_key() })
            .field_if(router.has_shuffled, "has_moved_unrelated_keys", &true)
    }
}

impl Router {
    fn member_names(&self) -> Vec<&'static str> {
        (0..NODES.len()).filter(|node| self.members[*node]).map(|node| NODES[node]).collect()
    }

    /// The keys that have a node, each with that node.
    fn node_of_key(&self) -> Shown {
        map(KEYS.into_iter().zip(self.placed).filter_map(|(key, node)| Some((key, node?))))
    }

    fn node(&self, key: &str, ctx: &Context<Self>) -> Option<&'static str> {
        let nodes: Vec<_> =
            NODES.into_iter().zip(self.members).filter(|it| it.1).map(|it| it.0).collect();
        if ctx.has(Bug::NoRing) {
            (0..nodes.len())
                .find(|i| *i == (i + hash(key) as usize) % nodes.len())
                .map(|i| nodes[i])
        } else if ctx.has(Bug::Modulo) {
            ring::modulo(key, &nodes)
        } else {
            nodes.into_iter().find(|node| self.ring.node(key) == Some(node))
        }
    }
}

const TOTAL: &str = "every key has a node";
const FEW: &str = "keys move only with their node";
const AGREE: &str = "the order of joining does not matter";
const INFORMED: &str = "every router learns every change";

/// Whether every key has a node, unless there are no members.
fn is_total(router: &Node<'_, Router>) -> bool {
    !router.members.contains(&true)
        || KEYS.iter().zip(router.placed).all(|(key, node)| {
            holds!(
                node.is_some(),
                "{} finds no node for the key {key:?}, whose hash is {}, among {:?}",
                router.id,
                hash(key),
                router.member_names()
            )
        })
}

/// Whether two routers map each key to the same node, if they have the same members.
fn agree(one: &Node<'_, Router>, other: &Node<'_, Router>) -> bool {
    one.members != other.members
        || KEYS.iter().enumerate().all(|(index, key)| {
            let (ours, theirs) = (one.placed[index], other.placed[index]);
            holds!(
                ours == theirs,
                "with the same members, {} maps {key:?} to {ours:?}, but {} to {theirs:?}",
                one.id,
                other.id
            )
        })
}

/// Whether each router's members are the nodes whose last change was a join.
fn is_informed(system: &System<'_, Router>) -> bool {
    let mut changes = (0..system.clients.len()).filter_map(|client| system.last(client));
    changes.all(|(change, _)| {
        let (Change::Join(node) | Change::Leave(node)) = *change;
        system.nodes().all(|router| {
            holds!(
                router.members[node] == (*change == Change::Join(node)),
                "{} has the members {:?}, although a client's last call was {}",
                router.id,
                router.member_names(),
                Router::show_op(change)
            )
        })
    })
}

/// The scenarios. Each client makes its own node join and leave.
pub fn scenarios() -> Vec<Scenario<Router>> {
    let ring = Scenario::<Router>::with_config(2)
        .named("hash-ring/virtual-nodes")
        .about("Colliding points are both kept, and the smallest node name wins.")
        .fifo()
        .small(|world| world.nodes(2).clients(4).calls(2))
        .large(|world| world.nodes(3).clients(5).calls(4).partitions(2))
        .workload(|it| {
            let change = if it.number % 2 == 0 { Change::Join } else { Change::Leave };
            (it.node(), change(usize::from(it.id) % NODES.len()))
        })
        .each_node(TOTAL, is_total)
        .each_node(FEW, |router| {
            holds!(
                !router.has_shuffled,
                "at {}, the last join or leave has moved a key between two other nodes",
                router.id
            )
        })
        .each_pair(AGREE, agree)
        .covers([COLLIDE.name])
        .deployable();
    let all_faults = ring
        .variant("all-faults")
        .about("Despite delays, pauses and partitions, all routers end with the same members.")
        .small(|world| world.clients(2))
        .large(|world| world.calls(3).pauses(2))
        .needs("at most one client for each node of the ring", |_, world| {
            world.clients as usize <= NODES.len()
        })
        .in_the_end(INFORMED, is_informed);
    vec![
        ring.clone(),
        ring.breaks(Bug::Modulo, FEW)
            .about("With modulo hashing, a join or a leave moves keys between unrelated nodes."),
        ring.breaks(Bug::NoRing, TOTAL)
            .about("A faulty lookup finds a node only if the number of nodes divides the hash.")
            .shows_bug("Hash ring", "The lookup finds no node for most hashes."),
        ring.breaks(Bug::DropsPoint, AGREE)
            .about("A colliding point replaces the existing one, so the order of joins matters.")
            .shows_bug(
                "stathat/consistent#5",
                "After a collision, a key's node depends on the order of joining.",
            ),
        all_faults.clone(),
        all_faults
            .variant("unordered")
            .links(Links::Unordered)
            .violates(INFORMED)
            .without("links that keep the order")
            .about("A leave overtakes its join, so a router keeps a node that has left."),
    ]
}
