//! Compares the checker of transactions with the definitions, on random histories of a store that
//! gives each transaction some view of its past. Also tests the name of each anomaly.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_judge::history::Outcome;
use seedbed_judge::search::Limits;
use seedbed_judge::transactions::{
    Anomaly, Finding, History, Judge, Keys, MODELS, Model, Options, model_named, models,
};

use crate::isolation::{Case, KeyOrder, Op, Txn, holding, holding_if};
use crate::random::{TestRng, cases};

const ALL: &[Model] = &MODELS;

/// The levels that are decided exactly, and that apply to a format.
pub fn exact_models(of_sessions: bool) -> Vec<&'static str> {
    let exact = models().filter(|model| !model.about.ends_with("unknown"));
    exact.filter(|model| !of_sessions || !model.needs_real_time()).map(|model| model.name).collect()
}

/// Checks that of some levels exactly the right ones hold, alone and with the help of the others.
pub fn assert_verdicts(
    text: &str,
    is_list: bool,
    options: &Options,
    [names, right]: [&[&str]; 2],
) -> Vec<Anomaly> {
    let history =
        History::parse(text, if is_list { Keys::Lists } else { Keys::Registers }).unwrap();
    let judge = || Judge::with_options(&history, Limits::steps(u64::MAX), options.clone()).unwrap();
    let (mut alone, mut helped, mut anomalies) = (judge(), judge(), Vec::new());
    for name in names {
        let model = model_named(name).unwrap();
        for found in [alone.alone(model), helped.judge(model)] {
            match (found, right.contains(name)) {
                (Finding::Holds(_), true) => (),
                (Finding::Violated(anomaly), false) => anomalies.push(anomaly),
                (found, _) => panic!("{name} with {options:?}: {found:?}\n{text}"),
            }
        }
    }
    anomalies
}

/// A history in which each transaction sees all earlier ones, a beginning of them, or any of them.
fn random(rng: &mut TestRng, is_list: bool, of_sessions: bool) -> Case {
    let (size, keys, style) = (2 + rng.below(4), 1 + rng.below(3), rng.below(4));
    let (mut txns, mut value, mut idle) = (Vec::<Txn>::new(), 0, [0; 4]);
    for me in 0..size {
        let view = |rng: &mut TestRng| match style {
            0 | 1 => (1 << (me - rng.below(me + 1).min(rng.below(3)))) - 1,
            _ => rng.below(1 << me) | (rng.below(1 << me) * (style - 2)),
        };
        let (mut sees, mut ops, writes) = (view(rng), Vec::new(), [0, 50, 50, 100][rng.below(4)]);
        for _ in 0..1 + rng.below(3) {
            let key = rng.below(keys);
            sees = if rng.percent(8) { view(rng) } else { sees };
            let is_seen =
                |it: &(usize, &Txn)| sees >> it.0 & 1 == 1 && it.1.outcome != Outcome::Failed;
            let mut all: Vec<u32> =
                txns.iter().enumerate().filter(is_seen).flat_map(|it| it.1.writes(key)).collect();
            all.extend(ops.iter().filter_map(|op| {
                if let Op::Write(to, it) = op { (*to == key).then_some(*it) } else { None }
            }));
            match rng.below(60) {
                0 => all.push(1 + rng.below(value as usize + 3) as u32),
                1 => drop(all.pop()),
                2 => all.reverse(),
                _ => (),
            }
            all.drain(..if is_list { 0 } else { all.len().saturating_sub(1) });
            value += 1;
            ops.push(if rng.percent(writes) { Op::Write(key, value) } else { Op::Read(key, all) });
        }
        let outcome = match rng.below(16) {
            0 => Outcome::Failed,
            1 if !of_sessions => Outcome::Unknown,
            _ => Outcome::Ok,
        };
        let process = rng.below(4);
        let begin = idle[process].max(me + rng.below(4));
        idle[process] = begin + 1 + rng.below(4);
        txns.push(Txn {
            process,
            outcome,
            ops,
            begin: 16 * begin + 8 + me,
            end: 16 * idle[process] + me,
        });
    }
    Case { is_list, of_sessions, txns }
}

pub fn as_events(case: &Case) -> String {
    let mut events = BTreeMap::new();
    for txn in &case.txns {
        let op = |op: &Op| match (op, case.is_list) {
            (Op::Write(key, value), true) => format!("[:append {key} {value}]"),
            (Op::Write(key, value), false) => format!("[:w {key} {value}]"),
            (Op::Read(key, all), true) => format!("[:r {key} {all:?}]"),
            (Op::Read(key, it), false) => {
                format!("[:r {key} {}]", it.first().map_or("nil".into(), u32::to_string))
            }
        };
        let end = match txn.outcome {
            Outcome::Ok => "ok",
            Outcome::Failed => "fail",
            Outcome::Unknown => "info",
        };
        let ops: String = txn.ops.iter().map(op).collect();
        for (time, kind) in [(txn.begin, "invoke"), (txn.end, end)] {
            events.insert(
                time,
                format!("{{:process {}, :type :{kind}, :value [{ops}]}}\n", txn.process),
            );
        }
    }
    events.into_values().collect()
}

