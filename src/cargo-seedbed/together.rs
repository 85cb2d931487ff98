//! Which tests of a binary run together, and what a report says about those that clash.

use seedbed_programs::harness::text::excerpt;
use seedbed_programs::harness::time::{SECOND, Time};
use seedbed_supervisor::local::Resource;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;

use crate::case::{Case, Id};
use crate::kind::Trace;
use crate::options::Options;
use crate::paths::for_user;
use crate::simulation::Simulation;
use crate::simulation::plan::{self, Plan};

/// The most system calls of a test that runs with others. Each call takes simulated time, so a long
/// test would slow the others down far more than on a machine with several processors.
const TEST_CALLS_MAX: u64 = 10_000;
/// The most simulated time of such a test. A thread that another test has left may poll meanwhile.
const TEST_TIME_MAX: Time = 60 * SECOND;
/// All tests together may make one part in `CALLS_PART` of the system calls that a run may make.
const CALLS_PART: u64 = 4;
/// The most tests, files or ports that a line names.
const NAMED_MAX: usize = 8;

/// Whether the test of `simulation` passes by itself, and is short enough to run with others.
pub fn is_fit(simulation: &Simulation) -> bool {
    let passing = simulation.passing();
    passing.is_some_and(|run| {
        run.usage.calls <= TEST_CALLS_MAX && run.end <= TEST_TIME_MAX && !run.lacks_evidence
    })
}

/// The tests of the `group` that are to run together. Each must pass by itself now, when native
/// runs may have left files. `is_unfit` tells which are known not to.
pub fn members(group: &Case, is_unfit: &dyn Fn(&Id) -> bool, options: &Options) -> Vec<String> {
    let mut calls_left = options.limits.max_calls / CALLS_PART;
    let mut takes_part = |name: &String| {
        let id = Id { name: Some(name.clone()), ..Id::of_binary(group.id.binary.clone()) };
        if is_unfit(&id) || interrupted() {
            return false;
        }
        let alone = group.narrowed(vec![name.clone()]);
        let simulation = Simulation::new(&alone, options.limits, options.variation());
        let calls = simulation.ok().filter(is_fit).map(|it| it.baseline.run.usage.calls);
        let rest = calls.and_then(|calls| calls_left.checked_sub(calls));
        calls_left = rest.unwrap_or(calls_left);
        rest.is_some()
    };
    group.group.tests.iter().filter(|name| takes_part(name)).cloned().collect()
}

/// The first few of the `words`, as a list in a sentence.
fn listed(mut words: Vec<String>) -> String {
    if words.len() > NAMED_MAX {
        let rest = words.split_off(NAMED_MAX - 1);
        words.push(counted(rest.len(), "other"));
    }
    match words.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => words.concat(),
    }
}

fn listed_tests<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    listed(names.into_iter().map(|name| format!("`{}`", excerpt(name, 200))).collect())
}

/// The note that names the tests of the `group` which are not among its `members`, if there are
/// any.
pub fn note_on_left_out(group: &Case, members: &[String]) -> Option<String> {
    let left_out = Vec::from_iter(group.group.tests.iter().filter(|it| !members.contains(it)));
    if left_out.is_empty() || interrupted() {
        return None;
    }
    let names = listed_tests(left_out);
    Some(format!(
        "not run together, as too long or not passing alone: {names} of {}",
        group.id.binary
    ))
}

/// Why the `group` can't replay a kept trace with this `plan`, if that is of tests together.
pub fn obstacle(group: &Case, plan: &Plan) -> Option<String> {
    let sharing = plan.extra.sharing?;
    let tests = plan::tests_of(plan);
    if let Some(missing) = tests.iter().find(|it| !group.group.tests.contains(it)) {
        Some(format!("it needs {}, which does not run", listed_tests([missing])))
    } else if let at_a_time = sharing.threads.min(tests.len())
        && group.group.threads_max.is_some_and(|most| most < at_a_time)
    {
        Some(format!("it needs {at_a_time} tests at a time"))
    } else {
        None
    }
}

/// A file or a port in words.
fn in_words(resource: &Resource) -> String {
    match resource {
        Resource::File(path) => format!("the file {}", for_user(path).display()),
        Resource::Port(port) => format!("port {port}"),
    }
}

/// The lines that name the tests of a `failure`, and what they share. A single test has none.
pub fn lines(failure: &Trace) -> Vec<String> {
    let Some(sharing) = failure.plan.extra.sharing else { return Vec::new() };
    let tests = plan::tests_of(&failure.plan);
    let names = listed_tests(&tests);
    let mut lines = vec![match (tests.len(), sharing.threads) {
        (1, _) => format!("{names} fails even by itself"),
        (_, 1) => format!("{names} clash if they run in this order in one process"),
        _ => format!("{names} clash if they run in one process"),
    }];
    if let at_a_time @ 3.. = sharing.threads.min(tests.len()) {
        lines.push(format!(
            "{at_a_time} of them run at a time, as on a machine with so many cores: \
             `RUST_TEST_THREADS` sets a limit"
        ));
    }
    if !failure.run.shared.is_empty() {
        lines.push(format!(
            "they share {}",
            listed(failure.run.shared.iter().map(in_words).collect())
        ));
    } else if tests.len() > 1 {
        let guess = "no shared file or port is seen, so look for a static, an environment \
                     variable, the working directory, or a folder that one of them lists";
        lines.push(guess.to_owned());
    }
    lines
}
