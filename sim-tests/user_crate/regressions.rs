//! A kept trace is replayed, or the user hears of it. The tests of `keeping.rs` are in a member of
//! a workspace whose root is a package, too, and every command is typed in that root.

#[cfg(unix)]
use std::os::unix::fs::symlink;
#[cfg(windows)]
use std::os::windows::fs::symlink_file as symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use super::{DOCS_MANIFEST, new_crate, programs, shell, write_all};

/// A library whose documentation test runs a scenario of `keeping.rs`.
const DOCUMENTED: &str = "\
//! ```
//! include!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/scenarios.rs\"));
//! fn main() { token(variable(\"NAME\").unwrap_or(\"documented\")).check().assert_holds(); }
//! ```
";

/// A test of another protocol, which can't replay the traces of `keeping.rs`.
const LATER: &str = "\
use seedbed::prelude::*;
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Echo;
impl Protocol for Echo {
    types!();
    fn boot(_: &mut Context<Self>) -> Self { Echo }
    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input { ctx.reply(call, ()) }
    }
}
#[test]
fn echo() { Scenario::<Echo>::new().workload(|_| (NodeId(0), ())).check().assert_holds(); }
";

/// The workspace.
struct User(PathBuf);

/// What a command has printed.
struct Said {
    passed: bool,
    /// Standard output, which libtest hides for a passing test, and then standard error.
    text: String,
}

impl User {
    fn new() -> User {
        programs();
        let manifest =
            DOCS_MANIFEST.replace("[workspace]", "[workspace]\nmembers = [\"crates/*\"]");
        let root = new_crate("keeping", &manifest, &[("src/lib.rs", "")]);
        let seedbed = crate::root().display().to_string();
        let member = DOCS_MANIFEST.replace("[workspace]", "").replace("SEEDBED", &seedbed);
        let tests = include_str!("keeping.rs");
        let files = [
            ("Cargo.toml", &*(member.replace("NAME", "lock") + "\n[features]\ngated = []\n")),
            ("src/lib.rs", DOCUMENTED),
            ("tests/keeping.rs", tests),
            // Cargo runs this program after `keeping`. It has the name of the library.
            ("tests/lock.rs", LATER),
            // `include!` refuses the documentation at the top of a file.
            ("scenarios.rs", tests.trim_start_matches(|it| it != '\n')),
        ];
        write_all(&root.join("crates/my lock"), &files);
        User(root)
    }

    fn types(&self, line: &str) -> Said {
        said(&mut shell(&self.0, line))
    }

    /// Runs a test of the member with some variables, and hides what passing tests print.
    fn tests(&self, variables: &str, test: &str) -> Said {
        self.types(&format!("{variables} cargo test -q -p lock --test keeping {test}"))
    }

    fn corpus(&self) -> PathBuf {
        self.0.join("crates/my lock/reports/regressions")
    }

    fn kept(&self) -> Vec<PathBuf> {
        seedbed::report::regressions::files(&self.corpus())
    }

    /// Empties the corpus, and keeps the failure of a test with the command that it prints.
    fn keeps_only(&self, test: &str) -> PathBuf {
        self.keeps_failure_of("", &format!("cargo test -q -p lock --test keeping {test}"))
    }

    /// Empties the corpus, runs the command `line`, and keeps its failure with the command that it
    /// prints. `variables` are set for both commands.
    fn keeps_failure_of(&self, variables: &str, line: &str) -> PathBuf {
        let _ = std::fs::remove_dir_all(self.corpus());
        let command = self.types(&format!("{variables} {line}")).command("keep it: ");
        let kept = self.types(&format!("{variables} {command}"));
        let [path] = &self.kept()[..] else { panic!("no single trace was kept: {}", kept.text) };
        kept.fails_with(&format!("kept as: {}", path.display()));
        path.clone()
    }
}

fn said(command: &mut Command) -> Said {
    let output = command.output().expect("there is a shell");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    Said { passed: output.status.success(), text }
}

