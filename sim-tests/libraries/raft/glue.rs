//! Hosts a `RawNode` of the `raft` crate, and keeps the contract of its `Ready`.

mod disk;
pub mod register;

use ::raft::eraftpb::Message;
use ::raft::storage::MemStorage;
use ::raft::{RawNode, StateRole};
use seedbed::library::{Context, Input, Library, Opaque};
use seedbed::prelude::*;
use seedbed::protocol::{Delay, Shown};

use super::config::{Bug, Config, node_of};
use disk::Disk;
use register::{Op, Replica, Ret};

/// The crate draws election timeouts from `thread_rng`, so their range has only one value. The
/// length of a tick varies instead, and that breaks ties between candidates.
const TICK: Delay = Delay { lo: 10, hi: 16 };

pub const LEADS: Marker<u64> = Marker::new("leads");

pub struct Raft {
    raw: RawNode<MemStorage>,
    replica: Replica,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct View {
    is_leader: bool,
    term: u64,
    vote: u64,
    last_index: u64,
    replica: Replica,
}

impl Library for Raft {
    types!(Config = Config, Msg = Opaque<Message>, Disk = Disk, Op = Op, Ret = Ret);
    type View = View;

    fn boot(ctx: &mut Context<Self>) -> Self {
        let config = ctx.config.for_node(ctx.me);
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raw = RawNode::new(&config, disk::load(ctx), &logger).expect("a valid configuration");
        ctx.arm((), TICK);
        Raft { raw, replica: Replica::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            // An error means that a proposal was dropped. Its origin will repeat it.
            Recv(_, message) => drop(self.raw.step(message.get())),
            Fired(()) => {
                while !self.raw.tick() && ctx.config.skips_idle_ticks {}
                self.replica.tick(&mut self.raw, ctx);
                ctx.arm((), TICK);
            }
            Call(call, op) => self.replica.call(call, op, &mut self.raw, ctx),
            Cancel(call) => self.replica.cancel(call),
        }
        while self.raw.has_ready() {
            self.handle_ready(ctx);
        }
    }

    fn view(&self) -> View {
        let raft = &self.raw.raft;
        View {
            is_leader: raft.state == StateRole::Leader,
            term: raft.term,
            vote: raft.vote,
            last_index: raft.raft_log.last_index(),
            replica: self.replica.clone(),
        }
    }

    fn show_msg(message: &Opaque<Message>) -> Shown {
        Shown::debug(&message.msg_type)
            .field("term", &message.term)
            .field("index", &message.index)
            .field("commit", &message.commit)
            .field_if(!message.entries.is_empty(), "entries", &message.entries.len())
            .field_if(message.reject, "reject", &true)
    }
}

impl Raft {
    /// A leader's messages may leave at once, and all others only after the save.
    fn handle_ready(&mut self, ctx: &mut Context<Self>) {
        let mut ready = self.raw.ready();
        let has_new_leader = ready.ss().is_some_and(|soft| soft.leader_id != ::raft::INVALID_ID);
        if has_new_leader && self.raw.raft.state == StateRole::Leader {
            ctx.mark(LEADS, self.raw.raft.term);
        }
        send(ready.take_messages(), ctx);
        if ctx.has(Bug::SendBeforeSave) {
            send(ready.take_persisted_messages(), ctx);
        }
        disk::save(&self.raw, &ready, ctx);
        send(ready.take_persisted_messages(), ctx);
        self.replica.confirm_reads(ready.take_read_states());
        self.replica.apply(ready.take_committed_entries(), ctx);
        let mut light = self.raw.advance(ready);
        send(light.take_messages(), ctx);
        self.replica.apply(light.take_committed_entries(), ctx);
        self.raw.advance_apply();
        if has_new_leader {
            self.replica.propose_open_calls(&mut self.raw, ctx);
        }
    }
}

fn send(messages: Vec<Message>, ctx: &mut Context<Raft>) {
    for message in messages {
        ctx.send(node_of(message.to), Opaque::new(message));
    }
}
