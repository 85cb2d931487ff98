//! Shard migration: shards move between nodes while clients write.
//!
//! Node 0 is the router. It assigns each shard to the less loaded of the next two nodes on the ring
//! (<cite>Byers, Considine and Mitzenmacher, Simple load balancing for distributed hash tables,
//! 2003</cite>). When a node joins or leaves, each migration begins a new *epoch* of its shard. The
//! old owner stops serving, and sends the shard together with the calls that it has applied. The
//! new owner accepts the shard only if the epoch is new. The router retransmits writes and
//! migrations until they are acknowledged, and all state is on disk.
//!
//! Guarantees: a shard has at most one owner, and no write is lost or applied twice. Eventually,
//! each shard is at the node that the last change of members assigns to it.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, drift.

mod words;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::Node;
use seedbed::{Shown, holds, show};

use crate::memory::shared_counter::{ALL_COUNT, counts_once};
use crate::parts::{recovery, worlds};

use super::ring::Ring;

const ROUTER: NodeId = NodeId(0);
const FIRST: NodeId = NodeId(1);

pub type Epoch = u32;

#[derive(Debug, PartialEq)]
pub enum Bug {
    TwoRings,
    NoEpoch,
    ForgetsCalls,
}

/// A further bug that a variant can inject.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RouterBug {
    /// The router does not balance again after a migration, so it misses changes during one.
    BalancesOnce,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    pub shards: usize,
    pub timeout: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Appends to a shard, and returns the index of the write in that shard.
    Write(usize),
    Join(NodeId),
    /// Removes a node. It fails for the last node.
    Leave(NodeId),
}

/// The result of a write: its shard, and its index in that shard.
pub type Ret = Option<(usize, usize)>;

/// The messages. Each is sent together with the number of its shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Write(CallId),
    Written(CallId, usize),
    Give(Epoch, NodeId),
    Shard(Epoch, Vec<CallId>),
    Has(Epoch),
}

/// What a node knows of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Shard {
    epoch: Epoch,
    owner: NodeId,
    /// At the router: the destination of a migration in progress.
    next: Option<NodeId>,
    writes: Vec<CallId>,
    /// The number of initial writes that deduplication ignores. It is 0 except with `ForgetsCalls`.
    forgotten: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Sharded {
    shards: Vec<Shard>,
    /// At the router: the members. `open` holds the pending writes.
    members: Vec<NodeId>,
    open: Vec<(CallId, usize)>,
}

const MOVES: Marker<Epoch> = Marker::new("a shard moves with its writes");
const OLD_COPY: Marker<Epoch> = Marker::new("a shard comes again");

impl Protocol for Sharded {
    types!(Config = Config, Msg = (usize, Msg), Disk = Option<Sharded>, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let shard = Shard { epoch: 0, owner: FIRST, next: None, writes: Vec::new(), forgotten: 0 };
        let first = Sharded {
            shards: vec![shard; ctx.config.shards],
            members: vec![FIRST],
            open: Vec::new(),
        };
        let node = ctx.disk().clone().unwrap_or(first);
        if !node.requests().is_empty() {
            ctx.arm((), ctx.config.timeout);
        }
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if ctx.me == ROUTER {
            return self.route(input, ctx);
        }
        let Recv(_, (id, msg)) = input else { return };
        if let Some((to, answer)) = self.shards[id].answer(msg, ctx) {
            self.save(ctx);
            ctx.send(to, (id, answer));
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == ROUTER { "router" } else { "server" })
    }

    fn show_msg((shard, msg): &(usize, Msg)) -> Shown {
        words::message(*shard, msg)
    }

    fn show_timer((): &()) -> Shown {
        show!("retransmission timer")
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Write(shard) => show!(Write { shard }),
            Op::Join(_) | Op::Leave(_) => Shown::debug(op),
        }
    }

    fn show_ret(ret: &Ret) -> Shown {
        ret.map_or_else(|| show!(Done), |(shard, index)| show!(Written { shard, index }))
    }

    fn show_disk(disk: &Option<Sharded>) -> Shown {
        disk.as_ref().map_or_else(|| show!(empty), words::state)
    }

    fn show_state(node: &Self) -> Shown {
        words::state(node)
    }
}

