//! A replicated state machine: a log of commands, in which Paxos decides each slot.
//!
//! This is section 3 of <cite>Lamport, The Part-Time Parliament (TOCS 1998)</cite>,
//! <https://doi.org/10.1145/279227.279229>, without a leader. Every server proposes its clients'
//! commands in the first slot whose decision it does not know, and moves to the next slot if
//! another command was chosen. It responds to a request, including a read, once the command is in
//! its own log.
//!
//! Guarantees: the object is linearizable, even across crashes, because acceptors persist their
//! state before they respond. A client retransmits a request until it gets a response, so a command
//! may be chosen in two slots. Each server applies only the first (Ongaro, *Consensus: Bridging
//! Theory and Practice*, 2014, section 6.3, <https://github.com/ongardie/dissertation>).
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::judge::object::{Kv, Object};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::NoDroppingPartition;
use seedbed::scenario::{CALLS_RETURN, Clocks};
use seedbed::{Shown, holds, show};

use crate::consensus::synod::{self, Acceptor, Reaction, Rules, Synod};
use crate::consensus::words;
use crate::parts::words::map;
use crate::parts::{recovery, worlds};

use super::sessions::{Sessions, SessionsOf};
use super::words::{Requester, request};
use super::{Node, all_faults, appends, timely};

#[derive(Debug, PartialEq)]
pub enum Bug {
    AppliesAgain,
    LocalReads,
}

settings! {
    #[derive(Clone, Copy)]
    pub struct Config<O> {
        pub object: O,
        pub rules: Rules,
    }
    switches { applies_again = true => AppliesAgain, local_reads = true => LocalReads }
}

impl<O> Config<O> {
    /// The configuration that replicates `object`. The scenario sets the number of servers.
    pub fn new(object: O) -> Self {
        Config::of(object, Rules::of(0))
    }
}

pub type Slot = u16;

/// A request, as stored in the log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Command<Op> {
    id: CallId,
    op: Op,
}

impl<Op: Debug> Command<Op> {
    fn show(&self) -> Shown {
        show!(Command { id: request(self.id), op: self.op })
    }
}

type Msg<Op> = (Slot, synod::Msg<Command<Op>>);
type Log<Op> = BTreeMap<Slot, Acceptor<Command<Op>>>;

/// A server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replicated<O: Object> {
    slots: BTreeMap<Slot, Synod<Command<O::Op>>>,
    /// The first slot that is not applied.
    next: Slot,
    state: SessionsOf<O>,
    /// The requests that this server has to answer.
    open: BTreeMap<CallId, O::Op>,
}

const FOLLOWS: Marker<Requester> = Marker::new("follows");

impl<O: Object + Eq + Hash> Protocol for Replicated<O> {
    types!(Config = Config<O>, Msg = Msg<O::Op>, Disk = Log<O::Op>, Op = O::Op, Ret = O::Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let log = ctx.disk().clone().into_iter();
        let slots = log.map(|(slot, acceptor)| (slot, Synod::of(acceptor))).collect();
        let state = Sessions::new(ctx.config.object.init());
        let mut server = Replicated { slots, next: 0, state, open: BTreeMap::new() };
        server.apply(ctx);
        server
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(id, op) if ctx.has(Bug::LocalReads) && ctx.config.object.reads(&op) => {
                ctx.reply(id, self.state.read(&ctx.config.object, &op));
            }
            Call(id, op) => {
                // If a request comes again, a message between servers may be lost, too.
                let comes_again = self.open.insert(id, op).is_some();
                if comes_again || !self.proposes() {
                    self.propose(ctx);
                }
            }
            Recv(from, msg) => self.vote(from, msg, ctx),
            _ => {}
        }
    }

    fn node_role(_: NodeId, _: &Config<O>) -> Option<&'static str> {
        Some("server")
    }

    fn show_msg((slot, msg): &Msg<O::Op>) -> Shown {
        words::message(Some(*slot), msg, Command::show)
    }

    fn show_disk(log: &Log<O::Op>) -> Shown {
        let show = |(slot, acceptor)| (slot, words::acceptor("Slot", acceptor, Command::show));
        show!(Disk { slots: map(log.iter().map(show)) })
    }

    fn show_state(server: &Self) -> Shown {
        let show = |(slot, synod)| (slot, words::show_instance("Slot", synod, Command::show));
        let slots = map(server.slots.iter().map(show));
        let pending = map(server.open.iter().map(|(id, op)| (request(*id), op)));
        let shown = show!(Server { slots, next_slot_to_apply: server.next, pending });
        server.state.add_fields(shown, request)
    }
}

impl<O: Object + Eq + Hash> Replicated<O> {
    /// Whether this server leads a ballot in the current slot.
    fn proposes(&self) -> bool {
        self.slots.get(&self.next).is_some_and(|synod| synod.proposer.is_some())
    }

    /// Proposes the oldest request in the first slot whose decision this server does not know.
    fn propose(&mut self, ctx: &mut Context<Self>) {
        let Some((id, op)) = self.open.first_key_value() else { return };
        let command = Command { id: *id, op: op.clone() };
        let synod = self.slots.entry(self.next).or_insert_with(|| Synod::of(Acceptor::default()));
        let prepare = synod.propose(ctx.me, command);
        self.save(ctx);
        ctx.broadcast(ctx.config.rules.others(ctx.me), (self.next, prepare));
    }

