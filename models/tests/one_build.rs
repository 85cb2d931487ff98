//! `cargo run` and `cargo test` share their build. Cargo builds a package once for each set of
//! features, and only `cargo test` has the features that development dependencies enable.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::common::root;

/// The features of each dependency of a package, by the chain of packages that leads to it. A
/// package can have other features below a procedural macro or a build script.
fn features(mut tree: Command, package: &str) -> BTreeMap<Vec<String>, BTreeSet<String>> {
    tree.args(["--no-dedupe", "--prefix", "depth", "--format", " {p}|{f}"]);
    let output = tree.output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let (mut chain, mut all) = (Vec::<String>::new(), BTreeMap::<_, BTreeSet<_>>::new());
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let Some((depth, rest)) = line.split_once(' ') else { continue };
        let (_, features) = rest.rsplit_once('|').expect("it has the format");
        chain.truncate(depth.parse().expect("a line begins with its depth"));
        chain.extend(rest.split(' ').next().map(str::to_owned));
        if chain[0] == package && chain.len() > 1 {
            all.entry(chain.clone()).or_default().insert(features.to_owned());
        }
    }
    all
}

/// The dependencies of a package's program to which `cargo run` with these options gives other
/// features than `cargo test` does.
pub fn built_twice(cargo: &dyn Fn() -> Command, package: &str, run: &[&str]) -> BTreeSet<String> {
    let tree = |edges: &str, options: &[&str]| {
        let mut tree = cargo();
        tree.args(["tree", "--edges", edges]).args(options);
        features(tree, package)
    };
    let (program, tests) = (tree("normal,build", run), tree("normal,build,dev", &[]));
    assert!(program.keys().any(|chain| chain.ends_with(&["seedbed-engine".to_owned()])));
    // A package that only the program has is built once.
    let differs = |(chain, own): &(Vec<String>, _)| tests.get(chain).is_some_and(|it| it != own);
    program.into_iter().filter(differs).filter_map(|(mut chain, _)| chain.pop()).collect()
}

#[test]
#[ignore = "slow"]
fn the_main_job_and_the_tests_share_their_build() {
    let cargo = || {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.arg("--locked").current_dir(root());
        cargo
    };
    let advice = "name the features that the tests enable in sim-tests/Cargo.toml";
    assert_eq!(built_twice(&cargo, "models", &[]), BTreeSet::new(), "{advice}");
    for target in ["aarch64-apple-darwin", "aarch64-unknown-linux-gnu", "x86_64-pc-windows-msvc"] {
        let for_target = || {
            let mut cargo = cargo();
            cargo.env("CARGO_BUILD_TARGET", target);
            cargo
        };
        assert_eq!(built_twice(&for_target, "models", &[]), BTreeSet::new(), "{target}: {advice}");
    }
    let alone = built_twice(&cargo, "models", &["--package", "models"]);
    assert!(!alone.is_empty(), "without the other packages, the features differ");
}
