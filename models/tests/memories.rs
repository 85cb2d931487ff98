//! What the memories claim, and what they refuse.

use models::memory::{eager_release, lazy_release, leased_page, pram, release};
use models::queues::{circuit, remote_channel};
use seedbed::check::CheckOptions;
use seedbed::judge::object::Kv;
use seedbed::protocol::{NodeId, Outcome};
use seedbed::report::models::{Cell, Memory};
use seedbed::scenario::AnyScenario;

use crate::common::{seedbed, temporary};

#[test]
#[ignore = "slow"]
fn a_claim_that_is_too_strong_too_weak_or_too_cheap_is_named() {
    let mixed = pram::all().into_iter().find(|it| it.name == "pram/mixed").expect("it is listed");
    let wrong = mixed.gives(&["cache"], Kv, pram::as_access).costs("Write", (2, 0), "too few");
    let found = Memory::of(&wrong.into(), 20).expect("it fits").expect("it has claims");
    for surprise in [
        "cache: it is claimed, and a run violates it",
        "pram: it is not claimed, and no run violates it",
        "Write exceeds its cost bound, or is never called",
    ] {
        assert!(found.surprises.contains(&surprise.to_owned()), "{:?}", found.surprises);
    }
    // The run of each violation replays, whether the checker or a seed has found it.
    let (folder, mut by_seed) = (temporary(), [0, 0]);
    for (model, cell) in &found.cells {
        let Cell::Violated { run, seed, .. } = cell else { continue };
        let file = folder.path().join("run.json");
        run.write(&file).expect("it can be written");
        let output = seedbed(&["replay", &file.to_string_lossy()]);
        assert!(output.status.success(), "{model}: {output:?}");
        by_seed[usize::from(seed.is_some())] += 1;
    }
    assert!(!by_seed.contains(&0), "{by_seed:?}");
}

#[test]
fn a_racy_program_is_not_applicable() {
    let eager = eager_release::scenarios().remove(0).workload(release::racy);
    let lazy = lazy_release::barriers::scenarios().remove(0).workload(release::racy);
    for racy in [AnyScenario::from(eager), lazy.into()] {
        let report = racy.check(&racy.small, CheckOptions::default()).expect("it fits");
        let reason = &report.verdict.violation().expect("it does not pass").reason;
        assert!(
            reason.starts_with("not applicable: Write(") && reason.contains("races with Read("),
            "{reason}"
        );
    }
}

#[test]
fn senseless_settings_are_refused_by_name() {
    let refusal = |it: AnyScenario| it.fitted(&it.small).expect_err("it is refused").to_string();
    let lease = leased_page::scenarios().remove(0).delay(0..=1);
    let barrier = lazy_release::barriers::scenarios().remove(0).clients(0);
    let belt = remote_channel::scenarios().remove(0).with(|config| config.length = 0);
    assert!(refusal(lease.into()).contains("a lease that is longer than a round trip"));
    assert!(refusal(barrier.into()).contains("for which barriers wait"));
    assert!(refusal(belt.into()).contains("a belt with a length of at least 1"));
}

#[test]
fn a_spawn_on_no_node_is_refused() {
    let spawn = circuit::Op::Spawn(NodeId(9), circuit::Count(1));
    let scenario = circuit::scenarios().remove(0).workload(move |_| (NodeId(0), spawn));
    let run = scenario.run(["p0#0 calls Spawn(n9, Count(1)) at n0"]).expect("it can be called");
    let refusal = circuit::Ret::NoSuchNode(NodeId(9));
    assert_eq!(run.system().last(0), Some((&spawn, Outcome::Ok(&refusal))));
}
