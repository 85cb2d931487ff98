//! The JUnit file that `SEEDBED_JUNIT` names. All tests of a run share the file, across processes
//! and threads. It is valid at all times: a test case that has begun and not ended counts as an
//! error, so a killed test never appears to have passed. A new run replaces the contents.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::SystemTime;

use same_file::Handle;
use seedbed_support::markup;
use seedbed_support::output::replace_file;
use seedbed_support::sorting::CompactSort;

use super::package::{Package, target_name, test_name};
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
    let Some(path) = std::env::var_os("SEEDBED_JUNIT").map(PathBuf::from) else { return };
    let path = Package::current().in_root(&path);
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
    let own = suites(own);
    let is_ours = |suite: &str| {
        let is_again = |own: &String| test_of(own).is_some_and(|test| suite.contains(test));
        suite.contains(&property("process", &PROCESS)) || own.iter().any(is_again)
    };
    // On Windows, only the handle with the lock may read the file.
    let before = io::read_to_string(&mut locked)?;
    let run = property("run", &RUN);
    let others = split(&before).filter(|suite| suite.contains(&run) && !is_ours(suite));
    let mut all: Vec<&str> = others.chain(own.iter().map(String::as_str)).collect();
    // By name, because processes end in any order.
    all.compact_sort();
    replace_file(path, &document(&all))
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

/// The property with the name of a suite's test function, if it has one.
fn test_of(suite: &str) -> Option<&str> {
    let begin = suite.find("<property name=\"test\"")?;
    Some(&suite[begin..begin + suite[begin..].find("/>")?])
}

/// A suite for each test function of this process.
fn suites(own: &[Entry]) -> Vec<String> {
    let mut tests: Vec<&str> = Vec::new();
    for Entry { test, .. } in own {
        if !tests.contains(&test.as_str()) {
            tests.push(test);
        }
    }
    let of = |test: &str| own.iter().filter(|entry| entry.test == test).collect::<Vec<_>>();
    tests.into_iter().map(|test| suite(test, &of(test))).collect()
}

/// The test cases of one test function.
fn suite(test: &str, entries: &[&Entry]) -> String {
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    let program = target_name();
    let parts = [package.as_str(), &program, test];
    let name = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("::");
    let failures = entries.iter().filter(|entry| entry.case.failure.is_some()).count();
    let errors = entries.iter().filter(|entry| !entry.has_ended).count();
    let seconds: f64 = entries.iter().map(|entry| entry.case.seconds).sum();
    let mut properties = property("run", &RUN) + &property("process", &PROCESS);
    if !test.is_empty() {
        properties += &property("test", &name);
    }
    let cases = entries.iter().map(|entry| {
        let error = "<error message=\"the test started and has not finished\"/>";
        let own = if entry.has_ended { None } else { Some(error.to_owned()) };
        testcase(&entry.case, &format!(" classname=\"{}\"", escaped(&name)), own)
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
fn testcase(case: &TestCase, more: &str, inside: Option<String>) -> String {
    let TestCase { name, failure, seconds } = case;
    let failure = failure.as_ref().map(|text| {
        let (first, text) = (escaped(text.lines().next().unwrap_or("")), escaped(text));
        format!("<failure message=\"{first}\">{text}</failure>")
    });
    let name = escaped(name);
    let mut xml = format!("  <testcase name=\"{name}\"{more} time=\"{seconds:.3}\"");
    let _ = match inside.or(failure) {
        None => writeln!(xml, "/>"),
        Some(inside) => writeln!(xml, ">{inside}</testcase>"),
    };
    xml
}

/// Escapes a text for XML, which can't represent U+FFFE and U+FFFF.
fn escaped(text: &str) -> String {
    markup::escaped(&text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

/// Formats test cases as a standalone JUnit XML document.
pub fn standalone(cases: &[TestCase]) -> String {
    let failed = cases.iter().filter(|case| case.failure.is_some()).count();
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"seedbed\" tests=\"{}\" \
         failures=\"{failed}\">\n{}</testsuite>\n",
        cases.len(),
        cases.iter().map(|case| testcase(case, "", None)).collect::<String>()
    )
}
