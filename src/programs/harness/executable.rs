//! Recognises a program that was built for another processor, or for macOS.
//!
//! The C library gives a file that Linux can't execute to `sh`, as a script. The shell's syntax
//! error would then look like a failure of the program.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::processor::Processor;

/// The folder that has a file for each emulator of another processor.
const EMULATORS: &str = "/proc/sys/fs/binfmt_misc";

/// What the executable at `path` was built for, if this Linux can't execute it.
fn foreign_target(path: &Path) -> Option<String> {
    let mut header = [0; 20];
    File::open(path).ok()?.read_exact(&mut header).ok()?;
    // An ELF header has the processor at offset 18.
    let (processor, emulator) = match header {
        [0xcf, 0xfa, 0xed, 0xfe, ..] => return Some("macOS".to_owned()),
        [0x7f, b'E', b'L', b'F', .., 62, 0] => (Processor::X86_64, "qemu-x86_64"),
        [0x7f, b'E', b'L', b'F', .., 183, 0] => (Processor::Arm64, "qemu-aarch64"),
        _ => return None,
    };
    let foreign = processor.if_foreign().filter(|_| !Path::new(EMULATORS).join(emulator).exists());
    foreign.map(|processor| processor.to_string())
}

/// Refuses the program `name`, which is at `path`, if this Linux can't execute it.
pub fn refuse_foreign(name: &str, path: &Path) -> Result<(), String> {
    match foreign_target(path).filter(|_| cfg!(target_os = "linux")) {
        Some(target) => Err(format!(
            "the program {name} is built for {target}, but this is Linux on {}: build it here",
            Processor::HOST
        )),
        None => Ok(()),
    }
}
