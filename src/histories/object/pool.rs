//! The common form of stacks, queues and priority queues: collections whose values are inserted and
//! removed one at a time. They differ only in their [`RemovalOrder`].

use std::fmt::Debug;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::{AbstractOp, Kind, Object, Value};

/// A collection that is initially empty, and whose values are removed in the order `T`.
#[doc(alias = "collection")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pool<T, V>(PhantomData<(T, V)>);

/// The order in which a collection's values are removed.
pub trait RemovalOrder<V>: Clone + Debug + Send + Sync + 'static {
    /// The container of the values.
    type Contents: Value + Default;
    /// The kind of the collection.
    const KIND: Kind;

    /// Inserts a value.
    fn put(contents: &mut Self::Contents, value: V);

    /// Removes the next value; `None` if the collection is empty.
    fn take(contents: &mut Self::Contents) -> Option<V>;
}

/// An operation on a stack, queue or priority queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op<V> {
    /// Inserts a value: enqueue, push or insert.
    #[doc(alias("enqueue", "push"))]
    Put(V),
    /// Removes the next value: dequeue, pop or delete-min.
    #[doc(alias("dequeue", "pop"))]
    Take,
}

/// A response of a stack, queue or priority queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret<V> {
    /// The response to an insertion.
    Done,
    /// The removed value, or `None` if the collection was empty.
    Taken(Option<V>),
}

impl<T: RemovalOrder<V>, V: Value> Object for Pool<T, V> {
    type State = T::Contents;
    type Op = Op<V>;
    type Ret = Ret<V>;
    type Held = V;

    fn init(&self) -> T::Contents {
        T::Contents::default()
    }

    fn apply(&self, contents: &mut T::Contents, op: &Op<V>) -> Ret<V> {
        match op {
            Op::Put(value) => {
                T::put(contents, value.clone());
                Ret::Done
            }
            Op::Take => Ret::Taken(T::take(contents)),
        }
    }

    fn reads(&self, _op: &Op<V>) -> bool {
        false
    }

    fn silent(&self, op: &Op<V>, ret: &Ret<V>) -> bool {
        matches!((op, ret), (Op::Take, Ret::Taken(None)))
    }

    /// The value that is put in or taken out. Removing it does not change the order of the others.
    fn about(&self, op: &Op<V>, ret: Option<&Ret<V>>) -> Option<String> {
        match (op, ret) {
            (Op::Put(value), _) | (Op::Take, Some(Ret::Taken(Some(value)))) => {
                Some(format!("{value:?}"))
            }
            _ => None,
        }
    }

    fn depends_on_others(&self, op: &Op<V>, ret: Option<&Ret<V>>) -> bool {
        *op == Op::Take && ret.is_none()
    }

    fn kind(&self) -> Kind {
        T::KIND
    }

    fn abstract_op(&self, op: &Op<V>, ret: Option<&Ret<V>>) -> AbstractOp<V> {
        match (op, ret) {
            (Op::Put(value), None | Some(Ret::Done)) => AbstractOp::Put(value.clone()),
            (Op::Take, None) => AbstractOp::Take(None),
            (Op::Take, Some(Ret::Taken(value))) => AbstractOp::Take(Some(value.clone())),
            _ => AbstractOp::Other,
        }
    }
}
