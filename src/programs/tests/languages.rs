//! The examples in Go, Python and JavaScript. Each test needs its language, so it is ignored.

use libtest_mimic::Trial;

use crate::common::{Folder, SMALL, first_block, python};

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/programs");

pub fn all() -> Vec<Trial> {
    let trials = trials![
        the_example_in_go,
        the_example_in_python,
        the_example_in_javascript,
        the_commands_of_the_manual_print_what_it_shows
    ];
    trials.into_iter().map(|trial| trial.with_ignored_flag(true)).collect()
}

/// The correct version passes and repeats its bytes. The broken one fails, and its trace replays.
fn test_example(folder: &Folder, options: &str, command: &str, bug: &str) {
    let test = |more: &str| format!("test {options} {more} -- {command}");
    folder.expect(&test("--seeds 0 --repeat 20"), 0, "no violation");
    folder.expect(&test("--seeds 1..4 --repeat 1"), 0, "no violation");
    let broken = test("--seeds 0..4 --max-steps 2000 --save bug.json");
    folder.expect(&format!("{broken} {bug}"), 1, "shrunk from");
    let replay = folder.expect("replay bug.json --confirm-command", 0, "is violated");
    assert!(!replay.contains("difference"), "{replay}");
    folder.expect(&format!("replay bug.json -- {command}"), 1, "no longer occurs");
}

fn the_example_in_go() {
    let folder = Folder::new();
    folder.build_go(&format!("{EXAMPLES}/broadcast.go"), "broadcast");
    let options = format!("-w broadcast {SMALL} --nemesis partition");
    test_example(&folder, &options, "./broadcast", "-gives-up");
}

fn the_example_in_python() {
    let options = "-w g-counter --node-count 2 --time-limit 1 --rate 20 --latency 20";
    let command = format!("'{}' '{EXAMPLES}/counter.py'", python());
    test_example(&Folder::new(), options, &command, "--blind-write");
}

fn the_example_in_javascript() {
    let options = "-w unique-ids --node-count 2 --time-limit 1 --rate 20 --nemesis crash \
                   --nemesis-targets one --nemesis-interval 0.3";
    test_example(&Folder::new(), options, &format!("node '{EXAMPLES}/ids.mjs'"), "--forgetful");
}

fn the_commands_of_the_manual_print_what_it_shows() {
    let folder = Folder::new();
    let page = include_str!("../../../docs/unchanged-code/maelstrom.md");
    folder.write("ids.py", first_block(page, "python"));
    folder.expect_as_on_page(&page.replace("-- python3 ", &format!("-- '{}' ", python())));
}
