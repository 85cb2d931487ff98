//! Decodes consecutive instructions.

use seedbed_support::small::SmallMap;
use yaxpeax_arm::armv8::a64::{Opcode, Operand, ShiftStyle};

use super::Flow;
use super::instruction::{Access, Instruction, WORD};
use super::patches::is_trap;
use crate::SiteKind;
use crate::linux::arch::types::{Decoded, JumpTable, JumpTables, Successor};

/// Whether compilers call a shared function for each atomic read-modify-write.
pub const HAS_OUTLINE_ATOMICS: bool = true;
/// The most entries of a jump table. In a large function, any byte looks like an entry.
const ENTRIES_MAX: usize = 256;
/// The bits 25 to 28 of an instruction of SVE.
const GROUP_OF_SVE: u32 = 0b0010;

/// Describes `instruction`, whose first word is `word`.
fn describe(instruction: &Instruction, word: u32) -> Decoded {
    let (flow, access) = (instruction.flow(), instruction.access());
    let kind = match (flow, access) {
        (Flow::SystemCall { .. }, _) => Some(SiteKind::SystemCall),
        (_, Some(Access::Atomic)) => Some(SiteKind::Atomic),
        (_, Some(Access::Store)) => Some(SiteKind::Store),
        _ => None,
    };
    let successor = match (flow, instruction.target(), instruction.early_exit) {
        _ if word == 0 => Successor::Padding,
        // The decoder does not know SVE, which has no jumps.
        _ if is_trap(word) || word >> 25 & 0xf == GROUP_OF_SVE => Successor::ByFlow,
        _ if instruction.is_fatal() => Successor::None,
        (Flow::Call | Flow::Direct, Some(target), _) => Successor::Target(target),
        (_, _, Some(exit)) => Successor::NextOr(exit),
        _ => Successor::ByFlow,
    };
    Decoded {
        address: instruction.address,
        next: instruction.next(),
        flow,
        successor,
        kind,
        is_load: access == Some(Access::Load),
        variable: None,
    }
}

/// The instructions of `code`, which is at the address `start`, each with its first word.
fn decode_all(start: u64, code: &[u8]) -> impl Iterator<Item = (Instruction, u32)> {
    let decode = move |address: u64| {
        let rest = code.get((address - start) as usize..)?;
        let word = u32::from_le_bytes(*rest.first_chunk::<WORD>()?);
        Some((Instruction::decode(address, rest), word))
    };
    std::iter::successors(decode(start), move |(last, _)| decode(last.next()))
}

/// The instructions of `code`, which is at the address `start`.
pub fn instructions(start: u64, code: &[u8]) -> impl Iterator<Item = Decoded> {
    decode_all(start, code).map(|(instruction, word)| describe(&instruction, word))
}

/// The operation of the instruction whose first eight bytes are `code`.
pub fn opcode(code: u64) -> impl PartialEq {
    Instruction::single(0, &code.to_le_bytes()).opcode
}

/// What a register has on the way to an indirect jump.
#[derive(Clone, Copy)]
enum Value {
    Address(u64),
    /// An entry of the table at this address.
    Entry {
        table: u64,
        size: usize,
        is_signed: bool,
    },
    /// The sum of an address and an entry.
    Target(JumpTable),
}

/// What `instruction` leaves in its first operand, given what is `known` of the registers.
fn result_of(instruction: &Instruction, known: &SmallMap<u16, Value>) -> Option<Value> {
    use Operand::{Immediate, RegRegOffset, RegShift, Register, RegisterOrSP};
    let address_in = |register| match known.get(&register) {
        Some(Value::Address(address)) => Some(*address),
        _ => None,
    };
    let entry =
        |base, size, is_signed| Some(Value::Entry { table: address_in(base)?, size, is_signed });
    match (instruction.opcode, instruction.operands[1], instruction.operands[2]) {
        (Opcode::ADR | Opcode::ADRP, ..) => instruction.relative_address().map(Value::Address),
        (Opcode::ADD, RegisterOrSP(_, page), Immediate(offset)) => {
            Some(Value::Address(address_in(page)? + u64::from(offset)))
        }
        (Opcode::LDRB, RegRegOffset(base, ..), _) => entry(base, 1, false),
        (Opcode::LDRH, RegRegOffset(base, ..), _) => entry(base, 2, false),
        (Opcode::LDR | Opcode::LDRSW, RegRegOffset(base, ..), _) => entry(base, 4, true),
        (
            Opcode::ADD,
            Register(_, base) | RegisterOrSP(_, base),
            RegShift(style, shift, _, index),
        ) => {
            let &Value::Entry { table, size, is_signed } = known.get(&index)? else { return None };
            Some(Value::Target(JumpTable {
                address: table,
                base: address_in(base)?,
                entry_size: size,
                is_signed: is_signed || matches!(style, ShiftStyle::SXTB | ShiftStyle::SXTH),
                scale: 1 << shift.min(2),
                entries_max: ENTRIES_MAX,
            }))
        }
        _ => None,
    }
}

/// The possible jump tables of the function with this `code`, which is at the address `start`.
///
/// Compilers load an entry from an address that `adrp` and `add` give, add it to the address of an
/// instruction, and jump there. This follows such values through the code, in its order in memory.
pub fn jump_tables(start: u64, code: &[u8]) -> JumpTables {
    let (mut found, mut known) = (JumpTables::default(), SmallMap::new());
    for (instruction, _) in decode_all(start, code) {
        found.instructions.push(instruction.address);
        let (Operand::Register(_, first) | Operand::RegisterOrSP(_, first)) =
            instruction.operands[0]
        else {
            continue;
        };
        if let (Opcode::BR, Some(Value::Target(table))) = (instruction.opcode, known.get(&first)) {
            found.tables.push(*table);
        } else if let Some(value) = result_of(&instruction, &known) {
            known.insert(first, value);
        }
    }
    found
}
