//! The rule that sibling modules import each other in no cycle, in any crate of the repository.
//!
//! A module includes its children. A name that a parent only imports or re-exports belongs to the
//! module that the parent has it from. Items that a parent defines belong to no sibling. Unit tests
//! don't count, and neither do calls of methods, which name no module.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::tokens::{is_word, length_through, tokens};

/// The top-level module with a crate's frozen public types. It converts them to the types of its
/// siblings, whose public functions take and return them, so imports from it don't count.
const FACADE: &str = "released";

/// The text of each Rust file, by its path in the repository.
type Files = BTreeMap<PathBuf, String>;

/// The segments of a Rust path. That of a module begins below `crate`.
type Segments<'a> = Vec<&'a str>;

/// The names that one module defines and uses, without those of its children.
#[derive(Default)]
struct Module<'a> {
    file: PathBuf,
    items: BTreeSet<&'a str>,
    /// For each name that a `use` outside of functions binds, its path.
    bindings: BTreeMap<&'a str, Segments<'a>>,
    /// The paths before `::*`.
    globs: Vec<Segments<'a>>,
    /// All paths in the code, as they are written.
    paths: Vec<Segments<'a>>,
}

impl<'a> Module<'a> {
    /// Reads what follows `use`, or an entry between its braces, which continues `path`.
    fn read_use(&mut self, mut path: Segments<'a>, tree: &[&'a str], is_item: bool) {
        let name = match tree {
            ["{", entries @ ..] => {
                let mut entries = entries;
                while let length @ 1.. = length_through(entries, &[","]) {
                    self.read_use(path.clone(), &entries[..length], is_item);
                    entries = &entries[length..];
                }
                return;
            }
            ["*", ..] => {
                self.globs.push(path.clone());
                None
            }
            ["as", name, ..] => Some(*name),
            [] | ["," | ";", ..] => path.last().copied(),
            ["::" | "self", rest @ ..] if !path.is_empty() => {
                return self.read_use(path, rest, is_item);
            }
            [segment, rest @ ..] => {
                path.push(segment);
                return self.read_use(path, rest, is_item);
            }
        };
        self.bindings.extend(name.filter(|_| is_item).map(|name| (name, path.clone())));
        self.paths.push(path);
    }

    /// Reads the path with which `code` begins, and returns the number of its tokens.
    fn read_path(&mut self, code: &[&'a str]) -> usize {
        let mut path = vec![code[0]];
        let mut rest = &code[1..];
        while let ["::", segment, after @ ..] = rest
            && is_word(segment)
        {
            path.push(segment);
            rest = after;
        }
        // Any other word is a variable or a field, even if a glob import provides such a name.
        if path.len() > 1 || code[0].starts_with(char::is_uppercase) || rest.starts_with(&["("]) {
            self.paths.push(path);
        }
        code.len() - rest.len()
    }
}

/// Where the code of a module is.
struct Place<'a> {
    module: Segments<'a>,
    file: PathBuf,
    /// The folder with the files of the module's children.
    folder: PathBuf,
}

/// The modules that a root file declares, directly or not.
struct Crate<'a> {
    files: &'a Files,
    modules: BTreeMap<Segments<'a>, Module<'a>>,
}

impl<'a> Crate<'a> {
    fn new(files: &'a Files, root: &Path) -> Self {
        let mut new = Crate { files, modules: BTreeMap::new() };
        let place = Place { module: vec![], file: root.into(), folder: root.with_file_name("") };
        new.read(place, &tokens(&files[root]));
        new
    }

