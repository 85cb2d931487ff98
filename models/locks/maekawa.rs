//! Maekawa's mutual exclusion: a node needs only the votes of its quorum, and any two quorums
//! intersect.
//!
//! The source is <cite>Maekawa, A √N Algorithm for Mutual Exclusion in Decentralized Systems (TOCS
//! 1985)</cite>, <https://doi.org/10.1145/214438.214445>. Each node has one vote, and queues all
//! other requests. Nodes that each hold some of the votes would deadlock. A voter that receives an
//! earlier request therefore *inquires* whether it can have its vote back, and the holder yields
//! the vote once it has *failed* to get another one.
//!
//! In the published algorithm, a voter sends no FAILED to a queued request that an earlier one
//! overtakes. Sanders added that message in *The Information Structure of Distributed Mutual
//! Exclusion Algorithms* (TOCS 1987), <https://doi.org/10.1145/24068.28052>.
//!
//! Guarantees, over reliable FIFO links: mutual exclusion and no starvation. Without contention, an
//! entry takes 3 messages for each voter.
//!
//! Tolerates: delays, pauses.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Links};
use seedbed::{Shown, show};

use super::peers::{self, CHEAP, CONTENDS, GOES_ON, ONE, Op, Stamp};

#[derive(Debug, PartialEq)]
pub enum Bug {
    NoInquiry,
    Published,
    QuorumsApart,
    AsksAll,
}

/// Bugs that matter when a node requests the lock more than once.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RepeatBug {
    /// A request does not advance the clock, so a node with a low id can overtake others forever.
    SameStamp,
    /// A node takes an inquiry about its previous request for one about the current request.
    StaleInquiry,
}

/// The offsets that define the quorums: node `i` asks the nodes `i + d`, modulo the number of
/// nodes, for each offset `d`. An empty list stands for [`offsets`].
pub type Offsets = Vec<u8>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Request(u32),
    /// LOCKED: the sender votes for the receiver's request.
    #[doc(alias = "LOCKED")]
    Vote,
    Failed,
    Inquire,
    /// RELINQUISH: the sender returns the receiver's vote.
    #[doc(alias = "RELINQUISH")]
    Yield,
    Release,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Maekawa {
    clock: u32,
    waiting: Option<Waiting>,
    /// The request that has this node's vote. The others wait in `queue`.
    vote: Option<Stamp>,
    queue: BTreeSet<Stamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Waiting {
    call: CallId,
    votes: BTreeSet<NodeId>,
    inquiries: BTreeSet<NodeId>,
    has_failed: bool,
}

const YIELDS: Marker<NodeId> = Marker::new("a vote is given back");

impl Protocol for Maekawa {
    types!(Config = Offsets, Msg = Msg, Op = Op, Ret = Op);

    fn boot(_: &mut Context<Self>) -> Self {
        Maekawa::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (input, &mut self.waiting) {
            (Call(call, Op::Acquire), waiting) => {
                let (votes, inquiries) = Default::default();
                *waiting = Some(Waiting { call, votes, inquiries, has_failed: false });
                if !ctx.has(RepeatBug::SameStamp) {
                    self.clock += 1;
                }
                ctx.broadcast(quorum(ctx), Msg::Request(self.clock));
            }
            (Call(call, Op::Release), _) => {
                ctx.broadcast(quorum(ctx), Msg::Release);
                ctx.reply(call, Op::Release);
            }
            (Recv(from, Msg::Request(clock)), _) => self.enqueue(Stamp(clock, from), ctx),
            (Recv(_, Msg::Yield), _) => self.queue.extend(self.vote.take()),
            (Recv(_, Msg::Release), _) => self.vote = None,
            (Recv(from, Msg::Vote), Some(waiting)) => waiting.votes.extend([from]),
            (Recv(_, Msg::Failed), Some(waiting)) => waiting.has_failed = true,
            (Recv(from, Msg::Inquire), Some(waiting))
                if waiting.votes.contains(&from) || ctx.has(RepeatBug::StaleInquiry) =>
            {
                waiting.inquiries.insert(from);
            }
            _ => {}
        }
        if self.vote.is_none() {
            self.vote = self.queue.pop_first().inspect(|first| ctx.send(first.1, Msg::Vote));
        }
        if let Some(Waiting { call, .. }) = self.waiting.take_if(|it| it.votes == quorum(ctx)) {
            ctx.reply(call, Op::Acquire);
        }
        if let Some(waiting) = self.waiting.as_mut().filter(|it| it.has_failed) {
            for voter in take(&mut waiting.inquiries) {
                waiting.votes.remove(&voter);
                ctx.mark(YIELDS, voter);
                ctx.send(voter, Msg::Yield);
            }
        }
    }

    fn node_role(_: NodeId, _: &Offsets) -> Option<&'static str> {
        Some("node")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Request(timestamp) => show!(REQUEST { timestamp }),
            Msg::Vote => show!(LOCKED),
            Msg::Failed => show!(FAILED),
            Msg::Inquire => show!(INQUIRE),
            Msg::Yield => show!(RELINQUISH),
            Msg::Release => show!(RELEASE),
        }
    }

    fn show_ret(ret: &Op) -> Shown {
        peers::show_result(ret)
    }

    fn show_state(node: &Self) -> Shown {
        let locked_for = node.vote.as_ref().map(peers::show_request);
        let waiting_queue = Vec::from_iter(node.queue.iter().map(peers::show_request));
        let shown = show!(Node { clock: node.clock, locked_for, waiting_queue });
        let Some(Waiting { call, votes, inquiries, has_failed }) = &node.waiting else {
            return shown;
        };
        shown
            .field("waiting", call)
            .field_if(!votes.is_empty(), "locked_members", votes)
            .field_if(!inquiries.is_empty(), "inquiries", inquiries)
            .field_if(*has_failed, "has_failed", has_failed)
    }
}

