//! Compares the waiving of cycles with its definition: every simple cycle of every version order
//! is listed and named.

use std::collections::BTreeSet;

use seedbed_judge::history::Outcome;
use seedbed_judge::transactions::Options;

use crate::isolation::{Case, Op, Txn, holding};
use crate::random::{TestRng, cases};
use crate::transactions::{as_events, assert_verdicts, exact_models};

const KEYS: usize = 2;

/// For each key its writers. Each transaction writes its own index.
type VersionOrder = [Vec<u32>; KEYS];

fn permutations(items: &[u32]) -> Vec<Vec<u32>> {
    let Some((first, rest)) = items.split_first() else { return vec![Vec::new()] };
    let insertions = |order: Vec<u32>| {
        (0..items.len()).map(move |place| [&order[..place], &[*first], &order[place..]].concat())
    };
    permutations(rest).into_iter().flat_map(insertions).collect()
}

/// Transactions that read any versions of others, and then write.
fn random(rng: &mut TestRng, is_list: bool) -> Case {
    let size = 2 + rng.below(3);
    let order: VersionOrder = [(); KEYS].map(|()| {
        let all = permutations(&Vec::from_iter((0..size as u32).filter(|_| rng.percent(45))));
        all[if rng.percent(70) { 0 } else { rng.below(all.len()) }].clone()
    });
    let (mut txns, mut idle) = (Vec::new(), [0; 4]);
    for me in 0..size {
        let mut ops = Vec::new();
        for _ in 0..rng.below(3) {
            let key = rng.below(KEYS);
            let seen = order[key][..rng.below(order[key].len() + 1)].iter().copied();
            let seen = if is_list {
                seen.take_while(|writer| *writer != me as u32).collect()
            } else {
                seen.rev().filter(|writer| *writer != me as u32).take(1).collect()
            };
            ops.push(Op::Read(key, seen));
        }
        let written = (0..KEYS).filter(|key| order[*key].contains(&(me as u32)));
        ops.extend(written.map(|key| Op::Write(key, me as u32)));
        let process = rng.below(4);
        let start = idle[process].max(rng.below(3));
        idle[process] = start + 1 + rng.below(4);
        let (begin, end) = (16 * start + 8 + me, 16 * idle[process] + me);
        txns.push(Txn { process, outcome: Outcome::Ok, ops, begin, end });
    }
    Case { is_list, of_sessions: false, txns }
}

fn version_orders(case: &Case) -> Vec<VersionOrder> {
    let [first, second] = [0, 1].map(|key| {
        let mut all =
            permutations(&Vec::from_iter(case.txns.iter().flat_map(|txn| txn.writes(key))));
        for op in case.txns.iter().flat_map(|txn| &txn.ops).filter(|_| case.is_list) {
            if let Op::Read(of, seen) = op {
                all.retain(|order| *of != key || order.starts_with(seen));
            }
        }
        all
    });
    first.iter().flat_map(|one| second.iter().map(|other| [one.clone(), other.clone()])).collect()
}

#[derive(Clone, Copy)]
struct Edge {
    from: usize,
    to: usize,
    /// `w` for ww, `r` for wr, `a` for rw, `p` for process and `t` for real time.
    kind: char,
    key: Option<usize>,
    step: usize,
}

fn edges(case: &Case, order: &VersionOrder) -> Vec<Edge> {
    let mut edges = Vec::new();
    let place = |key: usize, txn: usize| order[key].iter().position(|writer| *writer == txn as u32);
    for (me, txn) in case.txns.iter().enumerate() {
        for (other, theirs) in case.txns.iter().enumerate().filter(|(other, _)| *other != me) {
            if txn.end < theirs.begin {
                let kind = if txn.process == theirs.process { 'p' } else { 't' };
                edges.push(Edge { from: me, to: other, kind, key: None, step: 0 });
            }
            for (step, op) in txn.ops.iter().enumerate() {
                let (Op::Write(key, _) | Op::Read(key, _)) = *op;
                let (own, their) = (place(key, me), place(key, other));
                let edge = |from, kind, to| Edge { from, to, kind, key: Some(key), step };
                let Op::Read(_, seen) = op else {
                    edges.extend((own < their).then(|| edge(me, 'w', other)));
                    continue;
                };
                let read = seen.last().and_then(|writer| place(key, *writer as usize));
                let misses = read < their && !(read < own && own < their);
                edges.extend(misses.then(|| edge(me, 'a', other)));
                edges.extend(seen.contains(&(other as u32)).then(|| edge(other, 'r', me)));
            }
        }
    }
    edges
}

