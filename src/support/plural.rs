//! Counts with their nouns, for messages.

use std::fmt::Display;

/// A count with a noun whose plural ends in `s`: "1 step", "2 steps".
pub fn counted(count: impl Display, singular: &str) -> String {
    counted_as(count, singular, &format!("{singular}s"))
}

/// A count with a noun or phrase in the right form: "1 history", "2 histories".
pub fn counted_as(count: impl Display, singular: &str, plural: &str) -> String {
    let count = count.to_string();
    let noun = if count == "1" { singular } else { plural };
    format!("{count} {noun}")
}
