//! The options of `check`.

use std::path::PathBuf;

use crate::check::reduce::Reduce;
use crate::check::{Engine, Search};

use super::shared::{
    Assignments, Brevity, Focus, MemoryLimit, Output, Page, SearchLimit, Threads, TimeLimit, help,
};
use super::values::{bytes, node, threads};

const JOBS_HELP: &str = "\
    The number of threads; with several, stateright's counterexamples may not be the shortest \
    [default: one for each core; 1 for stateright, and for the breadth-first search with \
    `--for`, `--processes` or a memory limit]";

const TRANSITIONS_HELP: &str = "\
    Stops after this many transitions, including those to a known state; after the explicit \
    search, seeds and the search by novelty then get a last try";

const FOR_HELP: &str = "\
    Stops after this long, as in `60s`. After a fifth of that time, a search by novelty starts \
    on the idle cores. Several scenarios share the time";

const PROPERTY_HELP: &str = "\
    Checks only the property with this name, that calls return, and that steps are well-formed. \
    Without this option, a broken variant checks only the property that it is expected to \
    violate";

#[derive(Debug, clap::Args)]
#[command(mut_arg("jobs", help(JOBS_HELP)))]
#[command(mut_arg("max_states", help(TRANSITIONS_HELP)))]
#[command(mut_arg("budget", help(FOR_HELP)))]
#[command(mut_arg("property", help(PROPERTY_HELP)))]
pub struct Check {
    /// Each is `protocol/variant`, a protocol for all its variants, or a pattern such as `abd/*`
    #[arg(id = "scenario", value_name = "SCENARIO", required = true)]
    pub scenarios: Vec<String>,
    /// The search engine
    #[arg(long, value_enum, default_value_t)]
    pub engine: EngineArg,
    /// Searches only by novelty, for a minute by default, and without the scenario's guide. This
    /// finds deep bugs in state spaces that are too large to exhaust, and proves nothing
    #[arg(long)]
    #[arg(conflicts_with_all = ["engine", "max_depth", "fingerprints", "reduce", "ScaleArgs"])]
    pub novelty: bool,
    /// The seed of the search by novelty, except in the tries of a long check; to run a seed of the
    /// simulator, use `simulate` [default: 0]
    #[arg(long)]
    pub seed: Option<u64>,
    // Without this option, clap would suggest `--seed`, which is not a seed of the simulator.
    /// Not for `check`: `simulate` runs seeds
    #[arg(long, hide = true, num_args = 0..=1, default_missing_value = "0..100")]
    pub seeds: Option<String>,
    #[command(flatten)]
    pub threads: Threads,
    #[command(flatten)]
    pub limit: SearchLimit,
    /// Stops at this depth of the search
    #[arg(long)]
    pub max_depth: Option<usize>,
    #[command(flatten)]
    pub space: MemoryLimit,
    /// The former spelling of `--memory`, in which a number alone counts bytes
    #[arg(long, hide = true, value_parser = bytes, conflicts_with = "memory")]
    max_bytes: Option<u64>,
    #[command(flatten)]
    pub time: TimeLimit,
    /// Stores a 64-bit fingerprint of each state (hash compaction; compact engine only). The report
    /// gives the probability that a state was missed, and the verdict is never `holds`
    #[arg(long)]
    pub fingerprints: bool,
    /// The state-space reduction; it does not change the verdict. Only the compact engine has all
    /// [default: dead, or none for a scenario that reproduces a published count]
    #[arg(long, value_enum)]
    pub reduce: Option<Reduce>,
    /// Starts the search at the last state of this trace, with the settings of the trace. The trace
    /// may be of another variant of the same protocol
    #[arg(long, value_name = "TRACE")]
    pub from: Option<PathBuf>,
    /// Saves the counterexample as a trace file
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    #[command(flatten)]
    pub page: Page,
    #[command(flatten)]
    pub focus: Focus,
    #[command(flatten)]
    pub assignments: Assignments,
    #[command(flatten)]
    pub brevity: Brevity,
    #[command(flatten)]
    pub output: Output,
    #[command(flatten)]
    pub scale: ScaleArgs,
}

impl Check {
    /// The memory limit in bytes, if the user has set one.
    pub fn bytes_max(&self) -> Option<u64> {
        self.space.memory.or(self.max_bytes)
    }
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Large state spaces")]
pub struct ScaleArgs {
    /// Partitions the states among N processes; without `--hosts`, starts them on this machine.
    /// This divides the memory, but saves little or no time
    #[arg(long, value_name = "N", default_value = "1", value_parser = threads)]
    pub processes: usize,
    /// The index of this process, counted from 0; process 0 prints the report
    #[arg(long, value_name = "I", requires = "hosts")]
    pub process: Option<usize>,
    /// A file with a line `HOST:PORT` for each process. The connections are neither authenticated
    /// nor encrypted, so use a network that you trust
    #[arg(long, value_name = "FILE", requires = "process")]
    pub hosts: Option<PathBuf>,
    /// Assigns each state to a process by the calls and these nodes only, as in n0,n1. This is
    /// faster, but balances the states less evenly
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = node)]
    pub place_by: Vec<usize>,
    /// Writes a checkpoint after each level of the search into this folder, which all processes
    /// must share
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    pub checkpoint: Option<PathBuf>,
    /// Resumes from the checkpoint in this folder, and keeps updating it. If the executable or the
    /// scenario has changed, the search starts again
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// Spills states to disk in this folder before memory runs out. This is slow for deep and
    /// narrow state spaces
    #[arg(long, value_name = "DIR")]
    pub spill: Option<PathBuf>,
    /// Compresses each state to as few bits as it needs, which saves memory and costs time
    #[arg(long, conflicts_with = "spill")]
    pub collapse: bool,
    /// Marks a process that process 0 has started; process 0 reports its errors
    #[arg(long, hide = true)]
    pub started: bool,
}

/// The values of `--engine`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum EngineArg {
    /// `compact` for small worlds, and for large ones whichever of `compact` and `symbolic` is
    /// faster
    #[default]
    Auto,
    /// seedbed's explicit search, breadth-first. Its counterexamples are shortest on any number of
    /// threads, unless a report says that a seed or the search by novelty has found one
    Compact,
    /// seedbed's search with a decision diagram, on one thread
    Symbolic,
    /// stateright's breadth-first search. Counterexamples are shortest on one thread
    StaterightBfs,
    /// stateright's depth-first search
    StaterightDfs,
}

impl EngineArg {
    pub fn search(self) -> Search {
        match self {
            EngineArg::Auto | EngineArg::Compact | EngineArg::Symbolic => Search::Compact,
            EngineArg::StaterightBfs => Search::StaterightBfs,
            EngineArg::StaterightDfs => Search::StaterightDfs,
        }
    }

    pub fn engine(self) -> Engine {
        match self {
            EngineArg::Auto => Engine::Automatic,
            EngineArg::Symbolic => Engine::Symbolic,
            _ => Engine::Explicit,
        }
    }
}
