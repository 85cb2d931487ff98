//! The shell commands in the message of a failure: they run its test again, or the package's
//! program.
//!
//! The user of a workspace may be in any of its folders, so the commands for a member have `-p`.

use std::fmt;
use std::path::Path;

use crate::trace::file::TestId;

use super::package::{self, Package, manifest, manifest_has_table};
use super::{run_of, sources};

/// The command that runs a test again. It is put together when it is displayed, because that reads
/// the sources of the package.
#[derive(Clone, Debug, Default)]
pub(super) struct TestCommand {
    pub package: Package,
    /// `None` if the thread has no name, or is the main thread of a program.
    pub test: Option<TestId>,
}

impl fmt::Display for TestCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TestCommand { package, test } = self;
        if test.is_none() && !package::is_test_program() {
            let words = std::env::args_os().map(|word| quoted(&word.to_string_lossy()));
            return f.write_str(&Vec::from_iter(words).join(" "));
        }
        // A thread that a test has spawned may have a name, too, but no test has that name.
        let declared = test.as_ref().and_then(|it| sources::declaration(&package.folder, it));
        let own = Vec::from_iter(std::env::args_os().skip(1));
        let (filter, for_libtest) = match test.as_ref().zip(declared) {
            Some((test, declared)) => {
                let runs_ignored =
                    own.iter().any(|it| it == "--ignored" || it == "--include-ignored");
                let flag =
                    (declared.is_ignored && runs_ignored).then(|| "--include-ignored".to_owned());
                (Some(quoted(&test.name)), Vec::from_iter(flag))
            }
            None if package::is_doctest() => (Some("--doc".to_owned()), Vec::new()),
            None => (None, Vec::from_iter(own.iter().map(|it| quoted(&it.to_string_lossy())))),
        };
        let mut words = Vec::from_iter(filter);
        words.extend(build_options(&run_of::cargo_arguments(), &manifest(&package.folder)));
        if !for_libtest.is_empty() {
            words.push(format!("-- {}", for_libtest.join(" ")));
        }
        write!(f, "cargo test{}", selection(package))?;
        words.iter().try_for_each(|word| write!(f, " {word}"))
    }
}

/// The options among cargo's arguments that decide which tests a package has, and what they do.
/// The features of other packages are left out, because cargo refuses them after `-p`.
fn build_options(arguments: &[String], manifest: &str) -> Vec<String> {
    let (mut options, mut features) = (Vec::new(), Vec::new());
    let mut words = arguments.iter().map(String::as_str).take_while(|word| *word != "--");
    while let Some(word) = words.next() {
        let list = match word {
            "--all-features" | "--no-default-features" | "--release" | "-r" => {
                options.push(word.to_owned());
                None
            }
            "--features" | "-F" => words.next(),
            _ => ["--features=", "-F=", "-F"].iter().find_map(|it| word.strip_prefix(it)),
        };
        features.extend(list.into_iter().flat_map(|list| list.split([',', ' '])));
    }
    let is_separator = |letter: char| letter.is_whitespace() || "\"'=.[]".contains(letter);
    features.retain(|feature| {
        let name = feature.split('/').next().unwrap_or_default();
        !name.is_empty() && manifest.split(is_separator).any(|word| word == name)
    });
    if !features.is_empty() {
        options.push(format!("--features {}", quoted(&features.join(","))));
    }
    options
}

/// The command that runs the package's binary. If there is no `src/main.rs` and only one example,
/// it runs the example.
pub(super) fn run_command(package: &Package) -> String {
    let features = if requires_cli(&manifest(&package.folder)) { " --features cli" } else { "" };
    let run = format!("cargo run{}{features}", selection(package));
    match only_example(package) {
        Some(only) if !package.folder.join("src/main.rs").exists() => {
            format!("{run} --example {} --", quoted(&only))
        }
        _ => format!("{run} --"),
    }
}

/// Whether the package has a program for [`run_command`].
pub(super) fn has_program(package: &Package) -> bool {
    ["src/main.rs", "src/bin"].iter().any(|path| package.folder.join(path).exists())
        || manifest_has_table(&package.folder, "bin")
        || only_example(package).is_some()
}

fn only_example(package: &Package) -> Option<String> {
    let examples = Vec::from_iter(std::fs::read_dir(package.folder.join("examples")).ok()?);
    let [Ok(only)] = &examples[..] else { return None };
    Some(only.path().file_stem()?.to_string_lossy().into_owned())
}

/// The argument that selects a package, if it is a member.
fn selection(package: &Package) -> String {
    package.workspace.as_ref().map_or(String::new(), |_| format!(" -p {}", quoted(&package.name)))
}

/// Whether a manifest has a program that needs the feature `cli`, as that of `seedbed new` does.
fn requires_cli(manifest: &str) -> bool {
    manifest.lines().filter_map(|line| line.split_once('=')).any(|(key, features)| {
        let mut features = features.split(['"', '\'']);
        key.trim() == "required-features" && features.any(|feature| feature == "cli")
    })
}

/// A text as one word of a shell command.
pub(super) fn quoted(text: &str) -> String {
    let word = shlex::Quoter::new().allow_nul(true).quote(text);
    word.expect("only a null character is refused").into_owned()
}

/// A path as one word of a shell command.
pub(super) fn quoted_path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_a_quoted_text_as_it_was() {
        for text in ["a/b-1.json", "", "my crate/it's $HOME", "`x`; *", "größe"] {
            let command = format!("printf %s {}", quoted(text));
            let output = std::process::Command::new("sh").args(["-c", &command]).output();
            assert_eq!(output.expect("there is a shell").stdout, text.as_bytes());
        }
    }

    #[test]
    fn a_command_has_the_features_and_the_profile_of_the_run() {
        let manifest = "[package]\nname = \"lock\"\n[features]\nslow = []\nbig=[]";
        let cases = [
            ("cargo test -q safe", ""),
            ("cargo test -- --features slow", ""),
            ("cargo test --release --all-features", "--release --all-features"),
            ("cargo test --features=slow -r", "-r --features slow"),
            ("cargo-nextest nextest run -F slow -Fbig", "--features slow,big"),
            ("cargo test --workspace --features other/slow,slo,lock/big", "--features lock/big"),
        ];
        for (line, expected) in cases {
            let arguments = Vec::from_iter(line.split(' ').map(str::to_owned));
            let found = shlex::split(&build_options(&arguments, manifest).join(" "));
            assert_eq!(found, shlex::split(expected), "{line}");
        }
    }
}
