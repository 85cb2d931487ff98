//! What the models do, as text: the checker's verdicts in the file beside each model, and what some
//! seeds do in `seeds.list`. The reports and the tables of protocols agree with them.
//!
//! `cargo test --test verdicts lease` tests what has this word in its name, and with
//! `-- --include-ignored` also what is slow. `UPDATE=1` rewrites the texts, and adds new scenarios
//! to them.

mod by_stateright;
mod claimed_faults;
mod claims;
#[path = "../common.rs"]
mod common;
mod evidence;
mod five_models;
mod guarantees;
mod known_bugs;
mod large;
mod matrix_picture;
mod own_bugs;
#[path = "../program.rs"]
mod program;
mod protocols;
mod recorded;
mod reduction;
mod rows;
mod seeds;
mod single_faults;
mod slow;
mod tables;
mod wording;

use std::collections::BTreeMap;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use std::process::ExitCode;
use std::sync::{Arc, Mutex};

use libtest_mimic::{Arguments, Completion, Failed, Trial};
use models::{families, scenarios};
use seedbed::process::replace_file;
use seedbed::scenario::AnyScenario;
use seedbed::testing::script::{commands, scenario_files, test_file};

use common::updates;
use recorded::Recorded;
use seeds::{Repeat, can_repeat, repeat_all, repeat_first};

/// The lines of `seeds.list`, by protocol: each a command and, after `=>`, what its seeds do.
type Seeds = BTreeMap<String, Vec<String>>;

fn main() -> ExitCode {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
    let list = folder.join("seeds.list");
    let mut seeds = read(&list);
    if updates() {
        add_new(folder, &mut seeds);
    }
    let found = Arc::new(Mutex::new(seeds.clone()));
    let catalogue: Arc<[AnyScenario]> = scenarios().into();
    let missing = new(folder, &seeds, &catalogue).first().map(|new| new.name.clone());
    let mut trials = vec![Trial::test("every scenario is asked for", move || match missing {
        None => Ok(()),
        Some(name) => Err(format!("no file checks {name}: UPDATE=1 adds it").into()),
    })];
    for file in scenario_files(folder) {
        let name = file.strip_prefix(folder).expect("it is in there").with_extension("");
        let name = name.to_string_lossy().replace(MAIN_SEPARATOR, "/").replace('_', "-");
        let trial = |name: &str, test: fn(&[AnyScenario], &Path)| {
            let (catalogue, file) = (Arc::clone(&catalogue), file.clone());
            Trial::test(name, move || {
                test(&catalogue, &file);
                Ok(())
            })
        };
        if slow::is_slow(&name) {
            // One test makes all searches of the file, so that CI makes none of them twice.
            trials.push(slow::ignore_if_slow(trial(&name, test_file)));
            continue;
        }
        trials.push(trial(&name, large::test_file_quickly));
        if large::has_large_proof(&file) {
            trials.push(trial(&format!("full_size {name}"), test_file).with_ignored_flag(true));
        }
    }
    for (protocol, lines) in seeds {
        if !lines.iter().all(|line| can_repeat(line)) {
            let ignore = || Ok(Completion::ignored_with("needs madsim"));
            trials.push(Trial::ignorable_test(format!("seeds of {protocol} on madsim"), ignore));
        }
        let trial = |name: &str, repeat: Repeat| {
            let (catalogue, found) = (Arc::clone(&catalogue), Arc::clone(&found));
            let (protocol, lines) = (protocol.clone(), lines.clone());
            let name = format!("{name} of {protocol}");
            Trial::test(name, move || test_seeds(&catalogue, &protocol, &lines, repeat, &found))
        };
        trials.push(trial("seeds", if updates() { repeat_all } else { repeat_first }));
        trials.push(trial("full_size seeds", repeat_all).with_ignored_flag(true));
    }
    let conclusion = libtest_mimic::run(&Arguments::from_args(), trials);
    if updates() {
        let found = found.lock().expect("no test panics with it");
        let text: String = found.values().flatten().map(|line| format!("{line}\n")).collect();
        replace_file(&list, &text).expect("the list can be written");
    }
    // These read what was recorded above, and what those before them have written.
    let mut arguments = Arguments::from_args();
    arguments.test_threads = updates().then_some(1).or(arguments.test_threads);
    let reports = reports().into_iter().map(slow::ignore_if_slow).collect();
    libtest_mimic::run(&arguments, reports).exit_if_failed();
    conclusion.exit_code()
}

