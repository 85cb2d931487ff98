//! The table of system calls has every call of this processor, and gives the manual's page.

use seedbed_supervisor::syscalls::{numbers, page};
use syscalls::Sysno;

use crate::arch::name_in_table;

/// The calls of the crate `syscalls`, which is generated from Linux's sources, that a table lacks.
fn missing(table: &[(i64, &str)]) -> Vec<Sysno> {
    let is_listed = |call: &Sysno| {
        name_in_table(*call).is_none_or(|name| table.contains(&(call.id().into(), name)))
    };
    Sysno::iter().filter(|call| !is_listed(call)).collect()
}

#[test]
fn every_system_call_has_one_row_with_its_number() {
    let mut table = numbers();
    assert_eq!(missing(&table), []);
    table.retain(|(_, name)| *name != "semop");
    assert_eq!(missing(&table), [Sysno::semop]);
}

#[test]
fn the_page_of_the_manual_lists_each_call() {
    let (path, page) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/system-calls.md"), page());
    let (sections, _) = page.split_once("## Calls that a device").unwrap();
    let first_cells = Vec::from_iter(sections.lines().filter_map(|line| line.split('|').nth(1)));
    for (_, name) in numbers() {
        let rows = first_cells.iter().filter(|cell| cell.contains(&format!("`{name}`")));
        assert_eq!(rows.count(), 1, "{name}");
    }
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, &page).unwrap();
    }
    assert_eq!(std::fs::read_to_string(path).unwrap(), page, "run `UPDATE=1 cargo test`");
}
