//! Decodes consecutive instructions, with iced-x86.

use iced_x86::{Decoder, DecoderOptions, Mnemonic, OpKind, Register};

use super::Flow;
use super::instruction::Instruction;
use crate::SiteKind;
use crate::linux::arch::types::{Decoded, JumpTable, JumpTables, Successor};

/// Whether compilers call a shared function for each atomic read-modify-write.
pub const HAS_OUTLINE_ATOMICS: bool = false;

/// Whether `whole` may be what a compiler makes of an atomic load.
pub(super) fn is_load(whole: &iced_x86::Instruction) -> bool {
    use Mnemonic::{Add, And, Cmp, Mov, Movsx, Movsxd, Movzx, Or, Sub, Test, Xor};
    let reads = match whole.mnemonic() {
        Cmp | Test if whole.op0_kind() == OpKind::Memory => true,
        Add | And | Cmp | Mov | Movsx | Movsxd | Movzx | Or | Sub | Xor => {
            whole.op1_kind() == OpKind::Memory
        }
        _ => false,
    };
    reads && whole.memory_base() != Register::RSP && whole.segment_prefix() == Register::None
}

/// Describes the instruction `whole`, which begins `code`.
fn describe(whole: &iced_x86::Instruction, code: &[u8]) -> Decoded {
    use Mnemonic::{Hlt, INVALID, Int, Int3, Invd, Jmp, Ud0, Ud1, Ud2};
    let partial = Instruction::decode(whole.ip(), code);
    let flow = partial.flow();
    let kind = match flow {
        Flow::SystemCall { .. } => Some(SiteKind::SystemCall),
        Flow::Unsteppable { .. } => None,
        _ if partial.is_atomic() => Some(SiteKind::Atomic),
        _ => {
            (partial.is_store() && whole.memory_base() != Register::RSP).then_some(SiteKind::Store)
        }
    };
    let successor = match (flow, whole.mnemonic()) {
        _ if code.starts_with(&[0, 0]) => Successor::Padding,
        (_, Hlt | INVALID | Int | Int3 | Ud0 | Ud1 | Ud2) => Successor::None,
        // This is the trap for `rdrand`, whose operand follows it.
        (_, Invd) => Successor::Target(whole.next_ip() + 1),
        (Flow::Call, _) | (Flow::Direct, Jmp) => Successor::Target(whole.near_branch_target()),
        _ => Successor::ByFlow,
    };
    Decoded {
        address: whole.ip(),
        next: whole.next_ip(),
        flow,
        successor,
        kind,
        is_load: is_load(whole),
        variable: whole.is_ip_rel_memory_operand().then(|| whole.ip_rel_memory_address()),
    }
}

/// The instructions of `code`, which is at the address `start`.
pub fn instructions(start: u64, code: &[u8]) -> impl Iterator<Item = Decoded> {
    let all = Decoder::with_ip(64, code, start, DecoderOptions::NONE).into_iter();
    all.map(move |whole| describe(&whole, &code[(whole.ip() - start) as usize..]))
}

/// The operation of the instruction whose first eight bytes are `code`.
pub fn opcode(code: u64) -> impl PartialEq {
    // An instruction may have more than eight bytes.
    Decoder::new(64, &u128::from(code).to_le_bytes(), DecoderOptions::NONE).decode().mnemonic()
}

/// The possible jump tables of the function with this `code`, which is at the address `start`.
///
/// A table of position-independent code has 32-bit offsets from its own address, which a `lea`
/// loads.
pub fn jump_tables(start: u64, code: &[u8]) -> JumpTables {
    let mut found = JumpTables::default();
    for instruction in Decoder::with_ip(64, code, start, DecoderOptions::NONE) {
        // After data, or after the trap for `rdrand`, the decoder may be within an instruction.
        if instruction.is_invalid() || instruction.mnemonic() == Mnemonic::Invd {
            break;
        }
        found.instructions.push(instruction.ip());
        if instruction.mnemonic() == Mnemonic::Lea && instruction.is_ip_rel_memory_operand() {
            let address = instruction.ip_rel_memory_address();
            found.tables.push(JumpTable {
                address,
                base: address,
                entry_size: size_of::<i32>(),
                is_signed: true,
                scale: 1,
                entries_max: usize::MAX,
            });
        }
    }
    found
}
