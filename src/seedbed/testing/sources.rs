//! Whether the test that a trace names still runs.
//!
//! A test program can't list the tests of other programs, so this module follows the test's path
//! through the modules of the package's sources. If it misses a test, the trace is treated like one
//! that names no test: it is replayed more often than it need be, or the user hears of it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use seedbed_libtest::cargo_options::CargoOptions;
use seedbed_libtest::manifest::{Manifest, is_named};

use seedbed_traces::file::TestId;

use super::conditions;

/// What the attributes of a test and of its modules say about when it runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Declaration {
    pub is_ignored: bool,
    /// The predicates of `#[cfg]`, and the required features of its program, apart from those that
    /// are known to be true.
    pub conditions: Vec<String>,
}

/// The kinds of target that cargo finds by itself, each with its folder.
const FOLDERS: [(&str, &str); 4] =
    [("test", "tests"), ("example", "examples"), ("bench", "benches"), ("bin", "src/bin")];

/// A test in the sources.
#[derive(Clone)]
struct Found {
    /// The file at which its program begins.
    root: PathBuf,
    declaration: Declaration,
}

/// The declaration of a test in the package with this folder; `None` if there is no such test.
pub(super) fn declaration(folder: &Path, test: &TestId) -> Option<Declaration> {
    cached_search(folder, test).map(|found| found.declaration)
}

/// Whether two tests are known to be in different programs. These may have the same name, like a
/// library and its integration test.
pub(super) fn are_in_two_programs(folder: &Path, one: &TestId, other: &TestId) -> bool {
    let both = cached_search(folder, one).zip(cached_search(folder, other));
    both.is_some_and(|(one, other)| one.root != other.root)
}

fn cached_search(folder: &Path, test: &TestId) -> Option<Found> {
    static KNOWN: Mutex<BTreeMap<TestId, Option<Found>>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    known.entry(test.clone()).or_insert_with(|| search(folder, test)).clone()
}

fn search(folder: &Path, test: &TestId) -> Option<Found> {
    let manifest = Manifest::of(folder);
    let options = CargoOptions::of_this_run(&manifest);
    let has_feature = &|feature: &str| options.enable(&manifest, feature);
    let tables = manifest.tables_of_target(&test.target);
    let path = Vec::from_iter(test.name.split("::"));
    roots(folder, &manifest, &test.target).into_iter().find_map(|(kind, root)| {
        let own = tables.iter().filter(|table| table.header == kind);
        let required = own.flat_map(|table| table.strings("required-features"));
        let missing = required.filter(|feature| !has_feature(feature));
        let conditions = Vec::from_iter(missing.map(|feature| format!("feature = \"{feature}\"")));
        let outer = Declaration { is_ignored: false, conditions };
        let of_modules = root.parent()?;
        let place = Place { of_modules, of_paths: of_modules, has_feature };
        Some(Found { declaration: in_file(&root, place, &path, outer)?, root })
    })
}

/// The files at which a test program with this name may begin, each after its kind of target.
fn roots<'a>(folder: &Path, manifest: &'a Manifest, target: &str) -> Vec<(&'a str, PathBuf)> {
    let tables = manifest.tables_of_target(target);
    let paths =
        tables.iter().filter_map(|table| Some((table.header, table.strings("path").pop()?)));
    let mut roots = Vec::from_iter(paths);
    if roots.len() < tables.len() || manifest.package_name().is_some_and(|it| is_named(it, target))
    {
        roots.extend([("lib", "src/lib.rs"), ("bin", "src/main.rs")]);
    }
    let mut roots = Vec::from_iter(roots.into_iter().map(|(kind, file)| (kind, folder.join(file))));
    for (kind, parent) in FOLDERS {
        for entry in std::fs::read_dir(folder.join(parent)).into_iter().flatten().flatten() {
            let path = entry.path();
            if is_named(&path.file_stem().unwrap_or_default().to_string_lossy(), target) {
                roots.push((kind, if path.is_dir() { path.join("main.rs") } else { path }));
            }
        }
    }
    roots
}

/// What the items of a module refer to: the folders of other files, and the package's features.
#[derive(Clone, Copy)]
struct Place<'a> {
    /// Where `mod name;` looks.
    of_modules: &'a Path,
    /// Where `#[path]` begins.
    of_paths: &'a Path,
    has_feature: &'a dyn Fn(&str) -> bool,
}

/// Follows a test's path from the top of a file. `outer` has what the enclosing modules declare.
fn in_file(
    file: &Path,
    place: Place<'_>,
    path: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let tokens = std::fs::read_to_string(file).ok()?.parse().ok()?;
    in_items(tokens, Place { of_paths: file.parent()?, ..place }, path, outer)
}

