//! The regression traces of clusters: which test replays a file, and how a failure is kept.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use seedbed_libtest::commands::quoted_path;
use seedbed_libtest::listed_tests;
use seedbed_libtest::manifest::{Manifest, is_named};
use seedbed_libtest::package::{Package, default_corpus, is_locked};
use seedbed_programs::harness::long_faults;
use seedbed_programs::harness::store::{Saved, Store, write};
use seedbed_programs::harness::test::Test as _;
use seedbed_programs::servers::schedules::Share;
use seedbed_programs::servers::{Commands, Origin, Test, Trace};
use seedbed_support::digest::digest_of;
use seedbed_support::output::unwritable;
use serde::Deserialize;

/// The subfolder of the regression traces in which those of clusters are kept.
const SUBFOLDER: &str = "clusters";
/// How deep below the folder of the regression traces a file is found. A link may form a cycle.
const DEPTH_MAX: usize = 8;

/// Prints a warning that libtest does not capture, unless this process has printed it before.
pub(crate) fn warn(text: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if PRINTED.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned()) {
        let _ = writeln!(io::stderr(), "seedbed: {text}");
    }
}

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
}

fn files_below(folder: &Path, depth: usize) -> BTreeSet<PathBuf> {
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    // macOS and editors keep hidden files beside others.
    let is_visible =
        |path: &PathBuf| !path.file_name().unwrap_or_default().as_encoded_bytes().starts_with(b".");
    let expand = |path: PathBuf| match path.is_dir() {
        true if depth > 0 => files_below(&path, depth - 1),
        _ => BTreeSet::from([path]),
    };
    paths.filter(is_visible).flat_map(expand).collect()
}

/// Whether the cluster of a trace, `stored`, is in the running test `own`. A test program that
/// cargo has not started does not know its package.
pub(crate) fn is_in_test(stored: &Origin, own: &Origin) -> bool {
    (&stored.target, &stored.name) == (&own.target, &own.name)
        && (own.package.is_empty() || stored.package == own.package)
}

/// Whether the package in `folder` may have a test program with the name `target`.
fn has_target(folder: &Path, target: &str) -> bool {
    let manifest = Manifest::of(folder);
    let folders = ["tests", "examples", "benches", "src/bin"].map(|name| folder.join(name));
    let mut entries = folders.iter().flat_map(|it| it.read_dir().into_iter().flatten().flatten());
    manifest.package_name().is_none_or(|name| is_named(name, target))
        || !manifest.tables_of_target(target).is_empty()
        || entries.any(|it| {
            is_named(&it.path().file_stem().unwrap_or_default().to_string_lossy(), target)
        })
}

