//! The command line with the built-in models, and with the commands for programs.

use std::process::ExitCode;

/// The first line of the help.
const SUMMARY: &str = "Finds bugs that need a crash, a partition or a race, and repeats them";

/// The paragraphs of `--help` that follow the examples.
const DETAILS: &str = "\
    Run your code unchanged (Linux): a supervisor controls its time, network, disk and threads, \
    and injects faults. `test` does this for servers, `stress` for a flaky test, and `crash` for \
    a program that stores data. In Rust, the crate seedbed-cluster runs a service in a \
    `#[test]`, and `cargo seedbed test` runs the tests that you have.\n\n\
    Check a design: write a protocol as a state machine with the crate seedbed. A scenario is a \
    variant of a protocol, correct or deliberately broken, with its properties and two \
    configurations. `check` explores every interleaving of the small one, and `simulate` runs \
    seeds of the large one. Without a command, seedbed does both for every included scenario, \
    prints one line for each protocol, and writes no file.\n\n\
    Check a recorded history: `judge`, or the crate seedbed-judge, decides whether a consistency \
    model allows the calls that clients made on any system.";

fn main() -> ExitCode {
    if let Some(status) = cargo_seedbed::run_helper() {
        return status;
    }
    let mut extension = seedbed_programs::extension();
    extension.augment = |command| {
        let command = command.about(SUMMARY).long_about(format!("{SUMMARY}\n\n{DETAILS}"));
        (seedbed_programs::extension().augment)(command).subcommand(cargo_seedbed::stress_command())
    };
    extension.run = |matches| match matches.subcommand()? {
        ("stress", matches) => Some(cargo_seedbed::run_stress(matches)),
        _ => seedbed_programs::open_trace::<cargo_seedbed::Test>(matches)
            .or_else(|| (seedbed_programs::extension().run)(matches)),
    };
    extension.summary = models::overview::summary;
    extension.featured = models::overview::consistency_models;
    extension.featured_heading = "consistency models";
    seedbed::cli::main_with_extension(models::families(), &models::tested_bugs(), extension)
}
