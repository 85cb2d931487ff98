//! The FIFO queue.
//!
//! The queue is the object of Herlihy and Wing's first examples (TOPLAS 1990). The order of its
//! values is fixed when they are enqueued, but becomes visible only when they are dequeued. That
//! makes queues hard to check by search.

use std::collections::VecDeque;

use super::pool::{Pool, RemovalOrder};
use super::{Kind, Value};

/// A FIFO queue that is initially empty.
pub type Queue<V> = Pool<FirstIn, V>;

/// The removal order of a queue: first in, first out.
#[doc(alias = "FIFO")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FirstIn;

impl<V: Value> RemovalOrder<V> for FirstIn {
    type Contents = VecDeque<V>;
    const KIND: Kind = Kind::Queue;

    fn put(contents: &mut Self::Contents, value: V) {
        contents.push_back(value);
    }

    fn take(contents: &mut Self::Contents) -> Option<V> {
        contents.pop_front()
    }
}
