//! The definition of linearizability, applied directly, against the search. The two share only the
//! history and the object.

use seedbed_judge::history::{Call, History, Value};
use seedbed_judge::linearizable::{classifier, linearizable, origins};
use seedbed_judge::object::{
    ANYONE, CasRegister, Channel, Kv, Mutex, Object, PriorityQueue, Queue, Register, RwLock,
    Semaphore, Set, Stack, cas_register, channel, kv, mutex, pool, register, rw_lock, semaphore,
    set,
};
use seedbed_judge::recorded::initial_values;
use seedbed_judge::search::shrinking::Erasure;
use seedbed_judge::search::{Constraint, Found, Limits, PreparedHistory};
use seedbed_judge::subject::Typed;
use seedbed_judge::verdict::{Core, Stuck, Verdict};
use seedbed_judge::{reason, witness};

use super::random::{TestRng, busy_clients};
use super::search::erasures;

/// Whether some set of calls, including all that returned, has an order that is legal and respects
/// real time. All orders of all sets are tried. An illegal prefix is not extended.
fn by_definition<O: Object>(object: &O, calls: &[Call<O::Op, O::Ret>]) -> bool {
    fn prolong<O: Object>(
        object: &O,
        calls: &[Call<O::Op, O::Ret>],
        order: &mut Vec<usize>,
        state: &O::State,
    ) -> bool {
        let left = |index: &usize| !order.contains(index);
        let rest: Vec<usize> = (0..calls.len()).filter(left).collect();
        if rest.iter().all(|index| calls[*index].returned.is_none()) {
            return true;
        }
        rest.iter().any(|&next| {
            let mut after = state.clone();
            let ret = object.apply(&mut after, &calls[next].op);
            let is_legal = calls[next].ret.as_ref().is_none_or(|returned| *returned == ret);
            let is_late = rest.iter().any(|other| {
                calls[*other].returned.is_some_and(|returned| returned < calls[next].invoked)
            });
            if !is_legal || is_late {
                return false;
            }
            order.push(next);
            let found = prolong(object, calls, order, &after);
            order.pop();
            found
        })
    }
    prolong(object, calls, &mut Vec::new(), &object.init())
}

/// A random history of up to 7 calls by up to 4 processes, some of unknown outcome. The object
/// responds at a time within each call. In most histories some responses are then replaced.
fn random<O: Object>(
    object: &O,
    op: &impl Fn(&mut TestRng, usize) -> O::Op,
    rng: &mut TestRng,
) -> History<O::Op, O::Ret> {
    let processes = 1 + rng.below(4) as u32;
    let (mut open, mut calls) = (Vec::<(usize, bool)>::new(), Vec::<Call<O::Op, O::Ret>>::new());
    let (mut now, mut state, mut fresh) = (0, object.init(), 0);
    let size = 1 + rng.below(7);
    while calls.len() < size || !open.is_empty() {
        // Times sometimes stand still, so that events coincide.
        now += rng.below(4).min(1) as u64;
        let busy = |process| open.iter().any(|(call, _)| calls[*call].process == process);
        let process = fresh + rng.below(processes as usize) as u32;
        let is_over = |process| {
            let mut own = calls.iter().filter(|call| call.process == process);
            own.any(|call| call.returned.is_none_or(|returned| returned >= now))
        };
        if calls.len() < size && !busy(process) && !is_over(process) && rng.below(2) == 0 {
            let op = op(rng, calls.len() + 1);
            open.push((calls.len(), false));
            calls.push(Call::open(process, op, now));
        } else if !open.is_empty() {
            let chosen = rng.below(open.len());
            let (call, done) = open[chosen];
            if !done {
                calls[call].ret = Some(object.apply(&mut state, &calls[call].op));
                open[chosen].1 = true;
            } else {
                open.remove(chosen);
                match rng.below(12) {
                    0 => calls[call].ret = None,
                    1 | 2 => (calls[call].returned, calls[call].ret) = (Some(now), None),
                    _ => calls[call].returned = Some(now),
                }
                if calls[call].returned.is_none() {
                    fresh += processes;
                }
            }
        } else if is_over(process) {
            now += 1;
        }
    }
    distort(object, op, &mut calls, rng);
    History::new(calls).expect("a history")
}