    fn read(&mut self, place: Place<'a>, mut code: &[&'a str]) {
        let mut module = Module { file: place.file.clone(), ..Module::default() };
        let mut path_attribute = None;
        let mut depth = 0;
        while !code.is_empty() {
            let length = match code {
                ["#", "[", "cfg", "(", "test", ..]
                | ["#", "[", "cfg", "(", "all", "(", "test", ..] => {
                    length_through(code, &[";", "}"])
                }
                ["#", "[", "path", "=", path, ..] => {
                    path_attribute = Some(path.trim_matches('"'));
                    length_through(code, &["]"])
                }
                ["mod", name, ";" | "{", ..] => {
                    let length = length_through(code, &[";", "}"]);
                    self.read_child(&place, name, path_attribute.take(), &code[2..length]);
                    length
                }
                ["use", first, ..] if *first != "<" => {
                    let length = length_through(code, &[";"]);
                    module.read_use(Vec::new(), &code[1..length], depth == 0);
                    length
                }
                ["const" | "enum" | "fn" | "static" | "struct" | "trait" | "type", name, ..]
                    if is_word(name) && *name != "fn" =>
                {
                    module.items.extend((depth == 0).then_some(name));
                    2
                }
                ["." | "::", member, ..] if is_word(member) => 2,
                [word, ..] if is_word(word) => module.read_path(code),
                _ => {
                    depth += i32::from(code[0] == "{") - i32::from(code[0] == "}");
                    1
                }
            };
            code = &code[length..];
        }
        self.modules.insert(place.module, module);
    }

    /// Reads `#[path = path] mod name`, whose `body` is a semicolon or a block.
    fn read_child(
        &mut self,
        parent: &Place<'a>,
        name: &'a str,
        path: Option<&str>,
        body: &[&'a str],
    ) {
        let module = [&parent.module[..], &[name]].concat();
        let folder = match path {
            // The file is borrowed from another crate, and is tested with that one.
            Some(path) if path.starts_with("..") => return,
            Some(path) => parent.file.with_file_name(path.trim_end_matches(".rs")),
            None => parent.folder.join(name),
        };
        if let ["{", code @ .., "}"] = body {
            return self.read(Place { module, file: parent.file.clone(), folder }, code);
        }
        let candidates = [folder.with_extension("rs"), folder.join("mod.rs")];
        let found = candidates.iter().find_map(|file| self.files.get_key_value(file));
        if let Some((file, text)) = found {
            self.read(Place { module, file: file.clone(), folder }, &tokens(text));
        }
    }

    /// The path from the crate's root to what `path` means in `scope`, if that is in this crate.
    fn resolve(
        &self,
        scope: &[&'a str],
        path: &[&'a str],
        lookup: &mut Lookup<'a>,
    ) -> Option<Segments<'a>> {
        let mut found = scope.to_vec();
        for (index, segment) in path.iter().enumerate() {
            found = match *segment {
                "crate" => Vec::new(),
                "self" => found,
                "super" => found.split_last()?.1.to_vec(),
                // The path has entered a sibling, whose re-exports are imports of its own.
                name if index > 0 && !lookup.importer.starts_with(&found) => {
                    [found, vec![name]].concat()
                }
                name => self.find(&found, name, index + 1 == path.len(), lookup)?,
            };
        }
        Some(found)
    }

    /// Resolves one segment. Only the last one of a path can be a function with a module's name.
    fn find(
        &self,
        scope: &[&'a str],
        name: &'a str,
        is_last: bool,
        lookup: &mut Lookup<'a>,
    ) -> Option<Segments<'a>> {
        let module = self.modules.get(scope)?;
        let own = [scope, &[name]].concat();
        let binding = module.bindings.get(name);
        if is_last && module.items.contains(name) {
            return Some(scope.to_vec());
        }
        if self.modules.contains_key(&own) && !(is_last && binding.is_some()) {
            return Some(own);
        }
        if binding.is_none() && module.items.contains(name) {
            return Some(own);
        }
        if !lookup.open.insert(own.clone()) {
            return None;
        }
        let found = match binding {
            Some(path) => self.resolve(scope, path, lookup),
            None => module.globs.iter().find_map(|glob| {
                let source = self.resolve(scope, glob, lookup)?;
                self.find(&source, name, is_last, lookup)
            }),
        };
        lookup.open.remove(&own);
        found
    }

    /// For each module and each sibling that it imports, a description of one such import.
    fn edges(&self) -> Edges<'a> {
        let mut edges = Edges::new();
        for (importer, module) in &self.modules {
            let mut lookup = Lookup { importer: importer.clone(), open: BTreeSet::new() };
            for path in &module.paths {
                if let Some(target) = self.resolve(importer, path, &mut lookup)
                    && let Some(fork) = importer.iter().zip(&target).position(|(a, b)| a != b)
                    && target[..=fork] != [FACADE]
                {
                    let siblings = edges.entry(importer[..=fork].to_vec()).or_default();
                    siblings.entry(target[..=fork].to_vec()).or_insert_with(|| {
                        format!("{} imports {}", module.file.display(), path.join("::"))
                    });
                }
            }
        }
        edges
    }
}

