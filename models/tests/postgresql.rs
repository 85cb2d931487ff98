//! From a database to a verdict: the manual's recorder runs `seedbed workload` on a real
//! PostgreSQL while connections are killed, and `seedbed judge` finds the documented levels.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, chown};
#[cfg(unix)]
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::common::{assert_part_current, command, read, root};

const RECORDER: &str = "examples/record_postgresql.py";

/// The user and the group that run the server for root, because PostgreSQL refuses to run as root.
#[cfg(unix)]
const NOBODY: u32 = 65_534;

/// Kills one connection of the recorder, if possible during its commit.
const KILL: &str = "SELECT pg_terminate_backend(pid) FROM (SELECT pid FROM pg_stat_activity \
    WHERE application_name = 'recorder' ORDER BY query = 'COMMIT' DESC, random() LIMIT 1) victim";

const EVENTS_PER_KILL: usize = 100;

/// The greatest number of histories of one level. The first almost always has an anomaly.
const ATTEMPTS: u32 = 20;

#[cfg(unix)]
fn owner(folder: &TempDir) -> u32 {
    folder.path().metadata().expect("the folder exists").uid()
}

/// A server that listens only on a Unix socket in its own folder.
struct Server {
    folder: TempDir,
    programs: PathBuf,
}

impl Server {
    fn start() -> Server {
        let versions = fs::read_dir("/usr/lib/postgresql").expect("postgresql is installed");
        let folders = versions.map(|version| version.expect("it is listed").path().join("bin"));
        let programs = folders.filter(|folder| folder.join("initdb").exists()).max();
        // `TMPDIR` may be closed to other users, or too long for the address of a socket.
        let folder = tempfile::tempdir_in("/tmp").expect("a temporary folder");
        #[cfg(unix)]
        if owner(&folder) == 0 {
            chown(&folder, Some(NOBODY), Some(NOBODY)).expect("root can give a folder away");
        }
        let server = Server { folder, programs: programs.expect("initdb is installed") };
        run(server.tool("initdb").args(["--no-sync", "--auth=trust", "--username=postgres"]));
        let options = format!(
            "-c listen_addresses= -c unix_socket_directories={} -c unix_socket_permissions=0700 \
             -c fsync=off",
            server.folder.path().display()
        );
        run(server.tool("pg_ctl").args(["start", "--wait", "--log=log", "-o", &options]));
        server
    }

    /// A program whose environment names this server and no other.
    fn client(&self, program: &Path) -> Command {
        let mut client = Command::new(program);
        client.env_clear().env("PGHOST", self.folder.path()).env("PGUSER", "postgres");
        client.current_dir(&self.folder);
        client
    }

    /// One of PostgreSQL's programs, run by the owner of the data.
    fn tool(&self, name: &str) -> Command {
        let mut tool = self.client(&self.programs.join(name));
        tool.env("PGDATA", self.folder.path().join("data"));
        #[cfg(unix)]
        if owner(&self.folder) == NOBODY {
            tool.uid(NOBODY).gid(NOBODY);
        }
        tool
    }

    /// Records a history, and returns its file. The events set the pace of the kills, and the pipe
    /// holds only a part of the history, so connections are killed however slow the machine is.
    fn record(&self, level: &str, seed: u32) -> PathBuf {
        let workload = self.folder.path().join("workload.jsonl");
        run(command(&["workload", "list-append", "--count", "600", "--seed", &seed.to_string()])
            .stdout(File::create(&workload).expect("the file can be created")));
        // Another Python in the PATH would not find Debian's psycopg.
        let mut recorder = self.client(Path::new("/usr/bin/python3"));
        recorder.arg(root().join(RECORDER)).arg(level).env("PGAPPNAME", "recorder");
        recorder.stdin(File::open(&workload).expect("the file exists")).stdout(Stdio::piped());
        let mut recorder = recorder.spawn().expect("python3 is installed");
        let events = BufReader::new(recorder.stdout.take().expect("it is piped"));
        let mut history = String::new();
        for (number, event) in (1..).zip(events.lines()) {
            history += &(event.expect("an event is text") + "\n");
            if number % EVENTS_PER_KILL == 0 {
                run(self.tool("psql").args(["--no-psqlrc", "--command", KILL]));
            }
        }
        assert!(recorder.wait().expect("it is a child").success(), "the recorder failed");
        let file = self.folder.path().join("history.jsonl");
        fs::write(&file, history).expect("the file can be written");
        file
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The server may not have started.
        let _ = self.tool("pg_ctl").args(["stop", "--mode=immediate"]).output();
    }
}

#[track_caller]
fn run(command: &mut Command) {
    let output = command.output().expect("the program is installed");
    assert!(output.status.success(), "{command:?}: {output:?}");
}

/// The report of a violation, if the history violates the model.
fn violation(history: &Path, model: &str) -> Option<String> {
    let options = ["--object", "list-append", "--model", model, "--timeout", "0"];
    let output = command(&["judge"]).arg(history).args(options).output().expect("seedbed runs");
    match output.status.code() {
        Some(0) => None,
        Some(1) => Some(String::from_utf8_lossy(&output.stdout).into_owned()),
        _ => panic!("{model} has no verdict: {output:?}"),
    }
}

/// Every history must satisfy the documented model. Some history must also violate the next
/// stronger model, and have transactions of every outcome.
#[test]
#[ignore = "needs postgresql"]
fn postgresql_has_the_isolation_levels_that_it_documents() {
    let server = Server::start();
    for (level, documented, stronger) in [
        ("read committed", "read-committed", Some("snapshot-isolation")),
        ("repeatable read", "snapshot-isolation", Some("serializable")),
        ("serializable", "serializable", None),
    ] {
        let is_conclusive = |seed| {
            let history = server.record(level, seed);
            assert_eq!(violation(&history, documented), None, "at {level}");
            let events = read(&history);
            ["\"ok\"", "\"fail\"", "\"info\""].iter().all(|outcome| events.contains(outcome))
                && stronger.is_none_or(|model| violation(&history, model).is_some())
        };
        assert!((0..ATTEMPTS).any(is_conclusive), "{level} lacks an outcome or its anomaly");
    }
}

#[test]
fn the_manual_shows_the_recorder_that_is_tested() {
    let block = format!("```python\n{}```\n", read(RECORDER));
    assert_part_current("docs/histories/databases.md", "recorder", &block);
}
