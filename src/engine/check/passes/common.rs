//! What all passes of a check share.

use crate::check::reduce::{Reduce, ReductionSummary};
use crate::check::space::Space;
use crate::check::{CheckOptions, SearchResult};

/// How many states after a counterexample are searched, to show that something can't happen any
/// more: that a call is answered, a mark is emitted, or a step depends on the time.
pub(super) const STATES_AHEAD: usize = 100_000;

/// Runs one search.
pub(super) type Search<'a> = &'a dyn Fn(&Space, CheckOptions) -> SearchResult;

/// Searches a space that no reduction supports. The report gives `why` as the reason.
pub(super) fn unreduced(
    space: &Space,
    options: CheckOptions,
    search: Search<'_>,
    why: &str,
) -> SearchResult {
    let found = search(space, CheckOptions { reduce: Reduce::None, ..options });
    SearchResult { reduction: ReductionSummary::unsupported(options.reduce, &found, why), ..found }
}
