//! The JUnit file that `SEEDBED_JUNIT` names. All tests of a run share the file, across processes
//! and threads. It is valid at all times: a test case that has begun and not ended counts as an
//! error, so a killed test never appears to have passed. A new run replaces the contents.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::SystemTime;

use same_file::Handle;
use seedbed_support::markup::escaped_for_xml as escaped;
use seedbed_support::output::replace_file;
use seedbed_support::sorting::CompactSort;

use super::package::{Package, program_name, target_name, test_name};
use super::run_of;

/// The test cases of this process, in the order in which they began.
static OWN: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

/// The name of this run.
static RUN: LazyLock<String> = LazyLock::new(run_of::name);

/// The name of this process: one of the same number may have ended before.
static PROCESS: LazyLock<String> = LazyLock::new(|| {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    format!("{} {}", std::process::id(), now.as_nanos())
});

/// The name and the result of a test case.
#[derive(Clone)]
pub struct TestCase {
    pub name: String,
    /// The failure message, or `None` if the test case has passed.
    pub failure: Option<String>,
    pub seconds: f64,
}

/// A test case of this process.
struct Entry {
    id: u64,
    /// The `#[test]` function that it belongs to, as far as its thread has a name.
    test: String,
    case: TestCase,
    has_ended: bool,
}

/// The escaped names that the test cases of one class have, each with the last number that a
/// repetition has got. GitLab ignores a test case whose class and name are those of an earlier one.
#[derive(Default)]
struct Names(BTreeMap<String, usize>);

impl Names {
    /// The names in those of the `suites` that are called `class`.
    fn of_class(class: &str, suites: &[&str]) -> Names {
        let (class, mut names) = (escaped(class), Names::default());
        for suite in suites.iter().filter(|suite| attribute(suite, "name") == Some(&class)) {
            for name in suite.split("<testcase").skip(1).filter_map(|it| attribute(it, "name")) {
                names.0.insert(name.to_owned(), 1);
            }
        }
        names
    }

    /// Takes `name`, or the first free one of `name (2)`, `name (3)` and so on. Returns it escaped.
    fn take(&mut self, name: &str) -> String {
        let name = escaped(name);
        let mut unique = name.clone();
        while self.0.contains_key(&unique) {
            let number = self.0.get_mut(&name).expect("only a taken name gets a number");
            *number += 1;
            unique = format!("{name} ({number})");
        }
        self.0.insert(unique.clone(), 1);
        unique
    }
}

/// A test case begins. Returns its number.
pub fn begin(name: &str) -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    let id = NEXT.fetch_add(1, Ordering::Relaxed);
    let case = TestCase { name: name.to_owned(), failure: None, seconds: 0.0 };
    change(|own| {
        own.push(Entry { id, test: test_name().unwrap_or_default(), case, has_ended: false })
    });
    id
}

/// A test case has this result. It may have had another before: the last one counts.
pub fn end(id: u64, result: &TestCase) {
    change(|own| {
        own.retain(|entry| entry.id != id);
        own.push(Entry {
            id,
            test: test_name().unwrap_or_default(),
            case: result.clone(),
            has_ended: true,
        });
    });
}

/// Removes a test case that has ended, until an assertion decides its result.
pub fn leave_open(id: u64) {
    change(|own| own.retain(|entry| entry.id != id));
}

/// Changes the test cases of this process, and writes the file, if there is to be one.
///
/// # Panics
/// If the file can't be written.
fn change(change: impl FnOnce(&mut Vec<Entry>)) {
    let Some(path) = std::env::var_os("SEEDBED_JUNIT").filter(|path| !path.is_empty()) else {
        return;
    };
    let path = Package::current().in_root(Path::new(&path));
    let written = {
        let mut own = OWN.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut own);
        write(&path, &own)
    };
    written.unwrap_or_else(|error| panic!("SEEDBED_JUNIT={}: {error}", path.display()));
}

