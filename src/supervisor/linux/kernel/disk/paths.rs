//! Records the calls that create, truncate, rename or remove a file by its path.

use std::path::PathBuf;
use std::{fs, io};

use nix::Result;
use nix::errno::Errno;

use crate::disk::{Edit, Recorder, path_of};
use crate::linux::arch::libc::*;
use crate::linux::kernel::descriptors::Descriptors;
use crate::linux::kernel::path_requests::{
    LINKS_MAX, Request, WORKING_DIRECTORY, followed, path, request,
};
use crate::linux::kernel::thread::Syscall;

/// The entry to which `call` makes a hard link, if it makes one. A file without a name has the path
/// that `/proc` shows.
pub(super) fn link_source(call: &Syscall) -> Option<PathBuf> {
    let (named, flags) = match (call.number(), call.arguments()) {
        (SYS_link, [name, ..]) => ((WORKING_DIRECTORY, name), 0),
        (SYS_linkat, [directory, name, _, _, flags, _]) => ((directory, name), flags as i32),
        _ => return None,
    };
    // An empty name leaves a slash after the path of its descriptor.
    let source = PathBuf::from_iter(path(call, named).ok()?.components());
    if flags & (AT_SYMLINK_FOLLOW | AT_EMPTY_PATH) == 0 {
        return Some(source);
    }
    let target = |link: &PathBuf| Some(link.parent()?.join(link.read_link().ok()?));
    std::iter::successors(Some(followed(call, source)), target).take(LINKS_MAX).last()
}

/// Lets Linux run `call`, tells `recorder` about its change, and returns its result. Returns
/// `None`, and runs nothing, if the call can change no file.
pub(super) fn execute(
    call: &Syscall,
    descriptors: &Descriptors,
    recorder: &mut Recorder,
) -> Result<Option<i64>> {
    let Some(request) = request(call)? else { return Ok(None) };
    let execute = || call.execute(call.number(), &call.arguments());
    let result = match request {
        Request::Open(_, flags) if flags & O_TMPFILE == O_TMPFILE => return Ok(None),
        // This call has its own rules for resolving a path.
        Request::Open(..) if call.number() == SYS_openat2 => return Err(Errno::ENOSYS),
        Request::Rename(.., flags) if flags & RENAME_WHITEOUT != 0 => return Err(Errno::EINVAL),
        Request::Open(named, flags) => {
            let path = followed(call, path(call, named)?);
            match path.metadata() {
                _ if flags & O_PATH != 0 => return Ok(None),
                Ok(file) if file.is_file() && flags & O_TRUNC != 0 => {
                    recorder.edit(&path, Edit::SetLength(0), execute)?
                }
                // If the program can open what the tracer can't see, that is named as unrecorded.
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    recorder.edit(&path, Edit::SetLength(0), execute)?
                }
                Err(_) if flags & O_CREAT != 0 => {
                    let result = execute()?;
                    if let Ok(file) = descriptors.get(result as i32) {
                        // The path may lead through a symbolic link that was dangling.
                        recorder.created(&fs::read_link(path_of(&file.fd)).unwrap_or(path));
                    }
                    result
                }
                _ => return Ok(None),
            }
        }
        Request::Truncate(named, length) => {
            recorder.edit(&followed(call, path(call, named)?), Edit::SetLength(length), execute)?
        }
        Request::Create(named) => {
            let (path, result) = (path(call, named)?, execute()?);
            if result >= 0 {
                recorder.created(&path);
                link_source(call).inspect(|source| recorder.linked(source, &path));
            }
            result
        }
        Request::Remove(named) => recorder.remove(&path(call, named)?, execute)?,
        Request::Rename(from, to, flags) => {
            let (from, to) = (path(call, from)?, path(call, to)?);
            recorder.rename([&from, &to], flags & RENAME_EXCHANGE != 0, execute)?
        }
    };
    Ok(Some(result))
}
