//! Builds and tests crates that depend on seedbed, as a user would write them. The simulator, the
//! checker and the judges must work there without `--cfg madsim`, which this repository sets.
//!
//! All of these crates share one target folder, so seedbed is built only once without the flag.

mod regressions;
mod reported;
mod token;

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::OnceLock;

const MANIFEST: &str = r#"[package]
name = "a-user-of-seedbed"
version = "0.1.0"
edition = "2024"

[dependencies]
seedbed = { path = "SEEDBED", features = ["cli"] }
serde = { version = "1", features = ["derive"] }

[workspace]
"#;

/// The token protocol, with a simulation and an exhaustive check.
const TOKEN: &str = include_str!("user_crate/token.rs");

const MAIN: &str = "mod token;\n\nfn main() {\n    print!(\"{}\", token::report());\n}\n";

/// The example of a node on real sockets, as a program in a user's crate.
const NODE: &str = include_str!("../examples/node.rs");

/// A program that runs two protocols of the catalogue on real files and sockets.
const DEPLOYED: [(&str, &str); 3] = [
    ("src/bin/deployed/main.rs", include_str!("user_crate/deployed.rs")),
    ("src/bin/deployed/pipeline.rs", include_str!("../models/clients/pipeline.rs")),
    ("src/bin/deployed/wal.rs", include_str!("../models/storage/wal.rs")),
];

/// The manifest for the crates of the README and of `docs/designs/first-protocol.md`.
const DOCS_MANIFEST: &str = r#"[package]
name = "NAME"
version = "0.1.0"
edition = "2024"

[dev-dependencies]
seedbed = { path = "SEEDBED", features = ["cli"] }

[workspace]
"#;

/// The profile that `seedbed new` writes, and that the manual gives for existing crates.
fn profile() -> &'static str {
    let template = include_str!("../src/seedbed/cli/new/Cargo.toml.txt");
    &template[template.find("# `cargo test` optimises").expect("it has a profile")..]
}

/// The target folder of users' crates. It is kept between runs.
fn target() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("users")
}

/// Writes files into a folder. An unchanged file keeps its time, and causes no new build.
fn write_all(folder: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        let path = folder.join(name);
        if std::fs::read_to_string(&path).is_ok_and(|old| old == *text) {
            continue;
        }
        std::fs::create_dir_all(path.parent().expect("it is in the folder")).expect("a folder");
        std::fs::write(path, text).expect("a file");
    }
}

/// Writes a new crate. Its folder has the same path in each run, so a new build replaces the old
/// one.
fn new_crate(name: &str, manifest: &str, files: &[(&str, &str)]) -> PathBuf {
    let folder = target().join(name);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).expect("it is a folder of this test");
    }
    write_crate(&folder, name, manifest, files);
    folder
}

/// Writes the files of a crate, with its profile and this repository's lock file.
fn write_crate(folder: &Path, name: &str, manifest: &str, files: &[(&str, &str)]) {
    let root = crate::root();
    let manifest = manifest.replace("SEEDBED", &root.to_string_lossy().replace('\\', "\\\\"));
    // Crates with the same name would overwrite each other's binaries, because tests run in
    // parallel.
    let manifest = manifest.replace("NAME", name) + "\n" + profile();
    write_all(folder, &[("Cargo.toml", &manifest)]);
    write_all(folder, files);
    std::fs::copy(root.join("Cargo.lock"), folder.join("Cargo.lock")).expect("a lock file");
}

/// Runs cargo in a user's crate, without flags.
///
/// Without `--cfg madsim`, the build needs some crates that this repository's own build does not,
/// so cargo may download them. Later runs don't need the registry, because the lock file is the
/// same.
fn cargo(folder: &Path, args: &[&str]) -> Output {
    cargo_command(folder, args).output().expect("cargo runs")
}

fn cargo_command(folder: &Path, args: &[&str]) -> Command {
    let mut command = as_user(env!("CARGO"), folder);
    command.args(args);
    command
}

/// A line that the user types in a folder.
fn shell(folder: &Path, line: &str) -> Command {
    let mut command = as_user("sh", folder);
    command.args(["-c", line]);
    command
}

/// A program that runs in a user's crate, without the flags of this repository.
fn as_user(program: &str, folder: &Path) -> Command {
    let mut command = Command::new(program);
    command
        .current_dir(folder)
        // An empty value overrides the flag that this repository's configuration sets.
        .env("RUSTFLAGS", "")
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("GITHUB_ACTIONS")
        .env("RUST_BACKTRACE", "0")
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_TARGET_DIR", target());
    command
}

