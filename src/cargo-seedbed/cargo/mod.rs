//! The tests of a workspace.

mod build;
mod listing;
mod selection;

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Parser;
use seedbed_support::corpus::default_corpus;

use crate::case::{Case, Group, Id, Invocation, Suite};
use crate::options::{CommandLine, Limits, Options};
use build::{Artifact, Folders};
pub use build::{RUNNER, build, print_invocation};
use selection::Selection;

/// The first words of the command that has cargo's tests.
pub const COMMAND: [&str; 2] = ["cargo", "test"];
/// The subfolder of the regression traces that has those of cargo's tests.
const SUBFOLDER: &str = "tests";
/// The file with which a workspace configures nextest.
const NEXTEST_CONFIGURATION: &str = ".config/nextest.toml";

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
        id: Id::of_binary(binary),
        command: Vec::new(),
        harness,
        group: Group::default(),
        private_folders: sources.iter().chain(&built).cloned().collect(),
        build_folders: built.into_iter().filter(|folder| !sources.contains(folder)).collect(),
        regressions: options
            .shared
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
        let has_nextest = |folder: &PathBuf| folder.join(NEXTEST_CONFIGURATION).is_file();
        suite.uses_nextest |= binary.private_folders.iter().any(has_nextest);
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

/// The tests that a command line selects, and libtest's options in it.
pub struct Found {
    pub suite: Suite,
    pub selection: Selection,
    /// How cargo would start the first test binary.
    pub first: Option<Invocation>,
}

/// Lists the tests of the `artifacts` that cargo has built for `line`. Fails if there is none.
pub fn find(
    artifacts: &[Artifact],
    line: &CommandLine,
    options: &Options,
) -> Result<Found, String> {
    let invocations = build::invocations(line)?;
    let first = invocations.first().cloned();
    let selection = Selection::parse_from(first.iter().flat_map(|it| &it.arguments));
    let folders = build::folders(line)?;
    let mut suite = suite_of(invocations, artifacts, &folders, &selection, options)?;
    let command = [&COMMAND.map(str::to_owned)[..], &line.of_cargo, &line.rest].concat();
    suite.cases.iter_mut().for_each(|case| case.command.clone_from(&command));
    suite.is_filtered = selection.is_partial() || build::selects_targets(line);
    if !build::selects_targets(line) {
        suite.notes.extend(note_on_documentation(artifacts));
    }
    match &selection.filters[..] {
        _ if !suite.cases.is_empty() => Ok(Found { suite, selection, first }),
        _ if suite.ignored > 0 => {
            Err("all selected tests are ignored: add `-- --ignored` to run them".to_owned())
        }
        [] => Err("there is no test to run".to_owned()),
        filters => Err(format!("no test matches `{}`", filters.join("` or `"))),
    }
}

/// Builds the tests of a `command` that begins with `cargo test`, and returns the one that replays
/// a trace of the test `id`.
pub fn case_named(id: &Id, command: &[String], limits: Limits) -> Result<Case, String> {
    let line = CommandLine::split(command, COMMAND.len(), Options::augment_for_cargo);
    let mut suite = find(&build(&line)?, &line, &Options { limits, ..Options::default() })?.suite;
    let index = suite.owner(id).ok_or(format!("`{id}` is not among the selected tests"))?;
    Ok(suite.cases.remove(index))
}
