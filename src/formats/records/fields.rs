//! The option `--fields`, and advice on how to extend it.

use std::str::FromStr;

use seedbed_support::spelling::hint;

use super::roles::{ROLES, Role};

/// A mapping from roles to the field names of per-call records, as given by `--fields`.
///
/// Its text form is `f=Input.Op:get/put/append,call=Start`. A dot selects a field of a nested
/// object. After a colon, `f` takes the names of the operation codes 0, 1 and 2; `call`,
/// `return` and `duration` take a unit; and `ok`, `unknown`, `missing` and `refused` take the
/// values with which the field has that role, as in `missing=status:404`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fields {
    pub(super) mappings: Vec<Mapping>,
}

/// One `ROLE=NAME`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mapping {
    pub role: Role,
    pub path: String,
    /// What follows the colon.
    pub details: Vec<String>,
}

impl Mapping {
    /// Whether only some values of the field have the role.
    pub fn lists_values(&self) -> bool {
        self.role.takes_values() && !self.details.is_empty()
    }
}

/// The nanoseconds of a unit of time.
pub(super) fn unit(name: &str) -> Option<i128> {
    match name {
        "ns" | "nsec" | "nano" | "nanos" | "nanoseconds" => Some(1),
        "us" | "µs" | "μs" | "usec" | "micro" | "micros" | "microseconds" => Some(1_000),
        "ms" | "msec" | "milli" | "millis" | "milliseconds" => Some(1_000_000),
        "s" | "sec" | "secs" | "seconds" => Some(1_000_000_000),
        _ => None,
    }
}

/// A name or a value as `--fields` and a shell accept it: with `_` for each special character.
pub(super) fn plain(text: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || ".-".contains(letter);
    text.chars().map(|letter| if is_plain(letter) { letter } else { '_' }).collect()
}

/// Whether two names or values are the same for `--fields`.
pub(super) fn is_same(one: &str, other: &str) -> bool {
    plain(one).to_lowercase() == plain(other).to_lowercase()
}

impl FromStr for Fields {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut mappings = Vec::<Mapping>::new();
        for part in text.split(',').map(str::trim) {
            let (name, path) = part.split_once('=').ok_or("a field must be given as ROLE=NAME")?;
            let Some(&(role, ..)) = ROLES.iter().find(|(_, known, _)| *known == name) else {
                let hint = hint(name, "roles", ROLES.map(|(_, known, _)| known));
                return Err(format!("no field has the role `{name}`; {hint}"));
            };
            let has_details = |(_, details): &(&str, &str)| match role {
                Role::Call | Role::Return => unit(details).is_some(),
                _ => role.takes_values() || matches!(role, Role::Function | Role::Duration),
            };
            let (path, details) = match path.split_once(':').filter(has_details) {
                Some((path, details)) => (path, details.split('/').map(String::from).collect()),
                None => (path, Vec::new()),
            };
            if matches!(role, Role::Missing | Role::Refused) && details.is_empty() {
                return Err(format!("`{name}` needs values, as in `{name}={path}:404/410`"));
            }
            if role == Role::Duration && details.iter().any(|name| unit(name).is_none()) {
                return Err("the unit of a duration must be ns, us, ms or s".to_owned());
            }
            let mapping = Mapping { role, path: path.to_owned(), details };
            mappings.retain(|old| old.role != role || old.lists_values() || mapping.lists_values());
            mappings.push(mapping);
        }
        Ok(Fields { mappings })
    }
}

impl Fields {
    /// The field that has a role with all its values, if the user has named one.
    pub(super) fn named(&self, role: Role) -> Option<&Mapping> {
        self.mappings.iter().find(|mapping| mapping.role == role && !mapping.lists_values())
    }

    /// The whole option, in backticks, with some more mappings after those that the user gave.
    pub(super) fn extended(&self, more: &str) -> String {
        let text = |Mapping { role, path, details }: &Mapping| {
            let colon = if details.is_empty() { "" } else { ":" };
            let details = Vec::from_iter(details.iter().map(|detail| plain(detail))).join("/");
            format!("{}={}{colon}{details},", role.name(), plain(path))
        };
        let is_replaced = |old: &Mapping| {
            !old.role.takes_values() && more.starts_with(&format!("{}=", old.role.name()))
        };
        let kept = self.mappings.iter().filter(|old| !is_replaced(old));
        format!("`--fields {}{more}`", String::from_iter(kept.map(text)))
    }
}