impl Maekawa {
    fn enqueue(&mut self, request: Stamp, ctx: &mut Context<Self>) {
        self.clock = self.clock.max(request.0);
        let first = self.queue.first().copied();
        self.queue.insert(request);
        let Some(holder) = self.vote else { return };
        ctx.mark(CONTENDS, request.1);
        match first.filter(|first| *first < holder) {
            _ if request > holder || first.is_some_and(|first| request > first) => {
                ctx.send(request.1, Msg::Failed);
            }
            // The holder already got an inquiry, on behalf of the overtaken request.
            Some(overtaken) if !ctx.has(Bug::Published) => ctx.send(overtaken.1, Msg::Failed),
            None if !ctx.has(Bug::NoInquiry) => ctx.send(holder.1, Msg::Inquire),
            _ => {}
        }
    }
}

fn quorum(ctx: &Context<Maekawa>) -> BTreeSet<NodeId> {
    let (nodes, left_out) = (ctx.nodes().len() as u8, usize::from(ctx.has(Bug::QuorumsApart)));
    let voters = ctx.config.iter().skip(left_out).map(|it| NodeId((ctx.me.0 + it % nodes) % nodes));
    if ctx.has(Bug::AsksAll) { ctx.nodes().collect() } else { voters.collect() }
}

/// The smallest distance between two nodes whose quorums are disjoint.
fn gap(offsets: &[u8], nodes: u32) -> Option<u32> {
    let all = || offsets.iter().map(|it| u32::from(*it) % nodes);
    (0..nodes).find(|gap| !all().any(|one| all().any(|other| (one + gap) % nodes == other)))
}

/// The offsets of small intersecting quorums. For 3 and 7 nodes they are the lines of a projective
/// plane.
pub fn offsets(nodes: u32) -> Offsets {
    let mut offsets = Offsets::new();
    while let Some(gap) = gap(&offsets, nodes) {
        offsets.push(((u32::from(offsets.last().copied().unwrap_or(0)) + gap) % nodes) as u8);
    }
    offsets
}

/// Clients make finitely many calls, so no scenario shows starvation. This property excludes it: a
/// node whose timestamps increase can overtake a waiting request only finitely often.
const INCREASE: &str = "a node's timestamps increase";

