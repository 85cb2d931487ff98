//! The law of a workspace: a random script of file calls has the same results and events under the
//! supervisor as natively on a plain copy, and leaves each file of the host unchanged or named.

use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use seedbed_supervisor::{Failure, Launch, Rules};

use super::tree::{self, Scratch};
use super::{run_in_overlay, script};
use crate::common::{guest, inside};
use crate::profile::Engine;

const STEPS: usize = 150;
/// The most calls that a violation shows before the one that differs.
const HISTORY: usize = 150;

/// How a script breaks the law.
#[derive(Debug, PartialEq)]
enum Violation {
    /// A call has another result, or other events.
    Differs,
    ChangesWorkspace,
    /// A file outside the workspace has changed, and is not named.
    HidesChange,
}

/// The program that runs the script whose seed is in its environment.
fn interpreter(rules: Rules) -> Launch {
    let mut launch = guest(|| script::run(std::env::var("SEED").unwrap().parse().unwrap(), STEPS));
    launch.rules = rules;
    launch
}

fn calls<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    lines.filter_map(|line| line.strip_prefix("> ")).collect()
}

fn run_natively(launch: &Launch, workspace: &Path) -> String {
    let mut command = Command::new(&launch.program);
    command.args(&launch.arguments).envs(launch.environment.clone()).current_dir(workspace);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Locks some files of `workspace`, as another run might.
fn lock_files(workspace: &Path) -> [File; 4] {
    ["a", "c", "dir", "dir/a"].map(|name| {
        let file = File::open(workspace.join(name)).unwrap();
        file.try_lock().unwrap();
        file
    })
}

/// The violations of the script of `seed`, each with its evidence.
fn violations(launch: &Launch, seed: u64) -> Vec<(Violation, String)> {
    // A workspace in `/tmp` is a part of that overlay.
    let scratch = Scratch::new_in(if seed % 4 == 3 { "/tmp" } else { "/var/tmp" });
    let mut launch = launch.clone();
    launch.environment.push(("SEED".to_owned(), seed.to_string()));
    let native = run_natively(&launch, &tree::create(&scratch.join("copy")));
    let native = calls(native.lines());
    assert_eq!(native.len(), STEPS);
    let host = scratch.join("host");
    launch.folder = tree::create(&host);
    let before = tree::snapshot(&host);
    let _locks = lock_files(&launch.folder);
    let run = run_in_overlay(&launch, &scratch.join("private"));
    let after = tree::snapshot(&host);

    let mut violations = Vec::new();
    let simulated = calls(run.stdout.iter().map(String::as_str));
    if let Some(step) = (0..STEPS).find(|step| simulated.get(*step) != native.get(*step)) {
        let history = native[step.saturating_sub(HISTORY)..step].join("\n");
        let own = simulated.get(step).unwrap_or(&"nothing");
        let evidence = format!(
            "{history}\nnatively:  {}\nsimulated: {own}\n{:?} {}",
            native[step], run.failure, run.stderr
        );
        violations.push((Violation::Differs, evidence));
    } else {
        assert_eq!(run.failure, Some(Failure::Exited(0)), "seed {seed}");
    }
    for path in before.keys().chain(after.keys()).filter(|it| before.get(*it) != after.get(*it)) {
        let evidence = format!("{path:?} after\n{}", simulated.join("\n"));
        if path.starts_with(&launch.folder) {
            violations.push((Violation::ChangesWorkspace, evidence));
        } else if !run.named.iter().any(|named| path.starts_with(named)) {
            violations.push((Violation::HidesChange, evidence));
        }
    }
    violations
}

fn check(launch: &Launch, seeds: Range<u64>) {
    for seed in seeds {
        if let Some((violation, evidence)) = violations(launch, seed).first() {
            panic!("seed {seed}: {violation:?}\n{evidence}");
        }
    }
}

#[test]
fn a_script_runs_as_on_a_plain_copy_and_changes_no_file_unnamed() {
    let launch = interpreter(Rules::V6);
    check(&launch, 0..24);
    // These scripts rename files and folders from outside into the workspace, also watched ones.
    for seed in [98, 1145, 3158, 3353] {
        check(&launch, seed..seed + 1);
    }
}

#[test]
fn the_law_holds_in_a_container() {
    let launch = interpreter(Rules::V6);
    inside(Engine::Docker, || check(&launch, 24..32));
}

#[test]
#[ignore = "slow"]
fn the_earlier_rules_break_each_part_of_the_law() {
    let launch = interpreter(Rules::V5);
    let mut unseen = vec![Violation::Differs, Violation::ChangesWorkspace, Violation::HidesChange];
    for seed in 0..500 {
        let found = violations(&launch, seed);
        unseen.retain(|kind| found.iter().all(|(violation, _)| violation != kind));
        if unseen.is_empty() {
            return;
        }
    }
    panic!("no script shows {unseen:?}");
}

#[test]
#[ignore = "nightly"]
fn nightly_many_scripts_run_as_on_a_plain_copy() {
    check(&interpreter(Rules::V6), 32..4_000);
}
