//! An independent check of the histories of `models/memory`. `src/judge` judges the scenarios by
//! `pram`, `sequential` and `lazy-release`. This file has its own search for each, which follows
//! the definitions of Lipton and Sandberg (1988), Lamport (1979) and Keleher, Cox and Zwaenepoel
//! (1992) literally. Both must agree on every distinct history of the small worlds, including the
//! broken variants, and on random histories.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::BuildHasherDefault;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::judge::Assumptions;
use seedbed::judge::history::{Call, History, Sync, SyncKind};
use seedbed::judge::object::Kv;
use seedbed::judge::{Calls, Verdict, model_named};
use seedbed::protocol::Protocol;
use seedbed::scenario::{Instance, Record, Scenario};
use seedbed::world;
use seedbed::world::{Digest, World};

use models::memory::variables::{Data, Var};
use models::memory::{lazy_release, pram, variables};

/// One event of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Read(Var, Data),
    /// A write, and whether it returned. Otherwise it may or may not have taken effect.
    Write(Var, Data, bool),
    Acquire(Var, u32),
    Release(Var, u32),
}

use Event::{Acquire, Read, Release, Write};

type Programs = Vec<Vec<Event>>;
type Opinion = fn(&Programs) -> bool;

/// Whether one order of all accesses respects program order and explains every read. A read is
/// taken as soon as its value is right: it changes nothing, so it never has to wait.
fn explains(programs: &[Vec<Event>]) -> bool {
    let mut seen = BTreeSet::new();
    let mut open = vec![(vec![0; programs.len()], BTreeMap::new())];
    while let Some((mut at, memory)) = open.pop() {
        for (n, program) in programs.iter().enumerate() {
            let is_true = |event: &Event| match event {
                Read(var, data) => memory.get(var).copied().unwrap_or(0) == *data,
                Write(..) => false,
                Acquire(..) | Release(..) => true,
            };
            at[n] += program[at[n]..].iter().take_while(|event| is_true(event)).count();
        }
        let next = |n: usize| programs[n].get(at[n]).copied();
        if (0..programs.len()).all(|n| matches!(next(n), None | Some(Write(.., false)))) {
            return true;
        }
        if !seen.insert((at.clone(), memory.clone())) {
            continue;
        }
        for n in 0..programs.len() {
            if let Some(Write(var, data, _)) = next(n) {
                let (mut at, mut memory) = (at.clone(), memory.clone());
                at[n] += 1;
                memory.insert(var, data);
                open.push((at, memory));
            }
        }
    }
    false
}

/// Whether for each process one order of its own accesses and all writes explains its reads.
fn is_pipelined(programs: &Programs) -> bool {
    let writes = |program: &Vec<Event>| -> Vec<Event> {
        program.iter().filter(|event| matches!(event, Write(..))).copied().collect()
    };
    (0..programs.len()).all(|me| {
        let view = programs.iter().enumerate();
        let view = view.map(|(n, program)| if n == me { program.clone() } else { writes(program) });
        explains(&view.collect::<Vec<_>>())
    })
}

/// Whether no read returns a write that comes after it, or one that was overwritten before it.
/// Before means program order together with the edges from each release to the acquires of
/// later grants.
fn is_lazily_released(programs: &Programs) -> bool {
    let numbered = programs.iter().enumerate();
    let events: Vec<(usize, Event)> =
        numbered.flat_map(|(n, program)| program.iter().map(move |event| (n, *event))).collect();
    let follows = |one: usize, two: usize| match (events[one], events[two]) {
        ((a, _), (b, _)) if a == b => one < two,
        ((_, Release(ours, end)), (_, Acquire(theirs, start))) => ours == theirs && end < start,
        _ => false,
    };
    let after = |one: usize| {
        let (mut reached, mut open) = (BTreeSet::new(), vec![one]);
        while let Some(n) = open.pop() {
            let next = (0..events.len()).filter(|two| follows(n, *two));
            open.extend(next.filter(|two| reached.insert(*two)));
        }
        reached
    };
    let after: Vec<_> = (0..events.len()).map(after).collect();
    (0..events.len()).all(|read| {
        let (_, Read(var, data)) = events[read] else { return true };
        let wrote = |n: &usize| matches!(events[*n].1, Write(of, ..) if of == var);
        let writes: Vec<usize> = (0..events.len()).filter(wrote).collect();
        let source =
            writes.iter().find(|n| matches!(events[**n].1, Write(_, what, _) if what == data));
        let later = |n: usize| source.is_none_or(|source| after[*source].contains(&n));
        let overwritten = writes.iter().any(|n| later(*n) && after[*n].contains(&read));
        let exists = source.is_some() || data == 0;
        exists && !overwritten && source.is_none_or(|source| !after[read].contains(source))
    })
}

