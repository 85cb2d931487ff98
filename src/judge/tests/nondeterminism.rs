//! Objects with several possible next states, against a search of all orders and all outcomes.

use seedbed_judge::history::{Call, History};
use seedbed_judge::object::{AbstractOp, Kind, Object};
use seedbed_judge::verdict::Verdict;
use seedbed_judge::{Assumptions, BUDGET, Calls, linearizable, models};
use serde::{Deserialize, Serialize};

use super::random::{TestRng, cases};

/// A register whose writes may be dropped in silence. It is declared as memory all the same.
#[derive(Clone, Debug)]
struct Lossy;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Op {
    Write(u8),
    Read,
    /// Adds 1 or 2 modulo 4, and returns whether the result is at least 2.
    Bump,
}

type Calling = Call<Op, u8>;

/// Whether the first call must take effect before the second.
type Precedes = fn(&Calling, &Calling) -> bool;

/// Each next state, with its response.
fn outcomes(state: u8, op: Op) -> Vec<(u8, u8)> {
    match op {
        Op::Write(value) => vec![(value, 0), (state, 0)],
        Op::Read => vec![(state, state)],
        Op::Bump => [1, 2].map(|step| ((state + step) % 4, (state + step) % 4 / 2)).into(),
    }
}

impl Object for Lossy {
    type State = u8;
    type Op = Op;
    type Ret = u8;
    type Held = u8;

    fn init(&self) -> u8 {
        0
    }

    fn apply(&self, state: &mut u8, op: &Op) -> u8 {
        let (next, ret) = outcomes(*state, *op)[0];
        *state = next;
        ret
    }

    fn next_states(&self, state: &u8, op: &Op, ret: Option<&u8>) -> Option<Vec<u8>> {
        let all = outcomes(*state, *op).into_iter();
        let fitting = all.filter(|(_, own)| ret.is_none_or(|ret| ret == own));
        (*op != Op::Read).then(|| fitting.map(|(next, _)| next).collect())
    }

    fn reads(&self, op: &Op) -> bool {
        *op == Op::Read
    }

    fn kind(&self) -> Kind {
        Kind::Memory
    }

    fn initial(&self) -> Option<u8> {
        Some(0)
    }

    fn abstract_op(&self, op: &Op, ret: Option<&u8>) -> AbstractOp<u8> {
        match *op {
            Op::Write(value) => AbstractOp::Write(value),
            Op::Read => AbstractOp::Read(ret.copied()),
            Op::Bump => AbstractOp::Other,
        }
    }
}

/// Whether the calls that have returned, and some others, have a legal order from `state` on in
/// which no call follows one that it `precedes`.
fn has_order(state: u8, calls: &[Calling], precedes: Precedes) -> bool {
    calls.iter().all(|call| call.returned.is_none())
        || (0..calls.len()).any(|index| {
            let mut rest = calls.to_vec();
            let call = rest.remove(index);
            !rest.iter().any(|other| precedes(other, &call))
                && outcomes(state, call.op).into_iter().any(|(next, ret)| {
                    call.ret.is_none_or(|own| own == ret) && has_order(next, &rest, precedes)
                })
        })
}

/// Up to three processes with up to three calls each, whose last one may be pending.
fn random_history(rng: &mut TestRng) -> History<Op, u8> {
    let mut calls = Vec::new();
    for process in 0..1 + rng.below(3) as u32 {
        let mut now = 0;
        for left in (0..1 + rng.below(3)).rev() {
            let invoked = now + 1 + rng.below(3) as u64;
            now = invoked + 1 + rng.below(4) as u64;
            let (op, ret) = match rng.below(4) {
                0 => (Op::Write(rng.below(4) as u8), 0),
                1 => (Op::Bump, rng.below(2) as u8),
                _ => (Op::Read, rng.below(3) as u8),
            };
            calls.push(if left == 0 && rng.percent(30) {
                Call::open(process, op, invoked)
            } else {
                Call::done(process, op, Some(ret), invoked, now)
            });
        }
    }
    History::new(calls).unwrap()
}

#[test]
fn the_verdicts_and_the_counterexamples_agree_with_the_definitions() {
    let in_session =
        |one: &Calling, next: &Calling| one.process == next.process && one.precedes(next);
    let rng = &mut TestRng::new(1);
    let mut counts = [[0; 2]; 2];
    for _ in 0..cases(3_000) {
        let history = random_history(rng);
        let calls = Calls::new(&Lossy, &history, Assumptions::default());
        let checks: [(_, Precedes); 2] =
            [(calls.linearized(BUDGET), Call::precedes), (calls.sequenced(BUDGET), in_session)];
        for (index, (verdict, precedes)) in checks.into_iter().enumerate() {
            let holds = has_order(0, history.calls(), precedes);
            counts[index][usize::from(holds)] += 1;
            match verdict {
                Verdict::Holds(_) if holds => {}
                Verdict::Violated(core) if !holds => {
                    let call = |index: &usize| history.calls()[*index].clone();
                    let free = |it| Call { ret: None, returned: None, ..call(it) };
                    let all = core.calls.iter().map(call).chain(core.free.iter().map(free));
                    assert!(!has_order(0, &Vec::from_iter(all), precedes), "{core:?} {history:?}");
                }
                other => panic!("{other:?} for {history:#?}"),
            }
        }
    }
    assert!(counts.as_flattened().iter().all(|count| *count > 500), "{counts:?}");
}

