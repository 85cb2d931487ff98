//! Compares the judges with the definitions on random histories, and the models with each other.

use std::collections::BTreeMap;

use seedbed_judge::calls::Calls;
use seedbed_judge::history::{Call, Clock, History, Mark, Sync, SyncKind, SystemEvent};
use seedbed_judge::memory::{self, Assumptions, Found, Memory, Source};
use seedbed_judge::model::{Judge, MemoryModel, Model, Need, model_named, models};
use seedbed_judge::object::kv::{Act, Kv, Op, Ret};
use seedbed_judge::staleness::{Amount, MEASURES, Measure};
use seedbed_judge::verdict::{Core, Verdict};

use super::brute::{Brute, Guards};
use super::litmus::Litmus;
use super::random::{TestRng, cases};

type KvHistory = History<Op, Ret>;

/// The parameters of random histories.
#[derive(Clone, Copy, Debug)]
struct Shape {
    sessions: usize,
    keys: usize,
    /// From 0 to 20: how long histories are, and how many reads return a random value. The other
    /// reads return what a weak memory gives, in which each session has a copy and receives writes
    /// late. It is adapted so that about half of the histories satisfy the model.
    difficulty: usize,
    /// Percentage of histories with reads of values that were never written.
    thin: usize,
    /// Percentage of writes among the calls.
    writes: usize,
    /// Whether a third key, `s`, is used for synchronisation.
    labels: bool,
    /// Percentage of fences among the calls.
    fences: usize,
    /// Whether values repeat.
    repeats: bool,
    /// The number of additional calls.
    more: usize,
}

const PLAIN: Shape = Shape {
    sessions: 3,
    keys: 2,
    difficulty: 10,
    thin: 0,
    writes: 50,
    labels: false,
    fences: 0,
    repeats: false,
    more: 0,
};

/// Parameters for each model that make violations likely.
fn shape(model: &Model) -> Shape {
    match model.name {
        "linearizable" | "regular" | "safe" | "eventual" => Shape { keys: 1, ..PLAIN },
        "read-your-writes" => Shape { keys: 1, sessions: 2, ..PLAIN },
        "monotonic-reads" => Shape { keys: 1, sessions: 2, writes: 35, ..PLAIN },
        "monotonic-writes" => Shape { sessions: 2, more: 3, ..PLAIN },
        _ if model.needs.contains(&Need::Labels) => Shape { labels: true, ..PLAIN },
        _ => PLAIN,
    }
}

/// One key is guarded by labelled accesses, another by fences, and a third by nothing.
const GUARDS: Guards = &[("x", "s"), ("y", "l")];

/// A random history. Sessions receive each other's writes late and in any order, so some histories
/// satisfy many models and some none.
fn history(rng: &mut TestRng, shape: Shape) -> KvHistory {
    let sessions = 2 + rng.below(shape.sessions - 1);
    let keys = ["x", "y", "z"];
    let mut written: Vec<(&str, String)> = Vec::new();
    let mut copies: Vec<Vec<usize>> = vec![Vec::new(); sessions];
    let mut ends = vec![0; sessions];
    let mut calls = Vec::new();
    let (fifo, thin, slow) = (rng.below(2) == 0, rng.percent(shape.thin), 1 + rng.below(3));
    let size = 3 + rng.below(3) + shape.difficulty / 5 + shape.more;
    let mut fences = Fences::default();
    for at in 0..size {
        let session = rng.below(sessions);
        if rng.percent(shape.fences) {
            let made = fences.make(session, &mut copies, rng);
            for call in made {
                let invoked = (2 * at as u64).max(ends[call.process as usize]);
                ends[call.process as usize] = invoked + 2;
                calls.push(Call { invoked, returned: Some(invoked + 1), ..call });
            }
            continue;
        }
        let key = match shape.labels && rng.percent(40) {
            true => "s",
            false => keys[rng.below(shape.keys)],
        };
        deliver(&mut copies, written.len(), (slow, fifo), rng);
        let kind = if rng.percent(shape.writes) { SyncKind::Release } else { SyncKind::Acquire };
        let (op, ret) = if kind == SyncKind::Release {
            let value = if shape.repeats { rng.below(2) + 1 } else { at + 1 }.to_string();
            copies[session].push(written.len());
            written.push((key, value.clone()));
            (Op::put(key, value), Ret::Done)
        } else {
            let of_key = |write: &&usize| written[**write].0 == key;
            let mut value =
                copies[session].iter().rfind(of_key).map(|write| written[*write].1.clone());
            if rng.percent(5 * shape.difficulty) {
                // Some values will be written only later, or never.
                let guess = (1 + rng.below(size)).to_string();
                let guess = if shape.repeats { (1 + rng.below(2)).to_string() } else { guess };
                value = (rng.below(4) > 0).then_some(guess);
            } else if thin && rng.below(3) == 0 {
                value = Some("99".to_owned());
            }
            (Op::get(key), Ret::Value(value))
        };
        let invoked = (2 * at as u64).max(ends[session]) + rng.below(2) as u64;
        let returned = invoked + rng.below(8) as u64;
        ends[session] = returned + 1;
        let sync = (key == "s").then(|| Box::new(Sync { kind, object: key.to_owned(), grant: 0 }));
        let call = Call::done(session as u32, op, Some(ret), invoked, returned);
        calls.push(Call { sync, ..call });
    }
    let wrote = calls.iter().filter(|call: &&Call<Op, Ret>| call.ret == Some(Ret::Done));
    let quiet = wrote.filter_map(|call| call.returned).max().unwrap_or(0) + 1;
    if rng.below(2) == 0 {
        late_reads(&mut calls, &written, quiet, rng);
    }
    drop_thin_air(&mut calls, thin, rng);
    let quiet = Mark { time: quiet, what: SystemEvent::Quiescence, node: None, line: None };
    History::new(calls).expect("a history").with_failed_and_marks(Vec::new(), vec![quiet])
}

