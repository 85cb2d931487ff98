//! The README's commands print what it says, and it is short.

use crate::common::{command, read, temporary};

/// Runs every command of the blocks marked `console`, one after the other, in one folder. A line
/// `...` stands for others.
#[test]
fn its_commands_print_what_it_says() {
    let folder = temporary();
    let readme = read("README.md");
    let blocks = readme.split("```console\n").skip(1);
    let blocks = blocks.map(|rest| rest.split_once("```").expect("a block ends").0);
    let mut commands = 0;
    for session in blocks.flat_map(|block| block.split("$ seedbed ").skip(1)) {
        let (args, documented) = session.split_once('\n').expect("the output begins a new line");
        let output = command(&[])
            .args(args.split(' '))
            .current_dir(folder.path())
            .output()
            .expect("seedbed runs");
        let printed = String::from_utf8(output.stdout).expect("it prints text");
        for line in documented.lines().filter(|line| *line != "...") {
            assert!(printed.lines().any(|other| other == line), "{args}: no `{line}` in {printed}");
        }
        commands += 1;
    }
    assert!(commands > 0, "the README shows a command with its output");
}

#[test]
fn it_is_short() {
    assert!(read("README.md").lines().count() <= 150, "a stranger reads no more");
}