/// Follows a test's path through the items of a module. A macro such as `rstest` appends the names
/// of its cases to that of the function, so the path may go on after a function.
fn in_items(
    items: TokenStream,
    place: Place<'_>,
    path: &[&str],
    mut outer: Declaration,
) -> Option<Declaration> {
    let (name, rest) = path.split_first()?;
    let mut attributes = Attributes::default();
    let tokens = Vec::from_iter(items);
    for start in 0..tokens.len() {
        let found = match &tokens[start..] {
            [hash, TokenTree::Group(group), ..] if is(hash, "#") => {
                attributes.read(group, place);
                None
            }
            [hash, bang, TokenTree::Group(group), ..] if is(hash, "#") && is(bang, "!") => {
                let mut inner = Attributes::default();
                inner.read(group, place);
                outer = inner.within(&outer);
                None
            }
            [keyword, own, ..] if is(keyword, "fn") && is(own, name) && attributes.is_test => {
                Some(attributes.within(&outer))
            }
            [keyword, own, body, ..] if is(keyword, "mod") && is(own, name) => {
                in_module((name, body), &attributes, place, rest, attributes.within(&outer))
            }
            [TokenTree::Ident(_), bang, TokenTree::Group(input), ..] if is(bang, "!") => {
                in_macro(input, place, path, attributes.within(&outer))
            }
            [TokenTree::Group(body), ..] if body.delimiter() != Delimiter::Brace => None,
            [end, ..] if is(end, ";") || matches!(end, TokenTree::Group(_)) => {
                attributes = Attributes::default();
                None
            }
            _ => None,
        };
        if found.is_some() {
            return found;
        }
    }
    None
}

/// Follows the rest of a test's path into a module, whose `body` is its items or a semicolon.
fn in_module(
    (name, body): (&str, &TokenTree),
    attributes: &Attributes,
    place: Place<'_>,
    rest: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let own = &place.of_modules.join(name.trim_start_matches("r#"));
    match (body, &attributes.path) {
        (TokenTree::Group(items), _) => {
            in_items(items.stream(), Place { of_modules: own, of_paths: own, ..place }, rest, outer)
        }
        (_, Some(path)) => {
            let file = place.of_paths.join(path);
            in_file(&file, Place { of_modules: file.parent()?, ..place }, rest, outer)
        }
        _ => {
            let files = [own.with_extension("rs"), own.join("mod.rs")];
            in_file(
                files.iter().find(|file| file.exists())?,
                Place { of_modules: own, ..place },
                rest,
                outer,
            )
        }
    }
}

/// Looks for a test in the input of a macro. The macro is taken to make a test of each function.
/// If it has no items, as in `tests!(first, second)`, it is taken to make one of each name.
fn in_macro(
    input: &Group,
    place: Place<'_>,
    path: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let (name, tokens) = (path.first()?, Vec::from_iter(input.stream()));
    if tokens.iter().any(|token| is(token, "fn") || is(token, "mod")) {
        let has_function = tokens.windows(2).any(|pair| is(&pair[0], "fn") && is(&pair[1], name));
        let declared = in_items(input.stream(), place, path, outer.clone());
        return declared.or(has_function.then_some(outer));
    }
    let is_called = |n: usize| matches!(tokens.get(n + 1), Some(TokenTree::Group(_)));
    (0..tokens.len()).any(|n| is(&tokens[n], name) && !is_called(n)).then_some(outer)
}

/// Whether a token is this word or this punctuation mark.
fn is(token: &TokenTree, text: &str) -> bool {
    match token {
        TokenTree::Ident(word) => word == text,
        TokenTree::Punct(mark) => text.chars().eq([mark.as_char()]),
        _ => false,
    }
}

/// The attributes of one item.
#[derive(Default)]
struct Attributes {
    /// Whether the item has `#[test]`, or another such attribute: `#[tokio::test]`, `#[rstest]`.
    is_test: bool,
    /// The file of `#[path]`.
    path: Option<String>,
    own: Declaration,
}

impl Attributes {
    /// Adds the attribute between these brackets.
    fn read(&mut self, brackets: &Group, place: Place<'_>) {
        match &Vec::from_iter(brackets.stream())[..] {
            [name, ..] if is(name, "ignore") => self.own.is_ignored = true,
            [name, _, file] if is(name, "path") => {
                self.path = Some(file.to_string().trim_matches('"').to_owned());
            }
            [name, TokenTree::Group(predicate)] if is(name, "cfg") => {
                let tokens = Vec::from_iter(predicate.stream());
                if conditions::value(&tokens, place.has_feature) != Some(true) {
                    self.own.conditions.push(predicate.stream().to_string());
                }
            }
            [name, TokenTree::Group(arguments)] if is(name, "cfg_attr") => {
                if let [predicate, attributes @ ..] = &conditions::operands(arguments.stream())[..]
                {
                    self.own.is_ignored |= attributes.iter().any(|it| is(&it[0], "ignore"))
                        && conditions::value(predicate, place.has_feature) != Some(false);
                }
            }
            tokens => {
                let mut words = tokens.iter().filter(|it| matches!(it, TokenTree::Ident(_)));
                self.is_test |= words.any(|word| word.to_string().contains("test"));
            }
        }
    }

