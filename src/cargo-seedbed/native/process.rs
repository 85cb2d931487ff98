//! Runs a command once without the supervisor, and leaves no process.
//!
//! A run that is killed may leave the user's files halfway through a change. So it is killed only
//! if it hangs or is interrupted, and never for its length alone.

use std::io::{self, PipeReader, Read};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Signal, kill_process};
use seedbed_support::interrupt::interrupted;

use super::ending::{Ending, RunLimit};
use super::tree::{Standstill, descendants, has_socket_below};
use super::watchdog::{Job, Watchdog};
use crate::case::Case;
use crate::console;

/// The bytes at the end of the output that are kept.
const OUTPUT_MAX: usize = 50_000_000;
/// How long the rest of the output is waited for. A process of another user may hold the pipe.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);
const POLLING_INTERVAL: Duration = Duration::from_millis(20);
/// The time between two looks at whether a run hangs.
const INSPECTION_INTERVAL: Duration = Duration::from_millis(500);
/// The time that an interrupted run has for cleaning up.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// The time after which the user is told which run the command is waiting for.
const WARNING_TIME: Duration = Duration::from_secs(60);

/// The output of a run. It comes through a pipe, as in a simulation: a test can tell a file apart.
struct Output {
    pieces: Receiver<Vec<u8>>,
    bytes: Vec<u8>,
}

impl Output {
    fn of(mut pipe: PipeReader) -> Output {
        let (sender, pieces) = mpsc::sync_channel(1024);
        thread::spawn(move || {
            let mut buffer = [0; 8192];
            while let Ok(length @ 1..) = pipe.read(&mut buffer)
                && sender.send(buffer[..length].to_vec()).is_ok()
            {}
        });
        Output { pieces, bytes: Vec::new() }
    }

    /// Takes what arrives within `time`. Returns whether the pipe is still open, as it is for as
    /// long as the watchdog runs.
    fn receive(&mut self, time: Duration) -> bool {
        let begin = Instant::now();
        while let Some(rest) = time.checked_sub(begin.elapsed()) {
            match self.pieces.recv_timeout(rest) {
                Ok(piece) => self.bytes.extend(piece),
                Err(error) => return error == RecvTimeoutError::Timeout,
            }
            if self.bytes.len() > 2 * OUTPUT_MAX {
                self.bytes.drain(..OUTPUT_MAX);
            }
        }
        true
    }
}

/// Tells whether a run hangs.
struct Inspector<'a> {
    run_limit: RunLimit,
    has_changed_files: &'a dyn Fn() -> bool,
    begin: Instant,
    next_inspection: Instant,
    /// The state in which all threads wait, and when it was first seen.
    standstill: Option<(Standstill, Instant)>,
}

impl Inspector<'_> {
    fn finds_hang(&mut self, watchdog: &Watchdog) -> bool {
        let now = Instant::now();
        if now < self.next_inspection {
            return false;
        }
        self.next_inspection = now + INSPECTION_INTERVAL;
        match (Standstill::below(watchdog.id()), &self.standstill) {
            (Some(state), Some((earlier, since))) if state == *earlier => {
                let blocked = now - *since;
                let may_restore = || has_socket_below(watchdog.id()) && (self.has_changed_files)();
                return blocked >= self.run_limit.blocked
                    && (blocked >= RunLimit::LONGEST.blocked || !may_restore());
            }
            (state, _) => self.standstill = state.map(|state| (state, now)),
        }
        self.run_limit.polling.is_some_and(|limit| now - self.begin > limit)
            && !(self.has_changed_files)()
    }
}

/// Sends SIGINT to all processes of a run, as a terminal would, and lets them clean up.
fn interrupt(watchdog: &Watchdog, output: &mut Output) {
    for process in descendants(watchdog.id()) {
        let _ = kill_process(process, Signal::INT);
    }
    output.receive(GRACE_PERIOD);
}

fn wait(
    case: &Case,
    mut watchdog: Watchdog,
    output: &mut Output,
    mut inspector: Inspector<'_>,
) -> io::Result<Ending> {
    let mut has_warned = false;
    while output.receive(POLLING_INTERVAL) && watchdog.process.try_wait()?.is_none() {
        if interrupted() {
            interrupt(&watchdog, output);
            return Ok(Ending::Interrupt);
        }
        if inspector.finds_hang(&watchdog) {
            return Ok(Ending::Hang);
        }
        if !has_warned && inspector.begin.elapsed() > WARNING_TIME {
            has_warned = true;
            console::warn(&format!(
                "{} has been running natively for a minute. Ctrl-C ends it, and `--no-native` \
                 turns such runs off",
                case.id
            ));
        }
    }
    watchdog.status().map(Ending::Exit)
}

/// Runs `case` to its end, and returns its output. That includes standard error if `has_stderr`.
pub fn run(
    case: &Case,
    has_stderr: bool,
    run_limit: RunLimit,
    has_changed_files: &dyn Fn() -> bool,
) -> io::Result<(Ending, String)> {
    let (reader, writer) = io::pipe()?;
    let invocation = &case.invocation;
    let mut command = Job::Test.command(&invocation.program);
    command.args(&invocation.arguments).current_dir(&invocation.folder);
    command.env_clear().envs(invocation.environment.iter().cloned());
    if has_stderr {
        command.stderr(writer.try_clone()?);
    }
    command.stdout(writer);
    let mut output = Output::of(reader);
    let begin = Instant::now();
    let next_inspection = begin + INSPECTION_INTERVAL;
    let inspector =
        Inspector { run_limit, has_changed_files, begin, next_inspection, standstill: None };
    let ending = wait(case, Watchdog::spawn(command)?, &mut output, inspector)?;
    output.receive(OUTPUT_TIMEOUT);
    Ok((ending, String::from_utf8_lossy(&output.bytes).into_owned()))
}

/// Runs the program of `build` with its arguments, and returns its standard output.
pub fn run_build(build: &Command) -> io::Result<(ExitStatus, Vec<u8>)> {
    let mut command = Job::Build.command(build.get_program());
    command.args(build.get_args()).stdout(Stdio::piped());
    let mut watchdog = Watchdog::spawn(command)?;
    let mut stdout = Vec::new();
    watchdog.process.stdout.take().expect("it is a pipe").read_to_end(&mut stdout)?;
    Ok((watchdog.status()?, stdout))
}
