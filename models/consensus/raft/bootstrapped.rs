//! A Raft cluster that starts with a leader, to count what calls cost.
//!
//! Costs are counted in runs in which no timer fires, so no leader would ever be elected. Here the
//! servers start as if node 0 had won term 1 and committed its no-op entry. The state machine is a
//! register, so that the report can tell reads from writes.

use models_parts::worlds;
use seedbed::Shown;
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer};

use super::log::{Log, Term};
use super::{Config, LeaderState, MsgOf, NoOp, Raft, Reads, Role, Timer};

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
        if server.current_term() == 0 {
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
        .deployable()
        .gives(&["linearizable"], Register::default(), |op, ret| Some((*op, ret.copied())))
        .costs("Read", (8, 2), "ReadIndex: 1 round trip from the leader to all followers")
        .costs("Write", (8, 2), "1 round trip from the leader to all followers (Ongaro)");
    vec![bootstrapped]
}