/// Replaces some responses by others that the operation might give in another state.
fn distort<O: Object>(
    object: &O,
    op: &impl Fn(&mut TestRng, usize) -> O::Op,
    calls: &mut [Call<O::Op, O::Ret>],
    rng: &mut TestRng,
) {
    if rng.below(6) == 0 {
        return;
    }
    for _ in 0..1 + rng.below(calls.len()) {
        let mut state = object.init();
        for _ in 0..1 + rng.below(3) {
            let unlike = 1 + rng.below(calls.len());
            object.apply(&mut state, &op(rng, unlike));
        }
        let call = &mut calls[rng.below(calls.len())];
        if call.ret.is_some() {
            call.ret = Some(object.apply(&mut state, &call.op));
        }
    }
}

/// Checks by definition that the history has an order up to the return that a core names, and none
/// including it.
fn breaks_there<O: Object>(object: &O, history: &History<O::Op, O::Ret>, core: &Core) -> bool {
    let Stuck { call, part, .. } = core.stuck.as_ref().expect("a return that can't be");
    let end = history.calls()[*call].returned.expect("a return");
    let up_to = |is_over: &dyn Fn(u64) -> bool| {
        let mut calls = history.calls().to_vec();
        calls.retain(|call| call.invoked <= end && object.part(&call.op) == *part);
        for call in calls.iter_mut().filter(|call| !call.returned.is_some_and(is_over)) {
            (call.returned, call.ret) = (None, None);
        }
        by_definition(object, &calls)
    };
    up_to(&|returned| returned < end) && !up_to(&|returned| returned <= end)
}

/// Checks that a core's partial order explains the history up to the return that it names.
fn explains<O: Object>(object: &O, history: &History<O::Op, O::Ret>, core: &Core) -> bool {
    let Stuck { call, part, partial, .. } = core.stuck.as_ref().expect("a return that can't be");
    let end = history.calls()[*call].returned.expect("a return");
    let mut calls = history.calls().to_vec();
    for call in &mut calls {
        let is_over = call.returned.is_some_and(|returned| returned < end);
        if !is_over || object.part(&call.op) != *part {
            (call.returned, call.ret) = (None, None);
        }
    }
    // Only the order matters here, so every call may have its own process.
    (0..).zip(&mut calls).for_each(|(process, call)| call.process = process);
    let prefix = History::new(calls).expect("a history");
    witness::confirms(object, &prefix, partial).is_ok()
}

/// Checks by definition that a core contradicts itself, with its free calls set free.
fn contradicts<O: Object>(object: &O, history: &History<O::Op, O::Ret>, core: &Core) -> bool {
    let bound = core.calls.iter().map(|index| history.calls()[*index].clone());
    let free = core.free.iter().map(|index| free(&history.calls()[*index], true));
    !by_definition(object, &bound.chain(free).collect::<Vec<_>>())
}

/// The number of tested histories; `SEEDBED_CASES` multiplies it.
fn cases(rounds: u32) -> u32 {
    let times = std::env::var("SEEDBED_CASES").ok().map(|times| times.parse::<u32>());
    rounds * times.map_or(1, |times| times.expect("SEEDBED_CASES is a number"))
}

#[derive(Debug, Default)]
struct Balance {
    rounds: u32,
    holds: u32,
    open: u32,
    /// Decided by a fast procedure, not by the general search.
    fast: u32,
    smaller_cores: u32,
    /// Violated by a value that nobody could have produced.
    origins: u32,
    /// Explained as a cycle.
    reasons: u32,
    /// The number of values and visits that were removed from linearizable histories.
    erased: u32,
}

