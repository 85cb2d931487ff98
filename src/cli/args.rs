//! The command-line arguments.

use std::net::SocketAddr;
use std::ops::Range;
use std::path::PathBuf;

use clap::{ColorChoice, Parser, Subcommand};
use serde::{Deserialize, Serialize};

use crate::check::Search;
use crate::check::reduce::Reduce;
use crate::judge;
use crate::judge::history::import::NilReads;
use crate::judge::staleness::MEASURES;
use crate::report::case::Runner;
use crate::simulate::parse_seeds;
use crate::trace::shrink::ShrinkOptions;
use crate::trace::svg::Scale;
use crate::world::settings;

/// A testbed for the primitives and consistency models of distributed systems.
#[derive(Debug, Parser)]
#[command(version, after_help = STATUSES)]
pub struct Args {
    /// When to use colours; by default on a terminal, unless `NO_COLOR` is set
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub color: ColorChoice,
    #[command(subcommand)]
    pub command: Option<Command>,
}

const STATUSES: &str = "\
Exit status:
  0  the results are as expected
  1  a verdict is another one
  2  bad input
  3  no verdict: a budget ran out, Ctrl-C came first, or a history lacks what a model needs";

/// The list of settings, below the help of the commands that take them.
fn settings() -> String {
    let text = settings::text(COLUMNS);
    format!("Settings, for `--set KEY=VALUE`. One that lacks what it needs is refused.\n{text}")
}

