//! The table `[options]` of a cluster file, which has defaults for the options of `test`.

use std::collections::BTreeMap;

use seedbed_support::spelling::hint;
use serde::Deserialize;
use serde_json::json;
use toml::Value;

use super::{file, overrides};
use crate::harness::options::table::{self, Row, Values};

/// The value of an option as a file has it; `None` if it is empty or false, and so is not stored.
fn value_of(row: &Row, Values { settings, limits }: &Values) -> Option<Value> {
    if row.name == table::CPU_LIMIT.name {
        return Some(format!("{}s", limits.cpu_max.as_secs_f64()).into());
    } else if row.name == table::MEMORY.name {
        return Some(format!("{}M", limits.memory_max as f64 / f64::from(1 << 20)).into());
    }
    Value::deserialize(&json!(settings)[row.stored_name().replace('-', "_")]).ok()
}

/// The table that stands for `values`, without the defaults of the command line.
pub fn table_of(values: &Values) -> BTreeMap<String, Value> {
    let mut changed = BTreeMap::new();
    for row in table::of_clusters() {
        if let Some(value) = value_of(row, values)
            && Some(&value) != value_of(row, &Values::default()).as_ref()
        {
            changed.insert(row.name.to_owned(), value);
        }
    }
    changed
}

/// The values of a file's `options`, and else the defaults of the command line. An option that
/// `is_overridden` is not read.
pub fn read(
    options: &BTreeMap<String, Value>,
    is_overridden: &dyn Fn(&Row) -> bool,
) -> Result<Values, String> {
    let mut values = Values::default();
    for (key, value) in options {
        let Some(row) = table::named(key).filter(|row| row.refusal.is_none()) else {
            let hint = hint(key, "keys", table::of_clusters().map(|row| row.name));
            let unknown = format!("`[options]` has no key `{key}`; {hint}");
            return Err(overrides::misplaced(key, "[options]").unwrap_or(unknown));
        };
        let name = row.name;
        if key != name && options.contains_key(name) {
            return Err(format!("`[options]` has both `{name}` and `{key}`: remove `{key}`"));
        }
        let text = file::plain(value);
        if !text.is_empty() && !is_overridden(row) {
            let invalid = |why| format!("`[options]`: invalid value '{text}' for `{key}`: {why}");
            row.set(&mut values, &text).map_err(invalid)?;
        }
    }
    Ok(values)
}
