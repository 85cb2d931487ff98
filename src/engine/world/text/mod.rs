//! States and steps as text.

mod debug;
mod file_operations;
mod node_names;
mod stored;
mod time_format;
pub mod value;
mod wording;

pub use file_operations::{FileRow, FileRowKind};
pub use node_names::{NodeNames, identifiers};
pub use time_format::TimeFormat;
pub use wording::Wording;
