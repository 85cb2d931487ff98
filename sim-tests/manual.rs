//! The Rust examples of the manual. Each module has the examples of one page, with tests of what
//! the page says about them.

mod ci;
mod clients;
mod connections;
mod counterexamples;
mod deployment;
mod files;
mod histories;
mod included;
mod libraries;
mod local;
mod model_checking;
mod protocols;
mod several_protocols;
mod simulation;
mod stateright;
mod tables;
mod troubleshooting;

use crate::house::sources;
use crate::links::pages;

/// `user_crate` builds the examples of these pages as crates of their own.
const BUILT_AS_CRATES: [&str; 2] = ["README.md", "docs/designs/first-protocol.md"];

fn without_whitespace(text: &str) -> String {
    text.split_whitespace().collect()
}

/// The code blocks of a page that are marked as Rust.
fn rust_blocks(page: &str) -> impl Iterator<Item = &str> {
    let blocks = page.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    blocks.filter(|(language, _)| language.starts_with("rust")).map(|(_, code)| code)
}

/// Asserts that a report has all lines of the first block of text on a page.
fn assert_shown(page: &str, report: &str) {
    let page = std::fs::read_to_string(crate::root().join(page)).expect("it can be read");
    let (_, rest) = page.split_once("```text\n").expect("the page shows a report");
    for line in rest.lines().take_while(|line| *line != "```") {
        assert!(report.contains(line.trim()), "the report has no line `{line}`:\n{report}");
    }
}

#[test]
fn every_rust_example_is_an_excerpt_of_compiled_code() {
    let files = ["examples", "models", "sim-tests", "src"].into_iter().flat_map(sources);
    let compiled: Vec<_> = files.map(|(_, text)| without_whitespace(&text)).collect();
    let is_compiled = |code: &str| {
        let code = without_whitespace(code);
        compiled.iter().any(|file| file.contains(&code))
    };
    let mut examples = 0;
    for page in pages() {
        if BUILT_AS_CRATES.iter().any(|name| page == crate::root().join(name)) {
            continue;
        }
        for code in rust_blocks(&std::fs::read_to_string(&page).expect("it can be read")) {
            assert!(is_compiled(code), "{}: no source file has\n{code}", page.display());
            examples += 1;
        }
    }
    assert!(examples > 20, "the manual has only {examples} examples");
    assert!(!is_compiled(&["ctx.arm(", "Timer::Invented, 1);"].concat()));
}