fn as_lines(case: &Case) -> String {
    let steps = case.txns.iter().enumerate().flat_map(|it| it.1.ops.iter().map(move |op| (it, op)));
    let line = |((number, txn), op): ((usize, &Txn), &Op)| {
        let name = if txn.outcome == Outcome::Ok { number as i64 } else { -1 };
        match op {
            Op::Write(key, value) => format!("w({key},{value},{},{name})\n", txn.process),
            Op::Read(key, it) => {
                format!("r({key},{},{},{name})\n", it.first().unwrap_or(&0), txn.process)
            }
        }
    };
    steps.map(line).collect()
}

/// Compares the judge's verdicts with the definitions on 2,500 random histories. `SEEDBED_CASES=40`
/// makes them 100,000.
fn agrees(is_list: bool, of_sessions: bool) {
    let names = exact_models(of_sessions);
    let (mut holds, mut anomalies) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..cases(2_500) as u64 {
        let case = random(&mut TestRng::new(seed), is_list, of_sessions);
        let text = if of_sessions { as_lines(&case) } else { as_events(&case) };
        let right = holding(&case, &names);
        let found = assert_verdicts(&text, is_list, &Options::default(), [&names, &right]);
        anomalies.extend(found.into_iter().map(|anomaly| anomaly.name));
        holds.insert(right);
    }
    println!("{} sets of models, and {anomalies:?}", holds.len());
    assert!(holds.len() >= 7 && anomalies.len() >= 8, "the histories tell the models apart");
}

#[test]
fn lists_agree_with_the_definitions() {
    agrees(true, false);
}

#[test]
fn registers_agree_with_the_definitions() {
    agrees(false, false);
}

#[test]
fn sessions_agree_with_the_definitions() {
    agrees(false, true);
}

/// Long histories and those of many sessions take other algorithms.
#[test]
fn idle_sessions_change_no_verdict() {
    let names = exact_models(false);
    for seed in 0..cases(400) as u64 {
        let mut case = random(&mut TestRng::new(seed), seed % 4 == 0, false);
        let right = holding(&case, &names);
        for process in 1_000..1_070 {
            let (begin, end) = (2 * process, 2 * process + 1);
            case.txns.push(Txn { process, outcome: Outcome::Ok, ops: Vec::new(), begin, end });
        }
        assert_verdicts(&as_events(&case), case.is_list, &Options::default(), [&names, &right]);
    }
}

#[test]
fn assumed_orders_of_versions_agree_with_the_definitions() {
    let (names, mut changed) = (exact_models(false), [0; 2]);
    for seed in 0..cases(1_000) as u64 {
        let case = random(&mut TestRng::new(seed), seed % 3 == 0, false);
        let assumed = [KeyOrder::Sequential, KeyOrder::Linearizable][seed as usize % 2];
        let mut options = Options::default();
        options.sequential_keys = assumed == KeyOrder::Sequential;
        options.linearizable_keys = assumed == KeyOrder::Linearizable;
        let right = holding_if(&case, &names, Some(assumed));
        assert_verdicts(&as_events(&case), case.is_list, &options, [&names, &right]);
        changed[assumed as usize] += usize::from(right != holding(&case, &names));
    }
    assert!(changed.iter().all(|count| *count > 10), "the assumptions matter: {changed:?}");
}

/// All histories that differ from one only in which write of the same parity each read returned.
fn with_other_sources(case: &Case) -> Vec<Case> {
    let mut variants = vec![case.clone()];
    for (reader, txn) in case.txns.iter().enumerate() {
        for (step, op) in txn.ops.iter().enumerate() {
            let Op::Read(key, seen) = op else { continue };
            let written = case.txns.iter().flat_map(|txn| txn.writes(*key));
            let is_alike =
                |value: &u32| seen.iter().any(|own| own != value && own % 2 == value % 2);
            let earlier = variants.clone();
            for value in written.filter(is_alike) {
                for mut variant in earlier.iter().cloned() {
                    variant.txns[reader].ops[step] = Op::Read(*key, vec![value]);
                    variants.push(variant);
                }
            }
        }
    }
    variants
}

