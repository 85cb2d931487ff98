//! The options of the commands that take a trace.

use std::net::SocketAddr;
use std::path::PathBuf;

use crate::trace::shrink::ShrinkOptions;
use crate::trace::svg::Scale;

use super::values::{cores, node, threads};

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
