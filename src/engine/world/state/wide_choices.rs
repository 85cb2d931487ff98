//! A seed may draw one of a billion values. Whatever explores further runs from there must not list
//! them all, and can't know beforehand which step makes such a choice.

use std::cell::Cell;

use crate::world::step::next_choices;

thread_local! {
    /// The most lists of choices of a step that are listed, and whether some step has had more.
    static BOUND: Cell<(u32, bool)> = const { Cell::new((u32::MAX, false)) };
}

/// Restores the outer bound, also after a panic.
struct Outer((u32, bool));

impl Drop for Outer {
    fn drop(&mut self) {
        BOUND.set(self.0);
    }
}

/// Runs `work`, in which a step with more than `most` lists of choices has only its first ones.
/// Returns the result as an error if there was such a step.
pub fn with_choices_up_to<T>(most: u32, work: impl FnOnce() -> T) -> Result<T, T> {
    let _outer = Outer(BOUND.replace((most, false)));
    let result = work();
    if BOUND.get().1 { Err(result) } else { Ok(result) }
}

/// The list of a step's choices that follows `taken`, unless the step has too many lists.
pub(super) fn next_within_bound(taken: &[u32], arities: &[u32]) -> Option<Vec<u32>> {
    let next = next_choices(taken, arities)?;
    let (most, was_exceeded) = BOUND.get();
    let is_exceeded = arities.iter().copied().fold(1, u32::saturating_mul) > most;
    BOUND.set((most, was_exceeded || is_exceeded));
    (!is_exceeded).then_some(next)
}
