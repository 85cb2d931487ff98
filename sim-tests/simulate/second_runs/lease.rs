//! A register on three replicas, whose leader serves reads from a lease. A follower promises not to
//! vote for four units after a heartbeat. Both bugs break that promise.

use std::collections::BTreeSet;

use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::{Clocks, InFlight};

#[derive(Debug, PartialEq)]
pub enum Bug {
    VotesDuringLease,
    RestartForgetsLease,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Entry {
    term: u8,
    index: u8,
    value: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    term: u8,
    voted: bool,
    entry: Entry,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Msg {
    Ask(u8, Entry),
    Vote(u8),
    Append(u8, Entry),
    Ack(u8, Entry),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Beat,
    Promise,
    Election,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Put(u32),
    Get,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Role {
    Follower,
    Candidate(BTreeSet<NodeId>),
    Leader { acks: BTreeSet<NodeId>, leased: bool, put: Option<CallId> },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica {
    role: Role,
    promised: bool,
}

#[derive(Clone, Debug)]
pub struct Config {
    unit: u32,
    terms: u8,
}

impl Replica {
    fn follow(&mut self, ctx: &mut Context<Self>) {
        if let Role::Leader { put, .. } = std::mem::replace(&mut self.role, Role::Follower) {
            ctx.disarm(Timer::Beat);
            if let Some(call) = put {
                ctx.give_up(call)
            }
        }
        let unit = ctx.config.unit;
        ctx.arm(Timer::Election, 5 * unit..=6 * unit);
    }

    fn beat(&mut self, ctx: &mut Context<Self>) {
        if let Role::Leader { acks, leased, .. } = &mut self.role {
            (*acks, *leased) = (BTreeSet::from([ctx.me]), false);
            let Disk { term, entry, .. } = *ctx.disk();
            ctx.broadcast(ctx.others(), Msg::Append(term, entry));
            ctx.arm(Timer::Beat, 3 * ctx.config.unit);
        }
    }

    fn lead(&mut self, ctx: &mut Context<Self>) {
        self.role = Role::Leader { acks: BTreeSet::new(), leased: false, put: None };
        let mut disk = ctx.disk().clone();
        disk.entry.term = disk.term;
        ctx.save(disk);
        ctx.disarm(Timer::Election);
        self.beat(ctx);
    }

    fn promise(&mut self, ctx: &mut Context<Self>) {
        self.promised = true;
        ctx.arm(Timer::Promise, 4 * ctx.config.unit);
    }
}

impl Protocol for Replica {
    types!(Msg = Msg, Timer = Timer, Op = Op, Ret = u32, Disk = Disk, Config = Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut me = Replica { role: Role::Follower, promised: false };
        if ctx.disk().term == 0 {
            ctx.save(Disk { term: 1, voted: true, entry: Entry::default() });
            if ctx.me == NodeId(0) {
                me.lead(ctx);
                return me;
            }
            me.promise(ctx);
        } else if !ctx.has(Bug::RestartForgetsLease) {
            me.promise(ctx);
        }
        me.follow(ctx);
        me
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let mut disk = ctx.disk().clone();
        let majority = ctx.nodes().len() / 2 + 1;
        match input {
            Call(call, op) => match (&mut self.role, op) {
                (Role::Leader { leased: true, put: None, .. }, Op::Get) => {
                    ctx.reply(call, disk.entry.value)
                }
                (Role::Leader { leased: true, put: put @ None, acks }, Op::Put(value)) => {
                    disk.entry = Entry { term: disk.term, index: disk.entry.index + 1, value };
                    (*put, *acks) = (Some(call), BTreeSet::from([ctx.me]));
                    ctx.broadcast(ctx.others(), Msg::Append(disk.term, disk.entry));
                    ctx.save(disk);
                }
                _ => ctx.fail(call),
            },
            Fired(Timer::Beat) => self.beat(ctx),
            Fired(Timer::Promise) => self.promised = false,
            Fired(Timer::Election) if disk.term < ctx.config.terms => {
                self.follow(ctx);
                self.role = Role::Candidate(BTreeSet::from([ctx.me]));
                (disk.term, disk.voted) = (disk.term + 1, true);
                ctx.broadcast(ctx.others(), Msg::Ask(disk.term, disk.entry));
                ctx.save(disk);
            }
            Recv(from, Msg::Ask(term, entry)) => {
                if self.promised && !ctx.has(Bug::VotesDuringLease) {
                    return;
                }
                if term > disk.term {
                    (disk.term, disk.voted) = (term, false);
                    self.follow(ctx)
                }
                if term == disk.term && !disk.voted && entry >= disk.entry {
                    disk.voted = true;
                    ctx.send(from, Msg::Vote(term));
                }
                ctx.save(disk);
            }
            Recv(from, Msg::Vote(term)) if term == disk.term => {
                if let Role::Candidate(votes) = &mut self.role {
                    votes.insert(from);
                    if votes.len() >= majority {
                        self.lead(ctx)
                    }
                }
            }
            Recv(from, Msg::Append(term, entry)) if term >= disk.term => {
                self.follow(ctx);
                self.promise(ctx);
                ctx.save(Disk { term, voted: true, entry: entry.max(disk.entry) });
                ctx.send(from, Msg::Ack(term, entry));
            }
            Recv(from, Msg::Ack(term, entry)) if term == disk.term && entry == disk.entry => {
                if let Role::Leader { acks, leased, put } = &mut self.role {
                    acks.insert(from);
                    if acks.len() >= majority {
                        *leased = true;
                        if let Some(call) = put.take() {
                            ctx.reply(call, 0)
                        }
                    }
                }
            }
            _ => {}
        }
    }
}

/// `unit` multiplies every timeout and the longest delay, and so leaves the design as it is.
pub fn lease(unit: u32) -> Scenario<Replica> {
    Scenario::<Replica>::with_config(Config { unit, terms: 2 })
        .named("lease/correct")
        .nodes(3)
        .clients(2)
        .calls(1)
        .clocks(Clocks::Perfect)
        .delay(0..=unit)
        .partitions(1)
        .in_flight(InFlight::Dropped)
        .crashes(1)
        .may_block()
        .configure(|config, params| config.terms = if params.calls > 3 { 100 } else { 2 })
        .workload(|client| {
            let node = NodeId(client.choose(3) as u8);
            (node, if client.id % 2 == 0 { Op::Put(client.unique()) } else { Op::Get })
        })
        .linearizable_as(Register { initial: 0 }, |op, ret| match op {
            Op::Put(value) => Some((register::Op::Write(*value), ret.map(|_| register::Ret::Done))),
            Op::Get => Some((register::Op::Read, ret.map(|value| register::Ret::Value(*value)))),
        })
}
