//! A process between the command and a program that it starts, so that nothing of that program
//! outlives the command, even after SIGKILL.
//!
//! The watchdog is this executable with a hidden option. It adopts the program's orphans, so none
//! escapes by a new session. Its standard input is a socket, which closes when the command ends.

use std::ffi::OsStr;
use std::io::{self, Read};
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitOptions, getpid, kill_process, set_child_subreaper, wait};

use super::tree::descendants;

/// What a watchdog starts.
#[derive(Clone, Copy, PartialEq)]
pub enum Job {
    /// A test. It has a process group of its own, and its descendants end with it.
    Test,
    /// A build. It keeps the terminal, and may leave a server for later builds, such as sccache.
    Build,
}

impl Job {
    /// The first argument of the watchdog.
    fn option(self) -> &'static str {
        match self {
            Job::Test => "--watch-test",
            Job::Build => "--watch-build",
        }
    }

    /// The command that runs `program` under a watchdog. It is for [`Watchdog::spawn`].
    pub fn command(self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("/proc/self/exe");
        command.arg(self.option()).arg(program);
        if self == Job::Test {
            // A signal for the command's group must not kill the watchdog.
            command.process_group(0);
        }
        command
    }
}

/// What a watchdog writes to its socket: the program's raw exit status, or why it has none.
type Reply = Result<i32, String>;

/// A running watchdog. Dropping this value kills its program with all descendants.
pub struct Watchdog {
    pub process: Child,
    socket: UnixStream,
}

impl Watchdog {
    /// Starts a command of [`Job::command`]. The program's standard input is empty.
    pub fn spawn(mut command: Command) -> io::Result<Watchdog> {
        let (socket, other_end) = UnixStream::pair()?;
        let process = command.stdin(OwnedFd::from(other_end)).spawn()?;
        Ok(Watchdog { process, socket })
    }

    pub fn id(&self) -> Pid {
        Pid::from_child(&self.process)
    }

    /// Waits for the end of the program.
    pub fn status(self) -> io::Result<ExitStatus> {
        let reply: Reply = serde_json::from_reader(&self.socket)
            .map_err(|_| io::Error::other("its parent process has been killed"))?;
        reply.map(ExitStatus::from_raw).map_err(io::Error::other)
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        let _ = self.socket.shutdown(Shutdown::Write);
        let _ = self.process.wait();
    }
}

/// Kills the descendants of this process. Returns whether any has got the signal.
fn kill_descendants() -> bool {
    let all = descendants(getpid()).into_iter();
    all.filter(|process| kill_process(*process, Signal::KILL).is_ok()).count() > 0
}

/// Kills and reaps descendants until none is left that this process may kill.
fn end_descendants() {
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some(_)) => {}
            Ok(None) if kill_descendants() => thread::sleep(Duration::from_millis(1)),
            _ => return,
        }
    }
}

/// Runs `program` to its end, or until `socket` closes. Returns its raw exit status.
fn watch(job: Job, mut program: Command, mut socket: UnixStream) -> io::Result<i32> {
    static IS_ABANDONED: AtomicBool = AtomicBool::new(false);
    set_child_subreaper(Some(getpid()))?;
    if job == Job::Test {
        program.process_group(0);
    }
    let child = Pid::from_child(&program.stdin(Stdio::null()).spawn()?);
    thread::spawn(move || {
        let _ = socket.read_to_end(&mut Vec::new());
        IS_ABANDONED.store(true, SeqCst);
        kill_descendants();
    });
    let status = loop {
        match wait(WaitOptions::empty()) {
            Ok(Some((process, status))) if process == child => break status.as_raw(),
            Ok(_) | Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    };
    if job == Job::Test || IS_ABANDONED.load(SeqCst) {
        end_descendants();
    }
    Ok(status)
}

/// Acts as a watchdog, if this process has been started as one.
pub fn main() -> Option<ExitCode> {
    let mut words = std::env::args_os().skip(1);
    let option = words.next()?;
    let job = [Job::Test, Job::Build].into_iter().find(|job| option == job.option())?;
    let mut program = Command::new(words.next()?);
    program.args(words);
    let serve = || -> io::Result<()> {
        let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
        let reply: Reply = watch(job, program, socket.try_clone()?).map_err(|it| it.to_string());
        Ok(serde_json::to_writer(socket, &reply)?)
    };
    Some(if serve().is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
