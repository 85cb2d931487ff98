//! Seeded bugs: the deliberate defects that distinguish the broken variants of a protocol.

use std::any::Any;
use std::fmt::{self, Debug, Formatter};
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

/// A seeded bug: a deliberate defect in a variant of a protocol, named by a value of the protocol's
/// own `enum`.
///
/// `Scenario::breaks` enables a bug, and a step tests for it
/// with [`Context::has`](super::Context::has).
#[doc(alias("mutation", "seeded bug"))]
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't name a seeded bug, because it can't be compared and printed",
    note = "derive `Debug, PartialEq` for `{Self}`"
)]
pub trait Bug: Any + Debug + PartialEq + Send + Sync {}

impl<T: Any + Debug + PartialEq + Send + Sync> Bug for T {}

/// The set of seeded bugs that a scenario enables.
#[derive(Clone, Default)]
pub struct Bugs(Vec<Arc<Injected>>);

// A bug's value is only ever compared, so a panic can't leave it half changed.
impl RefUnwindSafe for Bugs {}

/// The empty set of bugs.
pub(super) static NONE: Bugs = Bugs(Vec::new());

struct Injected {
    value: Box<dyn Any + Send + Sync>,
    name: String,
    /// Whether any step has tested for this bug.
    was_read: AtomicBool,
}

impl Bugs {
    /// Enables a bug.
    #[doc(hidden)]
    pub fn add(&mut self, bug: impl Bug) {
        self.add_erased(format!("{bug:?}"), Box::new(bug));
    }

    fn add_erased(&mut self, name: String, value: Box<dyn Any + Send + Sync>) {
        self.0.push(Arc::new(Injected { value, name, was_read: AtomicBool::new(false) }));
    }

    /// Whether a bug is enabled.
    #[doc(hidden)]
    pub fn has(&self, bug: &impl Bug) -> bool {
        let found = self.0.iter().find(|it| it.value.downcast_ref() == Some(bug));
        // Many threads call this, so the flag is written only once.
        if let Some(it) = found.filter(|it| !it.was_read.load(Relaxed)) {
            it.was_read.store(true, Relaxed);
        }
        found.is_some()
    }

    /// The names of the enabled bugs that no step has tested for yet.
    pub fn unread(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|it| !it.was_read.load(Relaxed)).map(|it| it.name.as_str())
    }
}

impl Debug for Bugs {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.iter().map(|it| &it.name)).finish()
    }
}
