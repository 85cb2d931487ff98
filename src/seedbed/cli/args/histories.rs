//! The options of `judge`.

use std::path::PathBuf;
use std::time::Duration;

use crate::judge;
use crate::judge::history::import::NilReads;
use crate::judge::staleness::MEASURES;

use super::super::layout;
use super::shared::{MemoryLimit, Output, help};
use super::values::time;

const MEMORY_HELP: &str = "\
    The memory limit, such as 500M or 4G; by default two thirds of the free memory. The verdict \
    of a model that needs more is `unknown`\n\n\
    The process keeps to the limit with a tolerance of 10 %, and also stays within `ulimit -v`. \
    If a search can't be stopped in time, the command stops and prints what it knows.";

#[derive(Clone, Debug, clap::Args)]
#[command(after_long_help = meanings())]
#[command(mut_arg("memory", help(MEMORY_HELP)))]
#[command(mut_arg("json", help("Prints one JSON object, as in docs/reference/json.md")))]
pub struct Judge {
    /// The files with the recorded history, or folders of them; `-` for the standard input
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// The type of object: register, kv, queue, mutex, list-append, ...; `--help` lists all
    #[arg(long)]
    pub object: String,
    /// The consistency models to check, or the staleness measures `k-atomicity` and
    /// `delta-atomicity`, or `all` [default: `linearizable`; for transactions, `all`; for
    /// Maelstrom's workloads, `eventual` or `unique-ids`]
    #[arg(long, value_delimiter = ',')]
    pub model: Vec<String>,
    /// The lock that guards a key, for the model `entry`
    #[arg(long, value_name = "KEY=LOCK", value_parser = guard)]
    pub guard: Vec<(String, String)>,
    /// Ignores the real-time order, which the order of lines gives, between different sessions
    #[arg(long)]
    pub untimed: bool,
    /// The file's format: json-lines, jepsen-edn or jepsen-log. By default it is detected, and so
    /// are files with one record for each call, in JSON, CSV or TSV
    #[arg(long)]
    pub format: Option<String>,
    /// Maps roles to field names in a file with one record for each call, as in
    /// `call=Start,f=Input.Op`. The roles are process, call, return, duration, f, key, value, from,
    /// to, result, ok, exists, unknown, missing and refused
    ///
    /// Field names are case-insensitive, and a dot selects a field of a nested object. In
    /// `f=Input.Op:get/put/append`, the names after the colon are those of the operation codes 0, 1
    /// and 2. The roles `call`, `return` and `duration` take a unit, as in `duration=latency:ms`.
    ///
    /// The roles `ok`, `unknown`, `missing` and `refused` take the values that have that meaning,
    /// as in `missing=status:404/410`. With `unknown=NAME`, that field marks unknown outcomes, and
    /// errors in other fields don't. A status such as 503 still does.
    ///
    /// In seedbed's manual, docs/histories/records.md explains each role.
    #[arg(long, value_name = "ROLE=NAME,..")]
    pub fields: Option<judge::history::records::Fields>,
    /// Gives operations the names that the object has for them, as in `lookup=read,store=write`
    #[arg(long, value_name = "OLD=NEW", value_delimiter = ',', value_parser = renaming)]
    pub rename: Vec<(String, String)>,
    /// Leaves out the events of these operations, after `--rename`
    ///
    /// Skipping an update may cause a violation, because later reads still show its effect.
    #[arg(long, value_name = "OPERATION", value_delimiter = ',', value_parser = operation)]
    pub skip: Vec<String>,
    /// Whether each value is a pair of a key and the value, as jepsen.independent writes them. By
    /// default it is detected
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    pub keys: Option<bool>,
    /// Judges each key only by itself. For models such as `sequential` and `causal`, that leaves
    /// out the order of each session's calls on different keys
    #[arg(long)]
    pub key_by_key: bool,
    /// The initial state, in EDN or JSON: a value for a register, a map for kv or a bank, a list
    /// for a queue, stack or set, a number for a counter, or the holder of a lock
    ///
    /// A bare word is a string, but a string in a list or a map needs quotes.
    ///
    /// If the history of a register has keys, a map gives the value of each key. With `unknown`, a
    /// model holds if it holds for some initial value of the register. `kv` also takes the value
    /// that means that a key is absent. `revision-kv` and `memcached` take a map, and `rw-register`
    /// a value or a map.
    ///
    /// A channel takes a list, and a bank a map from accounts to balances. A lock that has no owner
    /// takes `held`, and a semaphore the number of permits that are taken.
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub initial: Option<String>,
    /// The meaning of a completed read of nil: the initial value, or an unknown one [default:
    /// `unknown` for a register in Jepsen's EDN, as in Knossos; otherwise `initial`]
    #[arg(long, value_name = "unknown|initial", value_parser = nil_reads)]
    pub nil_reads: Option<NilReads>,
    /// Lets the accounts of a bank be overdrawn; by default a negative balance is a violation
    #[arg(long)]
    pub negative_balances: bool,
    /// For transactions: accepts these anomalies, such as `G2-item` or `lost-update`. They are
    /// still counted, and all others are still violations
    ///
    /// A waiver covers exactly the anomaly that it names. `write-skew` is a cycle of two
    /// transactions, so its waiver leaves the longer cycles of `G2-item`. `G2-item` covers neither
    /// `G2-item-process` nor `G2-item-realtime`. A cycle that shares edges with a waived cycle is
    /// still reported.
    ///
    /// Waiving `G2-item` turns `serializable` into `snapshot-isolation`. If a waiver leaves no such
    /// isolation level, the judge enumerates cycles, and the verdict of a long history may be
    /// `unknown`.
    #[arg(long, value_name = "ANOMALY", value_delimiter = ',')]
    pub waive: Vec<String>,
    /// For transactions: assumes that the order of each key's versions respects session order
    ///
    /// A transaction then never accesses an older version of a key than one that was accessed
    /// before in its session. A history that contradicts this violates every isolation level, with
    /// the anomaly `cyclic-versions`.
    #[arg(long)]
    pub sequential_keys: bool,
    /// For transactions: assumes that the order of each key's versions respects real-time order
    ///
    /// This is like `--sequential-keys`, but the earlier accesses that count are the transaction's
    /// own, and those of transactions that ended before it began.
    #[arg(long)]
    pub linearizable_keys: bool,
    /// Draws the operations that violate a model into this SVG file; with several models, the
    /// weakest violated one
    #[arg(long)]
    pub svg: Option<PathBuf>,
    /// Writes the whole history into this file, as an HTML page with a timeline
    ///
    /// The page opens at the violation that `--svg` draws, and marks each linearization point. If
    /// each key is a separate object, the page shows the violated key, or the keys that were
    /// checked together and violate the model, or else the first key.
    #[arg(long)]
    pub html: Option<PathBuf>,
    /// Writes the history in Jepsen's EDN, for other checkers, into this file
    #[arg(long)]
    pub edn: Option<PathBuf>,
    /// The maximum number of search steps for each model; by default there is no limit
    #[arg(long)]
    pub budget: Option<u64>,
    #[command(flatten)]
    pub space: MemoryLimit,
    /// Stops after this long, as in `500ms` or `2m`, and prints the verdicts that are known by
    /// then; 0 for no limit [default: 10s, and 1s more for each megabyte of the history]
    ///
    /// A number alone counts seconds. For the default, a file in gzip counts as ten times its size,
    /// and the size of a pipe's data counts only once the pipe has ended. Time that is spent
    /// waiting for a pipe counts towards the timeout, unless the file is given as `-`.
    #[arg(long, alias = "for", value_name = "DURATION", value_parser = time)]
    pub timeout: Option<Duration>,
    /// Prints the result for every model, not only for the strongest that hold and the weakest that
    /// are violated; and long values in full
    #[arg(long)]
    pub full: bool,
    #[command(flatten)]
    pub output: Output,
}

