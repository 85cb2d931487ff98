//! The machine of a node has what servers rely on, and is the same in each run.

use std::path::Path;

use seedbed_supervisor::Launch;
use seedbed_supervisor::local::with_tracer;

use crate::runners::{PYTHON, in_new_folder, run_as_node, run_on_linux};

const FACTS: &str = include_str!("suites/facts.py");
const OBSERVATIONS: &str = include_str!("suites/observations.py");

fn python(script: &str, argument: &str, folder: &Path) -> Launch {
    let mut launch = Launch::new(PYTHON, folder);
    launch.arguments = ["-c", script, argument].map(String::from).into();
    launch
}

fn as_node(script: &str, argument: &str, seed: u64) -> Vec<String> {
    in_new_folder(|folder| {
        let mut launch = python(script, argument, folder);
        launch.seed = seed;
        with_tracer(|tracer| run_as_node(tracer, launch, folder)).unwrap()
    })
}

#[test]
#[ignore = "needs cpython"]
fn each_fact_holds_on_linux_and_as_a_node() {
    let on_linux = |name| in_new_folder(|folder| run_on_linux(python(FACTS, name, folder), folder));
    let names = on_linux("list");
    assert!(!names.is_empty());
    let mut failures = Vec::new();
    for name in &names {
        for (place, output) in
            [("on Linux", on_linux(name)), ("as a node", as_node(FACTS, name, 0))]
        {
            if output != ["holds"] {
                failures.push(format!("{name}, {place}"));
            }
        }
    }
    assert!(failures.is_empty(), "these facts don't hold: {failures:#?}");
}

#[test]
#[ignore = "needs cpython"]
fn what_a_node_observes_depends_only_on_its_seed() {
    let [first, again, other] = [0, 0, 1].map(|seed| as_node(OBSERVATIONS, "", seed));
    assert_eq!(first, again);
    for name in ["pread", "random_device"] {
        let line = first.iter().find(|line| line.starts_with(name)).expect(name);
        assert!(!other.contains(line), "{line}");
    }
}
