//! Writes and builds the mutated program of one folder of `models`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use mutants::switch::NUMBERS;
use serde_json::Value;

use crate::mutant::Mutant;
use crate::rewrite::{Rewritten, rewrite};
use crate::sources::{Function, Source};
use crate::{Result, store};

/// Each file has its own range of numbers, so that a change of one file recompiles no other.
const NUMBERS_PER_FILE: usize = 2_000;

/// The end of the program's manifest. `"*"` stands for all packages but the mutated ones.
const WORKSPACE: &str = r#"
[workspace]

[profile.release]
opt-level = 1
lto = "off"
overflow-checks = true
incremental = true
codegen-units = 256

[profile.release.package]
"*" = { overflow-checks = false, incremental = false, codegen-units = 4 }
seedbed-checkers.opt-level = 2
seedbed-engine.opt-level = 2
"#;

/// The modules whose scenarios test the code of a folder.
fn tested_by(folder: &str) -> Vec<&str> {
    match folder {
        "parts" => vec!["memory", "replication", "services"],
        "services" => vec!["services", "locks::kv_lock"],
        "memcached" => vec!["memcached", "caches"],
        _ => vec![folder],
    }
}

/// A built program.
pub struct Program {
    pub executable: PathBuf,
    pub mutants: Vec<Mutant>,
}

/// Mutates those `functions` that are in a folder, and returns all files in the order of `sources`.
pub fn mutate(
    sources: &[Source],
    functions: &[Function],
    folder: &str,
    omitted: &BTreeSet<String>,
) -> Vec<Rewritten> {
    let mut base = 0;
    let mut files = Vec::new();
    for (index, source) in sources.iter().enumerate() {
        if !source.path.starts_with(folder) {
            files.push(Rewritten { text: source.text.clone(), mutants: Vec::new() });
            continue;
        }
        let own = functions.iter().filter(|function| function.source == index);
        let rewritten = rewrite(source, own, base, omitted);
        base += NUMBERS_PER_FILE;
        let fits = base <= NUMBERS && rewritten.mutants.iter().all(|mutant| mutant.number < base);
        assert!(
            fits,
            "{} has too many mutants, or its folder too many files",
            source.path.display()
        );
        files.push(rewritten);
    }
    files
}

/// Builds the program in the folder `work`. A mutant that does not compile is left out, and is
/// tried again only after `omitted.json` in that folder has been deleted.
pub fn build(
    sources: &[Source],
    functions: &[Function],
    folder: &str,
    work: &Path,
) -> Result<Program> {
    write_manifests(sources, folder, work)?;
    let omitted_file = work.join("omitted.json");
    let mut omitted: BTreeSet<String> = store::read(&omitted_file);
    loop {
        let mut mutants = Vec::new();
        for (source, mut rewritten) in
            sources.iter().zip(mutate(sources, functions, folder, &omitted))
        {
            if source.path == Path::new("lib.rs") {
                rewritten.text += &main_function(folder);
            }
            store::write_text(&work.join(&source.path), &rewritten.text)?;
            mutants.extend(rewritten.mutants);
        }
        let errors = match compile(work)? {
            Ok(executable) => {
                store::write(&omitted_file, &omitted)?;
                for key in &omitted {
                    eprintln!("omitted, because it does not compile: {key}");
                }
                return Ok(Program { executable, mutants });
            }
            Err(errors) => errors,
        };
        let before = omitted.len();
        omitted.extend(errors.iter().flat_map(|error| blamed(error, &mutants)).map(Mutant::key));
        if omitted.len() == before {
            let texts = errors.iter().filter_map(|error| error["rendered"].as_str());
            return Err(format!("the models do not compile:\n{}", String::from_iter(texts)).into());
        }
    }
}

fn main_function(folder: &str) -> String {
    let lists = tested_by(folder).into_iter().map(|folder| format!("{folder}::scenarios()"));
    let lists = Vec::from_iter(lists).join(", ");
    format!(
        "fn main() -> std::process::ExitCode {{ ::mutants::worker::main([{lists}].concat()) }}\n"
    )
}