fn guard(text: &str) -> Result<(String, String), String> {
    let both = text.split_once('=').filter(|(key, lock)| !key.is_empty() && !lock.is_empty());
    let (key, lock) = both.ok_or("a guard is KEY=LOCK, as in x=l")?;
    Ok((key.to_owned(), lock.to_owned()))
}

/// The name of an operation, which may be written as a keyword.
fn operation(text: &str) -> Result<String, String> {
    match text.trim().trim_start_matches(':') {
        "" => Err("an operation needs a name".to_owned()),
        name => Ok(name.to_owned()),
    }
}

fn renaming(text: &str) -> Result<(String, String), String> {
    let (old, new) = text.split_once('=').ok_or("a renaming is OLD=NEW, as in lookup=read")?;
    Ok((operation(old)?, operation(new)?))
}

fn yes_or_no(text: &str) -> Result<bool, String> {
    match text {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err("the value must be `yes` or `no`".to_owned()),
    }
}

fn nil_reads(text: &str) -> Result<NilReads, String> {
    match text {
        "unknown" => Ok(NilReads::Unknown),
        "initial" => Ok(NilReads::Value),
        _ => Err("the value must be `initial` or `unknown`".to_owned()),
    }
}

/// What each model and measure means, for the command's help.
fn meanings() -> String {
    let models = judge::models().iter().map(|model| (model.name, model.about));
    let all = models.chain(MEASURES.iter().map(|measure| (measure.name, measure.about)));
    let entry = |name: &str, about: &str, column: usize| {
        layout::labelled(&format!("  {name}"), about, column, layout::width()) + "\n"
    };
    let lines: String = all.map(|(name, about)| entry(name, about, 23)).collect();
    let levels = judge::transactions::models().map(|level| entry(level.name, level.about, 36));
    let mut levels = Vec::from_iter(levels);
    let further = "\nFurther isolation levels of Elle, which `all` leaves out:\n";
    levels.insert(judge::transactions::MODELS.len(), further.to_owned());
    let weaker = judge::recorded::object_models().map(|model| entry(model.model, model.about, 23));
    let weaker = String::from_iter(weaker);
    let objects = Vec::from_iter(judge::recorded::object_names()).join(", ");
    format!(
        "Objects: {objects}\n\nConsistency models, the strongest first:\n{lines}\n\
         Weaker checks of sets, counters, banks, ids, logs and queues:\n{weaker}\n\
         Isolation levels, for transactions:\n{}",
        levels.concat()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renaming_has_two_names() {
        assert_eq!(renaming(":lookup=read"), Ok(("lookup".to_owned(), "read".to_owned())));
        for invalid in ["", "lookup", "=read", "lookup=:"] {
            assert!(renaming(invalid).is_err(), "{invalid} was accepted");
        }
    }

    #[test]
    fn a_guard_names_a_key_and_a_lock() {
        assert_eq!(guard("x=l"), Ok(("x".to_owned(), "l".to_owned())));
        for invalid in ["", "x", "=l", "x="] {
            assert!(guard(invalid).is_err(), "{invalid} was accepted");
        }
    }
}