impl Said {
    #[track_caller]
    fn passes_with(&self, text: &str) -> &Said {
        assert!(self.passed && self.text.contains(text), "no pass with `{text}`:\n{}", self.text);
        self
    }

    #[track_caller]
    fn fails_with(&self, text: &str) -> &Said {
        assert!(!self.passed && self.text.contains(text), "no failure `{text}`:\n{}", self.text);
        self
    }

    #[track_caller]
    fn lacks(&self, text: &str) -> &Said {
        assert!(!self.text.contains(text), "it says `{text}`:\n{}", self.text);
        self
    }

    /// The rest of the line after a label.
    #[track_caller]
    fn command(&self, label: &str) -> String {
        let rest = self.text.lines().find_map(|line| Some(line.split_once(label)?.1));
        rest.unwrap_or_else(|| panic!("there is no `{label}`:\n{}", self.text)).trim().to_owned()
    }
}

fn edit(path: &Path, change: impl FnOnce(&mut Value)) {
    let text = std::fs::read_to_string(path).expect("it was kept");
    let mut trace = serde_json::from_str(&text).expect("it is JSON");
    change(&mut trace);
    std::fs::write(path, trace.to_string()).expect("it can be written");
}

const RETURNS: &str = "violates \"one token\": regression trace ";

/// The parts share one build and one corpus, so they run one after another.
#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
#[cfg_attr(unix, ignore = "slow")]
fn a_kept_trace_is_replayed_or_the_user_hears_of_it() {
    let user = User::new();
    two_bugs_of_one_property_have_two_files(&user);
    a_regression_is_reported_like_any_failure(&user);
    a_trace_survives_a_renaming(&user);
    an_ambiguous_renaming_fails_with_its_remedy(&user);
    a_trace_belongs_to_its_scenario(&user);
    a_trace_follows_a_test_that_has_moved(&user);
    a_trace_of_a_disabled_test_is_named(&user);
    a_trace_is_not_taken_by_another_scenario(&user);
    a_trace_that_may_miss_its_bug_is_named(&user);
    a_command_accepts_one_replay(&user);
    another_test_does_not_settle_a_doubt(&user);
    a_trace_that_another_program_replays_is_assigned_there(&user);
    a_trace_is_found_in_subfolders_and_in_the_root(&user);
    a_file_that_is_not_read_is_named(&user);
    a_trace_without_a_test_works_or_is_named(&user);
    a_requested_replay_happens_or_is_named(&user);
    seeds_are_kept_and_fixed(&user);
    a_documentation_test_keeps_its_trace(&user);
    a_printed_command_runs_its_test(&user);
}

fn two_bugs_of_one_property_have_two_files(user: &User) {
    user.keeps_only("alone");
    user.tests("SEEDBED_KEEP=1", "alone").fails_with(RETURNS).lacks("kept as");
    user.tests("FIXED=1", "alone -- --nocapture").passes_with("; 1 regression trace replayed\n");
    user.tests("FIXED=1 POWER=1 SEEDBED_KEEP=1", "alone").fails_with("kept as");
    assert_eq!(user.kept().len(), 2);
}

fn a_regression_is_reported_like_any_failure(user: &User) {
    user.keeps_only("listed");
    std::fs::remove_dir_all(user.0.join("target/seedbed")).expect("failures are written there");
    let back = user.tests("CALM=1 SEEDBED_JUNIT=target/junit.xml", "listed");
    back.fails_with(RETURNS).fails_with("n0 restarts").lacks("holds").lacks("keep it");
    back.lacks("explore: ");
    let page = PathBuf::from(back.command("view: "));
    assert!(page.exists() && page.starts_with(user.0.join("target/seedbed")), "{page:?}");
    let junit = std::fs::read_to_string(user.0.join("target/junit.xml")).expect("one report");
    assert!(junit.contains("<failure") && junit.contains("n0 restarts"), "{junit}");
    user.types(&format!("CALM=1 {}", back.command("replay: "))).fails_with("replay of ");
    let program = user.0.join("crates/my lock/src/main.rs");
    std::fs::write(&program, "fn main() {}").expect("it can be written");
    user.tests("CALM=1", "listed").fails_with("explore: cargo run -p lock -- explore ");
    std::fs::remove_file(program).expect("it was written");
}

