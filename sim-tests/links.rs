//! The links in the Markdown pages lead to a file of this repository, and to a heading in it.

use std::path::{Path, PathBuf};

/// The README, the manual and the reports.
pub(crate) fn pages() -> Vec<PathBuf> {
    let folders = [
        "",
        ".ci",
        "examples/histories",
        "models",
        "reports",
        "reports/findings",
        "reports/regressions",
        "sim-tests",
        "src",
    ];
    let mut files = Vec::from_iter(folders.iter().flat_map(|it| entries(&crate::root().join(it))));
    files.extend(files_below(&crate::root().join("docs")));
    files.retain(|path| path.extension().is_some_and(|ending| ending == "md"));
    files
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("it is a folder");
    entries.map(|entry| entry.expect("it can be listed").path()).collect()
}

/// The files in a folder and in all its subfolders.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let files_of = |path: PathBuf| if path.is_dir() { files_below(&path) } else { vec![path] };
    entries(folder).into_iter().flat_map(files_of).collect()
}

/// A page without its code blocks.
fn prose(page: &Path) -> String {
    let text = std::fs::read_to_string(page).expect("it can be read");
    text.split("```").step_by(2).collect()
}

/// The targets of `[text](target)`, except addresses on the web.
fn targets(text: &str) -> impl Iterator<Item = &str> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    targets.filter(|target| !target.contains("://"))
}

/// The name that GitHub gives to a heading.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().to_lowercase().replace(' ', "-");
    kept.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).collect()
}

fn leads_somewhere(page: &Path, target: &str) -> bool {
    let (file, heading) = target.split_once('#').unwrap_or((target, ""));
    let file = match file {
        "" => page.to_owned(),
        file => page.parent().expect("a page is in a folder").join(file),
    };
    let has_heading = || {
        let text = prose(&file);
        let headings = text.lines().filter(|line| line.starts_with('#'));
        headings.map(|line| anchor(line.trim_start_matches('#'))).any(|name| name == heading)
    };
    file.exists() && (heading.is_empty() || has_heading())
}

#[test]
fn links_lead_to_files_and_headings() {
    let mut links = 0;
    for page in pages() {
        for target in targets(&prose(&page)) {
            assert!(leads_somewhere(&page, target), "{}: {target} is missing", page.display());
            links += 1;
        }
    }
    assert!(links > 30, "there are {links} links");
    let page = crate::root().join("README.md");
    assert!(leads_somewhere(&page, "docs/README.md#the-seedbed-manual"));
    assert!(!leads_somewhere(&page, "docs/README.md#no-commands"));
    assert!(!leads_somewhere(&page, "docs/missing.md"));
}

/// The site takes its table of contents from these lists.
#[test]
fn the_readme_of_each_folder_lists_its_pages_and_subfolders() {
    let docs = crate::root().join("docs");
    for page in pages().iter().filter(|page| page.starts_with(&docs)) {
        let mut entry = page.as_path();
        if page.ends_with("README.md") {
            entry = page.parent().expect("a page is in a folder");
        }
        if entry == docs {
            continue;
        }
        let contents = entry.with_file_name("README.md");
        let text = prose(&contents);
        let is_listed = targets(&text).any(|target| contents.with_file_name(target) == *page);
        assert!(is_listed, "{} does not list {}", contents.display(), page.display());
    }
}

/// The paths of the manual that a text names outside of web addresses.
fn named_pages(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"/-.".contains(c));
    let paths = words.map(|word| word.trim_matches(['.', '/']));
    paths.filter(|path| path.starts_with("docs/") && path.ends_with(".md"))
}

#[test]
fn messages_and_comments_name_pages_that_exist() {
    let mut names = 0;
    for (path, text) in ["examples", "models", "src"].into_iter().flat_map(crate::house::sources) {
        for page in named_pages(&text) {
            assert!(crate::root().join(page).is_file(), "{}: {page} is missing", path.display());
            names += 1;
        }
    }
    assert!(names > 50, "the code names only {names} pages");
    let text = "See docs/a-b.md. `../docs/c/d.md` is not https://example.org/docs/e.md";
    assert_eq!(Vec::from_iter(named_pages(text)), ["docs/a-b.md", "docs/c/d.md"]);
}

/// Whether a file has the documentation of a module or a type, such as `seedbed::client`.
fn documents(file: &Path, item: &str) -> bool {
    match item.rsplit_once("::") {
        None => file.ends_with("lib.rs"),
        Some((_, name)) if name.starts_with(char::is_uppercase) => {
            let code = std::fs::read_to_string(file).expect("it can be read");
            ["pub struct", "pub enum", "impl<P: Protocol>"]
                .iter()
                .any(|keyword| code.contains(&format!("\n{keyword} {name}")))
        }
        Some((_, name)) => {
            file.ends_with(format!("{name}.rs")) || file.ends_with(format!("{name}/mod.rs"))
        }
    }
}

/// GitHub has no rustdoc, so the link leads to the item's source. The site redirects it.
#[test]
fn a_mention_of_an_items_rustdoc_links_to_its_source() {
    let mut mentions = 0;
    for page in pages().iter().filter(|page| page.starts_with(crate::root().join("docs"))) {
        let text = Vec::from_iter(prose(page).split_whitespace()).join(" ");
        assert!(!text.contains("documentation of `"), "{}: write \"rustdoc of\"", page.display());
        for rest in text.split("rustdoc of ").skip(1) {
            let link = rest.strip_prefix("[`").and_then(|rest| rest.split_once("`]("));
            let (item, rest) = link.unwrap_or_else(|| panic!("{}: {rest:.40}", page.display()));
            let (target, _) = rest.split_once(')').expect("a link ends");
            assert!(documents(&page.with_file_name(target), item), "{target} lacks {item}");
            mentions += 1;
        }
    }
    assert!(mentions > 10, "there are {mentions} mentions");
    let other = crate::root().join("src/seedbed/library/mod.rs");
    assert!(!documents(&other, "seedbed::client") && !documents(&other, "seedbed::trace::Trace"));
}
