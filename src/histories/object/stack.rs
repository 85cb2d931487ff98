//! The LIFO stack.
//!
//! The classic lock-free implementation is Treiber's (IBM, 1986). In a legal order, pushes and pops
//! nest like brackets, and the checker looks for such a nesting.

use super::pool::{Pool, RemovalOrder};
use super::{Kind, Value};

/// A stack that is initially empty.
pub type Stack<V> = Pool<LastIn, V>;

/// The removal order of a stack: last in, first out.
#[doc(alias = "LIFO")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LastIn;

impl<V: Value> RemovalOrder<V> for LastIn {
    type Contents = Vec<V>;
    const KIND: Kind = Kind::Stack;

    fn put(contents: &mut Self::Contents, value: V) {
        contents.push(value);
    }

    fn take(contents: &mut Self::Contents) -> Option<V> {
        contents.pop()
    }
}
