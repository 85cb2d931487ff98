//! Checks histories of transactions against isolation levels, from what the clients observed.
//!
//! A transaction reads keys, and appends to their lists or overwrites their registers. Each value
//! is written once, so a read identifies the write that it observed, and a list also reveals the
//! order of its writes (Kingsbury and Alvaro, "Elle", VLDB 2020). The dependencies between
//! transactions follow from that information, and each isolation level forbids certain cycles of
//! dependencies (Adya, 1999). [`MODELS`] lists the levels, and a [`Judge`] checks them.
//!
//! ```
//! use seedbed_judge::search::Limits;
//! use seedbed_judge::transactions::{Finding, History, Judge, Keys, model_named};
//!
//! let text = "{:process 0, :type :ok, :value [[:append 1 7] [:append 2 3]]}
//!             {:process 1, :type :ok, :value [[:r 1 [7]] [:r 2 []]]}";
//! let history = History::parse(text, Keys::Lists)?;
//! let mut judge = Judge::new(&history, Limits::steps(1_000_000))?;
//! let Finding::Violated(anomaly) = judge.judge(model_named("serializable").unwrap()) else {
//!     panic!("half of a transaction was seen");
//! };
//! assert_eq!(anomaly.name, "G-single");
//! assert_eq!(anomaly.cycle[1].why, "T2 < T1, because T2 did not see T1's append of 3 to key 2");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Files
//!
//! - A read of nothing may be written `[:r 5]`. An `ok` without a value has the micro-operations of
//!   its invocation, if those only write. A transaction with an unknown outcome has those of its
//!   invocation, unless its `info` event names further writes.
//! - Transactions need no `:process` if none of them are concurrent, or if only their completions
//!   are recorded. Each completion is then a session of its own. A call that is no transaction,
//!   such as `:f :create-table`, is skipped with a note.
//! - If registers have a declared initial value, a read of `nil` is a `garbage-read`.
//! - The numbers of AWDIT and dbcop may be unsigned 64-bit integers. In a dbcop file that has reads
//!   of `null`, a written 0 is not the initial value.
//! - The files of one history may have different formats. If some have events and others have only
//!   sessions, the history has no real-time order, and session order is treated as in Elle's
//!   format.
//!
//! # Other names of levels
//!
//! A level may be given by Elle's name, with or without the colon, or by Adya's:
//!
//! | name | level |
//! |---|---|
//! | `PL-1` | `read-uncommitted` |
//! | `PL-2` | `read-committed` |
//! | `PL-CS` | `cursor-stability` |
//! | `PL-2L` | `monotonic-view` |
//! | `PL-MSR` | `monotonic-snapshot-read` |
//! | `PL-2+` | `consistent-view` |
//! | `PL-FCV` | `forward-consistent-view` |
//! | `PL-SI` | `snapshot-isolation` |
//! | `PL-2.99` | `repeatable-read` |
//! | `PL-3U` | `update-serializable` |
//! | `PL-3` | `serializable` |
//! | `PL-SS`, `strong-serializable` | `strict-serializable` |
//!
//! # Anomalies
//!
//! Reads with an impossible result, such as `garbage-read` and G1a, are counted exactly. Their
//! impossible elements, or else the whole reads, are then left out, so they hide no cycle. The
//! count of a kind of cycle is a lower bound, because it uses only the dependencies that need no
//! search, and only cycles that share no anti-dependency (for G0 and G1c, no dependency). The
//! search for the shortest cycle of a violation ends after 20 million steps.
//!
//! Elle's `wfr-keys?` needs no option: from `read-committed` on, a write follows the version that
//! its transaction has read.
//!
//! If the values of registers repeat, `strict-serializable` is also checked as the linearizability
//! of one object with all registers, as in Knossos' `multi-register`. A violation that only this
//! search finds is called `nonlinearizable`, and can't be waived.

// | module | contents |
// |---|---|
// | `history`, `import`, `sessions` | interned transactions, and their file formats |
// | `initial`, `ambiguity`, `multi_register` | initial values, and values that repeat |
// | `writes`, `reading`, `versions`, `flaws` | the reads-from relation, and impossible reads |
// | `models`, `options`, `key_order` | what each level forbids, and what is waived or assumed |
// | `graph`, `readers`, `groups` | the dependency graph, and its shortest cycle |
// | `visibility` | the levels that only constrain visibility, in polynomial time |
// | `solver`, `schedule`, `trail`, `pruning`, `misses` | the search for a version order |
// | `waiver_search`, `unwaived` | that search, if some cycles are waived |
// | `checker`, `judge` | the verdict of one level, and the implications between levels |
// | `shape`, `anomaly`, `census` | names, explanations and counts |
// | `report`, `notes`, `picture` | the output |

mod ambiguity;
mod anomaly;
mod census;
mod checker;
mod flaws;
mod graph;
mod groups;
mod history;
mod import;
mod initial;
mod judge;
mod key_order;
mod misses;
mod models;
mod multi_register;
mod notes;
mod options;
mod picture;
mod pruning;
mod readers;
mod reading;
#[doc(hidden)]
pub mod report;
mod schedule;
mod sessions;
mod shape;
mod solver;
mod trail;
mod unwaived;
mod versions;
mod visibility;
mod waiver_search;
mod writes;

pub use crate::anomaly::{Anomaly, Dependency, Member};
pub use anomaly::Finding;
pub use history::{History, Keys};
pub use judge::Judge;
pub use models::{MODELS, Model, model_named, models};
pub use options::{Options, anomaly_names};