fn programs<P: Protocol>(
    record: &Record<'_, P>,
    as_event: fn(&P::Op, Option<&P::Ret>) -> Option<Event>,
) -> Programs {
    let mut programs: BTreeMap<_, Vec<Event>> = BTreeMap::new();
    for entry in record.entries() {
        let events = programs.entry(entry.call.process).or_default();
        events.extend(as_event(entry.op, entry.ret));
    }
    programs.into_values().collect()
}

fn of_pram(op: &pram::Op, ret: Option<&pram::Ret>) -> Option<Event> {
    match (*op, ret) {
        (pram::Op::Write(var, data), ret) => Some(Write(var, data, ret.is_some())),
        (pram::Op::Read(var), Some(pram::Ret::Value(data))) => Some(Read(var, *data)),
        _ => None,
    }
}

fn of_lazy_release(op: &lazy_release::Op, ret: Option<&lazy_release::Ret>) -> Option<Event> {
    use lazy_release::{Op, Ret};
    match (*op, ret) {
        (Op::Write(var, data), ret) => Some(Write(var, data, ret.is_some())),
        (Op::Read(var), Some(Ret::Value(data))) => Some(Read(var, *data)),
        (Op::Acquire(lock), Some(Ret::Acquired(grant))) => Some(Acquire(lock, *grant)),
        (Op::Release(lock), Some(Ret::Released(grant))) => Some(Release(lock, *grant)),
        _ => None,
    }
}

/// All distinct histories of a world.
#[expect(clippy::mutable_key_type, reason = "what a step has looked at is no part of a world")]
fn histories(instance: &Arc<Instance>) -> HashSet<Arc<world::Record>, BuildHasherDefault<Digest>> {
    let mut seen: HashSet<World, BuildHasherDefault<Digest>> =
        World::starts(instance).map(|(world, _)| world).collect();
    let mut open: Vec<World> = seen.iter().cloned().collect();
    let mut histories = HashSet::default();
    while let Some(world) = open.pop() {
        histories.insert(Arc::clone(&world.system.history));
        for action in world.enabled() {
            let next = world.after(&action).expect("an enabled action can be done");
            if seen.insert(next.clone()) {
                open.push(next);
            }
        }
    }
    histories
}

/// The name of a property, and an independent check of it.
type Check<P> = (&'static str, fn(&Record<'_, P>) -> bool);

/// Compares the judges of properties with independent checks on all histories of a scenario's
/// world. Returns for each how many histories both allow, and how many both forbid.
fn compared<P: Protocol, const N: usize>(
    scenario: &Scenario<P>,
    checks: [Check<P>; N],
) -> [(usize, usize); N] {
    let mut scenario = scenario.clone();
    scenario.properties.retain(|property| checks.iter().any(|it| it.0 == property.name()));
    let instance = scenario.instance();
    let histories = histories(&instance);
    checks.map(|(name, opinion)| {
        let property = scenario.properties.iter().position(|it| it.name() == name);
        let property = property.expect("the scenario has it");
        let allowed = histories.iter().filter(|history| {
            let judged = instance.machine.judge(property, history);
            let words = || history.words(&*instance.machine);
            let expected = opinion(&Record::of(history, &instance));
            let holds = matches!(judged, Verdict::Holds(_));
            assert_eq!(holds, expected, "{name}: {judged:?}: {:?}", words());
            expected
        });
        let allowed = allowed.count();
        (allowed, histories.len() - allowed)
    })
}

#[test]
#[ignore = "slow"]
fn both_judges_agree_on_every_history_of_the_small_worlds() {
    let unordered = pram::scenarios().remove(1);
    let [(fine, broken)] =
        compared(&unordered, [("pram", |record| is_pipelined(&programs(record, of_pram)))]);
    assert!(fine > 20 && broken > 5, "pram: {fine} and {broken}");
    // Lost notices, and reads under another variable's lock.
    let correct = lazy_release::scenarios().remove(0);
    let variants = [
        correct.clone().with_bug(lazy_release::Bug::NoTransitiveNotices),
        correct.with(|config| config.guarded_reads = false),
    ];
    let mut told = [(0, 0); 2];
    for scenario in variants {
        let checks: [Check<_>; 2] = [
            ("lazy-release", |record| is_lazily_released(&programs(record, of_lazy_release))),
            ("sequential", |record| explains(&programs(record, of_lazy_release))),
        ];
        for (sum, (fine, broken)) in told.iter_mut().zip(compared(&scenario, checks)) {
            *sum = (sum.0 + fine, sum.1 + broken);
        }
    }
    assert!(told.iter().all(|(fine, broken)| *fine > 20 && *broken > 5), "{told:?}");
}