/// Each session receives some of the writes so far, in order or in any order.
fn deliver(
    copies: &mut [Vec<usize>],
    written: usize,
    (slow, fifo): (usize, bool),
    rng: &mut TestRng,
) {
    for copy in copies {
        for write in 0..written {
            if !copy.contains(&write) {
                if rng.below(slow) == 0 {
                    copy.push(write);
                } else if fifo {
                    break;
                }
            }
        }
    }
}

/// Locks, a flag and a barrier. Each remembers the writes that its last releaser knew.
#[derive(Default)]
struct Fences {
    /// For each lock its holder and its grant.
    locks: [(Option<usize>, u64); 2],
    known: [Vec<usize>; 2],
    flag: (u64, Vec<usize>),
    episode: u64,
}

impl Fences {
    /// Makes one call or, at a barrier, several. Whoever acquires mostly receives the writes that
    /// the releaser knew. Sometimes a grant is wrong.
    fn make(
        &mut self,
        session: usize,
        copies: &mut [Vec<usize>],
        rng: &mut TestRng,
    ) -> Vec<Call<Op, Ret>> {
        let wrong = if rng.below(12) == 0 { 1 + rng.below(2) as u64 } else { 0 };
        let hears = |copy: &mut Vec<usize>, known: &[usize], rng: &mut TestRng| {
            let news = known.iter().filter(|write| !copy.contains(write)).copied();
            let news: Vec<usize> = news.filter(|_| rng.below(3) > 0).collect();
            copy.extend(news);
        };
        let call = |session: usize, kind: SyncKind, object: &str, grant: u64| {
            let sync = Some(Box::new(Sync { kind, object: object.to_owned(), grant }));
            let op = Op::cas(object, None, None);
            Call { sync, ..Call::done(session as u32, op, Some(Ret::Swapped(true)), 0, 0) }
        };
        let lock = usize::from(rng.below(4) == 0);
        match rng.below(8) {
            0 if self.episode == 0 => {
                self.episode = 1;
                let all: Vec<usize> = copies.concat();
                let here = (0..copies.len()).filter(|_| rng.below(8) > 0).collect::<Vec<_>>();
                here.iter().for_each(|one| hears(&mut copies[*one], &all, rng));
                here.iter().map(|one| call(*one, SyncKind::Barrier, "b", 1)).collect()
            }
            1 => {
                hears(&mut copies[session], &self.flag.1, rng);
                self.flag = (self.flag.0 + 1, copies[session].clone());
                vec![call(session, SyncKind::Both, "f", self.flag.0 + wrong)]
            }
            _ => {
                let (name, (holder, grant)) = (["l", "m"][lock], &mut self.locks[lock]);
                if let Some(session) = holder.take() {
                    self.known[lock].clone_from(&copies[session]);
                    return vec![call(session, SyncKind::Release, name, *grant + wrong)];
                }
                (*holder, *grant) = (Some(session), *grant + 1);
                hears(&mut copies[session], &self.known[lock], rng);
                vec![call(session, SyncKind::Acquire, name, *grant + wrong)]
            }
        }
    }
}