/// Writes the test cases of this process beside those of the run's other processes.
fn write(path: &Path, own: &[Entry]) -> io::Result<()> {
    if fs::metadata(path).is_ok_and(|it| !it.is_file()) {
        return Err(io::Error::other("must be a regular file, because each test updates it"));
    }
    let mut locked = locked(path)?;
    // On Windows, only the handle with the lock may read the file.
    let before = io::read_to_string(&mut locked)?;
    replace_file(path, &updated(&before, own))
}

/// The file that has had the text `before`, with the current test cases of this process.
fn updated(before: &str, own: &[Entry]) -> String {
    let mut tests: Vec<&str> = Vec::new();
    for Entry { test, .. } in own {
        if !tests.contains(&test.as_str()) {
            tests.push(test);
        }
    }
    // A test that is retried in a new process replaces its earlier result.
    let mut replaced = Vec::from_iter(tests.iter().filter_map(|test| identity(test)));
    replaced.push(property("process", &PROCESS));
    let run = property("run", &RUN);
    let stays =
        |suite: &&str| suite.contains(&run) && !replaced.iter().any(|it| suite.contains(it));
    let mut all = Vec::from_iter(split(before).filter(stays));
    let of = |test: &str| Vec::from_iter(own.iter().filter(|entry| entry.test == test));
    let own = Vec::from_iter(tests.iter().map(|test| suite(test, &of(test), &all)));
    all.extend(own.iter().map(String::as_str));
    // By name, because processes end in any order.
    all.compact_sort();
    document(&all)
}

/// Opens and locks the file. Each update replaces the file, so a process that has waited for the
/// lock of a replaced file tries again with the new one.
fn locked(path: &Path) -> io::Result<File> {
    loop {
        let file = match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                create(path)?;
                continue;
            }
            file => file?,
        };
        file.lock()?;
        let held = Handle::from_file(file.try_clone()?)?;
        if Handle::from_path(path).is_ok_and(|current| current == held) {
            return Ok(file);
        }
    }
}

/// Creates the file without any test, unless another process has been quicker.
fn create(path: &Path) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    let folder = folder.unwrap_or(Path::new("."));
    fs::create_dir_all(folder)?;
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(document(&[]).as_bytes())?;
    #[cfg(unix)]
    file.as_file().set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o644))?;
    match file.persist_noclobber(path) {
        Err(failed) if failed.error.kind() != ErrorKind::AlreadyExists => Err(failed.error),
        _ => Ok(()),
    }
}

/// The suites of a file that this module wrote.
fn split(file: &str) -> impl Iterator<Item = &str> {
    let begins = file.match_indices("  <testsuite ").map(|(begin, _)| &file[begin..]);
    begins.filter_map(|rest| Some(&rest[..rest.find(END)? + END.len()]))
}

/// How a suite ends. No text has this line, because it is escaped there.
const END: &str = "\n  </testsuite>\n";

/// The whole file.
fn document(suites: &[&str]) -> String {
    let sum = |name: &str| {
        let counts =
            suites.iter().filter_map(|suite| attribute(suite, name)?.parse::<usize>().ok());
        counts.sum::<usize>()
    };
    let [tests, failures, errors] = ["tests", "failures", "errors"].map(sum);
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"seedbed\" \
         tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\">\n{}</testsuites>\n",
        suites.concat()
    )
}

/// An attribute of an element.
fn attribute<'a>(element: &'a str, name: &str) -> Option<&'a str> {
    element.split_once(&format!(" {name}=\""))?.1.split('"').next()
}

/// A property of a suite.
fn property(name: &str, value: &str) -> String {
    format!("<property name=\"{name}\" value=\"{}\"/>", escaped(value))
}

/// The properties that identify a test function; `None` if its name is unknown. The test programs
/// of a package's library and of its binary differ only in the hash of their files.
fn identity(test: &str) -> Option<String> {
    (!test.is_empty())
        .then(|| property("test", &class_of(test)) + &property("program", &program_name()))
}

/// The name of a test function's suite, which is also the class of its test cases.
fn class_of(test: &str) -> String {
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    let program = target_name();
    let parts = [package.as_str(), &program, test];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("::")
}

