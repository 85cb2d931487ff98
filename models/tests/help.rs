//! The help begins with examples that work, has its commands and options in groups, and is short.

use crate::common::{command, read, root, seedbed, temporary};

const MAIN_COMMANDS: [&str; 9] =
    ["list", "check", "simulate", "replay", "shrink", "explore", "judge", "test", "run"];

/// The options of every command, which are in no group.
const COMMON_OPTIONS: [&str; 3] = ["--color", "--help", "--version"];

/// The most lines that the first paragraph of an option, which is all that `-h` shows, may have in
/// `--help` at 100 columns.
const SUMMARY_LINES_MAX: usize = 3;

/// The most lines that the whole text of an option may have there, including empty ones.
const LINES_MAX: usize = 20;

fn help(args: &[&str]) -> String {
    help_at(args, "120")
}

fn help_at(args: &[&str], columns: &str) -> String {
    let output = command(args).env("COLUMNS", columns).output().expect("seedbed runs");
    assert!(output.status.success(), "{args:?}: {output:?}");
    String::from_utf8(output.stdout).expect("it is text")
}

/// The arguments of the examples, which must follow the first paragraph.
fn examples(help: &str) -> Vec<Vec<&str>> {
    let block = help.split("\n\n").nth(1).and_then(|it| it.strip_prefix("Examples:\n"));
    let lines = block.unwrap_or_else(|| panic!("no examples come first:\n{help}")).lines();
    let commands = lines.map(|line| line.split('#').next().unwrap_or_default());
    commands.map(|line| line.split_whitespace().skip(1).collect()).collect()
}

fn headings(help: &str) -> Vec<&str> {
    let paragraphs = help.split("\n\n").filter_map(|it| it.lines().next()?.strip_suffix(':'));
    paragraphs.filter(|line| !line.starts_with(' ')).collect()
}

/// The names of all commands, from the script for completions, which does not depend on the help.
fn commands() -> Vec<String> {
    let script = String::from_utf8(seedbed(&["completions", "fish"]).stdout).expect("it is text");
    let offers = script.lines().filter(|line| line.contains("needs_command\" -f -a \""));
    let names = offers.filter_map(|line| line.split('"').nth(3)).filter(|name| *name != "help");
    let names: Vec<String> = names.map(str::to_owned).collect();
    assert!(names.len() >= 18, "{names:?}");
    names
}

/// An option or a positional argument, as `--help` shows it.
struct Entry<'a> {
    heading: &'a str,
    name: &'a str,
    /// The lines below the name, without their indentation.
    lines: Vec<&'a str>,
}

impl Entry<'_> {
    fn is_own_option(&self) -> bool {
        self.name.starts_with('-') && !COMMON_OPTIONS.iter().any(|it| self.name.contains(*it))
    }

    /// The number of lines, without the default, aliases and possible values that clap appends.
    fn length(&self) -> usize {
        let text = self.lines.join("\n");
        let own = text.split("\n\n[").next().unwrap_or_default();
        let own = own.split("\n\nPossible values:").next().unwrap_or_default();
        own.trim().lines().count()
    }

    /// The number of lines of the first paragraph.
    fn summary_length(&self) -> usize {
        self.lines.iter().take_while(|line| !line.is_empty()).count()
    }
}

fn entries(help: &str) -> Vec<Entry<'_>> {
    let (_, listed) = help.split_once("\nUsage: ").expect("the help has a usage");
    let mut entries: Vec<Entry<'_>> = Vec::new();
    let (mut heading, mut is_in_entry) = ("", false);
    for line in listed.lines() {
        let indent = line.len() - line.trim_start().len();
        let text = line.trim();
        if text.is_empty() || indent >= 10 {
            if is_in_entry {
                entries.last_mut().expect("an entry has begun").lines.push(text);
            }
        } else if indent == 0 {
            heading = text;
            is_in_entry = false;
        } else {
            is_in_entry = text.starts_with(['-', '<', '[']);
            if is_in_entry {
                entries.push(Entry { heading, name: text, lines: Vec::new() });
            }
        }
    }
    entries
}

/// Asserts that the help of a command has an example of it, and only with options that it has.
fn assert_has_example(name: &str, help: &str) {
    let mut own = examples(help);
    own.retain(|example| example.first() == Some(&name));
    assert!(!own.is_empty(), "`{name}` has no example:\n{help}");
    let entries = entries(help);
    for word in own.iter().flat_map(|example| example.iter().take_while(|word| **word != "--")) {
        let is_known = entries.iter().any(|it| it.name.split([' ', ',']).any(|it| it == *word));
        assert!(is_known || !word.starts_with('-'), "`{name}` has no option `{word}`");
    }
}

