//! The scenarios of lazy release consistency with locks, and their properties.
//!
//! They check lazy release consistency, and sequential consistency for programs without data races;
//! `racy` shows that the latter fails if reads take the wrong lock. Each node runs at most one
//! process. Scenarios that lose messages need the retransmitting wrapper `Reliable`.

use std::collections::BTreeMap;

use models_parts::reliable::{self, Reliable, Runs};
use models_parts::twin::WORDS;
use models_parts::worlds;
use seedbed::judge::history::SyncKind;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::{Client, Node, Property};

use crate::variables::{self, Data, Var};

use super::{Bug, CancelBug, Config, LazyRelease, Lock, Op, Ret};
use super::{MERGED, ON_DEMAND, PASSED_ON, STILL_HERE, VALID_AGAIN, WAITS};

const LAZY: &str = "lazy-release";
const SEQUENTIAL: &str = "sequential";
const RETURNS: &str = "every call returns";
const IN_DIFF: &str = "every write gets into a diff";
const ONE_PROCESS: &str = "at most one client for each node, which runs one process";

/// The scenarios that need no retransmission. Their nodes run the protocol without [`Reliable`].
#[inline]
pub fn scenarios() -> Vec<Scenario<LazyRelease>> {
    lossless().into_iter().map(Scenario::deployable).collect()
}

/// All scenarios, including those with message loss.
pub fn all() -> Vec<Scenario<Reliable<LazyRelease>>> {
    let mut all = lossless::<Reliable<LazyRelease>>();
    let lossy = all[0]
        .variant("lossy")
        .about("A partition drops grants and diffs, which are retransmitted until they arrive.")
        .small(|world| worlds::cut(world).nodes(2).clients(2).pause(1))
        .fifo()
        .large(|world| worlds::rough(world).calls(12))
        .needs("6 `calls` or a third client, so that a lock changes hands", |_, world| {
            world.calls >= 6 || world.clients > 2
        })
        .covers([reliable::SENDS_AGAIN.name, ON_DEMAND.name]);
    let all_faults = all[0]
        .variant("all-faults")
        .about("A process cancels an acquire and goes on, while its request stays in the queue.")
        .small(|world| world.nodes(2).clients(2).calls(8).partitions(0).cancels(2))
        .large(|world| worlds::rough(world).calls(18).cancels(6))
        .workload(rotating)
        .calls_return()
        .covers([WAITS.name]);
    let asks_twice = all_faults
        .breaks(CancelBug::AsksTwice, RETURNS)
        .about("After a cancelled acquire a node joins the queue twice, and a waiter is lost.");
    let relearns = all_faults
        .breaks(CancelBug::RelearnsNotices, LAZY)
        .about("The grant of a cancelled acquire repeats a write notice, so an old value returns.");
    let erases_write = racy_cancels()
        .breaks(CancelBug::ErasesWrite, IN_DIFF)
        .about("The grant of a cancelled acquire ends no interval, so a diff erases a write.");
    all.extend([lossy, all_faults, asks_twice, relearns, racy_cancels(), erases_write]);
    all.into_iter().map(Scenario::deployable).collect()
}

/// Each client writes and reads a variable under its lock, and then moves on to the next lock. It
/// makes both accesses even if it has cancelled the acquire, and its release then fails.
fn racy_cancels() -> Scenario<Reliable<LazyRelease>> {
    reliable::scenario::<LazyRelease>(Config { vars: 2, ..Config::correct() })
        .named("lazy-release/racy-cancels")
        .about("A process cancels an acquire and writes without the lock, and no write is lost.")
        .small(|world| world.nodes(2).clients(2).calls(4).cancels(1))
        .large(|world| world.nodes(3).clients(3).calls(24).cancels(24))
        .needs(ONE_PROCESS, |_, world| world.clients <= world.nodes)
        .workload(|client| {
            let var = (client.number / 4 % u16::from(client.config.vars)) as Var;
            let write = Op::Write(var, client.unique());
            let section = [Op::Acquire(var), write, Op::Read(var), Op::Release(var)];
            let call = (client.node(), section[usize::from(client.number % 4)]);
            worlds::can_finish_round(client, 4).then_some(call)
        })
        .needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 4 || it.clients <= 1)
        .property(lazily_released())
        .monitor_nodes(IN_DIFF, Writes::default(), Writes::are_in_diffs)
        .covers([VALID_AGAIN.name])
}

/// The state of the monitor of [`IN_DIFF`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Writes {
    pending: BTreeMap<CallId, (Var, Data)>,
    /// For each node and variable, the last write that has returned.
    last: BTreeMap<Written, Data>,
}

/// A variable that a node has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Written {
    writer: NodeId,
    var: Var,
}

impl Writes {
    /// Whenever a call ends, its node's last write to each variable is in one of the node's diffs,
    /// or would be in the next one. No two writes may have the same value.
    ///
    /// The consistency checkers miss a write that is lost after a cancel: the client goes on as a
    /// new process, whose writes do not follow those of the old one in program order.
    fn are_in_diffs(
        &mut self,
        event: &Event<'_, Reliable<LazyRelease>>,
        node: Option<&Node<'_, Reliable<LazyRelease>>>,
    ) -> Result<(), String> {
        if let Event::Called(call, _, Op::Write(var, data)) = event {
            self.pending.insert(*call, (*var, *data));
        }
        let Event::Ended(call, outcome) = event else { return Ok(()) };
        let write = self.pending.remove(call);
        let Some(node) = node else { return Ok(()) };
        if let (Some((var, data)), Outcome::Ok(_)) = (write, outcome) {
            self.last.insert(Written { writer: node.id, var }, data);
        }
        for (Written { var, .. }, data) in self.last.iter().filter(|(it, _)| it.writer == node.id) {
            let next = node.pages[usize::from(var / WORDS)].words.clone().diff(false);
            if !node.diffs.values().chain([&next]).any(|diff| diff.get(var) == Some(data)) {
                return Err(format!("{} has lost its write of {data} to variable {var}", node.id));
            }
        }
        Ok(())
    }
}