#[test]
fn values_that_repeat_agree_with_the_definitions() {
    let (names, mut ambiguous) = (exact_models(false), 0);
    for seed in 0..cases(800) as u64 {
        let mut case = random(&mut TestRng::new(seed), false, false);
        case.txns.truncate(4);
        let variants = with_other_sources(&case);
        ambiguous += usize::from(variants.len() > 1);
        let right = Vec::from_iter(variants.iter().flat_map(|variant| holding(variant, &names)));
        for op in case.txns.iter_mut().flat_map(|txn| &mut txn.ops) {
            match op {
                Op::Write(_, value) => *value %= 2,
                Op::Read(_, seen) => seen.iter_mut().for_each(|value| *value %= 2),
            }
        }
        assert_verdicts(&as_events(&case), false, &Options::default(), [&names, &right]);
    }
    assert!(ambiguous > 100, "only {ambiguous} histories have an ambiguous read");
}

/// The reads that return the initial value of a key, or its `special` one.
fn reads_of<'a>(case: &'a mut Case, (key, special): (usize, u32)) -> Vec<&'a mut Vec<u32>> {
    let ops = case.txns.iter_mut().flat_map(|txn| &mut txn.ops);
    let read = |op: &'a mut Op| match op {
        Op::Read(of, values) if *of == key && values.iter().all(|value| *value == special) => {
            Some(values)
        }
        _ => None,
    };
    ops.filter_map(read).collect()
}

/// One write of each history writes 0, the initial value. A model must hold exactly if it does so
/// for some choice between that write and the initial value.
#[test]
#[ignore = "slow"]
fn an_initial_value_that_is_written_agrees_with_the_definitions() {
    let names = Vec::from_iter(ALL.iter().skip(2).map(|model| model.name));
    for seed in 0..cases(600) as u64 {
        let mut case = random(&mut TestRng::new(seed), false, true);
        let committed = case.txns.iter().filter(|txn| txn.outcome == Outcome::Ok);
        let write = committed.flat_map(|txn| &txn.ops).find_map(|op| match op {
            Op::Write(key, value) => Some((*key, *value)),
            Op::Read(..) => None,
        });
        let Some((key, value)) = write else { continue };
        let text = as_lines(&case).replace(&format!("({key},{value},"), &format!("({key},0,"));
        let mut right = BTreeSet::new();
        for choice in 0..1 << reads_of(&mut case, (key, value)).len() {
            for (place, read) in reads_of(&mut case, (key, value)).into_iter().enumerate() {
                *read = Vec::from_iter((choice >> place & 1 == 1).then_some(value));
            }
            right.extend(holding(&case, &names));
        }
        let history = History::parse(&text, Keys::Registers).unwrap();
        let mut judge = Judge::new(&history, Limits::steps(u64::MAX)).unwrap();
        for name in &names {
            let found = judge.alone(model_named(name).unwrap());
            assert_ne!(found, Finding::Unknown, "seed {seed}, {name}\n{text}");
            let holds = matches!(found, Finding::Holds(_));
            assert_eq!(holds, right.contains(name), "seed {seed}, {name}: {found:?}\n{text}");
        }
    }
}

/// Transactions such as `0: a x 1, r y [2]`, between semicolons. One after `|` begins when all
/// before it have ended, and one with `!` aborts.
pub fn events(text: &str) -> String {
    let mut events = String::new();
    for group in text.split('|') {
        for kind in ["invoke", "ok"] {
            for txn in group.split(';') {
                let (process, ops) = txn.trim().split_once(':').unwrap();
                let kind = if kind == "ok" && process.ends_with('!') { "fail" } else { kind };
                let op = |op: &str| format!("[:{}]", op.trim().replacen(' ', " :", 1));
                let (process, ops): (_, String) =
                    (process.trim_end_matches('!'), ops.split(',').map(op).collect());
                events += &format!("{{:process {process}, :type :{kind}, :value [{ops}]}}\n");
            }
        }
    }
    events
}

fn history(text: &str) -> History {
    History::parse(&events(text), if text.contains("w ") { Keys::Registers } else { Keys::Lists })
        .unwrap()
}

