//! Requests to check a history, with their options and errors.
//!
//! A [`Request`] names the files and the models. Its [`Options`] say how the files are parsed,
//! which limits apply, and which outputs are written.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use seedbed_support::spelling::hint;
use thiserror::Error;

use super::initial::Initial;
use crate::history::import::{Format, ImportError, Reading};
use crate::history::records::Fields;
use crate::judgement::Judgement;
use crate::memory::Assumptions;
use crate::report::outputs::{OutputError, Outputs};
use crate::transactions;

/// The default step budget.
pub const BUDGET: u64 = 20_000_000;

/// The step budget that means no limit. If several models are checked, they take turns with growing
/// budgets, so that a hard model does not delay the others.
pub const UNLIMITED: u64 = u64::MAX;

/// A request to check history files against consistency models.
#[derive(Clone)]
#[non_exhaustive]
pub struct Request {
    /// The history files, or folders of them; `-` is the standard input.
    pub files: Vec<PathBuf>,
    /// The names of models and staleness measures, or `all`.
    pub models: Vec<String>,
    /// The options for parsing, limits and outputs.
    pub options: Options,
    /// The field names, if the history has one record per call.
    pub fields: Option<Fields>,
    /// A callback that returns an error, with the reason, once no more memory may be used. All
    /// checkers in the process then stop. If neither this callback nor `bytes_max` is set, each
    /// search may use half a gigabyte.
    pub memory: Option<Arc<dyn Fn() -> Result<(), String> + Send + Sync>>,
    /// The limit on the resident memory of the process, in bytes. A model whose tables or searches
    /// would need more is unknown. If the limit itself is reached, all checkers in the process
    /// stop.
    pub bytes_max: Option<u64>,
    /// Whether the accounts of a `bank` may be overdrawn.
    pub negative_balances: bool,
    /// For transactions: the assumed order of versions, and the waived anomalies.
    pub transactions: transactions::Options,
    /// Names of operations in the files, each with the name that the object has for it.
    pub rename: Vec<(String, String)>,
    /// The operations whose events are left out, after the renaming.
    pub skip: Vec<String>,
    /// The time that is added to a timeout for each whole megabyte of the history. A file in gzip
    /// counts ten times. A pipe counts only once all files are open.
    pub time_per_megabyte: Duration,
    /// Whether each key is checked only by itself, also for the models that are not
    /// [local](crate::Model::is_local). Their verdicts then say what that leaves out. A history
    /// without keys is refused.
    pub key_by_key: bool,
}

impl Request {
    /// Creates a request with the default options.
    pub fn new(files: impl IntoIterator<Item: Into<PathBuf>>, models: &[&str]) -> Request {
        let files = files.into_iter().map(Into::into).collect();
        let models = models.iter().map(|model| (*model).to_owned()).collect();
        Request {
            files,
            models,
            options: Options::default(),
            fields: None,
            memory: None,
            bytes_max: None,
            negative_balances: false,
            transactions: transactions::Options::default(),
            rename: Vec::new(),
            skip: Vec::new(),
            time_per_megabyte: Duration::ZERO,
            key_by_key: false,
        }
    }

    /// The exit status of `seedbed judge`: that of [`Judgement::exit_status`], but 3 instead of 0
    /// if a model or a measure that this request names is not applicable.
    pub fn exit_status(&self, judgement: &Judgement) -> u8 {
        let is_unanswered = |name: &&str| self.names(name);
        match judgement.exit_status() {
            0 if judgement.not_applicable().iter().any(is_unanswered) => 3,
            status => status,
        }
    }

    /// Whether the request asks for `model` by one of its names, and not only by `all`.
    pub(super) fn names(&self, model: &str) -> bool {
        let is_alias = |name| transactions::model_named(name).is_some_and(|it| it.name == model);
        self.models.iter().any(|name| name == model || is_alias(name))
    }

    pub(super) fn limits_memory(&self) -> bool {
        self.memory.is_some() || self.bytes_max.is_some()
    }
}

/// Options for checking a recorded history.
#[derive(Clone, Debug)]
pub struct Options {
    /// How the files are parsed.
    pub reading: Reading,
    /// The state before the first call. A register starts with `nil` by default.
    pub initial: Option<Initial>,
    /// The maximum number of steps for each model and key, or [`UNLIMITED`].
    pub budget: u64,
    /// The timeout, after which the checkers stop and report what they know. Without a timeout, the
    /// result is the same on every machine.
    pub time: Option<Duration>,
    /// Facts that the history itself does not record.
    pub assumptions: Assumptions,
    /// The output files to write.
    pub outputs: Outputs,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            reading: Reading::default(),
            initial: None,
            budget: BUDGET,
            time: None,
            assumptions: Assumptions::default(),
            outputs: Outputs::default(),
        }
    }
}

/// An error that prevents a history from being checked.
#[derive(Debug, Error)]
pub enum JudgeError {
    /// The file can't be read as a history.
    #[error(transparent)]
    Import(#[from] ImportError),
    /// An output file can't be written.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// No object has this name. The second string is a hint.
    #[error("there is no object `{0}`; {1}")]
    UnknownObject(String, String),
    /// No model has this name. The second string is a hint.
    #[error("there is no model `{0}`; {1}")]
    UnknownModel(String, String),
    /// The timeout expired while the file was being read.
    #[error(
        "{}: the time ran out after {} s, while reading the file: raise `--timeout`, or use 0 for \
         no limit",
        file.display(),
        if *seconds == 0 { "less than 1".to_owned() } else { seconds.to_string() }
    )]
    OutOfTime {
        /// The history file.
        file: PathBuf,
        /// The timeout, in seconds.
        seconds: u64,
    },
    /// The named object does not support the given initial state.
    #[error("{0} has no such initial value: see `--initial` in `judge --help`")]
    NoInitialValue(String),
    /// No format has this name. The second string is a hint.
    #[error("there is no format `{0}`; {1}")]
    UnknownFormat(String, String),
}

/// Why a request has no judgement.
#[derive(Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub struct Unjudged {
    pub error: JudgeError,
    /// Whether the time or the memory ran out. Otherwise the request or the input is invalid.
    pub has_reached_limit: bool,
}

impl From<JudgeError> for Unjudged {
    fn from(error: JudgeError) -> Self {
        Unjudged { error, has_reached_limit: false }
    }
}

/// Finds a format by its name.
pub fn format_named(name: &str) -> Result<Format, JudgeError> {
    let found = Format::ALL.iter().find(|(known, _)| *known == name);
    found.map(|(_, format)| *format).ok_or_else(|| {
        let formats = Format::ALL.iter().map(|(name, _)| *name);
        JudgeError::UnknownFormat(name.to_owned(), hint(name, "formats", formats))
    })
}
