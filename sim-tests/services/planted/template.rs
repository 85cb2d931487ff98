//! The crate of `seedbed new --service`.

use std::fs;
use std::path::Path;
use std::process::Command;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const TARGET: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/new-service");

/// Runs `cargo test` in `folder`, with `SEEDBED_KEEP=1`. Returns whether it passes, and its output.
fn cargo_test(folder: &Path) -> (bool, String) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["test", "--test", "deposits", "--", "--nocapture"]).current_dir(folder);
    cargo.env("CARGO_TARGET_DIR", TARGET).env("SEEDBED_KEEP", "1");
    let output = cargo.output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn its_bug_is_found_and_kept_and_its_fix_holds() {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("bank");
    let mut new = Command::new(env!("CARGO"));
    new.args(["run", "--locked", "--", "new", "--service"]).arg(&folder).current_dir(REPOSITORY);
    assert!(new.status().expect("cargo runs").success());
    let (has_passed, output) = cargo_test(&folder);
    assert!(
        !has_passed && output.contains("gives the balance") && output.contains("kept: "),
        "{output}"
    );
    let mut panics = output.lines().filter_map(|line| line.split_once(" panics at "));
    let (client, rest) = panics.next().expect(&output);
    let deposit = rest.split(' ').skip_while(|word| *word != "deposit").nth(1).expect(&output);
    let request = format!(": POST /{client}/{deposit} ");
    assert!(output.matches(&request).count() > 1, "`{request}` is not listed twice:\n{output}");

    let path = folder.join("src/lib.rs");
    let original = fs::read_to_string(&path).unwrap();
    let logging =
        original.replace("    ledger.sync_data()", "    dbg!(id);\n    ledger.sync_data()");
    fs::write(&path, logging).unwrap();
    let (has_passed, output) = cargo_test(&folder);
    assert!(!has_passed && output.contains("in the regression trace"), "{output}");

    fs::write(&path, original.replace("bool = false", "bool = true")).unwrap();
    let (has_passed, output) = cargo_test(&folder);
    assert!(has_passed && output.contains("replayed: 1 regression trace"), "{output}");
}
