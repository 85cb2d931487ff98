//! The text in which counterexamples show a protocol's values to people.

use std::fmt::{self, Debug, Display};

/// The text of a message, a timer, an operation or a state in a counterexample: a name, and
/// optionally named fields.
///
/// [`show!`](crate::show) creates one. Its `Debug` output is the text itself, so it can be a field
/// of another one, or an element of a list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shown {
    name: String,
    fields: Vec<String>,
}

impl Shown {
    /// Shows a value by its `Debug` output.
    pub fn debug(value: &dyn Debug) -> Shown {
        Shown::from(format!("{value:?}"))
    }

    /// Appends a field.
    #[must_use]
    pub fn field(mut self, name: &str, value: &dyn Debug) -> Shown {
        self.fields.push(format!("{name}: {value:?}"));
        self
    }

    /// Appends a field if the condition holds.
    #[must_use]
    pub fn field_if(self, condition: bool, name: &str, value: &dyn Debug) -> Shown {
        if condition { self.field(name, value) } else { self }
    }

    /// Appends a field if it has a value.
    #[must_use]
    pub fn optional(self, name: &str, value: Option<impl Debug>) -> Shown {
        match value {
            Some(value) => self.field(name, &value),
            None => self,
        }
    }
}

impl From<String> for Shown {
    fn from(name: String) -> Shown {
        Shown { name, fields: Vec::new() }
    }
}

impl From<&str> for Shown {
    fn from(name: &str) -> Shown {
        Shown::from(name.to_owned())
    }
}

impl Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        if self.fields.is_empty() { Ok(()) } else { write!(f, " {{ {} }}", self.fields.join(", ")) }
    }
}

impl Debug for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

/// Creates a [`Shown`](crate::protocol::Shown) from a name and fields, which are written as in a
/// struct expression. No type of that name has to exist. The name may also be a format string.
///
/// ```
/// use seedbed::show;
///
/// let (term, log) = (2, [(1, 'x')]);
/// let entries = Vec::from_iter(log.iter().map(|(term, command)| show!(Entry { term, command })));
/// assert_eq!(
///     show!(AppendEntries { term, entries, leader_commit: 0 }).to_string(),
///     "AppendEntries { term: 2, entries: [Entry { term: 1, command: 'x' }], leader_commit: 0 }",
/// );
/// assert_eq!(show!("election timeout").to_string(), "election timeout");
/// assert_eq!(show!("lease timer" { term }).to_string(), "lease timer { term: 2 }");
/// ```
#[macro_export]
macro_rules! show {
    (@value $field:ident) => { $field };
    (@value $field:ident $value:expr) => { $value };
    ($name:ident) => { $crate::protocol::Shown::from(::core::stringify!($name)) };
    ($name:tt { $($field:ident $(: $value:expr)?),* $(,)? }) => {
        $crate::show!($name)
            $(.field(::core::stringify!($field), &$crate::show!(@value $field $($value)?)))*
    };
    ($($format:tt)+) => { $crate::protocol::Shown::from(::std::format!($($format)+)) };
}