fn a_trace_survives_a_renaming(user: &User) {
    for (test, renamed) in [("alone", "NAME=baton"), ("listed", "NAMES=store/majority")] {
        let path = user.keeps_only(test);
        user.tests(&format!("CALM=1 {renamed}"), test).fails_with(RETURNS);
        let fixed = user.tests(&format!("FIXED=1 {renamed}"), &format!("{test} -- --nocapture"));
        fixed.passes_with("1 regression trace replayed, 1 adapted").lacks("seedbed: ");
        // The test has been renamed, and its scenario has other settings.
        edit(&path, |trace| trace["test"]["name"] = "former".into());
        user.tests("CALM=1", test).fails_with(RETURNS);
        // So has the scenario.
        let lost = user.tests(&format!("CALM=1 {renamed}"), test);
        lost.passes_with(&format!("did not replay {}", path.display()));
        user.types(&format!("CALM=1 {renamed} {}", lost.command("run: "))).passes_with("is now a");
        user.tests(&format!("CALM=1 {renamed}"), test).fails_with(RETURNS);
    }
}

fn an_ambiguous_renaming_fails_with_its_remedy(user: &User) {
    let path = user.keeps_only("listed");
    let renamed = "FIXED=1 NAMES='store/one store/other'";
    let failed = user.tests(renamed, "listed");
    failed.fails_with("there is no scenario `lock/passed`");
    let mended = user.types(&format!("{renamed} {}", failed.command("if it is now store/other: ")));
    mended.passes_with("is now a regression trace of `store/other` in the test `listed`");
    assert_eq!(user.kept(), [path]);
    user.tests(renamed, "listed").passes_with("1 passed");
    let back = user.tests("CALM=1 NAMES='store/one store/other'", "listed");
    back.fails_with(&format!("store/other {RETURNS}")).lacks("store/other holds");
}

fn a_trace_belongs_to_its_scenario(user: &User) {
    user.keeps_only("alone");
    let other = user.tests("FIXED=1", "of_two_nodes -- --nocapture");
    other.passes_with("0 regression traces replayed").lacks("seedbed: ");
    user.keeps_only("both_sizes");
    let both = user.tests("FIXED=1", "both_sizes -- --nocapture");
    both.passes_with("0 regression traces").passes_with("1 regression trace ").lacks("seedbed: ");
    user.tests("CALM=1", "both_sizes").fails_with(RETURNS);
}

/// The module, the test program or the package that the trace names still exists.
fn a_trace_follows_a_test_that_has_moved(user: &User) {
    for (key, former) in [("name", "nested::alone"), ("target", "lock"), ("package", "keeping")] {
        edit(&user.keeps_only("alone"), |trace| trace["test"][key] = former.into());
        user.tests("CALM=1", "alone").fails_with(RETURNS);
    }
    // The root's package has no such test, and its corpus is read by every member.
    let in_root = user.0.join("reports/regressions");
    let path = user.keeps_only("alone");
    edit(&path, |trace| trace["test"]["package"] = "keeping".into());
    write_all(&in_root, &[("moved.json", &std::fs::read_to_string(&path).expect("it was kept"))]);
    std::fs::remove_file(path).expect("it was kept");
    user.tests("CALM=1", "alone").fails_with(RETURNS);
    std::fs::remove_file(in_root.join("moved.json")).expect("it was written");
    user.keeps_only("alone");
    for folder in ["src", "../.."] {
        user.tests(&format!("CALM=1 FOLDER={folder}"), "alone").fails_with(RETURNS);
    }
    for changed in ["CALM=1 THREAD=", "FIXED=1 NAME=baton THREAD=big_stack"] {
        user.tests(changed, "alone").passes_with("and only in its own thread");
    }
}

