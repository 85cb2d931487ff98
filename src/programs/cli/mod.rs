//! The commands `test` and `crash`, and what `new`, `replay`, `shrink`, `export` and `merge` do for
//! `test`.
//!
//! The commands are written once, for any kind of test. Only this module prints.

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

use crate::harness::junit;
use crate::harness::show::Show;
use crate::harness::text::excerpt;
use crate::{clusters, maelstrom};
use options::{Debugging, Permission, TestOptions};
use test::Sharding;

/// The commands of this package, for `seedbed::cli::main_with_extension`.
pub fn extension() -> Extension {
    let mut extension = Extension::default();
    extension.augment = augment;
    extension.run = run;
    extension
}

fn augment(command: Command) -> Command {
    let test = TestOptions::augment(Command::new("test"))
        .about("Runs real servers, or a program that speaks Maelstrom's protocol, under faults")
        .display_order(2);
    let crash = crash::augment(Command::new("crash"))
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
        ("crash", matches) => crash::run(matches),
        ("new", matches) => new::run(matches)?,
        ("merge", matches) => {
            merge::run::<clusters::Test>(&clusters::SHARD_FORMAT, &parsed(matches)).or_else(
                || merge::run::<maelstrom::Test>(&maelstrom::SHARD_FORMAT, &parsed(matches)),
            )?
        }
        _ => traces::run::<clusters::Test>(matches)
            .or_else(|| traces::run::<maelstrom::Test>(matches))
            .or_else(|| traces::refusal(matches).map(Err))?,
    };
    Some(result.map_err(harmless))
}

/// Runs `replay`, `shrink` or `export` for a trace of the kind `T`, which another package defines.
/// Returns `None` for any other command line.
#[doc(hidden)]
pub fn open_trace<T: Show>(matches: &ArgMatches) -> Option<Result<u8, String>> {
    Some(traces::run::<T>(matches)?.map_err(harmless))
}

/// An error may quote a file, which must not control the terminal.
fn harmless(error: String) -> String {
    Vec::from_iter(error.split('\n').map(|line| excerpt(line, usize::MAX))).join("\n")
}

fn run_test(matches: &ArgMatches) -> Result<u8, String> {
    let options: TestOptions = parsed(matches);
    options.shared.junit.as_deref().inspect(|path| junit::clear(path));
    if options.names_cluster() {
        let test = kinds::cluster_test(&options, matches)?;
        let sharding = Sharding { format: clusters::SHARD_FORMAT, definition: test.definition() };
        test::run(&test, &ownership::of_cluster(&test), sharding, &options)
    } else {
        let test = kinds::program_test(&options, matches)?;
        let sharding = Sharding { format: maelstrom::SHARD_FORMAT, definition: test.definition() };
        test::run(&test, &ownership::of_program(), sharding, &options)
    }
}
