//! The priority queue, which removes the smallest value first.
//!
//! A value is its own priority, and may occur several times.

use std::collections::BTreeMap;

use super::pool::{Pool, RemovalOrder};
use super::{Kind, Value};

/// A priority queue that is initially empty.
pub type PriorityQueue<V> = Pool<Least, V>;

/// The removal order of a priority queue: the smallest value first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Least;

impl<V: Value> RemovalOrder<V> for Least {
    type Contents = BTreeMap<V, u32>;
    const KIND: Kind = Kind::PriorityQueue;

    fn put(contents: &mut Self::Contents, value: V) {
        *contents.entry(value).or_default() += 1;
    }

    fn take(contents: &mut Self::Contents) -> Option<V> {
        let mut least = contents.first_entry()?;
        *least.get_mut() -= 1;
        if *least.get() > 0 {
            return Some(least.key().clone());
        }
        Some(least.remove_entry().0)
    }
}