fn a_trace_of_a_disabled_test_is_named(user: &User) {
    let path = user.keeps_only("alone");
    for (test, state) in [("slow", "is ignored"), ("never_compiled", "has a `#[cfg]`")] {
        edit(&path, |trace| trace["test"]["name"] = test.into());
        let warning =
            format!("only the test `{test}` replays {}, and that test {state}", path.display());
        user.tests("CALM=1", "alone").passes_with(&warning);
        // With the same settings, this is the scenario that has found the trace.
        user.tests("", "alone").fails_with(RETURNS);
    }
    edit(&path, |trace| trace["test"]["name"] = "slow".into());
    user.tests("CALM=1", "alone -- --include-ignored").passes_with("1 passed").lacks("seedbed: ");
}

/// The property "two nodes" fails in the world of each of these traces.
fn a_trace_is_not_taken_by_another_scenario(user: &User) {
    let path = user.keeps_only("generated");
    user.tests("FIXED=1", "of_two_nodes").passes_with("1 passed").lacks("seedbed: ");
    edit(&path, |trace| trace["test"]["name"] = "former".into());
    user.tests("FIXED=1 SEEDBED_STRICT=1", "of_two_nodes").passes_with("did not replay");
    edit(&path, |trace| trace["test"]["name"] = "of_two_nodes".into());
    let strict = user.tests("FIXED=1 SEEDBED_STRICT=1", "of_two_nodes");
    strict.fails_with("did not replay").fails_with("because SEEDBED_STRICT is set");
    edit(&path, |trace| trace["test"]["name"] = "former".into());
    let back = user.tests("CALM=1", "alone");
    back.fails_with("in the test `former`; if that is now another test, run it with SEEDBED_KEEP=");

    user.keeps_only("alone");
    let inserted = user.tests("FIXED=1 INSERTED=1", "alone -- --nocapture");
    inserted.passes_with("1 regression trace replayed").lacks("seedbed: ");

    // The first failure of this list is kept, and the second is removed.
    let _ = std::fs::remove_dir_all(user.corpus());
    user.tests("SEEDBED_KEEP=1 NAMES='lock/one lock/other'", "listed").fails_with("kept as");
    std::fs::remove_file(&user.kept()[1]).expect("there are two");
    user.tests("FIXED=1 NAMES=lock/other", "listed").fails_with("there is no scenario `lock/one`");
    let renamed = user.tests("CALM=1 NAMES='lock/other lock/new'", "listed");
    renamed.fails_with(&format!("lock/new {RETURNS}"));
}

fn a_trace_that_may_miss_its_bug_is_named(user: &User) {
    user.keeps_only("alone");
    let removed = user.tests("FIXED=1 PROPERTY=other", "alone");
    removed.passes_with("its scenario no longer has the property \"one token\"");
    user.tests("PROPERTY=other", "alone").fails_with("violates \"other\": regression trace ");
    let moved = user.tests("ELSEWHERE=1", "alone");
    moved.passes_with("`p0#0 calls () at n0` no longer happens in any run");
    user.types(&format!("ELSEWHERE=1 {}", moved.command("run: "))).passes_with("is now a");
    user.tests("ELSEWHERE=1", "alone").passes_with("1 passed").lacks("seedbed: ");
    user.keeps_only("alone");
    let changed = "FIXED=1 CALM=1 NAME=baton";
    let taken = user.tests(changed, "alone");
    taken.passes_with("was kept for `token`, and `baton` has replayed it");
    user.types(&format!("{changed} {}", taken.command("run: "))).passes_with("is now a");
    user.tests(changed, "alone").passes_with("1 passed").lacks("seedbed: ");
}

