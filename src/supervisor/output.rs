//! What a program writes, and how it fails.

use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use crate::point::Point;
use crate::preemption::Switch;
use crate::usage::Usage;

/// The most bytes that a program may write in one step, to stdout and stderr together.
const BYTES_MAX: usize = 32_000_000;
/// The most lines that a program may write in one step, to stdout and stderr together.
const LINES_MAX: usize = 100_000;

/// The result of one step of a program: its output, when it next wakes up, and whether it has
/// failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Output {
    /// The lines that the program completed on stdout, without their endings. Invalid UTF-8 is
    /// replaced.
    pub stdout: Vec<String>,
    /// The text that the program wrote to stderr.
    pub stderr: String,
    /// The time at which the program needs its next step: its earliest deadline, in nanoseconds
    /// since the run began. That is later than the time of this step.
    pub wake: Option<u64>,
    /// Why the program has ended, if it has.
    pub failure: Option<Failure>,
    /// The name of a system call that the supervisor has refused, if the program has done little
    /// since and written nothing to stdout. If the program gives up now, the refusal may be the
    /// reason.
    pub unsupported_call: Option<&'static str>,
    /// The names of all system calls that were `unsupported_call` at some point of this step.
    pub refused_calls: BTreeSet<&'static str>,
    /// The first 100 preemptions, resumptions and spins of the program's threads in this step, in
    /// their order.
    pub switches: Vec<Switch>,
    /// The last few things that the supervisor has denied the program, oldest first. A denial is
    /// left out once the program has gone on with other work.
    #[doc(hidden)]
    pub denials: Vec<Denial>,
    /// The name of a refused system call that a thread keeps retrying, perhaps between waits.
    #[doc(hidden)]
    pub retried_call: Option<&'static str>,
    /// The point at which an observer has ended the step, if it has.
    #[doc(hidden)]
    pub point: Option<Point>,
    /// Whether the program has begun a line of stdout that it has not ended yet.
    #[doc(hidden)]
    pub has_unfinished_line: bool,
    /// The most lines of stdout that one write has ended, if one has ended several.
    #[doc(hidden)]
    pub lines_at_once: Option<usize>,
    /// Whether any process but the program's first one is running.
    #[doc(hidden)]
    pub has_other_processes: bool,
    /// For each preemption in `switches`, the output of this step that precedes it.
    #[doc(hidden)]
    pub lines_before_preemptions: Vec<LineCounts>,
    /// What the program has used since its start, if it has a limit on system calls.
    #[doc(hidden)]
    pub usage: Usage,
}

/// The numbers of lines that a program has completed within a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LineCounts {
    /// The lines of standard output.
    pub stdout: usize,
    /// The lines of standard error.
    pub stderr: usize,
}

/// A request that Linux would have granted, and that the supervisor has denied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Denial {
    /// The time of the request, in nanoseconds since the run began.
    pub time: u64,
    /// What the program has asked for.
    pub what: Denied,
}

/// What the supervisor has denied a program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Denied {
    /// The system call with this name.
    Call(&'static str),
    /// This file of `/proc` or `/sys`, which the host has.
    File(PathBuf),
}

/// Why a program has ended. The `Display` text completes a sentence that begins with the program's
/// name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Failure {
    /// The program exited with this status.
    Exited(i32),
    /// The signal with this number killed the program.
    Killed(i32),
    /// A step took more than this CPU time.
    CpuLimit(Duration),
    /// The program wrote more than this number of bytes in a step, or in a line.
    OutputLimit(usize),
    /// The program wrote more than this number of lines in a step.
    LineLimit(usize),
    /// The program had more than this number of resident bytes.
    MemoryLimit(u64),
    /// The program blocked in a system call that the supervisor does not emulate.
    Blocked,
    /// The supervisor lost control of the program, for this reason.
    Unsupervised(String),
    /// A step took more than this CPU time, because a thread seems to spin until another one acts.
    Spinning(Duration),
    /// A step took more than this CPU time, because a loop seems to measure its own speed, and
    /// virtual time does not pass while it computes.
    FrozenClock(Duration),
    /// The program had more than this number of resident bytes, while a thread that made no system
    /// call kept another one from running.
    Starvation(u64),
    /// A thread kept retrying the refused system call with this name, and made no progress.
    RetryLoop(&'static str),
    /// The program made more than this number of system calls.
    CallLimit(u64),
    /// The program tried to have more than this number of threads, in all its processes.
    ThreadLimit(usize),
}