/// The state of resolving one path.
struct Lookup<'a> {
    /// The module in whose code the path is.
    importer: Segments<'a>,
    /// The names that are being resolved. Glob imports may lead back to them.
    open: BTreeSet<Segments<'a>>,
}

type Edges<'a> = BTreeMap<Segments<'a>, BTreeMap<Segments<'a>, String>>;

fn reaches<'a>(edges: &Edges<'a>, from: &Segments<'a>, to: &Segments<'a>) -> bool {
    let mut seen = BTreeSet::new();
    let mut stack = vec![from];
    while let Some(module) = stack.pop() {
        let imported = edges.get(module).into_iter().flat_map(BTreeMap::keys);
        stack.extend(imported.filter(|sibling| seen.insert(*sibling)));
    }
    seen.contains(to)
}

/// The crates of `files`. Each file that no other one declares is a root, so none is left out.
fn crates(files: &Files) -> Vec<Crate<'_>> {
    // A file comes after the one that declares it.
    let mut candidates = Vec::from_iter(files.keys());
    candidates.sort_by_key(|file| {
        let is_root = ["lib.rs", "main.rs", "mod.rs"].iter().any(|name| file.ends_with(name));
        (file.iter().count(), !is_root)
    });
    let mut covered = BTreeSet::new();
    let mut crates = Vec::new();
    for file in candidates {
        if !covered.contains(file) {
            let new = Crate::new(files, file);
            covered.extend(new.modules.values().map(|module| module.file.clone()));
            crates.push(new);
        }
    }
    crates
}

/// One line for each edge between sibling modules that lies on a cycle.
pub fn cyclic_imports(files: &Files) -> Vec<String> {
    let mut lines = Vec::new();
    for edges in crates(files).iter().map(Crate::edges) {
        for (from, siblings) in &edges {
            for (to, import) in siblings.iter().filter(|(to, _)| reaches(&edges, to, from)) {
                lines.push(format!("{} -> {}: {import}", from.join("::"), to.join("::")));
            }
        }
    }
    lines
}

/// The Rust files of a repository, except those in hidden folders and in cargo's output.
pub fn rust_files(root: &Path) -> Files {
    let mut files = Files::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(root.join(&folder)).expect("the sources can be listed") {
            let entry = entry.expect("the sources can be listed");
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.starts_with('.') || name == "target" {
                continue;
            }
            if entry.path().is_dir() {
                folders.push(folder.join(name));
            } else if name.ends_with(".rs") {
                let text = std::fs::read_to_string(entry.path()).expect("sources are text");
                files.insert(folder.join(name), text);
            }
        }
    }
    files
}

#[test]
fn modules_import_each_other_in_no_cycle() {
    let files = rust_files(crate::root());
    assert!(files.contains_key(Path::new("src/seedbed/lib.rs")), "the sources were not found");
    let cycles = cyclic_imports(&files);
    assert!(cycles.is_empty(), "these imports form cycles:\n{}", cycles.join("\n"));
}

