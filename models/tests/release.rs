//! The archives of a release are where `cargo binstall` looks for them.

#[cfg(unix)]
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::Value;

use crate::common::{read, root, seedbed, temporary};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const TARGET: &str = "x86_64-unknown-linux-gnu";

fn output_of(command: &mut Command) -> String {
    let output = command.output().expect("it starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

/// A value of the table `package.metadata.binstall`, with its variables filled in for `program`.
fn binstall(package: &str, program: &str, key: &str) -> String {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--no-deps", "--format-version", "1"]).current_dir(root());
    let metadata: Value = serde_json::from_str(&output_of(&mut cargo)).expect("it is JSON");
    let packages = metadata["packages"].as_array().expect("it is a list");
    let package = packages.iter().find(|it| it["name"] == package).expect("it is a member");
    let template = package["metadata"]["binstall"][key].as_str().expect("it is set");
    let template = template.replace("{ version }", VERSION).replace("{ target }", TARGET);
    template.replace("{ bin }", program)
}

#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn binstall_finds_both_programs_in_the_archive() {
    let folder = temporary();
    // A script that prints the program's version is packed much faster than the program.
    let version = String::from_utf8(seedbed(&["--version"]).stdout).expect("it is text");
    let program = folder.path().join("seedbed");
    std::fs::write(&program, format!("#!/bin/sh\necho {version}")).expect("it can be written");
    #[cfg(unix)]
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).expect("it is ours");
    let examples = folder.path().join("examples");
    std::fs::create_dir(&examples).expect("it can be made");
    std::fs::copy(&program, examples.join("cargo-seedbed")).expect("it can be copied");
    let mut pack = Command::new(root().join(".ci/release/archive"));
    output_of(pack.arg(folder.path()).arg(TARGET).arg(folder.path()));

    for (package, program) in [("models", "seedbed"), ("cargo-seedbed", "cargo-seedbed")] {
        let address = binstall(package, program, "pkg-url");
        let release = format!("{{ repo }}/releases/download/v{VERSION}/");
        let archive = address.strip_prefix(&release).expect("it is a file of the tag's release");
        assert_eq!(binstall(package, program, "pkg-fmt"), "tgz");
        let files = output_of(Command::new("tar").arg("-tzf").arg(folder.path().join(archive)));
        let wanted = binstall(package, program, "bin-dir");
        assert!(files.lines().any(|file| file == wanted), "{wanted} is not among\n{files}");
    }
    assert!(read(".github/workflows/release.yml").contains("run: .ci/release/archive "));
}

#[test]
fn the_changelog_has_this_version() {
    let changelog = read("CHANGELOG.md");
    let releases: Vec<&str> = changelog.split("\n## ").skip(1).collect();
    let mut versions: Vec<&str> =
        releases.iter().filter_map(|release| release.split([' ', ',', '\n']).next()).collect();
    assert!(versions.contains(&VERSION), "{versions:?}");
    versions.dedup();
    assert_eq!(versions.len(), releases.len(), "each release has a version of its own");
}
