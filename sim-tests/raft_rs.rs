//! `raft-rs/*`: TiKV's published `raft` crate, hosted as a node of a world.
//!
//! Raft is Ongaro and Ousterhout's (USENIX ATC 2014; Ongaro's thesis, 2014); the text under test is
//! the crate, not ours. A node wraps its `RawNode<MemStorage>` and keeps the contract of its
//! `Ready`: a leader's messages may leave at once (thesis, 10.2.1), everybody else's only after the
//! hard state and the log are on disk. A register is replicated over it. Reads go through the log,
//! too; a call is proposed again until it is applied, and applied once (thesis, 6.3).
//!
//! A library's state can be neither copied nor compared, so these worlds are only simulated. The
//! crate draws its election timeout from the thread's own generator: here the range holds one
//! value, and the jitter comes from the length of a tick, which the world draws.
//!
//! Guaranteed, under losses, duplicates, partitions, pauses, and crashes that tear steps and lose
//! unsynced saves: one leader in a term, a committed entry never changes, the register is
//! linearizable, and calls return once all has healed. Each broken variant forgets one duty of the
//! host, not of the crate: saving, syncing, saving before sending, applying once, or reading
//! through the log.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState, Message};
use raft::storage::MemStorage;
use raft::{RawNode, StateRole};
use serde::{Deserialize, Serialize};

use seedbed::judge::object::{Object, Register, register};
use seedbed::prelude::*;
use seedbed::protocol::Delay;
use seedbed::run::{Runner, SimulateReport};
use seedbed::scenario::{AnyScenario, Client, Expect, PartitionKind};
use seedbed::simulate::SimulateOptions;
use seedbed::world::digest_of;

/// Heartbeats come every so many ticks, elections after so many without one.
const HEARTBEAT_TICKS: usize = 2;
const ELECTION_TICKS: usize = 8;
/// How long a tick takes: its spread is what parts the candidates.
const TICK: Delay = Delay { lo: 10, hi: 16 };
/// After so many ticks an open call is proposed again.
const PATIENCE_TICKS: u32 = 3;

const ONE_LEADER: &str = "one leader in a term";
const COMMITTED_STAYS: &str = "committed entries never change";
const NO_PANIC: &str = "the library does not panic";

type Op = register::Op<u16>;
type Ret = register::Ret<u16>;

const REGISTER: Register<u16> = Register { initial: 0 };

/// The switches: each broken variant turns one.
#[derive(Clone, Copy, Debug)]
struct Config {
    pre_vote: bool,
    saves_hard_state: bool,
    saves_log: bool,
    syncs: bool,
    saves_before_sending: bool,
    applies_once: bool,
    reads_through_log: bool,
}

/// A message of the crate's, as it goes over the wire.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Wire(Vec<u8>);

impl Wire {
    fn of(message: &Message) -> Wire {
        Wire(message.write_to_bytes().expect("the crate's messages can be written"))
    }

    fn open(&self) -> Message {
        Message::parse_from_bytes(&self.0).expect("links do not corrupt messages")
    }
}

impl fmt::Debug for Wire {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let m = self.open();
        write!(f, "{:?} of term {}", m.get_msg_type(), m.term)?;
        write!(f, " ({}@{}, commit {}", m.index, m.log_term, m.commit)?;
        match m.entries.len() {
            0 => {}
            n => write!(f, ", {n} entries")?,
        }
        write!(f, "{})", if m.reject { ", rejects" } else { "" })
    }
}

/// What a node keeps on its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Disk {
    term: u64,
    vote: u64,
    commit: u64,
    /// The entries from index 1 on, each as the crate writes it.
    log: Vec<Vec<u8>>,
}

impl Disk {
    fn keep(&mut self, entries: &[Entry]) {
        for entry in entries {
            let at = usize::try_from(entry.index - 1).expect("logs are short");
            self.log.truncate(at);
            self.log.push(entry.write_to_bytes().expect("the crate's entries can be written"));
        }
    }

    fn storage(&self, nodes: u8) -> MemStorage {
        let voters: Vec<u64> = NodeId::all(nodes).map(peer).collect();
        let storage = MemStorage::new_with_conf_state((voters, vec![]));
        let entries = self.log.iter().map(|bytes| Entry::parse_from_bytes(bytes));
        let entries: Vec<_> = entries.map(|entry| entry.expect("a disk keeps entries")).collect();
        let mut hard_state = HardState::default();
        (hard_state.term, hard_state.vote, hard_state.commit) = (self.term, self.vote, self.commit);
        storage.wl().append(&entries).expect("entries are appended to an empty log");
        storage.wl().set_hardstate(hard_state);
        storage
    }
}

/// What is proposed: a call, by its name, so that it can be applied once.
type Command = (CallId, Op);

type Raw = RawNode<MemStorage>;

