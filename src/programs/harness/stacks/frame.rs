//! A frame of a stack, and whose code it runs.

use std::fmt::{self, Display};

use seedbed_supervisor::local::crate_of;
use seedbed_supervisor::stack;
use serde::{Deserialize, Serialize};

use super::paths::Source;

/// The C library and its companions, by the stems of their names.
const SYSTEM_LIBRARIES: [&str; 6] = ["ld", "libc", "libgcc_s", "libm", "libpthread", "libstdc++"];
/// The crates of Rust's standard library and of the test harness.
const SYSTEM_CRATES: [&str; 6] = ["__rustc", "alloc", "core", "seedbed_cluster", "std", "test"];
/// How the functions of Go's runtime begin, and the glue of Rust's.
const SYSTEM_PREFIXES: [&str; 8] =
    ["__rust_", "internal/", "os.", "runtime.", "runtime/", "sync.", "sync/", "syscall."];

/// Whose code a frame runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Owner {
    /// The standard library, the C library or the test harness.
    System,
    /// The crate or the library with this name. Without debug information, it may be the user's.
    Package(String),
    User,
}

/// A frame as a trace stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    place: Place,
    pub owner: Owner,
}

/// Where the instruction of a frame is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Place {
    /// A line of a file with a relative path.
    Source { file: String, line: Option<u32> },
    /// An address in an executable or a library without debug information.
    Binary { file: String, offset: u64 },
    /// Code that is generated at run time.
    Generated,
}

/// The package of a dependency's file: `lock_api` for `lock-api-0.4.1/src/lib.rs`.
fn package_of(file: &str) -> String {
    if let Some((module, _version)) = file.split_once('@') {
        return module.to_owned();
    }
    let words = file.split('/').next().unwrap_or_default().split('-');
    Vec::from_iter(words.take_while(|word| !word.contains('.'))).join("_")
}

/// The name of an inlined function without its type arguments, which can fill many lines.
fn without_arguments(mut function: String) -> String {
    if let Some(start @ 1..) = function.find('<')
        && function.ends_with('>')
        && !function[..start].contains("::")
    {
        function.truncate(start);
    }
    function
}

fn owner(object: &str, function: &str, source: Option<&Source>) -> Owner {
    let library = object.split(['-', '.']).next().unwrap_or_default();
    let is_entry_point = source.is_none() && ["_start", "main"].contains(&function);
    let package = match source {
        _ if is_entry_point || SYSTEM_LIBRARIES.contains(&library) => return Owner::System,
        _ if SYSTEM_PREFIXES.iter().any(|it| function.starts_with(it)) => return Owner::System,
        Some(Source::Standard(_)) => return Owner::System,
        Some(Source::Own(_)) if crate_of(function) != Some("seedbed_cluster") => {
            return Owner::User;
        }
        Some(Source::Dependency(file)) => package_of(file),
        _ => match crate_of(function) {
            Some(name) => name.to_owned(),
            None => return Owner::Package(object.to_owned()),
        },
    };
    if SYSTEM_CRATES.contains(&package.as_str()) { Owner::System } else { Owner::Package(package) }
}

impl Frame {
    pub fn new(stack::Frame { object, offset, function, file, line }: stack::Frame) -> Frame {
        let function = function.map(without_arguments);
        let source = file.as_deref().map(Source::of);
        let name = function.as_deref().unwrap_or_default();
        let owner = owner(object.as_deref().unwrap_or("generated code"), name, source.as_ref());
        let place = match (source, object) {
            (Some(Source::Standard(file) | Source::Dependency(file) | Source::Own(file)), _) => {
                Place::Source { file, line }
            }
            (None, Some(file)) => Place::Binary { file, offset },
            (None, None) => Place::Generated,
        };
        Frame { function, place, owner }
    }

    /// Whether a build with debug information would give a line that matters.
    pub fn lacks_line(&self) -> bool {
        self.owner != Owner::System && matches!(self.place, Place::Binary { .. })
    }

    pub fn is_rust(&self) -> bool {
        self.function.as_deref().and_then(crate_of).is_some()
    }
}

/// The source line comes first, since a long line may be cut.
impl Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.place, &self.function) {
            (Place::Source { file, line: Some(line) }, _) => write!(f, "at {file}:{line}")?,
            (Place::Source { file, line: None }, _) => write!(f, "at {file}")?,
            (_, Some(function)) => return write!(f, "in {function}"),
            (Place::Binary { file, offset }, None) => write!(f, "at {offset:#x} of {file}")?,
            (Place::Generated, None) => f.write_str("in generated code")?,
        }
        self.function.iter().try_for_each(|function| write!(f, ", in {function}"))
    }
}