/// Reads after quiescence. Most of them return the last write.
fn late_reads(
    calls: &mut Vec<Call<Op, Ret>>,
    written: &[(&str, String)],
    quiet: u64,
    rng: &mut TestRng,
) {
    let end = calls.iter().filter_map(|call| call.returned).max().unwrap_or(0).max(quiet) + 1;
    for process in 0..2 {
        let of_key: Vec<&String> =
            written.iter().filter(|(key, _)| *key == "x").map(|(_, value)| value).collect();
        let some = rng.below(of_key.len() + 1);
        let value = if rng.below(3) == 0 { of_key.get(some) } else { of_key.last() };
        let ret = Ret::Value(value.map(|value| (*value).clone()));
        calls.push(Call::done(process, Op::get("x"), Some(ret), end, end + 1));
    }
}

/// Replaces most reads of unwritten values, which would make the history trivially wrong.
fn drop_thin_air(calls: &mut [Call<Op, Ret>], thin: bool, rng: &mut TestRng) {
    if thin {
        return;
    }
    let puts: Vec<(String, String)> = calls
        .iter()
        .filter_map(|call| match &call.op.act {
            Act::Put(value) => Some((call.op.key.clone(), value.clone())),
            _ => None,
        })
        .collect();
    for call in calls {
        let of_key: Vec<_> = puts.iter().filter(|(key, _)| *key == call.op.key).collect();
        if let Some(Ret::Value(Some(value))) = &mut call.ret
            && of_key.iter().all(|(_, written)| written != value)
        {
            let other = (!of_key.is_empty()).then(|| of_key[rng.below(of_key.len())].1.clone());
            call.ret = Some(Ret::Value(other));
        }
    }
}

fn assumptions() -> Assumptions {
    let guards = GUARDS.iter().map(|(key, lock)| ((*key).to_owned(), (*lock).to_owned()));
    Assumptions { untimed: false, guards: guards.collect() }
}

/// The tested models: all, or those that `SEEDBED_MODELS` names.
fn chosen() -> impl Iterator<Item = &'static Model> {
    let named = std::env::var("SEEDBED_MODELS").ok();
    let is_named = move |name: &str| {
        named.as_ref().is_none_or(|named| named.split(',').any(|one| one == name))
    };
    models().iter().copied().filter(move |model| is_named(model.name))
}

fn judge(model: &Model, history: &KvHistory) -> Verdict {
    model.judge(&Calls::new(&Kv, history, assumptions()), 1_000_000)
}

fn memory(history: &KvHistory) -> Result<Memory, String> {
    Calls::new(&Kv, history, assumptions()).memory().cloned().map_err(String::clone)
}

fn part(history: &KvHistory, kept: &[usize]) -> KvHistory {
    let calls = kept.iter().map(|call| history.calls()[*call].clone()).collect();
    History::new(calls)
        .expect("a part is a history")
        .with_failed_and_marks(Vec::new(), history.marks().to_vec())
}

/// Removes a call. Reads that may have returned a removed write are removed, too.
fn without(history: &KvHistory, calls: &[usize], gone: usize) -> Vec<usize> {
    let out = &history.calls()[gone].op;
    let reads_it = |call: usize| {
        let call = &history.calls()[call];
        match (&out.act, &call.ret) {
            (Act::Put(value), Some(Ret::Value(Some(read)))) => {
                call.op.key == out.key && value == read
            }
            _ => false,
        }
    };
    calls.iter().copied().filter(|call| *call != gone && !reads_it(*call)).collect()
}

/// Checks that a core violates the model by definition, and that it no longer does so without any
/// one of its calls. Reads that may have returned a removed write are removed, too.
fn is_minimal_core(model: &Model, history: &KvHistory, core: &[usize]) {
    let allowed = |calls: &[usize]| Brute::new(&part(history, calls), GUARDS).allows(model.name);
    assert!(!allowed(core), "{}: {core:?} is no core of {history:#?}", model.name);
    for gone in core {
        let rest = without(history, core, *gone);
        assert!(allowed(&rest), "{}: {gone} can go from {core:?}: {history:#?}", model.name);
    }
}

