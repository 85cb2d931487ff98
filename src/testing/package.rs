//! The package whose test is running: its folders, its workspace, and the commands that rerun the
//! test.
//!
//! A test runs in the folder of its package, but the user of a workspace may be in any of its
//! folders. So the commands for a member have `-p`, and absolute paths.

use std::path::{Path, PathBuf};

use crate::trace::file::TestId;

/// The package of this test program.
#[derive(Clone, Debug)]
pub(super) struct Package {
    /// Empty if cargo has not started the program.
    pub name: String,
    pub folder: PathBuf,
    /// The root of the workspace, if the package is a member in another folder.
    pub workspace: Option<PathBuf>,
}

impl Package {
    pub fn current() -> Package {
        let name = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
        let folder = std::env::current_dir().unwrap_or_default();
        let root = folder.ancestors().find(|folder| manifest_has_table(folder, "workspace"));
        let root = root.filter(|root| *root != folder && is_locked(root, &name));
        Package { workspace: root.map(Path::to_owned), name, folder }
    }

    /// The root of the workspace, or the folder of the package if it has none.
    pub fn root(&self) -> &Path {
        self.workspace.as_ref().unwrap_or(&self.folder)
    }

    /// A path from the root. It stays relative unless the package is a member.
    pub fn in_root(&self, path: &Path) -> PathBuf {
        self.workspace.as_ref().map_or_else(|| path.to_owned(), |root| root.join(path))
    }

    /// A path from the package's folder, in a form that holds where the user is.
    pub fn in_folder(&self, path: &Path) -> PathBuf {
        if self.workspace.is_some() { self.folder.join(path) } else { path.to_owned() }
    }

    /// The file that the user means by a path: that of the package, or else that of the root.
    pub fn existing(&self, path: &Path) -> PathBuf {
        if path.exists() { self.in_folder(path) } else { self.in_root(path) }
    }

    /// Whether a file is in the folder of this member, where no other package looks for traces.
    pub fn is_private(&self, file: &Path) -> bool {
        let is_inside = |(file, folder): (PathBuf, PathBuf)| file.starts_with(folder);
        let real = file.canonicalize().ok().zip(self.folder.canonicalize().ok());
        self.workspace.is_some() && real.is_some_and(is_inside)
    }

    /// The folder for the traces of failures.
    pub fn failures(&self) -> PathBuf {
        self.in_root(&Path::new("target").join("seedbed"))
    }

    /// The argument that selects this package, if it is a member.
    fn selection(&self) -> String {
        self.workspace.as_ref().map_or(String::new(), |_| format!(" -p {}", quoted(&self.name)))
    }

    /// The command that runs the current test again.
    pub fn test_command(&self) -> String {
        let program = std::env::current_exe().unwrap_or_default();
        let is_test_program = program.parent().is_some_and(|folder| folder.ends_with("deps"));
        let is_doctest = program.file_stem().is_some_and(|name| name == "rust_out");
        match test_name() {
            Some(test) => format!("cargo test{} {test}", self.selection()),
            None if is_test_program || is_doctest => format!("cargo test{}", self.selection()),
            None => {
                let words = std::env::args_os().map(|word| quoted(&word.to_string_lossy()));
                Vec::from_iter(words).join(" ")
            }
        }
    }

    /// The command that runs the package's binary. If there is no `src/main.rs` and only one
    /// example, it runs the example.
    pub fn run_command(&self) -> String {
        let examples = std::fs::read_dir(self.folder.join("examples")).into_iter().flatten();
        let mut examples: Vec<_> = examples
            .filter_map(|entry| {
                Some(entry.ok()?.path().file_stem()?.to_string_lossy().into_owned())
            })
            .collect();
        let features = if requires_cli(&manifest(&self.folder)) { " --features cli" } else { "" };
        let run = format!("cargo run{}{features}", self.selection());
        match examples.pop() {
            Some(only) if examples.is_empty() && !self.folder.join("src/main.rs").exists() => {
                format!("{run} --example {} --", quoted(&only))
            }
            _ => format!("{run} --"),
        }
    }

    /// The test that this thread runs, if it runs one.
    pub fn test_id(&self) -> Option<TestId> {
        Some(TestId { name: test_name()?, package: self.name.clone(), target: target_name() })
    }
}

/// The path of the `#[test]` function that this thread runs. libtest names the thread after it.
pub(super) fn test_name() -> Option<String> {
    let is_path = |name: &&str| name.chars().all(|it| it.is_alphanumeric() || "_:#".contains(it));
    let thread = std::thread::current();
    thread.name().filter(|name| *name != "main").filter(is_path).map(str::to_owned)
}

/// The name of the test program, without the hash at its end.
pub(super) fn target_name() -> String {
    let path = std::env::current_exe().unwrap_or_default();
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    match name.rsplit_once('-') {
        Some((name, hash)) if hash.len() == 16 => name.to_owned(),
        _ => name,
    }
}

/// The text of a folder's `Cargo.toml`; empty if it has none.
pub(super) fn manifest(folder: &Path) -> String {
    std::fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default()
}

/// Whether a folder's `Cargo.toml` has a table, or one within it.
pub(super) fn manifest_has_table(folder: &Path, table: &str) -> bool {
    manifest(folder).trim_start_matches('\u{feff}').lines().any(|line| {
        let header = line.trim_start().strip_prefix('[').unwrap_or_default();
        header.split(['.', ']']).next().is_some_and(|name| name.trim() == table)
    })
}

/// Whether the lock file of a workspace has a package.
pub(super) fn is_locked(root: &Path, package: &str) -> bool {
    let lock = std::fs::read_to_string(root.join("Cargo.lock")).unwrap_or_default();
    lock.contains(&format!("\nname = \"{package}\""))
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
}
