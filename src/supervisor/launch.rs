//! How a program is started.

use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

/// A revision of the rules by which threads switch and time passes. A seed repeats its run only
/// under the same revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
#[doc(alias = "revision")]
pub enum Rules {
    /// The first revision. After one in four emulated system calls, the scheduler draws the next
    /// thread anew. Each reading of a clock takes a microsecond.
    #[default]
    V1,
    /// The second revision. A thread runs until it waits, polls, starts a thread, is preempted, or
    /// has made 200 system calls. The commonest calls need no ptrace stop, so this revision is
    /// faster. Successive readings of a clock take 1, 2 and up to 10 µs, which soon ends a loop
    /// that measures its own speed. Of sleeps of at most 100 µs in a row, every twelfth lasts
    /// 10 ms, or until there is input or output.
    V2,
    /// The third revision. It is like `V2`, but `gettimeofday`, `time` and an `epoll_pwait` that
    /// does not wait need no ptrace stop either. `signalfd` works, and the last line before an exit
    /// needs no line end.
    V3,
    /// The fourth revision. It adds `sendfile`, `splice` and descriptors of processes. It seeds
    /// `rdrand` and every read of a random device, and fixes what `cpuid` says about the processor
    /// that runs a thread. An `epoll_pwait` that does not wait counts as a poll again, unless the
    /// program is a server of a cluster.
    V4,
    /// The fifth revision. A loop that retries a refused system call ends in
    /// [`Failure::RetryLoop`](crate::Failure::RetryLoop). In runs of `seedbed test`, a step can get
    /// any number of preemptions, each counts its own passes, and a time slice can end in a loop
    /// without a system call. Virtual sockets get `sendmmsg` and `recvmmsg`, and datagrams are sent
    /// with their control messages and options.
    V5,
    /// The sixth revision. A file has one identity in a run, and sockets have the buffers, the
    /// timeouts and the options of Linux. A thread too many ends the program with
    /// [`Failure::ThreadLimit`](crate::Failure::ThreadLimit). Under the earlier revisions, each
    /// socket buffer has 128 KiB, the timeout of a SYN doubles from the start, and almost any
    /// option is accepted.
    V6,
}

/// The settings with which a program is started: its command line, environment, seed and limits.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Launch {
    /// The executable: a path, absolute or from the host's working directory, or a name to look up
    /// in `PATH`.
    pub program: PathBuf,
    /// The arguments after the program's name.
    pub arguments: Vec<String>,
    /// The program's environment variables. Of the host's, only `PATH` is inherited, unless it is
    /// given here. `PYTHONDONTWRITEBYTECODE` and `JAVA_TOOL_OPTIONS` have defaults that help runs
    /// to repeat.
    pub environment: Vec<(String, String)>,
    /// The program's working directory.
    pub folder: PathBuf,
    /// The seed that decides random bytes, process ids and the order of threads.
    pub seed: u64,
    /// The resident bytes that the program's processes may have together. A page that they share
    /// counts once. The default is 1 GB.
    pub memory_max: u64,
    /// The CPU time that one step may take. The default is 5 s.
    pub cpu_max: Duration,
    /// How many processors the program sees, from 1 to 64. It runs on one. The default is 1.
    pub processors: u8,
    /// The revision of the rules by which threads switch and time passes. The default is
    /// [`Rules::V1`].
    pub rules: Rules,
}

impl Launch {
    /// The settings to run `program` in the directory `folder`, without arguments, with seed 0 and
    /// the default limits.
    pub fn new(program: impl Into<PathBuf>, folder: impl Into<PathBuf>) -> Self {
        Self {
            program: program.into(),
            arguments: Vec::new(),
            environment: Vec::new(),
            folder: folder.into(),
            seed: 0,
            memory_max: 1_000_000_000,
            cpu_max: Duration::from_secs(5),
            processors: 1,
            rules: Rules::default(),
        }
    }

    pub(crate) fn command(&self) -> io::Result<Command> {
        let mut command = match self.program.components().count() {
            1 => Command::new(&self.program),
            _ => Command::new(std::path::absolute(&self.program)?),
        };
        command.args(&self.arguments).current_dir(&self.folder).env_clear();
        command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        // Without these, a program on Windows may find no system library or temporary folder.
        #[cfg(windows)]
        for name in ["SystemRoot", "TEMP", "TMP"] {
            command.envs(std::env::var_os(name).map(|value| (name, value)));
        }
        // A cache that the first run writes would make the second one differ.
        command.env("PYTHONDONTWRITEBYTECODE", "1");
        // A JVM would share files in /tmp with all other JVMs, by process id.
        command.env("JAVA_TOOL_OPTIONS", "-XX:-UsePerfData");
        command.envs(self.environment.iter().cloned());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Ok(command)
    }
}
