//! Whose a regression trace is: the running test's, another test's, or that of a test that is gone.

use std::path::Path;

use super::listed_tests;
use super::manifest::{Manifest, is_named};
use super::package::{self, Package, is_locked};

/// A `#[test]` function.
#[derive(Clone, Copy, PartialEq)]
pub struct TestName<'a> {
    pub package: &'a str,
    /// The test program, such as `token` for `tests/token.rs`.
    pub target: &'a str,
    /// The path of the function within the program.
    pub name: &'a str,
}

/// Where the test that a trace names would be, as the running test sees it.
#[derive(Clone, Copy, PartialEq)]
pub enum Ownership {
    /// It is the running test.
    Own,
    SameProgram,
    SamePackage,
    OtherPackage,
    /// Its package has left the workspace, or does not read the folder of the trace.
    Gone,
}

impl TestName<'_> {
    /// Whose the trace at `path` is, which names this test. `running` is a test of `package`.
    pub fn ownership(
        self,
        path: &Path,
        package: &Package,
        running: Option<TestName<'_>>,
    ) -> Ownership {
        if Some(self) == running {
            Ownership::Own
        } else if self.package == package.name && self.target == package::target_name() {
            Ownership::SameProgram
        } else if self.package == package.name {
            Ownership::SamePackage
        } else if is_locked(package.root(), self.package) && !package.is_private(path) {
            Ownership::OtherPackage
        } else {
            Ownership::Gone
        }
    }

    /// Whether this test no longer replays its trace at `path`, as far as a test of `package` can
    /// tell without reading any source.
    pub fn is_gone(self, path: &Path, package: &Package) -> bool {
        match self.ownership(path, package, None) {
            Ownership::Own | Ownership::OtherPackage => false,
            Ownership::SameProgram => listed_tests::contains(package, self.name) == Some(false),
            Ownership::SamePackage => !has_target(&package.folder, self.target),
            // A test program that cargo has not started does not know its package.
            Ownership::Gone => !package.name.is_empty(),
        }
    }
}

/// Whether the package in `folder` may have a test program with the name `target`.
fn has_target(folder: &Path, target: &str) -> bool {
    let manifest = Manifest::of(folder);
    let folders = ["tests", "examples", "benches", "src/bin"].map(|name| folder.join(name));
    let mut entries = folders.iter().flat_map(|it| it.read_dir().into_iter().flatten().flatten());
    manifest.package_name().is_none_or(|name| is_named(name, target))
        || !manifest.tables_of_target(target).is_empty()
        || entries.any(|it| {
            is_named(&it.path().file_stem().unwrap_or_default().to_string_lossy(), target)
        })
}