/// Adds each simple cycle that continues a path from the cycle's first transaction.
fn add_cycles(edges: &[Edge], path: Vec<Edge>, cycles: &mut Vec<Vec<Edge>>) {
    let (first, last) = (path[0], path[path.len() - 1]);
    let may_follow =
        |next: &Edge| next.from == last.to && (last.key.is_some() || next.key.is_some());
    if last.to <= first.from {
        return cycles.extend(may_follow(&first).then_some(path));
    }
    for next in edges.iter().filter(|next| may_follow(next)) {
        if path.iter().all(|edge| edge.to != next.to) {
            add_cycles(edges, [&path[..], &[*next]].concat(), cycles);
        }
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Cycle {
    /// The kinds of its edges, twice around.
    kinds: String,
    /// The number of its rw edges.
    misses: usize,
    names: Vec<String>,
    is_lost_update: bool,
    sees_then_misses: bool,
}

impl Cycle {
    fn of(case: &Case, edges: &[Edge]) -> Cycle {
        let kinds = String::from_iter(edges.iter().map(|edge| edge.kind)).repeat(2);
        let misses = kinds.matches('a').count() / 2;
        let class = match misses {
            0 if kinds.contains('r') => "G1c",
            0 => "G0",
            1 => "G-single",
            _ if kinds.contains("aa") => "G2-item",
            _ => "G-nonadjacent",
        };
        let suffixes = [('t', "-realtime"), ('p', "-process")];
        let suffix = suffixes.iter().find(|(kind, _)| kinds.contains(*kind));
        let key = edges[0].key.filter(|key| edges.iter().all(|edge| edge.key == Some(*key)));
        let all_write = key.is_some_and(|key| {
            edges.iter().all(|edge| !case.txns[edge.from].writes(key).is_empty())
        });
        let special = match &kinds[..edges.len()] {
            _ if key.is_some() && misses == 1 && kinds.contains("ra") => {
                Some("non-repeatable-read")
            }
            _ if all_write => Some(if misses == 0 { "cyclic-versions" } else { "lost-update" }),
            "ra" | "ar" => Some("fractured-read"),
            "aa" => Some("write-skew"),
            "rara" | "arar" => Some("long-fork"),
            _ => None,
        };
        let mut names = vec![class.to_owned() + suffix.map_or("", |(_, suffix)| suffix)];
        names.extend(special.map(str::to_owned));
        let step = |kind| edges.iter().find(|edge| edge.kind == kind).map(|edge| edge.step);
        let is_lost_update = special == Some("lost-update");
        Cycle { kinds, misses, names, is_lost_update, sees_then_misses: step('r') < step('a') }
    }

    fn violates(&self, model: &str) -> bool {
        let has = |kinds: &str| match *kinds.as_bytes() {
            // This is much faster than a search for a text.
            [kind] => self.kinds.as_bytes().contains(&kind),
            _ => self.kinds.contains(kinds),
        };
        let is_strong = model.starts_with("str");
        if has("t") && (!is_strong || model.contains("session"))
            || has("p") && !is_strong && model != "causal"
        {
            return false;
        }
        let is_single = self.misses == 1;
        let is_pair = is_single && self.kinds.len() == 4;
        match model.trim_start_matches("strong-").trim_start_matches("session-") {
            "read-uncommitted" => !has("a") && !has("r"),
            _ if !has("a") => true,
            "read-committed" => false,
            "cursor-stability" => is_pair && self.is_lost_update,
            "monotonic-atomic-view" => is_pair && has("r") && self.sees_then_misses,
            "read-atomic" => is_pair && has("r"),
            "update-atomic" => is_pair,
            "causal" | "causal-cerone" => is_single && !has("w"),
            "parallel-snapshot-isolation" | "consistent-view" => is_single,
            "prefix" => !has("aa") && !has("wa"),
            "snapshot-isolation" => !has("aa"),
            _ => true,
        }
    }
}

#[test]
fn waived_cycles_agree_with_the_definition() {
    let (models, mut excused, mut uncovered) = (exact_models(false), 0, 0);
    for seed in 0..cases(2_000) as u64 {
        let rng = &mut TestRng::new(seed);
        let case = random(rng, seed % 2 == 0);
        let orders = Vec::from_iter(version_orders(&case).iter().map(|order| {
            let (edges, mut cycles) = (edges(&case, order), Vec::new());
            edges.iter().for_each(|edge| add_cycles(&edges, vec![*edge], &mut cycles));
            BTreeSet::from_iter(cycles.iter().map(|cycle| Cycle::of(&case, cycle)))
        }));
        let holding_with = |waived: &BTreeSet<&str>| {
            let is_waived = |cycle: &Cycle| cycle.names.iter().any(|name| waived.contains(&**name));
            let counted = orders.iter().map(|cycles| cycles.iter().filter(|it| !is_waived(it)));
            let counted = Vec::from_iter(counted.map(Vec::from_iter));
            let holds = |model: &&str| {
                counted.iter().any(|cycles| !cycles.iter().any(|cycle| cycle.violates(model)))
            };
            Vec::from_iter(models.iter().copied().filter(holds))
        };
        let (text, strict) = (as_events(&case), holding(&case, &models));
        assert_eq!(holding_with(&BTreeSet::new()), strict, "the definitions differ on\n{text}");
        let names = orders.iter().flatten().flat_map(|cycle| &cycle.names);
        let mut waived = BTreeSet::from_iter(names.map(String::as_str));
        let percent = [20, 50, 80][rng.below(3)];
        waived.retain(|_| rng.percent(percent));
        let mut options = Options::default();
        waived.iter().for_each(|name| options.waive(name).unwrap());
        let right = holding_with(&waived);
        for anomaly in assert_verdicts(&text, case.is_list, &options, [&models, &right]) {
            let names = [&anomaly.name, anomaly.known_as.unwrap_or_default()];
            assert!(
                !names.iter().any(|name| waived.contains(name)),
                "{anomaly:?} is waived\n{text}"
            );
        }
        excused += usize::from(right != strict);
        uncovered += usize::from(right != strict && right != models);
    }
    assert!(excused > 200 && uncovered > 100, "waivers matter in {excused} and {uncovered} cases");
}
