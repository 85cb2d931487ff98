//! Runs the command in a folder of its own.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

/// The variable that makes this executable the command `seedbed`.
pub const AS_COMMAND: &str = "SEEDBED_AS_COMMAND";

/// Options for a run of 30 calls.
pub const SMALL: &str = "--node-count 3 --time-limit 3 --rate 10 --nemesis-interval 1";

/// A folder in which `./self` is this executable.
pub struct Folder(TempDir);

impl Folder {
    pub fn new() -> Folder {
        let folder = Folder(TempDir::new().unwrap());
        #[cfg(unix)]
        std::os::unix::fs::symlink(std::env::current_exe().unwrap(), folder.path("self")).unwrap();
        // A symbolic link needs a privilege there.
        #[cfg(windows)]
        std::fs::copy(std::env::current_exe().unwrap(), folder.path("self.exe")).unwrap();
        folder
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    pub fn json(&self, name: &str) -> Value {
        serde_json::from_str(&self.read(name)).unwrap()
    }

    pub fn write(&self, name: &str, text: &str) {
        std::fs::write(self.path(name), text).unwrap();
    }

    pub fn build_go(&self, source: &str, name: &str) {
        let built =
            Command::new("go").args(["build", "-o"]).arg(self.path(name)).arg(source).status();
        assert!(built.expect("this test needs go").success());
    }

    pub fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(shlex::split(arguments).unwrap()).current_dir(&self.0);
        command.env(AS_COMMAND, "1").env("TMPDIR", self.0.path());
        command
    }

    /// Runs `seedbed`, which must exit with a status and print a text. Returns its standard output.
    #[track_caller]
    pub fn expect(&self, arguments: &str, status: i32, text: &str) -> String {
        let output = self.command(arguments).output().unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(
            output.status.code() == Some(status)
                && (stdout.contains(text) || stderr.contains(text)),
            "`{arguments}` must exit with {status} and print `{text}`: {}\n{stdout}{stderr}",
            output.status
        );
        stdout
    }

    /// Runs the commands of a page of the manual, which must print the page's `text` blocks.
    pub fn expect_as_on_page(&self, page: &str) {
        let block = |language: &str| {
            let blocks = page.split("```").skip(1).step_by(2);
            blocks.filter_map(|block| block.strip_prefix(language)).collect::<String>()
        };
        let mut printed = String::new();
        for command in block("sh\n").lines().filter_map(|line| line.strip_prefix("seedbed ")) {
            printed += &self.expect(command, command.contains("# exit 1").into(), "");
        }
        assert!(!printed.is_empty() && !block("text\n").is_empty(), "the page has no example");
        // The numbers depend on the versions of the programs.
        let words = |text: &str| text.replace(|letter: char| !letter.is_alphabetic(), "");
        for line in block("text\n").lines() {
            assert!(words(&printed).contains(&words(line)), "`{line}` is not in\n{printed}");
        }
    }
}

/// The first code block of a page that is in this language.
pub fn first_block<'a>(page: &'a str, language: &str) -> &'a str {
    let mut blocks = page.split("```").skip(1).step_by(2);
    let block = blocks.find_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    block.expect("the page has such a block")
}

/// The path of Python. `python3` may be a version manager's script, which starts slowly.
pub fn python() -> String {
    let found = Command::new("python3").args(["-c", "import sys; print(sys.executable)"]).output();
    let path = String::from_utf8(found.expect("this test needs python3").stdout).expect("a path");
    path.trim_end().to_owned()
}

/// The command line that tests the node in Rust.
pub fn test_of(workload: &str, options: &str, bug: &str) -> String {
    format!("test -w {workload} {options} -- ./self node {workload} {bug}")
}