/// A node: the crate's, and the register that is replicated over it.
struct Raft {
    /// `None` once the library has panicked: then the node does nothing any more.
    raw: Option<Raw>,
    disk: Disk,
    register: u16,
    /// The last call of each process that was applied.
    applied: BTreeMap<ProcessId, u16>,
    applied_term: u64,
    /// The open calls at this node, and the ticks since they were proposed.
    open: BTreeMap<CallId, (Op, u32)>,
    /// The term in which this node last came to lead.
    led: u64,
}

impl Protocol for Raft {
    types!(Config = Config, Msg = Wire, Disk = Disk, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let (cfg, me, disk) = (ctx.config, ctx.me, ctx.disk().clone());
        let config = raft::Config {
            id: peer(me),
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            min_election_tick: ELECTION_TICKS,
            max_election_tick: ELECTION_TICKS + 1,
            max_size_per_msg: 1 << 20,
            pre_vote: cfg.pre_vote,
            check_quorum: cfg.pre_vote,
            ..raft::Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let storage = disk.storage(ctx.nodes().len() as u8);
        let raw = within_library(|| RawNode::new(&config, storage, &logger));
        if raw.is_none() {
            ctx.mark("panics", peer(me));
        }
        if !disk.log.is_empty() {
            ctx.mark("restarts with a log", peer(me));
        }
        ctx.arm((), TICK);
        Raft {
            raw: raw.map(|raw| raw.expect("the configuration is valid")),
            disk,
            register: REGISTER.init(),
            applied: BTreeMap::new(),
            applied_term: 0,
            open: BTreeMap::new(),
            led: 0,
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let cfg = ctx.config;
        let Some(mut raw) = self.raw.take() else { return };
        let me = raw.raft.id;
        let stepped = within_library(|| {
            self.take(cfg, &mut raw, input, ctx);
            self.make_ready(cfg, &mut raw, ctx);
            raw
        });
        if stepped.is_none() {
            ctx.mark("panics", me);
        }
        self.raw = stepped;
    }
}

impl Raft {
    fn take(&mut self, cfg: &Config, raw: &mut Raw, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            // An error says that a message was stale or a proposal dropped: both come again.
            Input::Recv(_, wire) => drop(raw.step(wire.open())),
            Input::Fired(()) => {
                raw.tick();
                self.propose_again(raw, ctx);
                ctx.arm((), TICK);
            }
            Input::Call(call, Op::Read) if !cfg.reads_through_log => {
                ctx.reply(call, Ret::Value(self.register));
            }
            Input::Call(call, op) => {
                self.open.insert(call, (op, 0));
                propose(raw, call, op);
            }
            Input::Cancel(call) => drop(self.open.remove(&call)),
        }
    }

    fn propose_again(&mut self, raw: &mut Raw, ctx: &mut Context<Self>) {
        for (call, (op, ticks)) in &mut self.open {
            *ticks = (*ticks + 1) % PATIENCE_TICKS;
            if *ticks == 0 {
                ctx.mark("proposes again", call.number.into());
                propose(raw, *call, *op);
            }
        }
    }

    /// Does what the crate asks for: save, send, apply, in the order that it demands.
    fn make_ready(&mut self, cfg: &Config, raw: &mut Raw, ctx: &mut Context<Self>) {
        while raw.has_ready() {
            let mut ready = raw.ready();
            if raw.raft.state == StateRole::Leader && self.led < raw.raft.term {
                self.led = raw.raft.term;
                ctx.mark("leads", self.led);
            }
            send(ready.take_messages(), ctx);
            let promises = ready.take_persisted_messages();
            if cfg.saves_before_sending {
                self.save(cfg, raw.store(), &ready, ctx);
                send(promises, ctx);
            } else {
                send(promises, ctx);
                self.save(cfg, raw.store(), &ready, ctx);
            }
            self.apply(cfg, ready.take_committed_entries(), ctx);
            let mut light = raw.advance(ready);
            if let Some(commit) = light.commit_index() {
                self.disk.commit = commit;
                raw.store().wl().mut_hard_state().commit = commit;
            }
            send(light.take_messages(), ctx);
            self.apply(cfg, light.take_committed_entries(), ctx);
            raw.advance_apply();
        }
    }

    /// Hard state and entries go to the crate's storage, where it reads them, and to the disk.
    fn save(
        &mut self,
        cfg: &Config,
        storage: &MemStorage,
        ready: &raft::Ready,
        ctx: &mut Context<Self>,
    ) {
        if ready.hs().is_none() && ready.entries().is_empty() {
            return;
        }
        storage.wl().append(ready.entries()).expect("entries follow one another");
        if let Some(hard_state) = ready.hs() {
            storage.wl().set_hardstate(hard_state.clone());
        }
        if let Some(hard_state) = ready.hs().filter(|_| cfg.saves_hard_state) {
            let disk = &mut self.disk;
            (disk.term, disk.vote) = (hard_state.term, hard_state.vote);
            disk.commit = hard_state.commit;
        }
        if cfg.saves_log {
            self.disk.keep(ready.entries());
        }
        ctx.save(self.disk.clone());
        // A commit index alone may be lost: the next leader says it again.
        if ready.must_sync() && cfg.syncs {
            ctx.sync();
        }
    }

    fn apply(&mut self, cfg: &Config, entries: Vec<Entry>, ctx: &mut Context<Self>) {
        for entry in entries {
            let print = digest_of(&(entry.term, entry.data.to_vec())) >> 24;
            ctx.mark("applies", entry.index << 40 | print);
            if entry.index > 1 && entry.term > self.applied_term {
                ctx.mark("commits after a change of leader", entry.term);
            }
            self.applied_term = entry.term;
            if !entry.data.is_empty() {
                let (call, op) = serde_json::from_slice(&entry.data).expect("a command");
                self.apply_command(cfg, call, op, ctx);
            }
        }
    }

    /// Applies a call once, however often it was proposed, and answers it if it was made here.
    fn apply_command(&mut self, cfg: &Config, call: CallId, op: Op, ctx: &mut Context<Self>) {
        let before = self.applied.get(&call.process).is_some_and(|last| *last >= call.number);
        if before && cfg.applies_once {
            ctx.mark("applied before", call.number.into());
            return;
        }
        let ret = REGISTER.apply(&mut self.register, &op);
        self.applied.insert(call.process, call.number);
        if self.open.remove(&call).is_some() {
            ctx.reply(call, ret);
        }
    }
}

/// Runs the library's code. It panics where what it is told contradicts what it was promised:
/// `None`, and quietly, since that is an outcome here.
fn within_library<T>(run: impl FnOnce() -> T) -> Option<T> {
    thread_local!(static WITHIN: Cell<bool> = const { Cell::new(false) });
    static QUIET: Once = Once::new();
    QUIET.call_once(|| {
        let loud = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !WITHIN.get() {
                loud(info);
            }
        }));
    });
    WITHIN.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    WITHIN.set(false);
    result.ok()
}