impl Shard {
    fn answer(&mut self, msg: Msg, ctx: &mut Context<Sharded>) -> Option<(NodeId, Msg)> {
        match msg {
            Msg::Write(call) if self.owner == ctx.me => {
                if !self.writes[self.forgotten..].contains(&call) {
                    self.writes.push(call);
                }
                Some((ROUTER, Msg::Written(call, self.writes.iter().position(|it| *it == call)?)))
            }
            Msg::Give(epoch, to) if epoch > self.epoch => {
                if !ctx.has(Bug::TwoRings) {
                    self.owner = to;
                }
                Some((to, Msg::Shard(epoch, self.writes.clone())))
            }
            Msg::Shard(epoch, _) if epoch <= self.epoch && !ctx.has(Bug::NoEpoch) => {
                ctx.mark(OLD_COPY, epoch);
                Some((ROUTER, Msg::Has(epoch)))
            }
            Msg::Shard(epoch, writes) => {
                writes.first().inspect(|_| ctx.mark(MOVES, epoch));
                let forgotten = if ctx.has(Bug::ForgetsCalls) { writes.len() } else { 0 };
                *self = Shard { epoch, owner: ctx.me, next: None, writes, forgotten };
                Some((ROUTER, Msg::Has(epoch)))
            }
            _ => None,
        }
    }
}

impl Sharded {
    fn route(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (mut sent, mut answer) = (self.requests(), None);
        match input {
            Call(call, Op::Write(shard)) => self.open.push((call, shard)),
            Call(call, Op::Leave(node)) if self.members == [node] => return ctx.fail(call),
            Call(call, op @ (Op::Join(node) | Op::Leave(node))) => {
                self.members.retain(|other| *other != node);
                self.members.extend((op == Op::Join(node)).then_some(node));
                self.balance();
                answer = Some((call, None));
            }
            Recv(_, (id, Msg::Written(call, place))) if self.open.contains(&(call, id)) => {
                self.open.retain(|it| it.0 != call);
                answer = Some((call, Some((id, place))));
            }
            Recv(from, (id, Msg::Has(epoch))) if self.shards[id].epoch == epoch => {
                (self.shards[id].owner, self.shards[id].next) = (from, None);
                if !ctx.has(RouterBug::BalancesOnce) {
                    self.balance();
                }
            }
            Fired(()) => sent.clear(),
            _ => return,
        }
        self.save(ctx);
        answer.into_iter().for_each(|(call, ret)| ctx.reply(call, ret));
        let requests = self.requests();
        if requests.is_empty() {
            ctx.disarm(());
        }
        for (to, msg) in requests.into_iter().filter(|it| !sent.contains(it)) {
            ctx.send(to, msg);
            ctx.arm((), ctx.config.timeout);
        }
    }

    /// The router's unacknowledged requests.
    fn requests(&self) -> Vec<(NodeId, (usize, Msg))> {
        let shards = self.shards.iter().enumerate();
        let moves = shards.filter_map(|(id, it)| Some((id, Msg::Give(it.epoch, it.next?))));
        let all = self.open.iter().map(|(call, id)| (*id, Msg::Write(*call))).chain(moves);
        all.map(|msg| (self.shards[msg.0].owner, msg)).collect()
    }

    /// Starts a migration for each shard that is on the wrong node and not already moving.
    fn balance(&mut self) {
        for (to, shard) in
            placed(self.shards.len(), &self.members).into_iter().zip(&mut self.shards)
        {
            if shard.next.is_none() && shard.owner != to {
                (shard.epoch, shard.next) = (shard.epoch + 1, Some(to));
            }
        }
    }

    fn save(&self, ctx: &mut Context<Self>) {
        ctx.save(Some(self.clone()));
        ctx.sync();
    }
}

/// The node of each shard: of its next two nodes on the ring, the one with fewer shards so far.
pub fn placed(shards: usize, members: &[NodeId]) -> Vec<NodeId> {
    let (mut ring, mut placed) = (Ring::new(4), Vec::new());
    members.iter().for_each(|node| ring.join(&node.0.to_string()));
    for shard in 0..shards {
        let mut nodes = ring.clockwise(&format!("shard{shard}")).flat_map(str::parse).map(NodeId);
        let first = nodes.next().expect("shards need a ring with a node");
        let second = nodes.find(|node| *node != first).unwrap_or(first);
        let load = |node| placed.iter().filter(|it| **it == node).count();
        placed.push(if load(second) < load(first) { second } else { first });
    }
    placed
}

const ONE: &str = "one owner";
const ONCE: &str = "each write once";
const SETTLED: &str = "each shard reaches its node";

