//! `cargo run` and `cargo test` share their build. Cargo builds a package once for each set of
//! features, and only `cargo test` has the features that development dependencies enable.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::common::root;

/// A package with a set of features. It can have other features below a procedural macro or a build
/// script.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Build {
    package: String,
    features: String,
}

/// The direct dependencies of each build.
struct Graph(BTreeMap<Build, BTreeSet<Build>>);

impl Graph {
    /// Reads the output of this `cargo tree`, which lists the dependencies of each build once.
    fn of(mut tree: Command) -> Graph {
        let output = tree.args(["--prefix", "depth", "--format", " {p}|{f}"]).output();
        let output = output.expect("cargo runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let mut graph = BTreeMap::<Build, BTreeSet<Build>>::new();
        let mut chain = Vec::<Build>::new();
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let Some((depth, rest)) = line.trim_end_matches(" (*)").split_once(' ') else {
                continue;
            };
            let (package, features) = rest.rsplit_once('|').expect("it has the format");
            let build = Build { package: package.to_owned(), features: features.to_owned() };
            chain.truncate(depth.parse().expect("a line begins with its depth"));
            graph.entry(build.clone()).or_default();
            if let Some(parent) = chain.last().and_then(|parent| graph.get_mut(parent)) {
                parent.insert(build.clone());
            }
            chain.push(build);
        }
        Graph(graph)
    }

    fn build_of(&self, name: &str) -> &Build {
        self.0.keys().find(|build| build.name() == name).expect("the package is built")
    }
}

impl Build {
    /// The package's name without its version.
    fn name(&self) -> &str {
        self.package.split(' ').next().unwrap_or_default()
    }
}

/// The dependencies of a package's program to which `cargo run` gives other features than
/// `cargo test` does, each with its options.
pub fn built_twice(
    cargo: &dyn Fn() -> Command,
    package: &str,
    [run, test]: [&[&str]; 2],
) -> BTreeSet<String> {
    let graph = |edges: &str, options: &[&str]| {
        let mut tree = cargo();
        tree.args(["tree", "--edges", edges]).args(options);
        Graph::of(tree)
    };
    let program = graph("normal,build", run);
    let tests = graph("normal,build,dev", test);
    let mut unvisited = vec![(program.build_of(package), tests.build_of(package))];
    let mut visited = BTreeSet::new();
    let mut twice = BTreeSet::new();
    while let Some((for_program, for_tests)) = unvisited.pop() {
        if !visited.insert((for_program, for_tests)) {
            continue;
        }
        for own in &program.0[for_program] {
            let candidates = &tests.0[for_tests];
            let namesake = candidates.iter().find(|other| other.package == own.package);
            // A package that only the program has is built once.
            let Some(other) = candidates.get(own).or(namesake) else { continue };
            if other != own {
                twice.insert(own.name().to_owned());
            }
            unvisited.push((own, other));
        }
    }
    assert!(visited.iter().any(|(build, _)| build.name() == "seedbed-engine"));
    twice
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
    assert_eq!(built_twice(&cargo, "models", [&[], &[]]), BTreeSet::new(), "{advice}");
    for target in ["aarch64-apple-darwin", "aarch64-unknown-linux-gnu", "x86_64-pc-windows-msvc"] {
        let for_target = || {
            let mut cargo = cargo();
            cargo.env("CARGO_BUILD_TARGET", target);
            cargo
        };
        assert_eq!(
            built_twice(&for_target, "models", [&[], &[]]),
            BTreeSet::new(),
            "{target}: {advice}"
        );
    }
    let alone = built_twice(&cargo, "models", [&["--package", "models"], &[]]);
    assert!(!alone.is_empty(), "without the other packages, the features differ");
}