/// A leader appends the call, a follower forwards it; where no leader is known it is dropped.
fn propose(raw: &mut Raw, call: CallId, op: Op) {
    let command: Command = (call, op);
    let data = serde_json::to_vec(&command).expect("commands are plain data");
    drop(raw.propose(Vec::new(), data));
}

fn peer(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

fn send(messages: Vec<Message>, ctx: &mut Context<Raft>) {
    for message in messages {
        let to = u8::try_from(message.to - 1).expect("peers are nodes");
        ctx.send(NodeId(to), Wire::of(&message));
    }
}

impl Hash for Raft {
    /// What can be seen of the crate's state, and all of our own.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.disk, self.register, &self.applied, self.applied_term).hash(hasher);
        (&self.open, self.led, self.raw.is_some()).hash(hasher);
        let Some(raft) = self.raw.as_ref().map(|raw| &raw.raft) else { return };
        (raft.term, raft.vote, raft.leader_id, raft.state as u8).hash(hasher);
        let log = &raft.raft_log;
        (log.committed, log.applied, log.persisted, log.last_index()).hash(hasher);
        (raft.election_elapsed, raft.randomized_election_timeout()).hash(hasher);
        for (id, progress) in raft.prs().iter().collect::<BTreeMap<_, _>>() {
            (id, progress.matched, progress.next_idx).hash(hasher);
        }
    }
}

impl fmt::Debug for Raft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(raft) = self.raw.as_ref().map(|raw| &raw.raft) else {
            return f.write_str("Raft, after a panic");
        };
        f.debug_struct("Raft")
            .field("role", &raft.state)
            .field("term", &raft.term)
            .field("vote", &raft.vote)
            .field("last", &raft.raft_log.last_index())
            .field("commit", &raft.raft_log.committed)
            .field("register", &self.register)
            .field("open", &self.open)
            .finish_non_exhaustive()
    }
}

/// Writes and reads in turn, at one node after another; no two writes write the same.
fn next_call(client: &Client<Raft>) -> (NodeId, Op) {
    let node = (client.id + client.number * 2) % client.params.nodes as u16;
    let write = Op::Write(client.id * 100 + client.number + 1);
    let op = if (client.id + client.number).is_multiple_of(2) { write } else { Op::Read };
    (NodeId(node as u8), op)
}

