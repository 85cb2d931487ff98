//! The tests of the running test program, as its option `--list` prints them. Unlike the sources,
//! that list has the tests that macros generate, and lacks those that `#[cfg]` has removed.

use std::process::Command;
use std::sync::OnceLock;

use super::manifest::Manifest;
use super::package::{self, Package};

/// Is set for the program that is asked, so that it never asks a further one.
const IS_LISTING: &str = "SEEDBED_IS_LISTING";

/// Whether the running program has a test; `None` if it can't be asked.
pub fn contains(package: &Package, test: &str) -> Option<bool> {
    static TESTS: OnceLock<Option<Vec<String>>> = OnceLock::new();
    let tests = TESTS.get_or_init(|| list(package)).as_ref()?;
    Some(tests.iter().any(|name| name == test))
}

fn list(package: &Package) -> Option<Vec<String>> {
    // A program with `harness = false` might ignore the option, and run its tests again.
    let manifest = Manifest::of(&package.folder);
    let tables = manifest.tables_of_target(&package::target_name());
    let is_libtest = package::is_test_program()
        && !package::is_doctest()
        && std::env::var_os(IS_LISTING).is_none()
        && manifest.package_name().is_some()
        && !tables.iter().any(|table| table.is_false("harness"));
    let program = std::env::current_exe().ok().filter(|_| is_libtest)?;
    let output = Command::new(program)
        .env(IS_LISTING, "1")
        .args(["--list", "--format", "terse"])
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok().filter(|_| output.status.success())?;
    Some(text.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
}
