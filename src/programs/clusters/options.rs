//! The table `[options]` of a cluster file, which has defaults for the options of `test`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::json;
use toml::Value;

use crate::harness::limits::Limits;
use crate::harness::settings::{Settings, current_name, stored_name};

/// The keys of the table that are fields of [`Settings`].
pub const OPTIONS: [&str; 13] = [
    "duration",
    "rate",
    "latency",
    "latency-dist",
    "faults",
    "fault-interval",
    "long-faults",
    "fault-targets",
    "partition-kinds",
    "availability",
    "key-count",
    "max-txn-length",
    "max-writes-per-key",
];

/// The keys of the table for the limits on CPU time and on memory.
pub const LIMITS: [&str; 2] = ["cpu-limit", "memory"];

/// The table that stands for `settings` and `limits`, without the defaults of the command line.
pub fn table(settings: &Settings, limits: Limits) -> BTreeMap<String, Value> {
    let values = |settings: &Settings, Limits { cpu_max, memory_max }| {
        let fields = json!(settings);
        let (seconds, megabytes) = (cpu_max.as_secs_f64(), memory_max as f64 / f64::from(1 << 20));
        let limits = [format!("{seconds}s").into(), format!("{megabytes}M").into()];
        OPTIONS
            .map(|key| fields[stored_name(key).replace('-', "_")].clone())
            .into_iter()
            .chain(limits)
    };
    let pairs = values(settings, limits).zip(values(&Settings::default(), Limits::default()));
    let keys = OPTIONS.into_iter().chain(LIMITS);
    let changed = keys.zip(pairs).filter(|(_, (own, default))| own != default);
    changed
        .filter_map(|(key, (own, _))| Some((key.into(), Value::deserialize(own).ok()?)))
        .collect()
}

/// A `table` with the current name of each key. Fails if it has both names of one.
pub fn with_current_names(
    table: &BTreeMap<String, Value>,
) -> Result<BTreeMap<String, Value>, String> {
    let mut renamed = BTreeMap::new();
    for (key, value) in table {
        let name = current_name(key);
        if renamed.insert(name.to_owned(), value.clone()).is_some() {
            let other = stored_name(name);
            return Err(format!("`[options]` has both `{name}` and `{other}`: remove `{other}`"));
        }
    }
    Ok(renamed)
}
