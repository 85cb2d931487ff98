//! Marks: named events that a protocol emits for monitors and as coverage points.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::{PoisonError, RwLock};

use super::{CallId, Mark, NodeId, ProcessId, notes};

/// A typed name for a mark. With a constant of this type, the compiler checks both the spelling of
/// the name and the type of the subject:
///
/// ```
/// use seedbed::protocol::{Marker, NodeId};
///
/// const LEADS: Marker<NodeId> = Marker::new("leads");
///
/// let mark = LEADS.with(NodeId(2)); // in a step: `ctx.mark(LEADS, ctx.me)`
/// assert_eq!(mark.of(LEADS), Some(NodeId(2)));
/// ```
#[doc(alias = "typed coverage point")]
#[derive(Debug)]
pub struct Marker<T> {
    /// The name of the mark.
    pub name: &'static str,
    subject: PhantomData<fn() -> T>,
}

impl<T> Clone for Marker<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Marker<T> {}

impl<T> Marker<T> {
    /// Creates a marker with the given name.
    pub const fn new(name: &'static str) -> Self {
        Marker { name, subject: PhantomData }
    }
}

impl<T: Subject> Marker<T> {
    /// Creates the mark that has this marker's name and the given subject.
    pub fn with(self, subject: T) -> Mark {
        Mark { name: self.name, value: subject.number() }
    }
}

impl Mark {
    /// Returns the mark's subject if the mark has the name of `marker`, and otherwise `None`.
    pub fn of<T: Subject>(&self, marker: Marker<T>) -> Option<T> {
        (self.name == marker.name).then(|| T::numbered(self.value))
    }
}

/// A type that can be the subject of a mark, because it converts to and from a `u64`.
#[doc(alias = "payload")]
pub trait Subject {
    /// Encodes the value as a number.
    fn number(self) -> u64;
    /// Decodes a value from the result of [`number`](Self::number).
    fn numbered(number: u64) -> Self;
    /// How counterexamples show the value with this number; by default, as the number.
    fn show_number(number: u64) -> String {
        number.to_string()
    }
}

/// A type that can name a mark in [`Context::mark`](super::Context::mark): a [`Marker`], or a
/// string, whose subject is a `u64`.
///
/// A string is a `&'static str`, or a reference that dereferences to a `str`, such as a `&&str`.
/// Each distinct string of the second kind is copied once and never freed.
pub trait Name {
    /// The type of the subject.
    type Subject;
    /// Creates the mark that has this name and the given subject.
    fn mark(self, subject: Self::Subject) -> Mark;
}

impl Name for &'static str {
    type Subject = u64;

    fn mark(self, value: u64) -> Mark {
        Mark { name: self, value }
    }
}

// A generic parameter gets no deref coercion, so these two implementations take its place.
impl<T: Deref<Target: Text>> Name for &T {
    type Subject = u64;

    fn mark(self, value: u64) -> Mark {
        Mark { name: interned(self.text()), value }
    }
}

impl<T: Text + ?Sized> Name for &mut T {
    type Subject = u64;

    fn mark(self, value: u64) -> Mark {
        Mark { name: interned(T::text(self)), value }
    }
}

/// A `str`, or a type that dereferences to one in any number of steps.
pub trait Text {
    /// The `str` at the end of these steps.
    fn text(&self) -> &str;
}

impl Text for str {
    fn text(&self) -> &str {
        self
    }
}

impl<T: Deref<Target: Text>> Text for T {
    fn text(&self) -> &str {
        T::Target::text(self)
    }
}

/// Interns a name for the lifetime of the program. `Deref` hides the lifetime of the original.
fn interned(name: &str) -> &'static str {
    static NAMES: RwLock<BTreeSet<&'static str>> = RwLock::new(BTreeSet::new());
    if let Some(known) = NAMES.read().unwrap_or_else(PoisonError::into_inner).get(name) {
        return known;
    }
    let copy: &'static str = name.to_owned().leak();
    NAMES.write().unwrap_or_else(PoisonError::into_inner).insert(copy);
    copy
}

impl<T: Subject> Name for Marker<T> {
    type Subject = T;

    fn mark(self, subject: T) -> Mark {
        let mark = self.with(subject);
        if notes::is_recording() {
            notes::subject(mark, T::show_number);
        }
        mark
    }
}

macro_rules! subjects {
    ($($type:ty: |$it:ident| $number:expr, |$n:ident| $numbered:expr;)*) => {
        $(impl Subject for $type {
            fn number(self) -> u64 {
                let $it = self;
                $number
            }

            fn numbered($n: u64) -> Self {
                $numbered
            }

            fn show_number(number: u64) -> String {
                format!("{:?}", Self::numbered(number))
            }
        })*
    };
}

subjects! {
    (): |_it| 0, |_n| ();
    u8: |it| it.into(), |n| n as u8;
    u16: |it| it.into(), |n| n as u16;
    u32: |it| it.into(), |n| n as u32;
    u64: |it| it, |n| n;
    NodeId: |it| it.0.into(), |n| NodeId(n as u8);
    ProcessId: |it| it.0.into(), |n| ProcessId(n as u16);
    CallId: |it| u64::from(it.process.0) << 16 | u64::from(it.number),
        |n| CallId { process: ProcessId((n >> 16) as u16), number: n as u16 };
}
