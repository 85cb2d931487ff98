//! The laws that the faults of all seeds obey, whatever their profiles.

use std::collections::BTreeSet;

use super::{Fault, draw};
use crate::clusters::cluster::{Cluster, Source};
use crate::harness::period::PlannedFault;
use crate::harness::settings::{Nemesis, Settings, Target};
use crate::harness::time::{MILLISECOND, SECOND, Time};

const DURATION: Time = 10 * SECOND;
const SEEDS: u64 = 480;
const KINDS: [Nemesis; 6] = [
    Nemesis::Partition,
    Nemesis::Loss,
    Nemesis::Pause,
    Nemesis::Crash,
    Nemesis::PowerLoss,
    Nemesis::SlowLink,
];

fn settings(kinds: &[Nemesis]) -> Settings {
    Settings { nemesis: kinds.to_vec(), nemesis_interval: 2.0, ..Settings::default() }
}

/// The faults of each seed, in a cluster of `servers` servers whose file also has these `tables`.
fn plans(servers: usize, tables: &str, settings: &Settings) -> Vec<Vec<PlannedFault<Fault>>> {
    let names = Vec::from_iter((1..=servers).map(|number| format!("s{number}")));
    let text = format!(
        "object = 'set'\n{tables}\n[[server]]\nnames = {names:?}\ncommand = 'server'\n\
         ready = {{ port = 1 }}\n[[client]]\nnames = ['c1']\ncommand = 'client'"
    );
    let source = Source { path: "/cluster.toml".into(), text, set: Vec::new() };
    let cluster = Cluster::new(source, settings).unwrap();
    let plans = Vec::from_iter((0..SEEDS).map(|seed| draw(&cluster, settings, seed, DURATION)));
    for planned in plans.iter().flatten() {
        assert!(planned.fault.is_valid(&cluster), "{planned:?}");
        assert!((planned.begin..=DURATION).contains(&planned.end.unwrap()), "{planned:?}");
    }
    plans
}

fn without_holds(plan: &[PlannedFault<Fault>]) -> Vec<PlannedFault<Fault>> {
    plan.iter().filter(|planned| !planned.fault.is_hold()).cloned().collect()
}

fn kinds_of(plan: &[PlannedFault<Fault>]) -> BTreeSet<Nemesis> {
    without_holds(plan).iter().map(|planned| planned.fault.kind()).collect()
}

#[test]
fn even_seeds_have_every_kind_and_odd_ones_have_subsets() {
    // The second interval is longer than the load.
    for nemesis_interval in [2.0, 60.0] {
        let plans = plans(3, "", &Settings { nemesis_interval, ..settings(&KINDS) });
        for seed in (0..plans.len()).step_by(2).chain([1]) {
            assert_eq!(kinds_of(&plans[seed]), KINDS.into(), "{seed}");
        }
        let subsets = BTreeSet::from_iter(plans.iter().map(|plan| kinds_of(plan)));
        assert!(subsets.len() > 40 && !subsets.contains(&BTreeSet::new()));
    }
}

#[test]
fn seeds_have_from_one_fault_to_many() {
    let plans = plans(3, "[leader]\nlog = 'leads'", &settings(&KINDS));
    for (seed, plan) in plans.iter().enumerate() {
        let occurrences = without_holds(plan).chunk_by(PlannedFault::is_with).count();
        assert!(plan.is_sorted_by_key(|planned| planned.begin) && plan[0].begin < DURATION / 2);
        assert!(seed % 16 != 9 || occurrences == 1, "{plan:?}");
        assert!(seed % 8 != 4 || occurrences > 12, "{plan:?}");
    }
}

#[test]
fn some_outages_begin_during_a_catch_up_and_none_overlaps_one_of_its_kind() {
    let one = Settings { nemesis_targets: vec![Target::One], ..settings(&[Nemesis::Crash]) };
    let plans = plans(3, "", &one);
    let close_pairs = |remainder: usize| {
        let pairs = plans.iter().skip(remainder).step_by(8).flat_map(|plan| plan.array_windows());
        let gaps = pairs.map(|[one, next]| next.begin.checked_sub(one.end.unwrap()).unwrap());
        gaps.filter(|gap| *gap < 50 * MILLISECOND).count()
    };
    let counts = Vec::from_iter((0..8).map(close_pairs));
    assert!(counts[5].min(counts[7]) > 10 * counts[0].max(counts[2]), "{counts:?}");
}

#[test]
fn no_profile_goes_beyond_the_faults_and_the_targets_of_the_test() {
    let tables = "[faults]\nspared-nodes = ['s1']\nspared-links = ['s2->s3']";
    let mut holds = Vec::new();
    for kinds in [[Nemesis::Crash, Nemesis::Pause], [Nemesis::Crash, Nemesis::SlowLink]] {
        let all = Settings { nemesis_targets: vec![Target::All], ..settings(&kinds) };
        let plans = plans(4, tables, &all);
        for PlannedFault { begin, end, fault } in plans.iter().flatten() {
            assert!(kinds.contains(&fault.kind()));
            assert!(end.unwrap() - begin <= if fault.is_hold() { 1 } else { 4 } * SECOND);
            match fault.links() {
                Some(links) => assert!(!links.contains(&[1, 2])),
                None => assert!(!fault.nodes().contains(&0)),
            }
        }
        for plan in &plans {
            let crashes = Vec::from_iter(plan.iter().filter(|it| it.fault.kills()));
            assert!(crashes.chunk_by(|one, next| one.is_with(next)).all(|it| it.len() == 3));
        }
        holds.push(plans.iter().flatten().any(|planned| planned.fault.is_hold()));
    }
    assert_eq!(holds, [false, true]);
}

#[test]
fn a_hold_is_released_neither_into_its_partition_nor_into_a_slow_link_that_holds() {
    let mut counts = [0, 0];
    for plan in plans(3, "", &settings(&[Nemesis::Partition, Nemesis::Pause, Nemesis::SlowLink])) {
        let (holds, others): (Vec<_>, Vec<_>) = plan.iter().partition(|it| it.fault.is_hold());
        for hold in holds.iter().filter(|it| it.fault.kind() == Nemesis::SlowLink) {
            let span = Some(hold.begin)..hold.end;
            let mut slow = holds.iter().filter(|it| it.fault.kind() == Nemesis::SlowLink);
            assert!(!slow.any(|it| span.contains(&it.end)), "{plan:?}");
            // Its own outage begins at most 300 ms later.
            let is_own = |it: &&&PlannedFault<Fault>| {
                (hold.begin..hold.begin + 300 * MILLISECOND).contains(&it.begin)
            };
            let mut own = others.iter().filter(is_own);
            assert!(own.any(|it| it.fault.kind() == Nemesis::Pause), "{plan:?}");
        }
        for hold in holds {
            counts[usize::from(hold.fault.kind() == Nemesis::SlowLink)] += 1;
        }
    }
    assert!(counts.iter().all(|count| *count > 50), "{counts:?}");
}

#[test]
fn a_lone_server_and_a_required_availability_get_every_kind_in_every_seed() {
    let kinds = [Nemesis::Pause, Nemesis::Crash];
    let available = Settings { availability: 0.5, ..settings(&kinds) };
    for plan in [plans(1, "", &settings(&kinds)), plans(3, "", &available)].concat() {
        assert_eq!(kinds_of(&plan), kinds.into());
    }
}
