//! Delta debugging (Zeller and Hildebrandt, *Simplifying and Isolating Failure-Inducing Input*,
//! 2002): shrinks a failing input by removing chunks of decreasing length, down to single elements.

use std::ops::Range;

/// Tries to remove chunks of between `shortest` and `longest` elements, starting from the end.
/// `count` returns the current number of elements. `without` removes a chunk if the rest still
/// shows the failure.
///
/// A chunk that was kept may still be removed later, as part of another chunk.
pub fn leave_out<S>(
    it: &mut S,
    (shortest, longest): (usize, usize),
    count: impl Fn(&S) -> usize,
    mut without: impl FnMut(&mut S, Range<usize>),
) {
    let mut length = count(it).min(longest);
    while length >= shortest.max(1) {
        let mut end = count(it);
        while end > 0 {
            end = end.min(count(it));
            let begin = end.saturating_sub(length);
            without(it, begin..end);
            end = begin;
        }
        length = if length == 1 { 0 } else { length.div_ceil(2) };
    }
}