/// Whether the router's members reflect the last change, and each shard is served where it belongs.
fn is_settled(system: &System<'_, Sharded>) -> bool {
    let Some(Sharded { members, shards, .. }) = system.state(ROUTER) else { return false };
    let is_current = system.last(0).is_none_or(|(op, outcome)| {
        let is_reflected = match (op, outcome) {
            (Op::Join(node), Outcome::Ok(_)) => members.contains(node),
            (Op::Leave(node), Outcome::Ok(_)) => !members.contains(node),
            (Op::Leave(node), Outcome::Failed) => *members == [*node],
            _ => true,
        };
        holds!(is_reflected, "the router's members are {members:?} after {op:?}")
    });
    let places = placed(shards.len(), members);
    is_current
        && shards.iter().enumerate().all(|(id, Shard { owner, .. })| {
            let is_served = system.state(*owner).is_some_and(|it| it.shards[id].owner == *owner);
            holds!(is_served, "the router sends shard {id} to {owner}, which does not serve it")
                && holds!(
                    places.get(id) == Some(owner),
                    "shard {id} is at {owner}, but belongs at {} for the members {members:?}",
                    places[id]
                )
        })
}

fn have_no_common_shard(one: &Node<'_, Sharded>, other: &Node<'_, Sharded>) -> bool {
    let mut shards = one.shards.iter().zip(&other.shards).enumerate();
    shards.all(|(id, (ours, theirs))| {
        holds!(
            ours.owner != one.id || theirs.owner != other.id,
            "{} and {} both own shard {id}",
            one.id,
            other.id
        )
    })
}

/// The scenarios. The first client repeatedly makes the next node join and the oldest leave. The
/// other clients write.
pub fn scenarios() -> Vec<Scenario<Sharded>> {
    let shards = Scenario::<Sharded>::new()
        .named("shards/epochs")
        .about("A shard migrates with its applied calls, and only a newer epoch replaces it.")
        .small(|world| worlds::cut(world).calls(2).duplicates(1).pause(1))
        .large(|world| worlds::crashing(worlds::rough(world)).nodes(4).clients(3).calls(8))
        .configure(|config, world| {
            (config.shards, config.timeout) =
                (world.nodes.max(3) as usize - 2, worlds::timeout(world));
        })
        .nodes_min(3)
        .workload(|client| {
            let node = |n: u16| NodeId(1 + (u32::from(n) % (client.params.nodes - 1)) as u8);
            let op = match (client.id, client.number) {
                (0, number) if number % 2 == 0 => Op::Join(node(number / 2 + 1)),
                (0, number) => Op::Leave(node(number / 2)),
                (id, number) => Op::Write(usize::from(id + number) % client.config.shards),
            };
            (ROUTER, op)
        })
        .each_pair(ONE, have_no_common_shard)
        .each_node(ONCE, |node| {
            node.shards.iter().flat_map(|it| it.writes.split_last()).all(|(last, rest)| {
                holds!(!rest.contains(last), "{} has applied {last} after {rest:?}", node.id)
            })
        })
        .monitor(ALL_COUNT, Vec::new(), |counts, event| {
            let Event::Ended(_, Outcome::Ok(Some((shard, place)))) = event else { return Ok(()) };
            counts.resize_with(counts.len().max(shard + 1), Default::default);
            counts_once(&mut counts[*shard], *place as u32 + 1)
                .map_err(|_| format!("two writes return index {place} of shard {shard}"))
        })
        .covers([MOVES.name, OLD_COPY.name])
        .deployable();
    let all_faults = shards
        .variant("all-faults")
        .about("Under every kind of fault, each shard ends at the node that the ring assigns.")
        .small(|world| world.clients(1).calls(4).partitions(0).duplicates(0))
        .small(|world| world.crashes(3).torn(2).power_losses(1))
        .large(|world| {
            world.nodes(5).calls(7).duplicates(10).crashes(4).torn(3).cancels(3).drift(1)
        })
        .unaffected(["drift"], "the timeout allows for it")
        .in_the_end(SETTLED, is_settled)
        .covers([]);
    vec![
        shards.clone(),
        shards
            .breaks(Bug::TwoRings, ONE)
            .about("The old owner keeps serving a shard after the handover, so it has two owners."),
        shards
            .breaks(Bug::NoEpoch, ALL_COUNT)
            .about("Without epochs, a duplicated handover overwrites newer writes."),
        shards
            .breaks(Bug::ForgetsCalls, ONCE)
            .about("The new owner does not know the applied calls, and applies a retry again."),
        all_faults.clone(),
        all_faults
            .breaks(RouterBug::BalancesOnce, SETTLED)
            .about("A node leaves while a shard moves to it, and the shard stays there."),
    ]
}
