//! Parses the values of options. An enum has the names that its stored form has.

use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use seedbed_support::parse::parse_time;
use seedbed_support::spelling::hint;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde::de::value::StrDeserializer;

use crate::harness::settings::{Concurrency, name_of};

/// One of the names of an enum's variants.
pub struct Choice {
    pub name: &'static str,
    /// Whether the variant has a better name, so that no help or hint has this one.
    pub is_alias: bool,
}

/// The error by which serde tells all names of an enum's variants.
#[derive(Debug)]
struct UnknownName(&'static [&'static str]);

impl Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the names are {}", self.0.join(", "))
    }
}

impl std::error::Error for UnknownName {}

impl serde::de::Error for UnknownName {
    fn custom<T: Display>(_: T) -> UnknownName {
        UnknownName(&[])
    }

    fn unknown_variant(_: &str, names: &'static [&'static str]) -> UnknownName {
        UnknownName(names)
    }
}

fn variant<T: DeserializeOwned>(name: &str) -> Result<T, UnknownName> {
    T::deserialize(StrDeserializer::new(name))
}

/// The names of the variants of `T`.
pub fn choices<T: Serialize + DeserializeOwned>() -> Vec<Choice> {
    let names = variant::<T>("").err().map_or(&[][..], |unknown| unknown.0);
    let is_alias = |name| variant::<T>(name).is_ok_and(|it| name_of(&it) != name);
    names.iter().map(|name| Choice { name, is_alias: is_alias(name) }).collect()
}

/// The variant of `T` with this `name`.
pub fn choice<T: Serialize + DeserializeOwned>(name: &str) -> Result<T, String> {
    variant(name).map_err(|_| {
        let known = choices::<T>().into_iter().filter(|it| !it.is_alias).map(|it| it.name);
        hint(name, "values", Vec::from_iter(known))
    })
}

/// The variants of `T` in a `list` with commas.
pub fn list<T: Serialize + DeserializeOwned>(list: &str) -> Result<Vec<T>, String> {
    list.split(',').map(choice).collect()
}

/// A number, or `true` or `false`.
pub fn plain<T: FromStr<Err: Display>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|error: T::Err| error.to_string())
}

/// A time in seconds, which is the unit of a number alone.
pub fn seconds(text: &str) -> Result<f64, String> {
    text.parse().or_else(|_| Ok(parse_time(text, Duration::from_secs(1))?.as_secs_f64()))
}

/// A time in whole milliseconds, which are the unit of a number alone.
pub fn milliseconds(text: &str) -> Result<u16, String> {
    let time = parse_time(text, Duration::from_millis(1))?;
    match u16::try_from(time.as_millis()) {
        Ok(whole) if time == Duration::from_millis(whole.into()) => Ok(whole),
        _ => Err(format!("write whole milliseconds, up to {}", u16::MAX)),
    }
}

pub fn concurrency(text: &str) -> Result<Concurrency, String> {
    let parsed = match text.strip_suffix('n') {
        Some(factor) => factor.parse().map(Concurrency::PerNode),
        None => text.parse().map(Concurrency::Total),
    };
    parsed.map_err(|_| "write a number of clients, such as 10, or 2n for two at each node".into())
}

pub fn availability(text: &str) -> Result<f64, String> {
    if text == "total" {
        return Ok(1.0);
    }
    text.parse().map_err(|_| "write a number, or `total`".to_owned())
}