/// The test cases of one test function. `others` are the suites of the run's other processes.
fn suite(test: &str, entries: &[&Entry], others: &[&str]) -> String {
    let name = class_of(test);
    let mut names = Names::of_class(&name, others);
    let failures = entries.iter().filter(|entry| entry.case.failure.is_some()).count();
    let errors = entries.iter().filter(|entry| !entry.has_ended).count();
    let seconds: f64 = entries.iter().map(|entry| entry.case.seconds).sum();
    let mut properties = property("run", &RUN) + &property("process", &PROCESS);
    properties.extend(identity(test));
    let cases = entries.iter().map(|entry| {
        let error = "<error message=\"the test started and has not finished\"/>";
        let own = if entry.has_ended { None } else { Some(error.to_owned()) };
        testcase(&entry.case, &mut names, &format!(" classname=\"{}\"", escaped(&name)), own)
    });
    format!(
        "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" \
         time=\"{seconds:.3}\">\n    <properties>{properties}</properties>\n{}  </testsuite>\n",
        escaped(&name),
        entries.len(),
        cases.map(|case| format!("  {case}")).collect::<String>(),
    )
}

/// An element for a test case; `more` are further attributes, and `inside` replaces its result.
fn testcase(case: &TestCase, names: &mut Names, more: &str, inside: Option<String>) -> String {
    let TestCase { name, failure, seconds } = case;
    let failure = failure.as_ref().map(|text| {
        let (first, text) = (escaped(text.lines().next().unwrap_or("")), escaped(text));
        format!("<failure message=\"{first}\">{text}</failure>")
    });
    let name = names.take(name);
    let mut xml = format!("  <testcase name=\"{name}\"{more} time=\"{seconds:.3}\"");
    let _ = match inside.or(failure) {
        None => writeln!(xml, "/>"),
        Some(inside) => writeln!(xml, ">{inside}</testcase>"),
    };
    xml
}

/// Formats test cases as a standalone JUnit XML document.
pub fn standalone(cases: &[TestCase]) -> String {
    let mut names = Names::default();
    let failed = cases.iter().filter(|case| case.failure.is_some()).count();
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"seedbed\" tests=\"{}\" \
         failures=\"{failed}\">\n{}</testsuite>\n",
        cases.len(),
        cases.iter().map(|case| testcase(case, &mut names, "", None)).collect::<String>()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn case(name: &str) -> TestCase {
        TestCase { name: name.to_owned(), failure: None, seconds: 0.0 }
    }

    fn entry(test: &str) -> Entry {
        Entry { id: 0, test: test.to_owned(), case: case("a<b"), has_ended: true }
    }

    fn names(file: &str) -> Vec<&str> {
        let cases = file.split("<testcase").skip(1);
        let mut names = Vec::from_iter(cases.filter_map(|case| attribute(case, "name")));
        names.sort_unstable();
        names
    }

    #[test]
    fn a_name_that_repeats_in_a_test_gets_a_number() {
        let own = ["one", "other", "one"].map(entry);
        let file = updated("", &own);
        assert_eq!(names(&file), ["a&lt;b", "a&lt;b", "a&lt;b (2)"]);
        assert_eq!(updated(&file, &own), file);
        let file = standalone(&["a", "a (2)", "a", "a (3)"].map(case));
        assert_eq!(names(&file), ["a", "a (2)", "a (3)", "a (3) (2)"]);
    }

    #[test]
    fn the_processes_of_a_run_share_no_name_and_only_a_retry_replaces_a_case() {
        let earlier = |test| updated("", &[entry(test)]).replace(&*PROCESS, "another");
        let both = ["a&lt;b", "a&lt;b (2)"];
        // Documentation tests have no names.
        assert_eq!(names(&updated(&earlier(""), &[entry("")])), both);
        let of_binary = earlier("one").replace(&program_name(), "another");
        assert_eq!(names(&updated(&of_binary, &[entry("one")])), both);
        assert_eq!(names(&updated(&earlier("one"), &[entry("one")])), both[..1]);
    }
}
