//! What all tests of unchanged code share: from a seed to a shrunk, saved and kept failure.
//!
//! A kind of test implements three traits:
//!
//! | trait | says how a kind |
//! |---|---|
//! | `test::Test` | draws, executes and shrinks a plan, and judges and counts its run |
//! | `store::Store` | writes and reads the file of a trace, and tells whether one fits |
//! | `show::Show` | puts a run and a range of seeds into words, and into a page |
//!
//! A front end gives a request to the `driver`, which returns a typed outcome, and prints nothing.
//!
//! Each module depends only on those above it.
//!
//! | module | contents |
//! |---|---|
//! | `time`, `date`, `random`, `scratch`, `text` | times, random streams, temporary folders, text |
//! | `processor`, `executable`, `sha256`, `digests` | processors, and the files of programs |
//! | `one_shot` | a command that runs to its exit |
//! | `front_end`, `points`, `topology`, `settings`, `limits`, `options` | the options of a test |
//! | `queue`, `latency`, `period` | the parts of an event loop |
//! | `nemesis`, `long_faults`, `aim` | the faults that a seed draws |
//! | `transactions`, `strategies`, `preemptions`, `delays` | its calls, preemptions and delays |
//! | `stages`, `plan` | the coverage runs, and all that a run depends on |
//! | `verdict`, `outside`, `judges`, `stacks`, `totals`, `size`, `test` | runs and what they show |
//! | `observer`, `campaign` | a range of seeds |
//! | `shrink`, `failure_rate`, `schedules` | smaller plans, and other schedules of a plan |
//! | `local_paths`, `incompatibility`, `store`, `regressions`, `replays`, `shard` | files |
//! | `switches`, `show`, `driver`, `report`, `junit` | a whole test, and its results for users |

pub mod aim;
pub mod campaign;
pub mod colours;
pub mod date;
pub mod delays;
pub mod digests;
pub mod driver;
pub mod executable;
pub mod failure_rate;
pub mod front_end;
pub mod incompatibility;
#[cfg(feature = "judge")]
pub mod judges;
#[cfg(feature = "options")]
pub mod junit;
pub mod latency;
pub mod limits;
pub mod local_paths;
pub mod long_faults;
pub mod nemesis;
pub mod observer;
pub mod one_shot;
pub mod options;
pub mod outside;
pub mod period;
pub mod plan;
pub mod points;
pub mod preemptions;
pub mod processor;
pub mod queue;
pub mod random;
pub mod regressions;
pub mod replays;
mod report;
pub mod schedules;
pub mod scratch;
pub mod settings;
#[cfg(feature = "cli")]
pub mod sha256;
pub mod shard;
pub mod show;
pub mod shrink;
pub mod size;
pub mod stacks;
pub mod stages;
pub mod store;
mod strategies;
pub mod switches;
pub mod test;
pub mod text;
pub mod time;
pub mod topology;
pub mod totals;
#[cfg(feature = "judge")]
pub mod transactions;
pub mod verdict;
