//! The regression traces of clusters: which test replays a file, and where a new one goes.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use seedbed_libtest::commands::quoted_path;
use seedbed_libtest::ownership::TestName;
use seedbed_libtest::package::{Package, default_corpus};
use seedbed_libtest::warning::warn;
use seedbed_programs::clusters::{Origin, SUBFOLDER, Test};
use seedbed_programs::harness::failure_rate::FailureRate;
use seedbed_programs::harness::regressions::{self, damaged};
use seedbed_programs::harness::store::Store;
use serde::Deserialize;

/// The traces of the running test that are for a later cluster than any so far.
struct Unreached(Vec<PathBuf>);

impl Drop for Unreached {
    fn drop(&mut self) {
        for path in &self.0 {
            warn(&format!(
                "{} was not replayed: its test has ended before its cluster. If that has moved, \
                 change `position` in the file",
                path.display()
            ));
        }
    }
}

thread_local! {
    static UNREACHED: RefCell<Unreached> = const { RefCell::new(Unreached(Vec::new())) };
}

/// The part of a trace's file that says whose it is.
#[derive(Deserialize)]
struct Header {
    test: Option<Origin>,
    /// Only a trace that `seedbed test` has kept, and replays, has its failure rate here.
    #[serde(rename = "share")]
    failure_rate: Option<FailureRate>,
}

/// Whether the cluster of a trace, `stored`, is in the running test `own`. A test program that
/// cargo has not started does not know its package.
pub(crate) fn is_in_test(stored: &Origin, own: &Origin) -> bool {
    (&stored.target, &stored.name) == (&own.target, &own.name)
        && (own.package.is_empty() || stored.package == own.package)
}

fn name_of(Origin { package, target, name, .. }: &Origin) -> TestName<'_> {
    TestName { package, target, name }
}

/// The regression traces that concern a cluster.
#[derive(Default)]
pub(crate) struct Files {
    /// The traces of the cluster itself.
    pub own: Vec<PathBuf>,
    /// The traces of the other clusters of its test, and of other tests with the same name.
    pub related: Vec<PathBuf>,
}

/// The regression traces of the cluster at `own`. Warns of those that no test replays.
pub(crate) fn files_of(package: &Package, own: &Origin) -> Result<Files, String> {
    let mut files = Files::default();
    let mut unreached = Vec::new();
    let folders = package.corpora(&default_corpus());
    for path in folders.iter().flat_map(|folder| regressions::files(folder)) {
        let Some(text) = Test::FORMAT.read(&path) else {
            let is_json = path.extension().is_some_and(|ending| ending == "json");
            if is_json && path.parent().is_some_and(|folder| folder.ends_with(SUBFOLDER)) {
                return Err(damaged(&path, "is no trace of a cluster"));
            }
            continue;
        };
        let header: Header = Test::FORMAT.parse(&text).map_err(|wrong| damaged(&path, &wrong))?;
        match header.test {
            Some(origin) if is_in_test(&origin, own) && origin.position == own.position => {
                files.own.push(path);
            }
            Some(origin) if origin.name == own.name => {
                if is_in_test(&origin, own) && origin.position > own.position {
                    unreached.push(path.clone());
                } else if name_of(&origin).is_gone(&path, package) {
                    warn(&format!(
                        "{} names a test that has moved. To assign it, run: SEEDBED_KEEP={} cargo \
                         test {}",
                        path.display(),
                        quoted_path(&path),
                        own.name
                    ));
                }
                files.related.push(path);
            }
            Some(origin) if name_of(&origin).is_gone(&path, package) => warn(&format!(
                "{} is not replayed, because `{}` has no test `{}`. To assign it, run: \
                 SEEDBED_KEEP={} cargo test TEST",
                path.display(),
                [&*origin.package, &origin.target].join("::"),
                origin.name,
                quoted_path(&path)
            )),
            None if header.failure_rate.is_none() => {
                warn(&format!("{} is not replayed: it names no test", path.display()))
            }
            _ => {}
        }
    }
    UNREACHED.with_borrow_mut(|paths| paths.0 = unreached);
    Ok(files)
}

/// The folder in which the clusters of `package` keep new traces.
pub(crate) fn folder(package: &Package) -> PathBuf {
    package.corpus(&default_corpus()).join(SUBFOLDER)
}

/// Whether the tests of `package` read the file at `path`.
pub(crate) fn is_kept(package: &Package, path: &Path) -> bool {
    let folders = package.corpora(&default_corpus());
    let is_in = |folder: &PathBuf| {
        path.canonicalize().is_ok_and(|it| folder.canonicalize().is_ok_and(|at| it.starts_with(at)))
    };
    folders.iter().any(is_in)
}
