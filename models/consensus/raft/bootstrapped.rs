//! A Raft cluster that starts with a leader, to count what calls cost and to show what needs no
//! timeout.
//!
//! Costs are counted in runs in which no timer fires, so no leader would ever be elected. Here the
//! servers start as if node 0 had won term 1 and committed its no-op entry. The state machine is a
//! register, so that the report can tell reads from writes.
//!
//! Forwarding and PreVote need a configuration with timeouts. In those scenarios node 0 has only
//! just won, and neither heartbeat timers nor election timeouts ever fire.

use models_parts::worlds;
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer};
use seedbed::scenario::{Client, Node};
use seedbed::{Shown, holds};

use super::log::{Log, Term};
use super::{
    Bug, ChangeMembers, ClientRequest, Config, ExtensionBug, LeaderState, MsgOf, NoOp,
    OperatorTimer, Order, PreVoteGranted, Raft, Reads, Role, StartElection, Timer, Timing,
    VoteGranted,
};

const LEADER: NodeId = NodeId(0);

type Server = Raft<Register<u32>>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Bootstrapped(Server);

impl Protocol for Bootstrapped {
    types!(
        Config = Config<Register<u32>>,
        Msg = (Term, MsgOf<Register<u32>>),
        Timer = Timer,
        Disk = <Server as Protocol>::Disk,
        Op = register::Op<u32>,
        Ret = register::Ret<u32>,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut server = in_server(ctx, Server::boot);
        if ctx.config.timing.is_some() {
            (server.log.term, server.log.vote) = (1, Some(LEADER));
            in_server(ctx, |ctx| match ctx.me {
                LEADER => server.become_leader(ctx),
                _ => server.recognize_leader(LEADER, ctx),
            });
        } else if server.current_term() == 0 {
            let entries = vec![(1, NoOp)];
            let log = Log { term: 1, vote: Some(LEADER), snapshot: None, entries };
            let role = match ctx.me {
                LEADER => Role::Leader(LeaderState::default()),
                _ => Role::Follower(Some(LEADER)),
            };
            server = Server { log, role, commit_index: 1, ..server };
        }
        Bootstrapped(server)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let input = match input {
            Call(call, op) => Call(call, op),
            Cancel(call) => Cancel(call),
            Fired(timer) => Fired(timer),
            Recv(from, msg) => Recv(from, msg),
        };
        in_server(ctx, |ctx| self.0.step(input, ctx));
    }

    fn node_role(node: NodeId, config: &Self::Config) -> Option<&'static str> {
        Server::node_role(node, config)
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        Server::show_msg(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        Server::show_timer(timer)
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        Server::show_disk(disk)
    }

    fn show_state(Bootstrapped(server): &Self) -> Shown {
        Server::show_state(server)
    }
}

/// Runs a step of the server, and performs its effects.
fn in_server<T>(
    ctx: &mut Context<Bootstrapped>,
    step: impl FnOnce(&mut Context<Server>) -> T,
) -> T {
    let layer = Layer::<Bootstrapped, Server> {
        config: |config| config,
        disk: |disk| disk,
        timer: |timer| Some(timer),
    };
    let (result, effects) = ctx.within(&layer, step);
    for effect in effects {
        ctx.put(match effect {
            Effect::Save(disk) => Effect::Save(disk),
            Effect::Sync => Effect::Sync,
            Effect::Send(to, msg) => Effect::Send(to, msg),
            Effect::Arm(timer, delay) => Effect::Arm(timer, delay),
            Effect::Disarm(timer) => Effect::Disarm(timer),
            Effect::Reply(call, outcome) => Effect::Reply(call, outcome),
            Effect::Item(call, ret) => Effect::Item(call, ret),
            Effect::Mark(mark) => Effect::Mark(mark),
        });
    }
    result
}

pub fn scenarios() -> Vec<Scenario<Bootstrapped>> {
    let config = Config { reads: Reads::Index, ..Config::default() };
    let bootstrapped = Scenario::<Bootstrapped>::with_config(config)
        .named("raft/bootstrapped")
        .about("A leader answers a write or a read after one round trip, without any timer.")
        .rare(|_| true)
        .rare_timers(0)
        .large(|world| world.nodes(5).clients(3).calls(4).crashes(2).rare_timers(2))
        .configure(|config, world| config.members = world.nodes as u8)
        // Nothing is retransmitted, and only a leader answers.
        .adapt(|scenario| {
            match worlds::loses(&scenario.params) || scenario.params.faults.rare_timers > 0 {
                true => scenario.may_block(),
                false => scenario,
            }
        })
        .workload(|client| match (client.id + client.number) % 2 {
            0 => (LEADER, register::Op::Write(client.unique())),
            _ => (LEADER, register::Op::Read),
        })
        .linearizable(Register::default())
        .never_deployed("it has no heartbeats, so its servers depose healthy leaders")
        .deployable()
        .gives(&["linearizable"], Register::default(), |op, ret| Some((*op, ret.copied())))
        .costs("Read", (8, 2), "ReadIndex: 1 round trip from the leader to all followers")
        .costs("Write", (8, 2), "1 round trip from the leader to all followers (Ongaro)");
    let farewell = farewell();
    vec![
        bootstrapped,
        no_timeouts(),
        farewell.clone(),
        farewell
            .variant("waits-for-timeout")
            .with_bug(Bug::NoFarewell)
            .violates(PROMPT)
            .about("A follower ignores its leader's PreVote until its own election timeout."),
        farewell
            .variant("keeps-leader")
            .with_bug(ExtensionBug::VotesDuringLease)
            .violates(FREED)
            .about("A follower grants its leader's PreVote, but does not give up that leader."),
    ]
}

