//! The reader-writer lock: held by many readers or by one writer. Only a holder may release it,
//! unless the calls name [`ANYONE`].
//!
//! As with the [mutex](super::mutex), a blocking call is distinguished only by its response. Writer
//! preference is a scheduling property, which the object does not define.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{ANYONE, Object, Visit};

/// A reader-writer lock that is initially free.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RwLock;

/// The holders of the lock.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Holders {
    /// The lock is held by these readers, or is free if the set is empty. Anonymous readers have
    /// the highest numbers.
    Readers(BTreeSet<u32>),
    /// The lock is held by this writer.
    Writer(u32),
}

/// An operation on a reader-writer lock, with the holder: the caller, or [`ANYONE`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Acquires the lock for reading.
    Read(u32),
    /// Acquires the lock for writing.
    Write(u32),
    /// Releases the lock.
    #[doc(alias("release", "unlock"))]
    Leave(u32),
}

/// A response of a reader-writer lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The call succeeded.
    Done,
    /// Others hold the lock, or the caller of a release does not hold it.
    Refused,
}

impl Object for RwLock {
    type State = Holders;
    type Op = Op;
    type Ret = Ret;
    type Held = u32;

    fn init(&self) -> Holders {
        Holders::Readers(BTreeSet::new())
    }

    fn apply(&self, holders: &mut Holders, op: &Op) -> Ret {
        let done = match (&mut *holders, *op) {
            (Holders::Readers(readers), Op::Read(ANYONE)) => {
                readers.insert(ANYONE - readers.len() as u32)
            }
            (Holders::Readers(readers), Op::Leave(ANYONE)) => readers.pop_first().is_some(),
            (Holders::Readers(readers), Op::Read(who)) => readers.insert(who),
            (Holders::Readers(readers), Op::Leave(who)) => readers.remove(&who),
            (Holders::Readers(readers), Op::Write(who)) if readers.is_empty() => {
                *holders = Holders::Writer(who);
                true
            }
            (Holders::Writer(writer), Op::Leave(who)) if *writer == who => {
                *holders = self.init();
                true
            }
            _ => false,
        };
        if done { Ret::Done } else { Ret::Refused }
    }

    fn state_in_words(holders: &Holders) -> String {
        match holders {
            Holders::Readers(readers) if readers.is_empty() => "free".to_owned(),
            Holders::Readers(readers) if readers.contains(&ANYONE) => match readers.len() {
                1 => "held by a reader".to_owned(),
                readers => format!("held by {readers} readers"),
            },
            Holders::Writer(ANYONE) => "held by a writer".to_owned(),
            Holders::Readers(readers) => format!("held by the readers {readers:?}"),
            Holders::Writer(who) => format!("held by the writer {who}"),
        }
    }

    fn reads(&self, _op: &Op) -> bool {
        false
    }

    fn silent(&self, _op: &Op, ret: &Ret) -> bool {
        *ret == Ret::Refused
    }

    fn visit(&self, op: &Op) -> Option<Visit> {
        let (Op::Read(who) | Op::Write(who) | Op::Leave(who)) = *op;
        Some(Visit {
            who: Some(who).filter(|who| *who != ANYONE),
            enters: !matches!(op, Op::Leave(_)),
        })
    }

    fn depends_on_others(&self, op: &Op, ret: Option<&Ret>) -> bool {
        matches!((op, ret), (Op::Read(_) | Op::Write(_), None | Some(Ret::Refused)))
    }
}
