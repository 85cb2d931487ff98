//! Runs a command to its exit, on a machine that reaches no other.

use std::io;
use std::ops::ControlFlow;

use seedbed_supervisor::local::{Coverage, Denied, LocalProcess};
use seedbed_supervisor::network::Interface;
use seedbed_supervisor::{Failure, Output};
use seedbed_support::interrupt::interrupted;

use super::colours::{ColourFilter, without_colours};
use super::text::excerpt;
use super::time::{NANOSECONDS, SECOND};

/// The bytes of a command's output that are kept.
const LOG_MAX: usize = 100_000;

/// Whether a command goes on after a step, or else why the test can't.
pub type Flow = Result<ControlFlow<()>, String>;

/// The command goes on.
pub const GO_ON: Flow = Ok(ControlFlow::Continue(()));

/// For how long a command may run.
#[derive(Clone, Copy)]
pub struct RunLimit {
    /// The most simulated seconds.
    pub seconds: u64,
    /// The most steps, of which each ends in a wait or at a point.
    pub steps: u64,
}

/// How a command has ended.
pub struct Ending {
    /// Why the command's process has ended; `None` if it has not, and seems to hang.
    pub failure: Option<Failure>,
    /// The end of what the command has printed, on both streams.
    pub log: String,
    /// What the supervisor had recently denied the command.
    pub denied: Vec<Denied>,
    /// Whether the command is a closure that has reported a panic as its end.
    pub has_panicked: bool,
    run_limit: RunLimit,
}

impl Ending {
    /// The ending of a command whose start has failed with `error`, if the supervisor is the cause.
    /// Any other error is returned.
    pub fn of_start(error: io::Error, run_limit: RunLimit) -> io::Result<Ending> {
        if error.kind() != io::ErrorKind::Unsupported {
            return Err(error);
        }
        let failure = Some(Failure::Unsupervised(error.to_string()));
        Ok(Ending {
            failure,
            log: String::new(),
            denied: Vec::new(),
            has_panicked: false,
            run_limit,
        })
    }

    /// The ending of a command that is known to succeed, and so has not run.
    pub fn success(run_limit: RunLimit) -> Ending {
        Ending {
            failure: Some(Failure::Exited(0)),
            log: String::new(),
            denied: Vec::new(),
            has_panicked: false,
            run_limit,
        }
    }

    pub fn is_success(&self) -> bool {
        self.failure == Some(Failure::Exited(0))
    }

    /// What the command has done, as the rest of a sentence about it.
    pub fn clause(&self) -> String {
        if self.has_panicked {
            return "panics".to_owned();
        }
        let RunLimit { seconds, steps } = self.run_limit;
        let hangs = || format!("hangs, or needs more than {seconds} simulated s or {steps} waits");
        self.failure.as_ref().map_or_else(hangs, Failure::to_string)
    }

    /// The `clause`, followed by the denials and the last lines of the log.
    pub fn explanation(&self) -> String {
        let log = log_tail(&Vec::from_iter(self.log.lines()));
        format!("{}. {}{log}", self.clause(), denials(self.denied.iter()))
    }
}

/// Steps `process` until it ends. `observe` gets the output of each step, and may take its lines,
/// or give the command up.
///
/// # Errors
/// The error of `observe`, or an interrupt.
pub fn run_to_exit(
    machine: (&mut LocalProcess, &Interface),
    run_limit: RunLimit,
    observe: &mut dyn FnMut(&mut Output) -> Flow,
) -> Result<Ending, String> {
    run_with_coverage(machine, run_limit, None, observe)
}

/// Like [`run_to_exit`], but adds what the process executes to a `coverage`, if there is one.
pub fn run_with_coverage(
    (process, interface): (&mut LocalProcess, &Interface),
    run_limit: RunLimit,
    mut coverage: Option<&mut Coverage>,
    observe: &mut dyn FnMut(&mut Output) -> Flow,
) -> Result<Ending, String> {
    let mut now = 0;
    let mut steps = 0;
    let mut log = String::new();
    let mut colours = ColourFilter::default();
    while !interrupted() {
        interface.advance_to(now);
        let mut output = match &mut coverage {
            Some(coverage) => process.step_with_coverage(now, coverage),
            None => process.step(now),
        };
        let goes_on = observe(&mut output)?.is_continue() && output.failure.is_none();
        interface.take_sent();
        log.extend(output.stdout.iter().map(|line| without_colours(line) + "\n"));
        colours.append(&output.stderr, &mut log);
        if log.len() > 2 * LOG_MAX {
            log.drain(..log.floor_char_boundary(log.len() - LOG_MAX));
        }
        steps += 1;
        let next = output.wake.into_iter().chain(interface.next_timer()).min();
        let is_in_time = |time: &u64| *time < run_limit.seconds * SECOND * NANOSECONDS;
        match next.filter(is_in_time) {
            Some(next) if goes_on && steps < run_limit.steps => now = now.max(next),
            _ => {
                let denied = output.denials.into_iter().map(|denial| denial.what).collect();
                return Ok(Ending {
                    failure: output.failure,
                    log,
                    denied,
                    has_panicked: false,
                    run_limit,
                });
            }
        }
    }
    Err("interrupted".to_owned())
}

/// The sentence that names what the supervisor has `denied` a node before it failed, with a space
/// after it. The text is empty if there is nothing.
pub fn denials<'a>(denied: impl Iterator<Item = &'a Denied>) -> String {
    let clauses = Vec::from_iter(denied.map(|denied| match denied {
        Denied::Call(name) => format!("refused a call of `{name}`"),
        Denied::File(path) => format!("hidden {}", path.display()),
    }));
    if clauses.is_empty() {
        String::new()
    } else {
        format!("Just before, the supervisor has {}. ", clauses.join(", and "))
    }
}

/// The end of the message of an error that shows the last lines of a node's `log`.
pub fn log_tail(log: &[&str]) -> String {
    const LINES: usize = 40;
    let start = if log.is_empty() { "Its log is empty" } else { "Its log ends:" };
    let lines = log[log.len().saturating_sub(LINES)..].iter();
    lines.fold(start.to_owned(), |text, line| format!("{text}\n  {}", excerpt(line, 300)))
}
