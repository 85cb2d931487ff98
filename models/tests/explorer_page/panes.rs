//! What the explorer shows with the trace viewer's code: partitions, states and outcomes.

use serde_json::json;

use crate::chromium::Browser;

use super::{Explorer, rewriting, waits_for_step};

/// Takes the first enabled step that has these words. It gets this number.
fn takes(browser: &mut Browser, words: &str, number: usize) -> Result<(), String> {
    browser.click(&format!("next().find((a) => words(a).includes({}))", json!(words)))?;
    waits_for_step(browser, number);
    Ok(())
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_draws_each_kind_of_partition() -> Result<(), String> {
    let browser = &mut Browser::start();
    let explorer = Explorer::of(&["sentinel/async"]);
    explorer.open(browser, "");
    waits_for_step(browser, 10);
    let xs = "[all('.tv-side')[0], one('.tv-wall'), all('.tv-side')[1]].map((e) => e.getBBox().x)";
    browser.sees("a wall between the sides", &format!("(([a, x, b]) => a < x && x < b)({xs})"))?;

    let kinds = "partition_kinds=[split,isolate,one-way,bridge,ring]";
    let explorer =
        Explorer::of(&["abd/hasty", "--set", "nodes=8", "--set", kinds, "--max-states", "1"]);
    explorer.open(browser, "");
    let drawn = "[all('.tv-side').map(words).join(''), ...['wall', 'cut', 'head']\
        .map((part) => all(`.tv-partition .tv-${part}`).length)]";
    // The sides of the lanes, and the numbers of walls, of blocked links and of one-way links.
    for (partition, expected) in [
        ("isolate replica 2", json!(["ABAAAAAA", 2, 0, 0])),
        ("split replica 2, replica 4 from", json!(["ABABAAAA", 4, 0, 0])),
        ("mute", json!(["", 0, 7, 7])),
        ("deafen", json!(["", 0, 7, 7])),
        ("bridge at replica 3", json!(["", 0, 10, 0])),
        ("ring of", json!(["", 0, 12, 0])),
    ] {
        waits_for_step(browser, 0);
        takes(browser, partition, 1)?;
        assert_eq!(browser.value(drawn), expected, "{partition}");
        browser.sees("the partition in the state", "isSeen(one('.state .tv-note-fault'))")?;
        browser.click("rows()[0].querySelector('.tv-sentence')")?;
    }
    Ok(())
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_shows_a_state_as_a_tree() -> Result<(), String> {
    let browser = &mut Browser::start();
    let explorer = Explorer::of(&["explorer_page/four-nodes.json"]);
    explorer.open(browser, "");
    browser.waits_for("the run", "one('.picture').ariaBusy === 'false'");
    browser.sees("all four nodes", "all('.state h3').filter(isSeen).length === 4")?;

    let explorer = Explorer::of(&["lease-lock/unfenced"]);
    explorer.open(browser, &rewriting("live_lease", "<img>"));
    waits_for_step(browser, 11);
    browser.sees("markup as text", "!one('img') && words(one('.state')).includes('<img>')")?;
    let changes = "all('.tv-card .tv-changed').map(words)";
    assert_eq!(browser.value(changes), json!([]));
    browser.click("one('[data-node=\"0\"] summary')")?;
    let is_open = browser.value("one('[data-node=\"0\"]').open");
    browser.presses("ArrowUp", 38);
    waits_for_step(browser, 10);
    assert_eq!(browser.value(changes)[0], "newest_token: 0 → 2");
    assert_eq!(browser.value("one('[data-node=\"0\"]').open"), is_open);
    let names = json!(["server", "store", "client 1", "client 2"]);
    assert_eq!(browser.value("all('.state h3').map(words)"), names);

    takes(browser, "client 1 crashes", 11)?;
    browser.sees("the crash", "words(one('.tv-acting .tv-status')) === 'up → down'")?;
    browser.sees("its call", "words(one('.tv-current .tv-note-call')).endsWith('unknown outcome')")
}