impl Failure {
    /// Whether the program has ended of its own accord: by an exit, or by `abort`.
    #[doc(hidden)]
    pub fn is_deliberate(&self) -> bool {
        const SIGABRT: i32 = 6;
        // A shell exits with these statuses if SIGILL, SIGBUS, SIGFPE or SIGSEGV kills its command.
        !matches!(self, Self::Exited(132 | 135 | 136 | 139))
            && matches!(self, Self::Exited(_) | Self::Killed(SIGABRT))
    }

    /// Whether the program was ended for the time, output or memory that it took.
    pub fn is_resource_limit(&self) -> bool {
        !matches!(self, Self::Exited(_) | Self::Killed(_) | Self::Unsupervised(_))
    }

    /// Whether the failure is due to a limit of the supervisor, so that the program may work
    /// without it.
    pub fn is_supervisor_limit(&self) -> bool {
        matches!(
            self,
            Self::Blocked
                | Self::Unsupervised(_)
                | Self::Spinning(_)
                | Self::FrozenClock(_)
                | Self::Starvation(_)
                | Self::RetryLoop(_)
                | Self::CallLimit(_)
                | Self::ThreadLimit(_)
        )
    }

    pub(crate) fn from_status(status: ExitStatus) -> Self {
        #[cfg(unix)]
        if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
            return Self::Killed(signal);
        }
        Self::Exited(status.code().unwrap_or(-1))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(status) => write!(f, "exits with status {status}"),
            Self::Killed(signal) => write!(f, "is killed by {}", signal_name(*signal)),
            Self::CpuLimit(time) => {
                write!(f, "computes for more than {} s without waiting", time.as_secs_f64())
            }
            Self::Spinning(time) => {
                write!(f, "spins for {} s while another thread could run", time.as_secs_f64())
            }
            Self::FrozenClock(time) => {
                let seconds = time.as_secs_f64();
                write!(
                    f,
                    "spins for {seconds} s to measure its speed, while its clock stands still"
                )
            }
            Self::OutputLimit(bytes) => {
                write!(f, "writes more than {} in one step", size(*bytes as u64))
            }
            Self::LineLimit(lines) => write!(f, "writes more than {lines} lines in one step"),
            Self::MemoryLimit(bytes) => write!(f, "uses more than {} of memory", size(*bytes)),
            Self::Starvation(bytes) => {
                write!(f, "fills {} of memory while another thread could run", size(*bytes))
            }
            Self::RetryLoop(call) => {
                write!(f, "keeps retrying the unsupported system call `{call}`")
            }
            Self::CallLimit(calls) => write!(f, "makes more than {calls} system calls"),
            Self::ThreadLimit(threads) => {
                write!(f, "needs more threads than the supervisor's limit of {threads}")
            }
            Self::Blocked => f.write_str(
                "waits for something that is not simulated, such as a message queue of POSIX",
            ),
            Self::Unsupervised(reason) => write!(f, "cannot be supervised: {reason}"),
        }
    }
}

fn signal_name(number: i32) -> String {
    #[cfg(unix)]
    if let Ok(signal) = nix::sys::signal::Signal::try_from(number) {
        return signal.to_string();
    }
    format!("signal {number}")
}

fn size(bytes: u64) -> String {
    match bytes {
        1_000_000_000.. => format!("{} GB", (bytes / 10_000_000) as f64 / 100.0),
        _ => format!("{} MB", (bytes / 10_000) as f64 / 100.0),
    }
}