#[test]
fn no_model_reports_an_outcome_that_the_object_allows() {
    let dropped =
        vec![Call::done(0, Op::Write(1), Some(0), 1, 2), Call::done(0, Op::Read, Some(0), 3, 4)];
    let history = History::new(dropped).unwrap();
    let calls = Calls::new(&Lossy, &history, Assumptions::default());
    for model in models() {
        let verdict = model.judge(&calls, BUDGET);
        if ["linearizable", "sequential"].contains(&model.name) {
            assert!(matches!(verdict, Verdict::Holds(_)), "{}: {verdict:?}", model.name);
        } else {
            assert!(matches!(verdict, Verdict::NotApplicable(_)), "{}: {verdict:?}", model.name);
        }
    }
}

/// An object that is nondeterministic only after its first call.
#[derive(Clone, Debug)]
struct Inconsistent;

impl Object for Inconsistent {
    type State = bool;
    type Op = ();
    type Ret = ();
    type Held = ();

    fn init(&self) -> bool {
        false
    }

    fn apply(&self, has_begun: &mut bool, (): &()) {
        *has_begun = true;
    }

    fn next_states(&self, has_begun: &bool, (): &(), _: Option<&()>) -> Option<Vec<bool>> {
        has_begun.then(|| vec![false, true])
    }

    fn reads(&self, (): &()) -> bool {
        false
    }
}

#[test]
#[should_panic = "`next_states` must give `None` for an operation in all states or in none"]
fn an_operation_that_is_nondeterministic_only_in_some_states_is_refused() {
    let calls = vec![Call::done(0, (), Some(()), 1, 2), Call::done(0, (), Some(()), 3, 4)];
    linearizable(&Inconsistent, &History::new(calls).unwrap(), BUDGET);
}

/// An object whose every call doubles its possible states.
#[derive(Clone, Debug)]
struct Doubling;

impl Object for Doubling {
    type State = u64;
    type Op = ();
    type Ret = ();
    type Held = ();

    fn init(&self) -> u64 {
        0
    }

    fn apply(&self, state: &mut u64, (): &()) {
        *state *= 2;
    }

    fn next_states(&self, state: &u64, (): &(), _: Option<&()>) -> Option<Vec<u64>> {
        Some(vec![2 * state, 2 * state + 1])
    }

    fn reads(&self, (): &()) -> bool {
        false
    }
}

#[test]
#[should_panic = "the object may be in more than 100000 states at once"]
fn too_many_possible_states_are_refused() {
    let calls = (0..40).map(|number| Call::done(0, (), Some(()), 2 * number, 2 * number + 1));
    linearizable(&Doubling, &History::new(calls.collect()).unwrap(), BUDGET);
}

/// Registers for 20 keys, each of which is [`Lossy`].
#[derive(Clone, Debug)]
struct LossyMap;

impl Object for LossyMap {
    type State = [u8; 20];
    type Op = (usize, Op);
    type Ret = u8;
    type Held = ();

    fn init(&self) -> [u8; 20] {
        [0; 20]
    }

    fn apply(&self, state: &mut [u8; 20], (key, op): &Self::Op) -> u8 {
        Lossy.apply(&mut state[*key], op)
    }

    fn next_states(
        &self,
        state: &[u8; 20],
        (key, op): &Self::Op,
        ret: Option<&u8>,
    ) -> Option<Vec<[u8; 20]>> {
        let with = |value| std::array::from_fn(|it| if it == *key { value } else { state[it] });
        Some(Lossy.next_states(&state[*key], op, ret)?.into_iter().map(with).collect())
    }

    fn reads(&self, (_, op): &Self::Op) -> bool {
        Lossy.reads(op)
    }

    fn part(&self, (key, _): &Self::Op) -> Option<String> {
        Some(key.to_string())
    }
}

/// The history in which one process makes these calls, and gets these responses.
fn in_sequence<Op, Ret>(calls: impl Iterator<Item = (Op, Ret)>) -> History<Op, Ret> {
    let done = |(time, (op, ret))| Call::done(0, op, Some(ret), time, time + 1);
    History::new((0_u64..).step_by(2).zip(calls).map(done).collect()).unwrap()
}

#[test]
fn the_states_of_independent_parts_do_not_multiply() {
    let verdict = |read: u8| {
        let writes = (0..20).map(|key| ((key, Op::Write(1)), 0));
        linearizable(&LossyMap, &in_sequence(writes.chain([((7, Op::Read), read)])), BUDGET)
    };
    assert!(matches!(verdict(1), Verdict::Holds(_)));
    assert!(matches!(verdict(2), Verdict::Violated(_)));
}

/// An object that appends any digit to its number, and returns that digit.
#[derive(Clone, Debug)]
struct Digits;

impl Object for Digits {
    type State = u64;
    /// Whether the call appends. Otherwise it reads the number.
    type Op = bool;
    type Ret = u64;
    type Held = ();

    fn init(&self) -> u64 {
        0
    }

    fn apply(&self, number: &mut u64, appends: &bool) -> u64 {
        if *appends {
            *number *= 10;
            return 0;
        }
        *number
    }

    fn next_states(&self, number: &u64, appends: &bool, ret: Option<&u64>) -> Option<Vec<u64>> {
        let digits = (0..10).filter(|digit| ret.is_none_or(|ret| ret == digit));
        appends.then(|| digits.map(|digit| 10 * number + digit).collect())
    }

    fn reads(&self, appends: &bool) -> bool {
        !appends
    }
}

#[test]
fn a_violation_is_explained_although_ignored_responses_leave_too_many_states() {
    let history = in_sequence([(true, 1); 14].into_iter().chain([(false, u64::MAX)]));
    let calls = Calls::new(&Digits, &history, Assumptions::default());
    let verdicts = [calls.linearized(BUDGET), calls.sequenced(BUDGET)];
    assert!(matches!(&verdicts[0], Verdict::Violated(core) if core.calls.contains(&14)));
    assert!(matches!(&verdicts[1], Verdict::Violated(core) if !core.minimal), "{verdicts:?}");
}
