//! One instruction, as yaxpeax-arm decodes it.
//!
//! Without the atomic instructions of Armv8.1, a read-modify-write is an *exclusive sequence*: from
//! a load such as `ldxr` to a store such as `stxr`. That store fails if the thread has stopped
//! since the load. So a sequence counts as one atomic instruction, and has no breakpoint inside.

use yaxpeax_arch::{Decoder, U8Reader};
use yaxpeax_arm::armv8::a64::{self, InstDecoder, Opcode::*, Operand, ShiftStyle, SizeCode};

use super::{Flow, Registers};

/// The bytes of a single instruction.
pub(super) const WORD: usize = 4;
/// The most bytes of an exclusive sequence.
pub const LENGTH_MAX: usize = 16 * WORD;
/// The most bytes from the decoded address of a memory operand to its end.
pub const OPERAND_MAX: u64 = 64;
/// The numbers of the frame pointer and of the stack pointer.
const BASES_OF_STACK: [u16; 2] = [29, 31];

/// What an instruction does with its memory operand, as far as a race may depend on that.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Access {
    /// The instruction loads one general register.
    Load,
    Store,
    /// The instruction is a read-modify-write, or a whole exclusive sequence.
    Atomic,
}

/// An instruction, or an exclusive sequence.
#[derive(Clone)]
pub struct Instruction {
    pub(super) address: u64,
    pub(super) opcode: a64::Opcode,
    pub(super) operands: [Operand; 4],
    /// The bytes of the instruction, or of all of its sequence.
    pub(super) length: u64,
    /// Where a sequence goes on if it ends without its store, as when a comparison fails.
    pub(super) early_exit: Option<u64>,
}

impl Instruction {
    /// Decodes the first word of `code`. Its opcode is `Invalid` if there is none.
    pub(super) fn single(address: u64, code: &[u8]) -> Self {
        let decoded = InstDecoder::default().decode(&mut U8Reader::new(code));
        let a64::Instruction { opcode, operands } = decoded.unwrap_or_default();
        Self { address, opcode, operands, length: WORD as u64, early_exit: None }
    }

    pub fn decode(address: u64, code: &[u8]) -> Self {
        let first = Self::single(address, code);
        if !first.begins_sequence() {
            return first;
        }
        let words = (address..).step_by(WORD).zip(code.chunks(WORD)).take(LENGTH_MAX / WORD);
        let mut branches = Vec::new();
        for later in words.skip(1).map(|(address, word)| Self::single(address, word)) {
            if later.exclusive_store_size().is_some() {
                let inside = address..later.next();
                let early_exit = branches.into_iter().find(|target| !inside.contains(target));
                return Self { length: inside.end - address, early_exit, ..first };
            } else if !later.may_be_in_sequence() || later.opcode == B {
                break;
            }
            branches.extend(later.target());
        }
        first
    }

    /// The address of the next instruction.
    pub(super) fn next(&self) -> u64 {
        self.address + self.length
    }

    /// The address that the instruction has as a distance from its own.
    pub(super) fn relative_address(&self) -> Option<u64> {
        let base = if self.opcode == ADRP { self.address & !0xfff } else { self.address };
        self.operands.iter().find_map(|operand| match operand {
            Operand::PCOffset(offset) => Some(base.wrapping_add_signed(*offset)),
            _ => None,
        })
    }

    /// The address to which a direct jump, branch or call leads.
    pub(super) fn target(&self) -> Option<u64> {
        let is_direct = matches!(self.opcode, B | BL | Bcc(_) | BCcc(_) | CBZ | CBNZ | TBZ | TBNZ);
        self.relative_address().filter(|_| is_direct)
    }

    pub fn flow(&self) -> Flow {
        match (self.opcode, self.target()) {
            (B, _) => Flow::Direct,
            (BL, _) => Flow::Call,
            (_, Some(target)) => Flow::Branch([self.next(), target]),
            (BLR | BLRAA | BLRAAZ | BLRAB | BLRABZ, _) => Flow::IndirectCall,
            (BR | BRAA | BRAAZ | BRAB | BRABZ, _) => Flow::IndirectJump,
            (RET | RETAA | RETAB, _) => Flow::Return,
            (SVC, _) => Flow::SystemCall { next: self.next() },
            _ => Flow::Direct,
        }
    }

    /// Whether the instruction is invalid, or raises a signal.
    pub(super) fn is_fatal(&self) -> bool {
        matches!(self.opcode, Invalid | UDF | BRK | HLT)
    }

    /// Whether one step from this instruction may execute several, as it does for a sequence.
    pub fn begins_sequence(&self) -> bool {
        matches!(self.opcode, LDXR | LDXRB | LDXRH | LDXP | LDAXR | LDAXRB | LDAXRH | LDAXP)
    }