fn a_command_accepts_one_replay(user: &User) {
    let path = user.keeps_only("alone");
    let append = |step: &str| {
        edit(&path, |trace| trace["trace"].as_array_mut().expect("a list").push(step.into()));
    };
    // All runs with the trace's calls and faults are searched, so no timer is missed.
    append("n0's timer Retry fires");
    user.tests("FIXED=1 SEEDBED_STRICT=1", "alone").passes_with("1 passed").lacks("seedbed: ");
    append("n1 pauses");
    let warned = user.tests("FIXED=1", "alone");
    warned.passes_with("may no longer detect its bug: it was adapted");
    warned.passes_with("`n1 pauses` no longer happens in any run");
    let failed = user.tests("FIXED=1 SEEDBED_STRICT=1", "alone");
    failed.fails_with("may no longer detect its bug").fails_with("because SEEDBED_STRICT is set");
    assert_eq!(failed.command("run: "), warned.command("run: "));
    let accepted = user.types(&format!("FIXED=1 SEEDBED_STRICT=1 {}", warned.command("run: ")));
    accepted.passes_with("its replay is accepted").passes_with("although it was adapted");
    user.tests("FIXED=1 SEEDBED_STRICT=1", "alone").passes_with("1 passed").lacks("seedbed: ");
    user.tests("CALM=1", "alone").fails_with(RETURNS);
    user.tests("FIXED=1 ELSEWHERE=1", "alone").passes_with("its replay is not the accepted one");
    // Release 0.3.0 has stored the steps that a replay may omit.
    edit(&path, |trace| trace["test"]["omitted"] = serde_json::json!([5, 6]));
    user.tests("CALM=1", "alone").fails_with(RETURNS);

    edit(&user.keeps_only("listed"), |trace| trace["violation"]["property"] = "former".into());
    let listed = user.tests("FIXED=1 SEEDBED_STRICT=1", "listed");
    listed.fails_with("no longer has the property").lacks("holds");
}

fn another_test_does_not_settle_a_doubt(user: &User) {
    const DOUBT: &str = "may no longer detect its bug";
    let path = user.keeps_only("alone");
    // The world allows no second crash, and each test with this scenario still replays the trace.
    edit(&path, |trace| trace["trace"].as_array_mut().expect("a list").push("n1 crashes".into()));
    let owned_by = |test: &str| edit(&path, |trace| trace["test"]["name"] = test.into());
    // `alone` runs first, and has the same scenario.
    owned_by("same_again");
    let both = user.tests("FIXED=1", "-- alone same_again --test-threads=1");
    both.passes_with("2 passed").passes_with(DOUBT);
    owned_by("slow");
    user.tests("FIXED=1 SEEDBED_STRICT=1", "-- --exact alone").fails_with(DOUBT);
}

fn a_trace_that_another_program_replays_is_assigned_there(user: &User) {
    edit(&user.keeps_only("listed"), |trace| trace["test"]["name"] = "former".into());
    user.tests("FIXED=1", "--test lock -- listed echo").passes_with("1 passed").lacks("seedbed: ");
    let warned = user.tests("FIXED=1", "--test lock echo");
    warned.passes_with("the test `echo` did not replay").lacks("to this test");
    let command = warned.command("the test that has this scenario, run: ");
    let assigned = user.types(&format!("FIXED=1 {command} --tests -- listed echo"));
    assigned.passes_with("of `lock/passed` in the test `listed`").lacks("was not assigned");
    user.tests("FIXED=1", "--test lock echo").passes_with("1 passed").lacks("seedbed: ");
}

fn a_file_that_is_not_read_is_named(user: &User) {
    let path = user.keeps_only("alone");
    write_all(&user.corpus(), &[("README.md", "The traces of past bugs.")]);
    std::fs::rename(&path, path.with_extension("json.orig")).expect("it can be renamed");
    symlink("nowhere", user.corpus().join("shared")).expect("a link");
    let said = user.tests("CALM=1", "alone");
    said.passes_with(".json.orig is not replayed: its name does not end in `.json`");
    said.passes_with("shared is not replayed: it is a broken symbolic link").lacks("README");
    std::fs::remove_dir_all(user.corpus()).expect("it is there");
    symlink("nowhere", user.corpus()).expect("a link");
    user.tests("CALM=1", "alone").passes_with("regressions is not replayed: it is a broken");
    std::fs::remove_file(user.corpus()).expect("it is a link");
}

