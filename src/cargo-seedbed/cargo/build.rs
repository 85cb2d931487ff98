//! Lets cargo build the test binaries, and learns how it would start each of them.
//!
//! For that, `cargo test` runs with this program as its *runner*, which only prints its arguments,
//! its folder and its variables. So cargo alone interprets its options and its configuration.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use seedbed_programs::harness::processor::Processor;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::case::{Harness, Invocation};
use crate::console;
use crate::native::process::run_build;
use crate::options::CommandLine;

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
        Ok((binary, if is_libtest { Harness::Libtest } else { Harness::Custom }))
    }
}

fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()))
}

fn unstarted(error: io::Error) -> String {
    format!("cargo can't be started: {error}")
}

/// Those lines of cargo's `stdout` that are a `T` in JSON.
fn parsed<T: DeserializeOwned>(
    status: ExitStatus,
    stdout: &[u8],
    stderr: &[u8],
) -> Result<Vec<T>, String> {
    if !status.success() {
        let errors = String::from_utf8_lossy(stderr);
        return Err(format!("cargo has failed, so no test has run\n{errors}"));
    }
    let lines = stdout.split(|byte| *byte == b'\n');
    Ok(lines.filter_map(|line| serde_json::from_slice(line).ok()).collect())
}

/// Runs cargo, and returns its messages of the type `T`.
fn messages<T: DeserializeOwned>(cargo: &mut Command) -> Result<Vec<T>, String> {
    let output = cargo.output().map_err(unstarted)?;
    parsed(output.status, &output.stdout, &output.stderr)
}

/// The targets whose programs can run here.
fn triples() -> [String; 2] {
    ["gnu", "musl"].map(|library| format!("{}-unknown-linux-{library}", std::env::consts::ARCH))
}

/// The variables that give cargo a runner for this processor.
fn runner_variables() -> [String; 2] {
    triples().map(|it| format!("CARGO_TARGET_{}_RUNNER", it.to_uppercase().replace('-', "_")))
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
    // Cargo takes only one format, and this command needs JSON.
    let (formats, others) = line.cargo_option("--message-format");
    let mut cargo = cargo();
    cargo.args(["test", "--no-run", "--message-format=json-render-diagnostics"]);
    let mut formats = formats.iter().flat_map(|list| list.split(','));
    if formats.any(|format| ["short", "json-diagnostic-short"].contains(&format)) {
        cargo.arg("--message-format=json-diagnostic-short");
    }
    cargo.args(others.iter().filter(|word| **word != "--no-run"));
    let (status, stdout) = run_build(&cargo).map_err(unstarted)?;
    let all: Vec<Artifact> = parsed(status, &stdout, &[])?;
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
    let program = format!("/proc/{}/exe", std::process::id());
    let runner = format!("{program} {RUNNER}");
    let ask = |setting: Option<&str>| {
        let mut cargo = cargo();
        cargo.arg("test");
        if !selects_targets(line) {
            cargo.arg("--tests");
        }
        cargo.args(&line.of_cargo);
        if let Some(value) = setting {
            cargo.args(triples().map(|triple| format!("--config=target.{triple}.runner={value}")));
        }
        messages(cargo.args(&line.rest).envs(runner_variables().map(|name| (name, &runner))))
    };
    if line.cargo_option("--config").0.is_empty() {
        return ask(None);
    }
    // Only a later `--config` overrides a runner in the user's. Cargo refuses it, before it runs
    // anything, unless both are strings or both are arrays.
    ask(Some(&format!("'{runner}'"))).or_else(|_| ask(Some(&format!("['{program}', '{RUNNER}']"))))
}

/// Acts as cargo's runner for the command `words`.
pub fn print_invocation(words: &[String]) -> Result<u8, String> {
    let mut invocation = Invocation::of(words)?;
    let runners = runner_variables();
    invocation.environment.retain(|(name, _)| !runners.contains(name));
    console::print_json(&serde_json::to_value(invocation).map_err(|error| error.to_string())?);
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

/// The folders in which cargo builds.
#[derive(Deserialize)]
pub struct Folders {
    /// The folder of the final artifacts.
    pub target_directory: PathBuf,
    /// The folder of the test binaries. Older versions of cargo have no separate one.
    pub build_directory: Option<PathBuf>,
}

pub fn folders(line: &CommandLine) -> Result<Folders, String> {
    let mut cargo = cargo();
    cargo.args(["metadata", "--no-deps", "--format-version=1"]);
    for option in ["--manifest-path", "--config", "-Z"] {
        for value in line.cargo_option(option).0 {
            cargo.args([option, value]);
        }
    }
    cargo.args(line.of_cargo.iter().filter(|word| word.starts_with("-Z") && *word != "-Z"));
    if let Some(folder) = line.cargo_option("--target-dir").0.last() {
        cargo.env("CARGO_TARGET_DIR", folder);
    }
    messages(&mut cargo)?.pop().ok_or("cargo does not name its target folder".to_owned())
}
