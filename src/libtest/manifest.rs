//! Reads the few things of a `Cargo.toml` that tests need. A dependency on a TOML parser would
//! lengthen every user's first build, so only the usual layout with one key in a line is read.

use std::path::{Path, PathBuf};

use seedbed_support::text::without_bom;

/// How deep below the root of a workspace its members are sought.
const MEMBER_DEPTH_MAX: usize = 3;

/// The text of a `Cargo.toml`.
pub struct Manifest(String);

/// One table: its header without the brackets, and its lines.
#[derive(Clone, Copy)]
pub struct Table<'a> {
    pub header: &'a str,
    body: &'a str,
}

impl Manifest {
    /// The manifest of a folder; an empty one if it has none.
    pub fn of(folder: &Path) -> Manifest {
        Manifest::parse(&std::fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default())
    }

    pub fn parse(text: &str) -> Manifest {
        let lines = without_bom(text).lines().map(str::trim);
        Manifest(lines.filter(|line| !line.starts_with('#')).flat_map(|it| ["\n", it]).collect())
    }

    pub fn tables(&self) -> impl Iterator<Item = Table<'_>> {
        self.0.split("\n[").skip(1).filter_map(|table| {
            let (header, body) = table.trim_start_matches('[').split_once(']')?;
            Some(Table { header: header.trim(), body })
        })
    }

    fn table(&self, header: &str) -> Option<Table<'_>> {
        self.tables().find(|table| table.header == header)
    }

    /// Whether the manifest has the table `name`, or a table within it.
    pub fn has_table(&self, name: &str) -> bool {
        self.tables().any(|it| it.header.split('.').next().map(str::trim) == Some(name))
    }

    /// Whether a word occurs anywhere, for example as the name of a feature or a dependency.
    pub fn mentions(&self, word: &str) -> bool {
        self.0.split(|it: char| it.is_whitespace() || "\"'=.[]".contains(it)).any(|it| it == word)
    }

    pub fn package_name(&self) -> Option<&str> {
        self.table("package")?.strings("name").pop()
    }

    /// The features that a feature of the package enables directly.
    pub fn enabled_by(&self, feature: &str) -> Vec<&str> {
        self.table("features").map(|table| table.strings(feature)).unwrap_or_default()
    }

    /// The tables that declare the program with this name, such as a `[[test]]`.
    pub fn tables_of_target(&self, target: &str) -> Vec<Table<'_>> {
        let is_target = |table: &Table<'_>| {
            let default = self.package_name().filter(|_| table.header == "lib");
            ["lib", "bin", "test", "example", "bench"].contains(&table.header)
                && table.strings("name").pop().or(default).is_some_and(|it| is_named(it, target))
        };
        self.tables().filter(is_target).collect()
    }
}

impl<'a> Table<'a> {
    /// The text from the value of a key to the end of the table.
    fn value(&self, key: &str) -> Option<&'a str> {
        self.body.match_indices('\n').find_map(|(place, _)| {
            let rest = self.body[place + 1..].strip_prefix(key)?;
            Some(rest.trim_start().strip_prefix('=')?.trim_start())
        })
    }

    pub fn is_false(&self, key: &str) -> bool {
        self.value(key).is_some_and(|value| value.starts_with("false"))
    }

    /// The string that a key has, or the strings of its array.
    pub fn strings(&self, key: &str) -> Vec<&'a str> {
        let value = self.value(key).unwrap_or_default();
        let end = if value.starts_with('[') { ']' } else { '\n' };
        let value = value.split(end).next().unwrap_or_default();
        let strings = value.split(['"', '\'']).skip(1).step_by(2);
        strings.take(if end == ']' { usize::MAX } else { 1 }).collect()
    }
}

/// Whether a name in a manifest or of a file is that of a test program, which has no hyphens.
pub fn is_named(name: &str, target: &str) -> bool {
    name.replace('-', "_") == target
}

/// The folder of the package with this name, in or below the root of a workspace.
pub fn folder_of_package(root: &Path, name: &str) -> Option<PathBuf> {
    let mut level = vec![root.to_owned()];
    for _ in 0..=MEMBER_DEPTH_MAX {
        if let Some(found) = level.iter().find(|it| Manifest::of(it).package_name() == Some(name)) {
            return Some(found.clone());
        }
        let entries = level.iter().filter_map(|it| std::fs::read_dir(it).ok()).flatten().flatten();
        let may_be_member = |entry: &std::fs::DirEntry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            // Cargo puts this file into its target and build folders, whatever their names are.
            let is_cache = entry.path().join("CACHEDIR.TAG").exists();
            !is_cache && !name.starts_with('.') && !["target", "node_modules"].contains(&&*name)
        };
        level =
            entries.filter(may_be_member).map(|it| it.path()).filter(|it| it.is_dir()).collect();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_in_a_target_folder_of_any_name_is_no_member() {
        let root = tempfile::tempdir().unwrap();
        let copy = root.path().join("built/package/lock-0.1.0");
        std::fs::create_dir_all(&copy).unwrap();
        std::fs::write(copy.join("Cargo.toml"), "[package]\nname = \"lock\"").unwrap();
        assert_eq!(folder_of_package(root.path(), "lock"), Some(copy));
        std::fs::write(root.path().join("built/CACHEDIR.TAG"), "").unwrap();
        assert_eq!(folder_of_package(root.path(), "lock"), None);
    }

    #[test]
    fn a_manifest_is_read_as_people_save_it() {
        let manifest = Manifest::parse(
            "\u{feff}[package]\r\nname-like = \"no\"\r\n  name='my-lock' # \"old\"\r\n\
             # [workspace]\n[lib]\nharness = false\n[features]\ndefault = [\n  \"a\",\n  \"b\"]\n\
             [[test]]\nname = \"big-one\"\npath = \"x.rs\"\n[ dependencies.toml ]",
        );
        assert_eq!(manifest.package_name(), Some("my-lock"));
        assert_eq!(manifest.enabled_by("default"), ["a", "b"]);
        assert!(manifest.has_table("dependencies") && !manifest.has_table("workspace"));
        assert!(manifest.tables_of_target("my_lock")[0].is_false("harness"));
        assert_eq!(manifest.tables_of_target("big_one")[0].strings("path"), ["x.rs"]);
        assert!(manifest.tables_of_target("big").is_empty());
    }
}