fn a_documentation_test_keeps_its_trace(user: &User) {
    user.keeps_failure_of("", "cargo test -q -p lock --doc");
    user.tests("FIXED=1", "alone").passes_with("1 passed").lacks("seedbed: ");
    user.types("NAME=baton cargo test -q -p lock --doc").fails_with(&format!("baton {RETURNS}"));
}

fn a_printed_command_runs_its_test(user: &User) {
    user.keeps_only("hidden");
    user.tests("FIXED=1", "of_two_nodes").passes_with("1 passed").lacks("seedbed: ");
    user.keeps_only("slow -- --ignored");
    user.keeps_failure_of(
        "THREAD=big_stack NAME=spawned",
        "cargo test -p lock --test keeping alone",
    );
    user.keeps_only("gated --features gated");
}

fn a_trace_is_found_in_subfolders_and_in_the_root(user: &User) {
    let mut path = user.keeps_only("listed");
    for folder in [user.corpus().join("issue-12/old"), user.0.join("reports/regressions")] {
        let moved = folder.join("Kept.JSON");
        write_all(&folder, &[("notes/other.json", "{\"of\": \"another tool\"}")]);
        std::fs::rename(&path, &moved).expect("it can be moved");
        user.tests("CALM=1", "listed").fails_with(RETURNS);
        user.tests("FIXED=1", "listed -- --nocapture").passes_with("not replayed here: ");
        path = moved;
    }
    std::fs::write(&path, "<<<<<<< HEAD").expect("it can be written");
    let corrupt = user.tests("FIXED=1", "listed");
    corrupt
        .fails_with("Kept.JSON: line 1: not a trace file")
        .fails_with("restore it")
        .lacks("holds");
    std::fs::remove_dir_all(user.0.join("reports")).expect("it was made");
}

/// Earlier releases have kept such traces.
fn a_trace_without_a_test_works_or_is_named(user: &User) {
    for (test, renamed) in [("alone", "NAME=baton"), ("listed", "NAMES=store/majority")] {
        let path = user.keeps_only(test);
        edit(&path, |trace| _ = trace.as_object_mut().expect("an object").remove("test"));
        let before = std::fs::read(&path).expect("it is there");
        user.tests("CALM=1 SEEDBED_KEEP=1", test).fails_with(RETURNS);
        user.tests("FIXED=1", test).passes_with("1 passed").lacks("seedbed: ");
        let lost = user.tests(&format!("CALM=1 {renamed}"), test);
        lost.passes_with(&format!("did not replay {}", path.display()));
        assert_eq!(std::fs::read(&path).expect("it stays"), before);
    }
}

fn a_requested_replay_happens_or_is_named(user: &User) {
    let path = user.keeps_only("alone");
    let relative = path.strip_prefix(&user.0).expect("it is in the workspace").display();
    let replay = format!("SEEDBED_REPLAY='{relative}'");
    user.tests(&replay, "alone").fails_with("replay of ");
    user.tests(&format!("FIXED=1 {replay}"), "alone").passes_with("n0 restarts");
    let other = user.tests(&format!("FIXED=1 {replay}"), "listed");
    other.passes_with("was not replayed: the test `listed` has no scenario `token`");
}

fn seeds_are_kept_and_fixed(user: &User) {
    user.keeps_only("seeded");
    user.tests("CALM=1", "seeded").fails_with(RETURNS);
    let elsewhere = "CALM=1 SEEDBED_SEEDS=50..90 SEEDBED_FOR=1s SEEDBED_SCHEDULER=walk";
    user.tests(elsewhere, "pinned -- --nocapture").passes_with("pinned holds: seeds 1000003, 7;");
    // This crate is built without the flag, and that is no pass.
    user.tests("FIXED=1", "on_madsim").fails_with("built without madsim");
}