/// Judges random histories, and returns how many of them satisfy the model.
fn compare(model: &Model, mut shape: Shape, rounds: usize) -> usize {
    let mut rng = TestRng::new(11);
    let (mut holds, mut sizes, mut decisive) = (0, 0, 0);
    for round in 0..rounds {
        let history = history(&mut rng, shape);
        let brute = Brute::new(&history, GUARDS);
        let expected = brute.allows(model.name);
        decisive += usize::from(!expected && brute.without_grants().allows(model.name));
        shape.difficulty =
            if expected { shape.difficulty + 1 } else { shape.difficulty.saturating_sub(1) };
        shape.difficulty = shape.difficulty.min(20);
        match judge(model, &history) {
            Verdict::Holds(_) => {
                assert!(expected, "{} {round}: {history:#?} is forbidden", model.name);
                holds += 1;
            }
            Verdict::Violated(Core { calls: core, minimal, explanation, free, .. }) => {
                assert!(!expected, "{} {round}: {history:#?} is allowed", model.name);
                assert!(!explanation.is_empty(), "{round}");
                sizes += core.len();
                if model.name != "linearizable" {
                    assert!(minimal && free.is_empty(), "{} {round}", model.name);
                    is_minimal_core(model, &history, &core);
                }
            }
            Verdict::NotApplicable(_) if model.needs.contains(&Need::Labels) => {
                assert!(history.calls().iter().all(|call| call.sync.is_none()));
                holds += usize::from(expected);
            }
            other => panic!("{} {round}: {other:?}", model.name),
        }
    }
    let violated = rounds - holds;
    let fences = match shape.fences {
        0 => String::new(),
        _ => format!(", {decisive} of them only because of fences"),
    };
    println!(
        "{}: {rounds} histories, {holds} hold, {violated} violated{fences}, {:.1} calls a core",
        model.name,
        sizes as f64 / violated.max(1) as f64
    );
    assert!(shape.fences == 0 || decisive * 100 > rounds, "{}: {decisive}", model.name);
    holds
}

/// The number of a history by definition.
fn by_definition(measure: &Measure, history: &KvHistory) -> Option<u64> {
    let mut brute = Brute::new(history, GUARDS);
    match measure.name {
        "k-atomicity" => brute.smallest_k(),
        "delta-atomicity" => brute.smallest_delta(),
        other => panic!("{other} has no definition here"),
    }
}

/// Measures random histories. Returns how many histories have which number.
fn measure(measure: &Measure, shape: Shape, rounds: usize) -> BTreeMap<Option<u64>, usize> {
    let mut rng = TestRng::new(23);
    let mut found = BTreeMap::new();
    for round in 0..rounds {
        let difficulty = rng.below(18);
        let history = history(&mut rng, Shape { difficulty, ..shape });
        let history = history.measured(Clock::default());
        let expected = by_definition(measure, &history);
        let subject = Calls::new(&Kv, &history, assumptions());
        let (number, core) = match measure.of(&subject, 1_000_000) {
            Amount::Exactly { number, core, .. } => (Some(number), core),
            Amount::Never { core, .. } => (None, core),
            other => panic!("{} {round}: {other:?} of {history:#?}", measure.name),
        };
        assert_eq!(number, expected, "{} {round}: {history:#?}", measure.name);
        if number != Some(measure.least) {
            needs_as_much(measure, &history, &core, expected);
        }
        *found.entry(number).or_default() += 1;
    }
    println!("{} of {rounds} histories: {found:?}", measure.name);
    found
}

/// Checks that a core has the number of the whole history by definition, and a smaller one without
/// any one call.
fn needs_as_much(measure: &Measure, history: &KvHistory, core: &[usize], number: Option<u64>) {
    let of = |calls: &[usize]| by_definition(measure, &part(history, calls));
    assert_eq!(of(core), number, "{}: {core:?} of {history:#?}", measure.name);
    for gone in core {
        let less = of(&without(history, core, *gone));
        let is_less = less.is_some_and(|less| number.is_none_or(|number| less < number));
        assert!(is_less, "{}: {gone} can go from {core:?} of {history:#?}", measure.name);
    }
}

/// Both measures agree with their definitions. Many histories are stale, and many are not.
#[test]
fn every_number_agrees_with_its_definition() {
    for one in MEASURES {
        for (shape, share) in [
            (Shape { keys: 1, ..PLAIN }, 2),
            (Shape { keys: 1, writes: 70, sessions: 5, ..PLAIN }, 2),
            (PLAIN, 4),
            (Shape { keys: 1, repeats: true, ..PLAIN }, 8),
            (Shape { keys: 1, thin: 30, ..PLAIN }, 8),
        ] {
            let rounds = cases(300) / share;
            let found = measure(one, shape, rounds);
            let fresh = found.get(&Some(one.least)).copied().unwrap_or(0);
            assert!(fresh * 10 >= rounds && fresh * 10 <= 9 * rounds, "{}: {found:?}", one.name);
            assert!(found.len() > 3, "{}: {found:?}", one.name);
        }
    }
}

