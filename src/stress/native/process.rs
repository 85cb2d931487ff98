//! Runs a command once without the supervisor, and leaves no process and no temporary file.

use std::collections::BTreeSet;
use std::io::{PipeReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use seedbed_programs::harness::scratch;
use seedbed_support::interrupt::interrupted;

use crate::case::Invocation;

/// The bytes of output at which a run is ended.
const OUTPUT_MAX: usize = 100_000_000;
/// How long the rest of the output is waited for. A process that has escaped may hold the pipe.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);
const POLLING_INTERVAL_MAX: Duration = Duration::from_millis(20);

/// The streams of a run that are captured.
pub enum Streams {
    Stdout,
    Both,
}

pub enum Ending {
    Exit(ExitStatus),
    Timeout,
    /// The user has interrupted the run, or it has written too much.
    Cut,
}

/// The ids of all processes of this machine.
fn process_ids() -> BTreeSet<i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

/// The output of a run. It comes through a pipe, as in a simulation: a test can tell a file apart.
struct Output {
    pieces: Receiver<Vec<u8>>,
    bytes: Vec<u8>,
}

impl Output {
    fn of(mut pipe: PipeReader) -> Output {
        let (sender, pieces) = mpsc::channel();
        thread::spawn(move || {
            let mut buffer = [0; 8192];
            while let Ok(length @ 1..) = pipe.read(&mut buffer)
                && sender.send(buffer[..length].to_vec()).is_ok()
            {}
        });
        Output { pieces, bytes: Vec::new() }
    }

    /// Takes what arrives within `time`, or until the pipe is closed. Returns whether more fits.
    fn receive(&mut self, time: Duration) -> bool {
        let begin = Instant::now();
        while self.bytes.len() < OUTPUT_MAX
            && let Ok(piece) = self.pieces.recv_timeout(time.saturating_sub(begin.elapsed()))
        {
            self.bytes.extend(piece);
        }
        self.bytes.len() < OUTPUT_MAX
    }
}

/// A child and its descendants, which are killed when this value is dropped.
#[cfg_attr(not(unix), allow(dead_code))]
struct ProcessTree {
    /// The leader of a new process group.
    child: Child,
    /// The child's own `TMPDIR`, by which a descendant is recognised that has left the group.
    temporary: PathBuf,
    /// The processes that are older than the child.
    older: BTreeSet<i32>,
}

impl ProcessTree {
    fn spawn(mut command: Command, temporary: &Path) -> io::Result<ProcessTree> {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let older = process_ids();
        let child = command.env("TMPDIR", temporary).spawn()?;
        Ok(ProcessTree { child, temporary: temporary.to_owned(), older })
    }

    fn wait(mut self, output: &mut Output, limit: Duration) -> io::Result<Ending> {
        let begin = Instant::now();
        while !interrupted() && output.receive(Duration::ZERO) {
            if let Some(status) = self.child.try_wait()? {
                return Ok(Ending::Exit(status));
            } else if begin.elapsed() > limit {
                return Ok(Ending::Timeout);
            }
            thread::sleep(
                (begin.elapsed() / 8).clamp(Duration::from_micros(500), POLLING_INTERVAL_MAX),
            );
        }
        Ok(Ending::Cut)
    }

    #[cfg(unix)]
    fn kill_descendants(&self) {
        use rustix::process::{Pid, Signal, kill_process, kill_process_group};
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        let variable = [b"TMPDIR=", self.temporary.as_os_str().as_encoded_bytes()].concat();
        for &id in process_ids().difference(&self.older) {
            let environment = fs::read(format!("/proc/{id}/environ")).unwrap_or_default();
            if environment.split(|byte| *byte == 0).any(|it| it == variable)
                && let Some(id) = Pid::from_raw(id)
            {
                // The group has any child that a daemon is starting just now.
                let _ = kill_process_group(id, Signal::KILL);
                let _ = kill_process(id, Signal::KILL);
            }
        }
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        #[cfg(unix)]
        self.kill_descendants();
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Runs `invocation` for at most the time `limit`. The text is its output on the `streams`.
pub fn run(
    invocation: &Invocation,
    streams: Streams,
    limit: Duration,
) -> io::Result<(Ending, String)> {
    let (temporary, (reader, writer)) = (scratch::folder()?, io::pipe()?);
    let (mut command, mut output) = (invocation.command(), Output::of(reader));
    if let Streams::Both = streams {
        command.stderr(writer.try_clone()?);
    }
    command.stdout(writer);
    let ending = ProcessTree::spawn(command, temporary.path())?.wait(&mut output, limit)?;
    output.receive(OUTPUT_TIMEOUT);
    Ok((ending, String::from_utf8_lossy(&output.bytes).into_owned()))
}
