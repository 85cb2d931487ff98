//! The engines have types of their own. They use no released type that can never grow, and no
//! text of a message decides what they do.

use super::sources;
use super::tokens::tokens;

/// The frozen types, and the folder that has them.
const FROZEN: [&str; 8] =
    ["Params", "Schedule", "Faults", "Action", "Verdict", "CheckReport", "TraceFile", "released"];

/// The released fields that have such a type.
const FROZEN_FIELDS: [&str; 2] = ["params", "prefix"];

const ENGINES: [&str; 9] = [
    "src/engine/world",
    "src/engine/machines",
    "src/engine/check",
    "src/engine/simulate",
    "src/traces",
    "src/pages",
    "src/seedbed/run",
    "src/runtime",
    "src/stateright",
];

/// The released fields and trait methods that can't leave the file of their type.
const EXCEPTIONS: [(&str, &[&str]); 8] = [
    // `Instance::params` and `Instance::prefix`, and the released accessors of these.
    ("world/system/instance.rs", &["Action", "Params", "params", "prefix", "released"]),
    // `System::left`.
    ("world/system/mod.rs", &["Faults", "released"]),
    // `Model::schedule`, `Machine::step` and `EffectSink::show_timers`.
    ("world/system/machine.rs", &["Schedule", "released"]),
    ("machines/definition.rs", &["Schedule", "released"]),
    ("machines/interface.rs", &["Schedule", "released"]),
    ("world/step/effect_sink.rs", &["released"]),
    // `Run::violation`.
    ("simulate/run.rs", &["released"]),
    // The type of actions that `WorldModel` has for stateright.
    ("stateright/lib.rs", &["Action"]),
];

/// The enums that have a variant with the name of a frozen type, and the files that define them.
const NAMESAKES: [(&str, &str, &str); 4] = [
    ("Topic", "Faults", "state/topic.rs"),
    ("Stream", "Faults", "simulate/streams.rs"),
    ("BadTrace", "Params", "traces/file.rs"),
    ("Unsupported", "Params", "run/mod.rs"),
];

/// The tokens of a file, without its tests, its re-exports and the declaration of the facade.
fn code(text: &str) -> Vec<&str> {
    let mut code = tokens(text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default());
    while let Some(begin) = code.windows(2).position(|pair| pair == ["pub", "use"]) {
        let length = code[begin..].iter().position(|token| *token == ";").expect("it ends");
        code.drain(begin..begin + length);
    }
    if let Some(begin) = code.windows(2).position(|pair| pair == ["mod", "released"]) {
        code.drain(begin..begin + 2);
    }
    code
}

/// The frozen names that some code uses, sorted.
fn frozen_names(text: &str) -> Vec<&str> {
    let code = code(text);
    let used = code.windows(5).filter_map(|window| match *window {
        // The history checkers have a `Verdict` of their own.
        [_, _, "Verdict", "as", "HistoryVerdict"] => None,
        [owner, "::", name, ..] if NAMESAKES.iter().any(|it| (it.0, it.1) == (owner, name)) => None,
        [_, ".", field, ..] if FROZEN_FIELDS.contains(&field) => Some(field),
        [_, _, name, ..] => FROZEN.contains(&name).then_some(name),
        _ => None,
    });
    std::collections::BTreeSet::from_iter(used).into_iter().collect()
}

#[test]
fn the_engines_use_no_frozen_type() {
    let mut wrong = Vec::new();
    for (path, text) in ENGINES.into_iter().flat_map(sources) {
        if path.iter().any(|part| part == "released" || part == "released.rs") {
            continue;
        }
        let exception = EXCEPTIONS.iter().find(|(file, _)| path.ends_with(file));
        let mut allowed = exception.map_or(Vec::new(), |(_, names)| names.to_vec());
        allowed.extend(NAMESAKES.iter().filter(|it| path.ends_with(it.2)).map(|it| it.1));
        // An exception that is no longer needed must go, too.
        let used = frozen_names(&text);
        if !path.ends_with("tests.rs") && used != allowed {
            wrong.push(format!("{} uses {used:?}, and may use {allowed:?}", path.display()));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let example = "pub use a::Params; fn f(step: &Action) { g(Topic::Faults, it.params.nodes); }";
    assert_eq!(frozen_names(example), ["Action", "params"]);
}

/// The names of the texts that are for people.
const PROSE: [&str; 7] = ["reason", "why", "note", "panic", "from", "failure", "refusal"];
const INSPECTIONS: [&str; 9] = [
    "starts_with",
    "ends_with",
    "contains",
    "find",
    "strip_prefix",
    "strip_suffix",
    "split",
    "split_once",
    "rsplit",
];

/// The places where some code looks into such a text.
fn inspections(text: &str) -> Vec<String> {
    let is_inspection = |window: &&[&str]| match **window {
        [text, ".", method] => PROSE.contains(&text) && INSPECTIONS.contains(&method),
        ["reason" | "note", "=" | "!", "="] => true,
        _ => false,
    };
    code(text).windows(3).filter(is_inspection).map(<[&str]>::concat).collect()
}

/// Only the facade does, to read what earlier releases have put there.
#[test]
fn no_code_tests_the_text_of_a_reason() {
    for (path, text) in sources("src") {
        let file = path.strip_prefix(crate::root()).expect("sources are in the repository");
        let is_exempt =
            file.iter().any(|part| ["released", "tests", "tests.rs"].iter().any(|it| part == *it));
        let found = inspections(&text);
        assert!(is_exempt || found.is_empty(), "{} has {found:?}", file.display());
    }
    assert_eq!(
        inspections("if it.reason.contains(A) || reason != B {}"),
        ["reason.contains", "reason!="]
    );
}

#[test]
fn the_interpreter_has_few_entries() {
    let entries = std::fs::read_dir(crate::root().join("src/engine/world")).expect("it exists");
    assert!(entries.count() <= 12);
}
