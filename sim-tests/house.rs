//! Tests for the rules of this code base: pure protocols, short lines, no cyclic imports.

mod code_size;
mod facade;
mod imports;
mod nightly_script;
mod revisions;
mod tokens;

use std::collections::BTreeSet;
use std::path::PathBuf;

/// Names that no protocol may use, because only the world provides clocks, randomness, threads and
/// I/O. Hash order would make runs differ.
const FORBIDDEN: [&str; 12] = [
    "HashMap",
    "HashSet",
    "Instant",
    "SystemTime",
    "rand::",
    "rand_chacha",
    "thread::",
    "std::fs",
    "std::net",
    "std::io",
    "tokio",
    "madsim",
];

const COLUMNS_MAX: usize = 100;

pub(crate) fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let root = crate::root().join(folder);
    let mut found = Vec::new();
    let mut folders = vec![root];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).expect("the sources can be listed") {
            let path = entry.expect("the sources can be listed").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                let text = std::fs::read_to_string(&path).expect("sources are text");
                found.push((path, text));
            }
        }
    }
    assert!(!found.is_empty(), "there are no sources in {folder}");
    found
}

fn all_sources() -> Vec<(PathBuf, String)> {
    ["src", "models", "sim-tests"].into_iter().flat_map(sources).collect()
}

/// The names of `FORBIDDEN` in the code of a file, with their lines. Comments and tests may use
/// them.
fn forbidden_names(text: &str) -> Vec<(usize, &'static str)> {
    let code = text.split("#[cfg(test)]").next().unwrap_or_default();
    let lines = code.lines().enumerate();
    let code = lines.map(|(n, line)| (n + 1, line.split("//").next().unwrap_or_default()));
    code.flat_map(|(n, line)| {
        FORBIDDEN.into_iter().filter(move |name| line.contains(name)).map(move |name| (n, name))
    })
    .collect()
}

/// The files of protocols: all models except the primitives inside one process.
fn protocols() -> Vec<(PathBuf, String)> {
    let others =
        ["models/local", "models/tests", "models/lib.rs", "models/main.rs", "models/sync.rs"];
    let others = others.map(|other| crate::root().join(other));
    let is_protocol = |path: &PathBuf| !others.iter().any(|other| path.starts_with(other));
    sources("models").into_iter().filter(|(path, _)| is_protocol(path)).collect()
}

#[test]
fn protocols_are_pure() {
    for (path, text) in protocols() {
        let named = forbidden_names(&text);
        assert!(named.is_empty(), "{}: a protocol must not use {named:?}", path.display());
    }
    let impure = "use std::collections::HashMap;\n// a HashMap\nlet now = Instant::now();";
    assert_eq!(forbidden_names(impure), [(1, "HashMap"), (3, "Instant")]);
}

#[test]
fn files_begin_with_documentation() {
    for (path, text) in all_sources() {
        assert!(text.starts_with("//!"), "{} has no documentation at the top", path.display());
    }
    for (path, text) in protocols() {
        let header = text.lines().take_while(|line| line.starts_with("//!")).count();
        let is_mod = path.file_name().is_some_and(|name| name == "mod.rs");
        assert!(
            is_mod || header >= 5,
            "{} has fewer than 5 lines of documentation",
            path.display()
        );
    }
}

#[test]
fn lines_are_short() {
    for (path, text) in all_sources() {
        for (n, line) in text.lines().enumerate() {
            let columns = line.chars().count();
            assert!(columns <= COLUMNS_MAX, "{}:{}: {columns} columns", path.display(), n + 1);
        }
    }
}

/// The files in `src` that may be generic over protocols. All other modules refer to a protocol's
/// values by number.
const TYPED: [&str; 9] = [
    "src/seedbed/library",
    "src/engine/protocol",
    "src/engine/released/effect.rs",
    "src/seedbed/scenario",
    "src/seedbed/client",
    "src/seedbed/runtime",
    "src/seedbed/prelude.rs",
    "src/seedbed/testing/single.rs",
    "src/seedbed/testing/directed.rs",
];

/// The lines of a file whose code uses one of the traits of protocols. Its tests may use them.
fn names_a_protocol(text: &str) -> Vec<usize> {
    let code = text.split("#[cfg(test)]").next().unwrap_or_default();
    ["Protocol", "Checkable"].iter().flat_map(|name| lines_with(code, name)).collect()
}

/// Code that is generic over protocols is compiled again for each protocol, so only few modules
/// are.
#[test]
fn few_modules_are_generic_over_protocols() {
    let typed = TYPED.map(|module| crate::root().join(module));
    for (path, text) in sources("src") {
        let is_test = path.ends_with("tests.rs") || path.parent().unwrap().ends_with("tests");
        if !is_test && !typed.iter().any(|module| path.starts_with(module)) {
            let named = names_a_protocol(&text);
            assert!(
                named.is_empty(),
                "{}: lines {named:?} are generic over protocols",
                path.display()
            );
        }
    }
    assert_eq!(names_a_protocol("// A Protocol.\nfn f<Q: Protocol>() {}"), [1]);
}