fn compare<O: Object>(
    object: &O,
    rounds: u32,
    op: impl Fn(&mut TestRng, usize) -> O::Op,
) -> Balance {
    let mut rng = TestRng::new(7);
    let mut balance = Balance { rounds, ..Balance::default() };
    for round in 0..rounds {
        let history = random(object, &op, &mut rng);
        let expected = by_definition(object, history.calls());
        balance.open += u32::from(history.calls().iter().any(|call| call.returned.is_none()));
        let verdict = linearizable(object, &history, 1_000_000);
        let algorithm = verdict.algorithm();
        assert!(!algorithm.contains("refuted"), "round {round}: {verdict:?} on {history:#?}");
        let searched = algorithm.contains(classifier::SEARCH);
        balance.fast += u32::from(!searched);
        balance.origins += u32::from(algorithm == origins::NAME);
        match verdict {
            Verdict::Holds(found) => {
                assert!(expected, "round {round}: {history:#?} is not linearizable");
                witness::confirms(object, &history, &found.order).expect("a witness");
                respects(object, &history, &found.order);
                balance.erased += erases(object, history.calls());
                balance.holds += 1;
            }
            Verdict::Violated(core) => {
                assert!(!expected, "round {round}: {history:#?} is linearizable");
                is_a_core(object, &history, &core, searched);
                let subject = Typed::new(object, history.calls());
                let reason = reason::cycle(&subject, &core.calls, &core.free);
                balance.reasons += u32::from(reason.is_some());
                balance.smaller_cores += u32::from(core.calls.len() < history.calls().len());
            }
            other => panic!("round {round}: {other:?}"),
        }
    }
    println!("{object:?}: {balance:?}");
    let Balance { holds, open, smaller_cores, .. } = balance;
    assert!(holds * 5 >= rounds && (rounds - holds) * 5 >= rounds, "{balance:?}");
    assert!(open * 5 >= rounds && smaller_cores * 20 > rounds, "{balance:?}");
    balance
}

/// A call, set free if `is_free`.
fn free<Op: Clone, Ret: Clone>(call: &Call<Op, Ret>, is_free: bool) -> Call<Op, Ret> {
    match is_free {
        true => Call { returned: None, ret: None, ..call.clone() },
        false => call.clone(),
    }
}

/// Checks that the groups that can be dropped leave a linearizable history linearizable, at the end
/// and in the middle of a history. Returns their number.
fn erases<O: Object>(object: &O, calls: &[Call<O::Op, O::Ret>]) -> u32 {
    let mut erased = 0;
    let middle = calls[calls.len() / 2].invoked;
    for end in [middle, u64::MAX] {
        let mut calls = calls.to_vec();
        calls.retain(|call| call.invoked <= end);
        for call in calls.iter_mut().filter(|call| call.returned.is_some_and(|at| at > end)) {
            (call.returned, call.ret) = (None, None);
        }
        for Erasure { gone, freed } in erasures::<true>(&Typed::new(object, &calls)) {
            let rest = (0..calls.len()).filter(|call| !gone.contains(call));
            let rest: Vec<_> = rest.map(|n| free(&calls[n], freed.contains(&n))).collect();
            assert!(by_definition(object, &rest), "{gone:?} can't be erased from {calls:#?}");
            erased += 1;
        }
    }
    erased
}

/// Checks that a legal order respects all derived edges.
fn respects<O: Object>(object: &O, history: &History<O::Op, O::Ret>, order: &[usize]) {
    let parts = history.calls().iter().map(|call| object.part(&call.op));
    if parts.clone().any(|part| part != parts.clone().next().flatten()) {
        return;
    }
    for edge in reason::forced(&Typed::new(object, history.calls())).into_iter().flatten() {
        let place = |call: usize| order.iter().position(|other| *other == call);
        let after = edge.after.expect("nothing comes before the start");
        if let (Some(before), Some(after)) = (edge.before.map(place).unwrap_or(None), place(after))
        {
            assert!(before < after, "{edge:?} is not so in {order:?} of {history:#?}");
        }
    }
}

fn is_a_core<O: Object>(object: &O, history: &History<O::Op, O::Ret>, core: &Core, searched: bool) {
    assert!(core.minimal && contradicts(object, history, core), "{core:?} of {history:#?}");
    if searched {
        assert!(breaks_there(object, history, core), "{core:?} of {history:#?}");
        assert!(explains(object, history, core), "{core:?} of {history:#?}");
    }
    needs_every_call(object, history, core);
}

/// Checks that no call of a core can be left out. If any one of the necessary calls is set free,
/// the rest has an order. Without any one of the other calls that is not so.
pub fn needs_every_call<O: Object>(object: &O, history: &History<O::Op, O::Ret>, core: &Core) {
    let needed: Vec<usize> =
        core.calls.iter().copied().filter(|call| !core.context.contains(call)).collect();
    let explained =
        |without| needed.iter().all(|call| is_explained(object, history, core, *call, without));
    assert!(explained(None), "{core:?} of {history:#?}");
    for &call in core.context.iter().chain(&core.free) {
        assert!(!explained(Some(call)), "{call} can go from {core:?} of {history:#?}");
    }
}