/// Whether the test of a trace, `stored`, no longer exists, as far as the test `own` can tell.
fn is_gone(package: &Package, stored: &Origin, own: &Origin) -> bool {
    if stored.package != own.package {
        !own.package.is_empty() && !is_locked(package.root(), &stored.package)
    } else if stored.target != own.target {
        !has_target(&package.folder, &stored.target)
    } else {
        listed_tests::contains(package, &stored.name) == Some(false)
    }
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
    let (mut files, mut unreached) = (Files::default(), Vec::new());
    let folders = package.corpora(&default_corpus());
    for path in folders.iter().flat_map(|folder| files_below(folder, DEPTH_MAX)) {
        let damaged = |wrong: &str| {
            format!("{} {wrong}: restore it from version control, or delete it", path.display())
        };
        let Some(text) = Test::FORMAT.read(&path) else {
            let is_json = path.extension().is_some_and(|ending| ending == "json");
            if is_json && path.parent().is_some_and(|folder| folder.ends_with(SUBFOLDER)) {
                return Err(damaged("is no trace of a cluster"));
            }
            continue;
        };
        let header: Header = Test::FORMAT.parse(&text).map_err(|wrong| damaged(&wrong))?;
        match header.test {
            Some(origin) if is_in_test(&origin, own) && origin.position == own.position => {
                files.own.push(path);
            }
            Some(origin) if origin.name == own.name => {
                if is_in_test(&origin, own) && origin.position > own.position {
                    unreached.push(path.clone());
                } else if is_gone(package, &origin, own) {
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
            Some(origin) if is_gone(package, &origin, own) => warn(&format!(
                "{} is not replayed, because `{}` has no test `{}`. To assign it, run: \
                 SEEDBED_KEEP={} cargo test TEST",
                path.display(),
                [&*origin.package, &origin.target].join("::"),
                origin.name,
                quoted_path(&path)
            )),
            None => warn(&format!("{} is not replayed: it names no test", path.display())),
            _ => {}
        }
    }
    UNREACHED.with_borrow_mut(|paths| paths.0 = unreached);
    Ok(files)
}

/// Refuses the trace `saved`, from the file `path`, if `test` can't execute its plan.
pub(crate) fn check_fit(test: &Test, saved: &Saved<Test>, path: &Path) -> Result<(), String> {
    let names = |test: &Test| Vec::from_iter(test.cluster.nodes.iter().map(|it| it.name.clone()));
    let mut kinds = saved.trace.plan.kinds_of_faults();
    let (new, old) = (&test.cluster, &saved.test.cluster);
    let of_nodes = saved.trace.plan.faults.iter().filter(|planned| planned.fault.links().is_none());
    let endless = of_nodes.clone().filter(|it| it.fault.kills() && it.end.is_none());
    let aimed = saved.trace.plan.aims.faults.iter();
    let aimed = aimed.flat_map(|fault| fault.others.iter().copied().chain([fault.node]));
    let mut hit = of_nodes.flat_map(|planned| planned.fault.nodes()).chain(aimed);
    let reason = if names(test) != names(&saved.test) || !test.is_valid(&saved.trace.plan) {
        format!("it needs the nodes {}", names(&saved.test).join(", "))
    } else if (&new.object, &new.operations) != (&old.object, &old.operations) {
        "its clients get other calls".to_owned()
    } else if let Some(kind) = kinds.find(|kind| !test.settings().nemesis.contains(kind)) {
        format!("it needs the fault {}", kind.name(new.front_end))
    } else if saved.test.settings().long_faults
        && !test.settings().long_faults
        && long_faults::longest(&saved.trace.plan.faults).is_some()
    {
        "it needs `long_faults(true)`".to_owned()
    } else if new.may_stay_down < old.may_stay_down.min(endless.count()) {
        format!("it needs `may_stay_down({})`", old.may_stay_down)
    } else if let Some(node) = hit.find(|node| !new.targets.nodes.contains(node)) {
        format!("it needs a fault at {}, which is spared", new.name_of(node))
    } else {
        return Ok(());
    };
    Err(format!(
        "{} does not fit the cluster: {reason}. If its cluster has moved within the test, \
         change `position` in the file. Otherwise find its failure again, or delete it",
        path.display()
    ))
}

/// The name of the file of a trace, without its ending: its test, and a digest of its plan.
pub(crate) fn stem(test: &Test, trace: &Trace) -> String {
    const NAME_MAX: usize = 160;
    let plan = serde_json::to_string(&trace.plan).expect("a plan is plain data");
    let (name, target) = (test.cluster.source.name(), test.origin.as_ref().map(|it| &it.target));
    let digest = digest_of(&(&name, target, plan)) as u32;
    format!("{}-{digest:08x}", &name[..name.floor_char_boundary(NAME_MAX)])
}

/// The path at which `trace` is kept.
pub(crate) fn new_path(package: &Package, test: &Test, trace: &Trace) -> PathBuf {
    package.corpus(&default_corpus()).join(SUBFOLDER).join(stem(test, trace) + ".json")
}

/// Whether the tests of `package` read the file at `path`.
pub(crate) fn is_kept(package: &Package, path: &Path) -> bool {
    let folders = package.corpora(&default_corpus());
    let is_in = |folder: &PathBuf| {
        path.canonicalize().is_ok_and(|it| folder.canonicalize().is_ok_and(|at| it.starts_with(at)))
    };
    folders.iter().any(is_in)
}

/// Writes `trace` as a regression trace of `test`, with the `share` of schedules under which it
/// fails. Returns the sentence that says how well it guards against its bug.
pub(crate) fn keep(
    (test, commands): (&mut Test, &Commands),
    (trace, share): (&Trace, Share),
    path: &Path,
) -> Result<String, String> {
    test.origin.iter_mut().for_each(|origin| origin.share = Some(share));
    let text = test.store(commands, trace).map_err(|error| unwritable(path, &error));
    test.origin.iter_mut().for_each(|origin| origin.share = None);
    write(path, &(text? + "\n"))?;
    let (Share { failures, schedules }, needed) = (share, share.needed());
    let mut sentence = format!(
        "It fails under {failures} of {schedules} other schedules, so the test replays it under \
         {needed}."
    );
    if share.is_fragile() {
        sentence += " It is fragile: after an edit, the test may pass although the bug is back.";
    }
    Ok(sentence)
}
