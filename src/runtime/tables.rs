//! The tables of a node's values.
//!
//! The engines know a message, a timer or a disk only by its number in a table, and tables only
//! grow. A deployed node therefore replaces its tables from time to time, and copies the values
//! that it still needs, as a copying garbage collector does.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use crate::world::{Model, Numbered, Words};

use super::platform::lock;

/// A node's current tables, which are those of a model.
pub(super) struct Tables {
    model: Mutex<Arc<dyn Model>>,
    /// An estimate of the bytes that were added since the tables were new.
    bytes: AtomicUsize,
}

impl Tables {
    pub(super) fn new(model: Arc<dyn Model>) -> Arc<Tables> {
        Arc::new(Tables { model: Mutex::new(model), bytes: AtomicUsize::new(0) })
    }

    pub(super) fn current(&self) -> Arc<dyn Model> {
        Arc::clone(&lock(&self.model))
    }

    /// Records that the tables have grown, and returns their size.
    pub(super) fn grow(&self, bytes: usize) -> usize {
        self.bytes.fetch_add(bytes, Relaxed) + bytes
    }

    /// Begins new, empty tables. The old ones are freed when no [`Held`] value needs them.
    pub(super) fn renew(&self) -> Arc<dyn Model> {
        let mut model = lock(&self.model);
        *model = model.without_audit();
        self.bytes.store(0, Relaxed);
        Arc::clone(&model)
    }
}

/// A value's number together with its tables, as it passes from one task to another.
#[derive(Clone)]
pub(super) struct Held<V> {
    pub(super) model: Arc<dyn Model>,
    pub(super) value: V,
}

impl<V: Numbered> Held<V> {
    pub(super) fn new(model: &Arc<dyn Model>, value: V) -> Self {
        Held { model: Arc::clone(model), value }
    }

    /// The value's number in the tables of `model`.
    pub(super) fn number_in(&self, model: &Arc<dyn Model>) -> V {
        if Arc::ptr_eq(&self.model, model) {
            return self.value;
        }
        self.model.move_to(&**model, self.value)
    }
}