const PROMPT: &str = "without faults, no work waits for a timeout";
const FREED: &str = "a server that grants a vote has given up its leader";

/// A cluster in which only the operator's timers fire. Clients alternate between reads and writes.
fn prompt(orders: &'static [Order]) -> Scenario<Bootstrapped> {
    // The world is asynchronous, so the lengths have no meaning.
    let timing = Some(Timing { heartbeat: 1, beats: 1, lease: 2, patience: (4, 4), stagger: 0 });
    let config = Config { reads: Reads::Index, members: 2, orders, timing, ..Config::default() };
    let cluster = Scenario::<Bootstrapped>::with_config(config)
        .named("raft/no-timeouts")
        .large(|world| world.calls(6))
        .in_the_end(PROMPT, has_no_work_left)
        // A follower answers once it learns the commit index, which may take a heartbeat.
        .may_block()
        .deployable();
    worlds::without_timeouts(&cluster, |timer| !matches!(timer, OperatorTimer(_)))
}

fn read_or_write(client: &Client<'_, Bootstrapped>) -> register::Op<u32> {
    match (client.id + client.number) % 2 {
        0 => register::Op::Read,
        _ => register::Op::Write(client.unique()),
    }
}

/// A third server joins, and gets one entry at a time. The second client calls a follower.
fn no_timeouts() -> Scenario<Bootstrapped> {
    prompt(&[ChangeMembers(&[0, 1], &[0, 1, 2])])
        .about("Requests are forwarded, and entries replicated, without waiting for a heartbeat.")
        .with(|config| config.batch = 1)
        .fifo()
        .needs("three nodes", |_, world| world.nodes == 3)
        .workload(|client| (NodeId(u8::from(client.id == 1)), read_or_write(client)))
}

/// The leader is told to start an election, for which it needs its follower's vote. A delayed
/// AppendEntries may arrive between its PreVote and its RequestVote.
fn farewell() -> Scenario<Bootstrapped> {
    prompt(&[StartElection])
        .variant("farewell")
        .about("A leader's own PreVote or RequestVote frees its followers before their timeouts.")
        .small(|world| world.nodes(2).clients(1).calls(2))
        // Otherwise a rejection may be overtaken, and only a heartbeat repairs the follower's log.
        .needs("two nodes and one client", |_, world| (world.nodes, world.clients) == (2, 1))
        .workload(|client| (LEADER, read_or_write(client)))
        .monitor_nodes(FREED, (), |(), event, node| match (event, node) {
            (Event::Sent(voter, to, (_, PreVoteGranted | VoteGranted)), Some(server))
                if server.0.heard_from_leader =>
            {
                Err(format!("{voter} supports {to}, but still counts on a leader"))
            }
            _ => Ok(()),
        })
}

/// Whether a leader has carried out the operator's commands, has committed and replicated its whole
/// log, has answered its own calls, and has logged those of its followers.
fn has_no_work_left(system: &System<'_, Bootstrapped>) -> bool {
    let Some(leader) = system.nodes().find(|node| node.0.leads()) else {
        let terms = Vec::from_iter(system.nodes().map(|node| node.0.current_term()));
        return holds!(false, "no server is a leader, and their terms are {terms:?}");
    };
    let Server { log, commit_index, .. } = &leader.0;
    let is_done = |order: &Order| match order {
        StartElection => log.term > 1,
        _ => log.members(*commit_index).is_some(),
    };
    let is_logged = |call: &CallId| {
        log.entries.iter().any(|(_, command)| matches!(command, ClientRequest(id, _) if id == call))
    };
    let is_served = |node: Node<'_, Bootstrapped>| {
        let (id, length) = (node.id, node.0.log.length());
        let mut calls = node.0.pending_requests.keys();
        let waiting = calls.find(|call| id == leader.id || !is_logged(call));
        holds!(node.0.log.last() == log.last(), "{id} has {length} of {} entries", log.length())
            && waiting.is_none_or(|call| holds!(false, "{call} waits at {id}"))
    };
    let (id, length) = (leader.id, log.length());
    holds!(*commit_index == length, "{id} has committed {commit_index} of {length} entries")
        && holds!(system.config.orders.iter().all(is_done), "{id} has not carried out a command")
        && system.nodes().all(is_served)
}
