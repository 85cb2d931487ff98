//! Whether a test that a trace names still exists.
//!
//! A test program can't list the tests of other programs, so this module looks for the names in the
//! package's sources. If it misses a test, the trace is treated like one that names no test: it is
//! replayed more often than it need be, or the user hears of it.

use std::collections::HashSet;
use std::path::Path;
use std::sync::OnceLock;

use crate::trace::file::TestId;

use super::package::{Package, is_locked, manifest};

/// The names in a package's sources.
#[derive(Default)]
struct Names {
    /// Those of files and folders, and the words of the manifest. They include all test programs.
    targets: HashSet<String>,
    functions: HashSet<String>,
    modules: HashSet<String>,
}

/// Whether a package or its workspace still has a test.
pub(super) fn has_test(package: &Package, test: &TestId) -> bool {
    static NAMES: OnceLock<Names> = OnceLock::new();
    if test.package != package.name {
        return is_locked(package.root(), &test.package);
    }
    NAMES.get_or_init(|| Names::of(&package.folder)).has(test)
}

impl Names {
    fn of(folder: &Path) -> Names {
        let mut names = Names::default();
        let manifest = manifest(folder).replace('-', "_");
        names.targets.extend(words(&manifest).map(str::to_owned));
        names.add_folder(folder);
        names
    }

    fn add_folder(&mut self, folder: &Path) {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            let name = path.file_stem().unwrap_or_default().to_string_lossy().replace('-', "_");
            let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
            // Cargo marks its target folders with this file, whatever their names.
            let is_generated = || path.join("CACHEDIR.TAG").exists() || name == "node_modules";
            if is_folder && !name.starts_with('.') && !is_generated() {
                self.add_folder(&path);
                self.targets.insert(name);
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                self.add_source(&std::fs::read_to_string(&path).unwrap_or_default());
                self.targets.insert(name);
            }
        }
    }

    fn add_source(&mut self, source: &str) {
        let code = source.lines().map(|line| line.split("//").next().unwrap_or_default());
        let mut previous = "";
        for word in code.flat_map(words) {
            match previous {
                "fn" => self.functions.insert(word.to_owned()),
                "mod" => self.modules.insert(word.to_owned()),
                _ => false,
            };
            previous = word;
        }
    }

    /// Whether the test's path begins with modules and a function of the sources. A macro such as
    /// `rstest` appends the names of its cases to those.
    fn has(&self, test: &TestId) -> bool {
        let mut beyond_modules = test
            .name
            .split("::")
            .skip_while(|name| self.modules.contains(*name) && !self.functions.contains(*name));
        let has_function = beyond_modules.next().is_some_and(|it| self.functions.contains(it));
        has_function && self.targets.contains(&test.target)
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it: char| !it.is_alphanumeric() && it != '_').filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_exists_while_its_program_modules_and_function_do() {
        let mut names = Names::default();
        names.targets.insert("lock".to_owned());
        names.add_source("mod tests {\n#[test]\nfn is_safe() {}\n// fn was_safe() {}\n}");
        let has = |target: &str, name: &str| {
            let (package, target, name) = (String::new(), target.to_owned(), name.to_owned());
            names.has(&TestId { package, target, name })
        };
        assert!(has("lock", "tests::is_safe") && has("lock", "tests::is_safe::case_1"));
        assert!(!has("lock", "tests::was_safe") && !has("lock", "others::is_safe"));
        assert!(!has("token", "tests::is_safe"));
    }
}
