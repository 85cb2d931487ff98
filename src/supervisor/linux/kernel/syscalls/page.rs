//! The manual's page on system calls, which is generated from the table.

use std::fmt::Write;

use seedbed_support::sorting::CompactSort;

use super::notes::{Note, SECTIONS};
use super::numbered_rows;
use super::row::Row;
use super::table::TABLE;

const INTRODUCTION: &str = "\
# System calls

This page says what the [supervisor](machine.md) does with each system
call of Linux on x86-64, and with those of them that arm64 has. It is generated from
[the table](../../src/supervisor/linux/kernel/syscalls/table.rs) that also gives the seccomp filter.
Some notes depend on whether the program has a simulated *network interface*, a simulated *disk*, or
a *namespace*, which is its own view of paths and file metadata.
[The last section](#calls-that-a-device-takes-first) says which programs have these devices.

A system call through the 32-bit interface kills its process. A call through the x32 interface goes
to Linux, and the supervisor does not see it. A trace from an older version of seedbed is replayed
with that version's handling of system calls.
";

const DEVICES: &str = "
## Calls that a device takes first

A *device* is a simulated part of the machine. It handles the calls below before the rules above
apply. The nodes of a [cluster](cluster-file.md) have all three devices. A Maelstrom node has only a
disk, and only with the fault `power-loss` or `disk-error`.

| device | calls |
|---|---|
";

/// The names of the calls whose rows `selects` accepts, in alphabetical order.
fn names(selects: &dyn Fn(&Row) -> bool) -> String {
    let rows = TABLE.iter().filter(|row| selects(row));
    let mut names = Vec::from_iter(rows.map(|row| format!("`{}`", row.name)));
    names.compact_sort();
    if names.is_empty() { "any other".to_owned() } else { names.join(", ") }
}

/// The text of `docs/reference/system-calls.md`.
pub fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for (heading, notes) in SECTIONS {
        let _ = writeln!(page, "\n## {heading}\n\n| calls | note |\n|---|---|");
        for (key, text) in notes {
            let _ = writeln!(page, "| {} | {text} |", names(&|row| *key == row.note));
        }
    }
    page += DEVICES;
    for (device, calls) in [
        ("The network interface emulates Internet sockets.", names(&|row| row.network.is_some())),
        (
            "The namespace has its own paths, metadata, host name and objects of System V.",
            names(&|row| row.namespace.is_some() || row.private.is_some() || row.copies.is_some()),
        ),
        ("The disk records changes, and syncs take time.", names(&|row| row.disk.is_some())),
    ] {
        let _ = writeln!(page, "| {device} | {calls} |");
    }
    page
}

/// The number and the name of each call in the table that this processor has.
pub fn numbers() -> Vec<(i64, &'static str)> {
    let known = numbered_rows().filter(|(_, row)| !matches!(row.note, Note::Unknown));
    known.map(|(number, row)| (number, row.name)).collect()
}