/// Whether a core has an order if one of its calls is set free. Calls that only explain others may
/// take effect or not, and one may be left out.
fn is_explained<O: Object>(
    object: &O,
    history: &History<O::Op, O::Ret>,
    core: &Core,
    freed: usize,
    without: Option<usize>,
) -> bool {
    (0..1_u32 << core.context.len()).any(|some| {
        let stays = |call: &&usize| {
            let place = core.context.iter().position(|other| other == *call);
            Some(**call) != without && place.is_none_or(|place| some >> place & 1 == 1)
        };
        let calls = core.calls.iter().filter(stays).map(|call| (*call, *call == freed));
        let calls = calls.chain(core.free.iter().filter(stays).map(|call| (*call, true)));
        let calls = calls.map(|(call, is_free)| free(&history.calls()[call], is_free));
        by_definition(object, &calls.collect::<Vec<_>>())
    })
}

/// Chooses one of some operations.
fn any_of<Op: Clone>(ops: Vec<Op>) -> impl Fn(&mut TestRng, usize) -> Op {
    move |rng, _| ops[rng.below(ops.len())].clone()
}

#[test]
fn registers_agree_with_the_definition() {
    use register::Op::{Read, Write};
    let ops = vec![Read, Read, Read, Write(0), Write(1), Write(2)];
    let balance = compare(&Register { initial: 0 }, cases(10_000), any_of(ops));
    assert!(balance.origins * 50 > balance.rounds, "{balance:?}");
}

/// If the initial value is unknown, a few candidates stand for all.
#[test]
fn registers_with_any_initial_value_agree_with_the_definition() {
    use register::Op::{Read, Write};
    let number = |number: usize| Value::Number(number as i64);
    let ops = vec![Read, Read, Read, Write(number(1)), Write(number(2)), Write(number(3))];
    let (op, mut rng) = (any_of(ops), TestRng::new(19));
    let (mut holds, rounds) = (0, cases(5_000));
    for round in 0..rounds {
        let hidden = number(rng.below(5));
        let history = random(&Register { initial: hidden }, &op, &mut rng);
        let mut all = (0..6).map(number).map(|initial| Register { initial });
        let expected = all.any(|object| by_definition(&object, history.calls()));
        let found = initial_values(&Register { initial: Value::Nil }, &history).into_iter();
        let found = found.map(|initial| linearizable(&Register { initial }, &history, 1_000_000));
        let found = found.into_iter().any(|verdict| matches!(verdict, Verdict::Holds(_)));
        assert_eq!(found, expected, "round {round}: {history:#?}");
        holds += u32::from(found);
    }
    println!("{holds} of {rounds} hold");
    assert!(holds * 10 > rounds && holds * 10 < 9 * rounds, "{holds} of {rounds}");
}

#[test]
fn registers_of_unique_values_agree_with_the_definition() {
    use register::Op::{Read, Write};
    let op = |rng: &mut TestRng, n| if rng.below(2) == 0 { Read } else { Write(n) };
    let balance = compare(&Register { initial: 0 }, cases(10_000), op);
    assert_eq!(balance.fast, balance.rounds);
}

#[test]
fn cas_registers_agree_with_the_definition() {
    use cas_register::Op::{self, Read, Write};
    let ops = vec![Read, Read, Write(1), Write(2), Op::cas(1, 2), Op::cas(2, 0), Op::cas(0, 1)];
    compare(&CasRegister { initial: 0 }, cases(10_000), any_of(ops));
}

#[test]
fn cas_registers_of_unique_values_agree_with_the_definition() {
    use cas_register::Op::{self, Read, Write};
    let op = |rng: &mut TestRng, n: usize| match rng.below(4) {
        0 => Read,
        1 => Write(n),
        _ => Op::cas(rng.below(n), n),
    };
    let balance = compare(&CasRegister { initial: 0 }, cases(10_000), op);
    assert!(balance.fast * 2 > balance.rounds, "{balance:?}");
}

