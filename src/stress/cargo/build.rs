//! Lets cargo build the test binaries, and learns how it would start each of them.
//!
//! For that, `cargo test` runs with this program as its *runner*, which only prints its arguments,
//! its folder and its variables. So cargo alone interprets its options and its configuration.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use seedbed_programs::harness::processor::Processor;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::case::{Harness, Invocation};
use crate::options::CommandLine;
use crate::report;

/// The hidden subcommand that cargo gets as its runner.
pub const RUNNER: &str = "print-invocation";
/// The options of cargo that select targets. With any of them, it runs no documentation tests.
const TARGET_OPTIONS: [&str; 10] = [
    "--all-targets",
    "--bench",
    "--benches",
    "--bin",
    "--bins",
    "--example",
    "--examples",
    "--lib",
    "--test",
    "--tests",
];

/// A message of cargo about something that it has built.
#[derive(Deserialize)]
pub struct Artifact {
    pub manifest_path: PathBuf,
    pub target: Target,
    profile: Profile,
    pub executable: Option<PathBuf>,
}

#[derive(Deserialize)]
pub struct Target {
    pub name: String,
    kind: Vec<String>,
    pub doctest: bool,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

impl Artifact {
    /// The name of the target's table in its manifest.
    fn table(&self) -> &str {
        let is_program =
            |kind: &&String| ["bench", "bin", "example", "test"].contains(&kind.as_str());
        self.target.kind.iter().find(is_program).map_or("lib", String::as_str)
    }

    /// The name of the test binary in the style of nextest, and its harness.
    pub fn identify(&self) -> Result<(String, Harness), String> {
        let unreadable =
            |error: String| format!("{} can't be read: {error}", self.manifest_path.display());
        let text =
            fs::read_to_string(&self.manifest_path).map_err(|it| unreadable(it.to_string()))?;
        let manifest = text.parse::<toml::Table>().map_err(|it| unreadable(it.to_string()))?;
        let name_of = |table: &toml::Value| Some(table.get("name")?.as_str()?.to_owned());
        let package = manifest.get("package").and_then(name_of).unwrap_or_default();
        let name = &self.target.name;
        let own = manifest.get(self.table()).and_then(|tables| match tables.as_array() {
            Some(all) => all.iter().find(|table| name_of(table).as_ref() == Some(name)),
            None => Some(tables),
        });
        let is_libtest = own.and_then(|table| table.get("harness")?.as_bool()).unwrap_or(true);
        let binary = match self.table() {
            "lib" => package,
            "test" => format!("{package}::{name}"),
            kind => format!("{package}::{kind}/{name}"),
        };
        Ok((binary, if is_libtest { Harness::Libtest } else { Harness::Other }))
    }
}

fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()))
}

/// Runs cargo, and returns those lines of its output that are a `T` in JSON.
fn messages<T: DeserializeOwned>(cargo: &mut Command) -> Result<Vec<T>, String> {
    let output = cargo.output().map_err(|error| format!("cargo can't be started: {error}"))?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(format!("cargo has failed, so no test has run\n{errors}"));
    }
    let lines = output.stdout.split(|byte| *byte == b'\n');
    Ok(lines.filter_map(|line| serde_json::from_slice(line).ok()).collect())
}

/// The variables that give cargo a runner for this processor.
fn runner_variables() -> [String; 2] {
    let processor = std::env::consts::ARCH.to_uppercase();
    ["GNU", "MUSL"]
        .map(|library| format!("CARGO_TARGET_{processor}_UNKNOWN_LINUX_{library}_RUNNER"))
}

/// The fields of an ELF file that name its format, its word size and its processor.
fn platform_of(executable: &Path) -> Option<([u8; 5], [u8; 2])> {
    let mut header = [0; 20];
    File::open(executable).and_then(|mut file| file.read_exact(&mut header)).ok()?;
    Some((*header.first_chunk()?, *header.last_chunk()?))
}

pub fn selects_targets(line: &CommandLine) -> bool {
    let mut names = line.of_cargo.iter().filter_map(|word| word.split('=').next());
    names.any(|name| TARGET_OPTIONS.contains(&name))
}

/// Builds what `cargo test` would, and shows cargo's progress and errors.
pub fn build(line: &CommandLine) -> Result<Vec<Artifact>, String> {
    let mut cargo = cargo();
    cargo.args(["test", "--no-run", "--message-format=json-render-diagnostics"]);
    cargo.args(line.of_cargo.iter().filter(|word| *word != "--no-run")).stderr(Stdio::inherit());
    let all: Vec<Artifact> = messages(&mut cargo)?;
    let mut tests = all.iter().filter(|it| it.profile.test).filter_map(|it| it.executable.as_ref());
    let own = platform_of("/proc/self/exe".as_ref());
    match tests.find(|executable| platform_of(executable) != own) {
        Some(other) => Err(format!("{} is not for Linux on {}", other.display(), Processor::HOST)),
        None => Ok(all),
    }
}

/// How `cargo test` would start each test binary.
pub fn invocations(line: &CommandLine) -> Result<Vec<Invocation>, String> {
    // Cargo splits its runner at spaces, which this path of the running program has none of.
    let runner = format!("/proc/{}/exe {RUNNER}", std::process::id());
    let mut cargo = cargo();
    cargo.arg("test").args((!selects_targets(line)).then_some("--tests"));
    cargo
        .args(&line.of_cargo)
        .args(&line.rest)
        .envs(runner_variables().map(|name| (name, &runner)));
    messages(&mut cargo)
}

/// Acts as cargo's runner for the command `words`.
pub fn print_invocation(words: &[String]) -> Result<u8, String> {
    let mut invocation = Invocation::of(words)?;
    let runners = runner_variables();
    invocation.environment.retain(|(name, _)| !runners.contains(name));
    report::print_json(&serde_json::to_value(invocation).map_err(|error| error.to_string())?);
    Ok(0)
}

/// The root of the workspace that has the package of `manifest`.
pub fn workspace_of(manifest: &Path) -> Result<Option<PathBuf>, String> {
    #[derive(Deserialize)]
    struct Project {
        root: PathBuf,
    }
    let found: Vec<Project> =
        messages(cargo().args(["locate-project", "--workspace", "--manifest-path"]).arg(manifest))?;
    Ok(found.first().and_then(|project| project.root.parent()).map(Path::to_owned))
}
