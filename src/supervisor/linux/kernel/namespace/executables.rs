//! The `exec` of a file whose path a namespace translates.

use std::ffi::OsStr;
use std::io::Read;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::Result;
use nix::libc::AT_FDCWD;
use nix::unistd::{AccessFlags, access};

use super::PATH_SIZE;
use super::copies::Purpose;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::Access;
use crate::linux::kernel::thread::Syscall;
use crate::linux::tracer_error::{TracerResult, is_exhaustion};

/// The length to which the path of an executable is padded with slashes. Linux copies that path to
/// the new stack, whose addresses must not depend on where a mount is.
const EXECUTABLE_LENGTH: usize = 512;

impl Kernel {
    /// The real path of the interpreter that a script names by the absolute `path`.
    fn place_interpreter(&self, call: &Syscall, mut path: PathBuf) -> Result<PathBuf> {
        if let Some(private) = self.copying_files() {
            path = self.look_up(call, AT_FDCWD, &path, Access::Read, true)?.unwrap_or(path);
            if let Some(real) = private.prepare(&path, Purpose::Execute)? {
                return Ok(real);
            }
        } else if self.private_files().is_some_and(|private| private.follows_links) {
            path = self.follow_links(call, path, Access::Read, true)?;
        }
        Ok(self.namespace().readable(&path))
    }

    /// Makes an `exec` run the file `real`, in the place of the path in its argument `index`.
    ///
    /// For a script, the call runs the interpreter instead, since Linux would show it the script's
    /// real path.
    pub(super) fn replace_executable(
        &self,
        call: &mut Syscall,
        index: usize,
        real: &Path,
    ) -> Result<()> {
        let words = interpreter_of(real);
        let interpreter = words.first().map(|name| PathBuf::from(OsStr::from_bytes(name)));
        let program = interpreter.map(|path| self.place_interpreter(call, path)).transpose()?;
        let program = program.as_deref().unwrap_or(real).as_os_str().as_bytes();
        let padding = vec![b'/'; EXECUTABLE_LENGTH.saturating_sub(program.len())];
        let mut strings = [&padding, program, &[0]].concat();
        let mut offsets = Vec::new();
        for word in &words {
            offsets.push(strings.len() as u64);
            strings.extend(word.iter().chain(&[0]));
        }
        let start = self.lend(call, 0, &strings)?;
        if !words.is_empty() {
            let (script, old) = (call.arguments()[index], call.arguments()[index + 1]);
            let mut arguments = Vec::from_iter(offsets.iter().map(|it| start + it).chain([script]));
            for address in (old + 8..).step_by(8).take(PATH_SIZE) {
                arguments.push(call.tracee.read_value::<u64>(address)?);
                if arguments.ends_with(&[0]) {
                    break;
                }
            }
            let bytes = Vec::from_iter(arguments.into_iter().flat_map(u64::to_le_bytes));
            let lent = self.lend(call, 1, &bytes).map_err(|_| nix::Error::E2BIG);
            call.replace_argument(index + 1, lent.of_tracer("passing a script its arguments")?);
        }
        call.replace_argument(index, start);
        Ok(())
    }
}

/// The interpreter's absolute path and optional argument after the `#!` of `file`. The result is
/// empty unless the file is an executable script.
fn interpreter_of(file: &Path) -> Vec<Vec<u8>> {
    let mut start = [0; 256];
    if file.is_file() && access(file, AccessFlags::X_OK).is_ok() {
        let read = std::fs::File::open(file).and_then(|mut file| file.read(&mut start));
        let _ = read.of_tracer_if("reading a script", is_exhaustion);
    }
    let line =
        start.strip_prefix(b"#!").and_then(|rest| rest.split(|it| b"\n\0".contains(it)).next());
    let line = line.map(<[u8]>::trim_ascii).filter(|line| line.starts_with(b"/"));
    let words = line.unwrap_or_default().splitn(2, u8::is_ascii_whitespace).map(<[u8]>::trim_ascii);
    words.filter(|word| !word.is_empty()).map(<[u8]>::to_vec).collect()
}
