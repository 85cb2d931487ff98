//! Recognises a program that was built for another processor, or for macOS.
//!
//! The C library gives a file that Linux can't execute to `sh`, as a script. The shell's syntax
//! error would then look like a failure of the program.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use super::processor::Processor;
use super::scratch;

/// The first bytes of an executable. Those of an ELF file end with its processor.
type Header = [u8; 20];

/// Linux's error for a file that it has no way to execute.
const ENOEXEC: i32 = 8;

/// What the executable at `path` was built for, if this Linux can't execute it.
fn foreign_target(path: &Path) -> Option<String> {
    let mut header = Header::default();
    File::open(path).ok()?.read_exact(&mut header).ok()?;
    let processor = match header {
        // A universal binary counts its processors where a Java class has its version.
        [0xcf, 0xfa, 0xed, 0xfe, ..] | [0xca, 0xfe, 0xba, 0xbe, 0, 0, 0, 1..=8, ..] => {
            return Some("macOS".to_owned());
        }
        [0x7f, b'E', b'L', b'F', .., 62, 0] => Processor::X86_64,
        [0x7f, b'E', b'L', b'F', .., 183, 0] => Processor::Arm64,
        _ => return None,
    };
    let foreign = processor.if_foreign()?;
    let has_no_emulator = execute(&header).is_err_and(|it| it.raw_os_error() == Some(ENOEXEC));
    has_no_emulator.then(|| foreign.to_string())
}

/// Executes a file that has only this header. Linux starts an emulator for it, if it has one. A
/// container uses the emulators of its host, but does not list them in `/proc`.
fn execute(header: &Header) -> io::Result<()> {
    let folder = scratch::folder()?;
    let path = folder.path().join("header");
    File::create(&path)?.write_all(header)?;
    scratch::set_mode(&path, 0o700)?;
    let mut command = Command::new(path);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status().map(drop)
}

/// Refuses the program `name`, which is at `path`, if this Linux can't execute it.
pub fn refuse_foreign(name: &str, path: &Path) -> Result<(), String> {
    if cfg!(target_os = "linux")
        && let Some(target) = foreign_target(path)
    {
        return Err(format!(
            "the program {name} is built for {target}, but this is Linux on {}: build it here",
            Processor::HOST
        ));
    }
    Ok(())
}
