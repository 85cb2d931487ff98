//! When the tries of a long check run: each time that its transitions have doubled.
//!
//! With one thread, a try runs between two levels, and its find ends the search there. Further
//! threads would have to wait. So with them, the tries get their own, and the search goes on.
//! A find cancels the search, which is then repeated up to the level of that try. The levels are
//! the same with any number of threads, and so the report is, too.

use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};

use crate::check::Watch;
use crate::process;

/// The number of transitions from which a search counts as long. They take about a second.
const LONG: u64 = 1_000_000;

/// The tries get `1 / SHARE` of the search's work.
const SHARE: u64 = 10;

/// Runs a search with tries on this thread. A try takes its work, and returns whether it has found
/// a violation. Returns the report, and the transitions of all levels.
pub(super) fn between_levels<R>(
    search: &dyn Fn(Watch<'_>) -> R,
    make_try: &mut dyn FnMut(u64) -> bool,
) -> (R, u64) {
    let (searched, at_last_try, has_find) = (Cell::new(0), Cell::new(0), Cell::new(false));
    let make_try = RefCell::new(make_try);
    let after_level = &|transitions| {
        let all = searched.get() + transitions as u64;
        searched.set(all);
        if !has_find.get() && all >= LONG.max(2 * at_last_try.get()) {
            has_find.set(make_try.borrow_mut()((all - at_last_try.replace(all)) / SHARE));
        }
        has_find.get()
    };
    let report = search(Watch { after_level, is_cancelled: None });
    (report, searched.get())
}

/// Has the result of [`between_levels`], but makes the tries on another thread.
pub(super) fn beside_levels<R>(
    search: &dyn Fn(Watch<'_>) -> R,
    make_try: &mut (dyn FnMut(u64) -> bool + Send),
) -> (R, u64) {
    let has_find = &Arc::new(AtomicBool::new(false));
    let (result, successful_try) = std::thread::scope(|scope| {
        let (orders, queue) = mpsc::channel();
        let tries = process::stack::spawn(scope, move || {
            queue.iter().position(make_try).inspect(|_| has_find.store(true, Ordering::Relaxed))
        });
        let until_find = |watch: Watch<'_>| search(Watch { is_cancelled: Some(has_find), ..watch });
        let result = between_levels(&until_find, &mut |work| orders.send(work).is_err());
        drop(orders);
        (result, tries.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    let Some(successful_try) = successful_try else { return result };
    let mut numbers = 0..;
    between_levels(search, &mut |_| numbers.next() == Some(successful_try))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_stops_at_the_same_level_wherever_the_tries_run() {
        let search = |watch: Watch<'_>| (1..=20).find(|_| (watch.after_level)(500_000));
        for (needed, level) in [(1, Some(2)), (200_000, Some(8)), (u64::MAX, None)] {
            let expected = (level, level.unwrap_or(20) * 500_000);
            assert_eq!(between_levels(&search, &mut |work| work >= needed), expected);
            assert_eq!(beside_levels(&search, &mut |work| work >= needed), expected);
        }
    }
}
