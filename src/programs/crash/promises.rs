//! The promises of a run, and whether they seem to be buffered. A promise that waits in a buffer
//! reaches the check only after the faults that could break it.
//!
//! The N promises of one write seem to belong to separate commits if the command has synced one
//! file more than N/2 times since its previous promise. If it has synced nothing since then, its
//! most repeated change of a file counts instead.

use std::collections::BTreeMap;

use seedbed_supervisor::Output;
use seedbed_supervisor::point::CallKind;

use super::calls::Call;
use crate::harness::points::without_numbers;

/// The number of bytes from which one write seems to come from a full buffer. The smallest usual
/// buffer has 4,096 bytes, and the next line may not have fitted.
const FULL_BUFFER: usize = 3_500;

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
    /// The number of calls before each promise.
    calls_before: Vec<usize>,
    /// The number of promises up to the last write that has had several, most of which may have had
    /// their own commits.
    end_of_late_batches: usize,
    /// The most promises of one write that has filled a buffer, or has followed several syncs. It
    /// may belong to a group commit.
    doubtful_batch: Option<usize>,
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
        let latest = self.calls_before.last().copied().unwrap_or(0);
        let bytes: usize = output.stdout.iter().map(|line| line.len() + 1).sum();
        let commits = commits_in(&calls[latest..]);
        let batch = if bytes >= FULL_BUFFER || commits > 1 { output.lines_at_once } else { None };
        if batch.is_some_and(|lines| 2 * commits > lines) {
            self.end_of_late_batches = self.lines.len() + output.stdout.len();
        }
        self.doubtful_batch = self.doubtful_batch.max(batch);
        self.calls_before.extend(output.stdout.iter().map(|_| calls.len()));
        self.lines.extend_from_slice(&output.stdout);
    }

    /// The number of promises that follow all `calls` of their run.
    fn after_last_point(&self, calls: usize) -> usize {
        self.calls_before.iter().rev().take_while(|before| **before == calls).count()
    }

    /// The number of lines that come first and together, if more than twice as many follow. Many
    /// programs print their settings so, and the user can't make them flush these lines.
    fn banner(&self) -> usize {
        let first = self.calls_before.chunk_by(PartialEq::eq).next().map_or(0, <[_]>::len);
        if self.lines.len() > 3 * first { first } else { 0 }
    }

    pub fn has_banner(&self) -> bool {
        self.banner() > 0
    }

    /// Whether each promise follows the same point as in `flushed`, which has the same promises
    /// from a run that flushes each line.
    pub fn come_as_in(&self, flushed: &Promises) -> bool {
        self.calls_before == flushed.calls_before
    }

    /// Whether the banner comes later than in `flushed`, and no other promise does.
    pub fn buffer_only_their_banner(&self, flushed: &Promises) -> bool {
        let rest = self.banner()..;
        !self.come_as_in(flushed) && self.calls_before[rest.clone()] == flushed.calls_before[rest]
    }

    /// The clause that weakens a pass, if some promises may have been buffered.
    pub fn caveat(&self) -> Option<String> {
        Some(format!("{} promises come at once, and may have been buffered", self.doubtful_batch?))
    }

    /// Why some promises of a command with so many `calls` are not tested, if that is so.
    pub fn missing_evidence(&self, calls: usize) -> Option<&'static str> {
        if self.lines.len() > 1 && self.after_last_point(calls) == self.lines.len() {
            Some(
                "all promises follow the last point, as if they were buffered: flush each line, \
                 and let the command store something between two promises",
            )
        } else if self.is_split {
            Some("a promise is not ended at a point: print and flush each one as a whole line")
        } else if self.end_of_late_batches > self.banner() {
            Some(
                "some promises come late and at once, as if they were buffered: print and flush \
                 each line by itself",
            )
        } else {
            None
        }
    }
}
