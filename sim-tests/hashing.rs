//! Hash tables for the states of plain searches. Without optimisation, the standard hasher would
//! take most of their time.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasherDefault;

use seedbed::world::Digest;

pub type StateMap<K, V> = HashMap<K, V, BuildHasherDefault<Digest>>;
pub type StateSet<K> = HashSet<K, BuildHasherDefault<Digest>>;
