//! What both test programs use: the repository's files, and the command `seedbed`.

use std::ops::Range;
use std::path::Path;
use std::process::{Command, Output};

use seedbed::process::replace_file;
use seedbed::simulate::SimulateOptions;
use tempfile::TempDir;

/// The repository's root folder.
pub fn root() -> &'static Path {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    folders.find(|folder| folder.join("Cargo.lock").exists()).expect("the tests are in a workspace")
}

/// Reads a file. A relative path begins at the root.
pub fn read(file: impl AsRef<Path>) -> String {
    let path = root().join(file);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

pub fn temporary() -> TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

pub fn updates() -> bool {
    std::env::var_os("UPDATE").is_some()
}

/// Compares a file with the text that it should have. `UPDATE=1` rewrites the file.
pub fn assert_current(file: &str, text: &str) {
    let shown = read(file);
    if shown != text {
        let same = shown.lines().zip(text.lines()).take_while(|(old, new)| old == new).count();
        assert!(updates(), "{file}:{} is stale: run with UPDATE=1 to rewrite", same + 1);
        replace_file(&root().join(file), text).expect("it can be written");
    }
}

/// Compares the part of `file` between `<!-- name -->` and `<!-- end of name -->` with the text
/// that it should have. `UPDATE=1` rewrites the part.
pub fn assert_part_current(file: &str, name: &str, text: &str) {
    let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->"));
    let page = read(file);
    let (before, rest) = page.split_once(&begin).expect("the part begins");
    let (_, after) = rest.split_once(&end).expect("the part ends");
    assert_current(file, &format!("{before}{begin}{text}{end}{after}"));
}

pub fn command(args: &[&str]) -> Command {
    let mut command = Command::new(crate::program::path());
    command.args(args);
    command
}

pub fn seedbed(args: &[&str]) -> Output {
    command(args).output().expect("seedbed runs")
}

/// Runs these seeds up to the first that fails.
pub fn until_failure(seeds: Range<u64>) -> SimulateOptions {
    SimulateOptions {
        seeds,
        jobs: 1,
        until_failure: true,
        refine: 0,
        check_determinism: false,
        progress: false,
    }
}
