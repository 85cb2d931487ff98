//! The condition under which a step is given up at once, such as Ctrl-C.

use std::sync::OnceLock;

static CONDITION: OnceLock<fn() -> bool> = OnceLock::new();

/// Lets each long step of this process end in [`Unsupervised`](crate::Failure::Unsupervised) while
/// `condition` holds. Only the first call counts.
pub fn cancel_steps_if(condition: fn() -> bool) {
    CONDITION.get_or_init(|| condition);
}

#[cfg(supervised)]
pub(crate) fn is_cancelled() -> bool {
    CONDITION.get().is_some_and(|condition| condition())
}
