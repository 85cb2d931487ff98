//! What a program sees of its host, as in a container: its own name, and paths that lead elsewhere.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::rc::Rc;

/// A file or a folder that a program sees under another path.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Mount {
    /// The absolute path that the program uses.
    pub point: PathBuf,
    /// The real path, without symbolic links.
    pub source: PathBuf,
    /// Whether the files that the program opens here count as its [inputs](Namespace::inputs).
    pub has_inputs: bool,
}

impl Mount {
    /// A mount without inputs.
    pub fn new(point: impl Into<PathBuf>, source: impl Into<PathBuf>) -> Self {
        Self { point: point.into(), source: source.into(), has_inputs: false }
    }
}

/// The name of a machine, and its mounts. It also hides `/sys` and most of `/proc`, whose contents
/// differ from run to run.
#[derive(Clone, Debug)]
pub struct Namespace {
    pub(crate) hostname: String,
    pub(crate) mounts: Rc<[Mount]>,
    pub(crate) inputs: Rc<RefCell<BTreeSet<PathBuf>>>,
}

impl Namespace {
    /// Of the mounts that have a path, the first counts.
    pub fn new(hostname: &str, mounts: Vec<Mount>) -> Self {
        Self { hostname: hostname.to_owned(), mounts: mounts.into(), inputs: Rc::default() }
    }

    /// The real paths of the executables that have run, and of the other inputs.
    pub fn inputs(&self) -> BTreeSet<PathBuf> {
        self.inputs.borrow().clone()
    }
}