    /// The declaration of the item, in modules that declare `outer`.
    fn within(&self, outer: &Declaration) -> Declaration {
        Declaration {
            is_ignored: outer.is_ignored || self.own.is_ignored,
            conditions: [&outer.conditions[..], &self.own.conditions].concat(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches a package with these files for a test, such as `lock tests::is_safe`.
    fn found(files: &[(&str, &str)], test: &str) -> Option<Declaration> {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, text) in files {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().expect("it has one")).expect("a folder");
            std::fs::write(path, text).expect("a file");
        }
        let (target, name) = test.split_once(' ').expect("a program and a path");
        let id = TestId { package: String::new(), target: target.into(), name: name.into() };
        search(folder.path(), &id).map(|found| found.declaration)
    }

    #[test]
    fn a_test_needs_only_the_features_of_its_own_program() {
        let files = [
            (
                "Cargo.toml",
                "[package]\nname = 'token'\n[[bin]]\nname = 'token'\nrequired-features = ['gate']",
            ),
            ("src/lib.rs", "#[test] fn of_library() {}"),
            ("src/main.rs", "#[test] fn of_command() {}"),
            ("tests/token.rs", "#[test] fn of_test() {}"),
        ];
        for (test, conditions) in [("of_library", 0), ("of_command", 1), ("of_test", 0)] {
            let declared = found(&files, &format!("token {test}")).expect("it is declared");
            assert_eq!(declared.conditions.len(), conditions, "{test}");
        }
    }

    #[test]
    fn a_test_is_found_only_at_its_own_path() {
        let files = [
            (
                "Cargo.toml",
                "[package]\nname = 'my-lock'\n[[test]]\nname = \"odd\"\npath = \"other/x.rs\"",
            ),
            ("src/lib.rs", "\u{feff}#[cfg(test)]\r\nmod tests { #[test] fn unit() {} }"),
            ("other/x.rs", "#[tokio::test] async fn far() {}"),
            ("tests/first-one.rs", "#[test] pub fn top() {} #[path = \"../other/x.rs\"] mod x;"),
            ("tests/second/main.rs", "mod outer; mod r#loop; cases!(made, too: called());"),
            ("tests/second/outer.rs", "mod inline { mod leaf; }"),
            ("tests/second/outer/inline/leaf.rs", "#[rstest] #[case(1)] fn deep(n: u8) {}"),
            ("tests/second/loop/mod.rs", "own! { fn any(n in 0..9) {} }"),
            ("tests/second/undeclared.rs", "#[test] fn orphan() {}"),
        ];
        let present = [
            "my_lock tests::unit",
            "odd far",
            "first_one top",
            "first_one x::far",
            "second outer::inline::leaf::deep::case_1",
            "second r#loop::any",
            "second made",
            "second too::holds",
        ];
        for test in present {
            assert_eq!(found(&files, test), Some(Declaration::default()), "{test}");
        }
        let absent = [
            "my_lock unit",
            "first_one tests::top",
            "second top",
            "second called",
            "my_lock far",
            "second deep",
            "second r#loop::n",
            "second undeclared::orphan",
            "third top",
        ];
        for test in absent {
            assert_eq!(found(&files, test), None, "{test}");
        }
    }

    #[test]
    fn a_function_that_is_no_longer_a_test_is_not_found() {
        let sources = [
            "// #[test] fn safe() {}",
            "/* #[test]\nfn safe() {} */",
            "const TEXT: &str = \"#[test] fn safe() {}\";",
            "#[test] fn other() {} fn safe() {}",
            "#[cfg(test)] /// A test.\nfn safe() {}",
            "#[test] fn other() { #[test] fn safe() {} }",
        ];
        for source in sources {
            assert_eq!(found(&[("tests/a.rs", source)], "a safe"), None, "{source}");
        }
    }

    #[test]
    fn a_test_has_the_attributes_of_its_modules() {
        let source = "#![cfg(feature = \"all\")] #[cfg(test)] #[cfg(slow)] \
            mod big { #[ignore = \"slow\"] #[test] fn ignored() {} \
            #[test] #[cfg(any())] fn never() {} }";
        let files = [("tests/a.rs", source)];
        let conditions = vec!["feature = \"all\"".to_owned(), "slow".to_owned()];
        let ignored = Declaration { is_ignored: true, conditions };
        assert_eq!(found(&files, "a big::ignored"), Some(ignored));
        let never = found(&files, "a big::never").expect("it is declared");
        assert!(!never.is_ignored && never.conditions.len() == 3, "{never:?}");
    }
}
