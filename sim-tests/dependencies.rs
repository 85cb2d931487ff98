//! Which packages each kind of user gets. Who judges histories, or checks and simulates, pays
//! nothing for the command line, stateright or the runtime.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, is_separator};
use std::process::Command;

/// What a user depends on: how it is called here, and the arguments by which cargo finds it.
const USERS: [(&str, &[&str]); 4] = [
    ("judges histories", &["-p", "seedbed-judge"]),
    ("checks and simulates", &["-p", "seedbed"]),
    ("uses the models", &["-p", "models", "--no-default-features"]),
    ("runs the command line", &["-p", "models"]),
];

/// The crates that only a user of the command line may get.
const HEAVY: [&str; 6] = ["clap", "loom", "madsim", "signal-hook", "stateright", "tokio"];

/// The platform whose packages are counted, wherever the tests run.
const TARGET: &str = "x86_64-unknown-linux-gnu";

/// The output of `cargo tree`, whose lines begin with this kind of prefix.
fn tree(arguments: &[&str], prefix: &str) -> String {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", prefix, "--format", "{p}"])
        .args(["--target", TARGET])
        .args(arguments)
        .current_dir(crate::root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("names are text")
}

fn packages(user: &[&str]) -> BTreeSet<String> {
    let text = tree(&[user, &["--edges", "normal"]].concat(), "none");
    text.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn who_needs_little_gets_little() {
    let [judges, checks, models, command_line] = USERS.map(|(_, user)| packages(user));
    let heavy =
        |got: &BTreeSet<String>| HEAVY.into_iter().filter(|name| got.contains(*name)).count();
    assert_eq!([heavy(&judges), heavy(&checks), heavy(&models)], [0; 3]);
    assert_eq!(heavy(&command_line), HEAVY.len() - 1, "loom is for tests alone");
    assert!(
        judges.is_subset(&checks) && checks.is_subset(&models) && models.is_subset(&command_line)
    );
}

#[test]
fn the_harness_of_real_programs_needs_neither_the_engine_nor_the_command_line() {
    let without_cli = packages(&["--package", "seedbed-programs", "--no-default-features"]);
    let with_cli = packages(&["--package", "seedbed-programs"]);
    for package in ["clap", "seedbed", "seedbed-engine"] {
        assert!(with_cli.contains(package) && !without_cli.contains(package), "{package}");
    }
}

#[test]
fn the_test_of_a_service_gets_neither_the_engine_nor_the_judges() {
    let tree = ["--package", "seedbed-cluster", "--edges", "build"];
    let (plain, judged) = (packages(&tree), packages(&[&tree[..], &["--all-features"]].concat()));
    assert!(!plain.contains("seedbed-judge") && judged.contains("seedbed-judge"));
    assert!(!judged.contains("seedbed-engine") && !judged.contains("clap"));
    assert!(plain.len() <= 57, "{plain:?}");
}

#[test]
fn cargo_seedbed_gets_neither_the_engine_nor_the_judges() {
    let all = packages(&["--package", "cargo-seedbed"]);
    assert!(all.contains("seedbed-supervisor"));
    assert!(!all.contains("seedbed-engine") && !all.contains("seedbed-judge"), "{all:?}");
}

#[test]
fn the_quickstart_builds_only_its_protocols() {
    let built = packages(&["-p", "quickstart"]);
    let mut added = Vec::from_iter(built.difference(&packages(&["-p", "seedbed"])).cloned());
    added.retain(|name| name != "quickstart");
    let families = ["locks", "memory", "parts", "replication"];
    assert_eq!(added, families.map(|family| format!("seedbed-models-{family}")));
}

/// `cargo package` does not find a dependency with `publish = false`, so
/// `.ci/release/install-packages` would fail.
#[test]
fn each_part_of_the_command_can_be_packaged_with_its_licence() {
    let tree = tree(&["-p", "models", "--edges", "normal"], "none");
    let root = format!("({}", crate::root().display());
    // The first line is `models` itself, on which no package depends.
    let folders = tree.lines().skip(1).filter_map(|line| line.split_once(&root)?.1.split_once(')'));
    let folders = BTreeSet::from_iter(
        folders.map(|(folder, _)| Path::new(folder.trim_start_matches(is_separator))),
    );
    assert!(folders.contains(Path::new("models/parts")), "{folders:?}");
    for folder in folders {
        let manifest = std::fs::read_to_string(crate::root().join(folder).join("Cargo.toml"));
        assert!(!manifest.expect("it is there").contains("\npublish = false"), "{folder:?}");
        assert!(crate::root().join(folder).join("LICENSE").is_file(), "{folder:?}");
    }
    assert!(crate::root().join("models/LICENSE").is_file());
}

/// The whole lists: `UPDATE=1 cargo test dependencies` rewrites them.
#[test]
fn the_lists_are_known() {
    let path = crate::root().join("sim-tests/dependencies.txt");
    let lists = USERS.map(|(what, user)| {
        let names = packages(user).into_iter().collect::<Vec<_>>();
        format!("who {what} gets {} packages:\n{}\n", names.len(), names.join("\n"))
    });
    let found = lists.join("\n");
    if std::env::var_os("UPDATE").is_some() {
        seedbed::process::replace_file(&path, &found).expect("it can be written");
    }
    let known = std::fs::read_to_string(&path).expect("the lists are kept");
    assert_eq!(known, found, "`UPDATE=1` rewrites them");
}

/// The reason stands above `[profile.dev]` in `Cargo.toml`.
#[test]
fn no_optimised_package_calls_unoptimised_instances() {
    let manifest = std::fs::read_to_string(crate::root().join("Cargo.toml")).expect("it is there");
    let (_, profile) =
        manifest.split_once("[profile.dev]\nopt-level = 2\n").expect("it has level 2");
    let at_level = |level: &str| {
        let setting = format!("opt-level = {level}");
        let lines = profile.lines().filter(|line| line.contains(&setting));
        BTreeSet::from_iter(lines.filter_map(|line| line.split(['.', ' ']).next()))
    };
    let unoptimised = at_level("0");
    let reusing = Vec::from_iter(["1", "\"s\"", "\"z\""].into_iter().flat_map(at_level));
    assert!(unoptimised.contains("seedbed") && reusing.contains(&"seedbed-supervisor"));
    // The whole workspace adds features, and with them packages, to the dependencies of each.
    let tree = tree(&["--workspace", "--edges", "normal,dev,no-proc-macro"], "depth");
    let mut dependencies = BTreeMap::<&str, Vec<&str>>::new();
    let mut chain = Vec::new();
    for line in tree.lines().filter(|line| !line.is_empty()) {
        let (depth, package) = line.split_at(line.find(char::is_alphabetic).expect("a name"));
        let name = package.split(' ').next().unwrap_or_default();
        chain.truncate(depth.parse().expect("a depth"));
        if let Some(parent) = chain.last() {
            dependencies.entry(*parent).or_default().push(name);
        }
        chain.push(name);
    }
    let mut unvisited = reusing;
    while let Some(name) = unvisited.pop() {
        assert!(!unoptimised.contains(name), "{name} is not optimised");
        unvisited.extend(dependencies.remove(name).unwrap_or_default());
    }
    assert!(!dependencies.contains_key("rustix"), "the supervisor's dependencies were not visited");
}