/// 1-atomic, Δ-atomic with Δ = 0, and linearizable are equivalent.
#[test]
fn the_smallest_numbers_mean_linearizability() {
    let mut rng = TestRng::new(29);
    for _ in 0..cases(1_000) {
        let difficulty = rng.below(18);
        let history = history(&mut rng, Shape { difficulty, ..PLAIN }).measured(Clock::default());
        let subject = Calls::new(&Kv, &history, assumptions());
        let holds = quick(model_named("linearizable").unwrap(), &subject);
        for measure in MEASURES {
            let amount = measure.of(&subject, 1_000_000);
            let least = matches!(amount, Amount::Exactly { number, .. } if number == measure.least);
            assert_eq!(Some(least), holds, "{}: {amount:?} of {history:#?}", measure.name);
        }
    }
}

#[test]
fn every_model_agrees_with_its_definition() {
    compare_every_model(200);
}

#[test]
#[ignore = "full size"]
fn full_size_every_model_agrees_with_its_definition_in_more_histories() {
    compare_every_model(400);
}

fn compare_every_model(histories: usize) {
    for model in chosen() {
        let rounds = cases(histories);
        let holds = compare(model, shape(model), rounds);
        let balanced = holds * 5 >= rounds && (rounds - holds) * 5 >= rounds;
        assert!(balanced, "{}: {holds} of {rounds} hold", model.name);
    }
}

/// Fences and guards affect these models as defined, and the other models not at all.
#[test]
#[ignore = "slow"]
fn fences_and_guards_count_as_the_definitions_say() {
    compare_fences_and_guards(200);
}

#[test]
#[ignore = "full size"]
fn full_size_fences_and_guards_count_as_defined_in_more_histories() {
    compare_fences_and_guards(400);
}

fn compare_fences_and_guards(histories: usize) {
    for model in chosen() {
        let labelled = model.needs.contains(&Need::Labels);
        let counts = labelled || ["sequential", "processor"].contains(&model.name);
        // For `entry` one key has no guard.
        let keys = if model.name == "entry" { 3 } else { 2 };
        // Violations through acquires alone need more calls.
        let more = if ["lazy-release", "entry"].contains(&model.name) { 2 } else { 0 };
        let shape = Shape { fences: 40, labels: labelled, keys, more, ..shape(model) };
        if !counts {
            ignores_fences(model, shape, cases(60));
            continue;
        }
        // If labels matter, half of the histories have some.
        let kinds: &[bool] = if labelled { &[false, true] } else { &[false] };
        for &labels in kinds {
            let rounds = cases(histories) / kinds.len();
            let holds = compare(model, Shape { labels, ..shape }, rounds);
            let balanced = holds * 5 >= rounds && (rounds - holds) * 5 >= rounds;
            assert!(balanced, "{}: {holds} of {rounds} hold", model.name);
        }
    }
}

/// On histories that are too long for the definitions, every fast procedure agrees with the solver.
#[test]
#[ignore = "slow"]
fn fast_procedures_agree_with_the_solver() {
    let mut rng = TestRng::new(37);
    for model in chosen() {
        let Judge::Memory(MemoryModel { views, ignores: None, .. }) = &model.judge else {
            continue;
        };
        let (mut counts, mut difficulty, rounds) = ([0, 0], 3, cases(200));
        for round in 0..rounds {
            let more = 8 + rng.below(12);
            let shape = Shape { more, difficulty, thin: 0, sessions: 4, ..shape(model) };
            let history = history(&mut rng, shape);
            let memory = memory(&history).expect("reads and writes");
            let solved = match memory::solve(&memory, &views(&memory), 10_000_000) {
                Found::Orders(_) => true,
                Found::Contradiction(_) => false,
                Found::OutOfBudget => continue,
            };
            let found = quick(model, &Calls::new(&Kv, &history, assumptions()));
            assert!(found.is_none_or(|f| f == solved), "{} {round}: {history:#?}", model.name);
            counts[usize::from(solved)] += 1;
            difficulty =
                if solved { (difficulty + 1).min(20) } else { difficulty.saturating_sub(1) };
        }
        println!("{}: {} violated, {} hold of {rounds}", model.name, counts[0], counts[1]);
        assert!(counts.iter().all(|count| 20 * count >= rounds), "{}", model.name);
    }
}

/// The deadline of a write that was read can decrease after the read was processed. P1 reads `a1`
/// last, and `a1` was written before `c1`, so `a2`, and with it `b2`, is due by the read of `c1`.
/// Only then does the second read of `d1` bring `a1` forward, and `b2` must come before the read of
/// `b1`, too.
#[test]
fn a_shorter_deadline_is_checked_again() {
    let line = "P1 r d1; r b1; r c1; r d1; r e1; r a1 | P2 w a1; w d2; w c1 | P3 w b2; w a2; w e1 \
                | P4 w d1 | P5 w b1";
    for (line, holds) in [(line, true), (&line.replace("r b1", "r b2; r b1; r b2"), false)] {
        let judged = Litmus::parse(line).expect("a line").judged();
        for name in ["pram", "causal", "processor"] {
            let found = judged.iter().find(|(model, _)| *model == name).map(|(_, verdict)| verdict);
            let found = matches!(found, Some(Verdict::Holds(_)));
            assert_eq!(found, holds, "{name}: {line}");
        }
    }
}

