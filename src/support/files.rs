//! Output files. Writing never changes the kind of file that the user named: a regular file is
//! replaced atomically and keeps its mode and owner, a symbolic link is followed, and a pipe or a
//! device receives the text.

mod platform;

use std::fs::{self, File, Metadata};
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// Linux follows no more links than these, either.
const LINKS_MAX: usize = 40;

/// Where the text for a path goes.
enum Place {
    /// A regular file, or a new one.
    File(PathBuf),
    /// A pipe or a device.
    Stream(PathBuf),
    /// An open file of this process or another one, such as `/dev/stdout`.
    Open(PathBuf),
}

/// Writes a file. A regular file is replaced only when the new content is complete, so no reader
/// sees a partial file. The file is written in place if a replacement would change its identity or
/// is impossible: if it has several hard links, belongs to another user, is a mount point, or is in
/// a read-only folder. `fill` may therefore be called twice.
///
/// # Errors
/// Fails if the path can't be written. The error gives the reason, without the path.
pub fn write(path: &Path, fill: &dyn Fn(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let place = place_of(path)?;
    let (Place::File(target) | Place::Stream(target) | Place::Open(target)) = &place;
    let written = match place {
        Place::File(_) => write_file(target, fill),
        Place::Stream(_) => File::options()
            .write(true)
            .open(target)
            .and_then(|stream| filled(stream, fill).map(drop)),
        Place::Open(_) => shared(target).and_then(|open| filled(open, fill).map(drop)),
    };
    written.map_err(|error| in_words(error, target))
}

/// Checks whether a file can be written, as far as that can be known without writing.
///
/// # Errors
/// Fails if the path can't be written. The error gives the reason, without the path.
pub fn check(path: &Path) -> io::Result<()> {
    // To open a pipe would wait for its reader, and then tell it that this was all.
    let Place::File(file) = place_of(path)? else { return Ok(()) };
    let checked = match existing(&file) {
        Ok(None) => Part::beside(&file).map(drop),
        found => found.map(drop),
    };
    checked.map_err(|error| in_words(error, &file))
}

/// Follows the links of a path. The last one may lead to a file that is not there yet.
fn place_of(path: &Path) -> io::Result<Place> {
    let mut path = path.to_owned();
    for _ in 0..=LINKS_MAX {
        let Ok(next) = fs::read_link(&path) else { return kind_of(path) };
        if is_open_file(&path) {
            return Ok(Place::Open(path));
        }
        path = folder_of(&path).join(next);
    }
    Err(io::Error::other("its symbolic links form a loop"))
}

fn kind_of(path: PathBuf) -> io::Result<Place> {
    let refused = |kind, reason| Err(io::Error::new(kind, reason));
    let kind = match fs::metadata(&path) {
        Ok(found) => found.file_type(),
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Place::File(path)),
        Err(error) => return Err(in_words(error, &path)),
    };
    if kind.is_dir() {
        refused(ErrorKind::IsADirectory, "it is a folder")
    } else if let Some(reason) = platform::refusal(kind) {
        refused(ErrorKind::InvalidInput, reason)
    } else if cfg!(target_os = "macos") && path.starts_with("/dev/fd") {
        // This is no link there, and opening it duplicates the descriptor.
        Ok(Place::Stream(path))
    } else if kind.is_file() {
        Ok(Place::File(path))
    } else {
        Ok(Place::Stream(path))
    }
}

/// Whether a link stands for an open file of a process. What such a link says is no path.
fn is_open_file(link: &Path) -> bool {
    let folder = fs::canonicalize(folder_of(link));
    folder.is_ok_and(|folder| folder.starts_with("/proc") && folder.ends_with("fd"))
}

/// An open file, to be written where its process goes on. Standard output and standard error are
/// shared, so that what this process prints before and after is not overwritten.
fn shared(open: &Path) -> io::Result<File> {
    let own = fs::canonicalize(folder_of(open))?.starts_with(fs::canonicalize("/proc/self")?);
    match open.file_name().and_then(|number| number.to_str()) {
        Some("1") if own => {
            io::stdout().flush()?;
            platform::duplicate(io::stdout())
        }
        Some("2") if own => platform::duplicate(io::stderr()),
        _ => File::options().append(true).open(open),
    }
}

/// The file that is there, if this user may write it.
fn existing(file: &Path) -> io::Result<Option<Metadata>> {
    match File::options().write(true).open(file) {
        Ok(found) => found.metadata().map(Some),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

fn write_file(file: &Path, fill: &dyn Fn(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let in_place = || filled(File::create(file)?, fill).map(drop);
    let old = existing(file)?;
    if old.as_ref().is_some_and(platform::has_hard_links) {
        return in_place();
    }
    match replace(file, old.as_ref(), fill) {
        Err(error) if old.is_some() && is_forbidden(&error) => in_place(),
        replaced => replaced,
    }
}

/// Whether a file can't be replaced as it was, though it can be written.
fn is_forbidden(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ResourceBusy)
}

/// A file that takes the place of another one when it is complete. Until then it is removed if
/// anything fails.
struct Part(PathBuf);

impl Part {
    /// A new file in the same folder.
    fn beside(file: &Path) -> io::Result<(Part, File)> {
        static PARTS: AtomicU64 = AtomicU64::new(0);
        loop {
            let n = PARTS.fetch_add(1, Ordering::Relaxed);
            let name = format!(".seedbed-{}-{n}.part", std::process::id());
            let part = Part(folder_of(file).join(name));
            match File::create_new(&part.0) {
                Ok(created) => return Ok((part, created)),
                // A process with the same number has left it, so it is not ours to remove.
                Err(error) if error.kind() == ErrorKind::AlreadyExists => std::mem::forget(part),
                Err(error) => return Err(error),
            }
        }
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        // After it has taken its place, it is no longer there.
        let _ = fs::remove_file(&self.0);
    }
}

fn replace(
    file: &Path,
    old: Option<&Metadata>,
    fill: &dyn Fn(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let (part, created) = Part::beside(file)?;
    let new = filled(created, fill)?;
    if let Some(old) = old {
        platform::copy_owner(old, &new)?;
        new.set_permissions(old.permissions())?;
    }
    drop(new);
    fs::rename(&part.0, file)
}

fn filled(file: File, fill: &dyn Fn(&mut dyn Write) -> io::Result<()>) -> io::Result<File> {
    let mut out = BufWriter::new(file);
    fill(&mut out)?;
    out.into_inner().map_err(io::IntoInnerError::into_error)
}

/// The folder of a path.
fn folder_of(path: &Path) -> &Path {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.unwrap_or(Path::new("."))
}

/// The reason why a file can't be written, in words that say what to change.
fn in_words(error: io::Error, file: &Path) -> io::Error {
    let folder = folder_of(file).display();
    let reason = match error.kind() {
        ErrorKind::NotFound => format!("there is no folder {folder}"),
        ErrorKind::NotADirectory => format!("{folder} is not a folder"),
        ErrorKind::PermissionDenied if file.exists() => {
            "you have no permission to write it".to_owned()
        }
        ErrorKind::PermissionDenied => {
            format!("you have no permission to write into the folder {folder}")
        }
        ErrorKind::ReadOnlyFilesystem => "its file system is read-only".to_owned(),
        ErrorKind::StorageFull => "the disk is full".to_owned(),
        ErrorKind::BrokenPipe => "the reader has closed the pipe".to_owned(),
        _ => return error,
    };
    io::Error::new(error.kind(), reason)
}
