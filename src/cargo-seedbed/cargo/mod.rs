//! `cargo seedbed test`: the tests of a workspace.

mod build;
mod listing;
mod selection;

use std::collections::BTreeSet;

use clap::Parser;
use seedbed_programs::harness::text::excerpt;
use seedbed_support::corpus::default_corpus;

use crate::case::{Case, Id, Invocation};
use crate::console;
use crate::options::{CommandLine, Options};
use crate::suite::{self, Suite};
use build::{Artifact, Folders};
pub use build::{RUNNER, print_invocation};
use selection::Selection;

/// The subfolder of the regression traces that has those of cargo's tests.
const SUBFOLDER: &str = "tests";

/// The test binary that cargo would start by `invocation`, as one test.
fn binary_of(
    invocation: Invocation,
    artifact: &Artifact,
    folders: &Folders,
    options: &Options,
) -> Result<Case, String> {
    let (binary, harness) = artifact.identify()?;
    let package = invocation.folder.clone();
    let workspace = build::workspace_of(&artifact.manifest_path)?.unwrap_or(package.clone());
    let built = [&folders.target_directory].into_iter().chain(&folders.build_directory);
    let built = BTreeSet::from_iter(built.flat_map(|folder| folder.canonicalize()));
    let sources =
        Vec::from_iter([&package, &workspace].into_iter().flat_map(|it| it.canonicalize()));
    Ok(Case {
        id: Id { binary, name: None },
        harness,
        private_folders: sources.iter().chain(&built).cloned().collect(),
        build_folders: built.into_iter().filter(|folder| !sources.contains(folder)).collect(),
        regressions: options
            .regressions
            .clone()
            .unwrap_or(package.join(default_corpus()).join(SUBFOLDER)),
        failures: folders.target_directory.join("seedbed"),
        invocation,
    })
}

fn suite_of(
    invocations: Vec<Invocation>,
    artifacts: &[Artifact],
    folders: &Folders,
    selection: &Selection,
    options: &Options,
) -> Result<Suite, String> {
    let mut suite = Suite::default();
    for invocation in invocations {
        let artifact =
            artifacts.iter().find(|it| it.executable.as_ref() == Some(&invocation.program));
        let artifact =
            artifact.ok_or(format!("cargo has not built {}", invocation.program.display()))?;
        let binary = binary_of(invocation, artifact, folders, options)?;
        selection.add(&binary, &artifact.target.name, options, &mut suite)?;
        suite.regressions.insert(binary.regressions);
    }
    suite.cases.sort_by(|one, other| one.id.cmp(&other.id));
    Ok(suite)
}

/// The note that names the libraries whose documentation tests `cargo test` would run.
fn note_on_documentation(artifacts: &[Artifact]) -> Option<String> {
    let tested = artifacts.iter().filter(|it| it.executable.is_some());
    let tested = BTreeSet::from_iter(tested.map(|it| &it.manifest_path));
    let libraries =
        artifacts.iter().filter(|it| it.target.doctest && tested.contains(&it.manifest_path));
    let names = Vec::from_iter(BTreeSet::from_iter(libraries.map(|it| it.target.name.as_str())));
    (!names.is_empty())
        .then(|| format!("left out: the documentation tests of {}", names.join(", ")))
}

/// Builds and runs the tests, and returns the exit status.
pub fn run(mut options: Options, line: &CommandLine) -> Result<u8, String> {
    let has = |option: &str| line.of_cargo.iter().any(|word| word == option);
    if has("--doc") {
        return Err("documentation tests are not simulated: run `cargo test --doc`".to_owned());
    }
    if !has("--no-run") && !line.rest.iter().any(|word| word == "--list") {
        options.clear_junit();
    }
    options.check()?;
    let given = suite::given_trace(&options)?;
    let artifacts = build::build(line)?;
    if has("--no-run") {
        return Ok(0);
    }
    let invocations = build::invocations(line)?;
    let selection = Selection::parse_from(invocations.iter().take(1).flat_map(|it| &it.arguments));
    options.test_threads = options.test_threads.or(selection.test_threads);
    if let Some(invocation) = invocations.first() {
        options.obey_test_threads(invocation)?;
    }
    let folders = build::folders(line)?;
    suite::watch_signals();
    let mut suite = suite_of(invocations, &artifacts, &folders, &selection, &options)?;
    suite.is_filtered = selection.is_partial() || build::selects_targets(line);
    suite.notes.extend(note_on_documentation(&artifacts).filter(|_| !build::selects_targets(line)));
    match &selection.filters[..] {
        _ if !suite.cases.is_empty() => {}
        _ if suite.ignored > 0 => {
            return Err("all selected tests are ignored: add `-- --ignored` to run them".to_owned());
        }
        [] => return Err("there is no test to run".to_owned()),
        filters => return Err(format!("no test matches `{}`", filters.join("` or `"))),
    }
    if selection.list {
        let names = suite.cases.iter().map(|case| excerpt(&case.id.to_string(), usize::MAX));
        console::print(&Vec::from_iter(names));
        return Ok(0);
    }
    suite.run(given, &options, line)
}
