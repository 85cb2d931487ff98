//! Backward compatibility: items that programs for earlier versions use, and the models do not.
//!
//! Waiting at a barrier was a method of the recipe, and is now a function that any recipe can call.
//! Two bugs of the mutex have been renamed. A variant can't have two names, so the old names are
//! constants.

use crate::client::{Error, Etcd};
use crate::{barrier, mutex};

impl barrier::Barrier {
    #[deprecated(note = "use `barrier::wait`")]
    pub async fn wait(&self, barrier: &str, etcd: &Etcd<'_>) -> Result<(), Error> {
        barrier::wait(barrier, etcd).await
    }
}

#[allow(non_upper_case_globals, reason = "they stand for variants")]
impl mutex::Bug {
    #[deprecated(note = "use `ComparesCreation`")]
    pub const ByCreation: Self = Self::ComparesCreation;
    #[deprecated(note = "use `UnguardedWrite`")]
    pub const Unguarded: Self = Self::UnguardedWrite;
}
