//! The two searches for orders of any object's calls, against exhaustive definitions: all parts of
//! an object at once; sequential consistency, with its cores, and with fences; memory limits; and
//! threads.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_judge::history::{Call, History, Sync, SyncKind};
use seedbed_judge::linearizable::{self, Effort, judge_as_a_whole};
use seedbed_judge::memory::Assumptions;
use seedbed_judge::object::{
    AbstractOp, CasRegister, Channel, Kind, Kv, Mutex, Object, Queue, Semaphore, Stack,
    cas_register, channel, kv, mutex, pool, semaphore,
};
use seedbed_judge::search::Spent;
use seedbed_judge::search::shrinking::Erasure;
use seedbed_judge::subject::Typed;
use seedbed_judge::verdict::{Core, Progress, Unknown, Verdict};
use seedbed_judge::{Calls, Model, model_named, witness};
use serde::{Deserialize, Serialize};

use super::oracle::needs_every_call;
use super::random::{TestRng, busy_clients, cases};
use super::search::erasures;

/// An object with two independent parts, and operations that read or clear both.
#[derive(Clone, Debug)]
struct Chest;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Act {
    Put(u8, u8),
    Look(u8),
    Sum,
    Empty,
}

impl Object for Chest {
    type State = BTreeMap<u8, u8>;
    type Op = Act;
    type Ret = u8;
    type Held = u8;

    fn init(&self) -> BTreeMap<u8, u8> {
        BTreeMap::new()
    }

    fn apply(&self, state: &mut BTreeMap<u8, u8>, op: &Act) -> u8 {
        match op {
            Act::Put(drawer, what) => return state.insert(*drawer, *what).unwrap_or(0),
            Act::Look(drawer) => return state.get(drawer).copied().unwrap_or(0),
            Act::Sum => (),
            Act::Empty => state.clear(),
        }
        state.values().sum()
    }

    fn reads(&self, op: &Act) -> bool {
        matches!(op, Act::Look(_) | Act::Sum)
    }

    fn part(&self, op: &Act) -> Option<String> {
        match op {
            Act::Put(drawer, _) | Act::Look(drawer) => Some(drawer.to_string()),
            Act::Sum | Act::Empty => None,
        }
    }
}

/// A random history in which each call takes effect in order of invocation. Some responses are then
/// replaced, more of them with a higher `difficulty`.
fn random<O: Object>(
    object: &O,
    ops: &[O::Op],
    rng: &mut TestRng,
    (size, difficulty): (usize, usize),
) -> Vec<Call<O::Op, O::Ret>> {
    let sessions = 2 + rng.below(2);
    let (mut state, mut now) = (object.init(), vec![0; sessions]);
    let mut calls: Vec<Call<O::Op, O::Ret>> = Vec::new();
    // After a call of unknown outcome, its session continues under another process.
    let mut process: Vec<u32> = (0..sessions as u32).collect();
    for at in 0..size {
        let session = rng.below(sessions);
        let op = ops[rng.below(ops.len())].clone();
        let mut ret = object.apply(&mut state, &op);
        if rng.below(40) < difficulty {
            let mut other = object.init();
            for _ in 0..rng.below(4) {
                object.apply(&mut other, &ops[rng.below(ops.len())]);
            }
            ret = object.apply(&mut other, &op);
        }
        let invoked = (3 * at as u64).max(now[session] + 1) + rng.below(2) as u64;
        let returned = invoked + rng.below(9) as u64;
        now[session] = returned;
        let call = match rng.below(8) {
            0 => {
                process[session] += 10;
                Call::open(process[session] - 10, op, invoked)
            }
            1 => Call::done(process[session], op, None, invoked, returned),
            _ => Call::done(process[session], op, Some(ret), invoked, returned),
        };
        calls.push(Call { session: session as u32, ..call });
    }
    calls.sort_by_key(|call| call.invoked);
    calls
}