/// A workload that stays data-race-free if calls are cancelled: a client accesses a variable only
/// after it has acquired the variable's lock. After a release or a cancelled acquire, it moves on
/// to the next lock, if it has enough calls left to release that lock again.
fn rotating(client: &Client<'_, Reliable<LazyRelease>>) -> Option<(NodeId, Op)> {
    let writes = (client.number / 4).is_multiple_of(2);
    let acquire_after = |lock: Lock| {
        let can_release = u32::from(client.number) + 3 <= client.params.calls;
        can_release.then_some(Op::Acquire((lock + 1) % client.config.vars))
    };
    let op = match client.last {
        Some((Op::Acquire(var), Outcome::Ok(_))) if writes => Op::Write(*var, client.unique()),
        Some((Op::Acquire(var), Outcome::Ok(_))) => Op::Read(*var),
        Some((Op::Read(var) | Op::Write(var, _), _)) => Op::Release(*var),
        Some((Op::Acquire(lock) | Op::Release(lock), _)) => acquire_after(*lock)?,
        None => acquire_after(client.id as Lock)?,
    };
    Some((client.node(), op))
}

/// The correct protocol with data-race-free clients, and its broken variants.
fn lossless<N: Runs<LazyRelease>>() -> Vec<Scenario<N>> {
    let correct = correct::<N>();
    vec![
        correct.clone(),
        correct
            .breaks(Bug::NoTransitiveNotices, LAZY)
            .about("A grant carries only the granter's own write notices, so a read is stale."),
        correct
            .breaks(Bug::WholePages, LAZY)
            .about("Nodes send whole pages instead of diffs, so overwritten words reappear."),
        correct
            .breaks(Bug::UnorderedDiffs, LAZY)
            .about("Diffs are applied by writer, not in causal order, so an old value reappears."),
        correct
            .variant("racy")
            .about("Reads under the wrong lock are data races, and break sequential consistency.")
            .with(|config| N::config_mut(config).guarded_reads = false)
            .violates(SEQUENTIAL),
    ]
}

/// Each node has a client whose calls form groups of three: acquire, access, release. The client
/// cycles through the variables, and alternates between writes and reads. The first clients start
/// with a write, the others with a read.
fn correct<N: Runs<LazyRelease>>() -> Scenario<N> {
    N::scenario(Config { vars: 2, guarded_reads: true, ..Config::correct() })
        .named("lazy-release/correct")
        .about("Lock grants carry write notices: race-free programs are sequentially consistent.")
        .small(|world| world.clients(3).calls(6).partitions(1))
        .large(|world| world.nodes(4).clients(4).calls(24).partitions(3).pauses(3))
        .needs(ONE_PROCESS, |_, world| world.clients <= world.nodes)
        .workload(|client| {
            let (id, section, vars) = (client.id, client.number / 3, N::config(client.config).vars);
            let var = ((id + section) % u16::from(vars)) as Var;
            let writes = (id < u16::from(vars)) == section.is_multiple_of(2);
            let guarded = writes || N::config(client.config).guarded_reads;
            let lock = if guarded { var } else { (var + 1) % vars };
            let data = 1 + u32::from(id) + client.params.clients * u32::from(section);
            let op = match client.number % 3 {
                0 => Op::Acquire(lock),
                1 if writes => Op::Write(var, data),
                1 => Op::Read(var),
                _ => Op::Release(lock),
            };
            worlds::can_finish_round(client, 3).then_some((client.node(), op))
        })
        .needs(worlds::WHOLE_ROUND, |_, it| it.calls >= 3 || it.clients <= 2)
        .property(lazily_released())
        .consistent_as(SEQUENTIAL, Kv, as_access)
        .covers([STILL_HERE.name, PASSED_ON.name, VALID_AGAIN.name, WAITS.name, MERGED.name])
}

/// Converts a read or a write to an operation for the consistency checkers.
fn as_access(op: &Op, ret: Option<&Ret>) -> Option<variables::Called> {
    match (*op, ret) {
        (Op::Write(var, data), ret) => Some(variables::write(var, data, ret.is_some())),
        (Op::Read(var), Some(Ret::Value(data))) => Some(variables::read(var, Some(*data))),
        _ => None,
    }
}

/// A read never returns a write that happens after it, or a write that was overwritten before it.
/// Happens-before is program order together with the edges from each release to the later acquires
/// of the same lock.
fn lazily_released<N: Runs<LazyRelease>>() -> Property<N> {
    let as_called = |op: &Op, ret: Option<&Ret>| match (*op, ret) {
        (Op::Acquire(lock), Some(Ret::Acquired(grant))) => {
            Some(variables::acquire(lock, Some(*grant)))
        }
        (Op::Release(lock), Some(Ret::Released(grant))) => Some(variables::release(lock, *grant)),
        _ => as_access(op, ret),
    };
    let label = |op: &Op| match *op {
        Op::Acquire(lock) => Some(variables::label(lock, SyncKind::Acquire)),
        Op::Release(lock) => Some(variables::label(lock, SyncKind::Release)),
        Op::Read(_) | Op::Write(..) => None,
    };
    Property::labelled(LAZY, Kv, as_called, label)
}
