//! The assertions that nodes report in the JSON lines of the Antithesis SDK.
//!
//! An SDK writes to the file that `ANTITHESIS_SDK_LOCAL_OUTPUT` names. It first lists the
//! assertions of its program, and then reports the first true and the first false result of each.
//! The supervisor ignores an SDK's truncation of the file, because a node may have several
//! processes. To the C library the file looks like a terminal, because the C++ SDK 0.4.5 never
//! flushes it.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::closures::Location;

/// The variable that names the file for an SDK.
pub const VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The path at which each node sees its own file.
pub const PATH: &str = "/seedbed/assertions.jsonl";

/// The most bytes that are read after one step.
const READ_MAX: u64 = 256 << 20;

/// The real path of the file of the node whose own folder is `folder`.
pub fn real_path(folder: &Path) -> PathBuf {
    folder.with_file_name(PATH.trim_start_matches('/'))
}

/// Whether `line` is the one that the Python SDK prints to standard output when it is imported.
pub fn is_banner(line: &str) -> bool {
    let rest = line.strip_prefix("Assertion output will be sent to: ");
    rest.is_some_and(|path| path.trim_matches('"') == PATH)
}

/// A line of an SDK. Those without an assertion, such as the SDK's version, are ignored.
#[derive(Deserialize)]
struct Line {
    antithesis_assert: Option<Assertion>,
}

#[derive(PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Always,
    Sometimes,
    /// *Reachable* if the assertion must be hit, and otherwise *unreachable*.
    Reachability,
}

/// A result of an assertion, or its entry in the list of a program's assertions.
#[derive(Deserialize)]
pub struct Assertion {
    pub message: String,
    assert_type: Kind,
    /// Whether the program has reached the assertion. Otherwise this line only lists it.
    hit: bool,
    /// Whether the assertion is meant to be reached.
    pub must_hit: bool,
    condition: bool,
    pub location: Option<Location>,
    #[serde(default)]
    pub details: serde_json::Value,
}

impl Assertion {
    fn is_unreachable(&self) -> bool {
        self.assert_type == Kind::Reachability && !self.must_hit
    }

    /// Whether this line shows that an *always* is false, or that an *unreachable* is reached.
    pub fn is_violated(&self) -> bool {
        self.hit && (self.is_unreachable() || self.assert_type == Kind::Always && !self.condition)
    }

    /// Whether this line shows that the assertion was tested: it is reached and true, or it is an
    /// *unreachable* that the program has.
    pub fn is_tested(&self) -> bool {
        self.is_unreachable()
            || self.hit && (self.condition || self.assert_type == Kind::Reachability)
    }
}

/// The file to which the SDK of one node writes.
pub struct Output {
    file: File,
    /// The number of bytes that have been read.
    position: u64,
    /// The beginning of a line whose end is yet to be written.
    unfinished: Vec<u8>,
    /// Whether the node has written a whole line in any of its starts.
    has_had_line: bool,
}

impl Output {
    /// Creates the file of the node whose own folder is `folder`.
    pub fn create(folder: &Path) -> io::Result<Output> {
        let file = File::create_new(real_path(folder))?;
        // A server may change its user.
        #[cfg(unix)]
        file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666))?;
        Ok(Output { file, position: 0, unfinished: Vec::new(), has_had_line: false })
    }

    /// Whether a node that has opened the file seems to keep lines in a buffer: it has written
    /// none, or has stopped within one.
    pub fn seems_buffered(&self) -> bool {
        !self.has_had_line || !self.unfinished.is_empty()
    }

    /// Empties the file, for a new start of the node.
    pub fn clear(&mut self) -> io::Result<()> {
        self.file.set_len(0)?;
        self.rewind()
    }

    fn rewind(&mut self) -> io::Result<()> {
        self.position = 0;
        self.unfinished = Vec::new();
        self.file.rewind()
    }

    /// The assertions in the lines that have been completed since the last call.
    pub fn take(&mut self) -> io::Result<Vec<Assertion>> {
        let length = self.file.metadata()?.len();
        if length == self.position {
            return Ok(Vec::new());
        } else if length < self.position {
            self.rewind()?;
        }
        self.position += (&self.file).take(READ_MAX).read_to_end(&mut self.unfinished)? as u64;
        let end = self.unfinished.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        self.has_had_line |= end > 0;
        // A process that writes after another has truncated the file leaves a hole.
        let lines = Vec::from_iter(self.unfinished.drain(..end).filter(|byte| *byte != 0));
        let lines = serde_json::Deserializer::from_slice(&lines).into_iter::<Line>();
        lines
            .filter_map(|line| line.map(|it| it.antithesis_assert).map_err(Into::into).transpose())
            .collect()
    }
}