/// The programs that a test may need. `.ci/run` installs them, and runs these tests.
const PROGRAMS: [&str; 9] = [
    "chromium",
    "cpython",
    "etcd",
    "gdb",
    "memcached",
    "postgresql",
    "redis",
    "strace",
    "zookeeper",
];

/// The other reasons to ignore a test, each with the word in its name by which commands select it.
const PREFIXES: [(&str, &str); 3] = [
    ("full size", "full_size_"),
    ("nightly", "nightly_"),
    ("needs SEEDBED_HISTORIES", "external_"),
];

#[test]
fn a_test_is_ignored_only_if_it_needs_a_program_or_data_or_is_slow() {
    let allowed = PROGRAMS.map(|program| format!("#[ignore = \"needs {program}\"]"));
    for (path, text) in all_sources() {
        let lines = Vec::from_iter(text.lines().map(str::trim));
        for pair in lines.windows(2).filter(|pair| pair[0].starts_with("#[ignore")) {
            let has_prefix = PREFIXES.iter().any(|(reason, prefix)| {
                pair[0] == format!("#[ignore = \"{reason}\"]")
                    && pair[1].starts_with(&format!("fn {prefix}"))
            });
            let is_slow = pair[0] == "#[ignore = \"slow\"]";
            let is_allowed = is_slow || has_prefix || allowed.iter().any(|it| it == pair[0]);
            assert!(is_allowed, "{} has {}", path.display(), pair[0]);
        }
    }
}

/// The files that may contain `unsafe` code: the primitives, their replacements under loom, the
/// vDSO and the system calls of the supervisor, those of its tests of disks, datagrams and arm64,
/// the counters of source coverage, and one call of the allocator.
const UNSAFE: [&str; 13] = [
    "models/local/",
    "sim-tests/local/over_loom.rs",
    "src/cluster/tests/source_coverage.rs",
    "src/supervisor/linux/arch/aarch64/vdso.rs",
    "src/supervisor/linux/arch/x86_64/vdso.rs",
    "src/supervisor/linux/source_coverage.rs",
    "src/supervisor/linux/sys.rs",
    "src/supervisor/tests/arch/aarch64/",
    "src/supervisor/tests/datagrams.rs",
    "src/supervisor/tests/disk/interpreter.rs",
    "src/supervisor/tests/disk/raw_calls.rs",
    "src/supervisor/tests/overlays/mapping.rs",
    "src/support/allocator.rs",
];

/// The lines whose code contains a word. Comments don't count.
fn lines_with(text: &str, word: &str) -> Vec<usize> {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    let code = text.lines().map(|line| line.split("//").next().unwrap_or_default());
    let has =
        |line: &str| line.contains(word) && line.split(|c| !is_part(c)).any(|part| part == word);
    code.enumerate().filter(|(_, line)| has(line)).map(|(n, _)| n).collect()
}

#[test]
fn unsafe_code_is_in_few_places() {
    // The word is split in two, so that this test does not find itself.
    let word = format!("{}{}", "un", "safe");
    let root = crate::root();
    let mut blocks = 0;
    for (path, text) in all_sources() {
        let file = path.strip_prefix(root).expect("sources are in the package");
        for line in lines_with(&text, &word) {
            let allowed = UNSAFE.iter().any(|place| file.starts_with(place));
            let file = file.display();
            assert!(allowed, "{file}:{}: only {UNSAFE:?} may have this word", line + 1);
            blocks += 1;
        }
    }
    assert!(blocks > 0);
    let block = format!("fn f() {{\n    {word} {{ g() }}\n}}\n");
    assert_eq!(lines_with(&block, &word), [1]);
}

/// The names of injected bugs in a file, such as `broken("mutex/wakes-nobody")`. `before` is the
/// text before each name.
fn bug_names(text: &str, before: &str) -> Vec<String> {
    let names = text.split(before).skip(1).filter_map(|rest| rest.split('"').next());
    names.map(str::to_owned).collect()
}

/// Each injected bug of the primitives must have a test, and each test must use an existing bug.
#[test]
fn every_injected_bug_has_a_test() {
    let found = |folders: &[&str], before: &[&str]| {
        let mut names = BTreeSet::new();
        for (_, text) in folders.iter().flat_map(|folder| sources(folder)) {
            names.extend(before.iter().flat_map(|before| bug_names(&text, before)));
        }
        names
    };
    let injected = found(&["models/local", "sim-tests/local"], &["broken(\""]);
    let tested = found(&["sim-tests/local"], &[".breaks(\"", ".false_alarm(\""]);
    assert!(!injected.is_empty());
    assert_eq!(injected, tested);
}
