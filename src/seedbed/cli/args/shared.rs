//! The options that several commands have, in groups that each of them includes.
//!
//! A command words the help of such an option in its own way with [`help`]. Former spellings are
//! hidden aliases. The groups have no doc comments, which would replace a command's description.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Arg;
use seedbed_support::parse::{parse_duration, parse_seeds, parse_shard};
use serde::{Deserialize, Serialize};

use crate::run::Runner;

use super::values::{cores, page, size, threads};

/// Replaces the help of an option, as an argument of clap's `mut_arg`. As with a doc comment, `-h`
/// shows only the first paragraph.
pub fn help(text: impl Into<String>) -> impl FnOnce(Arg) -> Arg {
    let text: String = text.into();
    move |option: Arg| match text.split_once("\n\n") {
        Some((summary, _)) => option.help(summary.to_owned()).long_help(text.clone()),
        None => option.help(text.clone()),
    }
}

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Threads {
    /// The number of threads [default: one for each core]
    #[arg(long, short, alias = "threads", value_name = "N", value_parser = threads)]
    pub jobs: Option<usize>,
}

impl Threads {
    pub fn exactly(count: usize) -> Threads {
        Threads { jobs: Some(count) }
    }

    pub fn count(self) -> usize {
        self.jobs.unwrap_or_else(cores)
    }
}

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Output {
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Brevity {
    /// Prints only one line for each scenario, with its verdict
    #[arg(long, short, conflicts_with = "json")]
    pub quiet: bool,
}

#[derive(Clone, Debug, Default, clap::Args)]
pub struct Page {
    /// Writes the failing run to this file, as a page that steps through its diagram and states
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
}

#[derive(Clone, Debug, Default, clap::Args)]
pub struct Focus {
    /// Checks only the property with this name, that calls return, and that steps are well-formed
    #[arg(long, value_name = "NAME")]
    pub property: Option<String>,
}

#[derive(Clone, Debug, PartialEq, clap::Args, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Assignments {
    /// Changes a setting, as in `--set clients=3`; `check --help` lists all
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, clap::Args, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Host {
    /// The engine that runs a seed
    #[arg(long, value_enum, default_value_t)]
    pub runner: Runner,
}

#[derive(Clone, Debug, clap::Args)]
pub struct SeedRange {
    /// One seed, or a range such as 0..100, which excludes its end
    #[arg(long, visible_alias = "seed", value_parser = parse_seeds, default_value = "0..1000")]
    pub seeds: Range<u64>,
}

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct TimeLimit {
    /// Stops after this long, as in `60s`
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    pub budget: Option<Duration>,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct MemoryLimit {
    /// The memory limit, such as 500M or 4G [default: two thirds of the memory that is free on the
    /// machine or in its container]
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub memory: Option<u64>,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct SearchLimit {
    /// Stops after this many transitions, including those to a known state
    #[arg(long = "max-transitions", alias = "max-states", value_name = "N")]
    pub max_states: Option<usize>,
}

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Sharding {
    /// Runs part I of N of the work, counted from 0, writes a file for `merge`, and exits with 0
    /// whatever it found. With N alone, I comes from `JOB_COMPLETION_INDEX` or
    /// `SLURM_ARRAY_TASK_ID`
    #[arg(long, value_name = "I/N", value_parser = Shard::parse, conflicts_with = "budget")]
    pub shard: Option<Shard>,
}

/// One of several shards, counted from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    pub index: usize,
    pub of: usize,
}

impl Shard {
    fn parse(text: &str) -> Result<Shard, String> {
        parse_shard(text).map(|(index, of)| Shard { index, of })
    }

    /// This shard's part of a range of seeds.
    pub fn seeds(self, all: &Range<u64>) -> Range<u64> {
        seedbed_support::shards::seeds_of(self.index, self.of, all)
    }
}
