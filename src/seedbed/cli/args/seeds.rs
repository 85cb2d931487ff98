//! The options of `simulate` and `merge`.

use std::ops::Range;
use std::path::{Path, PathBuf};

use clap::builder::ArgPredicate;
use clap::{Arg, ArgAction, ValueEnum};
use serde::{Deserialize, Serialize};

use crate::simulate::seeds::parse_open_seeds;
use crate::simulate::{Campaign, Scheduler, WorldSize};

use super::shared::{
    Assignments, Brevity, Focus, Host, Output, Page, Sharding, Threads, TimeLimit, help,
};

const FOR_HELP: &str = "\
    Runs seeds for this long, as in `60s` or `8h`, or until one fails; then shrinks that run, \
    and saves it in `target/seedbed/` or at `--save FILE`. Several scenarios share the time\n\n\
    The time for shrinking does not count. The report names the range of seeds that have run, \
    which has no gaps. `--seeds A..B --scheduler mix --size varied` repeats that range exactly.";

#[derive(Debug, clap::Args)]
#[command(mut_arg("budget", help(FOR_HELP)))]
#[command(mut_arg("shard", |option| {
    option.conflicts_with_all(["fail_fast", "keep", "save", "html", "property", "size"])
}))]
pub struct Simulate {
    #[command(flatten)]
    pub job: Seeds,
    #[command(flatten)]
    pub time: TimeLimit,
    /// With `--for`, goes on after a seed has failed, until 1,000 have failed or are undecided
    #[arg(long, requires = "budget", conflicts_with = "fail_fast")]
    pub keep_going: bool,
    #[command(flatten)]
    pub sampling: Sampling,
    #[command(flatten)]
    pub threads: Threads,
    /// Stops at the first seed that fails
    #[arg(long, alias = "until-failure")]
    pub fail_fast: bool,
    /// Shrinks the run of the first seed that fails, and keeps it as a regression trace
    ///
    /// The trace is written into `reports/regressions`.
    #[arg(long)]
    pub keep: bool,
    // Without a file, this is the former spelling of `--keep`.
    /// Saves the trace of the first seed that fails
    ///
    /// If no seed fails, `--save` and `--html` write the first run that is undecided or skips a
    /// property.
    #[arg(long, value_name = "FILE", num_args = 0..=1)]
    pub save: Option<Option<PathBuf>>,
    #[command(flatten)]
    pub page: Page,
    #[command(flatten)]
    pub focus: Focus,
    #[command(flatten)]
    pub sharding: Sharding,
    /// The folder for the shard's file; by default the current one
    #[arg(long, requires = "shard")]
    pub out: Option<PathBuf>,
    #[command(flatten)]
    pub verbosity: Verbosity,
    #[command(flatten)]
    pub output: Output,
}

impl Simulate {
    /// The file that `--save` names.
    pub fn trace_file(&self) -> Option<&Path> {
        self.save.as_ref()?.as_deref()
    }

    /// Whether the first failure becomes a regression trace.
    pub fn keeps_failure(&self) -> bool {
        self.keep || self.save == Some(None)
    }
}

// How much the report of some seeds says.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Verbosity {
    /// Omits the elapsed time, so that equal results give byte-identical output
    #[arg(long)]
    pub no_time: bool,
    #[command(flatten)]
    pub brevity: Brevity,
    /// Prints all settings, and not only those of `--set`, and where in the runs the faults were
    #[arg(long, short, conflicts_with = "quiet")]
    pub verbose: bool,
}

// The seed that `replay` or `explore` runs, and the arguments that apply only to a seed.
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(mut_group("Sampling", |group| group.requires("seed")))]
#[command(mut_arg("runner", |option| option.requires("seed")))]
pub struct OneSeed {
    /// Runs this seed of the scenario's large configuration
    #[arg(long, alias = "seeds")]
    pub seed: Option<u64>,
    #[command(flatten)]
    pub sampling: Sampling,
    #[command(flatten)]
    pub host: Host,
}

// The arguments that determine the run of a seed, besides the settings.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub struct Sampling {
    /// What orders the events of a run [default: latency; with `simulate --for`, mix]
    #[arg(long, value_enum)]
    pub scheduler: Option<Scheduler>,
    /// The configurations that the seeds run [default: large; with `simulate --for`, varied]
    ///
    /// With `varied`, three of seven seeds run the small configuration, two a medium one, and two
    /// the large one. The medium one has the nodes and clients of the large one. Its calls and
    /// fault budgets are near the geometric mean of those of the other two.
    ///
    /// `--set` changes all three configurations. If a smaller one does not accept a setting, or
    /// expects another result, the next larger one takes its seeds.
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

/// The former spelling of `--repeat 2`.
const TWICE: &str = "check-determinism";

/// Whether the value of `--repeat` asks for a second run.
fn is_twice(text: &str) -> Result<bool, String> {
    match text {
        "1" => Ok(false),
        "2" => Ok(true),
        _ => Err("a seed of a scenario runs 1 or 2 times".to_owned()),
    }
}

// The arguments of `simulate` on which its results depend.
#[derive(Clone, Debug, PartialEq, clap::Args, Serialize, Deserialize)]
#[command(arg = Arg::new(TWICE).long(TWICE).action(ArgAction::SetTrue).hide(true))]
pub struct Seeds {
    /// `protocol/variant`, a protocol for all its variants, or a pattern such as `abd/*`
    pub scenario: String,
    /// One seed, or a range such as 0..100, which excludes its end. With `--for`, the end may be
    /// missing, and the default is `0..`. `A..=B` includes `B`. A range has at most a billion seeds
    #[arg(long, visible_alias = "seed", value_parser = parse_open_seeds, default_value = "0..100")]
    #[arg(default_value_if("budget", ArgPredicate::IsPresent, "0.."))]
    pub seeds: Range<u64>,
    #[command(flatten)]
    #[serde(rename = "runner")]
    pub host: Host,
    /// Tests that every simulated run is also a path of the model checker (refinement)
    #[arg(long, alias = "lift")]
    pub refine: bool,
    /// Runs each seed this many times, 1 or 2, and reports the first event that differs. One seed
    /// in a hundred always runs twice
    #[arg(long = "repeat", value_name = "N", action = ArgAction::Set, value_parser = is_twice)]
    #[arg(default_value = "1", default_value_if(TWICE, "true", "2"), conflicts_with = TWICE)]
    pub check_determinism: bool,
    #[command(flatten)]
    #[serde(rename = "set")]
    pub assignments: Assignments,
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
    #[command(flatten)]
    pub threads: Threads,
    /// For shards of `simulate`, saves the shortest trace that violates the same property as the
    /// first failing seed
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    #[command(flatten)]
    pub verbosity: Verbosity,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}
