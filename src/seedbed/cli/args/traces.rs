//! The options of the commands that take a trace.

use std::path::PathBuf;

use crate::trace::shrink::ShrinkOptions;
use crate::trace::svg::Scale;

use super::seeds::OneSeed;
use super::shared::{Assignments, Focus, SearchLimit, help};
use super::values::{cores, first_seeds, page, threads};

#[derive(Clone, Debug, clap::Args)]
#[command(mut_arg("set", |option| option.requires("seed")))]
#[doc(hidden)]
#[non_exhaustive]
pub struct Replay {
    /// A trace file, or a scenario with `--seed`
    #[arg(value_name = "TRACE|SCENARIO")]
    pub what: String,
    #[command(flatten)]
    pub run: OneSeed,
    /// Replays the trace against another variant of the protocol. A step that this variant can't
    /// take is replaced by the most similar one, or left out
    ///
    /// A trace of another protocol is refused, by the rules of `check --from`.
    #[arg(long, value_name = "SCENARIO", conflicts_with = "seed")]
    pub against: Option<String>,
    /// Tests whether the trace is feasible within these time bounds, such as `drift=1`. The bounds
    /// are `delay`, `drift`, `pause`, `patience`, `shortest_partition` and `bandwidth`
    ///
    /// It prints delays that produce the trace, or else the bounds that rule the trace out.
    #[arg(long, value_name = "KEY=VALUE", conflicts_with_all = ["seed", "against"])]
    pub within: Vec<String>,
    /// Exits with 1 if the run violates a property, with 0 if it does not, and with 3 if it has no
    /// verdict. Otherwise 1 means that the result differs from the one that the trace records
    ///
    /// There is no verdict if too little of the trace is left, if a livelock still seems to miss
    /// its goal for ever, or if the seed is undecided.
    #[arg(long)]
    pub fail_on_violation: bool,
    /// Lists every step, with all its state changes. Otherwise the listing of a long run leaves out
    /// the steps that the violation does not need
    ///
    /// If more than 100 steps remain, that listing is an excerpt. It then has every fault, the
    /// steps that produced what the property read, and their nearest causes.
    #[arg(long)]
    pub full: bool,
    /// Lists the steps of this node, and the steps that send messages to it; a node is a name or
    /// an identifier, as in `store` or `n1`
    #[arg(long, value_name = "NODE")]
    pub node: Option<String>,
    /// Lists the causal past of the result of this call, such as p0#1
    #[arg(long)]
    pub call: Option<String>,
    /// The first step to list
    #[arg(long, value_name = "STEP")]
    pub from: Option<usize>,
    /// The last step to list
    #[arg(long, value_name = "STEP")]
    pub to: Option<usize>,
    /// Writes a space-time diagram of the trace to this SVG file
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Writes the run to this file, as a page that steps through its diagram and states
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
    #[command(flatten)]
    pub focus: Focus,
    #[command(flatten)]
    pub assignments: Assignments,
    /// Prints all settings of a seed, and not only those of `--set`
    #[arg(long, short, requires = "seed")]
    pub verbose: bool,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The formats for a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Form {
    /// A self-contained page that steps through the diagram and the states
    Html,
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
#[doc(hidden)]
#[non_exhaustive]
pub struct Export {
    /// A trace file
    pub file: PathBuf,
    /// The output format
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
#[command(mut_arg("max_states", help(format!(
    "The maximum number of transitions that the model checker takes to find a shortest \
     counterexample; 0 skips that search [default: {}]\n\n\
     It also limits the handlers that this search executes: by default to 20,000, plus those \
     that `--max-steps` has left.",
    ShrinkOptions::default().states_max
))))]
#[doc(hidden)]
#[non_exhaustive]
pub struct Shrink {
    /// A trace file, or the broken variants, such as `abd/*`; all of them if none is given
    #[arg(value_name = "TRACE|SCENARIO")]
    pub what: Vec<String>,
    /// The file for the shrunk trace (default: FILE.min.json, or FILE itself for a scenario's trace
    /// in a folder `regressions`), or the folder for the corpus and its table (default: reports)
    #[arg(long)]
    pub out: Option<PathBuf>,
    /// Writes the shrunk trace to this file, as a page that steps through its diagram and states
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
    /// The seeds to try for each broken variant: a range that begins at 0
    #[arg(long, value_name = "0..N", value_parser = first_seeds, default_value = "0..20000")]
    pub seeds: u64,
    /// The maximum number of steps to replay, summed over all candidate traces
    ///
    /// It also limits the handlers that are executed: by default to 70,000, or to 35 for each step
    /// of a run with more than 2,000 steps. A larger value raises these numbers in proportion. No
    /// limit of the shrinker depends on time.
    #[arg(long, default_value_t = ShrinkOptions::default().steps_max)]
    pub max_steps: u64,
    #[command(flatten)]
    pub limit: SearchLimit,
    /// The number of threads
    #[arg(long, short, alias = "threads", value_name = "N")]
    #[arg(default_value_t = cores(), value_parser = threads)]
    pub jobs: usize,
    /// Prints one JSON object
    #[arg(long)]
    pub json: bool,
}
