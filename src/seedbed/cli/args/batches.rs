//! The options of the commands that report on many scenarios.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use crate::simulate::{parse_duration, parse_seeds};

use super::seeds::Shard;
use super::values::{cores, threads};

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
    /// The number of threads [default: one for each core]
    #[arg(long, short, visible_alias = "threads", value_name = "N", value_parser = threads)]
    pub jobs: Option<usize>,
}

impl Overview {
    /// The number of threads to use.
    pub fn threads(&self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }

    /// The flag of an `Overview` option that the user has given, if any. It is `--verbose` only if
    /// no other option is given.
    pub fn given_flag(&self) -> Option<&'static str> {
        if !self.only.is_empty() {
            Some("--only")
        } else if self.jobs.is_some() {
            Some("--jobs")
        } else {
            self.verbose.then_some("--verbose")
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
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Arguments of commands that report on many scenarios.
#[derive(Clone, Debug, clap::Args)]
pub struct BatchArgs {
    /// Protocols, scenarios, or patterns such as `abd/*`; all scenarios if none is given
    #[arg(value_name = "SCENARIO")]
    pub globs: Vec<String>,
    /// The folder for reports [default: `reports`, or no files if scenarios are named]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// The number of threads
    #[arg(long, short, visible_alias = "threads", value_name = "N")]
    #[arg(default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

impl BatchArgs {
    /// The folder for reports, if there is one.
    pub fn folder(&self) -> Option<PathBuf> {
        self.out.clone().or_else(|| self.globs.is_empty().then(|| PathBuf::from("reports")))
    }
}

#[derive(Clone, Debug, clap::Args)]
pub struct Run {
    #[command(flatten)]
    pub many: BatchArgs,
    /// One seed, or a range such as 0..100, which excludes its end
    #[arg(long, value_parser = parse_seeds, default_value = "0..1000")]
    pub seeds: Range<u64>,
    /// Also simulates the scenarios for this long in all, as in `10m`, under the scheduler `mix`
    /// and from the first of `--seeds` on. An unexpected failure is shrunk and saved, and fails the
    /// command
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    #[arg(conflicts_with = "shard")]
    pub budget: Option<Duration>,
    /// The maximum number of seeds for each cell of the fault matrix
    #[arg(long, default_value = "200")]
    pub cell_seeds: u64,
    /// Searches each cell of the fault matrix up to 20 million states, cross-checks the largest
    /// state spaces with stateright, and runs more seeds on madsim; takes much longer
    #[arg(long)]
    pub thorough: bool,
    /// Runs shard I of N, counted from 0: every N-th scenario. Writes a file for `merge`, and exits
    /// with 0 whatever it found. With N alone, I comes from `JOB_COMPLETION_INDEX` or
    /// `SLURM_ARRAY_TASK_ID`
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    pub shard: Option<Shard>,
}

impl Default for Run {
    fn default() -> Self {
        let many = BatchArgs { globs: Vec::new(), out: None, jobs: cores(), json: false };
        Run { many, seeds: 0..1000, budget: None, cell_seeds: 200, thorough: false, shard: None }
    }
}

#[derive(Debug, clap::Args)]
pub struct Bugs {
    #[command(flatten)]
    pub many: BatchArgs,
    /// One seed, or a range such as 0..100, which excludes its end
    #[arg(long, value_parser = parse_seeds, default_value = "0..1000")]
    pub seeds: Range<u64>,
}

#[derive(Debug, clap::Args)]
pub struct Cover {
    #[command(flatten)]
    pub many: BatchArgs,
    /// The number of seeds for each scenario
    #[arg(long, default_value = "1000")]
    pub seeds: u64,
}
