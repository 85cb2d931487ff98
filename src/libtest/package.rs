//! The package whose test is running: its folders and its workspace.
//!
//! A test runs in the folder of its package, but the user of a workspace may be in any of its
//! folders. So the paths of a member are absolute, as are those of a test that has changed its
//! working directory.

use std::path::{Path, PathBuf};

pub use seedbed_support::corpus::default_corpus;
use seedbed_support::output::FAILURES;

use super::manifest::Manifest;

/// The name of every program that rustdoc builds from examples.
pub const DOCTEST: &str = "rust_out";

/// The package of this test program.
#[derive(Clone, Debug, Default)]
pub struct Package {
    /// Empty if cargo has not started the program.
    pub name: String,
    pub folder: PathBuf,
    /// The root of the workspace, if the package is a member in another folder.
    pub workspace: Option<PathBuf>,
    working_directory: PathBuf,
}

impl Package {
    pub fn current() -> Package {
        let name = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
        let working_directory = std::env::current_dir().unwrap_or_default();
        let of_cargo = std::env::var_os("CARGO_MANIFEST_DIR").filter(|_| is_test_program());
        let is_other = |folder: &PathBuf| {
            same_file::is_same_file(folder, &working_directory).is_ok_and(|is_same| !is_same)
        };
        let folder = of_cargo.map(PathBuf::from).filter(is_other);
        let folder = folder.unwrap_or_else(|| working_directory.clone());
        let root = folder.ancestors().find(|folder| Manifest::of(folder).has_table("workspace"));
        let root = root.filter(|root| *root != folder && is_locked(root, &name));
        Package { workspace: root.map(Path::to_owned), name, folder, working_directory }
    }

    /// The root of the workspace, or the folder of the package if it has none.
    pub fn root(&self) -> &Path {
        self.workspace.as_ref().unwrap_or(&self.folder)
    }

    /// A path from the root. It stays relative if the test runs there.
    pub fn in_root(&self, path: &Path) -> PathBuf {
        if self.runs_in_root() { path.to_owned() } else { self.root().join(path) }
    }

    /// A path from the test's working directory, in a form that holds where the user is.
    pub fn for_user(&self, path: &Path) -> PathBuf {
        if self.runs_in_root() { path.to_owned() } else { self.working_directory.join(path) }
    }

    fn runs_in_root(&self) -> bool {
        self.root() == self.working_directory
    }

    /// The folder in which a test keeps new regression traces. The default is that of the package,
    /// unless the test has changed into a directory that has one.
    pub fn corpus(&self, path: &Path) -> PathBuf {
        let has_left = self.folder != self.working_directory;
        if has_left && path == default_corpus() && !path.exists() {
            return self.folder.join(path);
        }
        self.for_user(path)
    }

    /// The folders whose traces a test replays. With the default, these are also the one of its
    /// package, and the one in the root of its workspace.
    pub fn corpora(&self, path: &Path) -> Vec<PathBuf> {
        let (default, mut folders) = (default_corpus(), vec![self.corpus(path)]);
        if path == default || path == self.folder.join(&default) {
            for folder in [self.folder.as_path(), self.root()].map(|it| it.join(&default)) {
                if !folders.iter().any(|known| self.working_directory.join(known) == folder) {
                    folders.push(folder);
                }
            }
        }
        folders
    }

    /// The file that the user means by a path: that of the package, or else that of the root.
    pub fn existing(&self, path: &Path) -> PathBuf {
        if path.exists() { self.for_user(path) } else { self.in_root(path) }
    }

    /// Whether a file is in the folder of this member, where no other package looks for traces.
    pub fn is_private(&self, file: &Path) -> bool {
        let is_inside = |(file, folder): (PathBuf, PathBuf)| file.starts_with(folder);
        let real = file.canonicalize().ok().zip(self.folder.canonicalize().ok());
        self.workspace.is_some() && real.is_some_and(is_inside)
    }

    /// The folder for the traces of failures.
    pub fn failures(&self) -> PathBuf {
        self.in_root(Path::new(FAILURES))
    }
}

/// Whether cargo has built this program for `cargo test`. Only such a program is run under a name
/// with a hash. Its folder says nothing: that depends on cargo's version and configuration.
pub fn is_test_program() -> bool {
    is_doctest() || without_hash(&program_name()).is_some()
}

/// Whether rustdoc has built this program from the examples in the documentation.
pub fn is_doctest() -> bool {
    target_name() == DOCTEST
}

/// The path of the `#[test]` function that this thread runs. libtest names the thread after it.
pub fn test_name() -> Option<String> {
    let is_path = |name: &&str| name.chars().all(|it| it.is_alphanumeric() || "_:#".contains(it));
    let thread = std::thread::current();
    thread.name().filter(|name| *name != "main").filter(is_path).map(str::to_owned)
}

/// The name of the test program, without the hash at its end.
pub fn target_name() -> String {
    let name = program_name();
    without_hash(&name).unwrap_or(&name).to_owned()
}

/// The name of this program's file, without an extension.
pub(crate) fn program_name() -> String {
    let path = std::env::current_exe().unwrap_or_default();
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// A program's name without the hash that cargo has appended; `None` if it has none.
fn without_hash(program: &str) -> Option<&str> {
    let (name, hash) = program.rsplit_once('-')?;
    (hash.len() == 16 && hash.bytes().all(|digit| digit.is_ascii_hexdigit())).then_some(name)
}

/// Whether the lock file of a workspace has a package.
pub fn is_locked(root: &Path, package: &str) -> bool {
    let lock = std::fs::read_to_string(root.join("Cargo.lock")).unwrap_or_default();
    lock.contains(&format!("\nname = \"{package}\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_program_is_known_by_its_hash() {
        assert!(is_test_program());
        assert_eq!(target_name(), "seedbed_libtest");
        assert_eq!(without_hash("my-lock-0123456789abcdef"), Some("my-lock"));
        for program in ["lock", "my-lock", "lock-2", "lock-characterisation"] {
            assert_eq!(without_hash(program), None, "{program}");
        }
    }
}