fn assert_options_are_short_and_in_groups(help: &str) {
    let entries = entries(help);
    assert!(!entries.is_empty(), "{help}");
    for entry in &entries {
        let (name, length) = (entry.name, entry.length());
        assert!((1..=LINES_MAX).contains(&length), "`{name}` has {length} lines:\n{help}");
        let summary = entry.summary_length();
        assert!(summary <= SUMMARY_LINES_MAX, "`{name}` begins with {summary} lines:\n{help}");
        let is_ungrouped = entry.is_own_option() && entry.heading == "Options:";
        assert!(!is_ungrouped, "`{name}` is in no group:\n{help}");
    }
}

fn assert_points_to_the_manual(help: &str) {
    let words = help.split_whitespace().map(|word| word.trim_end_matches(['.', ',']));
    let pages: Vec<&str> = words.filter(|word| word.starts_with("docs/")).collect();
    assert!(!pages.is_empty(), "no page is named:\n{help}");
    for page in pages {
        assert!(root().join(page).is_file(), "{page} is missing:\n{help}");
    }
}

#[test]
fn every_help_has_an_example_short_options_in_groups_and_a_page() {
    let main = help_at(&["--help"], "100");
    assert_options_are_short_and_in_groups(&main);
    assert_points_to_the_manual(&main);
    for name in commands() {
        let text = help_at(&[name.as_str(), "--help"], "100");
        assert_has_example(&name, &text);
        assert_options_are_short_and_in_groups(&text);
        assert_points_to_the_manual(&text);
    }
}

#[test]
fn the_summary_of_new_names_all_templates() {
    let text = help(&["new", "--help"]);
    let summary = text.split("\n\n").next().unwrap_or_default();
    assert!(summary.contains("protocol"), "{summary}");
    for template in entries(&text).iter().filter(|it| it.is_own_option()) {
        assert!(summary.contains(template.name.trim_start_matches('-')), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn three_examples_come_first_and_have_known_options() {
    for flag in ["--help", "-h"] {
        assert_eq!(examples(&help(&[flag])).len(), 3);
        for name in MAIN_COMMANDS {
            let text = help(&[name, flag]);
            assert_eq!(examples(&text).len(), 3, "{text}");
            for example in examples(&text) {
                assert_eq!(example[0], name);
                // The options are parsed before the help is printed.
                let options = example.iter().copied().take_while(|word| *word != "--");
                help(&Vec::from_iter(options.chain([flag])));
            }
        }
    }
    assert!(help(&["--help"]).contains(".\n\nUsage: "));
    assert_eq!(help(&["help", "check"]), help(&["check", "--help"]));
}

#[test]
#[ignore = "slow"]
fn the_examples_of_scenarios_and_traces_work_in_their_order() {
    let folder = temporary();
    // The calls before the stale read are linearizable.
    let history = read("examples/histories/timeout.jsonl");
    let calls: Vec<&str> = history.lines().take(6).collect();
    std::fs::write(folder.path().join("calls.jsonl"), calls.join("\n")).expect("it is written");
    for name in ["", "list", "check", "simulate", "replay", "shrink"] {
        let text = help(&Vec::from_iter(name.split_whitespace().chain(["--help"])));
        for example in examples(&text) {
            let output = command(&example).current_dir(folder.path()).output().expect("it runs");
            assert!(output.status.success(), "{example:?}: {output:?}");
        }
    }
}

#[test]
fn every_command_is_in_one_group() {
    let text = help(&["--help"]);
    let groups = ["Run your code unchanged", "Check a design", "Check a recorded history"];
    assert_eq!(headings(&text)[2..5], groups, "{text}");
    for name in commands() {
        assert_eq!(text.matches(&format!("\n  {name}  ")).count(), 1, "{name}:\n{text}");
    }
}

#[test]
fn the_short_help_leaves_out_the_commands_for_reports() {
    let short = help(&["-h"]);
    for name in commands() {
        let is_for_reports = ["run", "bugs", "models", "cover", "reduce"].contains(&name.as_str());
        assert_eq!(short.contains(&format!("\n  {name}  ")), !is_for_reports, "{name}:\n{short}");
    }
    assert_eq!(help(&["help"]), help(&["--help"]));
}

#[test]
fn no_help_shows_a_former_spelling() {
    let former = [
        ("check", &["--threads", "--max-bytes", "--max-states"][..]),
        ("simulate", &["--threads", "--until-failure", "--check-determinism", "--save ["]),
        ("shrink", &["--threads", "--max-states"]),
        ("workload", &["--keys", "--writes-per-key", "--max-steps"]),
    ];
    for (name, options) in former {
        let text = help(&[name, "--help"]);
        assert!(!options.iter().any(|option| text.contains(option)), "{text}");
    }
}

#[test]
fn the_options_of_check_are_in_groups() {
    let text = help(&["check", "-h"]);
    let groups = ["What to test", "Output", "Limits", "The search", "Large state spaces"];
    assert!(headings(&text).ends_with(&groups), "{text}");
    assert!(!text.contains("--seeds"), "{text}");
}
