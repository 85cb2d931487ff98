//! A user's crate in a folder of its own, and the commands that run in it.

use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::{env, fs};

use serde_json::Value;
use tempfile::TempDir;

/// The variable with which this program acts as `cargo-seedbed`.
pub const AS_COMMAND: &str = "SEEDBED_AS_COMMAND";

const MANIFEST: &str = r#"
package = { name = "fixture", edition = "2024" }
lib.path = "lib.rs"
test = [{ name = "custom", path = "custom.rs", harness = false, test = false }]
[workspace]
"#;

pub struct Project(TempDir);

/// What a command has printed, and how it has ended.
pub struct Ended {
    pub status: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Project {
    /// A project without incremental builds, which make its first build slower.
    pub fn new() -> Project {
        let project = Project::with_default_profile();
        project.write("Cargo.toml", &format!("profile.dev.incremental = false{MANIFEST}"));
        project
    }

    /// The folder is outside `/tmp`, whose files are private in any case.
    pub fn with_default_profile() -> Project {
        let project = Project(TempDir::with_prefix_in("a user's ", "/var/tmp").unwrap());
        ["crate", "temporary"]
            .iter()
            .for_each(|it| fs::create_dir(project.0.path().join(it)).unwrap());
        #[cfg(unix)]
        std::os::unix::fs::symlink(env::current_exe().unwrap(), project.path("../cargo-seedbed"))
            .unwrap();
        project.write("Cargo.toml", MANIFEST);
        project.write("lib.rs", include_str!("fixture/lib.rs"));
        project.write("custom.rs", include_str!("fixture/custom.rs"));
        project
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("crate").join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// The command for a `line` of the shell, in which cargo finds this build of `cargo-seedbed`.
    pub fn shell(&self, line: &str) -> Command {
        let own = self.0.path().to_owned();
        let inherited = env::var_os("PATH").unwrap();
        let path = env::join_paths([own].into_iter().chain(env::split_paths(&inherited))).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(self.path("")).stdin(Stdio::null()).env_clear();
        shell.envs(env::vars().filter(|(name, _)| name == "HOME" || name.starts_with("RUSTUP_")));
        shell.env("CARGO_HOME", self.path("../cargo")).env("TMPDIR", self.path("../temporary"));
        shell.env("PATH", path).env(AS_COMMAND, "1");
        shell
    }

    /// Runs a `line` of the shell, which must leave no temporary file.
    #[track_caller]
    pub fn run(&self, line: &str) -> Ended {
        self.ended(self.shell(line).output().unwrap())
    }

    #[track_caller]
    pub fn ended(&self, Output { status, stdout, stderr }: Output) -> Ended {
        let stdout = String::from_utf8(stdout).unwrap();
        let stderr = String::from_utf8(stderr).unwrap();
        assert_eq!(self.path("../temporary").read_dir().unwrap().count(), 0, "{stdout}{stderr}");
        Ended { status: status.code(), stdout, stderr }
    }
}

impl Ended {
    /// Asserts the exit `status`, and that the output has all these `parts`.
    #[track_caller]
    pub fn expect(self, status: i32, parts: &[&str]) -> Ended {
        let output = format!("{}{}", self.stdout, self.stderr);
        assert_eq!(self.status, Some(status), "{output}");
        for part in parts {
            assert!(output.contains(part), "`{part}` is not in:\n{output}");
        }
        self
    }

    /// What follows the first `label` on its line.
    #[track_caller]
    pub fn after(&self, label: &str) -> &str {
        let mut lines = self.stdout.lines();
        lines.find_map(|line| line.trim().strip_prefix(label)).expect(&self.stdout).trim()
    }

    /// The value at the JSON `pointer` of each test.
    pub fn of_tests(&self, pointer: &str) -> Vec<Value> {
        let report: Value = serde_json::from_str(&self.stdout).unwrap();
        let tests = report["tests"].as_array().unwrap().iter();
        tests.map(|test| test.pointer(pointer).cloned().unwrap_or_default()).collect()
    }
}
