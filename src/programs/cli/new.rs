//! `seedbed new --cluster`: a cluster file, a client, and a server that stands in for a real one.

use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches, Command};
use seedbed::cli::extension::New;

use super::{output, parsed};
use crate::harness::store::write;

/// The id and the name of the option `--cluster` of `seedbed new`.
const CLUSTER: &str = "cluster";

/// The name and the text of each file that `seedbed new --cluster` creates.
const FILES: [(&str, &str); 3] = [
    ("cluster.toml", include_str!("start/cluster.toml")),
    ("client.py", include_str!("start/client.py")),
    ("server.py", include_str!("start/server.py")),
];

/// Adds `--cluster` to the command `new`, and names that template in its summary.
pub fn augment(command: Command) -> Command {
    let help = "Creates a cluster file for real servers with a client, instead of a crate";
    let flag = Arg::new(CLUSTER).long(CLUSTER).action(ArgAction::SetTrue).help(help);
    let summary = "Creates an example with its test: a service, a cluster of real servers, a \
                   protocol or a sans-IO library";
    command.about(summary).arg(flag.conflicts_with_all(["library", "service"]))
}

/// Runs the command `new` if it has `--cluster`.
pub fn run(matches: &ArgMatches) -> Option<Result<u8, String>> {
    matches.get_flag(CLUSTER).then(|| create(&parsed::<New>(matches).folder))
}

fn create(folder: &Path) -> Result<u8, String> {
    if folder.exists() {
        return Err(format!("{} exists already", folder.display()));
    }
    for (name, text) in FILES {
        write(&folder.join(name), text)?;
    }
    let file = output::quoted_path(&folder.join(FILES[0].0));
    // Without `--seeds`, a slow machine would have time for too few of them.
    let test = format!("{} test {file} --seeds 0..10", output::own_name());
    output::print_lines(&[
        format!(
            "{} has a cluster file, a client, and a server to replace by yours.",
            folder.display()
        ),
        format!("  {test}                  # a power loss undoes a write"),
        format!("  {test} --set fsync=yes  # it no longer does"),
    ]);
    Ok(0)
}
