//! The representation of states: values become ids, and a global state becomes a few bytes.
//!
//! The `interner` gives an id to each distinct value of a component and to each message in flight,
//! and `locals` to each local state (a node with its inbox). A global state is a `vector` of these
//! ids, which is packed for the store. Each kind of id has its type in `ids`.
//!
//! All threads use the data in `shared`. Through its `tables`, a thread reads what is `known` about
//! ids, in `concurrent` tables. For a single thread, `index` is a hash table of ids, `memo` caches
//! results by id, and `keys` by longer keys. `growth` reports what grows if a search does not end.
//! The interpreter runs on a `loaded` world.

pub(super) mod concurrent;
#[doc(hidden)]
pub mod growth;
pub(crate) mod ids;
pub(super) mod index;
#[doc(hidden)]
pub mod interner;
pub(super) mod keys;
pub(super) mod known;
pub(super) mod loaded;
pub(super) mod locals;
#[doc(hidden)]
pub mod memo;
pub(super) mod shared;
pub(super) mod tables;
#[doc(hidden)]
pub mod vector;
