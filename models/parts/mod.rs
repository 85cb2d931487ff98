//! Components and worlds that several protocols share.

// This package has no stable interface of its own: use it as `models::parts`.

#![allow(missing_docs, reason = "a protocol is read as a page, and comments only what needs it")]

pub mod recovery;
pub mod reliable;
#[doc(hidden)]
pub mod sessions;
mod switches;
pub mod twin;
pub mod vector_clock;
#[doc(hidden)]
pub mod words;
pub mod worlds;

/// Whether `some` nodes are a majority of `all` nodes. Any two majorities intersect.
pub fn is_majority(some: usize, all: usize) -> bool {
    some > all / 2
}