#[test]
fn maps_agree_with_the_definition() {
    let mut ops = Vec::new();
    for key in ["a", "b"] {
        ops.extend([kv::Op::get(key), kv::Op::get(key), kv::Op::get(key), kv::Op::put(key, "x")]);
        ops.extend([kv::Op::append(key, "y"), kv::Op::append(key, "z"), kv::Op::delete(key)]);
        ops.push(kv::Op::cas(key, Some("x"), None));
        ops.push(kv::Op::cas(key, None, Some("y")));
    }
    compare(&Kv, cases(10_000), any_of(ops));
}

/// The search for an order of texts knows where it has to lead, if nothing else is written.
#[test]
fn appended_texts_agree_with_the_definition() {
    let of = |key: &str| {
        let [one, two, both] = ["y", "z", "yz"].map(|text| kv::Op::append(key, text));
        [kv::Op::get(key), kv::Op::get(key), kv::Op::get(key), one, two, both]
    };
    let balance = compare(&Kv, cases(10_000), any_of([of("a"), of("b")].concat()));
    assert!(balance.origins * 50 > balance.rounds, "{balance:?}");
}

#[test]
fn sets_agree_with_the_definition() {
    use set::Op::{Add, Has, Remove};
    let ops = vec![Add(1), Has(1), Has(1), Remove(1), Add(2), Has(2), Remove(2)];
    let balance = compare(&Set::default(), cases(10_000), any_of(ops));
    assert!(balance.fast * 5 > balance.rounds * 2, "{balance:?}");
}

/// Half of the calls are puts, either of unique values or of a few that repeat.
fn pool_op(unique: bool) -> impl Fn(&mut TestRng, usize) -> pool::Op<usize> {
    move |rng, n| match rng.below(2) {
        0 if unique => pool::Op::Put(n * 5 % 11),
        0 => pool::Op::Put(rng.below(3)),
        _ => pool::Op::Take,
    }
}

fn pools_agree<O: Object<Op = pool::Op<usize>>>(object: &O) {
    let balance = compare(object, cases(20_000), pool_op(true));
    assert!(balance.fast * 10 > balance.rounds * 7, "{balance:?}");
    let balance = compare(object, cases(3_000), pool_op(false));
    assert!(balance.origins * 50 > balance.rounds, "{balance:?}");
}

#[test]
fn queues_agree_with_the_definition() {
    pools_agree(&Queue::default());
}

#[test]
fn stacks_agree_with_the_definition() {
    pools_agree(&Stack::default());
}

#[test]
fn priority_queues_agree_with_the_definition() {
    pools_agree(&PriorityQueue::default());
}

#[test]
fn thread_objects_agree_with_the_definition() {
    use mutex::Op::{Lock, Unlock};
    let ops = vec![Lock(0), Unlock(0), Lock(0), Unlock(0), Lock(1), Unlock(1)];
    let balance = compare(&Mutex, cases(5_000), any_of(ops));
    assert!(balance.erased > balance.rounds / 2);
    use rw_lock::Op::{Leave, Read, Write};
    let ops = vec![Read(0), Write(0), Leave(0), Read(1), Leave(1), Leave(0)];
    let balance = compare(&RwLock, cases(5_000), any_of(ops));
    assert!(balance.erased > balance.rounds / 2);
    // Without names, whoever calls may release the lock.
    let ops = vec![Lock(ANYONE), Unlock(ANYONE)];
    let balance = compare(&Mutex, cases(5_000), any_of(ops));
    assert!(balance.erased > balance.rounds / 2);
    let ops = vec![Read(ANYONE), Read(ANYONE), Write(ANYONE), Leave(ANYONE), Leave(ANYONE)];
    let balance = compare(&RwLock, cases(5_000), any_of(ops));
    assert!(balance.erased > balance.rounds / 2);
    use semaphore::Op::{Acquire, Release};
    for permits in 1..=2 {
        let ops = vec![Acquire, Acquire, Release];
        let balance = compare(&Semaphore { permits }, cases(5_000), any_of(ops));
        assert!(balance.erased > balance.rounds / 2);
    }
    use channel::Op::{Close, Receive, Send};
    let ops = vec![Send(1), Send(2), Send(1), Receive, Receive, Receive, Close];
    let balance = compare(&Channel::new(1), cases(5_000), any_of(ops));
    assert!(balance.erased > balance.rounds / 2);
}

