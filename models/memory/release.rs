//! Workloads for release consistency, and the property that checks their histories.
//!
//! Release consistency guarantees sequential consistency only to data-race-free programs
//! (Gharachorloo et al., ISCA 1990). Here a program has a data race if two nodes access a variable
//! between the same barriers, one of them writes, and they hold no common lock. For such a program,
//! [`race_free`] is *not applicable*, whatever its reads return.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use models_parts::worlds;
use seedbed::judge::history::{Sync, SyncKind};
use seedbed::judge::object::Kv;
use seedbed::judge::{Core, Verdict};
use seedbed::prelude::*;
use seedbed::scenario::{Client, Entry, Property, Record};
use seedbed::{Shown, show};

use super::variables::{self, Called, Data, Var};

/// The number of a lock. The workload guards each variable by the lock with the same number.
pub type Lock = u8;

/// The number of times that a lock has been granted.
pub type Generation = u32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Op {
    Acquire(Lock),
    Release(Lock),
    /// Blocks until the processes of all nodes have reached the barrier.
    Barrier,
    Read(Var),
    Write(Var, Data),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The number of the grant, from 1.
    Acquired(Generation),
    /// The number of the grant that has ended.
    Released(Generation),
    Value(Data),
    Done,
}

/// How counterexamples show an operation.
pub(super) fn show_op(op: &Op) -> Shown {
    match op {
        Op::Acquire(lock) => show!(Acquire { lock }),
        Op::Release(lock) => show!(Release { lock }),
        Op::Barrier => show!(Barrier),
        Op::Read(var) => show!(Read { var }),
        Op::Write(var, value) => show!(Write { var, value }),
    }
}

/// How counterexamples show a return value.
pub(super) fn show_ret(ret: &Ret) -> Shown {
    match ret {
        Ret::Acquired(grant) => show!(Acquired { grant }),
        Ret::Released(grant) => show!(Released { grant }),
        Ret::Value(_) | Ret::Done => Shown::debug(ret),
    }
}

/// A protocol that implements the operations of [`Op`].
pub trait Memory: Protocol<Op = Op, Ret = Ret> {}

impl<P: Protocol<Op = Op, Ret = Ret>> Memory for P {}

/// A data-race-free workload: each client cycles through the variables, and alternately writes and
/// reads under the variable's lock.
pub fn locked<P: Memory>(client: &Client<'_, P>) -> (NodeId, Op) {
    let section = client.number / 3;
    let op = match client.last {
        Some((Op::Acquire(var), _)) if section.is_multiple_of(2) => {
            Op::Write(*var, client.unique())
        }
        Some((Op::Acquire(var), _)) => Op::Read(*var),
        Some((Op::Read(var) | Op::Write(var, _), _)) => Op::Release(*var),
        _ => Op::Acquire(((client.id + section) % 2) as Lock),
    };
    (client.node(), op)
}

/// A workload with racing reads: under the lock of one variable, each client writes that variable
/// and reads the next. It takes each lock twice before it moves to the next lock.
pub fn racy<P: Memory>(client: &Client<'_, P>) -> (NodeId, Op) {
    let var =
        |ahead| (u32::from(client.id + client.number / 8 + ahead) % client.params.clients) as Var;
    let section = [
        Op::Acquire(var(0)),
        Op::Write(var(0), client.unique()),
        Op::Read(var(1)),
        Op::Release(var(0)),
    ];
    (client.node(), section[usize::from(client.number % 4)])
}

/// A workload with racing writes: like [`racy`], but with two arbitrary accesses under each lock.
pub fn wild<P: Memory>(client: &Client<'_, P>) -> (NodeId, Op) {
    match (racy(client), variables::mixed(client.id, client.number)) {
        (call @ (_, Op::Acquire(_) | Op::Release(_)), _) => call,
        ((node, _), (true, var)) => (node, Op::Write(var, client.unique())),
        ((node, _), (false, var)) => (node, Op::Read(var)),
    }
}

/// A workload with barriers: each client writes its own variable and reads its neighbour's, with a
/// barrier after each access.
pub fn phased<P: Memory>(client: &Client<'_, P>) -> (NodeId, Op) {
    let next = (u32::from(client.id + 1) % client.params.clients) as Var;
    let round =
        [Op::Write(client.id as Var, client.unique()), Op::Barrier, Op::Read(next), Op::Barrier];
    (client.node(), round[usize::from(client.number % 4)])
}

/// A workload with locks and barriers. In each round, a client reads and writes a variable under
/// its lock, and reads a variable without a lock after a barrier. Two clients share each variable,
/// and successive rounds write different variables, so one barrier per round prevents data races.
pub(super) fn locked_and_phased<P: Memory>(client: &Client<'_, P>) -> (NodeId, Op) {
    let parity = client.number / 6 % 2;
    let var_of = |id: u16| (u32::from(id / 2 * 2 + parity) % client.params.clients) as Var;
    let (own, other) = (var_of(client.id), var_of(client.id + 2));
    let round = [
        Op::Acquire(own),
        Op::Read(own),
        Op::Write(own, client.unique()),
        Op::Release(own),
        Op::Barrier,
        Op::Read(other),
    ];
    (client.node(), round[usize::from(client.number % 6)])
}

