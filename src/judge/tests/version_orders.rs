//! Tests the search for a version order on histories that are long enough to make it backjump and
//! learn. The second opinion runs the sessions in every interleaving.

use std::collections::BTreeSet;

use seedbed_judge::history::Outcome;
use seedbed_judge::search::Limits;
use seedbed_judge::transactions::{Finding, History, Judge, Keys, Options, model_named};

use crate::isolation::{Case, Op, Txn};
use crate::random::{TestRng, cases};
use crate::transactions::{as_events, assert_verdicts};

struct Store {
    transactions: usize,
    sessions: usize,
    keys: usize,
    /// The percentage of transactions that read an old snapshot.
    stale: usize,
    /// The number of different values.
    values: u32,
}

impl Store {
    /// Each transaction lasts from about its session's previous commit to about the next one.
    fn run(&self, rng: &mut TestRng) -> Case {
        let (mut txns, mut states) = (Vec::<Txn>::new(), vec![vec![None; self.keys]]);
        let (mut previous, mut value) = (vec![None::<usize>; self.sessions], 0);
        for me in 0..self.transactions {
            let lag = if rng.percent(self.stale) { rng.below(6) } else { 0 };
            let (mut state, snapshot) = (states[me].clone(), &states[me.saturating_sub(lag)]);
            let mut ops = Vec::new();
            for key in BTreeSet::from([(); 3].map(|()| rng.below(self.keys))) {
                if rng.percent(50) {
                    value = (value + 1) % self.values;
                    state[key] = Some(value);
                    ops.push(Op::Write(key, value));
                } else {
                    ops.push(Op::Read(key, Vec::from_iter(snapshot[key])));
                }
            }
            states.push(state);
            let process = rng.below(self.sessions);
            let time = |commits: usize| 2 * (commits * self.sessions + process);
            let mut begin = time(me);
            if let Some(last) = previous[process].replace(me) {
                txns[last].end = time(me - rng.below(me - last));
                begin = txns[last].end + 1;
            }
            txns.push(Txn { process, outcome: Outcome::Ok, ops, begin, end: time(me + 1) });
        }
        Case { is_list: false, of_sessions: false, txns }
    }

    fn is_serializable(&self, case: &Case, is_strict: bool) -> bool {
        // For each transaction, a bit for each one that it must follow.
        let earlier = Vec::from_iter(case.txns.iter().map(|txn| {
            let blocks = |(_, other): &(usize, &Txn)| {
                other.end < txn.begin && (is_strict || other.process == txn.process)
            };
            case.txns.iter().enumerate().filter(blocks).map(|(index, _)| 1 << index).sum::<u64>()
        }));
        let mut open = vec![(0_u64, vec![None; self.keys])];
        let mut seen = BTreeSet::new();
        while let Some((done, state)) = open.pop() {
            if done.count_ones() as usize == case.txns.len() {
                return true;
            }
            for (index, txn) in case.txns.iter().enumerate() {
                if done >> index & 1 == 1 || earlier[index] & !done != 0 {
                    continue;
                }
                let (mut next, mut is_legal) = (state.clone(), true);
                for op in &txn.ops {
                    match op {
                        Op::Write(key, value) => next[*key] = Some(*value),
                        Op::Read(key, seen) => is_legal &= next[*key] == seen.first().copied(),
                    }
                }
                if is_legal && seen.insert((done | 1 << index, next.clone())) {
                    open.push((done | 1 << index, next));
                }
            }
        }
        false
    }

    fn assert_agrees(&self, models: &[&str], histories: usize) {
        let mut verdicts = BTreeSet::new();
        for seed in 0..cases(histories) as u64 {
            let case = self.run(&mut TestRng::new(seed));
            let mut right = models.to_vec();
            right.retain(|model| self.is_serializable(&case, *model == STRICT));
            assert_verdicts(&as_events(&case), false, &Options::default(), [models, &right]);
            verdicts.insert(right);
        }
        assert_eq!(verdicts.len(), models.len() + 1, "all verdicts occur");
    }
}

const STRICT: &str = "strict-serializable";
const SESSIONS: &str = "strong-session-serializable";

#[test]
#[ignore = "slow"]
fn the_search_agrees_with_all_interleavings() {
    let store = Store { transactions: 40, sessions: 8, keys: 5, stale: 20, values: u32::MAX };
    store.assert_agrees(&[STRICT, SESSIONS], 50);
}

#[test]
#[ignore = "slow"]
fn values_that_repeat_agree_with_all_interleavings() {
    let store = Store { transactions: 30, sessions: 3, keys: 3, stale: 20, values: 4 };
    store.assert_agrees(&[STRICT], 30);
}

#[test]
fn only_g2_is_blamed_where_snapshot_isolation_holds() {
    let store = Store { transactions: 30, sessions: 12, keys: 6, stale: 50, values: u32::MAX };
    let mut skewed = 0;
    for seed in 0..cases(500) as u64 {
        let text = as_events(&store.run(&mut TestRng::new(seed)));
        let history = History::parse(&text, Keys::Registers).unwrap();
        let mut judge = Judge::new(&history, Limits::steps(u64::MAX)).unwrap();
        let levels = [SESSIONS, "strong-session-snapshot-isolation"];
        let findings = levels.map(|name| judge.judge(model_named(name).unwrap()));
        if let [Finding::Violated(anomaly), Finding::Holds(_)] = findings {
            assert!(anomaly.name.starts_with("G2-item"), "seed {seed}: {anomaly:?}");
            skewed += 1;
        }
    }
    assert!(skewed > 20, "only {skewed} histories tell the two levels apart");
}

/// The histories are longer than the window of the transitive closure.
#[test]
fn long_serial_runs_are_recognised() {
    for (sessions, keys, values, models) in [
        (40, 60, u32::MAX, &[STRICT, "strong-snapshot-isolation"][..]),
        (8, 60, u32::MAX, &[SESSIONS, "strong-session-snapshot-isolation", "causal"]),
        (300, 60, u32::MAX, &["causal"]),
        (5, 3, 5, &[STRICT]),
    ] {
        let store = Store { transactions: 9_000, sessions, keys, stale: 0, values };
        let text = as_events(&store.run(&mut TestRng::new(1)));
        assert_verdicts(&text, false, &Options::default(), [models, models]);
    }
}