/// Random accesses by three processes under two locks, in random order. A read returns 0 or one
/// of the first written values.
fn random(rng: &mut ChaCha8Rng, locks: bool) -> Programs {
    let mut below = |n: u32| rng.next_u32() % n;
    let (mut programs, mut data) = (vec![Vec::new(); 3], 0);
    let mut grants = [0; 2];
    for _ in 0..2 + below(5) {
        let process = below(3) as usize;
        let lock = below(2) as Var;
        if locks {
            grants[usize::from(lock)] += 1;
            programs[process].push(Acquire(lock, grants[usize::from(lock)]));
        }
        for _ in 0..1 + below(2) {
            let var = below(2) as Var;
            let event =
                if below(2) == 0 { Read(var, below(4)) } else { Write(var, data + 1, true) };
            data += u32::from(matches!(event, Write(..)));
            programs[process].push(event);
        }
        if locks {
            programs[process].push(Release(lock, grants[usize::from(lock)]));
        }
    }
    programs
}

/// The verdict of a model in `src/judge`.
fn judged(model: &str, programs: &Programs) -> bool {
    let called = |event: Event| -> (variables::Called, Option<Sync>) {
        match event {
            Read(var, data) => (variables::read(var, Some(data)), None),
            Write(var, data, returned) => (variables::write(var, data, returned), None),
            Acquire(lock, grant) => (
                variables::acquire(lock, Some(grant)),
                Some(variables::label(lock, SyncKind::Acquire)),
            ),
            Release(lock, grant) => {
                (variables::release(lock, grant), Some(variables::label(lock, SyncKind::Release)))
            }
        }
    };
    let mut calls = Vec::new();
    for (process, program) in (0..).zip(programs) {
        for (time, event) in (0..).zip(program) {
            let ((op, ret), sync) = called(*event);
            let sync = sync.map(Box::new);
            let returned = ret.as_ref().map(|_| 2 * time + 1);
            calls.push(Call { sync, ret, returned, ..Call::open(process, op, 2 * time) });
        }
    }
    let history = History::new(calls).expect("one call at a time");
    let given = Assumptions { untimed: true, ..Assumptions::default() };
    let verdict =
        model_named(model).expect("a model").judge(&Calls::new(&Kv, &history, given), 1_000_000);
    match verdict.word() {
        "holds" => true,
        "violated" => false,
        other => panic!("{model} is {other}: {programs:?}"),
    }
}

#[test]
fn both_judges_agree_on_random_histories() {
    let mut rng = ChaCha8Rng::seed_from_u64(3);
    let opinions: [(&str, bool, Opinion); 3] = [
        ("pram", false, is_pipelined),
        ("sequential", false, |programs| explains(programs)),
        ("lazy-release", true, is_lazily_released),
    ];
    for (model, locks, opinion) in opinions {
        let (mut fine, mut broken) = (0, 0);
        for _ in 0..3_000 {
            let programs = random(&mut rng, locks);
            let holds = opinion(&programs);
            assert_eq!(judged(model, &programs), holds, "{model}: {programs:?}");
            if holds { fine += 1 } else { broken += 1 }
        }
        assert!(fine > 200 && broken > 200, "{model}: {fine} and {broken}");
    }
}

#[test]
fn the_classical_histories_have_their_known_verdicts() {
    let stores_cross =
        vec![vec![Write(0, 1, true), Read(1, 0)], vec![Write(1, 1, true), Read(0, 0)]];
    assert!(!explains(&stores_cross) && is_pipelined(&stores_cross));
    let new_then_old =
        vec![vec![Write(0, 1, true), Write(0, 2, true)], vec![Read(0, 2), Read(0, 1)]];
    assert!(!explains(&new_then_old) && !is_pipelined(&new_then_old));
    let message = vec![vec![Write(0, 1, true), Write(1, 1, true)], vec![Read(1, 1), Read(0, 0)]];
    assert!(!is_pipelined(&message) && is_lazily_released(&message));
    let released = vec![
        vec![Acquire(0, 1), Write(0, 1, true), Release(0, 1)],
        vec![Acquire(0, 2), Read(0, 0), Release(0, 2)],
    ];
    assert!(!is_lazily_released(&released));
    let open = |read: Data| vec![vec![Write(0, 1, false)], vec![Read(0, read)]];
    assert!(explains(&open(1)) && explains(&open(0)) && !explains(&open(2)));
}