/// The monitor of [`INCREASE`]. Its state is the clock of the last request on each link.
fn increase(
    last: &mut BTreeMap<(NodeId, NodeId), u32>,
    event: &Event<'_, Maekawa>,
) -> Result<(), String> {
    let Event::Sent(from, to, Msg::Request(clock)) = event else { return Ok(()) };
    let before = last.insert((*from, *to), *clock).unwrap_or(0);
    if *clock <= before {
        return Err(format!("{from} requests at time {clock}, which is not after {before}"));
    }
    Ok(())
}

const ONE_VOTE: &str = "a voter has one vote";

/// The monitor of [`ONE_VOTE`]. Its state maps each voter to the node that has its vote.
fn one_vote(
    holders: &mut BTreeMap<NodeId, NodeId>,
    event: &Event<'_, Maekawa>,
) -> Result<(), String> {
    match event {
        Event::Sent(voter, to, Msg::Vote) => {
            if let Some(holder) = holders.insert(*voter, *to) {
                return Err(format!("{voter} votes for {to} while {holder} has its vote"));
            }
        }
        Event::Sent(from, voter, Msg::Yield | Msg::Release) if holders.get(voter) == Some(from) => {
            holders.remove(voter);
        }
        _ => {}
    }
    Ok(())
}

/// Two nodes that each enter twice.
fn repeated(inquiries: &Scenario<Maekawa>) -> Scenario<Maekawa> {
    inquiries
        .variant("repeated")
        .about("Nodes enter repeatedly, and ignore an inquiry about an earlier request.")
        .small(|world| world.clients(2).calls(4))
        .large(|world| world.nodes(5).clients(5).calls(6))
        .monitor(INCREASE, BTreeMap::new(), increase)
        .monitor(ONE_VOTE, BTreeMap::new(), one_vote)
        .covers([CONTENDS.name])
}

pub fn scenarios() -> Vec<Scenario<Maekawa>> {
    let mut inquiries = peers::scenario::<Maekawa>(|world| 3 * offsets(world.nodes).len() as u32)
        .named("maekawa/inquiries")
        .about("A node that has failed to get a vote yields its other votes on inquiry.")
        .fifo()
        .configure(|given, world| {
            if given.is_empty() {
                *given = offsets(world.nodes);
            }
        })
        .needs("quorums that meet", |offsets, world| gap(offsets, world.nodes).is_none())
        .covers([YIELDS.name])
        .deployable();
    let alone = inquiries
        .variant("alone")
        .about("Without contention, each voter costs a request, a vote and a release.")
        .needs("a single client, which meets no contention", |_, it| it.clients <= 1)
        .small(|world| world.nodes(7).clients(1))
        .large(|world| world.clients(1).calls(2))
        .covers([]);
    inquiries.properties.retain(|property| property.name() != CHEAP);
    let repeated = repeated(&inquiries);
    let mut crowded = inquiries
        .variant("crowded")
        .about("Three requests contend for one voter, which sends FAILED to the overtaken one.")
        .nodes(4)
        .calls_return();
    // Checking each state for quiescence would take ten times as long.
    crowded.properties.retain(|property| property.name() != GOES_ON);
    vec![
        inquiries.clone(),
        inquiries
            .breaks(Bug::NoInquiry, GOES_ON)
            .about("Three nodes hold one vote each: deadlock."),
        inquiries.breaks(Bug::QuorumsApart, ONE).about("Two quorums are disjoint."),
        inquiries
            .variant("unordered")
            .links(Links::Unordered)
            .violates(GOES_ON)
            .without("FIFO links")
            .about("An inquiry overtakes its vote, and is ignored."),
        peers::lossy(&inquiries),
        crowded.clone(),
        crowded.breaks(Bug::Published, CALLS_RETURN).about(
            "As published: an overtaken request gets no FAILED, keeps its votes, deadlocks.",
        ),
        alone.clone(),
        alone.breaks(Bug::AsksAll, CHEAP).about("A node asks all nodes instead of its quorum."),
        repeated.clone(),
        repeated.breaks(RepeatBug::SameStamp, INCREASE).about("A request keeps the old timestamp."),
        repeated
            .breaks(RepeatBug::StaleInquiry, ONE_VOTE)
            .about("A node yields a vote that it has already released, so the voter votes again."),
    ]
}
