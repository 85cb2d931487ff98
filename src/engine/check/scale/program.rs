//! The identity of the program that writes a checkpoint: the revision of the world's rules, and a
//! digest of the executable.
//!
//! Equal executables have the same checker and the same types. They may still build different
//! scenarios from their environment, so `recorder` and `properties` verify the rest.

use std::fs::File;
use std::hash::Hasher;
use std::io::{self, Read};
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use crate::world::Digest;

/// The revision of the world's rules. Increase it when a world gets other states or steps, or when
/// a state is encoded differently. Checkpoints of format 3 have no revision, which counts as 0.
const RULES_REVISION: u32 = 5;

/// The size of the blocks in which the executable is read.
const BLOCK_BYTES: u64 = 1 << 16;

/// The identity of a program.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Program {
    rules: u32,
    /// The digest of the executable; `None` if that can't be read.
    executable: Option<u64>,
}

impl Program {
    /// The program that is running.
    pub fn running() -> Program {
        static EXECUTABLE: LazyLock<Option<u64>> = LazyLock::new(|| executable_digest().ok());
        Program { rules: RULES_REVISION, executable: *EXECUTABLE }
    }

    /// Why a checkpoint that `writer` wrote is stale for this program, if it is.
    pub fn difference(self, writer: Program) -> Option<String> {
        if self.rules != writer.rules {
            Some(format!(
                "it uses revision {} of seedbed's semantics, but this program uses revision {}",
                writer.rules, self.rules
            ))
        } else if self.executable.is_none() || writer.executable.is_none() {
            Some(
                "an executable can't be read, so the program that wrote the checkpoint is unknown"
                    .into(),
            )
        } else if self.executable != writer.executable {
            Some("another build of the program wrote it".to_owned())
        } else {
            None
        }
    }
}

fn executable_digest() -> io::Result<u64> {
    // On Linux this is the running image, even if a build has replaced the file in the meantime.
    let file = File::open("/proc/self/exe").or_else(|_| File::open(std::env::current_exe()?))?;
    let mut digest = Digest::default();
    let mut block = Vec::new();
    while (&file).take(BLOCK_BYTES).read_to_end(&mut block)? > 0 {
        digest.write(&block);
        block.clear();
    }
    Ok(digest.finish())
}
