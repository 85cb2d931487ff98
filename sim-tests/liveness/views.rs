//! With a view, the main search notices a short livelock by itself.

use seedbed::check::CheckOptions;

use super::failover::{SERVED, Silent, failover, with_view};
use super::{assert_replays, searched};

#[test]
fn a_short_cycle_of_views_is_noticed_at_once() {
    let broken = with_view(failover().with_bug(Silent));
    let report = assert_replays(&broken, SERVED);
    assert!(report.transitions < 10_000 && report.trace.len() < 30, "{report}");
    let threaded = searched(&broken, CheckOptions { threads: 3, ..CheckOptions::default() });
    assert_eq!((threaded.states, threaded.trace), (report.states, report.trace));
}

#[test]
fn a_view_takes_no_state_from_a_correct_protocol() {
    // With clocks, only a search without a view would drop dead messages.
    let [plain, viewed] =
        [failover(), with_view(failover())].map(|it| searched(&it, CheckOptions::full()));
    assert_eq!((viewed.verdict.word(), viewed.states), ("holds", plain.states));
}
