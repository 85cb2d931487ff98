//! The files of regression traces, and what reports say about them.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use seedbed_support::corpus::{self, RESTORE};
use seedbed_support::label::Label;
use seedbed_support::sorting::CompactSort;

use super::failure_rate::FailureRate;
use super::processor::Processor;

/// Why a regression trace that passes may miss its bug.
pub enum ReplayWarning {
    LostPreemption {
        schedules: u32,
    },
    LostAim,
    FewerFaults,
    /// The trace was kept on this `processor`, and has passed under so many other `schedules`.
    OtherProcessor {
        processor: Processor,
        schedules: u32,
    },
    /// The trace was kept with this setting, which the test lacks.
    OtherSetting(String),
    /// The trace was kept for the cluster file with this name, which no longer exists.
    OwnerGone(String),
}

/// The rest of a warning that begins with the path of the trace.
impl Display for ReplayWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !matches!(self, ReplayWarning::OwnerGone(_)) {
            f.write_str("may miss its bug: ")?;
        }
        match self {
            ReplayWarning::LostPreemption { schedules } => write!(
                f,
                "it preempts a thread in code that is not found in this build, or that does not \
                 run. It passes under {schedules} schedules with similar instructions. If your fix \
                 has removed that code, the trace still guards against its return; otherwise check \
                 that your test gets there, and use the profile in which the trace was kept"
            ),
            ReplayWarning::LostAim => f.write_str(
                "it aims a fault at a system call that is spared, or no longer made. If your fix \
                 has removed that call, the trace still guards against its return",
            ),
            ReplayWarning::FewerFaults => f.write_str(
                "some of its faults take no effect, because their command fails, or no leader is \
                 found. If your fix refuses that command, the trace still tests that fix",
            ),
            ReplayWarning::OtherProcessor { processor, schedules } => write!(
                f,
                "it was kept on {processor}, so only similar runs can be made here. It passes \
                 under {schedules} other schedules"
            ),
            ReplayWarning::OtherSetting(setting) => write!(f, "it was kept with `{setting}`"),
            ReplayWarning::OwnerGone(name) => write!(
                f,
                "was kept for {name}, which is gone. If that was renamed, change `path` in the \
                 trace"
            ),
        }
    }
}

/// A regression trace that has just been written.
pub struct Kept {
    pub path: PathBuf,
    pub failure_rate: FailureRate,
    /// Whether the file has the run from before shrinking.
    pub is_original: bool,
}

impl Kept {
    /// The lines of a report that say so. `quote` makes a path one word of a shell.
    pub fn lines(&self, quote: fn(&Path) -> String) -> Vec<String> {
        let mut lines = vec![Label::Kept.line(&quote(&self.path))];
        lines.push(Label::Continued.line(&self.failure_rate.to_string()));
        if self.is_original {
            let reason = "It has the run before shrinking, which fails more often.";
            lines.push(Label::Continued.line(reason));
        }
        lines
    }
}

/// All files in `folder` and its subfolders that are not hidden, sorted.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let corpus::Contents { traces: mut all, others } = corpus::contents(folder);
    all.extend(others);
    // macOS and editors keep hidden files beside others.
    all.retain(|path| {
        let mut names = path.strip_prefix(folder).into_iter().flatten();
        !names.any(|name| name.as_encoded_bytes().starts_with(b"."))
    });
    all.compact_sort();
    all
}

/// The error for a file that can't be read as a trace. `wrong` is the rest of a sentence about it.
pub fn damaged(path: &Path, wrong: &str) -> String {
    format!("{} {wrong}: {RESTORE}", path.display())
}
