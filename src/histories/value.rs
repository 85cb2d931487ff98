//! The values of recorded histories, and their order.

use std::cmp::Ordering;
use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};

/// A value in a recorded history. Values are opaque: they are only compared.
#[derive(Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Value {
    /// No value.
    #[default]
    Nil,
    /// A number.
    Number(i64),
    /// A string.
    Text(String),
    /// Any other value, written as EDN.
    Other(String),
}

impl Value {
    /// The kinds of values in their order: nil, numbers of any size, texts, and all others.
    fn rank(&self) -> u8 {
        match self {
            Value::Nil => 0,
            Value::Number(_) => 1,
            Value::Other(text) if is_number(text) => 1,
            Value::Text(_) => 2,
            Value::Other(_) => 3,
        }
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        match (self, other) {
            (Value::Number(one), Value::Number(other)) => one.cmp(other),
            (Value::Text(one), Value::Text(other)) => one.cmp(other),
            _ if self.rank() != other.rank() => self.rank().cmp(&other.rank()),
            (Value::Other(one), Value::Other(other)) if self.rank() == 3 => one.cmp(other),
            _ => {
                let is_other = |value: &Value| matches!(value, Value::Other(_));
                compare(&format!("{self:?}"), &format!("{other:?}"))
                    .then_with(|| is_other(self).cmp(&is_other(other)))
            }
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => f.write_str("nil"),
            Value::Number(number) => write!(f, "{number}"),
            Value::Text(text) => write!(f, "{text:?}"),
            Value::Other(text) => f.write_str(text),
        }
    }
}

/// Compares two numbers of any size, as they are written in EDN. Of equal ones an integer is less.
fn compare(one: &str, other: &str) -> Ordering {
    let rounded = |number: &str| number.parse::<f64>().unwrap_or(f64::NAN);
    let by_digits = || {
        let whole_digits = |number: &str| number.find('.').unwrap_or(number.len());
        let ascending = (whole_digits(one), one).cmp(&(whole_digits(other), other));
        if one.starts_with('-') { ascending.reverse() } else { ascending }
    };
    let by_kind = || is_integer(other).cmp(&is_integer(one));
    rounded(one).total_cmp(&rounded(other)).then_with(by_kind).then_with(by_digits)
}

/// Whether a value that is written in EDN is a number.
fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.starts_with(|first: char| first.is_ascii_digit()) && text.parse::<f64>().is_ok()
}

/// Whether a text is an integer of any size, without a leading zero.
pub fn is_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.starts_with(|first| matches!(first, '1'..='9'))
        && digits.bytes().all(|digit| digit.is_ascii_digit())
}
