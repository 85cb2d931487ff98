//! Panics of the user's code: a handler, a property, a monitor, a workload or a scenario. Each is a
//! finding like any other, so engines catch it, and put it into the same words.
//!
//! To catch a panic costs a little, and to note whose code runs costs next to nothing. So the
//! simulator notes that for every step, and catches once for a whole run.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

use seedbed_support::panics::panic_message;

use crate::protocol::NodeId;

use super::finding::{Cause, Finding};
use super::limit::Limit;

pub use crate::released::violation::caught;

/// Whose code runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Author {
    /// The testbed's code. If it panics, that is a bug of the testbed, and nobody's finding.
    Testbed,
    /// The protocol's code, in a step of this node.
    Node(NodeId),
    /// The code of the property with this name.
    Property(&'static str),
    /// A monitor's code.
    Monitor,
    /// The workload's, for this client.
    Workload(u16),
    /// The scenario's code, before there is a world.
    Scenario,
}

impl fmt::Display for Author {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Author::Testbed => write!(f, "the testbed"),
            Author::Node(node) => write!(f, "{node}"),
            Author::Property(name) => write!(f, "the property \"{name}\""),
            Author::Monitor => write!(f, "a monitor"),
            Author::Workload(client) => write!(f, "the workload of client {client}"),
            Author::Scenario => write!(f, "the scenario"),
        }
    }
}

thread_local! {
    /// Whose code this thread runs.
    static RUNS: Cell<Author> = const { Cell::new(Author::Testbed) };
    /// Whether an engine will report a panic of the user's code.
    static CATCHES: Cell<bool> = const { Cell::new(false) };
    /// Where the last panic that an engine will report began.
    static PLACE: Cell<Option<String>> = const { Cell::new(None) };
}

/// Runs somebody's code, and notes whose it is.
#[inline]
pub fn by<T>(author: Author, run: impl FnOnce() -> T) -> T {
    RUNS.set(author);
    let result = run();
    RUNS.set(Author::Testbed);
    result
}

/// Runs something that calls the user's code.
///
/// # Errors
/// If that panics: whose code it was, where, and the message.
pub fn catch<T>(run: impl FnOnce() -> T) -> Result<T, Finding> {
    let (mut run, mut result) = (Some(run), None);
    catch_erased(&mut || result = run.take().map(|run| run()))?;
    Ok(result.expect("it has run once"))
}

/// The part of [`catch`] that is compiled only once.
fn catch_erased(run: &mut dyn FnMut()) -> Result<(), Finding> {
    keep_quiet();
    let outer = CATCHES.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    CATCHES.set(outer);
    result.map_err(|payload| match RUNS.replace(Author::Testbed) {
        Author::Testbed => panic::resume_unwind(payload),
        author => {
            let place = PLACE.take();
            let at = place.as_ref().map(|place| format!(" at {place}")).unwrap_or_default();
            let Abort { cause, message } = match payload.downcast() {
                Ok(abort) => *abort,
                Err(other) => {
                    let message = message(&*other);
                    Abort { cause: Cause::Panic { place, headline: headline(&message) }, message }
                }
            };
            Finding::ill_formed(cause, format!("{author} panicked{at}: {message}"))
        }
    })
}

/// The payload with which seedbed itself ends a step. It is private, so no panic of the user's code
/// can be taken for it.
struct Abort {
    cause: Cause,
    message: String,
}

/// Ends the running step of the user's code, and its run.
#[cold]
#[track_caller]
pub fn abort(cause: Cause, message: String) -> ! {
    if is_reported() {
        panic::panic_any(Abort { cause, message })
    }
    // The standard hook prints only a payload that is text.
    panic!("{message}")
}

/// Ends the running step, and its run, at a limit.
#[cold]
pub fn reach_limit(limit: Limit) -> ! {
    abort(Cause::Limit(limit), limit.to_string())
}

/// Whether an engine would report a panic that began now.
fn is_reported() -> bool {
    CATCHES.get() && RUNS.get() != Author::Testbed
}

/// A panic's message in one line.
fn message(payload: &(dyn Any + Send)) -> String {
    let lines = panic_message(payload).unwrap_or("it has no message").lines().map(str::trim);
    lines.collect::<Vec<_>>().join(", ")
}

/// The words with which a message begins. What follows differs from run to run.
fn headline(message: &str) -> String {
    let words = message.split(' ').take_while(|word| word.chars().all(char::is_alphabetic));
    Vec::from_iter(words).join(" ")
}

/// Installs, once for the whole process, a hook that prints nothing where an engine reports the
/// panic. There may be thousands of them. All other panics go to the hook that was there before.
fn keep_quiet() {
    static INSTALLED: Once = Once::new();
    // A thread that panics can't replace the hook; a later call will.
    if !INSTALLED.is_completed() && !std::thread::panicking() {
        INSTALLED.call_once(|| {
            let loud = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                if is_reported() {
                    PLACE.set(place(info));
                } else {
                    loud(info);
                }
            }));
        });
    }
}

/// The file and line of a panic.
fn place(info: &PanicHookInfo<'_>) -> Option<String> {
    info.location().map(|place| format!("{}:{}", within_registry(place.file()), place.line()))
}

/// A dependency's file without the folder of cargo's registry or git checkouts, which differs
/// between machines.
fn within_registry(file: &str) -> &str {
    let in_index =
        ["/registry/src/", "\\registry\\src\\"].iter().find_map(|it| file.split_once(it));
    let in_git =
        || ["/git/checkouts/", "\\git\\checkouts\\"].iter().find_map(|it| file.split_once(it));
    let split = in_index.and_then(|(_, rest)| rest.split_once(['/', '\\'])).or_else(in_git);
    split.map_or(file, |(_, file)| file)
}

#[cfg(test)]
mod tests {
    use super::within_registry;

    #[test]
    fn a_file_of_a_dependency_begins_with_its_crate() {
        let file = "/home/a/.cargo/registry/src/index.crates.io-1949/raft-0.7.0/src/raft.rs";
        assert_eq!(within_registry(file), "raft-0.7.0/src/raft.rs");
        let file = "/home/a/.cargo/git/checkouts/raft-42b8/0d01b20/src/raft.rs";
        assert_eq!(within_registry(file), "raft-42b8/0d01b20/src/raft.rs");
        assert_eq!(within_registry("src/lib.rs"), "src/lib.rs");
    }
}