    /// Whether the instruction can stand between the load and the store of an exclusive sequence.
    pub(super) fn may_be_in_sequence(&self) -> bool {
        matches!(self.flow(), Flow::Direct | Flow::Branch(_))
            && self.base().is_none()
            && !self.is_fatal()
            && self.opcode != CLREX
    }

    /// The bytes that the store of an exclusive sequence takes from each of its registers.
    pub(super) fn exclusive_store_size(&self) -> Option<usize> {
        match (self.opcode, self.operands[1]) {
            (STXRB | STLXRB, _) => Some(1),
            (STXRH | STLXRH, _) => Some(2),
            (STXR | STLXR | STXP | STLXP, Operand::Register(SizeCode::W, _)) => Some(4),
            (STXR | STLXR | STXP | STLXP, _) => Some(8),
            _ => None,
        }
    }

    /// The number of the register on which the memory operand is based.
    fn base(&self) -> Option<u16> {
        self.operands.iter().find_map(|operand| match *operand {
            Operand::RegPreIndex(base, ..)
            | Operand::RegPostIndex(base, _)
            | Operand::RegPostIndexReg(base, _)
            | Operand::RegRegOffset(base, ..) => Some(base),
            _ => None,
        })
    }

    /// What the instruction does with memory; `None` for a plain access to the stack or to a
    /// literal.
    pub(super) fn access(&self) -> Option<Access> {
        let access = match self.opcode {
            _ if self.is_atomic() => return Some(Access::Atomic),
            STR | STRB | STRH | STRW | STUR | STURB | STURH | STP | STNP | ST1 => Access::Store,
            STLR | STLRB | STLRH | STLUR | STLURB | STLURH => Access::Store,
            _ if !matches!(self.operands[0], Operand::Register(..)) => return None,
            LDR | LDRB | LDRH | LDRSB | LDRSH | LDRSW => Access::Load,
            LDUR | LDURB | LDURH | LDURSB | LDURSH | LDURSW => Access::Load,
            _ if self.is_ordered() => Access::Load,
            _ => return None,
        };
        (self.is_ordered() || !BASES_OF_STACK.contains(&self.base()?)).then_some(access)
    }

    /// Whether the instruction may use memory that [`Self::operand_address`] misses, as those of
    /// SVE and `dc zva` do.
    pub fn has_hidden_operand(&self) -> bool {
        matches!(self.opcode, Invalid | SYS(_))
    }

    /// The address of the instruction's memory operand, given the thread's `registers`.
    pub fn operand_address(&self, registers: &Registers) -> Option<u64> {
        let offset = self.operands.iter().find_map(|operand| match *operand {
            Operand::RegPreIndex(_, offset, _) => Some(i64::from(offset).cast_unsigned()),
            Operand::RegRegOffset(_, index, _, extension, shift) => {
                let index = match (extension, registers.value(index)) {
                    (ShiftStyle::UXTW, index) => u64::from(index as u32),
                    (ShiftStyle::SXTW, index) => i64::from(index as i32).cast_unsigned(),
                    (_, index) => index,
                };
                Some(index << shift)
            }
            _ => None,
        });
        Some(registers.base(self.base()?).wrapping_add(offset.unwrap_or(0)))
    }

    /// Whether the instruction is an atomic read-modify-write.
    #[rustfmt::skip]
    pub fn is_atomic(&self) -> bool {
        self.length > WORD as u64 || matches!(
            self.opcode,
            CAS(_) | CASB(_) | CASH(_) | CASP(_) | SWP(_) | SWPB(_) | SWPH(_)
            | LDADD(_) | LDADDB(_) | LDADDH(_) | LDCLR(_) | LDCLRB(_) | LDCLRH(_)
            | LDEOR(_) | LDEORB(_) | LDEORH(_) | LDSET(_) | LDSETB(_) | LDSETH(_)
            | LDSMAX(_) | LDSMAXB(_) | LDSMAXH(_) | LDSMIN(_) | LDSMINB(_) | LDSMINH(_)
            | LDUMAX(_) | LDUMAXB(_) | LDUMAXH(_) | LDUMIN(_) | LDUMINB(_) | LDUMINH(_)
        )
    }

    /// Whether the instruction is a load or a store that only atomic accesses are compiled to.
    #[rustfmt::skip]
    pub fn is_ordered(&self) -> bool {
        self.begins_sequence() || matches!(
            self.opcode,
            LDAR | LDARB | LDARH | LDAPR | LDAPRB | LDAPRH
            | LDAPUR | LDAPURB | LDAPURH | LDAPURSB | LDAPURSH | LDAPURSW
            | STLR | STLRB | STLRH | STLUR | STLURB | STLURH
        )
    }

    /// Whether the instruction's memory operand is near the top of the thread's stack.
    pub fn is_on_stack(&self, registers: &Registers) -> bool {
        const FRAMES: u64 = 2048;
        self.operand_address(registers).is_some_and(|it| it.wrapping_sub(registers.sp()) < FRAMES)
    }
}
