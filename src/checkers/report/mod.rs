//! Human-readable reports of a checked history: SVG drawings, HTML timelines and summaries.

pub(crate) mod cycle;
pub mod drawing;
pub mod outputs;
pub mod page;
pub mod profile;

#[doc(inline)]
pub use seedbed_support::markup;