/// The bound calls of a history as they are, and the free ones set free.
fn partly<Op: Clone, Ret: Clone>(
    calls: &[Call<Op, Ret>],
    (bound, free): (&[usize], &[usize]),
) -> Vec<Call<Op, Ret>> {
    let constraint = |index: usize| match (bound.contains(&index), free.contains(&index)) {
        (true, _) => Some(calls[index].clone()),
        // A call that never returned is already free, except for its place in its session.
        (_, true) if calls[index].returned.is_none() => Some(calls[index].clone()),
        (_, true) => {
            let session = 1_000 + index as u32;
            Some(Call { session, returned: None, ret: None, ..calls[index].clone() })
        }
        _ => None,
    };
    (0..calls.len()).filter_map(constraint).collect()
}

type CallOf<O> = Call<<O as Object>::Op, <O as Object>::Ret>;
type Precedes<O> = fn(&CallOf<O>, &CallOf<O>) -> bool;

/// Whether calls have an order by definition, in which each comes after those that precede it.
fn ordered<O: Object>(
    object: &O,
    calls: &[Call<O::Op, O::Ret>],
    state: &O::State,
    precedes: Precedes<O>,
) -> bool {
    let must = |call: &&Call<O::Op, O::Ret>| call.returned.is_some();
    !calls.iter().any(|call| must(&call))
        || calls.iter().enumerate().any(|(index, next)| {
            let mut after = state.clone();
            let ret = object.apply(&mut after, &next.op);
            let legal = next.ret.as_ref().is_none_or(|returned| *returned == ret);
            let late = calls.iter().filter(must).any(|other| precedes(other, next));
            let rest = [&calls[..index], &calls[index + 1..]].concat();
            legal && !late && ordered(object, &rest, &after, precedes)
        })
}

/// Program order.
fn in_session<Op, Ret>(one: &Call<Op, Ret>, other: &Call<Op, Ret>) -> bool {
    one.session == other.session && one.invoked < other.invoked
}

/// The totals for one kind of object.
#[derive(Debug, Default)]
struct Balance {
    holds: usize,
    violated: usize,
    /// The number of calls in all cores, and in the histories that have one.
    core: usize,
    of: usize,
    /// The number of values and visits that were removed from histories that hold.
    erased: usize,
}

impl Balance {
    fn says(&self, what: &str) {
        println!("{what}: {self:?}");
        let all = self.holds + self.violated;
        assert!(5 * self.holds >= all && 5 * self.violated >= all, "{what}: {self:?}");
    }
}

/// Judges random histories for sequential consistency. No call of a core can be dropped or set
/// free.
fn sequences<O: Object>(object: &O, ops: &[O::Op], rounds: usize, seed: u64) {
    let (mut rng, mut balance, mut difficulty) = (TestRng::new(seed), Balance::default(), 10);
    for round in 0..rounds {
        let size = 3 + rng.below(5);
        let calls = random(object, ops, &mut rng, (size, difficulty));
        let all: Vec<usize> = (0..calls.len()).collect();
        let mut apart = calls.clone();
        for index in all.iter().copied().filter(|index| calls[*index].returned.is_none()) {
            // Its session went on without it.
            if calls[index + 1..].iter().any(|call| call.session == calls[index].session) {
                apart[index].session = 1_000 + index as u32;
            }
        }
        let fits = |bound: &[usize], free: &[usize]| {
            ordered(object, &partly(&apart, (bound, free)), &object.init(), in_session)
        };
        let expected = fits(&all, &[]);
        difficulty = if expected { (difficulty + 1).min(40) } else { difficulty.saturating_sub(1) };
        let subject = Typed::new(object, &calls);
        let history = History::new(calls.clone()).expect("a history");
        match Calls::new(object, &history, Assumptions::default()).sequenced(1_000_000) {
            Verdict::Holds(found) => {
                assert!(expected, "{round}: {calls:#?}");
                witness::respects_sessions(&subject, &found.order).expect("a witness");
                for Erasure { gone, freed } in erasures::<false>(&Typed::new(object, &apart)) {
                    let bound = |call: &usize| !gone.contains(call) && !freed.contains(call);
                    let rest: Vec<_> = all.iter().copied().filter(bound).collect();
                    assert!(fits(&rest, &freed), "{round}: {gone:?} of {calls:#?}");
                    balance.erased += 1;
                }
                balance.holds += 1;
            }
            Verdict::Violated(Core { calls: core, free, minimal, .. }) => {
                assert!(!expected, "{round}: {calls:#?}");
                assert!(minimal && !fits(&core, &free), "{round}: {core:?} of {calls:#?}");
                assert!(!free.iter().any(|call| object.reads(&calls[*call].op)), "{round}");
                for &gone in &core {
                    let rest: Vec<usize> = core.iter().copied().filter(|c| *c != gone).collect();
                    let freer = [&free[..], &[gone]].concat();
                    assert!(fits(&rest, &freer), "{round}: {gone} of {core:?} in {calls:#?}");
                }
                balance.violated += 1;
                balance.core += core.len();
                balance.of += calls.len();
            }
            other => panic!("{round}: {other:?}"),
        }
    }
    balance.says(&format!("sequential {object:?}"));
}

