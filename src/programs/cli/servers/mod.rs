//! The commands for cluster files and their traces.

mod campaign;
mod files;
mod new;
mod settings;
mod shards;
mod test;
mod traces;

use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches, Command};

pub use settings::OF_CLUSTERS;
pub use test::test;

/// Whether the command of `test` is a cluster file.
pub fn is_cluster_file(word: &str) -> bool {
    Path::new(word).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
}

/// Adds `--cluster` to the command `new`.
pub fn augment_new(command: Command) -> Command {
    let help = "Creates a cluster file for real servers with a client, instead of a crate";
    let flag = Arg::new("cluster").long("cluster").action(ArgAction::SetTrue).help(help);
    command.arg(flag.conflicts_with("library"))
}

/// Runs a built-in command if it is about a cluster.
pub fn run(command: &str, options: &ArgMatches) -> Option<Result<u8, String>> {
    match command {
        "new" => options.get_flag("cluster").then(|| new::new(options)),
        "merge" => shards::merge(options),
        _ => traces::run(command, options),
    }
}