#[test]
fn the_two_kinds_of_test_share_only_the_harness() {
    let files = rust_files(crate::root());
    let edges = Crate::new(&files, Path::new("src/programs/lib.rs")).edges();
    let imported = |module: &'static str| {
        let siblings = edges.get(&vec![module]).into_iter().flat_map(BTreeMap::keys);
        Vec::from_iter(siblings.map(|sibling| sibling.join("::")))
    };
    assert_eq!(imported("harness"), [""; 0]);
    assert_eq!(imported("maelstrom"), ["harness"]);
    assert_eq!(imported("clusters"), ["harness"]);
    // The closures of a crash test report as those of a cluster do.
    assert_eq!(imported("crash"), ["clusters", "harness"]);
    assert_eq!(imported("cli"), ["clusters", "crash", "harness", "maelstrom"]);
}

#[cfg(test)]
mod tests {
    fn cycles(files: &[(&str, &str)]) -> Vec<String> {
        let files = files.iter().map(|(path, text)| (path.into(), (*text).to_owned()));
        super::cyclic_imports(&files.collect())
    }

    /// Whether the module `low` imports its sibling `high`, which imports `low`.
    fn is_cyclic(parent: &str, low: &str) -> bool {
        let files = [
            ("lib.rs", "mod parent; pub use parent::high::High as Top;"),
            ("parent/mod.rs", &format!("mod high; mod low; {parent}")),
            ("parent/high.rs", "use super::low::Low; pub struct High; pub const fn make() {}"),
            ("parent/low.rs", low),
        ];
        !cycles(&files).is_empty()
    }

    #[test]
    fn each_edge_of_a_cycle_is_reported_with_a_file_and_a_name() {
        let files = [
            ("any/package/mod.rs", "mod a; mod b; #[path = \"x/y.rs\"] mod c; mod d {}"),
            ("any/package/a.rs", "mod inner; use crate::d;"),
            ("any/package/a/inner.rs", "fn f() { super::super::b::g() }"),
            ("any/package/b/mod.rs", "use crate::{d::{self, D}, c::C};"),
            ("any/package/x/y.rs", "mod inline { use crate::a::A; }"),
        ];
        let expected = [
            "a -> b: any/package/a/inner.rs imports super::super::b::g",
            "b -> c: any/package/b/mod.rs imports crate::c::C",
            "c -> a: any/package/x/y.rs imports crate::a::A",
        ];
        assert_eq!(cycles(&files), expected);
    }

    #[test]
    fn a_re_export_hides_no_cycle() {
        for (parent, low) in [
            ("pub use high::High;", "use super::{High};"),
            ("use self::high::{High as Other};", "use crate::parent::Other;"),
            ("pub use high::*;", "use super::make;"),
            ("pub use high::High;", "use super::*; fn f(_: High) {}"),
            ("pub use {low::*, high::*};", "use super::*; fn f() { High::new() }"),
            ("pub use high::make as low;", "use super::low;"),
            ("", "use crate::Top;"),
            ("", "use crate::parent as up; fn f() { up::high::make() }"),
            ("", "#[cfg(test)] mod tests {} use super::high;"),
        ] {
            assert!(is_cyclic(parent, low), "{parent} {low}");
        }
    }

    #[test]
    fn items_of_the_parent_tests_and_text_are_no_imports() {
        for (parent, low) in [
            ("pub struct Own(high::High);", "use super::Own;"),
            ("pub use high::*;", "use super::*; struct High; fn f(make: High) { make.make() }"),
            ("", "#[cfg(test)] mod tests { use crate::Top; }"),
            ("", "const TEXT: &str = \"crate::Top\"; // super::high"),
        ] {
            assert!(!is_cyclic(parent, low), "{parent} {low}");
        }
    }

    #[test]
    fn only_imports_of_the_top_level_facade_are_exempt() {
        let pair = "mod released { use super::a; } mod a { use super::released; }";
        assert_eq!(cycles(&[("lib.rs", pair)]).len(), 0);
        assert_eq!(cycles(&[("lib.rs", "mod inner;"), ("inner.rs", pair)]).len(), 2);
        let inside = "mod released { mod a { use super::b; } mod b { use super::a; } }";
        assert_eq!(cycles(&[("lib.rs", inside)]).len(), 2);
    }
}
