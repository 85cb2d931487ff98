//! The options of the commands that report on many scenarios.

use std::ops::Range;
use std::path::PathBuf;

use crate::simulate::parse_seeds;

use super::seeds::Shard;
use super::values::{cores, threads};

/// Arguments of commands that report on many scenarios.
#[derive(Clone, Debug, clap::Args)]
pub struct BatchArgs {
    /// The scenarios, such as `abd/*`; all if none is given
    pub globs: Vec<String>,
    /// The folder for reports; by default `reports` for all scenarios, and none for a selection
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// The number of threads
    #[arg(long, default_value_t = cores(), value_parser = threads)]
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
    /// The seeds: one, or a range such as 0..100
    #[arg(long, value_parser = parse_seeds, default_value = "0..1000")]
    pub seeds: Range<u64>,
    /// The maximum number of seeds for each kind of fault alone
    #[arg(long, default_value = "200")]
    pub cell_seeds: u64,
    /// Searches worlds with one kind of fault up to 20 million states, has stateright search the
    /// largest worlds, too, and runs more seeds on madsim; this takes much longer
    #[arg(long)]
    pub thorough: bool,
    /// Does one of N parts of the work, counted from 0, and writes it for `merge`. With N alone,
    /// the part is `JOB_COMPLETION_INDEX` or `SLURM_ARRAY_TASK_ID`
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    pub shard: Option<Shard>,
}

impl Default for Run {
    fn default() -> Self {
        let many = BatchArgs { globs: Vec::new(), out: None, jobs: cores(), json: false };
        Run { many, seeds: 0..1000, cell_seeds: 200, thorough: false, shard: None }
    }
}

#[derive(Debug, clap::Args)]
pub struct Bugs {
    #[command(flatten)]
    pub many: BatchArgs,
    /// The seeds: one, or a range such as 0..100
    #[arg(long, value_parser = parse_seeds, default_value = "0..1000")]
    pub seeds: Range<u64>,
}

#[derive(Debug, clap::Args)]
pub struct Cover {
    #[command(flatten)]
    pub many: BatchArgs,
    /// How many seeds
    #[arg(long, default_value = "1000")]
    pub seeds: u64,
}
