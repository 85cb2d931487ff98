//! What `check`, `simulate` and `replay` print by default, with `--quiet` and with `--verbose`.

use crate::common::{command, temporary};

/// Runs a command line that must end with this status, and returns all that it prints.
#[track_caller]
fn printed(line: &str, status: i32) -> String {
    let words = Vec::from_iter(line.split(' ').map(|word| word.trim_matches('\'')));
    let output = command(&words).output().expect("seedbed runs");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("it is text");
    assert_eq!(output.status.code(), Some(status), "{line}: {text}");
    text
}

#[test]
fn the_headline_of_a_seed_has_only_the_settings_of_the_user() {
    for verb in ["simulate", "replay"] {
        let headline = |options: &str| {
            let text = printed(&format!("{verb} abd/lossy --seed 7{options}"), 0);
            text.lines().next().expect("there is a line").to_owned()
        };
        assert!(!headline("").contains('('), "{verb}");
        assert!(headline(" --set calls=2").ends_with(" (calls=2)"), "{verb}");
        assert!(headline(" --verbose").contains(" (nodes=5 clients=4 "), "{verb}");
    }
}

#[test]
fn quiet_prints_one_line_for_each_scenario() {
    let checked = printed("check abd/hasty dsm/raw -q -j 1", 0);
    let is_verdict = |line: &str| line.contains(": violated, as expected");
    assert_eq!(Vec::from_iter(checked.lines().map(is_verdict)), [true; 2], "{checked}");
    let simulated = printed("simulate abd/hasty --seed 7 -q -j 1", 0);
    assert_eq!(simulated, "abd/hasty: 1 of 1 run failed, as expected\n");
}

#[test]
fn a_seed_has_the_reason_that_a_check_gives() {
    let compared = "two servers have applied their logs up to index";
    for line in ["check raft/ignores-log", "simulate raft/ignores-log --until-failure"] {
        let text = printed(line, 0);
        assert!(text.contains(compared), "{text}");
    }
}

#[test]
fn check_lists_steps_as_replay_does() {
    let folder = temporary();
    let steps = |args: &[&str]| {
        let output = command(args).current_dir(folder.path()).output().expect("seedbed runs");
        let text = String::from_utf8(output.stdout).expect("it is text");
        Vec::from_iter(text.lines().filter(|line| line.starts_with("   ")).map(str::to_owned))
    };
    let checked = steps(&["check", "lease-lock/believed-paused", "--save", "a.json"]);
    assert_eq!(checked, steps(&["replay", "a.json"]));
    assert!(checked.len() > 3 && !checked.concat().contains("tick"), "{checked:#?}");
}

#[test]
fn an_incomplete_check_names_flags_that_complete_it() {
    for flag in ["--max-transitions", "--max-states"] {
        let stopped = printed(&format!("check lease-lock/lossy {flag} 10000"), 3);
        assert!(stopped.contains("stopped at 10000 transitions"), "{stopped}");
        assert!(stopped.contains("`--set calls=1` checks a smaller"), "{stopped}");
        assert!(stopped.ends_with(" lease-lock/lossy --max-transitions 100000\n"), "{stopped}");
    }
    printed("check lease-lock/lossy --max-transitions 100000", 0);
    let after_dashes = printed("check --max-transitions 10 -- abd/lossy", 3);
    assert!(
        after_dashes.ends_with(" check --max-transitions 100 -- abd/lossy\n"),
        "{after_dashes}"
    );
}

#[test]
fn a_scenario_is_no_program_for_test() {
    assert!(printed("test abd/hasty", 2).contains("use `check abd/hasty` or `simulate abd/hasty`"));
    assert!(printed("test abd/none", 2).contains("there is no program abd/none"));
}

#[test]
fn a_missing_trace_is_not_called_one_of_another_kind() {
    assert!(printed("replay missing.json -- true", 2).starts_with("seedbed: missing.json: "));
}