/// Each anomaly with its names, a model that it violates, and one that allows it.
#[rustfmt::skip]
const NAMED: [(&str, &str, &str, &str); 27] = [
    ("G0", "read-uncommitted", "", "0: a x 1, a y 2; 1: a x 2, a y 1; 2: r x [1 2], r y [1 2]"),
    ("G1a", "read-committed", "read-uncommitted", "0!: a x 1; 1: r x [1]"),
    ("G1a (dirty-update)", "read-committed", "read-uncommitted",
        "0!: a x 1; 1: a x 2; 2: r x [1 2]"),
    ("G1b", "read-committed", "read-uncommitted", "0: a x 1, a x 2; 1: r x [1]"),
    ("G1c", "read-committed", "read-uncommitted", "0: a x 1, r y [1]; 1: a y 1, r x [1]"),
    ("G1c (cyclic-versions)", "read-committed", "", "0: r x 2, w x 1; 1: r x 1, w x 2"),
    ("G-single (fractured-read)", "read-atomic", "monotonic-atomic-view",
        "0: a x 1, a y 1; 1: r x [], r y [1]"),
    ("G-single (non-repeatable-read)", "read-atomic", "read-committed",
        "0: a x 1; 1: r x [], r x [1]"),
    ("G-single (lost-update)", "cursor-stability", "prefix",
        "0: r x [], a x 1; 1: r x [], a x 2; 2: r x [1 2]"),
    ("G2-item (lost-update)", "snapshot-isolation", "prefix",
        "0: r x nil, w x 1; 1: r x nil, w x 2"),
    ("G-single", "causal", "read-atomic", "0: a x 1; 1: r x [1], a y 1; 2: r y [1], r x []"),
    ("G2-item (write-skew)", "serializable", "snapshot-isolation",
        "0: r x [], a y 1; 1: r y [], a x 1"),
    ("G-nonadjacent (long-fork)", "prefix", "parallel-snapshot-isolation",
        "0: a x 1; 1: a y 1; 2: r x [1], r y []; 3: r y [1], r x []"),
    ("internal", "read-uncommitted", "", "0: a x 1, r x []"),
    ("future-read", "read-uncommitted", "", "0: r x [1], a x 1"),
    ("incompatible-order", "read-uncommitted", "",
        "0: a x 1; 1: a x 2; 2: r x [1 2]; 3: r x [2 1]"),
    ("duplicate-elements", "read-uncommitted", "", "0: a x 1; 1: r x [1 1]"),
    ("garbage-read", "read-uncommitted", "", "0: a x 1; 1: r x [1 9]"),
    ("G0-process", "strong-session-serializable", "serializable",
        "0: a x 1 | 0: a x 2; 1: r x [2 1]"),
    ("G0-realtime", "strict-serializable", "strong-session-serializable",
        "0: a x 1 | 1: a x 2; 2: r x [2 1]"),
    ("G1c-process", "causal", "serializable", "0: r x [1] | 0: a x 1"),
    ("G1c-realtime", "strong-snapshot-isolation", "causal", "0: r x [1] | 1: a x 1"),
    ("G-single-process", "strong-session-snapshot-isolation", "serializable",
        "0: a x 1 | 0: r x []"),
    ("G-single-realtime", "strict-serializable", "strong-session-serializable",
        "0: a x 1 | 1: r x []"),
    ("G-nonadjacent-process", "strong-session-snapshot-isolation", "causal",
        "0: a x 1; 1: a y 1 | 0: r y []; 1: r x []"),
    ("G2-item-process", "strong-session-serializable", "strong-session-snapshot-isolation",
        "0: a x 1; 1: r x [], a y 1 | 0: r y []"),
    ("G-single (fractured-read)", "read-atomic", "read-committed",
        "0: w x 1, w y 1; 1: r x 1, w x 2, w y 2; 2: r y 1, r x 2"),
];

#[test]
fn anomalies_have_their_usual_names() {
    for (names, violated, holds, text) in NAMED {
        let history = history(text);
        let mut judge = Judge::new(&history, Limits::steps(1_000_000)).unwrap();
        let Finding::Violated(anomaly) = judge.judge(model_named(violated).unwrap()) else {
            panic!("{violated} allows {text}");
        };
        assert!(anomaly.sentences()[0].starts_with(&format!("{names}: ")), "{text}: {anomaly:?}");
        let allows = model_named(holds).map(|model| judge.judge(model));
        assert!(allows.is_none_or(|it| matches!(it, Finding::Holds(_))), "{holds} forbids {text}");
    }
}

/// A serial run of many sessions, of which only the sessions are recorded, one after the other.
fn blind(size: usize) -> History {
    let (mut rng, mut held, mut sessions) = (TestRng::new(1), [0; 20], vec![String::new(); 8]);
    for number in 0..size {
        let (session, writes) = (rng.below(8), rng.percent(50));
        for key in BTreeSet::from([(); 4].map(|()| rng.below(20))) {
            held[key] = if writes { number + 1 } else { held[key] };
            sessions[session] += &format!(
                "{}({key},{},{session},{number})\n",
                if writes { 'w' } else { 'r' },
                held[key]
            );
        }
    }
    History::parse(&sessions.concat(), Keys::Registers).unwrap()
}

#[test]
fn an_order_of_blind_writes_is_found_or_the_budget_ends() {
    let (history, model) = (blind(400), model_named("serializable").unwrap());
    let judged = |steps| Judge::new(&history, Limits::steps(steps)).unwrap().judge(model);
    assert!(matches!(judged(100_000_000), Finding::Holds(order) if order.len() == 400));
    assert_eq!(judged(100), Finding::Unknown);
}
