//! Starts, stops and resumes a search that is far too large to finish.

use crate::chromium::Browser;

use super::{Explorer, judged, waits_for_step};

const STATES: &str = "Number(words(all('nav li span')[1]).replace(/\\D/g, ''))";

/// Waits for the words of a phase, and checks that the page claims nothing else.
fn sees_phase(browser: &mut Browser, verdict: &str, button: &str) -> Result<(), String> {
    browser.waits_for(verdict, &judged(verdict, "no deadlock", 1));
    browser.sees(button, &format!("words(one('button')) === '{button}'"))?;
    browser.sees("no pass", "!/holds|Done/.test(words(one('nav')))")
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_stops_a_search() -> Result<(), String> {
    let browser = &mut Browser::start();
    let explorer = Explorer::of(&["lease-lock/unfenced", "--set", "calls=9", "--max-states", "1"]);
    explorer.open(browser, "");
    waits_for_step(browser, 0);
    sees_phase(browser, "Not searched yet", "Run to completion")?;
    browser.click("one('button')")?;
    sees_phase(browser, "Searching", "Stop")?;
    browser.waits_for("progress", &format!("{STATES} > 100"));
    browser.click("one('button')")?;
    sees_phase(browser, "Incomplete", "Resume")?;
    // The transition that had just passed the gate is still counted.
    let most = browser.value(STATES).as_u64().expect("it is a number") + 1;

    explorer.open(browser, "");
    waits_for_step(browser, 0);
    browser.click("next()[0]")?;
    waits_for_step(browser, 1);
    sees_phase(browser, "Incomplete", "Resume")?;
    browser.sees("no further state", &format!("{STATES} <= {most}"))?;
    browser.click("one('button')")?;
    sees_phase(browser, "Searching", "Stop")?;
    browser.waits_for("further states", &format!("{STATES} > {most}"));
    Ok(())
}
