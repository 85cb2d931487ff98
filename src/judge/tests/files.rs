//! Writing an output never changes the kind of file that the user named. Every file here is
//! created for the test, in a temporary folder.

#[cfg(unix)]
mod unix;

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use seedbed_judge::files::{check, write};
use tempfile::TempDir;

const TEXT: &str = "all of it\n";

fn save(path: &Path) -> io::Result<()> {
    check(path)?;
    write(path, &|file| file.write_all(TEXT.as_bytes()))
}

fn folder() -> (TempDir, impl Fn(&str) -> PathBuf) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().to_owned();
    (folder, move |name: &str| path.join(name))
}

fn names(folder: &TempDir) -> usize {
    fs::read_dir(folder.path()).expect("it can be read").count()
}

#[test]
fn a_text_that_ends_too_early_leaves_the_old_file() {
    let (all, path) = folder();
    let file = path("file");
    fs::write(&file, "old").unwrap();
    let fails = |out: &mut dyn Write| {
        out.write_all(b"half of")?;
        Err(io::Error::other("no more"))
    };
    assert_eq!(write(&file, &fails).unwrap_err().to_string(), "no more");
    assert_eq!(fs::read_to_string(&file).unwrap(), "old");
    assert_eq!(names(&all), 1);
}

#[test]
fn a_refusal_names_the_reason() {
    let (_all, path) = folder();
    fs::write(path("file"), "").unwrap();
    let refused = |file: PathBuf, reason: &str| {
        let error = save(&file).unwrap_err().to_string();
        assert!(error.contains(reason), "{}: {error}", file.display());
    };
    refused(path(""), "it is a folder");
    refused(path("missing/file"), "there is no folder");
    #[cfg(unix)]
    {
        refused(path("file/file"), "is not a folder");
        let _socket = std::os::unix::net::UnixListener::bind(path("socket")).unwrap();
        refused(path("socket"), "it is a socket");
    }
}

/// Stands for the tests of `unix`, which compile only there.
#[cfg(not(unix))]
#[cfg_attr(not(unix), ignore = "needs Unix")]
#[test]
fn all_tests_of_modes_links_and_special_files() {
    panic!("this is not Unix");
}