/// The width of a terminal.
const COLUMNS: usize = 80;

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Checks and simulates every scenario, also with each kind of fault alone, and writes reports.
    /// Without a command, seedbed only gives the verdicts
    Run(Run),
    /// Lists the known bugs of real systems, and how each is found
    Bugs(Bugs),
    /// Judges each memory by every consistency model, and counts what its calls cost
    Models(BatchArgs),
    /// Lists every scenario: what it shows, its parameters, and the expected result
    List {
        /// The scenarios, such as `abd/*`; all if none is given
        globs: Vec<String>,
        /// Prints one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Simulates one scenario's large world, seed by seed
    #[command(after_long_help = settings())]
    Simulate(Simulate),
    /// Checks every interleaving of one scenario's small world
    #[command(after_long_help = settings())]
    Check(Check),
    /// Reports on the shards of `simulate` or `run`, as if one command had done all the work
    Merge(Merge),
    /// Serves the web explorer
    Explore(Explore),
    /// Shows a run, step by step
    Replay(Replay),
    /// Shrinks a failing trace, or rebuilds the regression corpus from every broken variant
    Shrink(Shrink),
    /// Measures how much of each small world the seeds visit, and how many seeds each broken
    /// variant needs
    Cover(Cover),
    /// Measures what the checker's reductions save, and compares their results with a full search
    Reduce(BatchArgs),
    /// Draws a trace, or converts it for other tools
    Export(Export),
    /// Checks a recorded history of a real system
    Judge(Judge),
    /// Makes a crate for a protocol of your own, with a first one and its test
    New(New),
    /// Prints a script with which a shell completes commands, scenarios and settings
    Completions {
        /// The shell
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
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

#[derive(Debug, clap::Args)]
pub struct Simulate {
    #[command(flatten)]
    pub job: Seeds,
    /// The number of threads; it does not change the results
    #[arg(long, default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Stops at the first seed that fails
    #[arg(long)]
    pub until_failure: bool,
    /// Saves the trace of the first seed that fails; without a file name, shrinks it and adds it to
    /// the regression corpus
    #[arg(long, value_name = "FILE", num_args = 0..=1)]
    pub save: Option<Option<PathBuf>>,
    /// Does one of N parts of the work, counted from 0, and writes it for `merge`. With N alone,
    /// the part is `JOB_COMPLETION_INDEX` or `SLURM_ARRAY_TASK_ID`
    #[arg(long, value_name = "I/N", value_parser = Shard::parse)]
    #[arg(conflicts_with_all = ["until_failure", "save"])]
    pub shard: Option<Shard>,
    /// The folder for the shard's file; by default the current one
    #[arg(long, requires = "shard")]
    pub out: Option<PathBuf>,
    /// Leaves out the time of a simulation, so that equal results are equal bytes
    #[arg(long)]
    pub no_time: bool,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

// The arguments of `simulate` on which its results depend.
#[derive(Clone, Debug, PartialEq, clap::Args, Serialize, Deserialize)]
pub struct Seeds {
    /// `protocol/variant`, a protocol for all its variants, or a pattern such as `abd/*`
    pub scenario: String,
    /// The seeds: one, or a range such as 0..100
    #[arg(long, value_parser = parse_seeds, default_value = "0..100")]
    pub seeds: Range<u64>,
    /// What runs the seeds
    #[arg(long, value_enum, default_value_t)]
    pub runner: Runner,
    /// Tests that every log refines the checker's model
    #[arg(long, alias = "lift")]
    pub refine: bool,
    /// Runs every seed twice, and reports the first event that differs
    #[arg(long)]
    pub check_determinism: bool,
    /// Changes a setting, as in `--set crashes=2`; `--help` lists all
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub struct Merge {
    /// The files of all shards of one `simulate` or `run`
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// The folder for the reports of `run`
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// The number of threads
    #[arg(long, default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Saves the shortest trace of the seeds that fail like the first one
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    /// Leaves out the time of a simulation, so that equal results are equal bytes
    #[arg(long)]
    pub no_time: bool,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, clap::Args)]
pub struct Check {
    /// `protocol/variant`, a protocol for all its variants, or a pattern such as `abd/*`
    pub scenario: String,
    /// The search engine
    #[arg(long, value_enum, default_value_t)]
    pub engine: Search,
    /// The number of threads; with several, counterexamples of stateright may not be shortest
    #[arg(long, default_value = "1", value_parser = threads)]
    pub threads: usize,
    /// Stops after generating this many states
    #[arg(long)]
    pub max_states: Option<usize>,
    /// The maximum depth
    #[arg(long)]
    pub max_depth: Option<usize>,
    /// Stops when the process has used this many bytes of memory, or a size such as 250M
    #[arg(long, value_parser = bytes)]
    pub max_bytes: Option<u64>,
    /// Stores only 64 bits of each state. The report says how likely a lost state is, and the
    /// verdict is never that a property holds
    #[arg(long)]
    pub fingerprints: bool,
    /// Skips redundant states and transitions (compact engine only); the verdict stays the same
    #[arg(long, value_enum, default_value_t)]
    pub reduce: Reduce,
    /// Searches on from the last state of this trace, in the world of that trace
    #[arg(long, value_name = "TRACE")]
    pub from: Option<PathBuf>,
    /// Saves the trace of the violation
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    /// Changes a setting, as in `--set clients=3`; `--help` lists all
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub scale: ScaleArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Beyond the memory of one process")]
pub struct ScaleArgs {
    /// Divides the states among so many processes; without `--hosts`, starts them on this machine
    #[arg(long, value_name = "N", default_value = "1", value_parser = threads)]
    pub processes: usize,
    /// Which of them this one is, counted from 0; process 0 prints the report
    #[arg(long, value_name = "I", requires = "hosts")]
    pub process: Option<usize>,
    /// A file with a line `HOST:PORT` for each process. The links are not authenticated
    #[arg(long, value_name = "FILE", requires = "process")]
    pub hosts: Option<PathBuf>,
    /// Saves each level of the search in this folder, which all processes share
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    pub checkpoint: Option<PathBuf>,
    /// Goes on from the checkpoint in this folder, and adds to it
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// Moves the states to this folder before the memory runs out
    #[arg(long, value_name = "DIR")]
    pub spill: Option<PathBuf>,
    /// Keeps each state as three numbers: less than half the memory, and more time
    #[arg(long, conflicts_with = "spill")]
    pub collapse: bool,
    /// Process 0 has started this one, and speaks for it
    #[arg(long, hide = true)]
    pub started: bool,
}

#[derive(Debug, clap::Args)]
pub struct Explore {
    /// A trace file, which is opened at its last step, or `protocol/variant`
    pub what: String,
    /// The address to serve on
    #[arg(long, default_value = "127.0.0.1:3000")]
    pub address: SocketAddr,
    /// Opens the last step of this seed's run of the large world
    #[arg(long)]
    pub seed: Option<u64>,
    /// Changes a setting, as in `--set clients=3`
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}

#[derive(Clone, Debug, clap::Args)]
pub struct Replay {
    /// A trace file, or a scenario with `--seed`
    pub what: String,
    /// Runs this seed of the scenario's large world
    #[arg(long, conflicts_with = "against")]
    pub seed: Option<u64>,
    /// Replays the trace with another variant
    #[arg(long, value_name = "SCENARIO")]
    pub against: Option<String>,
    /// Looks for times at which the trace is possible within these bounds, such as `drift=1`
    #[arg(long, value_name = "KEY=VALUE", conflicts_with_all = ["seed", "against"])]
    pub within: Vec<String>,
    /// Lists every step, with everything that it changed
    #[arg(long)]
    pub full: bool,
    /// Lists the steps at this node, and those that send to it
    #[arg(long, value_name = "N", value_parser = node)]
    pub node: Option<usize>,
    /// Lists the steps on which the result of this call depends, such as p0#1
    #[arg(long)]
    pub call: Option<String>,
    /// Lists the steps from this one on
    #[arg(long, value_name = "STEP")]
    pub from: Option<usize>,
    /// Lists the steps up to this one
    #[arg(long, value_name = "STEP")]
    pub to: Option<usize>,
    /// Draws the trace as SVG into this file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Changes a setting; needs `--seed`
    #[arg(long, value_name = "KEY=VALUE", requires = "seed")]
    pub set: Vec<String>,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The formats for a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Form {
    /// A space-time diagram
    Svg,
    /// A space-time diagram for terminals
    Text,
    /// A log with vector clocks for ShiViz
    Shiviz,
    /// States in the Informal Trace Format of Apalache and Quint
    Itf,
}

#[derive(Debug, clap::Args)]
pub struct Export {
    /// A trace file
    pub file: PathBuf,
    /// The format
    #[arg(long, value_enum)]
    pub to: Form,
    /// The file to write; by default standard output
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// The vertical scale of an SVG
    #[arg(long, value_enum, default_value_t)]
    pub scale: Scale,
}

#[derive(Debug, clap::Args)]
pub struct Shrink {
    /// A trace file, or the broken variants, such as `abd/*`; all of them if none is given
    pub what: Vec<String>,
    /// The file for the shrunk trace (default: FILE.min.json, or FILE itself if it is in a folder
    /// `regressions`), or the folder for the corpus and its table (default: reports)
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// The maximum number of seeds to find a variant's failure
    #[arg(long, default_value = "20000")]
    pub seeds: u64,
    /// The maximum number of steps of all candidates together
    #[arg(long, default_value_t = ShrinkOptions::default().steps_max)]
    pub max_steps: u64,
    /// The maximum number of states that the checker generates to find a shortest run; 0 skips this
    #[arg(long, default_value_t = ShrinkOptions::default().states_max)]
    pub max_states: usize,
    /// The number of threads
    #[arg(long, default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, clap::Args)]
pub struct Cover {
    #[command(flatten)]
    pub many: BatchArgs,
    /// How many seeds
    #[arg(long, default_value = "1000")]
    pub seeds: u64,
}

#[derive(Debug, clap::Args)]
pub struct New {
    /// The folder to make; its name is that of the crate
    pub folder: PathBuf,
}

#[derive(Clone, Debug, clap::Args)]
#[command(after_long_help = meanings())]
pub struct Judge {
    /// The files with the recorded history, or folders of them; `-` for the standard input
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// The type of object: register, kv, queue, mutex, list-append, ...; `--help` lists all
    #[arg(long)]
    pub object: String,
    /// The consistency models, or `k-atomicity` and `delta-atomicity`; `all` for every one. By
    /// default `linearizable`, and for transactions `all`
    #[arg(long, value_delimiter = ',')]
    pub model: Vec<String>,
    /// The lock that guards a key, for the model `entry`
    #[arg(long, value_name = "KEY=LOCK", value_parser = guard)]
    pub guard: Vec<(String, String)>,
    /// Ignores the order of lines between calls of different sessions
    #[arg(long)]
    pub untimed: bool,
    /// The file's format; by default it is detected
    #[arg(long)]
    pub format: Option<String>,
    /// Where a record for each call has what, as in `call=Start,f=Input.Op:get/put/append`. The
    /// roles are process, call, return, f, key, value, from, to, result, ok, exists and unknown
    #[arg(long, value_name = "ROLE=NAME,..")]
    pub fields: Option<judge::history::records::Fields>,
    /// Whether each value is a pair of a key and the value, as jepsen.independent writes them; then
    /// each key is judged by itself. By default it is detected
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    pub keys: Option<bool>,
    /// The state before the first call. Of a register a value, or `unknown`; of a kv a map, or what
    /// stands for no value; of a queue, stack or set a list; of a counter a number; of a bank a
    /// map; of a lock its holder; of a semaphore the permits that are taken
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub initial: Option<String>,
    /// What a completed read of nil returned: the initial value, or an unknown one
    #[arg(long, value_name = "unknown|initial", value_parser = nil_reads)]
    pub nil_reads: Option<NilReads>,
    /// Draws the calls that contradict a model into this SVG file; of several models, the strongest
    #[arg(long)]
    pub svg: Option<PathBuf>,
    /// Writes the whole history as an HTML page into this file
    #[arg(long)]
    pub html: Option<PathBuf>,
    /// Writes the history in Jepsen's EDN, for other checkers, into this file
    #[arg(long)]
    pub edn: Option<PathBuf>,
    /// The maximum number of steps for each model; by default there is no limit
    #[arg(long)]
    pub budget: Option<u64>,
    /// Stops when the process uses so much memory, such as 500M or 4G; by default two thirds of
    /// what is free
    #[arg(long, value_name = "SIZE", value_parser = size)]
    pub memory: Option<u64>,
    /// Stops after so many seconds and prints what is known by then; 0 for no limit
    #[arg(long, value_name = "SECONDS", default_value = "10")]
    pub timeout: u32,
    /// Prints the result for every model, not only for the strongest that hold and the weakest that
    /// are violated
    #[arg(long)]
    pub full: bool,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn guard(text: &str) -> Result<(String, String), String> {
    let both = text.split_once('=').filter(|(key, lock)| !key.is_empty() && !lock.is_empty());
    let (key, lock) = both.ok_or("a guard is KEY=LOCK, as in x=l")?;
    Ok((key.to_owned(), lock.to_owned()))
}

/// Bytes. A number alone counts megabytes.
fn size(text: &str) -> Result<u64, String> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let power = match unit.to_uppercase().trim_end_matches('B').trim_end_matches('I') {
        "K" => Some(10),
        "" if unit.is_empty() => Some(20),
        "M" => Some(20),
        "G" => Some(30),
        _ => None,
    };
    let number = number.trim().parse::<f64>().ok().filter(|number| *number > 0.0);
    let bytes = number.zip(power).map(|(number, power)| (number * f64::from(1 << power)) as u64);
    bytes.ok_or_else(|| "a size is a number with K, M or G, such as 500M".to_owned())
}

fn yes_or_no(text: &str) -> Result<bool, String> {
    match text {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err("this is yes or no".to_owned()),
    }
}

fn nil_reads(text: &str) -> Result<NilReads, String> {
    match text {
        "unknown" => Ok(NilReads::Unknown),
        "initial" => Ok(NilReads::Value),
        _ => Err("a read of nil returned the `initial` value or an `unknown` one".to_owned()),
    }
}

/// A node: 1 or n1.
fn node(text: &str) -> Result<usize, String> {
    text.trim_start_matches('n').parse().map_err(|_| "a node is a number, as in n1".to_owned())
}

fn threads(text: &str) -> Result<usize, String> {
    match text.parse() {
        Ok(threads @ 1..=1024) => Ok(threads),
        _ => Err("the number must be from 1 to 1024".to_owned()),
    }
}

/// What each model and measure means, for the command's help.
fn meanings() -> String {
    let models = judge::models().iter().map(|model| (model.name, model.about));
    let all = models.chain(MEASURES.iter().map(|measure| (measure.name, measure.about)));
    let lines: String = all.map(|(name, about)| format!("  {name:20} {about}\n")).collect();
    let levels = judge::transactions::MODELS.map(|it| format!("  {:33} {}\n", it.name, it.about));
    let objects = Vec::from_iter(judge::recorded::object_names()).join(", ");
    format!(
        "Objects: {objects}\n\nModels, the strongest first:\n{lines}\nModels of transactions:\n{}",
        levels.concat()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_names_a_key_and_a_lock() {
        assert_eq!(guard("x=l"), Ok(("x".to_owned(), "l".to_owned())));
        for invalid in ["", "x", "=l", "x="] {
            assert!(guard(invalid).is_err(), "{invalid} was accepted");
        }
    }

    #[test]
    fn the_arguments_are_consistent() {
        <Args as clap::CommandFactory>::command().debug_assert();
    }
}

/// A number of bytes, or a size with its unit.
fn bytes(text: &str) -> Result<u64, String> {
    text.parse().or_else(|_| size(text))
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
        let number = |text: &str| text.trim().parse().map_err(|_| format!("`{text}` is no number"));
        let variable = |name: &str| std::env::var(name).ok().map(|it| number(&it)).transpose();
        let (index, of) = match text.split_once('/') {
            Some((index, of)) => (Some(number(index)?), number(of)?),
            None => {
                let first: usize = variable("SLURM_ARRAY_TASK_MIN")?.unwrap_or(0);
                let task =
                    variable("SLURM_ARRAY_TASK_ID")?.map(|it: usize| it.saturating_sub(first));
                (variable("JOB_COMPLETION_INDEX")?.or(task), number(text)?)
            }
        };
        match index {
            None => Err("say I/N, or set JOB_COMPLETION_INDEX or SLURM_ARRAY_TASK_ID".to_owned()),
            Some(_) if of > SHARDS_MAX => Err(format!("there are at most {SHARDS_MAX} shards")),
            Some(index) if index < of => Ok(Shard { index, of }),
            Some(index) => Err(format!("there is no shard {index}: {of} are numbered from 0")),
        }
    }

    /// Its part of some seeds.
    pub fn seeds(self, all: &Range<u64>) -> Range<u64> {
        let bound =
            |index: usize| all.start + (all.end - all.start) * index as u64 / self.of as u64;
        bound(self.index)..bound(self.index + 1)
    }
}
