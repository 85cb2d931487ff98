//! Simulates a user of the trace viewer (`--html`) in headless Chromium. The user steps through
//! four counterexamples, clicks their events, filters them, and looks at them on a phone. Synthetic
//! runs add the extreme sizes, all kinds of fault, and texts that look like markup.
//!
//! Each visit also has to fail on pages with injected bugs.

mod calls;
mod runs;
mod user;

use std::path::Path;

use seedbed::judge::report::markup;
use serde_json::Value;

use crate::common::{command, read, temporary};
use user::{DOWN, END, ENTER, ESCAPE, HOME, LEFT, RIGHT, Seen, TAB, UP, User, element, row};

type Visit = fn(&mut User) -> Seen;

/// A part of the page, its replacement, and what the user then misses.
type Bug = (&'static str, &'static str, &'static str);

const HOSTILE: &str = "</script><img src=x onerror=\"failure='markup'\"><!--&amp;";

const ACTING: &str = ".tv-card.tv-acting";
const STATUS: &str = ".tv-status-line";

/// Runs the command, and returns the page that it writes.
fn page(file: &Path, args: &[&str]) -> String {
    let ran = command(args).arg("--html").arg(file).output().expect("seedbed runs");
    assert!(ran.status.code().is_some_and(|code| code != 2), "{ran:?}");
    read(file)
}

/// A page with another run in it, escaped as the command escapes it.
fn with_run(page: &str, run: &Value) -> String {
    let (before, rest) = page.split_once("id=\"data\">").expect("the page has data");
    let (_, after) = rest.split_once("</script>").expect("the data ends");
    format!("{before}id=\"data\">{}</script>{after}", markup::page("{data}", &[], run))
}

#[test]
#[ignore = "needs chromium"]
fn the_viewer_shows_runs() {
    let folder = temporary();
    let file = folder.path().join("page.html");
    let checked = |scenario| page(&file, &["check", scenario]);
    let (lease, raft) = (checked("lease-lock/unfenced"), checked("raft/ignores-log"));
    let (lasso, recipe) = (checked("stable-leader/no-pre-vote"), checked("look-aside/no-token"));
    let simulated = page(&file, &["replay", "lease-lock/unfenced", "--seed", "5"]);
    let synthetic = |run| with_run(&lease, &run);
    let visits: [(&str, Visit, &[Bug]); 13] = [
        (&lease, opens_at_the_violation, OPENING_BUGS),
        (&lease, steps_through, STEPPING_BUGS),
        (&lease, clicks_and_filters, FILTERING_BUGS),
        (&lease, finds_each_card_in_its_place, CARD_BUGS),
        (&raft, reads_the_states, STATE_BUGS),
        (&raft, uses_a_phone_at_night, PHONE_BUGS),
        (&lasso, follows_a_lasso, &[("this.cycle(),", "", "the bracket of the cycle")]),
        (&recipe, follows_a_recipe, &[]),
        (&simulated, unfolds, &[("this.unfolded.add(step)", "{}", "the unfolded steps")]),
        (&synthetic(runs::faults(HOSTILE)), sees_faults_and_no_markup, FAULT_BUGS),
        (&synthetic(runs::ring("node", 25, 10_000)), steps_through_a_long_run, LONG_RUN_BUGS),
        (&synthetic(runs::ring("node", 64, 63)), sees_64_lanes, &[]),
        (&synthetic(runs::ring("node", 1, 0)), sees_a_run_without_steps, &[]),
    ];
    makes_visits(&file, &visits);
}

#[test]
#[ignore = "needs chromium"]
fn the_viewer_shows_calls_and_folds_ticks() {
    let folder = temporary();
    let file = folder.path().join("page.html");
    let checked = page(&file, &["check", "abd/hasty"]);
    let simulated = page(&file, &["replay", "abd/hasty", "--seed", "7"]);
    let synthetic = |run| with_run(&checked, &run);
    let visits: [(&str, Visit, &[Bug]); 6] = [
        (&simulated, calls::compares_two_distant_calls, calls::SEED_BUGS),
        (&simulated, calls::sees_faults_and_the_longest_order, calls::ORDER_BUGS),
        (&synthetic(runs::many_calls()), calls::moves_among_many_calls, calls::MANY_CALLS_BUGS),
        (&synthetic(runs::faults(HOSTILE)), calls::sees_no_markup, &[]),
        (&synthetic(runs::ring("node", 2, 2)), calls::finds_no_calls, &[]),
        (&checked, calls::unfolds_ticks, calls::TICK_BUGS),
    ];
    makes_visits(&file, &visits);
}

/// Visits each page as it is, and then with each of its bugs.
fn makes_visits(file: &Path, visits: &[(&str, Visit, &[Bug])]) {
    let mut user = User::new(file);
    for &(page, visit, bugs) in visits {
        let mut visited = |page: &str| {
            std::fs::write(file, page).expect("it can be written");
            user.opens("");
            visit(&mut user).and_then(|()| user.sees_no_error())
        };
        visited(page).expect("the page works");
        for (part, broken, noticed) in bugs {
            assert!(page.contains(part), "the page has no {part}");
            let failure = visited(&page.replacen(part, broken, 1)).expect_err(noticed);
            assert!(failure.contains(noticed), "{part} was broken, and {failure}");
        }
    }
}

const OPENING_BUGS: &[Bug] = &[
    ("this.step = run.last", "this.step = 0", "the last step"),
    ("Math.round(left + this.pitch / 2)", "left + this.pitch", "on its lane"),
];

fn opens_at_the_violation(user: &mut User) -> Seen {
    user.is_at("the last step", 11)?;
    user.reads("the scenario", "h1", "lease-lock/unfenced")?;
    user.reads("the property", ".tv-verdict", "Violated: writes land in grant order")?;
    user.reads("the reason", ".tv-reason", "a write of lease 1 lands after one of 2")?;
    user.sees_lanes(&["server", "store", "client 1", "client 2"])?;
    user.reads("the late write", &row(11), "store gets Write { token: 1")?;
    user.sees_event(11, "store")?;
    user.reads("a result", &row(3), "returns Granted { token: 1 }")?;
    user.reads("the point of no return", &row(10), "point of no return")?;
    user.counts("the calls", ".tv-bar", 4)?;
    user.counts("the delivered messages", ".tv-message.tv-delivered", 6)?;
    user.counts("the messages in flight", ".tv-message.tv-in-flight", 2)?;
    user.reads("the violation at the end", ".tv-ending", "writes land in grant order")?;
    user.reads("a violated property", ".tv-property", "violated")?;
    user.sees_everything_fit()
}

const STEPPING_BUGS: &[Bug] = &[
    ("ArrowLeft: -1", "ArrowLeft: 1", "a step back"),
    ("history.replaceState", "void ", "the step in the address"),
    ("viewer.goTo(this.slider.valueAsNumber)", "{}", "the step of the slider"),
    ("viewer.show(stepInAddress());", "", "the step of a new address"),
];

fn steps_through(user: &mut User) -> Seen {
    user.presses(&[LEFT]);
    user.is_at("a step back", 10)?;
    user.browser.sees("the step in the address", "location.hash === '#step=10'")?;
    user.reads("a property that still holds", ".tv-property", "holds")?;
    user.reads("the late write in flight", ".tv-flights", "client 1 → store: Write { token: 1")?;
    user.presses(&[HOME, RIGHT, DOWN, DOWN, UP]);
    user.is_at("the second step", 2)?;
    user.reads("a timer", ACTING, "timer: lease timer")?;
    user.clicks(".tv-next")?;
    user.is_at("the next step", 3)?;
    user.presses(&[TAB, END, LEFT]);
    user.browser.sees("the focus on the slider", "document.activeElement.type === 'range'")?;
    user.is_at("the step of the slider", 10)?;
    user.edits_address("#step=4");
    user.is_at("the step of a new address", 4)?;
    user.clicks(".tv-detail button")?;
    user.is_at("the step that the details name", 10)?;
    user.loads("#step=7");
    user.is_at("the step of a link", 7)
}

const FILTERING_BUGS: &[Bug] = &[
    ("if (!past[index]) continue;", "", "the causes"),
    ("!this.hiddenLanes.has(node)", "true", "the steps of the other lanes"),
    ("this.searchTexts[index].includes(phrase)", "true", "the steps that match"),
];

fn clicks_and_filters(user: &mut User) -> Seen {
    let all = Vec::from_iter(0..=11);
    user.clicks_step(7)?;
    user.is_at("the clicked step", 7)?;
    user.sees_rows("the causes", &[1, 2, 4, 6, 7])?;
    user.reads("the number of causes", STATUS, "Step 7 has 4 causes")?;
    user.clicks(".tv-fold-rest")?;
    user.reads("a fold of the rest", ".tv-fold", "4 steps that are not causes (8 to 11)")?;
    user.presses(&[ESCAPE]);
    user.sees_rows("no highlight", &all)?;
    user.presses(&[UP, UP, ENTER]);
    user.sees_rows("a highlight by keyboard", &[1, 2, 3, 5])?;
    user.presses(&[ESCAPE]);
    user.toggles_lane("client 2")?;
    user.sees_lanes(&["server", "store", "client 1"])?;
    user.sees_rows("the steps of the other lanes", &[0, 1, 2, 3, 4, 5, 7, 10, 11])?;
    user.toggles_lane("client 2")?;
    user.searches("STORE write");
    user.sees_rows("the steps that match", &[10, 11])?;
    user.presses(&[ENTER, DOWN]);
    user.is_at("the next match", 10)?;
    user.searches("nowhere");
    user.reads("that nothing matches", STATUS, "No step matches")?;
    user.presses(&[ESCAPE]);
    user.sees_rows("no filter", &all)
}

const CARD_BUGS: &[Bug] = &[
    ("[...shown, ...involved]", "[...involved, ...shown]", "the order of the cards"),
    ("this.keepHeights(cards);", "", "the places of the cards"),
    ("section.scrollTop +=", "void", "the acting node on a low screen"),
];

fn finds_each_card_in_its_place(user: &mut User) -> Seen {
    let cards = "[...document.querySelectorAll('.tv-card')]";
    let in_order = format!("{cards}.map(card => card.dataset.node).join() === '0,1,2,3'");
    user.browser.emulates((1366, 1400), false);
    user.loads("");
    for _ in 0..11 {
        user.presses(&[LEFT]);
        user.browser.sees("the order of the cards", &in_order)?;
    }
    let places = format!("{cards}.map(card => card.getBoundingClientRect().top).join()");
    let has_not_moved = format!("{places} === {}", user.browser.value(&places));
    for _ in 0..11 {
        user.presses(&[RIGHT]);
        user.browser.sees("the places of the cards", &has_not_moved)?;
    }
    user.browser.emulates((1366, 500), false);
    user.loads("#step=8");
    user.sees_on_screen("the acting node on a low screen", &format!("{ACTING} h3"), 1)
}

const STATE_BUGS: &[Bug] = &[
    ("Math.max(0, step - 1)", "step", "a changed field"),
    ("(path, summary, changed,", "(path, summary, false,", "a change deep in the tree"),
];

fn reads_the_states(user: &mut User) -> Seen {
    let changed = format!("{ACTING} .tv-changed");
    user.sees_lanes(&["server 1", "server 2", "server 3"])?;
    user.reads("the compared values", ".tv-verdict", "server 1 has NoOp { term: 1 }")?;
    user.reads("the acting node", &format!("{ACTING} h3"), "server 2")?;
    user.reads("a changed field", &changed, "commit_index: 0 → 1")?;
    user.counts("no other change", ".tv-card .tv-changed", 2)?;
    user.presses(&[UP]);
    user.reads("a long label", &row(9), "server 3 gets AppendEntries { term: 2")?;
    user.sees_everything_fit()?;
    let on_disk = format!("{ACTING} .tv-surroundings .tv-branch .tv-changed");
    user.reads("a change deep in the tree", &on_disk, "current_term: 1 → 2")?;
    user.clicks_step(6)?;
    user.reads("a new role", &changed, "role: follower → candidate")?;
    user.sees_rows("the past of the second election", &[1, 2, 6])?;
    user.presses(&[ESCAPE]);
    user.searches("election timeout fires");
    user.sees_rows("the elections", &[1, 6])?;
    user.toggles_lane("server 1")?;
    user.sees_rows("one election", &[6])
}

const PHONE_BUGS: &[Bug] = &[
    ("prefers-color-scheme: dark", "print", "light text on a dark page"),
    (".tv-sentence strong {", ".tv-sentence { white-space: nowrap;", "whole labels"),
];

fn uses_a_phone_at_night(user: &mut User) -> Seen {
    user.browser.emulates((400, 850), true);
    user.loads("");
    let red = |colour| format!("getComputedStyle({}).{colour}.match(/\\d+/)[0]", element(".tv"));
    let is_dark = format!("{} < 60 && {} > 200", red("backgroundColor"), red("color"));
    user.browser.sees("light text on a dark page", &is_dark)?;
    user.sees_everything_fit()?;
    user.is_at("the violation on the first screen", 10)?;
    user.sees_event(10, "server 2")?;
    let edges = |selector| format!("{}.getBoundingClientRect()", element(selector));
    let is_below = format!("{}.top >= {}.bottom", edges(".tv-inspector"), edges(".tv-diagram"));
    user.browser.sees("the states below the diagram", &is_below)?;
    user.clicks(".tv-more")?;
    let explanation = element(".tv-explanation");
    user.browser.sees("more details", &format!("{explanation}.clientHeight > 100"))?;
    user.clicks(".tv-previous")?;
    user.reads("the step before", ".tv-summary", "Step 9")
}

fn follows_a_lasso(user: &mut User) -> Seen {
    user.is_at("the end of the cycle", 98)?;
    user.counts("the bracket of the cycle", ".tv-cycle", 1)?;
    user.reads("what repeats", ".tv-ending", "Steps 31 to 98 repeat for ever")?;
    user.clicks(".tv-reason button")?;
    user.presses(&[RIGHT]);
    user.is_at("the first step of the cycle", 31)?;
    user.reads("where the cycle begins", &row(31), "the cycle begins")?;
    user.reads("an undecided property", ".tv-property", "pending")?;
    user.reads("when a timer is due", ACTING, "heartbeat timer, due at time 5")?;
    user.counts("the band", ".tv-band", 1)?;
    user.counts("the blocked links", ".tv-band-top .tv-cut", 5)?;
    user.reads("who is cut from whom", &row(7), "blocks server 1 ↔ server 3")?;
    user.clicks_step(5)?;
    user.sees_rows("the past of an acknowledgement", &[2, 3, 5])?;
    user.presses(&[ESCAPE]);
    user.searches("election timeout fires");
    user.sees_rows("the elections", &[18, 49, 86])?;
    user.toggles_lane("server 3")?;
    user.sees_rows("the election of the other leader", &[49])
}

fn follows_a_recipe(user: &mut User) -> Seen {
    user.sees_lanes(&["cache", "second cache", "database", "client 1", "client 2"])?;
    user.reads("the stale value", ".tv-verdict", "the cache has 0, but the database has 1")?;
    user.reads("the new item", ".tv-changed", "Item { value: \"0\"")?;
    user.clicks_step(6)?;
    user.reads("the request that the recipe waits for", ACTING, "awaits: Read → set { key")?;
    user.reads("a mark", &row(6), "a fill has its value")?;
    user.sees_rows("the past of the read", &[2, 3, 4, 5, 6])?;
    user.presses(&[ESCAPE, DOWN]);
    user.reads("the write on the disk", ACTING, "disk: empty → Row { value: 1 }")?;
    user.toggles_lane("cache")?;
    user.searches("not_found");
    user.sees_rows("the misses", &[4, 10])
}

fn unfolds(user: &mut User) -> Seen {
    user.is_at("the violation", 136)?;
    user.reads("a fold", &row(119), "17 steps that don't matter (119 to 135)")?;
    user.presses(&[UP, UP]);
    user.is_at("the step before the fold", 118)?;
    user.presses(&[DOWN, ENTER]);
    user.counts("the unfolded steps", &row(134), 1)?;
    user.clicks(".tv-folds")?;
    user.counts("no fold", ".tv-fold", 0)?;
    user.clicks(".tv-folds")?;
    user.clicks_step(119)?;
    user.counts("the steps that a click unfolds", &row(120), 1)?;
    user.loads("#step=125");
    user.is_at("a folded step that a link names", 125)
}

const FAULT_BUGS: &[Bug] = &[
    (
        "element.append(child)",
        "child.at ? element.innerHTML += child : element.append(child)",
        "no markup",
    ),
    ("this.lanes.slots.get(call) ?? 0", "0", "concurrent calls side by side"),
];

fn sees_faults_and_no_markup(user: &mut User) -> Seen {
    user.browser.sees("no markup", "document.images.length === 0")?;
    user.clicks(".tv-lane-menu summary")?;
    let heading = "h1 .tv-about .tv-facts .tv-reason .tv-detail .tv-choice .tv-lane-name";
    let rest = ".tv-sentence .tv-note-mark .tv-remark .tv-ending .tv-card .tv-key .tv-property";
    for selector in heading.split(' ').chain(rest.split(' ')) {
        user.reads(&format!("the text of {selector}"), selector, HOSTILE)?;
    }
    for shape in [
        ".tv-outage.tv-paused",
        ".tv-outage.tv-down",
        ".tv-event .tv-bolt",
        ".tv-message.tv-lost .tv-cross",
        ".tv-message.tv-duplicate",
        ".tv-partition .tv-wall",
        ".tv-bar.tv-contradicts",
    ] {
        user.counts(shape, shape, 1)?;
    }
    user.reads("the sides of the partition", &row(3), &format!("side A: {HOSTILE} 0; side B"))?;
    user.reads("a crashed node", ".tv-card .tv-status", "down")?;
    let places = "[...document.querySelectorAll('.tv-bar')].map(bar => bar.getBBox().x)";
    user.browser.sees("concurrent calls side by side", &format!("new Set({places}).size === 2"))
}

const LONG_RUN_BUGS: &[Bug] = &[("tvOverscan = 240", "tvOverscan = 9000", "a small document")];

fn steps_through_a_long_run(user: &mut User) -> Seen {
    let is_small = "document.querySelectorAll('*').length < 1000";
    user.browser.sees("a small document", is_small)?;
    user.is_at("the end of a long run", 10_000)?;
    user.edits_address("#step=5000");
    user.presses(&[DOWN, DOWN, ENTER]);
    user.is_at("the middle of a long run", 5002)?;
    user.sees_event(5002, "node 2")?;
    user.reads("a state", ACTING, "node of step 4977 → node of step 5002")?;
    user.reads("all causes", STATUS, "5,002 causes")?;
    user.presses(&[HOME]);
    user.is_at("the start of a long run", 0)?;
    user.browser.value(&format!("{}.scrollTop = 28 * 700", element(".tv-diagram")));
    user.browser.waits_for("the rows that were scrolled to", &element(&row(705)));
    user.clicks_step(705)?;
    user.is_at("a step that was scrolled to", 705)?;
    user.browser.sees("a document that stays small", is_small)
}

fn sees_64_lanes(user: &mut User) -> Seen {
    user.counts("every lane", ".tv-lane-name", 64)?;
    user.counts("every node", ".tv-card", 64)?;
    user.counts("every event", ".tv-event", 63)?;
    user.sees_event(63, "node 63")?;
    let name = element(".tv-lane-name.tv-acting");
    let is_uncovered = format!(
        "(box => {name}.contains(document.elementFromPoint(box.x + 9, box.y + 9)))\
         ({name}.getBoundingClientRect())"
    );
    user.browser.sees("the last lane, scrolled into view", &is_uncovered)?;
    user.sees_everything_fit()
}

fn sees_a_run_without_steps(user: &mut User) -> Seen {
    user.presses(&[DOWN, UP, END, ENTER]);
    user.is_at("the start", 0)?;
    user.reads("the verdict", ".tv-verdict", "No violation")?;
    user.reads("the first state", ".tv-card", "node of step 0")?;
    user.sees_lanes(&["node 0"])
}