/// One of a program's two output streams.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Stream {
    Stdout,
    Stderr,
}

/// A buffer that collects a program's output, and enforces the limits on it.
#[derive(Default)]
pub(crate) struct Capture {
    /// The complete lines of stdout that have not been taken.
    lines: Vec<String>,
    /// The bytes of stdout after its last line end.
    partial_line: Vec<u8>,
    /// The most of `lines` that one write has ended.
    lines_at_once: usize,
    stderr: Vec<u8>,
    /// The number of line ends in `stderr`.
    stderr_lines: usize,
    /// The output that precedes each preemption.
    marks: Vec<LineCounts>,
    /// The bytes that count towards `BYTES_MAX` since `reset_limits`.
    byte_count: usize,
    /// The lines that count towards `LINES_MAX` since `reset_limits`.
    line_count: usize,
}

impl Capture {
    pub fn push(&mut self, stream: Stream, bytes: &[u8]) -> Result<(), Failure> {
        self.byte_count += bytes.len();
        let lines = bytes.iter().filter(|byte| **byte == b'\n').count();
        self.line_count += lines;
        if self.byte_count > BYTES_MAX {
            return Err(Failure::OutputLimit(BYTES_MAX));
        }
        if self.line_count > LINES_MAX {
            return Err(Failure::LineLimit(LINES_MAX));
        }
        if let Stream::Stderr = stream {
            self.stderr.extend(bytes);
            self.stderr_lines += lines;
            return Ok(());
        }
        self.lines_at_once = self.lines_at_once.max(lines);
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.partial_line.extend(piece);
            if let Some(line) = self.partial_line.strip_suffix(b"\n") {
                let line = line.strip_suffix(b"\r").unwrap_or(line);
                self.lines.push(String::from_utf8_lossy(line).into_owned());
                self.partial_line.clear();
            }
        }
        Ok(())
    }

    /// Treats an unfinished line of stdout as a complete one.
    #[cfg(supervised)]
    pub fn end_line(&mut self) {
        if !self.partial_line.is_empty() {
            let line = std::mem::take(&mut self.partial_line);
            self.lines.push(String::from_utf8_lossy(&line).into_owned());
        }
    }

    pub fn reset_limits(&mut self) {
        self.byte_count = self.partial_line.len();
        self.line_count = 0;
    }

    /// Takes the collected output, except an unfinished line of stdout and an unfinished character
    /// of stderr.
    pub fn take(&mut self) -> Output {
        let unfinished = self.stderr.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len());
        let finished = self.stderr.drain(..self.stderr.len() - unfinished);
        let stderr = String::from_utf8_lossy(finished.as_slice()).into_owned();
        let (stdout, has_unfinished_line) =
            (std::mem::take(&mut self.lines), !self.partial_line.is_empty());
        let lines_at_once = Some(std::mem::take(&mut self.lines_at_once)).filter(|it| *it > 1);
        self.stderr_lines = 0;
        Output {
            stdout,
            stderr,
            has_unfinished_line,
            lines_at_once,
            lines_before_preemptions: std::mem::take(&mut self.marks),
            ..Output::default()
        }
    }
}

#[cfg(supervised)]
impl Capture {
    fn line_counts(&self) -> LineCounts {
        LineCounts { stdout: self.lines.len(), stderr: self.stderr_lines }
    }

    /// Notes that a preemption follows the output so far.
    pub fn mark(&mut self) {
        self.marks.push(self.line_counts());
    }

    pub fn mark_count(&self) -> usize {
        self.marks.len()
    }

    /// Moves the marks from the index `first` on to the end of the output. What a thread writes
    /// through the shim is collected only after the thread's preemption.
    pub fn renew_marks(&mut self, first: usize) {
        let counts = self.line_counts();
        self.marks[first..].fill(counts);
    }
}
