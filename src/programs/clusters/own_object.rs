//! The sequential object that a `#[test]` brings itself, with the generator of its calls.
//!
//! Both are code, so no trace stores them. A request has the whole operation as `op`, and says
//! whether that `is_update`. For listings and counts, it also has the name of the operation's
//! variant as `f`, and its fields as `value`.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use serde_json::Value;

use super::cluster::Cluster;
use super::run::{Run, is_update};
use crate::harness::random::Random;
use crate::harness::verdict::Verdict;

#[cfg(feature = "judge")]
mod typed;

#[cfg(feature = "judge")]
pub use seedbed_judge::object::Object as SequentialObject;

/// The models by which the own object of `cluster` is judged.
pub(super) fn models(cluster: &Cluster) -> Vec<&str> {
    cluster.model.as_deref().unwrap_or("linearizable").split(',').map(str::trim).collect()
}

/// The source of the random choices for one call.
pub struct Choices {
    random: Random,
    number: u64,
}

impl Choices {
    /// A number that no other call of the run has. The numbers grow, and count from 1.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Draws a number in `0..end`.
    ///
    /// # Panics
    /// If `end` is 0.
    #[track_caller]
    pub fn below(&mut self, end: u64) -> u64 {
        assert!(end > 0, "there is nothing to choose from");
        self.random.below(end)
    }
}

impl std::fmt::Debug for Choices {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Choices").field("number", &self.number).finish_non_exhaustive()
    }
}

/// An object and its generator, without their types.
trait Erased: Send + Sync {
    fn request(&self, choices: &mut Choices) -> Value;

    /// Whether `request` is one of an operation; and if so, whether that is read-only.
    fn reads(&self, request: &Value) -> Option<bool>;

    /// The first of the `updates` that would change the response to one of the `reads`, after the
    /// calls of `run`.
    fn first_observable(
        &self,
        updates: &mut dyn Iterator<Item = Value>,
        reads: &[&Value],
        run: &Run,
    ) -> Option<Value>;

    fn verdict(&self, models: &[&str], run: &Run) -> Result<Verdict, String>;
}

/// The object of a `#[test]`, and the generator of its calls.
#[derive(Clone)]
pub struct OwnObject(Arc<dyn Erased>);

// An object keeps its state apart, so a panic can leave none broken.
impl UnwindSafe for OwnObject {}
impl RefUnwindSafe for OwnObject {}

impl OwnObject {
    /// The request with this `number` in the run of `seed`.
    pub(super) fn request(&self, seed: u64, number: u64) -> Value {
        let mut request =
            self.0.request(&mut Choices { random: Random::new(seed, ("call", number)), number });
        request["number"] = number.into();
        request["is_update"] = (self.0.reads(&request) != Some(true)).into();
        request
    }

    /// An update from this `number` on with the operation of `like`, if possible one that changes
    /// the response to one of the `reads` after `run`. If no such operation comes soon, that is
    /// `like` itself.
    pub(super) fn update_like(
        &self,
        like: &Value,
        reads: &[&Value],
        run: &Run,
        seed: u64,
        number: u64,
    ) -> Value {
        const DRAWS_MAX: u64 = 1_000;
        let drawn = (number..number + DRAWS_MAX).map(|number| self.request(seed, number));
        let mut alike = drawn.filter(|request| is_update(request) && request["f"] == like["f"]);
        let observed = self.0.first_observable(&mut alike.clone(), reads, run);
        observed.or_else(|| alike.next()).unwrap_or_else(|| like.clone())
    }

    /// Whether the object still has the operation of a stored `request`.
    pub(super) fn has_operation(&self, request: &Value) -> bool {
        self.0.reads(request).is_some()
    }

    /// The worst verdict of the models of `cluster` on the history of `run`.
    pub(super) fn verdict(&self, cluster: &Cluster, run: &Run) -> Result<Verdict, String> {
        self.0.verdict(&models(cluster), run)
    }
}