fn reports() -> Vec<Trial> {
    let trial = |name: &str, test: fn(&[Recorded])| {
        Trial::test(format!("reports: {name}"), move || {
            test(&recorded::all());
            Ok(())
        })
    };
    // The longest come first, so that all threads are busy until the end.
    vec![
        trial("nightly reduction", reduction::larger_worlds_are_current).with_ignored_flag(true),
        trial("nightly stateright", by_stateright::stateright_makes_all_searches)
            .with_ignored_flag(true),
        trial("nightly models", protocols::each_memory_gives_what_it_claims)
            .with_ignored_flag(true),
        trial("nightly claimed faults in seeds", claimed_faults::none_breaks_many_seeds)
            .with_ignored_flag(true),
        trial("nightly claimed faults in small worlds", claimed_faults::none_breaks_a_small_world)
            .with_ignored_flag(true),
        trial("nightly evidence", evidence::report::all_evidence_is_found_again)
            .with_ignored_flag(true),
        trial("reduction", reduction::the_report_is_current),
        trial("stateright", by_stateright::the_report_is_current),
        trial("models", protocols::most_memories_give_what_they_claim),
        trial("shortest runs", recorded::shortest_runs_break_no_correct_version),
        trial("guarantees", guarantees::the_report_is_current),
        trial("layout of guarantees", guarantees::the_command_has_the_same_layout),
        trial("picture", matrix_picture::the_picture_is_current),
        trial("broken cells", guarantees::broken_cells_need_their_fault),
        trial("kinds of fault", guarantees::both_engines_find_each_kind_of_fault),
        trial("claimed faults", claimed_faults::none_breaks_a_seed),
        trial("assumptions", claimed_faults::own_worlds_meet_all_assumptions),
        trial("claims", claims::each_claim_has_its_world),
        trial("single faults", single_faults::partitions_and_pauses_break_the_named_variants),
        trial("known bugs", known_bugs::the_list_is_current),
        trial("tests of known bugs", known_bugs::their_tests_exist),
        trial("evidence", evidence::report::the_report_is_current),
        trial("challenges", evidence::report::small_proofs_catch_their_bugs),
        trial("five models", five_models::the_proofs_have_two_clients_and_varying_delays),
        trial("bugs of five models", five_models::each_proof_catches_a_bug_that_needs_its_fault),
        trial("bugs of leases", own_bugs::leases_catch_the_bugs_of_pauses_and_crashes),
        trial("clients of locks", own_bugs::no_lock_is_proved_with_one_client),
        trial("contention", own_bugs::the_clients_of_each_lock_contend),
        trial("protocols", protocols::the_tables_are_current),
        trial("named faults of protocols", protocols::named_faults_are_listed_if_survived),
        trial("summaries of protocols", protocols::the_summaries_are_current),
    ]
}

fn read(list: &Path) -> Seeds {
    let mut seeds = Seeds::new();
    for line in std::fs::read_to_string(list).expect("there is a list").lines() {
        let scenario = line.split(' ').nth(1).unwrap_or_default();
        let protocol = scenario.split('/').next().unwrap_or_default();
        seeds.entry(protocol.to_owned()).or_default().push(line.to_owned());
    }
    seeds
}

/// Runs the seeds of a protocol, and writes what they do into `found`.
fn test_seeds(
    catalogue: &[AnyScenario],
    protocol: &str,
    lines: &[String],
    repeat: Repeat,
    found: &Mutex<Seeds>,
) -> Result<(), Failed> {
    let mut now = Vec::new();
    for line in lines {
        now.push(if can_repeat(line) { repeat(catalogue, line)? } else { line.clone() });
    }
    let changed = lines.iter().zip(&now).filter(|(before, now)| before != now);
    let changed: Vec<_> = changed.map(|(before, now)| format!("{before}\n  now {now}")).collect();
    found.lock().expect("no test panics with it").insert(protocol.to_owned(), now);
    match changed.is_empty() || updates() {
        true => Ok(()),
        false => Err(format!("{}\nrun with UPDATE=1 to rewrite", changed.join("\n")).into()),
    }
}

/// The scenarios that no text asks for.
fn new<'a>(folder: &Path, seeds: &Seeds, catalogue: &'a [AnyScenario]) -> Vec<&'a AnyScenario> {
    let asked: Vec<_> = scenario_files(folder).iter().flat_map(|file| commands(file)).collect();
    let is_new = |scenario: &&AnyScenario| {
        let simulate = format!("simulate {} ", scenario.name);
        let is_checked = asked.contains(&format!("check {}", scenario.name));
        scenario.checkable() && !is_checked
            || !seeds.values().flatten().any(|line| line.starts_with(&simulate))
    };
    catalogue.iter().filter(is_new).collect()
}

/// Adds new scenarios to the file of their protocol, and to the list of seeds.
fn add_new(folder: &Path, seeds: &mut Seeds) {
    for (family, catalogue) in families() {
        for scenario in new(folder, seeds, &catalogue) {
            let (name, protocol) = (&scenario.name, scenario.protocol());
            // A protocol may have several files: this is that of the scenario, or of the one before
            // it.
            let kin = catalogue.iter().rev().skip_while(|it| it.name != *name);
            let file = kin.filter(|it| it.protocol() == protocol).find_map(|it| {
                let asks = |file: &PathBuf| commands(file).contains(&format!("check {}", it.name));
                scenario_files(folder).into_iter().find(asks)
            });
            let own = folder.join(family).join(protocol.replace('-', "_") + ".txt");
            let file = file.unwrap_or(own);
            let before = std::fs::read_to_string(&file).unwrap_or_default();
            if scenario.checkable() && !before.contains(&format!("check {name}\n")) {
                let gap = if before.is_empty() { "" } else { "\n" };
                let text = format!("{before}{gap}check {name}\n----\n");
                replace_file(&file, &text).expect("the file can be written");
            }
            let lines = seeds.entry(protocol.to_owned()).or_default();
            lines.push(format!("simulate {name} seeds=0..100"));
        }
    }
}