fn scenario() -> Scenario<Raft> {
    let config = Config {
        pre_vote: false,
        saves_hard_state: true,
        saves_log: true,
        syncs: true,
        saves_before_sending: true,
        applies_once: true,
        reads_through_log: true,
    };
    Scenario::<Raft>::only_simulated(config)
        .named("raft-rs/register")
        .params(params())
        .large(|world| world)
        .workload(next_call)
        .monitor(ONE_LEADER, BTreeMap::new(), |leaders, event| match event {
            Event::Marked(node, Mark { name: "leads", value: term }) => {
                match leaders.insert(*term, *node) {
                    Some(other) if other != *node => {
                        Err(format!("{other} and {node} both lead in term {term}"))
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        })
        .monitor(COMMITTED_STAYS, BTreeMap::new(), |committed, event| match event {
            Event::Marked(node, Mark { name: "applies", value }) => {
                let (index, print) = (value >> 40, value & ((1 << 40) - 1));
                match committed.insert(index, print) {
                    Some(before) if before != print => {
                        Err(format!("{node} applies another entry at index {index}"))
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        })
        .monitor(NO_PANIC, (), |(), event| match event {
            Event::Marked(node, Mark { name: "panics", .. }) => {
                Err(format!("the library panics at {node}"))
            }
            _ => Ok(()),
        })
        .linearizable(REGISTER)
        .covers(COVERS)
}

/// The interesting cases: without them a pass would mean little.
const COVERS: [&str; 6] = [
    "leads",
    "applies",
    "commits after a change of leader",
    "restarts with a log",
    "proposes again",
    "applied before",
];

/// The crate as it is to be used, and hosts that forget a duty: each scenario with as many seeds as
/// it takes to find that out.
fn variants() -> Vec<(Scenario<Raft>, u64)> {
    let register = scenario();
    let broken = |name, change: fn(&mut Config), property| {
        register.variant(name).with(change).violates(property)
    };
    vec![
        (register.clone(), 300),
        // With pre-votes, and leaders that check their quorum.
        (register.variant("pre-vote").with(|config| config.pre_vote = true), 300),
        // After a crash a node votes twice in a term.
        (broken("forgets-vote", |config| config.saves_hard_state = false, ONE_LEADER), 2_000),
        // The library sees that an entry is missing.
        (broken("forgets-log", |config| config.saves_log = false, NO_PANIC), 100),
        // A crash loses what was promised.
        (broken("no-sync", |config| config.syncs = false, NO_PANIC), 300),
        // A promise leaves before it is on disk, and the crash comes in between.
        (broken("send-first", |config| config.saves_before_sending = false, NO_PANIC), 2_000),
        // A call that was proposed twice is applied twice: an old write comes back.
        (broken("applies-twice", |config| config.applies_once = false, "linearizable"), 1_000),
        // A node reads what it has applied itself: others are ahead of it.
        (broken("local-read", |config| config.reads_through_log = false, "linearizable"), 100),
    ]
}

fn params() -> Params {
    Params::default()
        .clients(3)
        .calls(4)
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .losses(10)
        .duplicates(10)
        .partitions(2)
        .crashes(4)
        .torn(2)
        .lost_saves(4)
        .pauses(1)
}

fn simulate(scenario: Scenario<Raft>, seeds: u64) -> SimulateReport {
    let broken = scenario.expect != Expect::Holds;
    let options = SimulateOptions {
        seeds: 0..seeds,
        jobs: 2,
        until_failure: broken,
        refine: 0,
        check_determinism: !broken,
        progress: false,
    };
    let scenario = AnyScenario::from(scenario);
    scenario.simulate(&scenario.large, Runner::Fast, &options).expect("it can be simulated")
}

/// Under all faults nothing is broken, every interesting case is met, and a seed fixes everything,
/// although the library has a source of chance of its own.
#[test]
fn the_published_raft_crate_holds() {
    let correct = variants().into_iter().filter(|(scenario, _)| scenario.expect == Expect::Holds);
    for (scenario, seeds) in correct {
        let name = scenario.name.clone();
        let report = simulate(scenario, seeds);
        let broken = report.violations.iter().map(|v| (v.seed, &v.violation));
        let broken = broken.collect::<Vec<_>>();
        assert!(broken.is_empty(), "{}: {broken:?}", name);
        assert!(report.nondeterministic.is_empty(), "{:?}", report.nondeterministic);
        for mark in COVERS {
            assert!(report.marks.contains(mark), "{}: no run {mark}", name);
        }
        assert!(report.changed_by_faults * 3 > report.runs, "faults change too little: {report}");
    }
}

/// Each duty of the host is needed: without it the promised property breaks within some seeds.
#[test]
fn a_careless_host_is_found() {
    for (scenario, all) in variants() {
        let Expect::Violates(property) = scenario.expect else { continue };
        let name = scenario.name.clone();
        let report = simulate(scenario, all);
        let broken = report.violations.first().map(|found| found.violation.property.as_str());
        assert_eq!(broken, Some(property), "{name}: {report}");
    }
}
