//! What the tests of programs and of servers share: from a seed to a shrunk and saved failure.
//!
//! The harness knows neither kind of test. A kind implements these traits:
//!
//! | trait | says how a kind |
//! |---|---|
//! | `test::Test` | draws a plan, executes it, and judges the run |
//! | `summary::Summarize` | counts its runs, and what a pass leaves untested |
//! | `shrink::Shrink` | makes a plan smaller |
//! | `store::Store` | writes and reads the file of a trace |
//! | `shard::Divide` | identifies the shards of one test |
//! | `show::Show` | puts a run into words, and into a page |
//! | `schedules::Reschedule` | runs a plan under another schedule |
//! | `regressions::Keep` | names its regression traces, and tells whether one fits |
//!
//! `Report::of_seeds` runs a test, and `Replay::of` a saved trace. Both return typed results, and
//! print nothing.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `time`, `random`, `scratch`, `text` | microseconds, random streams, temporary folders, text |
//! | `processor`, `executable` | kinds of processor, and programs that are built for another |
//! | `one_shot` | a command that runs to its exit |
//! | `front_end`, `topology`, `settings`, `limits` | the options of a test |
//! | `queue`, `latency`, `plan` | the parts of an event loop, and of its plan |
//! | `nemesis`, `long_faults`, `points`, `aim` | the faults that a seed draws |
//! | `transactions`, `strategies`, `preemptions`, `stages` | its calls and its preemptions |
//! | `verdict`, `outside`, `judges`, `stacks`, `test` | one run, and what it shows |
//! | `totals`, `summary`, `campaign` | a range of seeds |
//! | `delta`, `shrink` | smaller counterexamples |
//! | `local_paths`, `failure_rate`, `store`, `replays`, `shard` | files |
//! | `switches`, `show`, `report`, `keep_going`, `replay` | results for users |
//! | `schedules`, `regressions` | failures that users keep |

pub mod aim;
pub mod campaign;
pub mod colours;
mod delta;
pub mod executable;
pub mod failure_rate;
pub mod front_end;
#[cfg(feature = "judge")]
pub mod judges;
#[cfg(feature = "cli")]
pub mod keep_going;
pub mod latency;
pub mod limits;
pub mod local_paths;
pub mod long_faults;
pub mod nemesis;
pub mod one_shot;
pub mod outside;
pub mod plan;
pub mod points;
pub mod preemptions;
pub mod processor;
pub mod queue;
pub mod random;
pub mod regressions;
pub mod replay;
pub mod replays;
pub mod report;
pub mod schedules;
pub mod scratch;
pub mod settings;
pub mod shard;
pub mod show;
pub mod shrink;
pub mod stacks;
pub mod stages;
pub mod store;
mod strategies;
pub mod summary;
pub mod switches;
pub mod test;
pub mod text;
pub mod time;
pub mod topology;
pub mod totals;
#[cfg(feature = "judge")]
pub mod transactions;
pub mod verdict;
