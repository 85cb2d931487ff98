//! `reports/reduction.md` agrees with the recorded verdicts, and with new searches of small worlds.

use std::collections::BTreeMap;

use seedbed::check::Verdict;
use seedbed::report::reduction::{ReducedWorld, Reductions, worlds};

use crate::common::{assert_current, read};
use crate::recorded::{Found, Recorded};
use crate::tables::{Report, assert_noticed, cells, rows};

/// Worlds with at most this many states are searched again by `cargo test`, and at night.
const FEW: usize = 130;
const FEW_AT_NIGHT: usize = 3_000;

/// With their dead messages, these worlds are too large for `seedbed reduce`.
const TOO_LARGE: [&str; 8] = [
    "kv-lock/over-raft",
    "multi-paxos/leader",
    "raft/logs",
    "raft/figure-8",
    "raft/counts-old-entries",
    "raft/map",
    "raft/one-by-one",
    "raft/shrinks",
];

fn assert_order_keeps_states(world: &ReducedWorld) {
    let ReducedWorld { scenario, states, symmetry, order, both, .. } = world;
    assert_eq!([order.states, both.states], [*states, symmetry.states], "{scenario}");
}

fn is_current(report: &str, recorded: &Recorded) -> bool {
    agrees(report, recorded, FEW)
}

/// Whether a scenario's rows agree with its recorded verdict, and with new searches if it has at
/// most `few` states.
fn agrees(report: &str, Recorded { scenario, found, .. }: &Recorded, few: usize) -> bool {
    let (shown, worlds) = (rows(report, 0, &scenario.name), worlds(scenario));
    if TOO_LARGE.contains(&scenario.name.as_str()) {
        return shown.is_empty();
    }
    let fits = |(row, settings): (&&str, &Vec<String>)| {
        let [title, verdict, states, dead, ..] = cells(row)[..] else { return false };
        let counts = [states, dead].map(|count| count.parse().unwrap_or(0));
        let is_recorded = match *found {
            _ if !settings.is_empty() => title.ends_with(&settings.join(" ")),
            Found::Holds { states } => (verdict, counts[1]) == ("holds", states),
            Found::Violates { .. } => verdict == "violated",
        };
        let again = || {
            let world = ReducedWorld::measure(scenario, settings, 1).expect("it can be searched");
            world
                .iter()
                .filter(|it| it.verdict == Verdict::Holds)
                .for_each(assert_order_keeps_states);
            Reductions { reductions: Vec::from_iter(world) }.markdown()
        };
        is_recorded && !row.contains("!!") && (counts[0] > few || again().contains(row))
    };
    shown.len() == worlds.len() && shown.iter().zip(&worlds).all(fits)
}

pub fn larger_worlds_are_current(all: &[Recorded]) {
    let report = read("reports/reduction.md");
    for recorded in all {
        assert!(agrees(&report, recorded, FEW_AT_NIGHT), "{:?} is stale", recorded.scenario);
    }
}

pub fn the_report_is_current(all: &[Recorded]) {
    let report = Report::new(all, "reduce", "reduction.md", is_current);
    let mut text = report.fill(&Reductions { reductions: Vec::new() }.markdown());
    // Below the table, each reason to refuse symmetry has a line with its worlds.
    let mut refused: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (name, part) in report.parts() {
        let begin = format!("`{name}`");
        for (reason, worlds) in
            part.lines().filter_map(|it| it.strip_prefix("- ")?.rsplit_once(": "))
        {
            let own = worlds.split(", ").filter(|world| world.starts_with(&begin));
            own.for_each(|world| refused.entry(reason).or_default().push(world));
        }
    }
    text.extend(refused.iter().map(|(why, worlds)| format!("- {why}: {}\n", worlds.join(", "))));
    assert_current("reports/reduction.md", &text);
    for (name, columns) in
        [("term-election/one-candidate", &[2, 4, 5, 6, 7, 8, 9][..]), ("dsm/ivy", &[1, 3])]
    {
        let recorded = all.iter().find(|it| it.scenario.name == name).expect("it is listed");
        assert_noticed(&text, rows(&text, 0, name)[0], columns, |text| is_current(text, recorded));
    }
}