fn swaps() -> Vec<cas_register::Op<u32>> {
    use cas_register::Op::{Read, Write};
    vec![Read, Read, Write(1), Write(2), cas_register::Op::cas(1, 2), cas_register::Op::cas(2, 0)]
}

fn texts() -> Vec<kv::Op> {
    let of = |key: &str| {
        let swap = kv::Op::cas(key, Some("a"), Some("b"));
        [kv::Op::get(key), kv::Op::get(key), kv::Op::append(key, "a"), kv::Op::delete(key), swap]
    };
    [of("x"), of("y")].concat()
}

#[test]
fn sequential_orders_agree_with_the_definition() {
    use pool::Op::{Put, Take};
    sequences(&CasRegister { initial: 0 }, &swaps(), cases(600), 1);
    sequences(&Kv, &texts(), cases(600), 2);
    sequences(&Queue::default(), &[Put(1), Put(2), Put(3), Take, Take, Take], cases(600), 3);
    sequences(&Stack::default(), &[Put(1), Put(2), Put(3), Take, Take, Take], cases(600), 4);
    sequences(&Chest, &chest(), cases(600), 5);
}

#[test]
fn sequential_orders_of_visits_agree_with_the_definition() {
    use mutex::Op::{Lock, Unlock};
    sequences(&Mutex, &[Lock(0), Unlock(0), Lock(1), Unlock(1)], cases(600), 8);
    use semaphore::Op::{Acquire, Release};
    sequences(&Semaphore { permits: 1 }, &[Acquire, Release], cases(600), 9);
    use channel::Op::{Close, Receive, Send};
    let ops = [Send(1), Send(2), Send(3), Receive, Receive, Receive, Close];
    sequences(&Channel::new(1), &ops, cases(600), 10);
}

fn chest() -> Vec<Act> {
    let (put, look) = (Act::Put, Act::Look);
    vec![put(0, 1), put(0, 2), put(1, 1), put(1, 3), look(0), look(1), Act::Sum, Act::Empty]
}

