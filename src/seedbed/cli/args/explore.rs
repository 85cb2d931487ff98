//! The options of `explore`.

use std::net::SocketAddr;

use super::seeds::OneSeed;
use super::shared::{Assignments, SearchLimit, help};

/// The default of `--max-transitions`.
const TRANSITIONS_MAX: usize = 2_000_000;

const SEED_HELP: &str =
    "Simulates this seed of the large configuration, and opens its run, shrunk if it fails";

#[derive(Debug, clap::Args)]
#[command(mut_arg("seed", help(SEED_HELP)))]
#[command(mut_arg("max_states", |option| option.conflicts_with("seed")))]
#[command(mut_arg("max_states", help(format!(
    "Stops the search for a counterexample after this many transitions [default: {TRANSITIONS_MAX}]"
))))]
#[doc(hidden)]
#[non_exhaustive]
pub struct Explore {
    /// A trace file, or a scenario as `protocol/variant`
    #[arg(value_name = "TRACE|SCENARIO")]
    pub what: String,
    /// The address to serve on; with port 0, any free port
    #[arg(long, default_value = "127.0.0.1:3000")]
    pub address: SocketAddr,
    #[command(flatten)]
    pub run: OneSeed,
    /// Opens the seed's whole run, as `replay --seed` lists it
    #[arg(long, requires = "seed")]
    pub no_shrink: bool,
    #[command(flatten)]
    pub limit: SearchLimit,
    #[command(flatten)]
    pub assignments: Assignments,
}

impl Explore {
    pub(crate) fn transitions_max(&self) -> usize {
        self.limit.max_states.unwrap_or(TRANSITIONS_MAX)
    }
}
