//! Reads the times of a cluster file, each of which is a number or a string with a unit.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use toml::Value;

use crate::harness::options::values;

fn parse<T, E: Error>(time: Value, parser: fn(&str) -> Result<T, String>) -> Result<T, E> {
    match time {
        Value::String(text) => parser(&text).map_err(E::custom),
        other => parser(&other.to_string()).map_err(E::custom),
    }
}

/// A time in seconds, which are the unit of a number alone.
pub fn seconds<'de, D: Deserializer<'de>>(source: D) -> Result<Option<f64>, D::Error> {
    parse(Value::deserialize(source)?, values::seconds).map(Some)
}

/// A list of times in milliseconds, which are the unit of a number alone.
pub fn milliseconds<'de, D: Deserializer<'de>>(source: D) -> Result<Vec<u16>, D::Error> {
    let times = Vec::<Value>::deserialize(source)?;
    times.into_iter().map(|time| parse(time, values::milliseconds)).collect()
}
