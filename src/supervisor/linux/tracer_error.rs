//! Errors of the tracer's own system calls, which must never become results of a program's calls.
//!
//! A handler returns an `Errno` for the program, and many callers take an error to mean that a file
//! or a mapping does not exist. So the function that makes a call for the tracer also records its
//! error, in the tracer's thread. The step then ends as
//! [`Failure::Unsupervised`](crate::Failure::Unsupervised), whatever the callers have made of it.

use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt::{self, Display};
use std::io;

use nix::errno::Errno;

/// A failed operation of the tracer.
#[derive(Clone)]
pub(super) struct TracerError {
    /// The name of a system call, or a phrase such as `listing a directory`.
    operation: &'static str,
    errno: Errno,
    /// What the user can do, if that does not follow from `errno`.
    remedy: Option<Cow<'static, str>>,
}

thread_local! {
    static FIRST: RefCell<Option<TracerError>> = const { RefCell::new(None) };
}

/// Whether the tracer has run out of a resource, of which the program has its own or needs none.
pub(super) fn is_exhaustion(errno: Errno) -> bool {
    use Errno::{EDQUOT, EFBIG, EMFILE, ENFILE, ENOBUFS, ENOMEM, ENOSPC};
    matches!(errno, EDQUOT | EFBIG | EMFILE | ENFILE | ENOBUFS | ENOMEM | ENOSPC)
}

impl TracerError {
    /// Takes the first error that this thread has recorded since the last call.
    pub fn take() -> Option<TracerError> {
        FIRST.take()
    }

    pub fn is_recorded() -> bool {
        FIRST.with_borrow(Option::is_some)
    }

    /// Records that `operation` has failed with `errno`, and returns that.
    pub fn record(operation: &'static str, errno: Errno, remedy: Option<&'static str>) -> Errno {
        TracerError { operation, errno, remedy: remedy.map(Cow::Borrowed) }.keep_if_first()
    }

    /// Like [`record`](Self::record), with a remedy that names files.
    pub fn record_with(operation: &'static str, errno: Errno, remedy: String) -> Errno {
        TracerError { operation, errno, remedy: Some(remedy.into()) }.keep_if_first()
    }

    fn keep_if_first(self) -> Errno {
        let errno = self.errno;
        FIRST.set(FIRST.take().or(Some(self)));
        errno
    }

    /// Replaces the remedy of the recorded error.
    pub fn advise(remedy: &'static str) {
        FIRST.set(FIRST.take().map(|error| TracerError { remedy: Some(remedy.into()), ..error }));
    }

    fn remedy(&self) -> Option<&str> {
        self.remedy.as_deref().or(match self.errno {
            Errno::EPERM | Errno::EACCES | Errno::ENOSYS => Some(
                "The supervisor needs Linux 5.11 or newer, and permission for this call. Start a \
                 container with `--security-opt seccomp=unconfined --cap-add SYS_PTRACE`",
            ),
            Errno::EMFILE => Some("Raise the hard limit on open files (`ulimit -Hn`)"),
            _ => None,
        })
    }
}

impl Display for TracerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} fails: {}", self.operation, self.errno.desc())?;
        self.remedy().map_or(Ok(()), |remedy| write!(f, ". {remedy}"))
    }
}

/// The result of starting a tracer or a program, unless an error was recorded on the way.
pub(super) fn checked_start<T>(start: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    TracerError::take();
    let result = start();
    match TracerError::take() {
        Some(error) => Err(io::Error::new(io::ErrorKind::Unsupported, error.to_string())),
        None => result,
    }
}

/// The result of an operation that the tracer performs for its own needs.
pub(super) trait TracerResult<T>: Sized {
    /// Records an error for which `is_tracers` holds. Any other error is one that the program has
    /// caused, such as `EFAULT` for a bad pointer.
    fn of_tracer_if(self, operation: &'static str, is_tracers: fn(Errno) -> bool)
    -> nix::Result<T>;

    /// Records any error except `ESRCH`, which means that the program has been killed.
    fn of_tracer(self, operation: &'static str) -> nix::Result<T> {
        self.of_tracer_if(operation, |_| true)
    }
}

impl<T, E: Into<io::Error>> TracerResult<T> for Result<T, E> {
    fn of_tracer_if(
        self,
        operation: &'static str,
        is_tracers: fn(Errno) -> bool,
    ) -> nix::Result<T> {
        self.map_err(|error| classify(operation, error.into(), is_tracers))
    }
}

#[cold]
fn classify(operation: &'static str, error: io::Error, is_tracers: fn(Errno) -> bool) -> Errno {
    let errno = Errno::try_from(error).unwrap_or(Errno::EIO);
    if errno != Errno::ESRCH && is_tracers(errno) {
        TracerError::record(operation, errno, None);
    }
    errno
}
