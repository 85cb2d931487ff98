//! Simulates a user of `guarantees.html` in headless Chromium. The user filters the matrix, opens a
//! violated cell with the mouse, with the keyboard and from a link, steps through its trace in the
//! viewer, and saves it.
//!
//! Each visit also has to fail on pages with injected bugs.

use std::path::{Path, PathBuf};

use serde_json::json;

use crate::chromium::Browser;
use crate::common::{seedbed, temporary};

const CELL: &str = "document.querySelector('[data-key=\"abd/volatile~crash\"]')";
const PANEL: &str = "document.querySelector('#panel')";
const VIEWER: &str = "document.querySelector('#panel .tv')";

/// The address of `CELL` at its fourth step.
const LINK: &str = "#open=abd/volatile~crash&step=4";

/// What a user does on the page. It fails with the first thing that the user does not see.
type Visit = fn(&mut Browser, &Path) -> Result<(), String>;

/// A part of the page, its replacement, and what the user then misses.
type Bug = (&'static str, &'static str, &'static str);

const VISITS: [(Visit, &[Bug]); 4] = [
    (
        filters,
        &[
            ("!lineMatches(line, words, shown)", "false", "the filter's one scenario"),
            ("...plotsOf(rows)", "", "how many seeds it takes"),
            ("this.table.dataset.faded =", "", "no violated cell any more"),
        ],
    ),
    (
        opens_a_cell,
        &[
            ("\n.frame {", ".frame { pointer-events: none;", "hidden, or covered"),
            ("&.with-viewer {", "&.unused {", "a viewer that has room"),
            ("seedbed replay ${file}", "", "the command"),
            ("this.noteStep(step)", "{}", "the step in the address"),
        ],
    ),
    (
        follows_a_link,
        &[
            ("step: step ?? undefined", "step: undefined", "the step of the link"),
            ("this.matrix.focus(key)", "", "the focus on the cell"),
        ],
    ),
    (uses_the_keyboard, &[("button?.focus();", "", "the next cell that has a verdict")]),
];

/// Checks the visible text of the page.
fn shows(text: &str) -> String {
    format!("document.body.innerText.includes({})", json!(text))
}

fn made_page(folder: &Path) -> PathBuf {
    let out = folder.display().to_string();
    let scenarios = ["abd/no-write-back", "abd/volatile"];
    let ran = seedbed(&["run", scenarios[0], scenarios[1], "--seeds", "22..30", "--out", &out]);
    assert!(ran.status.code().is_some_and(|code| code != 2), "{ran:?}");
    folder.join("guarantees.html")
}

fn open(browser: &mut Browser, page: &Path, fragment: &str) {
    if !fragment.is_empty() {
        // An address that differs only in its fragment would not load the page again.
        browser.open("about:blank");
    }
    browser.open(&format!("file://{}{fragment}", page.display()));
    browser.waits_for("a loaded page", "document.readyState === 'complete' && guarantees");
}

/// Filters by words and by verdicts.
fn filters(browser: &mut Browser, page: &Path) -> Result<(), String> {
    let rows = "[...document.querySelectorAll('tbody tr')].filter(row => row.checkVisibility())";
    open(browser, page, "");
    browser.sees("both scenarios", &format!("{rows}.length === 2"))?;
    browser.sees("a closed panel", &format!("!{PANEL}.checkVisibility()"))?;
    browser.click("document.querySelector('#query')")?;
    browser.types("volatile loss");
    browser.sees("the filter's one scenario", &format!("{rows}.length === 1"))?;
    browser.sees("how many there are", &shows("1 of 2 scenarios"))?;
    browser.sees("how many seeds it takes", "document.querySelector('.plot.seeds i')")?;
    browser.click("document.querySelector('.chip.broken')")?;
    let is_faded = format!("getComputedStyle({CELL}).opacity < 0.5");
    browser.sees("no violated cell any more", &is_faded)?;
    browser.click("document.querySelector('#query')")?;
    browser.types(" skew");
    browser.sees("that no cell matches", &shows("Nothing matches."))?;
    browser.sees("the filters", "location.hash.includes('q=volatile+loss+skew&show=')")
}

/// Clicks a violated cell, goes back one step, and closes the panel.
fn opens_a_cell(browser: &mut Browser, page: &Path) -> Result<(), String> {
    open(browser, page, "");
    browser.click(CELL)?;
    let last = format!("{CELL}.innerText.slice('✗ '.length)");
    browser.sees("the viewer at the last step", &format!("{VIEWER}.dataset.step === {last}"))?;
    let size = format!("{VIEWER}.getBoundingClientRect()");
    let has_room = format!("{size}.height > 0.8 * innerHeight && {size}.width > 0.9 * innerWidth");
    browser.sees("a viewer that has room", &has_room)?;
    browser.sees("the reason", &format!("{VIEWER}.innerText.includes('no order explains')"))?;
    browser.sees("the fault", &format!("{VIEWER}.innerText.includes('crashes')"))?;
    browser.sees("the command", &shows("seedbed replay abd-volatile-crash.json"))?;
    browser.presses("ArrowLeft", 37);
    browser.sees("an earlier step", &format!("Number({VIEWER}.dataset.step) < {last}"))?;
    let address = format!("'#open=abd/volatile~crash&step=' + {VIEWER}.dataset.step");
    browser.sees("the step in the address", &format!("location.hash === {address}"))?;
    browser.click("document.querySelector('#panel .close')")?;
    browser.sees("the panel closed again", &format!("!{PANEL}.open && !location.hash"))
}

/// Opens the address of a step, and goes on to the matrix.
fn follows_a_link(browser: &mut Browser, page: &Path) -> Result<(), String> {
    open(browser, page, LINK);
    browser.sees("the step of the link", &format!("{VIEWER}.dataset.step === '4'"))?;
    browser.presses("Escape", 27);
    browser.sees("the panel closed again", &format!("!{PANEL}.open && !location.hash"))?;
    browser.sees("the focus on the cell", &format!("document.activeElement === {CELL}"))
}

/// Goes from the filter to the matrix, past an empty cell, and opens a cell that holds.
fn uses_the_keyboard(browser: &mut Browser, page: &Path) -> Result<(), String> {
    let focused = |key: &str| format!("document.activeElement.dataset.key === '{key}'");
    open(browser, page, "");
    // The filter and the six chips come first.
    for _ in 0..8 {
        browser.presses("Tab", 9);
    }
    browser.sees("the first cell", &focused("abd/no-write-back~none"))?;
    browser.presses("ArrowDown", 40);
    for _ in 0..8 {
        browser.presses("ArrowRight", 39);
    }
    browser.sees("the next cell that has a verdict", &focused("abd/volatile~pause"))?;
    browser.presses(" ", 32);
    browser.sees("its evidence", &format!("{PANEL}.innerText.includes('Holds in all of')"))
}

fn assert_saved_trace_replays(browser: &mut Browser, page: &Path) {
    open(browser, page, LINK);
    let link = "document.querySelector('#panel a[download]').href.split(',')[1]";
    let saved = browser.value(&format!("decodeURIComponent({link})"));
    let trace = page.with_file_name("saved.json");
    std::fs::write(&trace, saved.as_str().expect("a file")).expect("it can be written");
    let replayed = seedbed(&["replay", &trace.display().to_string()]);
    assert!(replayed.status.success(), "what the page offers to save is a trace: {replayed:?}");
}

/// A trace without data for the viewer is listed, and the page says why.
fn assert_text_replaces_viewer(browser: &mut Browser, page: &Path, text: &str) {
    let without_viewer = text.replace("\"viewer\":", "\"why_text_only\":\"it is long\",\"_\":");
    std::fs::write(page, without_viewer).expect("it can be written");
    open(browser, page, LINK);
    let steps = format!("{CELL}.innerText === '✗ ' + {PANEL}.querySelectorAll('li').length");
    browser.sees("every step", &steps).expect("the page lists the trace");
    browser.sees("why", &shows("shown as text only: it is long.")).expect("the page says why");
}

fn assert_fits_a_dark_phone(browser: &mut Browser, page: &Path) {
    browser.emulates((400, 800), true);
    open(browser, page, LINK);
    let size = format!("{VIEWER}.getBoundingClientRect()");
    for (what, condition) in [
        ("no overflow", "document.documentElement.scrollWidth <= 400".to_owned()),
        ("a viewer that has room", format!("{size}.width > 380 && {size}.height > 700")),
        ("a dark panel", format!("getComputedStyle({PANEL}).background.match(/\\d+/)[0] < 64")),
    ] {
        browser.sees(what, &condition).expect("the page fits");
    }
}

#[test]
#[ignore = "needs chromium"]
fn the_page_of_guarantees_works_from_a_file() {
    let folder = temporary();
    let page = made_page(folder.path());
    let text = std::fs::read_to_string(&page).expect("it was written");
    let mut browser = Browser::start();
    for (visit, _) in VISITS {
        visit(&mut browser, &page).expect("the page works");
    }
    let needing_their_fault = "document.querySelectorAll('#matrix .broken').length";
    let is_shared = format!("guarantees.counterexamples.length === {needing_their_fault}");
    browser.sees("each trace once", &is_shared).expect("cells with equal traces share them");
    assert_saved_trace_replays(&mut browser, &page);
    assert_text_replaces_viewer(&mut browser, &page, &text);
    for (visit, bugs) in VISITS {
        for (part, broken, noticed) in bugs {
            assert_eq!(text.matches(part).count(), 1, "the page must have {part} once");
            std::fs::write(&page, text.replace(part, broken)).expect("it can be written");
            let failure = visit(&mut browser, &page).expect_err(noticed);
            assert!(failure.contains(noticed), "{part} was broken, and {failure}");
        }
    }
    std::fs::write(&page, text).expect("it can be written");
    assert_fits_a_dark_phone(&mut browser, &page);
}
