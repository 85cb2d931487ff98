//! Checking of history files: everything that `seedbed judge` does, as a library.
//!
//! [`judge_file`] is the simplest entry point. A [`Request`] also supports several files, memory
//! limits and user-defined objects.

mod counter;
mod coverage;
mod groups;
mod hints;
mod initial;
mod invariants;
mod objects;
mod part;
mod request;
mod results;
mod schedule;
mod selection;
mod task;
mod transactions;
mod watch;

use std::path::Path;

use crate::coverage::Coverage;
use crate::history::import::{Format, Import, Reading};

pub use crate::judgement::{CoreCall, Judgement, MeasureResult, ModelResult};
pub use initial::{Initial, initial_values};
#[doc(hidden)]
pub use invariants::own_verdicts;
pub use objects::{default_model, object_names};
#[doc(hidden)]
pub use request::Unjudged;
pub use request::{BUDGET, JudgeError, Options, Request, UNLIMITED, format_named};
pub use selection::object_models;

/// Checks a history file against the named models. The name `all` selects all models.
#[doc(alias = "check_history")]
pub fn judge_file(
    file: &Path,
    object: &str,
    models: &[&str],
    format: Option<Format>,
    budget: u64,
) -> Result<Judgement, JudgeError> {
    let reading = Reading { format, ..Reading::default() };
    judge_with(file, object, models, &Options { reading, budget, ..Options::default() })
}

/// Checks a history file, or the standard input if the file is `-`, with the given options, and
/// writes the requested outputs.
pub fn judge_with(
    file: &Path,
    object: &str,
    models: &[&str],
    options: &Options,
) -> Result<Judgement, JudgeError> {
    Request { options: options.clone(), ..Request::new([file], models) }.judge(object)
}

impl Request {
    /// Checks the history against the built-in object with this name.
    #[doc(alias = "check")]
    pub fn judge(self, object: &str) -> Result<Judgement, JudgeError> {
        self.judge_with_coverage(object).map(|(judgement, _)| judgement)
    }

    /// Like [`Request::judge`], and also counts what each model that holds was evaluated on.
    pub fn judge_with_coverage(
        self,
        object: &str,
    ) -> Result<(Judgement, Vec<Coverage>), JudgeError> {
        self.try_to_judge(object).map_err(|unjudged| unjudged.error)
    }

    /// Like [`Request::judge_with_coverage`], and tells a limit from invalid input.
    #[doc(hidden)]
    pub fn try_to_judge(self, object: &str) -> Result<(Judgement, Vec<Coverage>), Unjudged> {
        let (judge, number) = objects::named(object)?;
        watch::watched(self, object, move |task| judge(task, number))
    }

    /// Checks the history against a user-defined object. `docs/histories/objects.md` has an
    /// example.
    pub fn judge_as<O: Import>(self, name: &str, object: O) -> Result<Judgement, JudgeError> {
        let judged = watch::watched(self, name, move |task| task.judge(&object));
        judged.map(|(judgement, _)| judgement).map_err(|unjudged| unjudged.error)
    }
}
