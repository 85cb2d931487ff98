//! Tables that the threads of a search fill together, and read without a lock.
//!
//! Each thread has a *handle* of a table, and a clone of a handle refers to the same table. Entries
//! are never removed. They are atomics or `OnceLock`s, and a thread that has learnt the number of
//! an entry also sees that entry.
//!
//! An `array` and an `arena` keep their entries in `chunks`. A `map` is an array with a hash
//! `index`. A `matrix` is a cache by two ids.

mod arena;
mod array;
mod chunks;
mod index;
mod map;
mod matrix;

pub use arena::{Arena, Extent};
pub use array::{SharedArray, SharedMemo};
pub use index::SharedIndex;
pub use map::SharedMap;
pub use matrix::SharedMatrix;

#[cfg(test)]
mod tests;
