//! What a program writes, and how it fails.

use std::collections::BTreeSet;
use std::fmt;
use std::process::ExitStatus;
use std::time::Duration;

use crate::preemption::Switch;

/// How much a program may write in one step, to stdout and stderr together.
const BYTES_MAX: usize = 32_000_000;
const LINES_MAX: usize = 100_000;

/// What a program did in a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Output {
    /// The lines that it completed, without their endings. Invalid UTF-8 is replaced.
    pub stdout: Vec<String>,
    /// What it wrote to stderr.
    pub stderr: String,
    /// Its earliest deadline, which is later than the time of the step.
    pub wake: Option<u64>,
    /// Why it has ended.
    pub failure: Option<Failure>,
    /// A system call that the supervisor has refused, if the program has done little since and
    /// written nothing to stdout. If it gives up now, that may be the reason.
    pub unsupported_call: Option<&'static str>,
    /// All calls that were such a reason at some point of this step.
    pub refused_calls: BTreeSet<&'static str>,
    /// The first 100 preemptions and spins of its threads, in their order.
    pub switches: Vec<Switch>,
}

/// Why a program has ended. Its text completes a sentence that begins with the program's name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Failure {
    /// It exited with this status.
    Exited(i32),
    /// The signal with this number killed it.
    Killed(i32),
    /// A step took more than this CPU time.
    CpuLimit(Duration),
    /// It wrote more than so many bytes in a step, or in a line.
    OutputLimit(usize),
    /// It wrote more than so many lines in a step.
    LineLimit(usize),
    /// It had more than so many resident bytes.
    MemoryLimit(u64),
    /// It blocked in a system call that the supervisor does not emulate.
    Blocked,
    /// The supervisor lost control of it, for this reason.
    Unsupervised(String),
    /// A step took more than this CPU time, because a thread seems to spin until another one acts.
    Spinning(Duration),
    /// A step took more than this CPU time, and seems to wait for the clock to show that.
    FrozenClock(Duration),
}

impl Failure {
    /// Whether it was ended for the time, output or memory that it took.
    pub fn is_resource_limit(&self) -> bool {
        !matches!(self, Self::Exited(_) | Self::Killed(_) | Self::Unsupervised(_))
    }

    /// Whether the program may work without the supervisor.
    pub fn is_supervisor_limit(&self) -> bool {
        matches!(
            self,
            Self::Blocked | Self::Unsupervised(_) | Self::Spinning(_) | Self::FrozenClock(_)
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
            Self::Blocked => f.write_str(
                "waits for something that is not simulated, such as a semaphore of System V",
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

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Stream {
    Stdout,
    Stderr,
}

/// Collects a program's output, within the limits.
#[derive(Default)]
pub(crate) struct Capture {
    lines: Vec<String>,
    partial_line: Vec<u8>,
    stderr: Vec<u8>,
    byte_count: usize,
    line_count: usize,
}

impl Capture {
    pub fn push(&mut self, stream: Stream, bytes: &[u8]) -> Result<(), Failure> {
        self.byte_count += bytes.len();
        self.line_count += bytes.iter().filter(|byte| **byte == b'\n').count();
        if self.byte_count > BYTES_MAX {
            return Err(Failure::OutputLimit(BYTES_MAX));
        }
        if self.line_count > LINES_MAX {
            return Err(Failure::LineLimit(LINES_MAX));
        }
        if let Stream::Stderr = stream {
            self.stderr.extend(bytes);
            return Ok(());
        }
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

    /// Takes an unfinished line of stdout for a whole one.
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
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

    /// Takes all but an unfinished line of stdout and an unfinished character of stderr.
    pub fn take(&mut self) -> Output {
        let unfinished = self.stderr.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len());
        let finished = self.stderr.drain(..self.stderr.len() - unfinished);
        let stderr = String::from_utf8_lossy(finished.as_slice()).into_owned();
        Output { stdout: std::mem::take(&mut self.lines), stderr, ..Output::default() }
    }
}
