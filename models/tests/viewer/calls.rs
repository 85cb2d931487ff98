//! Visits of the view of the calls, and of a run with ticks.

use super::user::{C, DOWN, END, ENTER, ESCAPE, HOME, LEFT, RIGHT, Seen, UP, User, row};
use super::{Bug, HOSTILE};

const SELECTED: &str = ".tv-call[aria-selected=true]";
const MARKED: &str = ".tv-call.tv-contradicts";
const MARKED_LABELS: &str = ".tv-call.tv-contradicts .tv-call-label";

/// Checks that one bar ends before another begins exactly if its call does.
fn sees_real_time_order(user: &mut User) -> Seen {
    let is_ordered = "(() => {
        const { calls } = JSON.parse(document.getElementById('data').textContent);
        const boxes = calls.map(({ id }) =>
            document.querySelector(`.tv-call[title^='${id} ']`).getBoundingClientRect());
        return calls.every((call, one) => calls.every(({ invoked }, other) => other <= one
            || boxes[one].right <= boxes[other].left === (call.ended ?? Infinity) <= invoked));
    })()";
    user.browser.sees("a bar for each call, in real-time order", is_ordered)
}

pub const SEED_BUGS: &[Bug] = &[
    ("one.step - other.step", "0", "real-time order"),
    ("{ scale = 1 } = this.trace", "scale = 1", "a time in units"),
];

pub fn compares_two_distant_calls(user: &mut User) -> Seen {
    user.clicks(".tv-to-calls")?;
    user.counts("the calls alone", ".tv-row, .tv-message", 0)?;
    sees_real_time_order(user)?;
    user.sees_on_screen("both contradicting calls", MARKED_LABELS, 2)?;
    user.reads("a contradicting call, selected", SELECTED, "⚠")?;
    user.browser.sees("the view in the address", "location.hash.endsWith('&view=calls')")?;
    user.reads("a time in units", ".tv-ended", "step 343, time 38.27")?;
    user.clicks(".tv-ended")?;
    user.reads("the response", ".tv-row.tv-current", "(contradicting call)")?;
    user.browser.emulates((400, 850), true);
    user.loads("#view=calls");
    user.sees_on_screen("both calls on a phone", MARKED_LABELS, 2)?;
    let red = "getComputedStyle(document.querySelector('.tv-call')).backgroundColor.split(' ')[1]";
    user.browser.sees("dark bars", &format!("{red} < 0.3"))?;
    user.sees_everything_fit()
}

pub const ORDER_BUGS: &[Bug] = &[
    ("this.faults = tvFaults(this.run)", "this.faults = []", "the partition"),
    ("points[index] = next;", "points[index] = index;", "each point on its call"),
    ("barsOf(it.illegal)", "[]", "the illegal call"),
];

pub fn sees_faults_and_the_longest_order(user: &mut User) -> Seen {
    user.presses(&[C]);
    user.reads("the partition", ".tv-fault-partition", "split replica 4 from the others")?;
    user.reads("a crash", ".tv-fault-down", "replica 2 is down")?;
    let are_placed = "(() => {
        const { calls, orders } = JSON.parse(document.getElementById('data').textContent);
        const dots = [...document.querySelectorAll('.tv-point')]
            .map(dot => dot.getBoundingClientRect()).map(box => [box.x + 4, box.y + 4]);
        return dots.length === orders[0].calls.length && dots.every(([x, y], place) => {
            const { id, outcome } = calls[orders[0].calls[place]];
            const bar = document.querySelector(`.tv-call[title^='${id} ']`).getBoundingClientRect();
            return x >= bar.left - 1 && (x <= bar.right + 1 || outcome === 'unknown')
                && Math.abs(y - bar.bottom) < 2 && x >= (dots[place - 1]?.[0] ?? 0);
        });
    })()";
    user.browser.sees("each point on its call, from left to right", are_placed)?;
    user.counts("the illegal call", ".tv-glyph.tv-illegal", 1)?;
    user.reads("its place in the table", ".tv-call-table .tv-current", "illegal after")?;
    user.clicks(".tv-fault-instant[title^='step 14,']")?;
    user.is_at("the step of a lost message", 14)
}

pub const MANY_CALLS_BUGS: &[Bug] = &[
    ("timeline.fit(room)", "{}", "both contradicting calls"),
    ("this.reveal(bar, element);", "", "the first call"),
];

pub fn moves_among_many_calls(user: &mut User) -> Seen {
    user.presses(&[C]);
    user.counts("every call", ".tv-call", 600)?;
    user.counts("every client", ".tv-track", 3)?;
    user.sees_on_screen("both contradicting calls", MARKED, 2)?;
    user.clicks(".tv-calls input")?;
    user.counts("every label", ".tv-call-label", 600)?;
    sees_real_time_order(user)?;
    user.presses(&[HOME]);
    user.sees_on_screen("the first call", SELECTED, 1)?;
    user.reads("a result that only looks like a failure", SELECTED, "returns failed")?;
    user.presses(&[RIGHT]);
    user.reads("a failed call", &format!("{SELECTED}.tv-call-failed"), "fails")?;
    user.presses(&[DOWN]);
    user.reads("the next client", &format!("{SELECTED}.tv-call-unknown"), "unknown outcome")?;
    user.presses(&[END]);
    user.reads("a pending call", &format!("{SELECTED}.tv-call-pending"), "is pending")?;
    user.clicks(".tv-call[title^='p1#50 ']")?;
    user.presses(&[LEFT, ENTER]);
    user.is_at("the invocation", 301)?;
    user.clicks(".tv-to-call")?;
    user.reads("the call of the step", SELECTED, "p0#50")?;
    user.searches("p2#199");
    user.counts("the calls that match", ".tv-call", 1)?;
    user.browser.types(" nowhere");
    user.presses(&[ENTER, UP, RIGHT, ENTER]);
    user.reads("that nothing matches", ".tv-calls", "No call matches")?;
    user.searches("");
    user.presses(&[ESCAPE]);
    user.counts("no filter", ".tv-call", 600)
}

pub fn sees_no_markup(user: &mut User) -> Seen {
    user.presses(&[C]);
    user.reads("the text of a bar", MARKED, HOSTILE)?;
    user.reads("the text of a fault", ".tv-fault-partition", HOSTILE)?;
    user.reads("the text of the table", ".tv-call-table", HOSTILE)?;
    user.browser.sees("no markup", "document.images.length === 0")
}

pub fn finds_no_calls(user: &mut User) -> Seen {
    user.loads("#step=1&view=calls");
    user.is_at("the steps", 1)?;
    user.counts("no switch without a use", ".tv-to-calls, .tv-ticks", 0)
}

pub const TICK_BUGS: &[Bug] = &[
    ("this.foldsTicks = folds", "this.foldsTicks = false", "no row for a tick"),
    ("if (changesRows)", "if (false)", "a tick that a link names"),
];

pub fn unfolds_ticks(user: &mut User) -> Seen {
    user.sees_rows("no row for a tick", &[0, 1, 2, 3, 4, 5, 7, 9])?;
    user.reads("the time after a tick", &row(7), "time 1")?;
    user.presses(&[UP]);
    user.is_at("the step before the tick", 7)?;
    user.edits_address("#step=6");
    user.is_at("a tick that a link names", 6)?;
    user.clicks(".tv-ticks")?;
    user.sees_rows("every tick", &Vec::from_iter(0..=9))
}