/// The folders of `models` that are packages of their own, each with those that it depends on.
fn packages(sources: &[Source], models: &Path) -> Result<Vec<(String, Vec<String>)>> {
    let mut packages = Vec::new();
    for folder in crate::folders(sources) {
        let manifest = models.join(&folder).join("Cargo.toml");
        if manifest.exists() {
            let manifest = std::fs::read_to_string(manifest)?;
            let used = manifest.lines().filter_map(|line| line.strip_prefix("models-"));
            let used =
                used.filter_map(|line| line.split_once('.')).map(|(name, _)| name.to_owned());
            packages.push((folder, used.collect()));
        }
    }
    Ok(packages)
}

/// Writes a manifest for each package of `models`, in which it also depends on `mutants`.
///
/// The version names the mutated folder. All folders share one target directory, in which cargo
/// would otherwise take one folder's build of a package for another's.
fn write_manifests(sources: &[Source], folder: &str, work: &Path) -> Result<()> {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = own.ancestors().nth(2).expect("this package is in sim-tests");
    let manifest = |name: &str, target: &str, used: &[String]| {
        let dependency = |it: &String| format!("models-{it} = {{ path = {:?} }}\n", work.join(it));
        let used = String::from_iter(used.iter().map(dependency));
        format!(
            r#"[package]
name = "{name}"
version = "0.0.0-{folder}"
edition = "2024"

{target}

[dependencies]
crc32fast = "1.5"
{used}mutants = {{ path = {own:?}, features = ["worker"] }}
seedbed = {{ path = {root:?} }}
serde = {{ version = "1", features = ["derive"] }}

[lints.rust]
warnings = "allow"
"#
        )
    };
    let packages = packages(sources, &root.join("models"))?;
    for (package, used) in &packages {
        let text = manifest(&format!("models-{package}"), "[lib]\npath = \"mod.rs\"", used);
        store::write_text(&work.join(package).join("Cargo.toml"), &text)?;
    }
    let all = Vec::from_iter(packages.into_iter().map(|(package, _)| package));
    let program = format!("[[bin]]\nname = \"mutated-{folder}\"\npath = \"lib.rs\"");
    store::write_text(
        &work.join("Cargo.toml"),
        &(manifest("mutated", &program, &all) + WORKSPACE),
    )?;
    if !work.join("Cargo.lock").exists() {
        std::fs::copy(root.join("Cargo.lock"), work.join("Cargo.lock"))?;
    }
    Ok(())
}

/// Runs cargo, and returns the executable or the compiler's errors.
fn compile(work: &Path) -> Result<std::result::Result<PathBuf, Vec<Value>>> {
    // All folders share one build of seedbed. Checkouts must not share theirs: cargo would take one
    // checkout's program for another's.
    let target = work.with_file_name("target");
    let output = Command::new(env!("CARGO"))
        .args(["build", "--release", "--quiet", "--message-format=json"])
        .env("CARGO_TARGET_DIR", target)
        .current_dir(work)
        .stderr(Stdio::piped())
        .output()?;
    let mut errors = Vec::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let message: Value = serde_json::from_str(line)?;
        if let Some(executable) = message["executable"].as_str() {
            let copy = work.join("mutated");
            store::write_bytes(&copy, &std::fs::read(executable)?)?;
            std::fs::set_permissions(&copy, std::fs::metadata(executable)?.permissions())?;
            return Ok(Ok(copy));
        }
        if message["message"]["level"] == "error" {
            errors.push(message["message"].clone());
        }
    }
    if errors.is_empty() {
        return Err(format!("cargo failed:\n{}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(Err(errors))
}

/// The mutant that most probably causes a compiler error: one on a line that the error points to,
/// or else one within the code that it points to. Dropped statements are suspected first.
fn blamed<'a>(error: &Value, mutants: &'a [Mutant]) -> Option<&'a Mutant> {
    let spans = error["spans"].as_array()?;
    let overlaps = |mutant: &&Mutant| {
        spans.iter().any(|span| {
            let line = |key: &str| span[key].as_u64().unwrap_or_default() as usize;
            span["file_name"].as_str().is_some_and(|file| Path::new(file) == mutant.file)
                && line("line_start") <= *mutant.lines.end()
                && *mutant.lines.start() <= line("line_end")
        })
    };
    let suspects = mutants.iter().filter(overlaps);
    suspects.min_by_key(|mutant| (!mutant.name.contains("[drop]"), mutant.lines.clone().count()))
}
