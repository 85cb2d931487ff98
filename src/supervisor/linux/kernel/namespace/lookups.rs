//! Records what the paths in system calls read of a run's [inputs](crate::linux::inputs).

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::is_generated;
use crate::identity::Identity;
use crate::linux::inputs::{Inputs, Query, WHOLE_FILE};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::path_requests::Access;

/// The most interpreters that Linux goes through for one script.
const INTERPRETERS_MAX: usize = 5;

/// Whether Linux may resolve the absolute path `shown` through an open file or directory.
fn leads_through_descriptor(shown: &Path) -> bool {
    let links = ["cwd", "root", "fd", "stdin", "stdout", "stderr"];
    (shown.starts_with("/proc") || shown.starts_with("/dev"))
        && shown.iter().any(|name| links.iter().any(|link| name == *link))
}

/// The path after the `#!` of the regular file `script`.
fn interpreter_path(script: &Path) -> Option<PathBuf> {
    let mut start = [0; 256];
    let length = File::open(script).ok()?.read(&mut start).ok()?;
    let line = String::from_utf8_lossy(start[..length].strip_prefix(b"#!")?);
    line.split_ascii_whitespace().next().map(PathBuf::from)
}

impl Kernel {
    /// The name within the machine's directory of what the program sees at `shown`.
    fn name_in_machine(&self, inputs: &Inputs, shown: &Path) -> Option<PathBuf> {
        Some(self.namespace().resolve(shown)?.strip_prefix(&inputs.state.directory).ok()?.into())
    }

    /// Records a lookup of the absolute path `shown`. Only a zygote needs that, since a whole run
    /// depends on all entries.
    pub(super) fn record_lookup(&self, shown: &Path) {
        let Some(inputs) = self.inputs_of_start() else { return };
        if leads_through_descriptor(shown) {
            inputs.note(Query::AllEntries);
        } else if let Some(name) = self.name_in_machine(inputs, shown) {
            inputs.note_lookup(&name);
        }
    }

    /// Records an `access` to the absolute path `shown`.
    pub(super) fn record_access(&self, shown: &Path, access: Access) {
        self.record_lookup(shown);
        let Some(inputs) = self.inputs.as_ref().filter(|_| access != Access::Read) else { return };
        if leads_through_descriptor(shown) {
            inputs.end_start();
        } else if !is_generated(shown) && shown != "/dev/null" && shown != "/dev/tty" {
            match self.name_in_machine(inputs, shown) {
                Some(_) => inputs.end_start(),
                None => inputs.set_incomplete(),
            }
        }
    }

    /// Records that Linux reads the file `real` for an `exec`, and the interpreters that it names.
    pub(super) fn record_executable(&self, real: &Path) {
        let Some(inputs) = &self.inputs else { return };
        let mut real = real.to_owned();
        for _ in 0..=INTERPRETERS_MAX {
            if real.is_relative() || leads_through_descriptor(&real) {
                return inputs.set_incomplete();
            }
            let Some(metadata) = real.metadata().ok().filter(|it| it.is_file()) else { return };
            inputs.note_read(Identity::of(&metadata), WHOLE_FILE);
            let Some(interpreter) = interpreter_path(&real) else { return };
            self.record_lookup(&interpreter);
            real = self.namespace().readable(&interpreter);
        }
    }
}
