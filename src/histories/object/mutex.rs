//! The mutex, which is either free or held. Only its owner may release it, unless the calls name
//! [`ANYONE`].
//!
//! One operation serves as both `lock` and `try_lock`, which differ only in their responses.
//! Locking a held mutex returns [`Ret::Refused`]: a `try_lock` may return that response, and a
//! blocking `lock` never does.

use serde::{Deserialize, Serialize};

use super::{ANYONE, Object, Visit};

/// A mutex that is initially free.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Mutex;

/// An operation on a mutex, with the owner: the caller, or [`ANYONE`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Acquires the mutex.
    Lock(u32),
    /// Releases the mutex.
    Unlock(u32),
}

/// A response of a mutex.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The call succeeded.
    Done,
    /// The mutex is held, or the caller of an unlock does not hold it.
    Refused,
}

impl Object for Mutex {
    type State = Option<u32>;
    type Op = Op;
    type Ret = Ret;
    type Held = u32;

    fn init(&self) -> Option<u32> {
        None
    }

    fn apply(&self, holder: &mut Option<u32>, op: &Op) -> Ret {
        let (from, to) = match *op {
            Op::Lock(who) => (None, Some(who)),
            Op::Unlock(who) => (Some(who), None),
        };
        if *holder != from {
            return Ret::Refused;
        }
        *holder = to;
        Ret::Done
    }

    fn state_in_words(holder: &Option<u32>) -> String {
        match holder {
            None => "free".to_owned(),
            Some(ANYONE) => "held".to_owned(),
            Some(who) => format!("held by {who}"),
        }
    }

    fn reads(&self, _op: &Op) -> bool {
        false
    }

    fn silent(&self, _op: &Op, ret: &Ret) -> bool {
        *ret == Ret::Refused
    }

    fn visit(&self, op: &Op) -> Option<Visit> {
        let (Op::Lock(who) | Op::Unlock(who)) = *op;
        Some(Visit {
            who: Some(who).filter(|who| *who != ANYONE),
            enters: matches!(op, Op::Lock(_)),
        })
    }

    fn depends_on_others(&self, op: &Op, ret: Option<&Ret>) -> bool {
        matches!((op, ret), (Op::Lock(_), None | Some(Ret::Refused)))
    }
}