/// An acquire only receives what a release wrote.
#[test]
fn only_a_release_synchronises() {
    for (line, holds) in [
        ("P1 w x1; w s1 | P2 ACQ s1; r x0 | guard x=s", true),
        ("P1 w x1; REL s1 | P2 r s1; r x0 | guard x=s", true),
        ("P1 w x1; REL s1 | P2 ACQ s1; r x0 | guard x=s", false),
    ] {
        let judged = Litmus::parse(line).expect("a line").judged();
        for name in ["lazy-release", "entry"] {
            let found = judged.iter().find(|(model, _)| *model == name).map(|(_, verdict)| verdict);
            let found = matches!(found, Some(Verdict::Holds(_)));
            assert_eq!(found, holds, "{name}: {line}");
        }
    }
}

/// Without times, a write is later than another only if both are in the same session.
#[test]
fn without_times_only_a_session_overwrites_its_own_writes() {
    let put = |process, value: &str, at| {
        Call::done(process, Op::put("x", value), Some(Ret::Done), at, at + 1)
    };
    let read = Call::done(2, Op::get("x"), Some(Ret::Value(Some("1".to_owned()))), 20, 21);
    let quiet = Mark { time: 10, what: SystemEvent::Quiescence, node: None, line: None };
    for (other, untimed, holds) in
        [(0, true, false), (0, false, false), (1, true, true), (1, false, false)]
    {
        let history = History::new(vec![put(0, "1", 0), put(other, "2", 3), read.clone()]);
        let history =
            history.expect("a history").with_failed_and_marks(Vec::new(), vec![quiet.clone()]);
        let subject = Calls::new(&Kv, &history, Assumptions { untimed, ..Assumptions::default() });
        let found = quick(model_named("eventual").unwrap(), &subject);
        assert_eq!(found, Some(holds), "{other} {untimed}");
    }
}

/// A model that ignores fences gives the same verdict without them.
fn ignores_fences(model: &Model, mut shape: Shape, rounds: usize) {
    let mut rng = TestRng::new(31);
    for round in 0..rounds {
        shape.difficulty = rng.below(20);
        let history = history(&mut rng, shape);
        let bare: Vec<usize> = (0..history.calls().len())
            .filter(|call| history.calls()[*call].sync.is_none())
            .collect();
        let verdicts = [judge(model, &history), judge(model, &part(&history, &bare))];
        let words = verdicts.each_ref().map(Verdict::word);
        assert_eq!(words[0], words[1], "{} {round}: {history:#?}", model.name);
    }
}

#[test]
fn repeated_values_agree_with_the_definitions() {
    for model in chosen() {
        let shape = Shape { repeats: true, ..shape(model) };
        compare(model, shape, cases(100));
    }
}

/// An implied model holds wherever the stronger one does, unless it is not applicable. Most
/// implications that are not declared have a counterexample among these histories. The others are
/// printed.
#[test]
#[ignore = "slow"]
fn implications_hold_and_no_others_do() {
    let mut rng = TestRng::new(5);
    let mut refuted = std::collections::BTreeSet::new();
    let tastes: Vec<Shape> = models()
        .iter()
        .map(|model| shape(model))
        .chain([Shape { labels: true, ..PLAIN }, Shape { writes: 70, ..PLAIN }])
        .collect();
    for round in 0..cases(3_000) {
        let difficulty = rng.below(21);
        let shape = Shape { thin: 0, difficulty, ..tastes[round % tastes.len()] };
        let mut history = history(&mut rng, shape);
        if round % 2 == 0 {
            history = with_unknown_outcomes(&history, &mut rng);
        }
        let subject = Calls::new(&Kv, &history, assumptions());
        let verdicts: Vec<Option<bool>> =
            models().iter().map(|model| quick(model, &subject)).collect();
        for (one, holds) in models().iter().zip(&verdicts) {
            for (other, also) in models().iter().zip(&verdicts) {
                if (*holds, *also) == (Some(true), Some(false)) {
                    let claimed = one.implied().iter().any(|model| model.name == other.name);
                    assert!(!claimed, "{} without {}: {history:#?}", one.name, other.name);
                    refuted.insert((one.name, other.name));
                }
            }
        }
    }
    let mut unknown = Vec::new();
    for one in models() {
        for other in models().iter().filter(|other| other.name != one.name) {
            let claimed = one.implied().iter().any(|model| model.name == other.name);
            if !claimed && !refuted.contains(&(one.name, other.name)) {
                unknown.push(format!("{} and {}", one.name, other.name));
            }
        }
    }
    println!("neither claimed nor refuted: {}", unknown.join(", "));
    assert!(refuted.len() > 200, "only {} implications are refuted", refuted.len());
}

