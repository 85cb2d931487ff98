//! The shell commands in the message of a failure: they run its test again, or the package's
//! program.
//!
//! The user of a workspace may be in any of its folders, so the commands for a member have `-p`.

use std::fmt;
use std::path::Path;

use super::cargo_options::CargoOptions;
use super::listed_tests;
use super::manifest::Manifest;
use super::package::{self, Package};

/// The command that runs a test again. It is put together when it is displayed, because that asks
/// other processes.
#[derive(Clone, Debug, Default)]
pub struct TestCommand {
    pub package: Package,
    /// The name of the test; `None` if the thread has no name, or is the main thread of a program.
    pub test: Option<String>,
    /// Whether the command must not run other tests whose names contain the name of `test`.
    pub is_exact: bool,
}

impl fmt::Display for TestCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TestCommand { package, test, is_exact } = self;
        if test.is_none() && !package::is_test_program() {
            let words = std::env::args_os().map(|word| quoted(&word.to_string_lossy()));
            return f.write_str(&Vec::from_iter(words).join(" "));
        }
        // A thread that a test has spawned may have a name, too, but no test has that name.
        let is_test = |name: &&String| listed_tests::contains(package, name) != Some(false);
        let own =
            Vec::from_iter(std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()));
        let (mut words, for_libtest) = match test.as_ref().filter(is_test) {
            _ if package::is_doctest() => (vec!["--doc".to_owned()], Vec::new()),
            Some(test) => {
                let runs_ignored =
                    own.iter().any(|it| it == "--ignored" || it == "--include-ignored");
                let flags =
                    [runs_ignored.then_some("--include-ignored"), is_exact.then_some("--exact")];
                (vec![test.clone()], flags.into_iter().flatten().map(str::to_owned).collect())
            }
            None => (Vec::new(), own),
        };
        words.extend(CargoOptions::of_this_run(&Manifest::of(&package.folder)).words());
        words.extend((!for_libtest.is_empty()).then(|| "--".to_owned()));
        // The test may exist only with `--cfg madsim`, which the user may have set for one command.
        if let Some(flags) = std::env::var("RUSTFLAGS").ok().filter(|it| it.contains("--cfg")) {
            write!(f, "RUSTFLAGS={} ", quoted(&flags))?;
        }
        write!(f, "cargo test{}", selection(package))?;
        words.iter().chain(&for_libtest).try_for_each(|word| write!(f, " {}", quoted(word)))
    }
}

/// The command that runs the package's binary. If there is no `src/main.rs` and only one example,
/// it runs the example.
pub fn run_command(package: &Package) -> String {
    let features = if requires_cli(package) { " --features cli" } else { "" };
    let run = format!("cargo run{}{features}", selection(package));
    match only_example(package) {
        Some(only) if !package.folder.join("src/main.rs").exists() => {
            format!("{run} --example {} --", quoted(&only))
        }
        _ => format!("{run} --"),
    }
}

/// Whether the package has a program for [`run_command`].
pub fn has_program(package: &Package) -> bool {
    ["src/main.rs", "src/bin"].iter().any(|path| package.folder.join(path).exists())
        || Manifest::of(&package.folder).has_table("bin")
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

/// Whether a package has a program that needs the feature `cli`, as that of `seedbed new` does.
fn requires_cli(package: &Package) -> bool {
    Manifest::of(&package.folder)
        .tables()
        .any(|it| it.strings("required-features").contains(&"cli"))
}

/// A text as one word of a shell command.
pub fn quoted(text: &str) -> String {
    let word = shlex::Quoter::new().allow_nul(true).quote(text);
    word.expect("only a null character is refused").into_owned()
}

/// A path as one word of a shell command.
pub fn quoted_path(path: &Path) -> String {
    let text = path.to_string_lossy();
    // The shells of Windows quote a backslash in different ways, and none needs to quote a slash.
    // Only a verbatim path must keep its backslashes.
    if cfg!(windows) && !text.starts_with(r"\\?\") {
        return quoted(&text.replace('\\', "/"));
    }
    quoted(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plain_path_needs_no_quotes_on_any_system() {
        assert_eq!(quoted_path(&Path::new("target").join("a.json")), "target/a.json");
    }

    #[cfg_attr(not(unix), ignore = "needs Unix")]
    #[test]
    fn a_shell_reads_a_quoted_text_as_it_was() {
        for text in ["a/b-1.json", "", "my crate/it's $HOME", "`x`; *", "größe"] {
            let command = format!("printf %s {}", quoted(text));
            let output = std::process::Command::new("sh").args(["-c", &command]).output();
            assert_eq!(output.expect("there is a shell").stdout, text.as_bytes());
        }
    }
}
