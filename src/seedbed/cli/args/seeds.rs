//! The options of `simulate` and `merge`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use clap::builder::ArgPredicate;
use serde::{Deserialize, Serialize};

use crate::run::Runner;
use crate::simulate::seeds::parse_open_seeds;
use crate::simulate::{Campaign, Scheduler, WorldSize, parse_duration};

use super::scheduler;
use super::values::{cores, page, threads};

#[derive(Debug, clap::Args)]
pub struct Simulate {
    #[command(flatten)]
    pub job: Seeds,
    /// Runs seeds for this long, as in `60s` or `8h`, or until one fails; then shrinks that run,
    /// and saves it in `target/seedbed/` or at `--save FILE`. Several scenarios share the time
    #[arg(id = "budget", long = "for", value_name = "DURATION", value_parser = parse_duration)]
    pub budget: Option<Duration>,
    /// With `--for`, goes on after a seed has failed, until 1,000 have failed or are undecided
    #[arg(long, requires = "budget", conflicts_with = "until_failure")]
    pub keep_going: bool,
    #[command(flatten)]
    pub sampling: Sampling,
    /// The number of threads; it does not change the results
    #[arg(long, short, visible_alias = "threads", value_name = "N")]
    #[arg(default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Stops at the first seed that fails
    #[arg(long)]
    pub until_failure: bool,
    /// Saves the trace of the first seed that fails; without a file name, shrinks it and adds it to
    /// the regression corpus
    #[arg(long, value_name = "FILE", num_args = 0..=1)]
    pub save: Option<Option<PathBuf>>,
    /// Writes the first failing run to this file, as a page that steps through it
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
    /// Checks only the property with this name, that calls return, and that steps are well-formed
    #[arg(long, value_name = "NAME")]
    pub property: Option<String>,
    /// Runs part I of N of the seeds, counted from 0, writes a file for `merge`, and exits with 0
    /// whatever it found. With N alone, I comes from `JOB_COMPLETION_INDEX` or
    /// `SLURM_ARRAY_TASK_ID`
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    #[arg(conflicts_with_all = ["until_failure", "save", "html", "property"])]
    #[arg(conflicts_with_all = ["budget", "size"])]
    pub shard: Option<Shard>,
    /// The folder for the shard's file; by default the current one
    #[arg(long, requires = "shard")]
    pub out: Option<PathBuf>,
    /// Omits the elapsed time, so that equal results give byte-identical output
    #[arg(long)]
    pub no_time: bool,
    #[command(flatten)]
    pub verbosity: Verbosity,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

// How much the report of some seeds says.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Verbosity {
    /// Prints only one line for each scenario, with its verdict
    #[arg(long, short, conflicts_with_all = ["json", "verbose"])]
    pub quiet: bool,
    /// Prints all settings, and not only those of `--set`, and where in the runs the faults were
    #[arg(long, short)]
    pub verbose: bool,
}

// The arguments that determine the run of a seed, besides the settings.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Sampling {
    /// What orders the events of a run [default: latency; with `simulate --for`, mix]
    #[arg(long, value_enum)]
    pub scheduler: Option<Scheduler>,
    /// The configurations that the seeds run [default: large; with `simulate --for`, varied]
    #[arg(long, value_enum)]
    pub size: Option<WorldSize>,
}

impl Sampling {
    /// A campaign with these arguments in place of its defaults.
    pub fn applied_to(self, campaign: Campaign) -> Campaign {
        let scheduler = self.scheduler.unwrap_or(campaign.scheduler);
        let size = self.size.unwrap_or(campaign.size);
        campaign.scheduler(scheduler).size(size)
    }

    /// The arguments, for a suggested command.
    pub fn repeated(self) -> String {
        let scheduler = self.scheduler.map(|scheduler| format!(" --scheduler {scheduler}"));
        let size = self.size.and_then(|size| size.to_possible_value());
        let size = size.map(|size| format!(" --size {}", size.get_name()));
        String::from_iter(scheduler.into_iter().chain(size))
    }
}

// The arguments of `simulate` on which its results depend.
#[derive(Clone, Debug, PartialEq, clap::Args, Serialize, Deserialize)]
pub struct Seeds {
    /// `protocol/variant`, a protocol for all its variants, or a pattern such as `abd/*`
    pub scenario: String,
    /// One seed, or a range such as 0..100, which excludes its end. With `--for`, the end may be
    /// missing, and the default is `0..`. `A..=B` includes `B`. A range has at most a billion seeds
    #[arg(long, visible_alias = "seed", value_parser = parse_open_seeds, default_value = "0..100")]
    #[arg(default_value_if("budget", ArgPredicate::IsPresent, "0.."))]
    pub seeds: Range<u64>,
    /// The engine that runs the seeds
    #[arg(long, value_enum, default_value_t)]
    pub runner: Runner,
    /// Tests that every simulated run is also a path of the model checker (refinement)
    #[arg(long, alias = "lift")]
    pub refine: bool,
    /// Runs every seed twice, and reports the first event that differs.
    ///
    /// By default, one seed in a hundred is run twice.
    #[arg(long)]
    pub check_determinism: bool,
    /// Changes a setting, as in `--set crashes=2`; `--help` lists all
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// In the file of a shard, the scheduler of its command, unless that is the default.
    #[arg(skip)]
    #[serde(default, rename = "scheduler", skip_serializing_if = "Option::is_none")]
    pub scheduler_of_shard: Option<Scheduler>,
}

#[derive(Debug, clap::Args)]
#[doc(hidden)]
#[non_exhaustive]
pub struct Merge {
    /// The files of all shards of one `simulate`, one `run`, or one `test`
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// The folder for the reports of `run`
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// The number of threads
    #[arg(long, short, visible_alias = "threads", value_name = "N")]
    #[arg(default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// For shards of `simulate`, saves the shortest trace that violates the same property as the
    /// first failing seed
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    /// Omits the elapsed time, so that equal results give byte-identical output
    #[arg(long)]
    pub no_time: bool,
    #[command(flatten)]
    pub verbosity: Verbosity,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

const SHARDS_MAX: usize = 1_000_000;

/// One of several shards, counted from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    pub index: usize,
    pub of: usize,
}

impl Shard {
    /// Reads `I/N`, or `N` alone where a scheduler has numbered this job.
    pub fn parse(text: &str) -> Result<Shard, String> {
        let number =
            |text: &str| text.trim().parse().map_err(|_| format!("`{text}` is not a number"));
        let (index, of) = match text.split_once('/') {
            Some((index, of)) => (number(index)?, number(of)?),
            None => (scheduler::shard_index(number(text)?)?, number(text)?),
        };
        if of > SHARDS_MAX {
            return Err(format!("there are at most {SHARDS_MAX} shards"));
        } else if index >= of {
            return Err(format!("there is no shard {index} of {of}: shards are numbered from 0"));
        }
        Ok(Shard { index, of })
    }

    /// This shard's part of a range of seeds.
    pub fn seeds(self, all: &Range<u64>) -> Range<u64> {
        seedbed_support::shards::seeds_of(self.index, self.of, all)
    }
}
