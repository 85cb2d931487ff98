//! The commands `test` and `crash`, and what `new`, `replay`, `shrink`, `export` and `merge` do for
//! `test`.
//!
//! The commands are written once, for any `Kind` of test. Only this module prints.

mod cluster_settings;
mod crash;
mod keeping;
mod kinds;
mod merge;
mod new;
mod options;
mod output;
mod ownership;
mod regressions;
mod signals;
mod test;
mod traces;

use clap::{ArgMatches, Args, Command, FromArgMatches};
use seedbed::cli::extension::Extension;

use crate::harness::text::excerpt;
use crate::{clusters, maelstrom};
use options::{Debugging, Permission, TestOptions};

/// The commands of this package, for `seedbed::cli::main_with_extension`.
pub fn extension() -> Extension {
    let mut extension = Extension::default();
    extension.augment = augment;
    extension.run = run;
    extension
}

fn augment(command: Command) -> Command {
    let test = TestOptions::augment_args(Command::new("test"))
        .about("Runs real servers, or a program that speaks Maelstrom's protocol, under faults")
        .display_order(2);
    let crash = crash::CrashOptions::augment_args(Command::new("crash"))
        .about(
            "Crashes a command at each system call that changes or syncs a file, and checks what \
             it has stored",
        )
        .display_order(2);
    command.subcommands([test, crash]).mut_subcommands(|built_in| match built_in.get_name() {
        "replay" => Debugging::augment_args(Permission::augment_args(built_in)),
        "shrink" => Permission::augment_args(built_in),
        "new" => new::augment(built_in),
        _ => built_in,
    })
}

/// Extracts the options `O` from arguments that clap has accepted.
fn parsed<O: FromArgMatches>(matches: &ArgMatches) -> O {
    O::from_arg_matches(matches).expect("clap has checked the arguments")
}

/// Runs a command line, and returns its exit status. `None` leaves it to the built-in commands.
fn run(matches: &ArgMatches) -> Option<Result<u8, String>> {
    let result = match matches.subcommand()? {
        ("test", matches) => run_test(matches),
        ("crash", matches) => crash::run(&parsed(matches)),
        ("new", matches) => new::run(matches)?,
        ("merge", matches) => merge::run::<clusters::Test>(&parsed(matches))
            .or_else(|| merge::run::<maelstrom::Test>(&parsed(matches)))?,
        (name, matches) => traces::run(name, matches)?,
    };
    // An error may quote a file, which must not control the terminal.
    let harmless = |error: String| {
        Vec::from_iter(error.split('\n').map(|line| excerpt(line, usize::MAX))).join("\n")
    };
    Some(result.map_err(harmless))
}

fn run_test(matches: &ArgMatches) -> Result<u8, String> {
    let options: TestOptions = parsed(matches);
    match options.names_cluster() {
        true => test::run(&kinds::cluster_test(&options, matches)?, &options),
        false => test::run(&kinds::program_test(&options, matches)?, &options),
    }
}