/// Judges all parts at once by the general search, including operations that touch several parts.
fn linearizes<O: Object>(object: &O, ops: &[O::Op], rounds: usize, seed: u64) {
    let (mut rng, mut balance, mut difficulty) = (TestRng::new(seed), Balance::default(), 10);
    for round in 0..rounds {
        let size = 3 + rng.below(5);
        let calls = random(object, ops, &mut rng, (size, difficulty));
        let all: Vec<usize> = (0..calls.len()).collect();
        let fits = |bound: &[usize], free: &[usize]| {
            ordered(object, &partly(&calls, (bound, free)), &object.init(), Call::precedes)
        };
        let expected = fits(&all, &[]);
        difficulty = if expected { (difficulty + 1).min(40) } else { difficulty.saturating_sub(1) };
        let history = History::new(calls.clone()).expect("a history");
        match judge_as_a_whole(object, &history, Effort::steps(1_000_000)) {
            Verdict::Holds(found) => {
                assert!(expected, "{round}: {calls:#?}");
                witness::confirms(object, &history, &found.order).expect("a witness");
                balance.holds += 1;
            }
            Verdict::Violated(core) => {
                assert!(!expected, "{round}: {calls:#?}");
                let fits = fits(&core.calls, &core.free);
                assert!(core.minimal && !fits, "{round}: {core:?} of {calls:#?}");
                needs_every_call(object, &history, &core);
                let core = (core.calls, core.free);
                let idle = core.1.iter().any(|call| object.reads(&calls[*call].op));
                assert!(!idle, "{round}: what changes nothing can go from {core:?}: {calls:#?}");
                let of = |call: &usize| object.part(&calls[*call].op);
                let apart = calls.iter().all(|call| object.part(&call.op).is_some());
                let parts: BTreeSet<_> = core.0.iter().chain(&core.1).map(of).collect();
                // If no call touches two parts, the core lies within one part.
                assert!(!apart || parts.len() == 1, "{round}: {core:?} of {calls:#?}");
                balance.violated += 1;
                balance.core += core.0.len();
                balance.of += calls.len();
            }
            other => panic!("{round}: {other:?}"),
        }
    }
    balance.says(&format!("linearizable as a whole {object:?}"));
}

#[test]
fn parts_that_are_searched_together_agree_with_the_definition() {
    linearizes(&Kv, &texts(), cases(600), 6);
    linearizes(&Chest, &chest(), cases(1_000), 7);
}

/// Clients that always have a pending call, on several keys, some of which are hard to judge.
fn busy(keys: usize, size: usize, rng: &mut TestRng, lies: bool) -> History<kv::Op, kv::Ret> {
    let mut calls = busy_clients(&Kv, (24, size), rng, |rng, _| {
        let key = rng.below(keys).to_string();
        if rng.below(5) == 0 { kv::Op::get(key) } else { kv::Op::append(key, "a") }
    });
    if lies {
        let read = calls.iter().rposition(|call| call.op.act == kv::Act::Get).expect("a read");
        calls[read].ret = Some(kv::Ret::Value(Some("b".to_owned())));
    }
    History::new(calls).expect("a history")
}

fn within(history: &History<kv::Op, kv::Ret>, effort: Effort) -> Verdict {
    linearizable::judge(&Typed::new(&Kv, history.calls()), effort)
}

