//! The options of `seedbed workload`.

use std::num::NonZeroU16;

use clap::builder::{PossibleValuesParser, TypedValueParser};

use crate::judge::workload::Kind;

use super::shared::{Output, help};

const JSON_HELP: &str = "Prints one JSON object with all operations, instead of one line for each";

#[derive(Debug, clap::Args)]
#[command(mut_arg("json", help(JSON_HELP)))]
pub struct Workload {
    /// The object to test, as in `judge --object`
    #[arg(value_name = "OBJECT", value_parser = kinds())]
    pub kind: Kind,
    /// The number of operations
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    pub count: u64,
    /// The seed of the random choices; the same seed gives the same operations on every machine
    #[arg(long, default_value_t = 0)]
    pub seed: u64,
    /// The number of keys that transactions use at a time, or of accounts; by default 8
    ///
    /// Fewer keys cause more conflicts.
    #[arg(long = "key-count", alias = "keys", value_name = "N")]
    pub keys: Option<NonZeroU16>,
    /// The number of writes after which a new key replaces a key of transactions; by default 32
    #[arg(long = "max-writes-per-key", alias = "writes-per-key", value_name = "N")]
    pub writes_per_key: Option<NonZeroU16>,
    /// The greatest number of reads and writes in a transaction; by default 4
    #[arg(long = "max-txn-length", alias = "max-steps", value_name = "N")]
    pub max_steps: Option<NonZeroU16>,
    #[command(flatten)]
    pub output: Output,
}

fn kinds() -> impl TypedValueParser<Value = Kind> {
    let names = Kind::ALL.iter().map(|kind| kind.name());
    PossibleValuesParser::new(names).try_map(|name| name.parse::<Kind>())
}
