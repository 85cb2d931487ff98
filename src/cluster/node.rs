//! The test program as a node: it runs one closure, and reports to the simulation.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::panic::{self, PanicHookInfo};
use std::process::{self, ExitCode};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::{env, io, thread};

use seedbed_programs::clusters::Origin;
use seedbed_programs::clusters::closures::{Location, Panic, Report};
use seedbed_programs::harness::settings::name_of;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The variable that makes the test program a node, with the node's name.
const NAME_VARIABLE: &str = "SEEDBED_NODE";
/// The variable with the number of clusters that the node's test simulates before the node's own.
const POSITION_VARIABLE: &str = "SEEDBED_CLUSTER";
/// The variable with the [`Stage`] that a node is to run, unless that is its main closure.
const STAGE_VARIABLE: &str = "SEEDBED_STAGE";

/// The size of the stack on which a closure runs, which is that of a main thread.
const STACK_SIZE: usize = 8 << 20;

/// The most levels of a published value. The parser of reports and traces refuses 128.
const DEPTH_MAX: usize = 100;

/// The standard output with which the node was started. Only the reports of this package go there.
static REPORTS: OnceLock<File> = OnceLock::new();

/// The closure of some nodes, which returns the node's exit status.
pub(crate) type Main = Box<dyn FnOnce(Node) -> ExitCode + Send>;

/// Which of its closures a node runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Stage {
    Setup,
    Main,
    Upgrade,
}

impl Stage {
    /// The stage that this process is to run, if it is a node.
    pub fn current() -> Stage {
        let name = env::var(STAGE_VARIABLE).ok();
        name.and_then(|name| serde_json::from_value(name.into()).ok()).unwrap_or(Stage::Main)
    }

    /// The variable that makes a node run this stage, if that needs one.
    pub fn variable(self) -> Option<(String, String)> {
        (self != Stage::Main).then(|| (STAGE_VARIABLE.to_owned(), name_of(&self)))
    }
}

/// The server that a closure is to run.
#[derive(Clone, Debug)]
pub struct Node {
    /// The names of all nodes that run the same closure.
    pub(crate) names: Vec<String>,
    pub(crate) index: usize,
    pub(crate) port: u16,
}

impl Node {
    /// The host name of this server, by which other nodes reach it.
    pub fn name(&self) -> &str {
        &self.names[self.index]
    }

    /// The position of this server's name among [`names`](Node::names), from 0.
    pub fn index(&self) -> usize {
        self.index
    }

    /// The host names of all servers that run the same closure, including this one.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// The host names of the other servers that run the same closure.
    pub fn peers(&self) -> Vec<String> {
        self.names.iter().filter(|name| *name != self.name()).cloned().collect()
    }

    /// The address at which this server must listen: its port, on all interfaces.
    pub fn listen_address(&self) -> SocketAddr {
        (Ipv4Addr::UNSPECIFIED, self.port).into()
    }

    /// Publishes a `value` for the cluster's [invariants](crate::Cluster::invariant). It replaces
    /// this server's last one, and is dropped when the server crashes or exits. Only a
    /// [history invariant](crate::Cluster::history_invariant) still sees it then.
    ///
    /// The value travels as JSON, so NaN becomes `null`, and a float can change in its last bit.
    ///
    /// # Panics
    /// If the value has no form in JSON, such as a map whose keys are structs or an integer beyond
    /// 64 bits, or if it is nested more than 100 levels deep.
    #[track_caller]
    pub fn publish(&self, value: impl Serialize) {
        let value = serde_json::to_value(value).expect("a published value must fit into JSON");
        assert!(depth(&value) <= DEPTH_MAX, "a published value has at most {DEPTH_MAX} levels");
        report(&Report::Publish(value));
    }
}

/// The number of nested arrays and objects in `value`.
fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Counts a further cluster or crash test of the running test, and returns the number of earlier
/// ones.
pub(crate) fn next_position() -> u32 {
    thread_local! {
        static BEGUN: Cell<u32> = const { Cell::new(0) };
    }
    BEGUN.replace(BEGUN.get() + 1)
}

/// The command line that runs the test at `origin` again.
pub(crate) fn command(origin: &Origin) -> Result<Vec<String>, String> {
    let unknown = |error| format!("the test program is not found: {error}");
    let program = env::current_exe().map_err(unknown)?;
    let program = program.to_str().ok_or("the path of the test program is no UTF-8")?;
    let options = ["--exact", "--include-ignored", "--nocapture", "--test-threads=1"];
    Ok([program, &origin.name].into_iter().chain(options).map(str::to_owned).collect())
}

/// The variables that make the test at `origin` the node `name`.
pub(crate) fn variables(origin: &Origin, name: &str) -> BTreeMap<String, String> {
    let all = [(NAME_VARIABLE, name.to_owned()), (POSITION_VARIABLE, origin.position.to_string())];
    all.map(|(variable, value)| (variable.to_owned(), value)).into()
}

