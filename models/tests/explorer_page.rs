//! Simulates a user of the explorer in headless Chromium, on a screen of 1366 by 800 pixels. The
//! user sees the scenario's name, the picture and the state without scrolling, follows a
//! counterexample in both directions, takes another step, and runs the search. Steps must have the
//! numbers and the words that `replay` gives them, and no broken variant may look correct. The
//! checks also have to fail on pages with injected bugs.

mod panes;
mod search;

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Stdio};

use seedbed::run::Runner;
use serde_json::json;

use crate::chromium::Browser;
use crate::common::{command, root, seedbed, temporary};
use crate::daily_uses::FAILING_SEEDS;

const SCREEN: (u32, u32) = (1366, 800);

/// The broken variant of each consistency model in the README, with the property that it violates.
const CONSISTENCY_MODELS: [(&str, &str); 5] = [
    ("dsm/relies-on-timer", "linearizable"),
    ("pram/gives-up", "pram"),
    ("eager-release/hasty", "sequential without races"),
    ("abd/hasty", "linearizable"),
    ("sentinel/async", "acknowledged writes survive"),
];

/// Functions for the checks. `isSeen` requires that the element is on the screen, and that nothing
/// covers or clips its first line.
const HELPERS: &str = "
    const one = (selector) => document.querySelector(selector);
    const all = (selector) => [...document.querySelectorAll(selector)];
    const words = (element) => element?.textContent.trim().replace(/ +/g, ' ');
    const path = () => all('.path-list li:not([hidden]) a').filter((a) => words(a) !== 'Pre-init');
    const next = () => all('nav > ul:last-child a');
    const verdicts = () => all('nav > h3:first-of-type + ul li');
    const rows = () => all('.picture .tv-row');
    const lines = (row) => [...row.querySelectorAll('.tv-number, .tv-sentence')].map(words);
    const isSeen = (element) => {
        const box = element?.getBoundingClientRect();
        const hit = box && document.elementFromPoint(box.x + 4, box.y + 7);
        return box?.right <= innerWidth && element.contains(hit);
    };";

/// A running explorer, which is stopped when the test ends.
struct Explorer {
    child: Child,
    url: String,
    /// The line in which the command says which run it has opened.
    summary: String,
}

impl Explorer {
    fn of(args: &[&str]) -> Explorer {
        let mut child = command(&[&["explore", "--address", "127.0.0.1:0"], args].concat())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("seedbed runs");
        let url = first_line(child.stdout.take().expect("it is piped"));
        let summary = first_line(child.stderr.as_mut().expect("it is piped"));
        assert!(url.starts_with("http://"), "{summary}");
        Explorer { child, url, summary }
    }

    /// Opens the explorer in a new page. The script runs before the page's own.
    fn open(&self, browser: &mut Browser, script: &str) {
        browser.new_page(&format!("{HELPERS}{script}"));
        browser.emulates(SCREEN, false);
        browser.open(&self.url);
    }
}

impl Drop for Explorer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn first_line(output: impl Read) -> String {
    BufReader::new(output).lines().map_while(Result::ok).next().unwrap_or_default()
}

fn trace_file(name: &str) -> String {
    root().join("models/tests/traces").join(name).display().to_string()
}

/// The number and the words of each step that `replay --full` lists, from the start on.
fn listed(file: &str, is_timed: bool) -> Vec<String> {
    let listing = String::from_utf8(seedbed(&["replay", file, "--full"]).stdout).expect("text");
    let steps = listing.lines().filter_map(|line| {
        let number: usize = line.get(..6)?.trim().parse().ok()?;
        let words = &line[if is_timed { 14 } else { 6 }..];
        (number > 0).then(|| format!("{number} {words}"))
    });
    std::iter::once("0 start".to_owned()).chain(steps).collect()
}

/// Waits until the step with this number is selected and drawn.
fn waits_for_step(browser: &mut Browser, number: usize) {
    let selected = format!("parseInt(words(one('.is-selected-state'))) === {number}");
    let drawn = "one('.picture').ariaBusy === 'false'";
    browser.waits_for(&format!("step {number}"), &format!("{selected} && {drawn}"));
}

