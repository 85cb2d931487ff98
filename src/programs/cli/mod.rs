//! The command `test`, and what `replay`, `shrink` and `export` do with its traces.

mod campaign;
mod options;
mod output;
mod signals;
mod test;
mod traces;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use seedbed::cli::extension::Extension;

use options::{Permission, TestOptions};

/// The commands of this package, for `seedbed::cli::main_with_extension`.
pub fn extension() -> Extension {
    let mut extension = Extension::default();
    extension.augment = augment;
    extension.run = run;
    extension
}

fn augment(command: Command) -> Command {
    let test = TestOptions::augment_args(Command::new("test"))
        .about("Simulates a program in any language that speaks Maelstrom's protocol")
        .display_order(2);
    command.subcommand(test).mut_subcommands(|built_in| match built_in.get_name() {
        "replay" | "shrink" => Permission::augment_args(built_in),
        _ => built_in,
    })
}

fn run(matches: &ArgMatches) -> Option<Result<u8, String>> {
    match matches.subcommand()? {
        ("test", options) => {
            let has_node_count =
                options.value_source("node_count") == Some(ValueSource::CommandLine);
            let options = TestOptions::from_arg_matches(options).expect("they were parsed");
            Some(test::test(&options.with_nodes(has_node_count)))
        }
        (name, options) => traces::run(name, options),
    }
}
