//! Decides whether a check is skipped, may be a clone, or runs in full.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_supervisor::local::{Inputs, Passes};

/// Of the checks that could be skipped, the first and then one in so many run all the same.
pub const SAMPLE_ONE_IN: usize = 32;

/// How a state is checked.
pub enum Method {
    /// The check would read the same as one that has passed.
    Skip,
    /// The check could be skipped, but runs in full to test that.
    Sample,
    /// The check may start as a clone, and what it reads is recorded.
    Record(Inputs),
    /// The check runs in full, without a record.
    Full,
}

#[derive(Default)]
struct Known {
    passes: Passes,
    /// The number of checks that could have been skipped.
    matches: usize,
    is_disabled: bool,
}

/// What earlier checks have shown about later ones. Copies of this value share that.
#[derive(Clone, Default)]
pub struct Shortcuts(Arc<Mutex<Known>>);

impl Shortcuts {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The method for the state in the folder `root`, which has these `promises`.
    pub fn method(&self, root: &Path, promises: &[String]) -> Method {
        if self.known().is_disabled {
            return Method::Full;
        }
        let Ok(inputs) = Inputs::new(root, promises) else { return Method::Full };
        let mut known = self.known();
        if !known.passes.contains(&inputs) {
            return Method::Record(inputs);
        }
        known.matches += 1;
        if known.matches % SAMPLE_ONE_IN == 1 { Method::Sample } else { Method::Skip }
    }

    /// Notes the result of a check that has run by `method`.
    pub fn note_result(&self, method: &Method, has_passed: bool) {
        match method {
            Method::Record(inputs) if has_passed => self.known().passes.insert(inputs),
            Method::Sample if !has_passed => self.disable(),
            _ => {}
        }
    }

    /// Lets all further checks run in full, because a check may depend on more than its state.
    pub fn disable(&self) {
        self.known().is_disabled = true;
    }
}
