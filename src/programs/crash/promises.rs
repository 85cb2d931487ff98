//! The promises of a run, and whether they seem to be buffered. A promise that waits in a buffer
//! reaches the check only after the faults that could break it.

use std::collections::BTreeMap;

use seedbed_supervisor::Output;
use seedbed_supervisor::point::CallKind;

use super::calls::Call;
use crate::harness::points::without_numbers;

/// The number of bytes from which one write seems to come from a full buffer. The smallest usual
/// buffer has 4,096 bytes, and the next line may not have fitted.
const FULL_BUFFER: usize = 3_500;

/// Several promises that the command has printed with one write.
struct Batch {
    lines: usize,
    fills_buffer: bool,
    /// The number of promises up to the end of the batch.
    end: usize,
    /// The number of commits that the command seems to have made since its last promise.
    commits: usize,
}

impl Batch {
    /// Whether most lines may have had a commit of their own.
    fn is_late(&self) -> bool {
        2 * self.commits > self.lines
    }
}

/// How often `calls` repeat one sync, or one other call if they have no sync.
fn commits_in(calls: &[Call]) -> usize {
    let has_sync = calls.iter().any(|call| call.point.kind == CallKind::Sync);
    let mut counts = BTreeMap::new();
    for Call { point, .. } in calls.iter().filter(|it| !has_sync || it.point.kind == CallKind::Sync)
    {
        *counts.entry((point.kind, point.path.as_deref().map(without_numbers))).or_insert(0) += 1;
    }
    counts.into_values().max().unwrap_or(0)
}

/// What a command has printed, and when.
#[derive(Default)]
pub struct Promises {
    pub lines: Vec<String>,
    /// The numbers of the calls before the first promise and before the latest one.
    calls_before: Option<(usize, usize)>,
    batches: Vec<Batch>,
    /// Whether a promise was begun before a point, and ended after it.
    is_split: bool,
}

impl Promises {
    /// Adds the `output` of a step that has followed these `calls`.
    pub fn add(&mut self, output: &Output, calls: &[Call]) {
        self.is_split |= output.has_unfinished_line && output.point.is_some();
        if output.stdout.is_empty() {
            return;
        }
        let (first, latest) = self.calls_before.unwrap_or((calls.len(), 0));
        self.calls_before = Some((first, calls.len()));
        let bytes: usize = output.stdout.iter().map(|line| line.len() + 1).sum();
        self.batches.extend(output.lines_at_once.map(|lines| Batch {
            lines,
            fills_buffer: bytes >= FULL_BUFFER,
            end: self.lines.len() + output.stdout.len(),
            commits: commits_in(&calls[latest..]),
        }));
        self.lines.extend_from_slice(&output.stdout);
    }

    /// Why some promises of a command with so many `calls` are not tested, if that is so.
    pub fn missing_evidence(&self, calls: usize) -> Option<&'static str> {
        // A command that promises several things at each commit has batches before its last one.
        let is_flushed_at_exit =
            matches!(&self.batches[..], [only] if only.is_late() && only.end == self.lines.len());
        if self.lines.len() > 1 && self.calls_before == Some((calls, calls)) {
            Some(
                "all promises follow the last point, as if they were buffered: flush each line, or \
                 print only one",
            )
        } else if self.is_split {
            Some("a promise is not ended at a point: print and flush each one as a whole line")
        } else if is_flushed_at_exit
            || self.batches.iter().any(|it| it.is_late() && it.fills_buffer)
        {
            Some("some promises come late and at once, as if they were buffered: flush each line")
        } else {
            None
        }
    }

    /// The clause that weakens a pass, if some promises may have been buffered.
    pub fn caveat(&self) -> Option<String> {
        let doubtful = self.batches.iter().filter(|batch| batch.commits > 1 || batch.fills_buffer);
        let lines = doubtful.map(|batch| batch.lines).max()?;
        Some(format!("{lines} promises come at once, and may have been buffered"))
    }
}