/// The folder of the programs of a user's crate. They are built once for all tests, also if each
/// test has a process of its own.
pub fn programs() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let signed = NODE.replace("type Number = u32", "type Number = i32");
        let files = [
            ("src/main.rs", MAIN),
            ("src/token.rs", TOKEN),
            ("src/bin/node.rs", NODE),
            ("src/bin/signed.rs", &signed),
        ];
        let files = [&files[..], &DEPLOYED].concat();
        let folder = target().join("programs");
        std::fs::create_dir_all(&folder).expect("a folder");
        let lock = std::fs::File::create(folder.join("lock")).expect("a file");
        lock.lock().expect("it can be locked");
        write_crate(&folder, "programs", MANIFEST, &files);
        let program = built_program(&folder, &["build"]);
        program.parent().expect("it is in a folder").to_owned()
    })
}

/// Runs a command of cargo that builds programs, and returns the path of one of them.
fn built_program(folder: &Path, args: &[&str]) -> PathBuf {
    let output = cargo(folder, &[args, &["--message-format=json-render-diagnostics"]].concat());
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    let path = |message: serde_json::Value| message["executable"].as_str().map(PathBuf::from);
    messages.map_while(Result::ok).find_map(path).expect("cargo names a program")
}

#[test]
#[ignore = "slow"]
fn the_engines_do_not_depend_on_the_flag() {
    let program = programs().join("a-user-of-seedbed");
    let output = Command::new(program).output().expect("the program runs");
    let without = String::from_utf8_lossy(&output.stdout);
    assert_eq!(without, token::report(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(without.contains("holds"), "{without}");
    assert!(without.contains("0 of 20 runs failed"), "{without}");
}

#[test]
fn the_manual_gives_the_profile_of_a_new_crate() {
    let page = include_str!("../docs/start/install.md");
    assert_eq!(fenced(page, "toml"), [profile()]);
}

/// The contents of all fenced blocks of a language.
fn fenced<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let begin = format!("```{language}\n");
    let blocks = text.split(&begin).skip(1);
    blocks.map(|rest| rest.split_once("```").expect("a fenced block ends").0).collect()
}

/// Applies a diff to a program. Lines with `+` replace the lines with `-` before them, or follow
/// the unchanged line before them.
fn patched(program: &str, diff: &str) -> String {
    const GONE: &str = "\u{0}";
    let (mut text, mut place) = (program.to_owned(), String::new());
    for line in diff.lines() {
        let (sign, line) = line.split_at(1);
        let line = format!("{line}\n");
        assert!(sign == "+" || text.contains(&line), "the program has no line {line}");
        match sign {
            "-" if place == GONE => text = text.replacen(&line, "", 1),
            "-" => text = text.replacen(&line, GONE, 1),
            "+" if place == GONE => text = text.replacen(GONE, &line, 1),
            "+" => text = text.replacen(&place, &format!("{place}{line}"), 1),
            _ => {}
        }
        place = if sign == "-" { GONE.to_owned() } else { line };
    }
    text
}

/// Writes a file of a crate and runs `cargo test`. Returns whether it passed, and its output.
fn run_tests(folder: &Path, name: &str, program: &str) -> (bool, String) {
    write_all(folder, &[(name, program)]);
    let output = cargo(folder, &["test", "--quiet", "--test", "token"]);
    let text = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&text).into_owned())
}

/// Asserts that the output has all lines of a documented output. A line `...` stands for others.
fn assert_documented(documented: &str, output: &str) {
    for line in documented.lines().filter(|line| line.trim() != "...") {
        assert!(output.contains(line), "the output has no line `{line}`:\n{output}");
    }
}

/// Runs the command that a failing test prints, with which its failure is kept.
fn keep(folder: &Path, output: &str) {
    let keep = output.lines().find_map(|line| line.trim().strip_prefix("keep it: "));
    let kept = shell(folder, keep.expect("the output has a command to keep it")).output();
    let kept = String::from_utf8_lossy(&kept.expect("there is a shell").stdout).into_owned();
    assert!(kept.contains("kept as: reports/regressions/"), "{kept}");
}

