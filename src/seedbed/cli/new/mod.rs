//! `seedbed new`: a crate with a first protocol, library or service, its test and its CI.

mod origin;

use std::path::{Path, PathBuf};

use super::args::New;
use super::{Status, UsageError};
use origin::Origin;

/// The files of a new crate. `{name}` stands for its name, `{crate}` for its name in Rust,
/// `{seedbed}` for where seedbed comes from, `{others}` for what others need instead, `{seeds}`
/// for the number of seeds that CI runs for each change, and `{profile}` for the option with which
/// it builds at night.
const FILES: &[(&str, &str)] =
    &[(".gitignore", "/target\n"), (".github/workflows/test.yml", include_str!("test.yml.txt"))];

/// The further files of a crate with scenarios.
const SCENARIO_FILES: &[(&str, &str)] =
    &[("Cargo.toml", include_str!("Cargo.toml.txt")), ("src/main.rs", include_str!("main.rs.txt"))];

/// The further files of a crate with a protocol of its own.
const PROTOCOL_FILES: &[(&str, &str)] =
    &[("src/lib.rs", include_str!("lib.rs.txt")), ("tests/token.rs", include_str!("token.rs.txt"))];

/// The further files of a crate that tests an existing library.
const LIBRARY_FILES: &[(&str, &str)] = &[
    ("src/lib.rs", include_str!("library/lib.rs.txt")),
    ("src/stand_in.rs", include_str!("library/stand_in.rs.txt")),
    ("tests/scenarios.rs", include_str!("library/scenarios.rs.txt")),
];

/// The further files of a crate with a service.
const SERVICE_FILES: &[(&str, &str)] = &[
    ("Cargo.toml", include_str!("service/Cargo.toml.txt")),
    ("src/lib.rs", include_str!("../../../../examples/service/lib.rs")),
    ("tests/deposits.rs", include_str!("../../../../examples/service/deposits.rs")),
];

/// Rust's keywords, and crates that are there already.
const RESERVED: &str = include_str!("reserved.txt");

/// Makes the crate in a new folder.
pub fn new(options: &New) -> Status {
    let folder = &options.folder;
    let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    if is_reserved(name) {
        let taken = "it is a word of Rust, or the name of a crate that this one needs";
        return Err(UsageError(format!("`{name}` can't be the name of a crate: {taken}")));
    }
    if !is_crate_name(name) {
        return Err(UsageError(format!(
            "`{name}` can't be the name of a crate: use lower-case letters, digits, - and _, and \
             begin with a letter"
        )));
    }
    if folder.exists() {
        return Err(UsageError(format!("{} exists already", folder.display())));
    }
    let origin = Origin::find();
    let dependency = match &origin {
        Origin::Folder(root) if options.service => {
            Origin::Folder(format!("{root}/src/cluster")).dependency()
        }
        _ => origin.dependency(),
    };
    // A seed of a service starts real processes, and takes tenths of a second.
    let seeds = if options.service { "200" } else { "2000" };
    let profile = if options.service { "" } else { " --profile search" };
    let fill = |text: &str| {
        let text = text.replace("{seedbed}", &dependency).replace("{name}", name);
        let text = text.replace("{others}", &for_others(&origin));
        let text = text.replace("{profile}", profile);
        text.replace("{crate}", &name.replace('-', "_")).replace("{seeds}", seeds)
    };
    let (parts, contents): (&[_], _) = if options.service {
        (&[SERVICE_FILES], "a service with a bug in src/lib.rs, and its test in tests/deposits.rs")
    } else if options.library {
        (
            &[SCENARIO_FILES, LIBRARY_FILES],
            "a host in src/lib.rs, for the library in src/stand_in.rs",
        )
    } else {
        (
            &[SCENARIO_FILES, PROTOCOL_FILES],
            "a protocol in src/lib.rs, and its test in tests/token.rs",
        )
    };
    let all = FILES.iter().chain(parts.iter().copied().flatten());
    let mut files: Vec<(PathBuf, String)> =
        all.map(|(path, text)| (folder.join(path), fill(text))).collect();
    // The versions with which seedbed was tested.
    if let Ok(lock) = std::fs::read_to_string(Path::new(origin::SOURCE).join("Cargo.lock")) {
        files.push((folder.join("Cargo.lock"), lock));
    }
    for (path, text) in &files {
        super::export::write(path, text)?;
    }
    let folder = folder.display();
    say!("{folder} has {contents}");
    say!("next: cd {folder} && cargo test");
    if origin.is_local() {
        say!("only this machine can build it: Cargo.toml says what others and CI need");
    } else if let Origin::Registry(version) = origin {
        say!(
            "Cargo.toml asks your registry for version {version} of seedbed. If the registry does \
             not have it, replace `version` there by `git` or `path`"
        );
    }
    Ok(0)
}

/// The comment in `Cargo.toml` on a dependency that only this machine can build.
fn for_others(origin: &Origin) -> String {
    if !origin.is_local() {
        return String::new();
    }
    let dependency = origin.for_others().map(|it| it.dependency());
    let dependency = dependency.as_deref().unwrap_or("git = \"ADDRESS\", rev = \"REVISION\"");
    format!(
        "# Only this machine has this seedbed. For others and for CI, write in its entry:\n\
         # {dependency}\n"
    )
}

fn is_reserved(name: &str) -> bool {
    // In code, the crates `a-b` and `a_b` have the same name.
    RESERVED.lines().any(|reserved| reserved.replace('-', "_") == name.replace('-', "_"))
}

fn is_crate_name(name: &str) -> bool {
    let is_word = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c);
    name.starts_with(|c: char| c.is_ascii_lowercase()) && name.chars().all(is_word)
}

#[cfg(test)]
mod tests {
    use super::{is_crate_name, is_reserved};

    #[test]
    fn a_crate_has_a_plain_name() {
        assert!(is_crate_name("my-lock_2"));
        for wrong in ["", "2locks", "My-lock", "a b", "é", "../x"] {
            assert!(!is_crate_name(wrong), "{wrong} was accepted");
        }
        assert!(is_reserved("fn") && is_reserved("seedbed") && !is_reserved("my-lock_2"));
        assert!(is_reserved("seedbed-engine") && is_reserved("seedbed_judge"));
    }
}