    /// Handles another server's message. Changes are saved before the answer is sent.
    fn vote(&mut self, from: NodeId, (slot, msg): Msg<O::Op>, ctx: &mut Context<Self>) {
        let mut synod = self.slots.get(&slot).cloned().unwrap_or(Synod::of(Acceptor::default()));
        let voted = synod.acceptor.clone();
        let answer = synod.hear(&ctx.config.rules, ctx.me, from, msg);
        if synod.acceptor.decided {
            synod.proposer = None;
        }
        let changed = synod.acceptor != voted;
        if synod != Synod::of(Acceptor::default()) {
            self.slots.insert(slot, synod);
        }
        if changed {
            self.save(ctx);
        }
        match answer {
            Reaction::Silence => {}
            Reaction::Back(msg) => ctx.send(from, (slot, msg)),
            Reaction::All(msg) | Reaction::Chosen(msg) => {
                ctx.broadcast(ctx.config.rules.others(ctx.me), (slot, msg));
            }
        }
        let before = self.next;
        self.apply(ctx);
        if self.next > before && !self.proposes() {
            self.propose(ctx);
        }
    }

    /// Applies the decided commands in log order, and answers the server's own requests.
    fn apply(&mut self, ctx: &mut Context<Self>) {
        while let Some(Command { id, op }) = self.slots.get(&self.next).and_then(Synod::decision) {
            let again = ctx.has(Bug::AppliesAgain);
            let ret = self.state.apply(&ctx.config.object, *id, op, again);
            let (id, is_own) = (*id, self.open.remove(id).is_some());
            self.next += 1;
            match ret {
                Some(ret) if is_own => ctx.reply(id, ret),
                _ => ctx.mark(FOLLOWS, Requester(id.process)),
            }
        }
    }

    fn save(&self, ctx: &mut Context<Self>) {
        ctx.save(self.slots.iter().map(|(n, synod)| (*n, synod.acceptor.clone())).collect());
        ctx.sync();
    }
}

const DURABLE: &str = "decisions are durable";

/// Whether every decision that a server knows would survive a power loss on a majority.
fn decisions_are_durable(system: &System<'_, Node<Replicated<Kv>>>) -> bool {
    let rules = &system.config.service.rules;
    let is_durable = |slot: &Slot, command: &Command<_>| {
        let has_voted = |server: &NodeId| {
            let vote = system.durable(*server).get(slot).and_then(|it| it.accepted.as_ref());
            vote.is_some_and(|(_, voted)| voted == command)
        };
        let voters = || NodeId::all(rules.servers).filter(has_voted);
        holds!(
            voters().count() >= rules.quorum(),
            "{} is decided in slot {slot}, but only {:?} of {} servers have synced a vote for it",
            command.show(),
            Vec::from_iter(voters()),
            rules.servers
        )
    };
    system.nodes().all(|node| {
        let Node::Server(server) = node.state() else { return true };
        let mut slots = server.slots.iter();
        slots.all(|(slot, synod)| synod.decision().is_none_or(|it| is_durable(slot, it)))
    })
}

/// The scenarios: a map on two servers, or on three in the large world. With a third server the
/// small worlds have more than a million states. The scenarios of Paxos itself (`paxos`,
/// `cas-paxos`) have three acceptors.
pub fn scenarios() -> Vec<Scenario<Node<Replicated<Kv>>>> {
    let correct = voting(appends::<Replicated<Kv>>(Config::new(Kv)))
        .named("service/replicated")
        .about("A map on a log decided by Paxos, which applies each command once.")
        .small(|world| world.nodes(3).clients(1))
        .large(|world| world.nodes(6).clients(3))
        .needs("two more nodes than clients", |_, world| world.nodes >= world.clients + 2)
        .covers([FOLLOWS.name])
        .deployable();
    let logged = correct
        .variant("logged-reads")
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .about("Reads go through the log too, so no client reads a stale value.")
        .small(|world| world.nodes(4).clients(2).losses(0));
    let all = correct
        .variant("replicated-all-faults")
        .about("A map on five servers stays linearizable under all faults together.")
        // Clocks leave room for the read: without them, this world has millions of transitions.
        .small(|world| worlds::timed(world).losses(0).duplicates(1))
        .small(|world| world.crashes(1).torn(1).power_losses(1))
        .large(|world| Params { clocks: Clocks::Asynchronous, delay: None, ..world })
        .large(|world| all_faults(world).nodes(8).calls(3))
        .always(DURABLE, decisions_are_durable);
    vec![
        correct.clone(),
        correct
            .breaks(Bug::AppliesAgain, "linearizable")
            .about("A command that is chosen in two slots is applied twice."),
        logged.clone(),
        logged
            .breaks(Bug::LocalReads, "linearizable")
            .about("A lagging server serves a stale read from its local state.")
            .shows_bug("Well-known mistake", "A server answers reads without asking the others."),
        all.clone(),
        all.breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted server confirms a vote that is only in its page cache."),
        timely(correct.variant("proposes-again"))
            .about("A retransmitted request starts a new ballot, so every call succeeds.")
            .large(|world| world.nodes(4).clients(1)),
    ]
}

/// Makes every node without a client a voting server.
pub fn voting(scenario: Scenario<Node<Replicated<Kv>>>) -> Scenario<Node<Replicated<Kv>>> {
    let scenario = scenario.needs("two servers or more", |config, _| config.servers >= 2);
    scenario.adapt(|scenario| {
        let Params { nodes, clients, .. } = scenario.params;
        let servers = u8::try_from(nodes - clients).expect("a world has few nodes");
        scenario.servers(servers.into()).with(|config| {
            (config.servers, config.service.rules.servers) = (servers, servers);
        })
    })
}
