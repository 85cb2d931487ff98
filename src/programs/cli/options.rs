//! The options of `test`, and those that it adds to `replay` and `shrink`.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ArgMatches;
use clap::parser::ValueSource;
use seedbed::cli::extension::{cores, page, seeds, shard, size, threads};
use seedbed::simulate::parse_duration;
use seedbed::trace::shrink::ShrinkOptions;

use crate::harness::limits::Limits;
use crate::harness::settings::{Names, Settings};

/// The seeds of a deterministic test without `--seeds`, `--test-count` and `--for`. The test ends
/// earlier if they take longer than `--duration`.
const DEFAULT_SEEDS: Range<u64> = 0..100;

/// The default of `--nodes`, which is Jepsen's. Maelstrom counts from 0 only with `--node-count`.
const DEFAULT_NODES: &str = "n1,n2,n3,n4,n5";

#[derive(clap::Args)]
pub struct TestOptions {
    /// A cluster file, such as cluster.toml. Or the program of a Maelstrom node, and its arguments:
    /// write `--` before the program if it has options
    #[arg(required_unless_present = "bin")]
    command: Vec<String>,
    /// The program of a node, as for Maelstrom. COMMAND then has only its arguments
    #[arg(long, value_name = "FILE")]
    bin: Option<String>,
    #[command(flatten)]
    pub settings: Settings,
    /// The names of the nodes, such as n1,n2,n3, or their number [default: n1 to n5]
    #[arg(long, value_name = "NAMES", conflicts_with = "node_count")]
    nodes: Option<String>,
    /// One seed, or a range such as 0..100, which excludes its end [default: 0..100, but for no
    /// longer than `--duration`]
    #[arg(long, alias = "seed", value_parser = seeds)]
    seeds: Option<Range<u64>>,
    /// Runs this many seeds, from 0 on
    #[arg(long, value_name = "N", conflicts_with = "seeds")]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    test_count: Option<u64>,
    /// Starts further seeds for this long, such as 60s or 8h
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    budget: Option<Duration>,
    /// Goes on after a failure, and reports one failure for each property and crash point
    #[arg(long, conflicts_with_all = ["shard", "real_time"])]
    pub keep_going: bool,
    /// Keeps a failure as a regression trace, which later tests replay before their seeds
    #[arg(long, conflicts_with = "real_time")]
    pub keep: bool,
    /// The folder of the regression traces. The test replays them, and exits with 1 if a bug is
    /// back [default: reports/regressions, beside the cluster file or else in the working
    /// directory]
    #[arg(long, value_name = "FOLDER", conflicts_with = "real_time")]
    pub regressions: Option<PathBuf>,
    /// Runs each seed this many times, and compares the runs [default: the first seed, every 20th,
    /// and one that fails run twice]
    #[arg(long, value_name = "N", conflicts_with = "real_time")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub repeat: Option<u32>,
    /// Runs the program without the supervisor. Seeds then don't reproduce their runs
    #[arg(long)]
    pub real_time: bool,
    /// The memory that one node may use
    ///
    /// It is sampled every few milliseconds, so a brief peak may go unseen.
    #[arg(long, value_name = "SIZE", default_value = "1G", value_parser = size)]
    memory: u64,
    /// The CPU time for which a node may compute without waiting. While it starts, it gets 12 times
    /// as much
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = cpu_limit)]
    cpu_limit: Duration,
    /// The maximum number of steps of all runs that shrinking tries
    #[arg(long, value_name = "N", default_value_t = ShrinkOptions::default().steps_max)]
    max_steps: u64,
    /// Reports a failure without shrinking it
    #[arg(long, conflicts_with = "max_steps")]
    no_shrink: bool,
    /// The file for the trace of the failure, or else of the first run whose check is skipped, or
    /// else of the last seed [default: a failure is saved in target/seedbed]
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    /// The file for the page of that trace [default: beside the trace]
    ///
    /// For a program's trace of more than 20,000 steps, only this option writes a page.
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
    /// Lists every step of that trace, with all messages and all of standard error
    #[arg(long, aliases = ["log-stderr", "log-net-send", "log-net-recv"], overrides_with = "full")]
    pub full: bool,
    /// For a cluster: changes a parameter of its file, a key of its `[faults]` as in
    /// spared_nodes=[n1], or a few other keys such as `recovery`. A program has only
    /// `spared-points`
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Runs only part I of N of the seeds, and writes a file for `merge`
    ///
    /// A shard exits with 0. `merge` gives the verdict of all parts, and runs nothing.
    #[arg(long, value_name = "I/N", value_parser = shard, conflicts_with = "budget")]
    pub shard: Option<(usize, usize)>,
    /// The folder for the file of a shard
    #[arg(long, value_name = "FOLDER", requires = "shard")]
    pub out: Option<PathBuf>,
    /// The number of runs at a time
    #[arg(long, short, value_name = "N", default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Prints one JSON object; docs/cli-test.md describes its fields
    #[arg(long)]
    pub json: bool,
}

