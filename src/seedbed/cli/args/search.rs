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
    `--for`, `--processes` or a memory limit]\n\n\
    More threads need more memory.";

const TRANSITIONS_HELP: &str = "\
    Stops after this many transitions, including those to a known state; after the explicit \
    search, seeds and the search by novelty then get a last try\n\n\
    With `--engine symbolic`, it limits the work to what so many transitions would cost.";

const FOR_HELP: &str = "\
    Stops after this long, as in `60s`. After a fifth of that time, a search by novelty starts \
    on the idle cores. Several scenarios share the time\n\n\
    If no core is idle, the search by novelty gets one thread. The first verdict ends both \
    searches.\n\n\
    If the breadth-first search runs out of memory, the search by novelty gets the rest of the \
    time. Without `--for`, it gets as long as the first search took, and at least two seconds. \
    With `--max-depth` or a checkpoint, there is no search by novelty.";

const PROPERTY_HELP: &str = "\
    Checks only the property with this name, that calls return, and that steps are well-formed. \
    Without this option, a broken variant checks only the property that it is expected to \
    violate\n\n\
    You can select any property of the protocol, also for a broken variant. A trace that you \
    save with this option is replayed and shrunk with that property alone.";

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
    ///
    /// To repeat a find, pass `--novelty --seed S --max-transitions N`, with the seed and the
    /// transitions that the report names. The find repeats if memory suffices.
    ///
    /// Each thread searches with a seed of its own, so another number of threads may find another
    /// run. With `--novelty --max-transitions N`, the default is one thread. At three quarters of
    /// `--memory`, all threads start again with new seeds. If they run beside a breadth-first
    /// search, they end instead.
    ///
    /// The search compares values by their `Debug` text. A `Debug` that hides fields makes it less
    /// effective, but changes no verdict.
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
    ///
    /// A trace of another variant, or of an earlier version of the protocol, is adapted: the steps
    /// that the scenario can't take are replaced or left out. If fewer than a third of the trace's
    /// calls, deliveries and timers remain, a pass is vacuous.
    ///
    /// A trace of another protocol is refused. A trace with an unknown protocol name is accepted
    /// only if the scenario has the property that the trace violates, most of its operation names,
    /// and most of its message and timer names.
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
    ///
    /// `--jobs` and `--memory` apply to each process. The report shows the memory of process 0.
    ///
    /// Ctrl-C or a limit in one process ends all processes, and the verdict is `incomplete`. If a
    /// process is lost, the others end within 10 seconds, with exit status 3. They report the
    /// number of the lost process, and the last complete level.
    #[arg(long, value_name = "N", default_value = "1", value_parser = threads)]
    pub processes: usize,
    /// The index of this process, counted from 0; process 0 prints the report
    #[arg(long, value_name = "I", requires = "hosts")]
    pub process: Option<usize>,
    /// A file with a line `HOST:PORT` for each process. The connections are neither authenticated
    /// nor encrypted, so use a network that you trust
    ///
    /// Start the same program on each machine within a minute, each with its own `--process`.
    /// Processes with different scenarios, versions or settings refuse each other.
    #[arg(long, value_name = "FILE", requires = "process")]
    pub hosts: Option<PathBuf>,
    /// Assigns each state to a process by the calls and these nodes only, as in n0,n1. This is
    /// faster, but balances the states less evenly
    ///
    /// Far more successors then stay in the process of their state. Name nodes that have many local
    /// states. The results of the search are the same.
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = node)]
    pub place_by: Vec<usize>,
    /// Writes a checkpoint after each level of the search into this folder, which all processes
    /// must share
    ///
    /// No search changes the files of another one. So several searches may use one folder at the
    /// same time, and any of them may be killed.
    #[arg(long, value_name = "DIR", conflicts_with = "resume")]
    pub checkpoint: Option<PathBuf>,
    /// Resumes from the checkpoint in this folder, and keeps updating it. If the executable or the
    /// scenario has changed, the search starts again
    ///
    /// It continues the latest search that has finished a level, and may use other limits and
    /// another number of processes. To verify the checkpoint, it runs the handlers and properties
    /// again, so it saves little time if those dominate the search.
    ///
    /// A search that starts again uses the same folder, and its report says why. A checkpoint is
    /// refused, with exit status 2, if it is damaged, belongs to another scenario, or was made with
    /// other `--set`, `--from` or `--reduce` options.
    #[arg(long, value_name = "DIR")]
    pub resume: Option<PathBuf>,
    /// Spills states to disk in this folder before memory runs out. This is slow for deep and
    /// narrow state spaces
    ///
    /// The reason is that each level of the search reads 12 bytes for each earlier state. A 64th of
    /// one level must fit into memory. The files vanish with the process. A full disk ends the
    /// command with exit status 2.
    #[arg(long, value_name = "DIR")]
    pub spill: Option<PathBuf>,
    /// Compresses each state to as few bits as it needs, which saves memory and costs time
    ///
    /// Without this option, the search begins to compress its states when memory runs short, unless
    /// it spills states, keeps fingerprints, or uses sleep sets (`--reduce order`, `both` or
    /// `all`).
    ///
    /// The table of compressed states has one lock, so it gains less from many threads than the
    /// plain table. With up to three threads, the plain table holds at most 210 million states. For
    /// more states, use `--collapse` or `--jobs 4`.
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
