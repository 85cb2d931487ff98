//! Whether the test that a trace names still runs.
//!
//! A test program can't list the tests of other programs, so this module follows the test's path
//! through the modules of the package's sources. If it misses a test, the trace is treated like one
//! that names no test: it is replayed more often than it need be, or the user hears of it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

use crate::trace::file::TestId;

use super::package::manifest;

/// What the attributes of a test and of its modules say about when it runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Declaration {
    pub is_ignored: bool,
    /// The predicates of `#[cfg]`, apart from those that are known to be true.
    pub conditions: Vec<String>,
}

/// The declaration of a test in the package with this folder; `None` if there is no such test.
pub(super) fn declaration(folder: &Path, test: &TestId) -> Option<Declaration> {
    static KNOWN: Mutex<BTreeMap<TestId, Option<Declaration>>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    known.entry(test.clone()).or_insert_with(|| search(folder, test)).clone()
}

fn search(folder: &Path, test: &TestId) -> Option<Declaration> {
    let path = Vec::from_iter(test.name.split("::"));
    let in_root = |root: &PathBuf| in_file(root, root.parent()?, &path, Declaration::default());
    roots(folder, &test.target).iter().find_map(in_root)
}

/// The files at which the test program with this name may begin.
fn roots(folder: &Path, target: &str) -> Vec<PathBuf> {
    let mut roots = Vec::new();
    for parent in ["tests", "examples", "benches", "src/bin"] {
        for entry in std::fs::read_dir(folder.join(parent)).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.file_stem().unwrap_or_default().to_string_lossy().replace('-', "_") == target {
                roots.push(if path.is_dir() { path.join("main.rs") } else { path });
            }
        }
    }
    let manifest = manifest(folder);
    let strings = manifest.split(['"', '\'']);
    if strings.clone().any(|string| string.replace('-', "_") == target) {
        let files = strings.filter(|string| string.ends_with(".rs"));
        roots.extend(files.chain(["src/lib.rs", "src/main.rs"]).map(|file| folder.join(file)));
    }
    roots
}

/// The folders in which the items of a module name other files.
#[derive(Clone, Copy)]
struct Folders<'a> {
    /// Where `mod name;` looks.
    of_modules: &'a Path,
    /// Where `#[path]` begins.
    of_paths: &'a Path,
}

/// Follows a test's path from the top of a file. `outer` has what the enclosing modules declare.
fn in_file(
    file: &Path,
    of_modules: &Path,
    path: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let tokens = std::fs::read_to_string(file).ok()?.parse().ok()?;
    in_items(tokens, Folders { of_modules, of_paths: file.parent()? }, path, outer)
}

