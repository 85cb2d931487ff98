//! The counting semaphore.
//!
//! As with the [mutex](super::mutex), a blocking call is distinguished only by its response.

use serde::{Deserialize, Serialize};

use super::{Object, Visit};

/// A semaphore whose permits are all available initially.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Semaphore {
    /// The number of permits.
    pub permits: usize,
}

/// An operation on a semaphore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Takes a permit.
    Acquire,
    /// Returns a permit.
    Release,
}

/// A response of a semaphore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The call succeeded.
    Done,
    /// An acquire found no permit available, or a release found all permits already returned.
    Refused,
}

impl Object for Semaphore {
    /// The number of available permits.
    type State = usize;
    type Op = Op;
    type Ret = Ret;
    type Held = usize;

    fn init(&self) -> usize {
        self.permits
    }

    fn apply(&self, free: &mut usize, op: &Op) -> Ret {
        match op {
            Op::Acquire if *free > 0 => *free -= 1,
            Op::Release if *free < self.permits => *free += 1,
            Op::Acquire | Op::Release => return Ret::Refused,
        }
        Ret::Done
    }

    fn state_in_words(free: &usize) -> String {
        format!("{free} free")
    }

    fn reads(&self, _op: &Op) -> bool {
        false
    }

    fn silent(&self, _op: &Op, ret: &Ret) -> bool {
        *ret == Ret::Refused
    }

    fn visit(&self, op: &Op) -> Option<Visit> {
        Some(Visit { who: None, enters: *op == Op::Acquire })
    }

    fn depends_on_others(&self, op: &Op, ret: Option<&Ret>) -> bool {
        matches!((op, ret), (Op::Acquire, None | Some(Ret::Refused)))
    }
}
