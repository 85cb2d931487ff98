//! Components and worlds that several protocols share.

pub mod recovery;
pub mod reliable;
pub mod twin;
pub mod vector_clock;
pub(crate) mod words;
pub mod worlds;

/// Whether `some` nodes are a majority of `all` nodes. Any two majorities intersect.
pub fn is_majority(some: usize, all: usize) -> bool {
    some > all / 2
}
