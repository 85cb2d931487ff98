//! The help begins with examples that work, and has its commands and options in groups.

use crate::common::{command, seedbed, temporary};

const MAIN_COMMANDS: [&str; 9] =
    ["list", "check", "simulate", "replay", "shrink", "explore", "judge", "test", "run"];

fn help(args: &[&str]) -> String {
    let output = command(args).env("COLUMNS", "120").output().expect("seedbed runs");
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
    let groups = ["Find bugs in a protocol", "Examine a failure", "Test real systems"];
    assert_eq!(headings(&text)[1..4], groups, "{text}");
    let script = String::from_utf8(seedbed(&["completions", "fish"]).stdout).expect("it is text");
    let offers = script.lines().filter(|line| line.contains("needs_command\" -f -a \""));
    let names = offers.filter_map(|line| line.split('"').nth(3)).filter(|name| *name != "help");
    let names = Vec::from_iter(names);
    assert!(names.len() >= 18, "{names:?}");
    for name in names {
        assert_eq!(text.matches(&format!("\n  {name}  ")).count(), 1, "{name}:\n{text}");
    }
}

#[test]
fn the_options_of_check_are_in_groups() {
    let text = help(&["check", "-h"]);
    let groups = ["What to test", "Output", "Limits", "The search", "Large state spaces"];
    assert!(headings(&text).ends_with(&groups), "{text}");
    assert!(!text.contains("--seeds"), "{text}");
}
