//! Where the command `seedbed` is.

use std::env::consts::EXE_SUFFIX;
use std::path::PathBuf;

/// The command's path. It is beside the folder `build`, which has each test program in
/// `PACKAGE/HASH/out`.
pub fn path() -> PathBuf {
    let tests = std::env::current_exe().expect("a test program has a path");
    let folder = tests.ancestors().nth(5).expect("it is in a target folder");
    folder.join(format!("seedbed{EXE_SUFFIX}"))
}
