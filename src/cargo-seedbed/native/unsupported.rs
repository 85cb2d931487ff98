//! What stands for the modules that need Linux. Elsewhere, the commands refuse to run any test.

pub mod process {
    use std::io::{self, ErrorKind};
    use std::process::{Command, ExitStatus};

    use crate::case::Case;
    use crate::native::ending::{Ending, RunLimit};

    pub fn run(
        _: &Case,
        _: bool,
        _: RunLimit,
        _: &dyn Fn() -> bool,
    ) -> io::Result<(Ending, String)> {
        Err(ErrorKind::Unsupported.into())
    }

    pub fn run_build(_: &Command) -> io::Result<(ExitStatus, Vec<u8>)> {
        Err(ErrorKind::Unsupported.into())
    }
}

pub mod snapshot {
    use std::collections::BTreeSet;
    use std::path::PathBuf;

    use crate::case::Case;

    pub struct Snapshot;

    impl Snapshot {
        pub fn of(_: &Case) -> Snapshot {
            Snapshot
        }

        pub fn changes_since(&self, _: &Snapshot) -> BTreeSet<PathBuf> {
            BTreeSet::new()
        }
    }
}

pub mod watchdog {
    pub fn main() -> Option<std::process::ExitCode> {
        None
    }
}
