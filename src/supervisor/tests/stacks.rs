//! The stacks of waiting and of preempted threads, in a program that each test compiles.

use std::process::Command;

use seedbed_supervisor::local::{LineCounts, waiting_threads, with_tracer};
use seedbed_supervisor::stack::{Awaited, Stack, WaitingThread};
use seedbed_supervisor::{Launch, Output, Preemption, Rules};
use tempfile::TempDir;

use crate::common::MS;

const SOURCE: &str = include_str!("stacks/program.rs");

fn compile(option: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join("program.rs"), SOURCE).unwrap();
    let arguments = ["--edition=2024", "-Copt-level=1", option, "program.rs"];
    assert!(Command::new("rustc").args(arguments).current_dir(&folder).status().unwrap().success());
    folder
}

struct Run {
    /// The threads after the program's start.
    threads: Vec<WaitingThread>,
    /// The output for a line of input, with a preemption before the second write.
    output: Output,
    preempted: Vec<Stack>,
}

fn run(folder: &TempDir, takes_stacks: bool) -> Run {
    let mut launch = Launch::new(folder.path().join("program"), "/");
    launch.rules = Rules::V5;
    let run = with_tracer(|tracer| {
        let (mut process, mut threads) = (tracer.spawn(&launch).unwrap(), Vec::new());
        let wake = process.step(0).wake.unwrap();
        if takes_stacks {
            tracer.record_stacks();
            threads.extend(waiting_threads(&[Some(&process)]).into_iter().map(|(_, it)| it));
        }
        process.preempt(Preemption::new(None, 1, 10));
        process.queue("");
        Run { threads, output: process.step(wake), preempted: tracer.take_stacks() }
    });
    run.unwrap()
}

/// The comments of the program's lines in `stack`.
fn comments(stack: &Stack) -> Vec<&'static str> {
    let comments = stack.frames.iter().filter_map(|frame| {
        frame.file.as_ref().filter(|file| file.ends_with("program.rs"))?;
        Some(SOURCE.lines().nth(frame.line? as usize - 1)?.split_once("// ")?.1)
    });
    comments.collect()
}

#[test]
fn with_rustc_stacks_have_lines_and_do_not_change_the_run() {
    let folder = compile("-Cdebuginfo=line-tables-only");
    let Run { threads, output, preempted } = run(&folder, true);
    let found = threads.iter().map(|it| (&*it.stack.name, it.awaited.clone(), comments(&it.stack)));
    let expected = [
        ("program", Awaited::Thread(1), vec!["main"]),
        ("reader", Awaited::Descriptors(vec![0]), vec![]),
        ("sleeper", Awaited::Time, vec!["sleeper"]),
        // This thread is in the vDSO.
        ("poller", Awaited::Processor, vec!["poller"]),
    ];
    assert_eq!(Vec::from_iter(found), expected);
    assert_eq!(threads[0].deadline, None);
    assert!(threads[2].deadline > Some(7_000 * MS));

    let [stack] = &preempted[..] else { panic!("{preempted:?}") };
    assert_eq!((stack.thread, comments(stack)), (1, vec!["inlined", "logs", "reader"]));
    assert!(stack.frames.iter().any(|it| it.function.as_deref() == Some("program::logs")));
    assert_eq!(output.lines_before_preemptions, [LineCounts { stdout: 0, stderr: 1 }]);

    let plain = run(&folder, false);
    assert_eq!((plain.output, plain.preempted), (output, Vec::new()));
}

#[test]
fn a_stack_leads_through_a_signal_handler() {
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join("handler.c"), include_str!("stacks/handler.c")).unwrap();
    let arguments = ["-g", "-o", "program", "handler.c"];
    assert!(Command::new("cc").args(arguments).current_dir(&folder).status().unwrap().success());
    let Run { threads, .. } = run(&folder, true);
    let own = threads[0].stack.frames.iter().filter(|it| it.object.as_deref() == Some("program"));
    let lines = own.filter_map(|frame| frame.function.as_deref().zip(frame.line));
    assert_eq!(Vec::from_iter(lines), [("handles", 5), ("main", 9)]);
}

#[test]
fn with_rustc_a_stripped_program_has_addresses() {
    let Run { preempted, .. } = run(&compile("-Cstrip=symbols"), true);
    let own = preempted[0].frames.iter().filter(|it| it.object.as_deref() == Some("program"));
    assert!(own.clone().all(|frame| frame.function.is_none() && frame.file.is_none()));
    assert!(own.count() >= 4, "{preempted:?}");
}
