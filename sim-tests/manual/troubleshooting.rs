//! The page on troubleshooting quotes messages that the code has.
//!
//! Each line of a block of text on that page is a message, in which `...` stands for a variable
//! part.

use std::path::Path;

use crate::house::sources;

const PAGE: &str = "docs/workflow/troubleshooting.md";

/// Whether a file belongs to a test, which may still have a message that the product has lost.
fn is_test(path: &Path) -> bool {
    let within = path.strip_prefix(crate::root()).expect("it is in the repository");
    within.with_extension("").iter().any(|name| name == "tests")
}

/// The code of a file in one line: without comments and unit tests, and with each continued string
/// joined.
fn in_one_line(file: &str) -> String {
    let mut code = String::new();
    let lines = file.lines().map(str::trim).take_while(|line| *line != "mod tests {");
    for line in lines.filter(|line| !line.starts_with("//")) {
        match line.strip_suffix('\\') {
            Some(continued) => code.push_str(continued),
            None => {
                code.push_str(line);
                code.push(' ');
            }
        }
    }
    code.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The constant parts of the messages that a page quotes.
fn fragments(page: &str) -> Vec<&str> {
    let blocks = page.split("```").skip(1).step_by(2);
    let messages = blocks.filter_map(|block| block.strip_prefix("text")).flat_map(str::lines);
    let parts = messages.flat_map(|message| message.split("..."));
    parts.map(str::trim).filter(|part| !part.is_empty()).collect()
}

#[test]
fn every_quoted_message_is_in_the_code() {
    let files = ["models", "src"].into_iter().flat_map(sources);
    let product = files.filter(|(path, _)| !is_test(path));
    let code: Vec<String> = product.map(|(_, text)| in_one_line(&text)).collect();
    let is_in_code = |fragment: &str| code.iter().any(|file| file.contains(fragment));
    let page = std::fs::read_to_string(crate::root().join(PAGE)).expect("it can be read");
    let quoted = fragments(&page);
    assert!(quoted.len() > 40, "{PAGE} has only {} fragments of messages", quoted.len());
    for fragment in quoted {
        assert!(is_in_code(fragment), "{PAGE}: no source file has `{fragment}`");
    }
    assert!(!is_in_code("the supervisor needs a cup of tea"));
}
