//! The options of `explore`.

use std::net::SocketAddr;

use crate::run::Runner;

use super::seeds::Sampling;

#[derive(Debug, clap::Args)]
#[command(mut_group("Sampling", |group| group.requires("seed")))]
#[doc(hidden)]
#[non_exhaustive]
pub struct Explore {
    /// A trace file, or a scenario as `protocol/variant`
    #[arg(value_name = "TRACE|SCENARIO")]
    pub what: String,
    /// The address to serve on; with port 0, any free port
    #[arg(long, default_value = "127.0.0.1:3000")]
    pub address: SocketAddr,
    /// Simulates this seed of the large configuration, and opens its run, shrunk if it fails
    #[arg(long)]
    pub seed: Option<u64>,
    /// Opens the seed's whole run, as `replay --seed` lists it
    #[arg(long, requires = "seed")]
    pub no_shrink: bool,
    /// Stops the search for a counterexample after this many transitions
    #[arg(long = "max-transitions", visible_alias = "max-states", value_name = "N")]
    #[arg(default_value_t = 2_000_000, conflicts_with = "seed")]
    pub max_states: usize,
    #[command(flatten)]
    pub sampling: Sampling,
    /// The engine that runs the seed
    #[arg(long, value_enum, default_value_t, requires = "seed")]
    pub runner: Runner,
    /// Changes a setting, as in `--set clients=3`
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}