/// The variables of the test that each node gets.
pub(crate) fn inherited_variables() -> BTreeMap<String, String> {
    let inherited = |name: &str| Some((name.to_owned(), env::var(name).ok()?));
    ["CARGO_MANIFEST_DIR", "LD_LIBRARY_PATH"].into_iter().filter_map(inherited).collect()
}

/// The name of the node that this process is, and the position of its cluster in the test; `None`
/// in the test itself.
pub(crate) fn identity() -> Option<(String, u32)> {
    Some((env::var(NAME_VARIABLE).ok()?, env::var(POSITION_VARIABLE).ok()?.parse().ok()?))
}

/// Sends a line of JSON to the simulation.
pub(crate) fn report(message: &impl Serialize) {
    let line = serde_json::to_string(message).expect("a report is plain data") + "\n";
    let mut reports = REPORTS.get().expect("only a node reports");
    reports.write_all(line.as_bytes()).expect("the simulation takes all reports");
}

/// Returns the standard output, and lets all that is printed from now on go to standard error.
#[cfg(unix)]
fn take_stdout() -> io::Result<File> {
    use std::os::fd::AsFd;

    // libtest may have begun a line.
    io::stdout().write_all(b"\n")?;
    io::stdout().flush()?;
    let original = io::stdout().as_fd().try_clone_to_owned()?;
    nix::unistd::dup2_stdout(io::stderr())?;
    Ok(original.into())
}

#[cfg(not(unix))]
fn take_stdout() -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

fn panic_of(info: &PanicHookInfo<'_>) -> Panic {
    let location =
        info.location().map(|it| Location { file: it.file().to_owned(), line: it.line().into() });
    let message = info.payload_as_str().unwrap_or("the payload is no text").to_owned();
    Panic { message, location: location.unwrap_or_default() }
}

/// Keeps a thread that has reported its panic as it is, for a core file. The simulation ends the
/// run.
fn wait_for_ever() -> ! {
    loop {
        thread::park();
    }
}

/// The last panic of a node whose closure may catch panics.
static LAST_PANIC: Mutex<Option<Panic>> = Mutex::new(None);

fn last_panic() -> MutexGuard<'static, Option<Panic>> {
    LAST_PANIC.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The part of the panic hook that reports a panic. A service may replace the hook by its own,
/// which drops this value. That hook is then extended, too.
struct PanicReporter {
    may_catch_panics: bool,
}

impl PanicReporter {
    /// Extends the current hook. The report follows libtest's hook, so that the log has all which
    /// that prints. It precedes a hook that `is_of_service`, which may end the process.
    fn install(self, is_of_service: bool) {
        let current = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if is_of_service {
                self.note(panic_of(info));
                current(info);
            } else {
                current(info);
                self.note(panic_of(info));
            }
            if !self.may_catch_panics {
                wait_for_ever();
            }
        }));
    }

    fn note(&self, panic: Panic) {
        if self.may_catch_panics {
            *last_panic() = Some(panic);
        } else {
            report(&Report::Panic(panic));
        }
    }
}

impl Drop for PanicReporter {
    fn drop(&mut self) {
        // A panicking thread can't change the hook.
        if !thread::panicking() {
            PanicReporter { may_catch_panics: self.may_catch_panics }.install(true);
        }
    }
}

/// Runs `main` as the closure of `node`, and exits. If `may_catch_panics`, only a panic that ends
/// the closure is reported. Otherwise each one is, since tokio catches the panic of a task.
pub(crate) fn run(node: Node, main: Main, may_catch_panics: bool) -> ! {
    REPORTS.get_or_init(|| take_stdout().expect("a node has a standard output"));
    report(&Report::Start);
    PanicReporter { may_catch_panics }.install(false);
    // The test's own thread may be inside a runtime, and has a small stack.
    let builder = thread::Builder::new().name(node.name().to_owned()).stack_size(STACK_SIZE);
    let ended = builder.spawn(|| main(node)).expect("a node can start a thread").join();
    if let Some(panic) = last_panic().take()
        && ended.is_err()
    {
        report(&Report::Panic(panic));
    }
    process::exit(if ended.is_ok_and(|status| status == ExitCode::SUCCESS) { 0 } else { 1 })
}

/// The kinds of tokio runtime that closures get.
#[cfg(feature = "tokio")]
#[derive(Clone, Copy)]
pub(crate) enum Flavor {
    /// The runtime of `#[tokio::main]`, with a worker for each processor.
    MultiThread,
    /// The runtime of `#[tokio::test]`.
    CurrentThread,
}

/// Runs `future` on a new runtime, and does not wait for the tasks that it leaves.
#[cfg(feature = "tokio")]
pub(crate) fn block_on<T>(flavor: Flavor, future: impl Future<Output = T>) -> T {
    let mut builder = match flavor {
        Flavor::MultiThread => tokio::runtime::Builder::new_multi_thread(),
        Flavor::CurrentThread => tokio::runtime::Builder::new_current_thread(),
    };
    let runtime = builder.enable_all().build().expect("a node can start a runtime");
    // The process exits next. A shutdown would cancel the tasks, and some might panic at that.
    std::mem::ManuallyDrop::new(runtime).block_on(future)
}
