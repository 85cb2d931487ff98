//! The file operations of a step or of the first boots, one by one, with their failures and the
//! point of a crash.

use std::sync::Arc;

use crate::protocol::NodeId;
use crate::protocol::notes::{self, Remark, UNPLACED};
use crate::world::state::World;
use crate::world::step::{CrashPoint, Transition};
use crate::world::system::Instance;

/// A file operation in words, or the crash between two of them.
#[derive(Clone, Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub struct FileRow {
    pub text: String,
    pub kind: FileRowKind,
}

/// What a [`FileRow`] is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
#[non_exhaustive]
pub enum FileRowKind {
    /// An operation that has succeeded.
    Done,
    /// An operation that has returned an error.
    Failed,
    /// The crash that tears the step.
    Crash,
    /// An operation that would have come after the crash.
    NotReached,
}

impl FileRow {
    /// The rows of an action. It is taken once more.
    pub fn of_step(before: &World, action: &Transition) -> Vec<FileRow> {
        if before.system.instance.layers().files.is_none() {
            return Vec::new();
        }
        rows(&notes::record(|| _ = before.next_state(action)).remarks, action.torn)
    }

    /// The rows of each first boot of a start.
    pub fn of_boots(instance: &Arc<Instance>, start: &Transition) -> Vec<(NodeId, Vec<FileRow>)> {
        if instance.layers().files.is_none() {
            return Vec::new();
        }
        let notes = notes::record(|| _ = World::initial(instance, start.choices.clone()));
        let of_boot = |(node, remarks): &(NodeId, Vec<_>)| {
            let torn = notes.torn_boots.iter().find(|boot| boot.node == *node);
            let crash = torn.map(|it| CrashPoint { kept: it.kept, loses_saves: it.loses_saves });
            (*node, rows(remarks, crash))
        };
        notes.boots.iter().map(of_boot).collect()
    }
}

fn rows(remarks: &[(usize, Remark)], crash: Option<CrashPoint>) -> Vec<FileRow> {
    let end = crash.map_or(UNPLACED, |crash| crash.kept.into());
    let (mut rows, mut later) = (Vec::new(), Vec::new());
    let mut is_reached = false;
    for (place, remark) in remarks {
        match remark {
            Remark::Operation(text) => {
                is_reached = *place < end;
                if is_reached {
                    rows.push(FileRow { text: text.clone(), kind: FileRowKind::Done });
                } else if *place != UNPLACED {
                    let text = format!("not reached: {text}");
                    later.push(FileRow { text, kind: FileRowKind::NotReached });
                }
            }
            Remark::Failure(error) => {
                if let Some(row) = rows.last_mut().filter(|_| is_reached) {
                    row.text += &format!(" fails: {error}");
                    row.kind = FileRowKind::Failed;
                }
            }
            Remark::Sentence(_) => {}
        }
    }
    if let Some(crash) = crash.filter(|_| !rows.is_empty() || !later.is_empty()) {
        let text = if crash.loses_saves { "the power fails here" } else { "the node crashes here" };
        rows.push(FileRow { text: text.to_owned(), kind: FileRowKind::Crash });
    }
    rows.extend(later);
    rows
}
