//! The options of the tests of unchanged code. Each is defined once, for all commands that have it.
//!
//! | module | contents |
//! |---|---|
//! | `values` | the parsers of values |
//! | `table` | the options that decide what a seed does, and the limits of a process |
//! | `validation` | the values and combinations that a test refuses |
//! | `arguments` | the rows of the table on a command line |
//! | `driving` | the options that choose seeds, and say what becomes of a failure |

#[cfg(feature = "options")]
pub mod arguments;
mod driving;
pub mod table;
pub mod validation;
pub mod values;

pub use driving::{DEFAULT_SEEDS, Jobs, Options};