/// A copy of `history` in which some writes have no return. The session of such a write goes on as
/// another process.
fn with_unknown_outcomes(history: &KvHistory, rng: &mut TestRng) -> KvHistory {
    let (mut calls, mut lives) = (history.calls().to_vec(), [0; 10]);
    for call in &mut calls {
        let life = &mut lives[call.session as usize];
        call.process = call.session + 100 * *life;
        if matches!(call.op.act, Act::Put(_)) && call.sync.is_none() && rng.below(4) == 0 {
            (call.ret, call.returned) = (None, None);
            *life += 1;
        }
    }
    let history_of = History::new(calls).expect("a history");
    history_of.with_failed_and_marks(Vec::new(), history.marks().to_vec())
}

/// The four session guarantees, `pram` and `weak-causal`: which of them a history violates.
#[test]
fn each_session_guarantee_forbids_what_it_is_about() {
    for (line, violated) in [
        ("P1 w x1; r x0", "read-your-writes pram weak-causal"),
        ("P1 w x1; w x2; r x1", "read-your-writes pram weak-causal"),
        ("P1 w x1 | P2 r x1; w x2; r x1", "read-your-writes pram weak-causal"),
        ("P1 w x1 | P2 w x2; r x1", ""),
        ("P1 w x1 | P2 r x1; r x0", "monotonic-reads pram weak-causal"),
        ("P1 w x1 | P2 w x2 | P3 r x1; r x2; r x1", "monotonic-reads pram"),
        ("P1 w x1; w x2 | P2 r x2; r x0", "monotonic-reads monotonic-writes pram weak-causal"),
        ("P1 w x1; w x2 | P2 r x2; r x1", "monotonic-reads monotonic-writes pram weak-causal"),
        ("P1 w x1; w y1 | P2 r y1; r x0", "monotonic-writes pram weak-causal"),
        ("P1 w x1; w x2; w y1 | P2 r y1; r x1", "monotonic-writes pram weak-causal"),
        ("P1 w x1 | P2 r x1; w y1 | P3 r y1; r x0", "writes-follow-reads weak-causal"),
        ("P1 w x1 | P2 r x1; w x2 | P3 r x2; r x1", "writes-follow-reads weak-causal"),
        (
            "P1 w x1 | P2 r x1; w y1 | P3 r y1; w x2 | P4 r x2; r x1",
            "writes-follow-reads weak-causal",
        ),
        ("P1 r x1; w y1 | P2 r y1; w x1", "writes-follow-reads weak-causal"),
        // Each of them by itself has an explanation, and together they have none.
        ("P1 w x1 | P2 w x2; r x1; r x2", "pram"),
    ] {
        let judged = Litmus::parse(line).expect("a line").judged();
        let names = "read-your-writes monotonic-reads monotonic-writes writes-follow-reads pram \
                     weak-causal";
        let is_violated = |name: &&str| {
            let found = judged.iter().find(|(model, _)| model == name).expect("a model");
            matches!(found.1, Verdict::Violated(_))
        };
        let found: Vec<&str> = names.split(' ').filter(is_violated).collect();
        assert_eq!(found.join(" "), violated, "{line}");
    }
}

/// `pram` is read your writes, monotonic reads and monotonic writes in one order. Of the histories
/// that violate it, nearly all violate one of the three by itself, unless a read returned a write
/// that depends on the read.
#[test]
fn what_violates_pram_violates_a_session_guarantee() {
    let mut rng = TestRng::new(43);
    let (mut violated, mut unexplained) = (0, 0);
    for _ in 0..cases(2_000) {
        let difficulty = rng.below(21);
        let history = history(&mut rng, Shape { difficulty, ..PLAIN });
        let subject = Calls::new(&Kv, &history, assumptions());
        let holds = |name: &str| quick(model_named(name).unwrap(), &subject) == Some(true);
        if !holds("pram") && memory::Clocks::causal(subject.memory().unwrap()).is_some() {
            let guarantees = ["read-your-writes", "monotonic-reads", "monotonic-writes"];
            violated += 1;
            unexplained += usize::from(guarantees.into_iter().all(holds));
        }
    }
    println!("{violated} violate pram, {unexplained} of them no guarantee");
    assert!(violated > cases(200) && unexplained * 20 < violated, "{unexplained} of {violated}");
}

