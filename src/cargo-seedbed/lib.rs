//! Runs existing tests under seeds, without an edit. This is `cargo seedbed test`, and
//! `seedbed stress` for any one command. `docs/unchanged-code/flaky-tests.md` is their guide.
//!
//! The library serves these two commands, and has no stable interface. Each module depends only on
//! those above it.
//!
//! | module | contents |
//! |---|---|
//! | `console` | standard output and standard error |
//! | `case`, `options` | the tests with the way to start each, and the command line |
//! | `host_files` | the lock between runs that read the user's files and those that write them |
//! | `native`, `simulation` | a test's runs, without and with the supervisor |
//! | `budget` | how many seeds each test gets |
//! | `cargo` | the tests of a workspace |
//! | `kind` | an existing test, as the driver of `seedbed-programs` knows it |
//! | `traces`, `difference` | the folders of traces, and why nearly all seeds fail |
//! | `together` | the tests of a binary in one process |
//! | `outcome`, `examination` | the verdict on a test, from the driver and from native runs |
//! | `report`, `runner`, `suite` | the reports, all tests on all cores, and their selection |
//! | `command` | the two commands |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

mod budget;
mod cargo;
mod case;
mod command;
mod console;
mod difference;
mod examination;
mod host_files;
mod kind;
mod native;
mod options;
mod outcome;
mod paths;
mod report;
mod runner;
mod simulation;
mod suite;
mod together;
mod traces;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{ArgMatches, Command};

#[doc(hidden)]
pub use kind::Test;
use options::{CommandLine, Options};

/// The exit status for bad usage or input.
const BAD_INPUT: u8 = 2;

/// The subcommand `stress`.
#[doc(hidden)]
pub fn stress_command() -> Command {
    command::augment_stress(Command::new("stress"))
        .about("Runs any one command under seeds, to find and repeat a flaky test")
        .display_order(2)
}

/// Does the work of a process that this package has started as its helper, if this is one. A
/// program with the subcommand `stress` must call this first.
#[doc(hidden)]
pub fn run_helper() -> Option<ExitCode> {
    if std::env::args_os().nth(1).is_some_and(|word| word == cargo::RUNNER) {
        return Some(exit_code(words().and_then(|words| cargo::print_invocation(&words[2..]))));
    }
    native::watchdog::main()
}

/// Runs the subcommand `stress`, and returns its exit status.
#[doc(hidden)]
pub fn run_stress(matches: &ArgMatches) -> Result<u8, String> {
    command::stress(matches, &words()?).and_then(console::unless_lost)
}

/// The words of the command line, as the user has typed them.
fn words() -> Result<Vec<String>, String> {
    let words: Result<Vec<_>, _> = std::env::args_os().map(OsString::into_string).collect();
    let mut words = words.map_err(|word| format!("the argument {word:?} is not UTF-8"))?;
    if let [program, subcommand, ..] = &mut words[..]
        && subcommand == "seedbed"
    {
        *program = "cargo".to_owned();
    }
    Ok(words)
}

/// The layout of a help in which these `examples` follow the summary, as in that of `seedbed`.
fn with_examples(examples: &[&str]) -> String {
    let examples = examples.join("\n  ");
    format!(
        "{{about}}\n\n\x1b[1m\x1b[4mExamples:\x1b[0m\n  {examples}\n\n\
         {{usage-heading}} {{usage}}\n\n{{all-args}}{{after-help}}"
    )
}

fn definition() -> Command {
    let test = Options::augment_for_cargo(Command::new("test"))
        .about("Builds your tests as `cargo test` does, and runs each under seeds")
        .override_usage("cargo seedbed test [OPTIONS] [FILTER] [-- LIBTEST'S OPTIONS]")
        .help_template(with_examples(&[
            "cargo seedbed test                       # all tests, within about a minute",
            "cargo seedbed test --lib pool --for 60s  # some tests, a minute each",
            "cargo seedbed test --keep                # keep failures as regression traces",
        ]))
        .after_help(
            "All other arguments are those of `cargo test`, such as `-p`, `--features`, `--lib` \
             and `--release`. To exclude tests, end with `-- --skip NAME`.\n\n\
             For a test in another language, use `cargo seedbed stress`. In seedbed's manual, see \
             docs/unchanged-code/flaky-tests.md.",
        );
    let stress = stress_command()
        .help_template(with_examples(&[
            "cargo seedbed stress -- ./pool.test                 # up to 100 seeds",
            "cargo seedbed stress --for 5m -- python3 -m pytest  # seeds for five minutes",
        ]))
        .after_help(
            "For the tests of a Rust workspace, use `cargo seedbed test`. In seedbed's manual, \
             see docs/unchanged-code/flaky-tests.md.",
        );
    Command::new("cargo seedbed")
        .bin_name("cargo seedbed")
        .about("Finds and repeats flaky tests by deterministic simulation")
        .help_template(with_examples(&[
            "cargo seedbed test                   # the tests of your crate",
            "cargo seedbed stress -- ./pool.test  # any one command",
        ]))
        .after_help(
            "Each test runs unchanged under a supervisor, on Linux. A seed decides the order of \
             its threads and its random bytes, so a failure repeats.\n\n\
             To inject crashes and partitions, use the crate seedbed-cluster or the command \
             `seedbed`, which also checks designs and recorded histories. In seedbed's manual, \
             see docs/unchanged-code/flaky-tests.md.",
        )
        .version(env!("CARGO_PKG_VERSION"))
        .no_binary_name(true)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands([test, stress])
}

fn run() -> Result<u8, String> {
    let words = words()?;
    let first = if words.get(1).is_some_and(|word| word == "seedbed") { 2 } else { 1 };
    match words.get(first).map(String::as_str) {
        Some("test") => {
            let line = CommandLine::split(&words, first + 1, Options::augment_for_cargo);
            let matches =
                definition().get_matches_from([&words[first..=first], &line.own].concat());
            command::test(Options::of(matches.subcommand().expect("it is required").1), &line)
        }
        _ => {
            let matches = definition().get_matches_from(&words[first..]);
            run_stress(matches.subcommand().expect("it is required").1)
        }
    }
}

/// Runs `cargo seedbed`.
#[doc(hidden)]
pub fn main() -> ExitCode {
    run_helper().unwrap_or_else(|| exit_code(run()))
}

fn exit_code(result: Result<u8, String>) -> ExitCode {
    ExitCode::from(result.and_then(console::unless_lost).unwrap_or_else(|error| {
        console::warn(&format!("error: {error}"));
        BAD_INPUT
    }))
}
