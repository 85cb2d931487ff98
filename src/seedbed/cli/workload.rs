//! `seedbed workload`: prints random operations for testing a database.

use std::io::{self, BufWriter, Write};

use crate::judge::workload::{Kind, Workload};

use super::{Status, UsageError, args, print};

/// Prints the operations that the options describe.
pub fn workload(options: &args::Workload) -> Status {
    refuse_meaningless(options)?;
    let mut workload = Workload::new(options.kind, options.count);
    workload.seed = options.seed;
    workload.keys = options.keys.unwrap_or(workload.keys);
    workload.writes_per_key = options.writes_per_key.unwrap_or(workload.writes_per_key);
    workload.max_steps = options.max_steps.unwrap_or(workload.max_steps);
    print::written(write(&workload, options.output.json));
    Ok(0)
}

fn refuse_meaningless(options: &args::Workload) -> Result<(), UsageError> {
    let flag = match options.kind {
        Kind::Bank if options.keys.is_some_and(|accounts| accounts.get() == 1) => {
            return Err(UsageError(
                "a transfer needs two accounts: raise `--key-count`".to_owned(),
            ));
        }
        Kind::Set if options.keys.is_some() => "--key-count",
        Kind::Set | Kind::Bank if options.writes_per_key.is_some() => "--max-writes-per-key",
        Kind::Set | Kind::Bank if options.max_steps.is_some() => "--max-txn-length",
        _ => return Ok(()),
    };
    Err(UsageError(format!("`{flag}` does not apply to a {}: leave it out", options.kind.name())))
}

fn write(workload: &Workload, as_one_object: bool) -> io::Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    if as_one_object {
        write!(out, "{{\"operations\":[")?;
        for (index, operation) in workload.operations().enumerate() {
            write!(out, "{}{operation}", if index == 0 { "" } else { "," })?;
        }
        writeln!(out, "]}}")?;
    } else {
        workload.operations().try_for_each(|operation| writeln!(out, "{operation}"))?;
    }
    out.flush()
}