/// A write of unknown outcome may take effect after quiescence, unless a read returned it before.
#[test]
fn a_write_of_unknown_outcome_need_not_arrive() {
    let put = |process, value: &str, at| {
        Call::done(process, Op::put("x", value), Some(Ret::Done), at, at + 1)
    };
    let read = |value: &str, at| {
        Call::done(2, Op::get("x"), Some(Ret::Value(Some(value.to_owned()))), at, at + 1)
    };
    let quiet = Mark { time: 10, what: SystemEvent::Quiescence, node: None, line: None };
    let open = || Call::open(1, Op::put("x", "2"), 3);
    for (reads, holds) in [
        (vec![read("1", 20)], true),
        (vec![read("1", 20), read("2", 30)], true),
        (vec![read("2", 5), read("2", 20)], true),
        (vec![read("2", 5), read("1", 20)], false),
    ] {
        let calls = [vec![put(0, "1", 0), open()], reads].concat();
        let history = History::new(calls).expect("a history");
        let history = history.with_failed_and_marks(Vec::new(), vec![quiet.clone()]);
        let subject = Calls::new(&Kv, &history, Assumptions::default());
        for name in ["linearizable", "eventual"] {
            assert_eq!(quick(model_named(name).unwrap(), &subject), Some(holds), "{name}");
        }
    }
}

/// Whether a model holds; `None` if it is not applicable.
fn quick(model: &Model, calls: &Calls<'_>) -> Option<bool> {
    match model.judge(calls, 1_000_000) {
        Verdict::Holds(_) => Some(true),
        Verdict::Violated(_) => Some(false),
        Verdict::NotApplicable(_) => None,
        Verdict::Unknown(unknown) => panic!("{unknown:?}"),
    }
}

/// Missing information makes a model not applicable.
#[test]
fn a_model_needs_its_data_in_the_history() {
    let call = |op: Op, ret: Ret, at: u64| Call::done(0, op, Some(ret), at, at + 1);
    let history = History::new(vec![call(Op::put("x", "1"), Ret::Done, 0)]).unwrap();
    let bare = Calls::new(&Kv, &history, Assumptions { untimed: true, ..Assumptions::default() });
    for model in models() {
        let verdict = model.judge(&bare, 1_000);
        match model.needs.is_empty() {
            true => assert!(matches!(verdict, Verdict::Holds(_)), "{}: {verdict:?}", model.name),
            false => assert!(matches!(verdict, Verdict::NotApplicable(_)), "{}", model.name),
        }
    }
    let swap = call(Op::cas("x", None, Some("1")), Ret::Swapped(true), 0);
    let history = History::new(vec![swap]).unwrap();
    let swaps = Calls::new(&Kv, &history, assumptions());
    let verdict = |name: &str| model_named(name).unwrap().judge(&swaps, 1_000);
    assert!(
        matches!(verdict("causal"), Verdict::NotApplicable(why) if why.contains("reads and writes"))
    );
    assert!(matches!(verdict("sequential"), Verdict::Holds(_)));
}

/// A write of unknown outcome that was never read need not have happened. One that was read did.
#[test]
fn unknown_outcomes_are_placed_by_their_readers() {
    let read = |process, value: Option<&str>, at: u64| {
        let ret = Ret::Value(value.map(str::to_owned));
        Call::done(process, Op::get("x"), Some(ret), at, at + 1)
    };
    let open = Call::open(0, Op::put("x", "1"), 0);
    let history = |calls| History::new(calls).unwrap();
    let unseen = history(vec![open.clone(), read(1, None, 5)]);
    let memory = memory(&unseen).unwrap();
    assert_eq!(memory.sources, [Source::Initial]);
    let seen = history(vec![open.clone(), read(1, Some("1"), 5)]);
    for model in models().iter().filter(|model| model.needs.is_empty()) {
        assert!(matches!(judge(model, &seen), Verdict::Holds(_)), "{}", model.name);
    }
    let seen = history(vec![open, read(1, Some("1"), 5), read(1, None, 7)]);
    for name in ["sequential", "causal", "slow", "monotonic-reads"] {
        assert!(matches!(judge(model_named(name).unwrap(), &unseen), Verdict::Holds(_)), "{name}");
        let verdict = judge(model_named(name).unwrap(), &seen);
        assert!(matches!(verdict, Verdict::Violated(_)), "{name}: {verdict:?}");
    }
}