/// Follows a test's path through the items of a module. A macro such as `rstest` appends the names
/// of its cases to that of the function, so the path may go on after a function.
fn in_items(
    items: TokenStream,
    folders: Folders<'_>,
    path: &[&str],
    mut outer: Declaration,
) -> Option<Declaration> {
    let (name, rest) = path.split_first()?;
    let mut attributes = Attributes::default();
    let tokens = Vec::from_iter(items);
    for start in 0..tokens.len() {
        let found = match &tokens[start..] {
            [hash, TokenTree::Group(group), ..] if is(hash, "#") => {
                attributes.read(group);
                None
            }
            [hash, bang, TokenTree::Group(group), ..] if is(hash, "#") && is(bang, "!") => {
                let mut inner = Attributes::default();
                inner.read(group);
                outer = inner.within(&outer);
                None
            }
            [keyword, own, ..] if is(keyword, "fn") && is(own, name) && attributes.is_test => {
                Some(attributes.within(&outer))
            }
            [keyword, own, body, ..] if is(keyword, "mod") && is(own, name) => {
                in_module((name, body), &attributes, folders, rest, attributes.within(&outer))
            }
            [TokenTree::Ident(_), bang, TokenTree::Group(input), ..] if is(bang, "!") => {
                in_macro(input, folders, path, attributes.within(&outer))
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
    folders: Folders<'_>,
    rest: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let own = &folders.of_modules.join(name.trim_start_matches("r#"));
    match (body, &attributes.path) {
        (TokenTree::Group(items), _) => {
            in_items(items.stream(), Folders { of_modules: own, of_paths: own }, rest, outer)
        }
        (_, Some(path)) => {
            let file = folders.of_paths.join(path);
            in_file(&file, file.parent()?, rest, outer)
        }
        _ => {
            let files = [own.with_extension("rs"), own.join("mod.rs")];
            in_file(files.iter().find(|file| file.exists())?, own, rest, outer)
        }
    }
}

/// Looks for a test in the input of a macro. If that has no items, as in `tests!(first, second)`,
/// the macro is taken to make a test or a module of each name.
fn in_macro(
    input: &Group,
    folders: Folders<'_>,
    path: &[&str],
    outer: Declaration,
) -> Option<Declaration> {
    let has = |word: &str| input.stream().into_iter().any(|token| is(&token, word));
    if has("fn") || has("mod") {
        return in_items(input.stream(), folders, path, outer);
    }
    has(path.first()?).then_some(outer)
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
    /// Whether it has `#[test]`, or another such attribute: `#[tokio::test]`, `#[rstest]`.
    is_test: bool,
    /// The file of `#[path]`.
    path: Option<String>,
    own: Declaration,
}

impl Attributes {
    /// Adds the attribute between these brackets.
    fn read(&mut self, brackets: &Group) {
        match &Vec::from_iter(brackets.stream())[..] {
            [name, ..] if is(name, "ignore") => self.own.is_ignored = true,
            [name, _, file] if is(name, "path") => {
                self.path = Some(file.to_string().trim_matches('"').to_owned());
            }
            [name, TokenTree::Group(predicate)] if is(name, "cfg") => {
                let condition = predicate.stream().to_string();
                if !is_true(&condition) {
                    self.own.conditions.push(condition);
                }
            }
            [name, TokenTree::Group(arguments)] if is(name, "cfg_attr") => {
                let has = |word| arguments.stream().into_iter().any(|token| is(&token, word));
                // Miri, which can't run a search, is the usual reason for `ignore`.
                self.own.is_ignored |= has("ignore") && !has("miri");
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

/// Whether a predicate of `#[cfg]` is true for every test program of this build.
fn is_true(condition: &str) -> bool {
    match condition {
        "test" => true,
        "madsim" => cfg!(madsim),
        "unix" => cfg!(unix),
        "windows" => cfg!(windows),
        _ => false,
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
        search(folder.path(), &id)
    }

    #[test]
    fn a_test_is_found_only_at_its_own_path() {
        let files = [
            ("Cargo.toml", "name = 'my-lock'\n[[test]]\nname = \"odd\"\npath = \"other/x.rs\""),
            ("src/lib.rs", "\u{feff}#[cfg(test)]\r\nmod tests { #[test] fn unit() {} }"),
            ("other/x.rs", "#[tokio::test] async fn far() {}"),
            ("tests/first-one.rs", "#[test] pub fn top() {} #[path = \"../other/x.rs\"] mod x;"),
            ("tests/second/main.rs", "mod outer; mod r#loop; cases!(made, too: 2);"),
            ("tests/second/outer.rs", "mod inline { mod leaf; }"),
            ("tests/second/outer/inline/leaf.rs", "#[rstest] #[case(1)] fn deep(n: u8) {}"),
            ("tests/second/loop/mod.rs", "proptest! { #[test] fn any(n in 0..9) {} }"),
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
        let source = "#![cfg(feature = \"all\")] #[cfg(test)] #[cfg(slow)] mod big { \
            #[ignore = \"slow\"] #[test] fn ignored() {} #[test] #[cfg(any())] fn never() {} }";
        let files = [("tests/a.rs", source)];
        let conditions = vec!["feature = \"all\"".to_owned(), "slow".to_owned()];
        let ignored = Declaration { is_ignored: true, conditions };
        assert_eq!(found(&files, "a big::ignored"), Some(ignored));
        let never = found(&files, "a big::never").expect("it is declared");
        assert!(!never.is_ignored && never.conditions.len() == 3, "{never:?}");
    }
}