pub fn cpu_limit(text: &str) -> Result<Duration, String> {
    let limit = parse_duration(text).map_err(|error| error.to_string())?;
    let least = Duration::from_millis(100);
    if limit < least { Err("the least limit is 0.1s".to_owned()) } else { Ok(limit) }
}

/// Whether the command line has the option with this id.
pub fn is_given(matches: &ArgMatches, id: &str) -> bool {
    matches.ids().any(|known| known == id)
        && matches.value_source(id) == Some(ValueSource::CommandLine)
}

impl TestOptions {
    /// The settings with the nodes of `--nodes`, whose default applies only without `--node-count`.
    pub fn settings_with_nodes(&self, has_node_count: bool) -> Settings {
        let (settings, nodes) =
            (self.settings.clone(), self.nodes.as_deref().unwrap_or(DEFAULT_NODES));
        match nodes.parse() {
            _ if has_node_count => settings,
            Ok(node_count) => Settings { node_count, ..settings },
            Err(_) => {
                let names = Vec::from_iter(nodes.split(',').map(|name| name.trim().to_owned()));
                Settings { node_count: names.len(), node_names: Names(names), ..settings }
            }
        }
    }

    /// The steps that all runs of shrinking may take together.
    pub fn shrinking_steps(&self) -> u64 {
        if self.no_shrink { 0 } else { self.max_steps }
    }

    pub fn limits(&self) -> Limits {
        Limits { memory_max: self.memory, cpu_max: self.cpu_limit }
    }

    /// Whether the command is a cluster file.
    pub fn names_cluster(&self) -> bool {
        let is_toml = |word: &String| {
            Path::new(word).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
        };
        self.command().first().is_some_and(is_toml)
    }

    /// The cluster file, or the program with its arguments.
    pub fn command(&self) -> Vec<String> {
        // For Maelstrom, a name without a folder is a file in the current one.
        let is_local = |bin: &str| !bin.contains('/') && Path::new(bin).is_file();
        let bin =
            self.bin.iter().map(|bin| if is_local(bin) { format!("./{bin}") } else { bin.clone() });
        bin.chain(self.command.iter().cloned()).collect()
    }

    fn given_seeds(&self) -> Option<Range<u64>> {
        self.seeds.clone().or(self.test_count.map(|count| 0..count))
    }

    /// The seeds of the whole test. A test in real time has only one by default.
    pub fn seeds(&self, is_deterministic: bool) -> Range<u64> {
        self.given_seeds().unwrap_or(match self.budget {
            Some(_) => 0..u64::MAX,
            None if is_deterministic => DEFAULT_SEEDS,
            None => 0..1,
        })
    }

    /// The time after which no further seed is started.
    pub fn budget(&self, settings: &Settings) -> Option<Duration> {
        let as_maelstrom = Duration::from_secs_f64(settings.time_limit);
        self.budget.or(self.given_seeds().is_none().then_some(as_maelstrom))
    }
}

// A file may come from anyone, so the command in it never runs without one of these options.
#[derive(clap::Args)]
pub struct Permission {
    /// For a trace of `test`: the program to run and its arguments, or the cluster file and its
    /// `--set` options
    #[arg(last = true)]
    pub command: Vec<String>,
    /// For a trace of `test`: runs the command that the file names
    #[arg(long, conflicts_with = "command")]
    pub confirm_command: bool,
}

impl Permission {
    /// Whether the command line allows anything to run.
    pub fn is_given(&self) -> bool {
        self.confirm_command || !self.command.is_empty()
    }
}

// The options that `replay` has for the trace of a cluster.
#[derive(clap::Args)]
pub struct Debugging {
    /// For the trace of a cluster: writes a core file of this node for `gdb`, at the end of the run
    /// or at this time
    #[arg(long, value_name = "NODE[@SECONDS]")]
    pub core: Option<String>,
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches, ValueEnum};
    use serde_json::json;

    use super::*;
    use crate::harness::settings::{Nemesis, Target, Workload, name_of};

    #[test]
    fn the_harness_has_the_defaults_and_names_of_the_command_line() {
        let matches = Settings::augment_args(Command::new("test")).get_matches_from(["test"]);
        let parsed = Settings::from_arg_matches(&matches).unwrap();
        assert_eq!(json!(parsed), json!(Settings::default()));
        let command = TestOptions::augment_args(Command::new("test"));
        let options = TestOptions::from_arg_matches(&command.get_matches_from(["test", "node"]));
        assert_eq!(options.unwrap().limits(), Limits::default());
        assert_eq!(Nemesis::ALL, Nemesis::value_variants());
        assert_eq!(Target::ALL, Target::value_variants());
        for workload in Workload::value_variants() {
            assert_eq!(name_of(workload), workload.to_possible_value().unwrap().get_name());
        }
    }
}
