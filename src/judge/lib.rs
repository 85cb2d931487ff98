//! Checks recorded histories for linearizability, weaker consistency models and transactional
//! isolation levels. It reads Jepsen's and Porcupine-style histories, and is the library behind
//! `seedbed judge`.
//!
//! A *history* is a log of the calls that clients made on a system, and of the responses that they
//! got. The system can be in any language.
//!
//! # Example
//!
//! One client writes a key. Afterwards another client reads that key, and finds nothing:
//!
//! ```
//! use seedbed_judge::{BUDGET, judge_file};
//!
//! let events = [
//!     r#"{"process":0,"type":"invoke","f":"put","key":"x","value":"a"}"#,
//!     r#"{"process":0,"type":"ok","f":"put","key":"x"}"#,
//!     r#"{"process":1,"type":"invoke","f":"get","key":"x"}"#,
//!     r#"{"process":1,"type":"ok","f":"get","key":"x","value":null}"#,
//! ];
//! let folder = tempfile::tempdir()?;
//! let file = folder.path().join("history.jsonl");
//! std::fs::write(&file, events.join("\n"))?;
//!
//! // The read is stale, so linearizability is violated.
//! let judgement = judge_file(&file, "kv", &["linearizable"], None, BUDGET)?;
//! assert_eq!(judgement.exit_status(), 1, "{judgement}");
//!
//! // Sequential consistency allows a client to lag behind.
//! let judgement = judge_file(&file, "kv", &["sequential"], None, BUDGET)?;
//! assert_eq!(judgement.exit_status(), 0, "{judgement}");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Verdicts
//!
//! To *judge* a history is to check it against a model, and every [`Verdict`] comes with evidence.
//! If the model *holds*, the verdict has a [`Witness`], which a small independent checker confirms.
//! If the model is *violated*, the verdict has a [`Core`]: a counterexample whose calls contradict
//! the model by themselves. If the budget runs out, the verdict is *unknown*, with the progress so
//! far.
//!
//! # Where to start
//!
//! [`judge_file`] checks a history file. [`linearizable()`] checks a [`history::History`] that is
//! in memory, such as one from a [`history::Recorder`]. In the manual, which is in seedbed's
//! repository, `docs/histories/first-history.md` shows how to record a history and how to read the
//! verdict.
//!
//! This crate runs no system. To get histories under faults, run your service unchanged with the
//! crate `seedbed-cluster`, or your servers with `seedbed test`. To check a design in every
//! interleaving, write it as a state machine with the crate `seedbed`. All three use these
//! checkers.
//!
//! # Modules
//!
//! | module | contents |
//! |---|---|
//! | [`object`] | sequential specifications: registers, queues, locks and others |
//! | [`history`] | calls and responses, and the file formats in which they are recorded |
//! | [`linearizable`](mod@linearizable) | the algorithms for linearizability |
//! | [`model`] | all consistency models, which check [`Calls`] |
//! | [`staleness`] | k-atomicity and Δ-atomicity |
//! | [`transactions`] | isolation levels and their anomalies |
//! | [`recorded`] | checking of history files, with time and memory limits |
//! | [`verdict`], [`judgement`] | the result for one model, and for all models of a file |
//! | [`coverage`] | how much of a history a model was evaluated on |
//! | [`report`] | SVG drawings, HTML timelines and summaries |
//! | [`workload`] | random operations for testing a database |

pub mod history;
pub mod recorded;
pub mod workload;

#[doc(inline)]
pub use seedbed_checkers::{
    calls, coverage, judgement, linearizable, model, report, staleness, transactions, verdict,
    witness,
};
#[doc(hidden)]
pub use seedbed_checkers::{memory, reason, search, subject};
#[doc(inline)]
pub use seedbed_histories::object;
#[doc(hidden)]
pub use seedbed_support::{delta, files, limit, memory_usage, plural, spelling};

#[doc(inline)]
pub use calls::Calls;
#[doc(inline)]
pub use linearizable::linearizable;
#[doc(inline)]
pub use memory::Assumptions;
#[doc(inline)]
pub use model::{Model, Need, model_named, models};
pub use recorded::{BUDGET, judge_file, judge_with};
#[doc(inline)]
pub use verdict::{Core, Verdict, Witness};
