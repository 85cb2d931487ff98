//! Tests that code asks for a named behaviour, and never for the revision of a trace.

use super::sources;
use super::tokens::tokens;

/// The folders of the code that runs unchanged programs.
const FOLDERS: [&str; 4] = ["src/supervisor", "src/programs", "src/cluster", "src/cargo-seedbed"];

/// The files that may name a revision. Four turn revisions into behaviours, and the last selects
/// the rules of crash tests.
const ALLOWED: [&str; 5] = [
    "src/supervisor/linux/behaviours.rs",
    "src/programs/clusters/revision.rs",
    "src/programs/maelstrom/revision.rs",
    "src/cargo-seedbed/simulation/revision.rs",
    "src/programs/crash/machine.rs",
];

/// The variants of `Rules` and `Revision` that the code in `text` names or imports.
fn named_revisions(text: &str) -> Vec<String> {
    let mut named = Vec::new();
    for window in tokens(text).windows(3) {
        if let ["Rules" | "Revision", "::", item] = window
            && *item != "LATEST"
            && !item.starts_with(char::is_lowercase)
        {
            named.push(window.concat());
        }
    }
    named
}

#[test]
fn only_the_tables_of_behaviours_name_revisions() {
    for (path, text) in FOLDERS.into_iter().flat_map(sources) {
        let file = path.strip_prefix(crate::root()).expect("sources are in the package");
        let is_test = file.iter().any(|part| part == "tests");
        if !is_test && !ALLOWED.iter().any(|allowed| file.ends_with(allowed)) {
            let named = named_revisions(&text);
            let advice = "ask for a behaviour, as docs/internals/extending.md describes";
            assert!(named.is_empty(), "{} names {named:?}: {advice}", file.display());
        }
    }
    let code = "// Rules::V1\nuse Revision::*; rules < Rules::V4; Revision::LATEST; Rules::default";
    assert_eq!(named_revisions(code), ["Revision::*", "Rules::V4"]);
}
