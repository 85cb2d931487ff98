//! The options of `explore`.

use std::net::SocketAddr;

use super::seeds::Sampling;

#[derive(Debug, clap::Args)]
#[command(mut_group("Sampling", |group| group.requires("seed")))]
pub struct Explore {
    /// A trace file, which is opened at its last step, or a scenario as `protocol/variant`
    #[arg(value_name = "TRACE|SCENARIO")]
    pub what: String,
    /// The address to serve on
    #[arg(long, default_value = "127.0.0.1:3000")]
    pub address: SocketAddr,
    /// Simulates this seed of the large configuration, and opens its last step
    #[arg(long)]
    pub seed: Option<u64>,
    #[command(flatten)]
    pub sampling: Sampling,
    /// Changes a setting, as in `--set clients=3`
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
}
