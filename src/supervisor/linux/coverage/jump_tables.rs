//! Finds the targets of a function's jump tables, such as the arms of a `match`.
//!
//! In a debug build, each atomic operation is a `match` on its ordering, and each async function
//! one on its state. An arm may first run long after its jump has lost its breakpoint.

use std::collections::BTreeSet;
use std::ops::Range;

use iced_x86::{Decoder, DecoderOptions, Mnemonic};

use super::Target;
use crate::linux::symbols::Symbols;

/// The addresses of the function around `address`, if its file has a symbol for it.
pub(super) fn function_around(target: &mut Target<'_>, address: u64) -> Option<Range<u64>> {
    let position = target.locate(address)?;
    let symbols = Symbols::of(&position.path);
    let in_file = symbols.address(position.offset);
    let Range { start, end } = symbols.extent(in_file)?;
    Some(address - (in_file - start)..address + (end - in_file))
}

/// The instructions to which the jump tables of `function` lead.
///
/// A table of position-independent code has 32-bit offsets from its own address, which a `lea`
/// loads. Its length is unknown, so it ends at the first entry that is no instruction of the
/// function. A wrong guess thus costs only a breakpoint.
pub(super) fn targets(target: &Target<'_>, function: &Range<u64>) -> BTreeSet<u64> {
    let length = (function.end - function.start) as usize;
    let code = target.breakpoints.read(target.tracee, function.start, length).unwrap_or_default();
    let (mut instructions, mut tables) = (Vec::new(), BTreeSet::new());
    for instruction in Decoder::with_ip(64, &code, function.start, DecoderOptions::NONE) {
        // After data, or after the trap for `rdrand`, the decoder may be within an instruction.
        if instruction.is_invalid() || instruction.mnemonic() == Mnemonic::Invd {
            break;
        }
        instructions.push(instruction.ip());
        if instruction.mnemonic() == Mnemonic::Lea && instruction.is_ip_rel_memory_operand() {
            tables.insert(instruction.ip_rel_memory_address());
        }
    }
    // The entry of an unreachable arm may be the end of the function.
    instructions.push(function.end);
    let mut all = BTreeSet::new();
    for table in tables.into_iter().filter(|it| target.unwinder.mappings.is_constant(*it)) {
        all.extend((table..).step_by(size_of::<i32>()).map_while(|entry| {
            let offset: i32 = target.tracee.read_value(entry).ok()?;
            let address = table.wrapping_add_signed(offset.into());
            instructions.binary_search(&address).ok().map(|_| address)
        }));
    }
    all.remove(&function.end);
    all
}
