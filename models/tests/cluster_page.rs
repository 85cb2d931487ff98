//! The page of a cluster's trace, in headless Chromium. The trace is a shrunk run of PySyncObj
//! 0.3.17, without its digests, its variables and most heartbeats.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::chromium::Browser;
use crate::common::{command, temporary};

/// A line of a log that looks like markup.
const MARKUP: &str = "<b>drops</b> its log </svg>";

/// Whether two visible texts of the timeline overlap, or one leaves the picture.
const HAS_OVERLAP: &str = "(() => { \
    const picture = document.querySelector('svg').getBoundingClientRect(); \
    const boxes = [...document.querySelectorAll('svg > text')] \
        .map(it => it.getBoundingClientRect()); \
    return boxes.some((one, index) => one.right > picture.right + 1 || boxes.slice(0, index).some( \
        other => one.left < other.right && other.left < one.right \
            && one.top + 1 < other.bottom && other.top + 1 < one.bottom)); })()";

/// Exports the page of the trace. Its servers also have many unusual lines at one time, and one
/// replica has kept the lost value.
fn page_in(folder: &Path) -> PathBuf {
    let mut file: Value =
        serde_json::from_str(include_str!("traces/pysyncobj-lost-write.json")).expect("it is JSON");
    let run = &mut file["trace"]["run"];
    let logs = run["logs"].as_array_mut().expect("a run has logs");
    let first = logs.len();
    let line =
        |index: u64| json!({ "time": 11_000_000 + 300_000 * index, "node": 1, "text": MARKUP });
    logs.extend((0..8).map(line));
    run["unusual_logs"] = json!(Vec::from_iter(first..first + 8));
    let calls = run["calls"].as_array_mut().expect("a run has calls");
    let read = calls.iter_mut().find(|call| call["request"]["final"] == true);
    read.expect("c1 has a final read")["end"]["response"]["value"] = json!([78]);
    let trace = folder.join("trace.json");
    let page = folder.join("page.html");
    std::fs::write(&trace, file.to_string()).expect("it can be written");
    let mut export = command(&["export", "--to", "html", "--out"]);
    let output = export.arg(&page).arg(trace).output().expect("seedbed runs");
    assert!(output.status.success(), "{output:?}");
    page
}

fn reads_the_page(browser: &mut Browser, page: &Path) -> Result<(), String> {
    browser.open(&format!("file://{}", page.display()));
    browser.waits_for("a loaded page", "document.readyState === 'complete'");
    let count = |selector: &str| format!("document.querySelectorAll('{selector}').length");
    browser.sees("one timeline", &format!("{} === 1", count("svg")))?;
    let opening = "document.querySelector('#value').innerText";
    for text in ["add 78 -> ok", "The answer comes from s2. The latest leader is s1", "final read"]
    {
        browser.sees("the lost value", &format!("{opening}.includes({})", json!(text)))?;
    }
    let divergence = json!("78 is in the final reads of c1.");
    browser.sees("the replica with the value", &format!("{opening}.includes({divergence})"))?;
    browser.sees("both moments", &format!("{} === 2", count(".moment")))?;
    browser.sees("both leaders", &format!("{} === 2", count("rect.leader")))?;
    browser.sees("binary traffic", &format!("{} >= 4", count("path.delivered")))?;
    browser.sees("lost traffic", &format!("{} >= 2", count("path.undelivered")))?;
    browser.sees("labels apart", &format!("{} > 20 && !{HAS_OVERLAP}", count("svg > text")))?;

    let shown = "[...document.querySelectorAll('.mark > text')] \
                 .filter(it => getComputedStyle(it).display !== 'none').map(it => it.textContent)";
    browser.sees("no text of a mark yet", &format!("{shown}.length === 0"))?;
    browser.click("document.querySelector('rect.unusual')")?;
    browser.sees("the text of a mark", &format!("{shown}[0]?.endsWith({})", json!(MARKUP)))?;
    let listed = json!(format!("s2 | {MARKUP}  <- in no passing run"));
    browser.sees("the unusual line", &format!("document.body.innerText.includes({listed})"))
}

#[test]
#[ignore = "needs chromium"]
fn the_page_shows_the_lost_value_the_leaders_the_traffic_and_the_logs() {
    let folder = temporary();
    let page = page_in(folder.path());
    let mut browser = Browser::start();
    reads_the_page(&mut browser, &page).expect("the page is right");

    let text = std::fs::read_to_string(&page).expect("it can be read");
    for (part, broken, noticed) in [
        ("font: 11px monospace", "font: 19px monospace", "labels apart"),
        ("display: block", "display: none", "the text of a mark"),
    ] {
        assert!(text.contains(part), "the page has no {part}");
        std::fs::write(&page, text.replace(part, broken)).expect("it can be written");
        let failure = reads_the_page(&mut browser, &page).expect_err(noticed);
        assert!(failure.contains(noticed), "{part} was broken, and {failure}");
    }
}
