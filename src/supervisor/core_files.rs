//! The core files of the moments at which a program fails, for a debugger.
#![cfg_attr(not(supervised), allow(dead_code))]

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// A moment that gets a core file. A later variant says more about the cause of a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// A process exits with a status other than 0.
    Exit,
    /// A thread gets a signal such as `SIGSEGV` or `SIGABRT`.
    Signal,
    /// A thread of Rust panics, and has not unwound its stack.
    Panic,
    /// The program is given up while it still runs.
    Hang,
}

/// A core file that has been written.
#[derive(Clone, Debug)]
pub struct CoreFile {
    /// When the file was written.
    pub moment: Moment,
    /// Where the file is.
    pub path: PathBuf,
    /// The executable of the process, or why the file could not be written.
    pub executable: Result<PathBuf, String>,
}

/// The core files of one run: the first and the last of its highest [`Moment`]. Clones share them.
#[derive(Clone)]
pub struct CoreFiles {
    paths: [PathBuf; 2],
    written: Rc<RefCell<Vec<CoreFile>>>,
}

impl CoreFiles {
    /// Asks for the first and the last core file at these `paths`.
    pub fn new(paths: [PathBuf; 2]) -> Self {
        Self { paths, written: Rc::default() }
    }

    /// The files so far.
    pub fn written(&self) -> Vec<CoreFile> {
        self.written.borrow().clone()
    }

    /// Lets `write` write the core file of `moment`, unless there is one of a higher moment.
    pub(crate) fn add(&self, moment: Moment, write: &dyn Fn(&Path) -> io::Result<PathBuf>) {
        let written = &mut *self.written.borrow_mut();
        for lower in written.extract_if(.., |file| file.moment < moment) {
            let _ = std::fs::remove_file(lower.path);
        }
        if written.iter().all(|file| file.moment == moment) {
            written.truncate(1);
            let path = self.paths[written.len()].clone();
            let executable = write(&path).map_err(|error| error.to_string());
            written.push(CoreFile { moment, path, executable });
        }
    }
}