/// The progress of a search whose budget ran out.
fn progress(verdict: Verdict) -> Progress {
    match verdict {
        Verdict::Unknown(Unknown { progress: Some(progress), .. }) => progress,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_number_of_threads_does_not_change_the_result() {
    let mut rng = TestRng::new(8);
    let mut kinds = [0; 3];
    for round in 0..cases(12) {
        let history = busy(5, 400, &mut rng, round % 3 == 0);
        let steps = [200_000, 2_000_000][round % 2];
        let judged = |threads| within(&history, Effort { threads, ..Effort::steps(steps) });
        let alone = judged(1);
        for threads in [2, 5] {
            assert_eq!(judged(threads), alone, "{round}");
        }
        kinds[match alone {
            Verdict::Holds(_) => 0,
            Verdict::Violated(_) => 1,
            _ => 2,
        }] += 1;
    }
    println!("{kinds:?} hold, are violated, are unknown");
}

/// If several parts stay undecided, each gets the same share of steps and memory, for any number of
/// threads.
#[test]
#[ignore = "slow"]
fn the_number_of_threads_does_not_change_what_is_undecided() {
    let mut rng = TestRng::new(12);
    let mut calls = busy(3, 60, &mut rng, false).calls().to_vec();
    for (key, appends) in [("a", 20), ("b", 18), ("c", 22)] {
        calls.extend(hopeless(key, appends));
    }
    let history = History::new(calls).expect("a history");
    let steps = Effort::steps(300_000);
    let full = Effort { steps: 1 << 40, bytes: 3 << 20, ..steps };
    for (effort, spent) in [(steps, Spent::Steps), (full, Spent::Memory)] {
        let judged = |threads| within(&history, Effort { threads, ..effort });
        let alone = judged(1);
        let unknown = progress(alone.clone());
        println!("{unknown:?}");
        assert_eq!((unknown.spent, unknown.parts_fine, unknown.parts), (spent, 3, 6));
        assert!(spent == Spent::Memory || unknown.steps <= effort.steps, "{unknown:?}");
        for threads in [2, 3, 4] {
            assert_eq!(judged(threads), alone, "{threads} threads");
        }
    }
}

/// Calls of unknown outcome append to a key, and a single read returns more than all of them give
/// together. One pass does not see that, since many orders of the texts lead there.
fn hopeless(key: &str, appends: u32) -> Vec<Call<kv::Op, kv::Ret>> {
    let first = 100 * u32::from(key.as_bytes()[0]);
    let append = |process| {
        let op = kv::Op::append(key, "c".repeat(1 + process as usize));
        Call::open(first + process, op, 1)
    };
    let mut calls: Vec<_> = (1..=appends).map(append).collect();
    let lie = kv::Ret::Value(Some("c".repeat(1_000)));
    calls.push(Call::done(first, kv::Op::get(key), Some(lie), 2, 3));
    calls
}

#[test]
fn exhausted_memory_is_reported_with_the_proved_results() {
    assert_memory_is_exhausted(1 << 21);
}

#[test]
#[ignore = "nightly"]
fn nightly_more_exhausted_memory_is_reported_with_the_proved_results() {
    assert_memory_is_exhausted(1 << 23);
}

fn assert_memory_is_exhausted(larger: usize) {
    let mut rng = TestRng::new(9);
    let mut calls = hopeless("hard", 20);
    let easy = busy(3, 60, &mut rng, false);
    calls.extend(easy.calls().iter().cloned());
    let history = History::new(calls).expect("a history");
    for bytes in [1 << 20, larger] {
        let effort = Effort { bytes, ..Effort::steps(1 << 40) };
        let unknown = progress(within(&history, effort));
        println!("{bytes} bytes: {unknown:?}");
        assert!(unknown.spent == Spent::Memory && unknown.steps < bytes as u64, "{unknown:?}");
        assert_eq!((unknown.parts_fine, unknown.parts), (3, 4));
    }
}

/// Two memory cells and fences.
#[derive(Clone, Debug)]
struct Cells;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Access {
    Put(u8, u8),
    Look(u8),
    Fence,
}

impl Object for Cells {
    type State = [u8; 2];
    type Op = Access;
    type Ret = u8;
    type Held = u8;

    fn init(&self) -> [u8; 2] {
        [0; 2]
    }

    fn apply(&self, state: &mut [u8; 2], op: &Access) -> u8 {
        match op {
            Access::Put(cell, what) => state[usize::from(*cell)] = *what,
            Access::Look(cell) => return state[usize::from(*cell)],
            Access::Fence => (),
        }
        0
    }

    fn reads(&self, op: &Access) -> bool {
        !matches!(op, Access::Put(..))
    }

    fn part(&self, op: &Access) -> Option<String> {
        match op {
            Access::Put(cell, _) | Access::Look(cell) => Some(cell.to_string()),
            Access::Fence => None,
        }
    }

    fn kind(&self) -> Kind {
        Kind::Memory
    }

    fn initial(&self) -> Option<u8> {
        Some(0)
    }

    fn abstract_op(&self, op: &Access, ret: Option<&u8>) -> AbstractOp<u8> {
        match op {
            Access::Put(_, what) => AbstractOp::Write(*what),
            Access::Look(_) => AbstractOp::Read(ret.copied()),
            Access::Fence => AbstractOp::Other,
        }
    }
}

/// Sessions share two cells, a lock and a barrier. Calls take effect one after the other. Some
/// reads then return another value.
fn fenced(rng: &mut TestRng, difficulty: usize) -> Vec<Call<Access, u8>> {
    let sessions = 2 + rng.below(2);
    let (mut state, mut holder, mut grant, mut episode) = (Cells.init(), None, 0, 0);
    let mut calls: Vec<Call<Access, u8>> = Vec::new();
    for at in 0..6 + rng.below(4) as u64 {
        let session = rng.below(sessions);
        let mut call = |session: usize, op: Access, sync: Option<(SyncKind, &str, u64)>| {
            let ret = Cells.apply(&mut state, &op);
            let sync = sync.map(|(kind, object, grant)| {
                Box::new(Sync { kind, object: object.to_owned(), grant })
            });
            let call = Call::done(session as u32, op, Some(ret), 2 * at, 2 * at + 1);
            calls.push(Call { sync, ..call });
        };
        match rng.below(7) {
            0 | 1 => call(session, Access::Put(rng.below(2) as u8, at as u8 + 1), None),
            2 | 3 => call(session, Access::Look(rng.below(2) as u8), None),
            4 if episode == 0 => {
                episode = 1;
                let sync = Some((SyncKind::Barrier, "b", episode));
                (0..sessions).for_each(|session| call(session, Access::Fence, sync));
            }
            _ if holder.is_none() => {
                (holder, grant) = (Some(session), grant + 1);
                call(session, Access::Fence, Some((SyncKind::Acquire, "l", grant)));
            }
            _ => {
                let session = holder.take().expect("it is held");
                call(session, Access::Fence, Some((SyncKind::Release, "l", grant)));
            }
        }
    }
    let puts: Vec<(u8, u8)> = calls.iter().filter_map(written).chain([(0, 0), (1, 0)]).collect();
    for call in &mut calls {
        if let Access::Look(cell) = call.op
            && rng.below(40) < difficulty
        {
            let of_cell: Vec<u8> =
                puts.iter().filter(|put| put.0 == cell).map(|put| put.1).collect();
            call.ret = Some(of_cell[rng.below(of_cell.len())]);
        }
    }
    calls
}

fn written(call: &Call<Access, u8>) -> Option<(u8, u8)> {
    if let Access::Put(cell, what) = call.op { Some((cell, what)) } else { None }
}

/// Whether an order of all calls explains the reads and respects program order. With `fences`, no
/// fence ends before those that it waits for began. `stands` has for each session the number of
/// completed calls, and whether the next one has begun.
fn fences_fit(
    programs: &[Vec<&Call<Access, u8>>],
    stands: &[(usize, bool)],
    state: [u8; 2],
    fences: bool,
) -> bool {
    let over = |session: usize| stands[session].0 == programs[session].len();
    if (0..programs.len()).all(over) {
        return true;
    }
    let begun = |object: &str, kind: SyncKind, grant: u64| {
        programs.iter().zip(stands).all(|(program, (ended, begun))| {
            program.iter().enumerate().all(|(at, call)| {
                let one = call.sync.as_ref().is_some_and(|sync| {
                    (sync.object.as_str(), sync.kind, sync.grant) == (object, kind, grant)
                });
                !one || at < *ended || (at == *ended && *begun)
            })
        })
    };
    (0..programs.len()).filter(|session| !over(*session)).any(|session| {
        let (at, has_begun) = stands[session];
        let (call, mut stands, mut after) = (programs[session][at], stands.to_vec(), state);
        let legal = Cells.apply(&mut after, &call.op) == call.ret.expect("an answer");
        stands[session] = if has_begun { (at + 1, false) } else { (at, true) };
        let sync = call.sync.as_ref().filter(|_| fences);
        let waits = sync.is_some_and(|sync| match sync.kind {
            SyncKind::Acquire => !begun(&sync.object, SyncKind::Release, sync.grant - 1),
            SyncKind::Barrier => has_begun && !begun(&sync.object, SyncKind::Barrier, sync.grant),
            _ => false,
        });
        // A call that is not a barrier begins and ends at once.
        let barrier = call.sync.as_ref().is_some_and(|sync| sync.kind == SyncKind::Barrier);
        if !barrier {
            stands[session] = (at + 1, false);
        }
        legal && !waits && fences_fit(programs, &stands, after, fences)
    })
}

/// Locks and barriers affect sequential consistency, but not linearizability.
#[test]
fn grants_and_barriers_count_for_sequential_order_and_not_for_real_time() {
    let (mut rng, mut balance, mut difficulty, mut decisive) =
        (TestRng::new(10), Balance::default(), 10, 0);
    let (sequential, linearizable) = (model_named("sequential"), model_named("linearizable"));
    for round in 0..cases(600) {
        let history = History::new(fenced(&mut rng, difficulty)).expect("a history");
        let mut programs: BTreeMap<u32, Vec<&Call<Access, u8>>> = BTreeMap::new();
        history
            .calls()
            .iter()
            .for_each(|call| programs.entry(call.session).or_default().push(call));
        let programs: Vec<_> = programs.into_values().collect();
        let stands = vec![(0, false); programs.len()];
        let expected = fences_fit(&programs, &stands, [0; 2], true);
        let without = fences_fit(&programs, &stands, [0; 2], false);
        assert!(without || !expected);
        decisive += usize::from(without && !expected);
        difficulty = if expected { (difficulty + 1).min(40) } else { difficulty.saturating_sub(1) };
        let judge = |model: Option<&Model>, history: &History<Access, u8>| {
            model
                .expect("a model")
                .judge(&Calls::new(&Cells, history, Assumptions::default()), 1_000_000)
        };
        match judge(sequential, &history) {
            Verdict::Holds(_) => assert!(expected, "{round}: {history:#?}"),
            Verdict::Violated(core) => {
                let is_core = core.minimal && !core.calls.is_empty();
                assert!(!expected && is_core, "{round}: {history:#?}");
            }
            other => panic!("{round}: {other:?}"),
        }
        balance.holds += usize::from(expected);
        balance.violated += usize::from(!expected);
        let bare = history.calls().iter().filter(|call| call.sync.is_none()).cloned().collect();
        let bare = judge(linearizable, &History::new(bare).expect("a history"));
        assert_eq!(judge(linearizable, &history).word(), bare.word(), "{round}");
    }
    balance.says("sequential with fences");
    println!("{decisive} are violated for their fences alone");
    assert!(decisive * 50 > balance.violated, "{decisive}");
}

/// The second checker refuses an order that violates program order, is incomplete, or has a wrong
/// response.
#[test]
fn a_wrong_order_of_sessions_is_refuted() {
    use cas_register::{Op, Ret};
    let object = CasRegister { initial: 0 };
    let write = |at: u64| Call::done(0, Op::Write(at as u32), Some(Ret::Done), at, at);
    let read = Call::done(1, Op::Read, Some(Ret::Value(1)), 0, 9);
    let calls = [write(1), write(2), read];
    let subject = Typed::new(&object, &calls);
    let check = |order: &[usize]| witness::respects_sessions(&subject, order);
    assert_eq!(check(&[0, 2, 1]), Ok(()));
    for (order, reason) in [
        (&[1, 0, 2][..], "before one of its session's past"),
        (&[0, 1, 2], "which should be"),
        (&[0, 2], "takes no effect"),
        (&[0, 2, 1, 1], "takes effect twice"),
        (&[0, 2, 1, 3], "there is no call 3"),
    ] {
        assert!(check(order).unwrap_err().contains(reason), "{order:?}: {:?}", check(order));
    }
}
