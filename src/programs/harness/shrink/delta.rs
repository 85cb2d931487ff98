//! Delta debugging of one list of a plan.

use std::ops::Range;

/// Gives the indices of a piece of a list, by the number of the piece.
pub type Pieces<'a> = &'a (dyn Fn(usize) -> Range<usize> + Sync);

/// The result of trying to leave out the pieces of a list, one at a time.
pub struct Attempt {
    /// The number of the first piece that is not needed, and has been removed.
    pub removed: Option<usize>,
    /// The length of the list after the attempt.
    pub length: usize,
}

/// Leaves out ever smaller pieces of a list, from its end. `length` is the length of the list.
/// `attempt` gets the number of pieces and their indices, and removes the first that it can.
pub fn leave_out(mut length: usize, attempt: &mut dyn FnMut(usize, Pieces<'_>) -> Attempt) {
    let mut size = length;
    while size > 0 {
        let mut end = length;
        loop {
            let piece =
                |number: usize| end.saturating_sub((number + 1) * size)..end - number * size;
            let result = attempt(end.div_ceil(size), &piece);
            length = result.length;
            let Some(number) = result.removed else { break };
            end = piece(number).start.min(length);
        }
        size = size.min(length);
        size = if size == 1 { 0 } else { size.div_ceil(2) };
    }
}
