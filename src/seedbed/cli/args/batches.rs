//! The options of the commands that report on many scenarios.

use std::path::PathBuf;

use super::shared::{Output, SeedRange, Sharding, Threads, TimeLimit, help};
use super::values::first_seeds;

// The options of plain `seedbed`. A doc comment would replace the program's description.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Options without a command")]
pub struct Overview {
    /// Prints a row for each scenario instead of a line for each protocol
    #[arg(long, short)]
    pub verbose: bool,
    /// Selects a problem, a protocol, or the scenarios that match a pattern; may be repeated
    #[arg(long, value_name = "NAME")]
    pub only: Vec<String>,
    #[command(flatten)]
    pub threads: Threads,
}

impl Overview {
    /// The flag of an `Overview` option that the user has given, if any. It is `--verbose` only if
    /// no other option is given.
    pub fn given_flag(&self) -> Option<&'static str> {
        if !self.only.is_empty() {
            Some("--only")
        } else if self.threads.jobs.is_some() {
            Some("--jobs")
        } else if self.verbose {
            Some("--verbose")
        } else {
            None
        }
    }
}

#[derive(Debug, clap::Args)]
pub struct List {
    /// Problems, protocols, or patterns such as `abd/*`; without any, prints an overview
    #[arg(value_name = "NAME")]
    pub globs: Vec<String>,
    /// Lists every scenario instead of the overview
    #[arg(long, short)]
    pub verbose: bool,
    #[command(flatten)]
    pub output: Output,
}

/// Arguments of commands that report on many scenarios.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct BatchArgs {
    /// Protocols, scenarios, or patterns such as `abd/*`; all scenarios if none is given
    #[arg(value_name = "SCENARIO")]
    pub globs: Vec<String>,
    /// The folder for reports [default: `reports`, or no files if scenarios are named]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub threads: Threads,
    #[command(flatten)]
    pub output: Output,
}

impl BatchArgs {
    /// The folder for reports, if there is one.
    pub fn folder(&self) -> Option<PathBuf> {
        self.out.clone().or_else(|| self.globs.is_empty().then(|| PathBuf::from("reports")))
    }
}

const FOR_HELP: &str = "\
    Also simulates the scenarios for this long in all, as in `10m`, under the scheduler `mix` \
    and from the first of `--seeds` on. An unexpected failure is shrunk and saved, and fails the \
    command";

#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("budget", help(FOR_HELP)))]
pub struct Run {
    #[command(flatten)]
    pub many: BatchArgs,
    #[command(flatten)]
    pub range: SeedRange,
    #[command(flatten)]
    pub time: TimeLimit,
    /// The maximum number of seeds for each cell of the fault matrix
    #[arg(long, default_value = "200")]
    pub cell_seeds: u64,
    /// Searches each cell of the fault matrix up to 20 million states, cross-checks the largest
    /// state spaces with stateright, and runs more seeds on madsim; takes much longer
    ///
    /// `run` compares seedbed's checker with stateright's wherever stateright generates at most a
    /// million states, or 20 million with this option.
    #[arg(long)]
    pub thorough: bool,
    #[command(flatten)]
    pub sharding: Sharding,
}

impl Default for Run {
    fn default() -> Self {
        Run {
            many: BatchArgs::default(),
            range: SeedRange { seeds: 0..1000 },
            time: TimeLimit::default(),
            cell_seeds: 200,
            thorough: false,
            sharding: Sharding::default(),
        }
    }
}

#[derive(Debug, clap::Args)]
pub struct Bugs {
    #[command(flatten)]
    pub many: BatchArgs,
    #[command(flatten)]
    pub range: SeedRange,
}

#[derive(Debug, clap::Args)]
pub struct Cover {
    #[command(flatten)]
    pub many: BatchArgs,
    /// The seeds of each scenario: a range that begins at 0
    #[arg(long, value_name = "0..N", value_parser = first_seeds, default_value = "0..1000")]
    pub seeds: u64,
}
