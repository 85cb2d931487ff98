//! The stacks of stopped threads.
//!
//! A step only copies a thread's registers and stack memory into a [`Snapshot`]. Unwinding and
//! symbols come after the run, so their time counts towards no limit, and each file is read once.

mod call_frames;
mod debug_info;
mod sections;
mod snapshot;
mod unwind;

use std::cell::OnceCell;
use std::path::Path;

use crate::stack::{Frame, Stack};
use call_frames::CallFrames;
use debug_info::DebugInfo;
use sections::Sections;
use seedbed_support::small::SmallMap;
pub(super) use snapshot::Snapshot;

/// The tables of an executable or a library.
struct Object<'a> {
    call_frames: CallFrames<'a>,
    debug_info: DebugInfo<'a>,
}

/// The stack of each of `snapshots`.
pub(super) fn of(snapshots: &[Snapshot]) -> Vec<Stack> {
    let mut indices = SmallMap::new();
    for path in snapshots.iter().flat_map(Snapshot::files) {
        let next = indices.len();
        indices.entry(path).or_insert(next);
    }
    // Only the files with a frame are read.
    let sections = Vec::from_iter(indices.iter().map(|_| OnceCell::new()));
    let objects = Vec::from_iter(indices.iter().map(|_| OnceCell::new()));
    let locate = |snapshot: &Snapshot, address: u64| {
        let (path, offset) = snapshot.position_in_file(address)?;
        let (index, path) = (indices[path], Path::new(path));
        let sections = sections[index].get_or_init(|| Sections::read(path).unwrap_or_default());
        let object = objects[index].get_or_init(|| Object {
            call_frames: CallFrames::new(sections),
            debug_info: DebugInfo::new(path, sections),
        });
        Some((object, object.debug_info.symbols.address(offset)))
    };
    let stack_of = |snapshot: &Snapshot| {
        let rule_at = |address| {
            let (object, address) = locate(snapshot, address)?;
            object.call_frames.rule_at(address)
        };
        let mut frames = Vec::new();
        for address in unwind::addresses(snapshot, &rule_at) {
            match locate(snapshot, address) {
                Some((object, address)) => frames.extend(object.debug_info.frames_at(address)),
                None => frames.push(Frame { offset: address, ..Frame::default() }),
            }
        }
        Stack { thread: snapshot.thread, name: snapshot.name.clone(), frames }
    };
    snapshots.iter().map(stack_of).collect()
}
