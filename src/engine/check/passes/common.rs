//! What all passes of a check share.

use crate::check::reduce::{Reduce, Reduction};
use crate::check::space::Space;
use crate::check::{CheckOptions, Checked};

/// How many states after a counterexample are searched, to show that something can't happen any
/// more: that a call is answered, a mark is emitted, or a step depends on the time.
pub(super) const STATES_AHEAD: usize = 100_000;

/// Runs one search.
pub(super) type Search<'a> = &'a dyn Fn(&Space, CheckOptions) -> Checked;

/// Searches a space that no reduction supports. The report gives `why` as the reason.
pub(super) fn unreduced(
    space: &Space,
    options: CheckOptions,
    search: Search<'_>,
    why: &str,
) -> Checked {
    let found = search(space, CheckOptions { reduce: Reduce::None, ..options });
    Checked { reduction: Reduction::unsupported(options.reduce, &found, why), ..found }
}