/// Five threads that lock and unlock, or send and receive, and wait for each other. One call far
/// from the beginning has a wrong response, while no other call is about to change the state.
fn contended<O: Object>(
    object: &O,
    op: impl Fn(u32, usize) -> O::Op,
    leaves: impl Fn(&O::Op) -> bool,
    wrongly: impl Fn(&O::State, &O::Op) -> Option<O::Ret>,
) -> History<O::Op, O::Ret> {
    let (mut rng, mut state, mut right) = (TestRng::new(5), object.init(), true);
    let (mut calls, mut turns) = (Vec::<Call<O::Op, O::Ret>>::new(), [0; 5]);
    let mut open: [Option<usize>; 5] = [None; 5];
    for now in 0..3_000 {
        let thread = rng.below(5);
        let Some(index) = open[thread] else {
            open[thread] = Some(calls.len());
            let asked = op(thread as u32, turns[thread]);
            calls.push(Call::open(thread as u32, asked, now));
            turns[thread] += 1;
            continue;
        };
        let stays = |other: &usize| {
            let call = &calls[*other];
            *other == index || call.ret.is_none() && !leaves(&call.op)
        };
        let mut may = right && calls.len() > 120;
        may &= calls[index].ret.is_none() && open.iter().flatten().all(stays);
        let wrong = wrongly(&state, &calls[index].op).filter(|_| may);
        let call = &mut calls[index];
        if call.ret.is_some() {
            (call.returned, open[thread]) = (Some(now), None);
        } else if wrong.is_some() {
            (call.ret, call.returned, open[thread], right) = (wrong, Some(now), None, false);
        } else {
            let mut after = state.clone();
            let ret = object.apply(&mut after, &call.op);
            if !object.silent(&call.op, &ret) {
                (state, call.ret) = (after, Some(ret));
            }
        }
    }
    assert!(!right, "nothing went wrong");
    for call in calls.iter_mut().filter(|call| call.returned.is_none()) {
        call.ret = None;
    }
    History::new(calls).expect("a history")
}

/// Long histories of locks and channels with one wrong call have a small core.
#[test]
fn one_wrong_call_of_many_has_a_short_core() {
    fn core<O: Object>(object: &O, history: &History<O::Op, O::Ret>) -> (usize, usize) {
        let Verdict::Violated(core) = linearizable(object, history, 10_000_000) else {
            panic!("it is violated");
        };
        assert!(core.minimal && contradicts(object, history, &core), "{core:?}");
        let prefix = core.stuck.expect("a return that can't be").prefix;
        println!("{object:?}: {} of {prefix} calls", core.calls.len());
        (core.calls.len(), core.free.len())
    }
    let enters = |n: usize| n.is_multiple_of(2);
    use mutex::Op::{Lock, Unlock};
    let op = |who, n| if enters(n) { Lock(who) } else { Unlock(who) };
    let double = |holder: &Option<u32>, op: &mutex::Op| {
        (holder.is_some() && matches!(op, Lock(_))).then_some(mutex::Ret::Done)
    };
    assert_eq!(core(&Mutex, &contended(&Mutex, op, |op| matches!(op, Unlock(_)), double)), (2, 0));
    use rw_lock::Op::{Leave, Read, Write};
    let op = |who, n| match enters(n) {
        true if who == 0 => Write(who),
        true => Read(who),
        false => Leave(who),
    };
    let write_beside_reads = |holders: &rw_lock::Holders, op: &rw_lock::Op| {
        let read = matches!(holders, rw_lock::Holders::Readers(readers) if !readers.is_empty());
        (read && matches!(op, Write(_))).then_some(rw_lock::Ret::Done)
    };
    assert_eq!(
        core(&RwLock, &contended(&RwLock, op, |op| matches!(op, Leave(_)), write_beside_reads)),
        (2, 0)
    );
    use semaphore::Op::{Acquire, Release};
    let op = |_, n| if enters(n) { Acquire } else { Release };
    let too_many = |free: &usize, op: &semaphore::Op| {
        (*free == 0 && *op == Acquire).then_some(semaphore::Ret::Done)
    };
    let object = Semaphore { permits: 3 };
    assert_eq!(core(&object, &contended(&object, op, |op| *op == Release, too_many)), (4, 0));
    use channel::Op::{Receive, Send};
    let op = |who, n| if who < 3 { Send(10 * n + who as usize) } else { Receive };
    let object = Channel::new(3);
    let second = |contents: &channel::Contents<usize>, op: &channel::Op<usize>| {
        let mut contents = contents.clone();
        let first = object.apply(&mut contents, &Receive);
        let second = object.apply(&mut contents, &Receive);
        (*op == Receive && first != second && !object.silent(op, &second)).then_some(second)
    };
    // Two sends, the receive of the wrong item, and perhaps a pending receive.
    let (bound, free) = core(&object, &contended(&object, op, |op| *op == Receive, second));
    assert!(bound + free <= 4, "{bound} calls, and {free} that are free");
}

