//! Finds the targets of a function's jump tables, such as the arms of a `match`.
//!
//! In a debug build, each atomic operation is a `match` on its ordering, and each async function
//! one on its state. An arm may first run long after its jump has lost its breakpoint.

use std::collections::BTreeSet;
use std::ops::Range;

use super::Target;
use crate::linux::arch::{self, JumpTable, JumpTables};
use crate::linux::symbols::Symbols;
use crate::linux::tracee::Tracee;

/// The addresses of the function around `address`, if its file has a symbol for it.
pub(super) fn function_around(target: &mut Target<'_>, address: u64) -> Option<Range<u64>> {
    let position = target.locate(address)?;
    let symbols = Symbols::of(&position.path);
    let in_file = symbols.address(position.offset);
    let Range { start, end } = symbols.extent(in_file)?;
    Some(address - (in_file - start)..address + (end - in_file))
}

/// The address to which the entry `index` of `table` leads.
fn target_of(tracee: Tracee, table: &JumpTable, index: usize) -> Option<u64> {
    let &JumpTable { address, base, entry_size, is_signed, scale, .. } = table;
    let mut bytes = tracee.read(address + (index * entry_size) as u64, entry_size).ok()?;
    let is_negative = is_signed && bytes.last()?.cast_signed() < 0;
    bytes.resize(size_of::<i64>(), if is_negative { u8::MAX } else { 0 });
    Some(base.wrapping_add_signed(i64::from_le_bytes(bytes.try_into().ok()?) * scale))
}

/// The instructions to which the jump tables of `function` lead.
///
/// The length of a table is unknown, so it ends at the first entry that is no instruction of the
/// function. A wrong guess thus costs only a breakpoint.
pub(super) fn targets(target: &Target<'_>, function: &Range<u64>) -> BTreeSet<u64> {
    let length = (function.end - function.start) as usize;
    let code = target.breakpoints.read(target.tracee, function.start, length).unwrap_or_default();
    let JumpTables { mut instructions, tables } = arch::jump_tables(function.start, &code);
    // The entry of an unreachable arm may be the end of the function.
    instructions.push(function.end);
    let mut all = BTreeSet::new();
    for table in tables.iter().filter(|it| target.unwinder.mappings.is_constant(it.address)) {
        let entries = (0..table.entries_max).map_while(|it| target_of(target.tracee, table, it));
        all.extend(entries.take_while(|address| instructions.binary_search(address).is_ok()));
    }
    all.remove(&function.end);
    all
}
