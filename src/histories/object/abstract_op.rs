//! Abstract operations: the effect of a call on one value, in a vocabulary that all objects share.
//!
//! The algorithms that are faster than the general search rely on the semantics of one kind of
//! object, such as reads and writes, or push and pop. Abstract operations let such an algorithm
//! serve every object of that kind.

/// The effect of a call, with its response. Optional fields are `None` if the response is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AbstractOp<V> {
    /// Memory: reads the value.
    Read(Option<V>),
    /// Memory: writes the value.
    Write(V),
    /// Memory: compare-and-set.
    #[doc(alias("cas", "compare-and-set"))]
    Swap {
        /// The expected value.
        from: V,
        /// The new value.
        to: V,
        /// Whether the comparison succeeded.
        done: Option<bool>,
    },
    /// Set: adds a value. The response says whether it was new.
    Add(V, Option<bool>),
    /// Set: removes a value. The response says whether the value was present.
    Remove(V, Option<bool>),
    /// Set: tests whether a value is present.
    #[doc(alias = "contains")]
    Has(V, Option<bool>),
    /// Stack or queue of any kind: inserts a value.
    #[doc(alias("enqueue", "push"))]
    Put(V),
    /// Stack or queue of any kind: removes the next value. The response is `Some(None)` if the
    /// collection was empty.
    #[doc(alias("dequeue", "pop"))]
    Take(Option<Option<V>>),
    /// Any other operation.
    Other,
}

impl<V> AbstractOp<V> {
    /// Converts the operation by applying a function to each of its values.
    pub fn map<W>(self, mut name: impl FnMut(V) -> W) -> AbstractOp<W> {
        match self {
            AbstractOp::Read(value) => AbstractOp::Read(value.map(name)),
            AbstractOp::Write(value) => AbstractOp::Write(name(value)),
            AbstractOp::Swap { from, to, done } => {
                AbstractOp::Swap { from: name(from), to: name(to), done }
            }
            AbstractOp::Add(value, new) => AbstractOp::Add(name(value), new),
            AbstractOp::Remove(value, there) => AbstractOp::Remove(name(value), there),
            AbstractOp::Has(value, there) => AbstractOp::Has(name(value), there),
            AbstractOp::Put(value) => AbstractOp::Put(name(value)),
            AbstractOp::Take(value) => AbstractOp::Take(value.map(|value| value.map(name))),
            AbstractOp::Other => AbstractOp::Other,
        }
    }

    /// Converts the operation to one whose response is unknown.
    pub fn without_response(self) -> Self {
        match self {
            AbstractOp::Read(_) => AbstractOp::Read(None),
            AbstractOp::Swap { from, to, .. } => AbstractOp::Swap { from, to, done: None },
            AbstractOp::Add(value, _) => AbstractOp::Add(value, None),
            AbstractOp::Remove(value, _) => AbstractOp::Remove(value, None),
            AbstractOp::Has(value, _) => AbstractOp::Has(value, None),
            AbstractOp::Take(_) => AbstractOp::Take(None),
            other => other,
        }
    }
}

/// The kind of an object, which determines its abstract operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// A register with reads, writes and compare-and-set.
    Memory,
    /// A set.
    Set,
    /// A stack: last in, first out.
    Stack,
    /// A queue: first in, first out.
    Queue,
    /// A priority queue: the smallest value is removed first.
    PriorityQueue,
    /// Any other object.
    Other,
}