/// Clients that always have a pending call on a register, with unique values.
fn busy(clients: u32, size: usize) -> Vec<Call<register::Op<usize>, register::Ret<usize>>> {
    use register::Op::{Read, Write};
    let op = |rng: &mut TestRng, n| if rng.below(2) == 0 { Read } else { Write(n + 1) };
    busy_clients(&Register { initial: 0 }, (clients, size), &mut TestRng::new(3), op)
}

#[test]
fn long_concurrent_histories_are_judged() {
    let object = Register { initial: 0 };
    let mut calls = busy(10, 2_000);
    let history = History::new(calls.clone()).unwrap();
    let Verdict::Holds(found) = linearizable(&object, &history, 1_000_000) else {
        panic!("it holds");
    };
    witness::confirms(&object, &history, &found.order).unwrap();
    let (subject, all) = (Typed::new(&object, history.calls()), (0..2_000).collect::<Vec<_>>());
    let mut prepared = PreparedHistory::new(&subject, &all);
    let (found, _) = prepared.search(&[Constraint::Bound; 2_000], Limits::steps(1_000));
    assert!(matches!(found, Found::OutOfBudget(_)));

    // A read near the end returns the first value. The read, its write and one other call suffice.
    let last = calls.iter().rposition(|call| call.op == register::Op::Read).unwrap();
    let first = calls.iter().find_map(|call| match call.op {
        register::Op::Write(value) => Some(value),
        register::Op::Read => None,
    });
    calls[last].ret = first.map(register::Ret::Value);
    let history = History::new(calls).unwrap();
    let Verdict::Violated(core) = linearizable(&object, &history, 10_000_000) else {
        panic!("it is violated");
    };
    let needed = core.calls.len() - core.context.len();
    assert!(core.minimal && needed <= 3 && core.calls.len() <= 4, "{core:?}");
    assert!(contradicts(&object, &history, &core) && core.calls.contains(&last));
    assert_eq!(core.stuck.expect("a return that can't be").call, last);
}

#[test]
fn a_wrong_witness_is_refuted() {
    let object = Register { initial: 0 };
    let history = History::new(busy(3, 20)).unwrap();
    let Verdict::Holds(found) = linearizable(&object, &history, 1_000) else { panic!("it holds") };
    let order = found.order;
    let refused = |order: &[usize]| witness::confirms(&object, &history, order).unwrap_err();
    assert!(refused(&order[1..]).contains("takes no effect"));
    assert!(refused(&[&order[..], &[order[0]]].concat()).contains("twice"));
    assert!(refused(&[&order[..], &[20]].concat()).contains("no call 20"));
    let mut calls = history.calls().to_vec();
    let read = calls.iter().position(|call| call.op == register::Op::Read).unwrap();
    calls[read].ret = Some(register::Ret::Value(99));
    let lying = History::new(calls).unwrap();
    let reason = witness::confirms(&object, &lying, &order).unwrap_err();
    assert!(reason.contains("which should be"));
    // Writes without reads are legal in any order, but they have to respect real time.
    let mut calls = history.calls().to_vec();
    for call in &mut calls {
        (call.op, call.ret) = (register::Op::Write(1), Some(register::Ret::Done));
    }
    let writes = History::new(calls).unwrap();
    let reversed: Vec<usize> = order.iter().rev().copied().collect();
    witness::confirms(&object, &writes, &order).unwrap();
    let reason = witness::confirms(&object, &writes, &reversed).unwrap_err();
    assert!(reason.contains("that it precedes"));
}