/// The README's test fails with the documented output, its trace can be replayed, and the
/// documented fix makes it pass.
#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
#[cfg_attr(unix, ignore = "slow")]
fn the_readme_describes_the_first_test_correctly() {
    let readme = std::fs::read_to_string(crate::root().join("README.md")).expect("it can be read");
    let [program, service] = fenced(&readme, "rust")[..] else { panic!("it has two tests") };
    assert!(include_str!("../examples/service/deposits.rs").contains(service));
    let diff = "\
-    types!();
+    types!(Disk = bool);
-        Token(ctx.me == NodeId(0))
+        Token(ctx.me == NodeId(0) && !ctx.disk())
                     self.0 = false;
+                    ctx.save(true);
";
    // The quickstart's own test compares the first output.
    let [_, documented, of_service] = fenced(&readme, "text")[..] else { panic!("it has three") };
    assert_documented(of_service, include_str!("../docs/unchanged-code/first-service.md"));
    let code = program.lines().map(str::trim);
    let lines = code.filter(|line| !line.is_empty() && !line.starts_with("//")).count();
    assert_eq!(lines, 31, "the README states the number of lines");
    programs();
    let folder = new_crate("first-test", DOCS_MANIFEST, &[("src/lib.rs", "")]);
    let (passed, output) = run_tests(&folder, "tests/token.rs", program);
    assert!(!passed, "the test must fail at first: {output}");
    assert_documented(documented, &output);
    let replay = output.lines().find_map(|line| line.trim().strip_prefix("replay:"));
    let replay = replay.expect("the output has a command for the replay").trim();
    let (variable, _) = replay.split_once(" cargo").expect("the command runs cargo");
    let trace = variable.strip_prefix("SEEDBED_REPLAY=").expect("it sets the trace");
    let test = ["test", "--quiet", "--test", "token", "one_node_has_the_token"];
    let replayed = cargo_command(&folder, &test).env("SEEDBED_REPLAY", trace).output();
    let steps = replayed.expect("cargo runs").stdout;
    let steps = String::from_utf8_lossy(&steps).into_owned();
    assert!(steps.contains("n1: false -> true"), "a step shows no changes: {steps}");
    keep(&folder, &output);
    let (passed, again) = run_tests(&folder, "tests/token.rs", program);
    assert!(
        !passed && again.contains("regression trace "),
        "the kept failure is forgotten: {again}"
    );
    let (passed, output) = run_tests(&folder, "tests/token.rs", &patched(program, diff));
    assert!(passed, "the fixed token fails: {output}");
}

/// The list of scenarios in `docs/designs/first-protocol.md` fails twice with the documented
/// output. Both traces become regression tests, and the documented fixes make all tests pass. Only
/// lost saves break it again.
#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
#[cfg_attr(unix, ignore = "slow")]
fn the_tutorial_describes_its_crate_correctly() {
    let docs = std::fs::read_to_string(crate::root().join("docs/designs/first-protocol.md"))
        .expect("it can be read");
    let [program, seed, test] = fenced(&docs, "rust")[..] else { panic!("it has three listings") };
    let [saves, refuses] = fenced(&docs, "diff")[..] else { panic!("the tutorial has two fixes") };
    let saving = patched(program, saves);
    let fixed = patched(&saving, refuses);
    // This builds seedbed first, so that it is built only once.
    programs();
    let files = [("src/lib.rs", ""), ("tests/token.rs", test)];
    let folder = new_crate("walk-through", DOCS_MANIFEST, &files);
    let [by_check, by_seed] = fenced(&docs, "text")[..] else { panic!("it shows two failures") };
    let (passed, output) = run_tests(&folder, "examples/token.rs", program);
    assert!(!passed, "the test must fail at first: {output}");
    assert_documented(by_check, &output);
    keep(&folder, &output);

    write_all(&folder, &[("tests/token.rs", &format!("{test}\n{seed}"))]);
    let (_, output) = run_tests(&folder, "examples/token.rs", &saving);
    assert!(output.contains("0 passed; 2 failed"), "both tests must find the seed: {output}");
    assert_documented(by_seed, &output);
    keep(&folder, "keep it: SEEDBED_KEEP=1 cargo test the_token_is_safe");

    let (passed, output) = run_tests(&folder, "examples/token.rs", &fixed);
    assert!(passed && !output.contains("seedbed: "), "the fixed token fails: {output}");
    let shown = cargo(&folder, &["test", "--quiet", "--test", "token", "--", "--nocapture"]);
    let shown = String::from_utf8_lossy(&shown.stdout);
    let line = shown.lines().find(|line| line.contains(" states; seeds 0..200"));
    assert!(line.is_some_and(|line| line.ends_with("2 regression traces replayed")), "{shown}");
    assert!(shown.contains("what holds: \"one token\""), "{shown}");
    let forgetting = fixed.replace("ctx.save(true);", "");
    for undone in [&saving, &forgetting] {
        let (passed, output) = run_tests(&folder, "examples/token.rs", undone);
        assert!(!passed && output.contains("regression trace reports/regressions/"), "{output}");
    }

    let main = "fn main() -> std::process::ExitCode { seedbed::main(scenarios()) }";
    write_all(&folder, &[("examples/token.rs", &(fixed + main))]);
    for (fault, status) in [("torn=1", 0), ("power_losses=1", 1)] {
        let check = format!("-- check token/passed --set {fault}");
        assert!(docs.contains(main) && docs.contains(&check), "the tutorial lacks {check}");
        let command = format!("run --quiet --example token {check}");
        let output = cargo(&folder, &Vec::from_iter(command.split(' ')));
        assert_eq!(output.status.code(), Some(status), "{output:?}");
    }
}
