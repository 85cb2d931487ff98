//! The processor on which a run was made.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// A kind of processor. A plan repeats its run only on the same kind, since a program has other
/// instructions and makes other system calls elsewhere.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Processor {
    /// The processor of each file that names none.
    #[default]
    #[serde(rename = "x86-64")]
    X86_64,
    #[serde(rename = "arm64")]
    Arm64,
    /// A processor without a supervisor, on which programs run only in real time.
    #[serde(other, rename = "other")]
    Other,
}

impl Processor {
    pub const HOST: Processor = match std::env::consts::ARCH.as_bytes() {
        b"x86_64" => Processor::X86_64,
        b"aarch64" => Processor::Arm64,
        _ => Processor::Other,
    };

    pub fn is_default(&self) -> bool {
        *self == Processor::default()
    }

    /// This processor, unless it is the host's.
    pub fn if_foreign(self) -> Option<Processor> {
        (self != Processor::HOST).then_some(self)
    }
}

impl Display for Processor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Processor::X86_64 => "x86-64",
            Processor::Arm64 => "arm64",
            Processor::Other => "another processor",
        })
    }
}
