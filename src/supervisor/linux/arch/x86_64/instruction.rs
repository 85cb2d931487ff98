//! Decodes as much of an x86-64 instruction as coverage and the detection of spins need.
//!
//! It does not find the length of every instruction: single-stepping shows where the next one is.

use nix::libc::user_regs_struct;

use super::{Flow, Registers};

/// The most bytes that an instruction of x86-64 has.
pub const LENGTH_MAX: usize = 15;
/// The most bytes from the decoded address of a memory operand to its end.
pub const OPERAND_MAX: u64 = 36;

/// The opcode map of x86-64 to which an opcode belongs.
#[derive(Clone, Copy, PartialEq)]
enum Map {
    /// The opcodes of one byte.
    Primary,
    /// The opcodes that follow the escape byte `0f`.
    Secondary,
    /// The opcodes that follow `0f 38` or `0f 3a`.
    Tertiary,
}

/// A partly decoded instruction of x86-64.
#[derive(Clone)]
pub struct Instruction {
    address: u64,
    /// The code from `address` on. Zeros follow it, so that decoding garbage stays in bounds.
    bytes: [u8; 2 * LENGTH_MAX],
    map: Map,
    opcode: u8,
    /// The index in `bytes` of the byte after the opcode.
    operands: usize,
    /// The bit X of the prefix REX or VEX, which extends the number of the index register.
    extends_index: bool,
    /// The bit B of the prefix REX or VEX, which extends the number of the base register.
    extends_base: bool,
    /// Whether the instruction has the segment prefix `fs`, which addresses thread-local storage.
    is_thread_local: bool,
    /// Whether the instruction has the prefix `lock`.
    is_locked: bool,
}

fn register(registers: &user_regs_struct, number: u8, is_extended: bool) -> u64 {
    let user_regs_struct { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, .. } = *registers;
    let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = *registers;
    let bank = match is_extended {
        false => [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi],
        true => [r8, r9, r10, r11, r12, r13, r14, r15],
    };
    bank[usize::from(number & 7)]
}

impl Instruction {
    pub fn decode(address: u64, code: &[u8]) -> Self {
        let mut bytes = [0; 2 * LENGTH_MAX];
        let length = code.len().min(LENGTH_MAX);
        bytes[..length].copy_from_slice(&code[..length]);
        let is_prefix = |byte: &&u8| {
            matches!(byte, 0x26 | 0x2e | 0x36 | 0x3e | 0x64..=0x67 | 0xf0 | 0xf2 | 0xf3)
        };
        let prefixes = bytes.iter().take_while(is_prefix).count();
        let rex = Some(bytes[prefixes]).filter(|byte| byte & 0xf0 == 0x40);
        let start = prefixes + usize::from(rex.is_some());
        let rex = rex.unwrap_or(0);
        let (map, opcode_index, extensions) = match bytes[start..] {
            [0x0f, 0x38 | 0x3a, ..] => (Map::Tertiary, start + 2, rex),
            [0x0f, ..] => (Map::Secondary, start + 1, rex),
            [0xc5, ..] => (Map::Secondary, start + 2, 0),
            [0xc4, vex, ..] if vex & 0x1f == 1 => (Map::Secondary, start + 3, !vex >> 5),
            [0xc4, vex, ..] => (Map::Tertiary, start + 3, !vex >> 5),
            _ => (Map::Primary, start, rex),
        };
        Self {
            address,
            bytes,
            map,
            opcode: bytes[opcode_index],
            operands: opcode_index + 1,
            extends_index: extensions & 2 != 0,
            extends_base: extensions & 1 != 0,
            is_thread_local: bytes[..prefixes].contains(&0x64),
            is_locked: bytes[..prefixes].contains(&0xf0),
        }
    }

    /// The field of ModR/M that selects the operation of a group of opcodes.
    fn operation(&self) -> u8 {
        self.bytes[self.operands] >> 3 & 7
    }

    /// The signed number of `size` bytes (0, 1 or 4) at `index` in the instruction's code.
    fn displacement(&self, index: usize, size: usize) -> i64 {
        match size {
            0 => 0,
            1 => self.bytes[index].cast_signed().into(),
            _ => i32::from_le_bytes(self.bytes[index..].as_chunks().0[0]).into(),
        }
    }

