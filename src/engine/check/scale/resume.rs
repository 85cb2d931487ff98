//! A check with a checkpoint: it resumes what is verified, and starts again if that is stale.

use std::cell::RefCell;
use std::sync::Arc;

use crate::world::Instance;

use super::checkpoint::Checkpoint;
use super::link::Scale;
use super::program::Program;
use super::recorder::Recorder;

/// Runs a check. If it refutes the checkpoint, its result is dropped and it runs once more.
pub(in crate::check) fn with_checkpoint<T>(
    scale: &Scale,
    instance: &Arc<Instance>,
    check: impl Fn(&Arc<Instance>) -> T,
) -> T {
    let Some(checkpoint) = &scale.checkpoint else { return check(instance) };
    if !checkpoint.borrow().is_in_use() {
        agree_on_levels(scale, checkpoint);
    }
    let recorder = Arc::new(Recorder::new(Arc::clone(&instance.machine)));
    let recorded = Arc::new(Instance { machine: recorder.clone(), ..Instance::clone(instance) });
    scale.recorder.replace(Some(recorder));
    let mut found = check(&recorded);
    if let Some(reason) = scale.take_refutation() {
        checkpoint.borrow_mut().discard(reason);
        found = check(&recorded);
    }
    scale.recorder.take();
    found
}

/// All processes resume the levels that process 0 has found. They may have opened the folder at
/// different times, while another run was adding to it.
fn agree_on_levels(scale: &Scale, checkpoint: &RefCell<Checkpoint>) {
    let mut checkpoint = checkpoint.borrow_mut();
    let own_segments = checkpoint.segments();
    let stale = checkpoint.stale().map(str::to_owned);
    let (segments, stale) = scale.all((own_segments.clone(), stale)).swap_remove(0);
    let programs = scale.all(Program::running());
    let difference = programs.iter().find_map(|program| program.difference(programs[0]));
    let mut adopted = Ok(());
    if let Some(reason) = stale {
        checkpoint.discard(reason);
    } else if let Some(reason) = difference
        && !segments.is_empty()
    {
        checkpoint.discard(reason);
    } else if segments != own_segments {
        adopted = checkpoint.adopt(&segments);
    }
    scale.fail_together(adopted);
}