/// Checks what is visible without scrolling.
fn sees_screen(browser: &mut Browser, name: &str) -> Result<(), String> {
    let name = format!("words(one('h1')) === {} && isSeen(one('h1'))", json!(name));
    browser.sees("the scenario's name", &name)?;
    browser.sees("the step in the path", "isSeen(one('.is-selected-state'))")?;
    let caption = "rows().at(-1).querySelector('.tv-sentence')";
    browser.sees("the step in the picture", &format!("isSeen({caption})"))?;
    browser.sees("the names of the lanes", "all('.tv-lane-name').every(isSeen)")?;
    browser.sees("the state", "isSeen(one('.state h3')) && one('.state .tv-field')")?;
    browser.sees("one screen", "document.documentElement.scrollHeight <= innerHeight")
}

/// Waits until the last of these steps is selected, and checks their numbers and words.
fn sees_steps(browser: &mut Browser, steps: &[String]) -> Result<(), String> {
    let last = steps.last().expect("there is a start");
    let (number, sentence) = last.split_once(' ').expect("a step has a number");
    waits_for_step(browser, number.parse().expect("it is a number"));
    let steps = json!(steps);
    let in_path = format!("{steps}.every((step, n) => words(path()[n]) === step)");
    browser.sees(&format!("the steps in the path: {steps}"), &in_path)?;
    let has = "lines(row)[0] === number && lines(row).join(' ').includes(sentence)";
    let in_picture = format!(
        "rows().length === {steps}.length && rows().every((row, n) => {{ \
         const [, number, sentence] = {steps}[n].match(/(\\d+) (.*)/); return {has}; }})"
    );
    browser.sees(&format!("the steps in the picture: {steps}"), &in_picture)?;
    let heading = json!(format!("step {number}, {sentence}"));
    browser
        .sees("what the step did", &format!("all('.outcome div').map(words).includes({heading})"))
}

/// Checks the end of a counterexample of linearizability.
fn sees_violation(browser: &mut Browser, steps: &[String]) -> Result<(), String> {
    sees_steps(browser, steps)?;
    sees_screen(browser, "abd/volatile")?;
    let reason = "words(one('.violation'))?.startsWith('violates \"linearizable\": no order')";
    browser.sees("the violation, told", reason)?;
    browser
        .sees("the changes", "all('.outcome div').some((line) => / ends: /.test(words(line)))")?;
    browser.sees("the violation, drawn", "one('.tv-ending-violated')")?;
    browser.sees("the point of no return", "one('.tv-no-return')")
}

/// Goes from the end of a trace to its start with a click, forwards through the choices, and back
/// with the keyboard.
fn follows(browser: &mut Browser, steps: &[String]) -> Result<(), String> {
    browser.click("path()[0]")?;
    for taken in 1..steps.len() {
        sees_steps(browser, &steps[..taken])?;
        browser.sees("no violation yet", "!one('.violation') && !one('.tv-ending-violated')")?;
        browser.click(&format!("next().find((a) => words(a) === {})", json!(steps[taken])))?;
    }
    sees_violation(browser, steps)?;
    browser.presses("ArrowUp", 38);
    sees_steps(browser, &steps[..steps.len() - 1])
}

/// A script that changes the text of the server's answers.
fn rewriting(from: &str, to: &str) -> String {
    format!(
        "const real = fetch; fetch = async (...request) => \
         new Response((await (await real(...request)).text()).replaceAll({}, {}));",
        json!(from),
        json!(to)
    )
}