/// Restricts a workload to the rounds of `length` calls that a client can finish.
pub(super) fn in_rounds<P: Memory>(
    length: u32,
    workload: fn(&Client<'_, P>) -> (NodeId, Op),
) -> impl Fn(&Client<'_, P>) -> Option<(NodeId, Op)> + Send + std::marker::Sync + 'static {
    move |client| worlds::can_finish_round(client, length).then(|| workload(client))
}

/// Requires one client per node. Otherwise a barrier would open too early, or never.
pub fn with_processes<P: Memory>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.needs(
        "as many clients as nodes: each node runs one process, for which barriers wait",
        |_, it| it.clients == it.nodes,
    )
}

/// Converts a read or a write to an operation for the consistency checkers.
pub fn as_access(op: &Op, ret: Option<&Ret>) -> Option<Called> {
    match (*op, ret) {
        (Op::Write(var, data), ret) => Some(variables::write(var, data, ret.is_some())),
        (Op::Read(var), Some(Ret::Value(data))) => Some(variables::read(var, Some(*data))),
        _ => None,
    }
}

/// Converts a read, a write, an acquire or a release to an operation for the consistency checkers.
pub fn as_called(op: &Op, ret: Option<&Ret>) -> Option<Called> {
    match (*op, ret) {
        (Op::Acquire(lock), Some(Ret::Acquired(grant))) => {
            Some(variables::acquire(lock, Some(*grant)))
        }
        (Op::Release(lock), Some(Ret::Released(grant))) => Some(variables::release(lock, *grant)),
        _ => as_access(op, ret),
    }
}

/// The synchronization label of an acquire or a release.
pub fn label(op: &Op) -> Option<Sync> {
    match *op {
        Op::Acquire(lock) => Some(variables::label(lock, SyncKind::Acquire)),
        Op::Release(lock) => Some(variables::label(lock, SyncKind::Release)),
        _ => None,
    }
}

pub const RACE_FREE: &str = "sequential without races";

/// The property that a data-race-free program sees sequential consistency, in an order that agrees
/// with the locks and barriers.
///
/// Locks and barriers order all conflicting accesses in real time, so the property uses the
/// linearizability checker. Its reason also names the calls that order the accesses.
pub fn race_free<P: Memory>() -> Property<P> {
    let Property::History(_, form, judge) = Property::<P>::linearizable(Kv, as_access) else {
        unreachable!("it judges histories")
    };
    let judge = move |record: &Record<'_, P>| {
        if let Some(race) = race(&Vec::from_iter(record.entries().map(|it| (it.node, *it.op)))) {
            return Verdict::NotApplicable(format!("not applicable: {race}"));
        }
        let mut verdict = judge(record);
        if let Verdict::Violated(core) = &mut verdict {
            add_synchronization(&Vec::from_iter(record.entries()), core);
        }
        verdict
    };
    Property::History(RACE_FREE, form, Arc::new(judge))
}

/// Adds the releases and acquires that order the accesses of a violation to its calls and its
/// reason. Without them, sequential consistency might allow these accesses.
fn add_synchronization<P: Memory>(calls: &[Entry<'_, P>], core: &mut Core) {
    let accesses = core.calls.clone();
    let precedes = |one: usize, other: usize| {
        calls[one].returned.is_some_and(|returned| returned < calls[other].invoked)
    };
    let name = |place: usize| format!("{} {}", calls[place].call, show_op(calls[place].op));
    let mut clauses = Vec::new();
    for &first in &accesses {
        for &second in accesses.iter().filter(|second| precedes(first, **second)) {
            let is_implied =
                accesses.iter().any(|it| precedes(first, *it) && precedes(*it, second));
            if is_implied || calls[first].node == calls[second].node {
                continue;
            }
            let Some((release, acquire)) = handover(calls, first, second) else { continue };
            core.calls.extend([release, acquire]);
            clauses.push(format!(
                "{} and {} order {} before {}",
                name(release),
                name(acquire),
                calls[first].call,
                calls[second].call
            ));
        }
    }
    core.calls.sort_by_key(|place| (calls[*place].invoked, *place));
    core.calls.dedup();
    if let Some(reason) = core.explanation.last_mut().filter(|_| !clauses.is_empty()) {
        *reason += &format!(", since {}", clauses.join(", and "));
    }
}

/// The first release after the call at the place `first`, and the last acquire before `second`,
/// that order these calls of different nodes. Both are of one lock, or both are barriers.
fn handover<P: Memory>(
    calls: &[Entry<'_, P>],
    first: usize,
    second: usize,
) -> Option<(usize, usize)> {
    let mut later =
        (first + 1..calls.len()).filter(|place| calls[*place].node == calls[first].node);
    let earlier = (0..second).rev().filter(|place| calls[*place].node == calls[second].node);
    let with_acquire = |release: usize| {
        let wanted = match *calls[release].op {
            Op::Release(lock) => Op::Acquire(lock),
            Op::Barrier => Op::Barrier,
            _ => return None,
        };
        let acquire = earlier.clone().find(|place| *calls[*place].op == wanted)?;
        (calls[acquire].returned? >= calls[release].invoked).then_some((release, acquire))
    };
    later.find_map(with_acquire)
}

/// Describes the first data race among the calls, which are in program order for each node.
fn race(calls: &[(NodeId, Op)]) -> Option<String> {
    // For each node, the number of barriers that it has passed and the locks that it holds.
    let (mut nodes, mut accesses) = ([(0, 0_u64); 64], Vec::new());
    for &(node, op) in calls {
        let (phase, locks) = &mut nodes[node.index()];
        match op {
            Op::Acquire(lock) => *locks |= 1 << lock,
            Op::Release(lock) => *locks &= !(1 << lock),
            Op::Barrier => *phase += 1,
            Op::Read(var) | Op::Write(var, _) => accesses.push((node, op, (var, *phase), *locks)),
        }
    }
    let mut writes = accesses.iter().filter(|it| matches!(it.1, Op::Write(..)));
    writes.find_map(|&(node, op, place, locks)| {
        let (other, its, ..) =
            accesses.iter().find(|it| it.0 != node && it.2 == place && it.3 & locks == 0)?;
        Some(format!("{op:?} at {node} races with {its:?} at {other}"))
    })
}
