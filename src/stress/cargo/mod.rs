//! `cargo seedbed test`: the tests of a workspace.

mod build;
mod listing;

use std::collections::BTreeSet;
use std::path::Path;

use clap::Parser;
use seedbed_programs::harness::text::excerpt;
use seedbed_support::corpus::default_corpus;
use seedbed_support::output::FAILURES;

use crate::case::{Case, Id, Invocation};
use crate::options::{CommandLine, Options};
use crate::report;
use crate::suite::{self, Suite};
use build::Artifact;
pub use build::{RUNNER, print_invocation};
use listing::Selection;

/// The subfolder of the regression traces that has those of cargo's tests.
const SUBFOLDER: &str = "tests";

/// The test binary that cargo would start by `invocation`, as one test.
fn binary_of(
    invocation: Invocation,
    artifact: &Artifact,
    options: &Options,
) -> Result<Case, String> {
    let (binary, harness) = artifact.identify()?;
    let package = invocation.folder.clone();
    let workspace = build::workspace_of(&artifact.manifest_path)?.unwrap_or(package.clone());
    let is_target = |folder: &&Path| folder.join(".rustc_info.json").exists();
    let target = invocation.program.ancestors().find(is_target);
    let private = [package.as_path(), &workspace].into_iter().chain(target);
    Ok(Case {
        id: Id { binary, name: None },
        harness,
        private_folders: private.flat_map(Path::canonicalize).collect(),
        regressions: options
            .regressions
            .clone()
            .unwrap_or(package.join(default_corpus()).join(SUBFOLDER)),
        failures: target.map_or(workspace.join(FAILURES), |target| target.join("seedbed")),
        invocation,
    })
}

fn suite_of(
    invocations: Vec<Invocation>,
    artifacts: &[Artifact],
    selection: &Selection,
    options: &Options,
) -> Result<Suite, String> {
    let mut suite = Suite::default();
    for invocation in invocations {
        let artifact =
            artifacts.iter().find(|it| it.executable.as_ref() == Some(&invocation.program));
        let artifact =
            artifact.ok_or(format!("cargo has not built {}", invocation.program.display()))?;
        let binary = binary_of(invocation, artifact, options)?;
        let listing = selection.of(&binary, &artifact.target.name, options.limits)?;
        if listing.cases.iter().any(|case| case.id.name.is_none()) {
            let binary = &binary.id;
            suite.notes.push(format!(
                "{binary} has a custom harness that lists no tests, so it is one test"
            ));
        }
        suite.regressions.insert(binary.regressions);
        suite.cases.extend(listing.cases);
        suite.ignored += listing.ignored;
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
    options.check()?;
    let given = suite::given_trace(&options)?;
    let artifacts = build::build(line)?;
    if has("--no-run") {
        return Ok(0);
    }
    let invocations = build::invocations(line)?;
    let selection = Selection::parse_from(invocations.iter().take(1).flat_map(|it| &it.arguments));
    options.test_threads = options.test_threads.or(selection.test_threads);
    suite::watch_signals();
    let mut suite = suite_of(invocations, &artifacts, &selection, &options)?;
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
        report::print(&Vec::from_iter(names));
        return Ok(0);
    }
    suite.run(given, &options, line)
}