/// A script that adds a rule to the page's style.
fn restyling(rule: &str) -> String {
    format!(
        "const sheet = new CSSStyleSheet(); sheet.replaceSync({}); \
         document.adoptedStyleSheets = [sheet];",
        json!(rule)
    )
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_follows_a_counterexample() {
    let file = trace_file("abd-volatile.json");
    let (explorer, steps) = (Explorer::of(&[&file]), listed(&file, false));
    assert!(explorer.url.len() < 32, "{} is not short", explorer.url);
    let mut browser = Browser::start();
    explorer.open(&mut browser, "");
    sees_violation(&mut browser, &steps).expect("it opens at the violation");
    follows(&mut browser, &steps).expect("the explorer works");
    for (bug, noticed) in [
        (rewriting("  3  ", "  4  "), "the steps in the path"),
        (rewriting("\"text\":\"start", "\"text\":\"…"), "the steps in the picture"),
        (rewriting("no_return", "other"), "the point of no return"),
        (restyling(".state { margin-top: 900px }"), "the state"),
    ] {
        explorer.open(&mut browser, &bug);
        let failure = sees_violation(&mut browser, &steps).expect_err(noticed);
        assert!(failure.contains(noticed), "{bug}, and {failure}");
    }
    explorer.open(&mut browser, &rewriting(" ends: ", " <img> "));
    waits_for_step(&mut browser, steps.len() - 1);
    let is_text = "!one('img') && words(one('.outcome')).includes('<img>')";
    browser.sees("markup as text", is_text).expect("users' text stays text");
}

/// A script that checks that exactly `lists` list items give `property` the verdict `verdict`.
fn judged(verdict: &str, property: &str, lists: usize) -> String {
    let parts = json!([verdict, property]);
    format!(
        "all('li').filter((li) => {parts}.every((it) => words(li).includes(it))).length === {lists}"
    )
}

/// Opens a trace that is higher than the screen, and has choices and two ticks in one step.
fn numbers_ticks(browser: &mut Browser) -> Result<(), String> {
    let file = trace_file("gossip-skewed.json");
    let (explorer, steps) = (Explorer::of(&[&file]), listed(&file, true));
    assert!(steps.iter().any(|step| step.ends_with(" tick 2")), "{steps:#?}");
    explorer.open(browser, "");
    sees_steps(browser, &steps)?;
    browser.sees("a picture that has scrolled", "one('.tv-diagram').scrollTop > 0")?;
    sees_screen(browser, "gossip/skewed")
}

/// Sees each property under its own name, leaves the trace, and searches all states.
fn judges_properties(browser: &mut Browser) -> Result<(), String> {
    let file = trace_file("paxos-local-reads.json");
    let (explorer, mut steps) = (Explorer::of(&[&file]), listed(&file, false));
    explorer.open(browser, "");
    sees_steps(browser, &steps)?;
    browser.waits_for("the violation", &judged("Counterexample found", "linearizable", 1));
    browser.click("one('input')")?;
    browser.sees("the state's violation", &judged("Counterexample found", "linearizable", 2))?;
    browser.sees("what holds in the state", &judged("Safety holds", "no deadlock", 1))?;
    browser.click("one('button')")?;
    browser.waits_for("the search's verdict", &judged("Safety holds", "no deadlock", 2));
    sees_steps(browser, &steps)?;
    let last = json!(steps.pop());
    browser.presses("ArrowUp", 38);
    sees_steps(browser, &steps)?;
    let other = format!("next().find((a) => words(a) !== {last})");
    steps.extend(browser.value(&format!("words({other})")).as_str().map(str::to_owned));
    browser.click(&other)?;
    sees_steps(browser, &steps)
}

/// Opens a scenario at its start, searches it, and follows the counterexample that is found.
fn discovers(browser: &mut Browser) -> Result<(), String> {
    let name = "lease-lock/unfenced";
    let explorer = Explorer::of(&[name, "--set", "crashes=0", "--max-states", "1"]);
    explorer.open(browser, "");
    sees_steps(browser, &["0 start".to_owned()])?;
    sees_screen(browser, name)?;
    browser.sees("a broken variant", "words(one('.summary')).includes('expected to violate')")?;
    browser.click("one('button')")?;
    browser.waits_for("a discovery", &judged("Counterexample found", "grant order", 1));
    browser.waits_for("progress in words", "one('[title^=\"Recent path: step 0, start\"]')");
    browser.click("one('nav li a')")?;
    browser.waits_for("the discovered path", "one('.tv-ending-violated')");
    let steps = browser.value("path().map(words)");
    let steps: Vec<String> = serde_json::from_value(steps).expect("they are texts");
    let last = format!("{} store gets Write {{ token: 1", steps.len() - 1);
    assert!(steps.last().is_some_and(|step| step.starts_with(&last)), "{steps:#?}");
    sees_steps(browser, &steps)?;
    sees_screen(browser, name)
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_keeps_numbers_and_words() {
    let mut browser = Browser::start();
    numbers_ticks(&mut browser).expect("ticks have the trace's numbers");
    judges_properties(&mut browser).expect("each property has its verdict");
    discovers(&mut browser).expect("a discovered path is shown like a trace");
}

#[test]
fn the_command_says_which_run_it_opens() {
    let start = "no counterexample was found, so the explorer opens at the start";
    let expected = "but this variant is expected to violate \"linearizable\"";
    for (args, summary, path) in [
        ("abd/hasty", "the shortest counterexample violates \"linearizable\" in 9 steps", "/trace"),
        ("abd/single-writer", &format!("{start}; it holds in "), "/"),
        ("abd/hasty --max-states 10", &format!("{start}; the check is incomplete: "), "/"),
        ("abd/hasty --max-states 10", expected, "/"),
        ("abd/hasty --seed 7", "the shrunk run of seed 7 violates \"linearizable\"", "/trace"),
        ("abd/hasty --seed 7 --no-shrink", "the run of seed 7 violates \"linearizable\"", "/trace"),
        ("abd/hasty --seed 0", "the run of seed 0 violates no property in ", "/trace"),
        ("abd/hasty --seed 0", expected, "/trace"),
    ] {
        let explorer = Explorer::of(&Vec::from_iter(args.split(' ')));
        assert!(explorer.summary.contains(summary), "{args}: {}", explorer.summary);
        assert!(explorer.url.ends_with(path), "{args}: {}", explorer.url);
    }
}

/// Runs a command that saves a trace, and returns the number of the last step that `replay` lists.
fn saves(command: &str, file: &str) -> usize {
    let output = seedbed(&Vec::from_iter(command.split(' ').chain([file])));
    assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
    let last = listed(file, false).pop().expect("there is a start");
    last.split(' ').next().and_then(|number| number.parse().ok()).expect("a step has a number")
}

/// Waits for the last step of a run, and checks that the page shows its violation everywhere.
fn sees_broken(browser: &mut Browser, property: &str, last: usize) -> Result<(), String> {
    waits_for_step(browser, last);
    browser.sees("the last step", "path().at(-1) === one('.is-selected-state')")?;
    let violates = json!(format!("violates \"{property}\""));
    let summary = "one('.summary.is-violated')";
    browser.sees(
        "the summary",
        &format!("isSeen({summary}) && words({summary}).includes({violates})"),
    )?;
    browser
        .sees("the violation, told", &format!("words(one('.violation')).startsWith({violates})"))?;
    browser.sees("the violation, drawn", "one('.tv-ending-violated')")?;
    let found = format!(
        "words(li).includes('Counterexample found') && words(li).endsWith({})",
        json!(property)
    );
    browser.sees("the verdict", &format!("verdicts().some((li) => {found} && isSeen(li))"))
}

/// A script that counts the page's requests.
const COUNTING: &str = "const real = fetch; let requests = 0; \
    fetch = (...request) => { requests += request[0] !== '/.status'; return real(...request); };";

#[test]
#[ignore = "needs chromium"]
fn the_explorer_opens_the_bug_of_each_consistency_model() {
    let (mut browser, folder) = (Browser::start(), temporary());
    let file = &folder.path().join("run.json").display().to_string();
    for (name, property) in CONSISTENCY_MODELS {
        // Returns the number of the last step.
        let mut opens = |args: &str| {
            let explorer = Explorer::of(&Vec::from_iter(args.split(' ')));
            let last = explorer.summary.rsplit(' ').nth(1).and_then(|steps| steps.parse().ok());
            let last: usize = last.unwrap_or_else(|| panic!("{args}: {}", explorer.summary));
            explorer.open(&mut browser, COUNTING);
            sees_broken(&mut browser, property, last)
                .and_then(|()| sees_screen(&mut browser, name))
                .and_then(|()| browser.sees("as few requests for any length", "requests === 6"))
                .unwrap_or_else(|failure| panic!("{args}: {failure}"));
            last
        };
        assert_eq!(opens(name), saves(&format!("check {name} --save"), file), "{name}");
        let (_, seeds) = FAILING_SEEDS.iter().find(|it| it.0 == name).expect("it has seeds");
        for (runner, seed) in seeds {
            let runner = if *runner == Runner::Madsim { "madsim" } else { "fast" };
            let run = format!("{name} --runner {runner} --seed {seed}");
            let whole = saves(&format!("simulate {run} --save"), file);
            assert_eq!([opens(file), opens(&format!("{run} --no-shrink"))], [whole; 2], "{run}");
            let shrunk = opens(&run);
            assert!(shrunk < whole, "{run}: {shrunk} of {whole} steps");
        }
    }
}

/// Opens runs that are very long, need fine ticks, or begin in one of millions of initial states.
#[test]
#[ignore = "needs chromium"]
fn the_explorer_opens_unusual_runs() {
    let (mut browser, folder) = (Browser::start(), temporary());
    let file = &folder.path().join("run.json").display().to_string();
    let is_excerpt = "rows().length < 100 && path().length <= 401 && one('.has-earlier')";
    let has_many_starts = "verdicts().every((li) => !words(li).includes('Not searched'))";
    for (name, seeds, condition) in [
        ("counter/unsynced", "0..100", is_excerpt),
        ("quorum-lock/adds-margin", "0..100", "words(one('.settings')).endsWith('scale=10')"),
        ("lock-row/reversed-test", "130", has_many_starts),
        ("lock-row/reversed-test", "131", "location.hash.startsWith('#/steps/10000/')"),
    ] {
        let last = saves(&format!("simulate {name} --seeds {seeds} --until-failure --save"), file);
        let trace = seedbed::trace::Trace::read(file.as_ref()).expect("it was saved");
        let explorer = Explorer::of(&[file]);
        explorer.open(&mut browser, "");
        sees_broken(&mut browser, &trace.violation.expect("it fails").property, last)
            .and_then(|()| browser.sees(condition, condition))
            .unwrap_or_else(|failure| panic!("{name}: {failure}"));
    }
}

/// Checks that the page says, without scrolling, that it does not check a property.
fn sees_unchecked(browser: &mut Browser, property: &str) -> Result<(), String> {
    let named = format!("verdicts().filter((li) => words(li).includes({}))", json!(property));
    let is_marked = "isSeen(li) && words(li).includes('Not checked here')";
    let condition = format!("{named}.length === 1 && {named}.every((li) => {is_marked})");
    browser.sees(&format!("that \"{property}\" is not checked"), &condition)
}

fn runs_to_completion(browser: &mut Browser) -> Result<(), String> {
    browser.click("one('button')")?;
    browser.waits_for("the end of the search", &judged("Safety holds", "no deadlock", 1));
    Ok(())
}

/// stateright's search finds nothing wrong with this variant, which violates a liveness property.
fn shows_liveness(browser: &mut Browser) -> Result<(), String> {
    let (name, property) = ("abd/waits-for-all", "who is connected is served");
    let explorer = Explorer::of(&[name]);
    explorer.open(browser, "");
    sees_broken(browser, property, 8)?;
    browser
        .sees("the cycle", "all('.repeats a').map((a) => parseInt(words(a))).join() === '6,7,8'")?;
    runs_to_completion(browser)?;
    sees_broken(browser, property, 8)?;
    browser.presses("ArrowUp", 38);
    waits_for_step(browser, 7);
    browser.sees("no violation in a part of the run", "!one('.violation')")?;

    let explorer = Explorer::of(&[name, "--max-states", "1"]);
    explorer.open(browser, "");
    waits_for_step(browser, 0);
    runs_to_completion(browser)?;
    sees_unchecked(browser, property)?;
    sees_unchecked(browser, "every call returns")?;
    browser.click("one('input')")?;
    browser.sees("the state's verdict", &judged("Not checked here", property, 2))?;
    browser.click("all('input')[1]")?;
    browser.waits_for("the verdicts of each step", "words(path()[0]).startsWith('❔')");
    explorer.open(browser, &rewriting(property, "another"));
    waits_for_step(browser, 0);
    sees_unchecked(browser, property).expect_err("the page lacks the property");
    Ok(())
}

#[test]
#[ignore = "needs chromium"]
fn the_explorer_names_what_it_does_not_check() {
    let mut browser = Browser::start();
    shows_liveness(&mut browser).expect("a broken variant does not look correct");
}