    pub fn flow(&self) -> Flow {
        let next = self.address + self.operands as u64;
        let branch = |size: usize| {
            let next = next + size as u64;
            Flow::Branch([next, next.wrapping_add_signed(self.displacement(self.operands, size))])
        };
        match (self.map, self.opcode) {
            (Map::Primary, 0x70..=0x7f | 0xe0..=0xe3) => branch(1),
            (Map::Secondary, 0x80..=0x8f) => branch(4),
            (Map::Primary, 0xe8) => Flow::Call,
            (Map::Primary, 0xff) if self.operation() == 2 => Flow::IndirectCall,
            (Map::Primary, 0xff) if self.operation() == 4 => Flow::IndirectJump,
            (Map::Primary, 0xc2 | 0xc3) => Flow::Return,
            (Map::Secondary, 0x05) => Flow::SystemCall { next },
            (Map::Primary, 0x9c | 0xa4..=0xa7 | 0xaa..=0xaf) => Flow::Unsteppable { next },
            _ => Flow::Direct,
        }
    }

    /// Whether one step from this instruction may execute several.
    pub fn begins_sequence(&self) -> bool {
        false
    }

    /// Whether the instruction may use memory that [`Self::operand_address`] misses, besides the
    /// stack.
    pub fn has_hidden_operand(&self) -> bool {
        const EVEX: u8 = 0x62;
        self.map == Map::Primary && matches!(self.opcode, EVEX | 0xa0..=0xa3 | 0xd7)
    }

    /// The address of the instruction's memory operand, given the thread's `registers`. The result
    /// is arbitrary unless the byte after the opcode is ModR/M.
    ///
    /// An address that is relative to `rip` is too low by the size of an immediate operand: at most
    /// 4 bytes.
    pub fn operand_address(&self, Registers(registers): &Registers) -> Option<u64> {
        const NO_INDEX: u8 = 4;
        let (modrm, sib) = (self.bytes[self.operands], self.bytes[self.operands + 1]);
        let (mode, has_sib) = (modrm >> 6, modrm & 7 == 4);
        let base = if has_sib { sib & 7 } else { modrm & 7 };
        let after = self.operands + 1 + usize::from(has_sib);
        let (base, size) = match (mode, base) {
            (3, _) => return None,
            (0, 5) if has_sib => (0, 4),
            (0, 5) => (self.address + after as u64 + 4, 4),
            _ => (register(registers, base, self.extends_base), [0, 1, 4][usize::from(mode)]),
        };
        let has_index = has_sib && (sib >> 3 & 7 != NO_INDEX || self.extends_index);
        let index = if has_index { register(registers, sib >> 3, self.extends_index) } else { 0 };
        let segment = if self.is_thread_local { registers.fs_base } else { 0 };
        let sum = segment.wrapping_add(base).wrapping_add(index << (sib >> 6));
        Some(sum.wrapping_add_signed(self.displacement(after, size)))
    }

    /// Whether the instruction is an atomic read-modify-write: it has the prefix `lock`, or is an
    /// `xchg` with memory.
    pub fn is_atomic(&self) -> bool {
        let has_memory = self.bytes[self.operands] >> 6 != 3;
        self.is_locked
            || matches!((self.map, self.opcode), (Map::Primary, 0x86 | 0x87)) && has_memory
    }

    /// Whether the instruction is a load or a store that only atomic accesses are compiled to.
    pub fn is_ordered(&self) -> bool {
        false
    }

    /// Whether the instruction is a common kind of store, to memory that is not thread-local.
    pub fn is_store(&self) -> bool {
        const COMPARE: u8 = 7;
        let writes_operand = match (self.map, self.opcode) {
            // Arithmetic with the operand as its destination.
            (Map::Primary, 0x00..=0x31) => self.opcode & 7 < 2,
            (Map::Primary, 0x80..=0x83) => self.operation() != COMPARE,
            // `xchg`, `mov`, `inc` and `dec`.
            (Map::Primary, 0x86..=0x89 | 0xc6 | 0xc7) => true,
            (Map::Primary, 0xfe | 0xff) => self.operation() < 2,
            // Moves of vectors, `cmpxchg` and `xadd`.
            (Map::Secondary, 0x11 | 0x13 | 0x29 | 0x7f | 0xd6 | 0xb0 | 0xb1 | 0xc0 | 0xc1) => true,
            _ => false,
        };
        writes_operand && !self.is_thread_local && self.bytes[self.operands] >> 6 != 3
    }

    /// Whether the instruction's memory operand is near the top of the thread's stack.
    pub fn is_on_stack(&self, registers: &Registers) -> bool {
        const RED_ZONE: u64 = 128;
        const FRAMES: u64 = 2048;
        let is_near =
            |address: u64| address.wrapping_sub(registers.0.rsp).wrapping_add(RED_ZONE) < FRAMES;
        self.operand_address(registers).is_some_and(is_near)
    }
}
