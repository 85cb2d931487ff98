//! The paths of source files, without the folders of the machine that has compiled them.

use std::path::Path;

/// The files by which the root of a project is recognised.
const ROOT_MARKERS: [&str; 3] = ["Cargo.lock", "go.mod", ".git"];

/// A source file, by a relative path.
pub enum Source {
    /// A file of Rust's standard library, such as `core/src/option.rs`.
    Standard(String),
    /// A file of a downloaded package, such as `moka-0.12.13/src/lib.rs`.
    Dependency(String),
    /// Any other file, from the root of its project if that is found.
    Own(String),
}

impl Source {
    pub fn of(path: &Path) -> Source {
        let text = path.to_string_lossy();
        // What follows `marker` and so many further `folders`.
        let after = |marker: &str, folders: usize| {
            let (_, rest) = text.split_once(marker)?;
            rest.splitn(folders + 1, '/').nth(folders).map(str::to_owned)
        };
        let standard = if path.starts_with("/rustc") {
            after("/rustc/", 2)
        } else if path.starts_with("/rust") {
            after("/rust/deps/", 0)
        } else {
            None
        };
        let standard = standard.or_else(|| after("/rustlib/src/rust/library/", 0));
        let dependency = (after("/registry/src/index.", 1))
            .or_else(|| after("cargo/registry/src/", 1))
            .or_else(|| after("/git/checkouts/", 2))
            .or_else(|| after("/pkg/mod/", 0));
        let known = standard.map(Source::Standard).or(dependency.map(Source::Dependency));
        known.unwrap_or_else(|| Source::Own(in_project(path).to_string_lossy().into_owned()))
    }
}

/// The part of `path` below the root of its project, or else from `src` on, or else its name.
fn in_project(path: &Path) -> &Path {
    if path.is_relative() {
        return path;
    }
    let is_root = |folder: &&Path| ROOT_MARKERS.iter().any(|name| folder.join(name).exists());
    let first = path.ancestors().find(|folder| folder.ends_with("src")).unwrap_or(path);
    let root = path.ancestors().find(is_root).or(first.parent());
    root.and_then(|root| path.strip_prefix(root).ok()).unwrap_or(path)
}
