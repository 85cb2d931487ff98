//! The options that choose seeds, and say what becomes of a failure. The driver reads them, so each
//! serves all kinds of test.
//!
//! A command may word the help of an option in its own way. The groups have no doc comments, which
//! would replace a command's description.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use seedbed_support::parse;

/// The seeds of a test without `--seeds` and `--for`. Its front end gives them a time limit.
pub const DEFAULT_SEEDS: Range<u64> = 0..100;

#[derive(Clone, Default)]
#[cfg_attr(feature = "options", derive(clap::Args), group(id = "driving"))]
pub struct Options {
    /// One seed, or a range such as 0..100, which excludes its end [default: 0..100, but for no
    /// longer than `--duration`]
    #[cfg_attr(feature = "options", arg(long, alias = "seed", value_name = "A..B"))]
    #[cfg_attr(feature = "options", arg(value_parser = parse::parse_open_seeds))]
    pub seeds: Option<Range<u64>>,
    /// Starts further seeds for this long, such as 60s or 8h
    #[cfg_attr(feature = "options", arg(long = "for", value_name = "DURATION"))]
    #[cfg_attr(feature = "options", arg(value_parser = parse::parse_duration))]
    pub budget: Option<Duration>,
    /// Runs only part I of N of the seeds, and writes a file for `merge`, which gives the verdict.
    /// With N alone, I comes from `JOB_COMPLETION_INDEX` or `SLURM_ARRAY_TASK_ID`
    #[cfg_attr(feature = "options", arg(long, value_name = "I/N"))]
    #[cfg_attr(feature = "options", arg(value_parser = parse::parse_shard))]
    pub shard: Option<(usize, usize)>,
    /// Keeps a failure as a regression trace, which later tests replay before their seeds
    #[cfg_attr(feature = "options", arg(long))]
    pub keep: bool,
    /// The folder of the regression traces. The test replays them, and exits with 1 if a bug is
    /// back [default: reports/regressions, beside the cluster file or else in the working
    /// directory]
    #[cfg_attr(feature = "options", arg(long, value_name = "FOLDER"))]
    pub regressions: Option<PathBuf>,
    /// Reports a failure without shrinking it
    #[cfg_attr(feature = "options", arg(long, conflicts_with = "max_steps"))]
    pub no_shrink: bool,
    /// The maximum number of steps of all runs that shrinking tries
    #[cfg_attr(feature = "options", arg(long, value_name = "N"))]
    pub max_steps: Option<u64>,
    /// Prints one JSON object
    #[cfg_attr(feature = "options", arg(long))]
    pub json: bool,
    /// Writes the results as JUnit XML
    #[cfg_attr(feature = "options", arg(long, value_name = "FILE"))]
    pub junit: Option<PathBuf>,
    #[cfg_attr(feature = "options", command(flatten))]
    pub jobs: Jobs,
}

#[derive(Clone, Copy, Default)]
#[cfg_attr(feature = "options", derive(clap::Args))]
pub struct Jobs {
    /// The number of runs at a time [default: one for each core]
    #[cfg_attr(feature = "options", arg(long, short, aliases = ["test-threads", "threads"]))]
    #[cfg_attr(feature = "options", arg(value_name = "N", value_parser = parse::parse_threads))]
    pub jobs: Option<usize>,
}

impl Jobs {
    pub fn count(self) -> usize {
        self.jobs.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from))
    }
}

impl Options {
    /// The seeds of the whole test, with all its shards.
    pub fn all_seeds(&self) -> Range<u64> {
        match &self.seeds {
            Some(seeds) => seeds.clone(),
            None if self.budget.is_some() => 0..parse::ENDLESS,
            None => DEFAULT_SEEDS,
        }
    }

    /// The time after which no further seed is started. The default seeds get the time `default`.
    pub fn budget_or(&self, default: Duration) -> Option<Duration> {
        if self.seeds.is_some() { self.budget } else { self.budget.or(Some(default)) }
    }
}
