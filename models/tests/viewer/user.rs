//! A user of the trace viewer: what the user does on its page, and what the user sees there.
//!
//! Elements are named by CSS selectors. A check returns an error instead of panicking, because it
//! also runs on pages with injected bugs, where it must fail.
//! Nothing here looks at the variables of the page's script.

use std::path::Path;

use serde_json::{Value, json};

use crate::chromium::Browser;

/// The first thing that the user did not see, if there is one.
pub type Seen = Result<(), String>;

/// A key, with its code.
pub type Key = (&'static str, u32);

pub const TAB: Key = ("Tab", 9);
pub const ENTER: Key = ("Enter", 13);
pub const ESCAPE: Key = ("Escape", 27);
pub const END: Key = ("End", 35);
pub const HOME: Key = ("Home", 36);
pub const LEFT: Key = ("ArrowLeft", 37);
pub const UP: Key = ("ArrowUp", 38);
pub const RIGHT: Key = ("ArrowRight", 39);
pub const DOWN: Key = ("ArrowDown", 40);
pub const C: Key = ("c", 67);
pub const SLASH: Key = ("/", 191);

const LAPTOP: (u32, u32) = (1366, 850);

pub struct User {
    pub browser: Browser,
    address: String,
    loads: u32,
}

pub fn element(selector: &str) -> String {
    format!("document.querySelector({})", json!(selector))
}

fn visible(selector: &str) -> String {
    format!("[...document.querySelectorAll({})].filter(e => e.checkVisibility())", json!(selector))
}

/// The selector of a step's row.
pub fn row(step: usize) -> String {
    format!(".tv-row[data-index='{step}']")
}

impl User {
    pub fn new(page: &Path) -> User {
        let mut browser = Browser::start();
        browser.new_page("addEventListener('error', event => { window.failure = event.message })");
        User { browser, address: format!("file://{}", page.display()), loads: 0 }
    }

    /// Loads the page anew, in a light window of a laptop's size.
    pub fn opens(&mut self, fragment: &str) {
        self.browser.emulates(LAPTOP, false);
        self.loads(fragment);
    }

    /// Loads the page anew. Each load has its own query, which tells it from the one before.
    pub fn loads(&mut self, fragment: &str) {
        self.loads += 1;
        let query = format!("?{}", self.loads);
        self.browser.open(&format!("{}{query}{fragment}", self.address));
        let loaded = format!("location.search === '{query}' && document.readyState === 'complete'");
        self.browser.waits_for("a loaded page", &loaded);
    }

    /// Changes the fragment of the address, which does not load the page again.
    pub fn edits_address(&mut self, fragment: &str) {
        let listens = "window.moved = false; addEventListener('hashchange', () => moved = true)";
        self.browser.value(listens);
        self.browser.open(&format!("{}?{}{fragment}", self.address, self.loads));
        self.browser.waits_for("a new address", "moved");
    }

    pub fn presses(&mut self, keys: &[Key]) {
        for (key, code) in keys {
            self.browser.presses(key, *code);
        }
    }

    pub fn clicks(&mut self, selector: &str) -> Seen {
        self.browser.click(&element(selector))
    }

    pub fn clicks_step(&mut self, step: usize) -> Seen {
        self.clicks(&format!("{} .tv-sentence", row(step)))
    }

    pub fn toggles_lane(&mut self, name: &str) -> Seen {
        self.clicks(".tv-lane-menu summary")?;
        let choices = visible(".tv-lane-menu label");
        self.browser.click(&format!("{choices}.find(e => e.innerText === {})", json!(name)))?;
        self.presses(&[ESCAPE]);
        Ok(())
    }

    pub fn searches(&mut self, text: &str) {
        self.presses(&[SLASH]);
        self.browser.types(text);
    }

    fn finds(&mut self, what: &str, expression: &str, expected: &Value) -> Seen {
        let found = self.browser.value(expression);
        if found == *expected { Ok(()) } else { Err(format!("not seen: {what}; found {found}")) }
    }

    /// Checks that one of the elements shows a text.
    pub fn reads(&mut self, what: &str, selector: &str, text: &str) -> Seen {
        let texts = self.browser.value(&format!("{}.map(e => e.innerText)", visible(selector)));
        let mut shown = texts.as_array().into_iter().flatten().filter_map(Value::as_str);
        let is_shown = shown.any(|shown| shown.contains(text));
        if is_shown { Ok(()) } else { Err(format!("not seen: {what}; found {texts}")) }
    }

    pub fn counts(&mut self, what: &str, selector: &str, count: usize) -> Seen {
        self.finds(what, &format!("{}.length", visible(selector)), &json!(count))
    }

    /// Checks how many of the elements are on the screen from end to end, and not covered.
    pub fn sees_on_screen(&mut self, what: &str, selector: &str, count: usize) -> Seen {
        let is_whole = "(box => [box.left + 3, box.right - 3].every(x => \
            e.contains(document.elementFromPoint(x, box.y + 9))))(e.getBoundingClientRect())";
        self.finds(
            what,
            &format!("{}.filter(e => {is_whole}).length", visible(selector)),
            &json!(count),
        )
    }

    pub fn sees_lanes(&mut self, names: &[&str]) -> Seen {
        let shown = format!("{}.map(e => e.innerText)", visible(".tv-lane-name"));
        self.finds("the names of the lanes", &shown, &json!(names))
    }

    /// Checks the numbers of the steps whose rows are neither folded nor dimmed.
    pub fn sees_rows(&mut self, what: &str, steps: &[usize]) -> Seen {
        let is_bright = "getComputedStyle(e.querySelector('.tv-sentence')).opacity === '1'";
        let rows = visible(".tv-row:not(.tv-fold)");
        let numbers = format!("{rows}.filter(e => {is_bright}).map(e => +e.firstChild.innerText)");
        self.finds(what, &numbers, &json!(steps))
    }

    /// Checks that all parts of the viewer are at a step, and that its row is on the screen.
    pub fn is_at(&mut self, what: &str, step: usize) -> Seen {
        self.reads(what, ".tv-position", &format!("Step {step} of"))?;
        self.reads(what, ".tv-summary h2", &format!("Step {step}"))?;
        self.finds(what, &format!("+{}.value", element(".tv-slider")), &json!(step))?;
        let number = element(&format!("{}[aria-selected=true] .tv-number", row(step)));
        let is_on_screen = format!(
            "(box => document.elementFromPoint(box.x + 9, box.y + 9) === {number})\
             ({number}.getBoundingClientRect())"
        );
        self.browser.sees(&format!("{what}: its row on the screen"), &is_on_screen)
    }

    /// Checks that the event of a step is drawn in its row, below the name of its lane.
    pub fn sees_event(&mut self, step: usize, lane: &str) -> Seen {
        let glyph = element(&format!(".tv-event[data-index='{step}'] .tv-glyph"));
        let name =
            format!("{}.find(e => e.innerText === {})", visible(".tv-lane-name"), json!(lane));
        let boxes = format!("[{glyph}, {name}, {}]", element(&row(step)));
        let is_placed = format!(
            "(([event, lane, row]) => event.left > lane.left && event.right < lane.right \
             && event.top > row.top && event.bottom < row.bottom)\
             ({boxes}.map(e => e.getBoundingClientRect()))"
        );
        self.browser.sees(&format!("the event of step {step} on its lane"), &is_placed)
    }

    /// Checks that no label is cut, and that the page does not scroll sideways.
    pub fn sees_everything_fit(&mut self) -> Seen {
        let fit = |selector| {
            let fits = "e.scrollWidth <= e.clientWidth";
            format!("{}.every(e => {fits})", visible(selector))
        };
        self.browser.sees("whole labels", &fit(".tv-label, .tv-sentence, .tv-lane-name span"))?;
        self.browser.sees("a page that fits", &fit("html, .tv-frame, .tv-inspector > section"))
    }

    pub fn sees_no_error(&mut self) -> Seen {
        self.finds("a script without errors", "window.failure", &Value::Null)
    }
}
