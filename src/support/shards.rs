//! The division of a job into shards, which count from 0.

use std::ops::Range;

use crate::plural::counted;

/// The part of the range `all` that belongs to the shard `index` of `count` shards.
pub fn seeds_of(index: usize, count: usize, all: &Range<u64>) -> Range<u64> {
    let bound = |index: usize| all.start + (all.end - all.start) * index as u64 / count as u64;
    bound(index)..bound(index + 1)
}

/// Checks that `indices`, which ascend strictly, are those of all `count` shards of a job.
///
/// # Errors
/// A message that names the first missing shard.
pub fn require_all(indices: &[usize], count: usize) -> Result<(), String> {
    let count = count.max(indices.len());
    match (0..count).find(|index| indices.get(*index) != Some(index)) {
        Some(missing) => Err(format!("shard {missing} of {count} is missing")),
        None => Ok(()),
    }
}

/// Reads a number from the environment; `None` if the variable is missing or empty.
fn variable(name: &str) -> Result<Option<usize>, String> {
    let text = std::env::var(name).unwrap_or_default();
    if text.trim().is_empty() {
        return Ok(None);
    }
    text.trim().parse().map(Some).map_err(|_| format!("{name}: `{text}` is not a number"))
}

/// The index of the shard, out of `shards`, that Kubernetes or Slurm has assigned to this job.
///
/// # Errors
/// If no scheduler has numbered the job, or its number does not identify a shard.
pub(crate) fn assigned_index(shards: usize) -> Result<usize, String> {
    let kubernetes = variable("JOB_COMPLETION_INDEX")?;
    let slurm = SlurmTask::of_this_job()?.map(|task| task.shard_index(shards)).transpose()?;
    match (kubernetes, slurm) {
        (Some(one), Some(other)) if one != other => Err(format!(
            "JOB_COMPLETION_INDEX means shard {one}, and SLURM_ARRAY_TASK_ID shard {other}: use I/N"
        )),
        (Some(index), _) | (None, Some(index)) => Ok(index),
        (None, None) => Err("use I/N, or set JOB_COMPLETION_INDEX or SLURM_ARRAY_TASK_ID".into()),
    }
}

/// A task of a Slurm job array.
struct SlurmTask {
    id: usize,
    /// The least and the greatest id in the array.
    first: usize,
    last: Option<usize>,
    /// The number of tasks in the array.
    count: Option<usize>,
    step: usize,
}

impl SlurmTask {
    fn of_this_job() -> Result<Option<SlurmTask>, String> {
        let Some(id) = variable("SLURM_ARRAY_TASK_ID")? else { return Ok(None) };
        Ok(Some(SlurmTask {
            id,
            first: variable("SLURM_ARRAY_TASK_MIN")?.unwrap_or(0),
            last: variable("SLURM_ARRAY_TASK_MAX")?,
            count: variable("SLURM_ARRAY_TASK_COUNT")?,
            step: variable("SLURM_ARRAY_TASK_STEP")?.unwrap_or(1).max(1),
        }))
    }

    /// An array with one task for each shard may begin at any number, and have any step. Any other
    /// array repeats some of the shards, and its ids are their indices.
    fn shard_index(&self, shards: usize) -> Result<usize, String> {
        let SlurmTask { id, first, last, step, .. } = *self;
        if id < first || last.is_some_and(|last| id > last) || !(id - first).is_multiple_of(step) {
            return Err(format!("task {id} is outside of its Slurm array: use I/N"));
        } else if self.has_all_shards(shards) {
            return Ok((id - first) / step);
        }
        match last.unwrap_or(id) {
            greatest if greatest < shards => Ok(id),
            greatest => Err(format!(
                "the Slurm array is not a range of {}, so its task ids are taken as shard \
                 numbers, but there is no shard {greatest} of {shards}: shards are numbered from 0",
                counted(shards, "task")
            )),
        }
    }

    /// Whether the array is a range with one task for each shard.
    fn has_all_shards(&self, shards: usize) -> bool {
        let length = self.last.map(|last| ((last - self.first) / self.step).saturating_add(1));
        match (length, self.count) {
            // Without its size, only an array that begins as usual is taken to be whole.
            (None, None) => self.first <= 1,
            sizes => [sizes.0, sizes.1].into_iter().flatten().all(|size| size == shards),
        }
    }
}
