//! States and steps as text.

mod debug;
mod node_names;
mod stored;
pub mod value;
mod wording;

pub use node_names::{NodeNames, identifiers};
pub use wording::Wording;
