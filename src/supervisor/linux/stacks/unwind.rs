//! Walks a stack by call frame information, or else by frame pointers.

use gimli::{CfaRule, Register, RegisterRule, UnwindTableRow, X86_64};
use nix::libc::{self, user_regs_struct};

use super::call_frames::Rule;
use super::snapshot::Snapshot;

const FRAMES_MAX: usize = 256;
const WORD: u64 = 8;
/// The most words that the vDSO or a stub of the linker has on the stack, with its return address.
const STUB_WORDS: u64 = 5;

const RBP: usize = X86_64::RBP.0 as usize;
const RSP: usize = X86_64::RSP.0 as usize;
const RIP: usize = X86_64::RA.0 as usize;

/// The registers of a frame as far as they are known, by DWARF's numbers.
type Registers = [Option<u64>; RIP + 1];

fn numbered(registers: user_regs_struct) -> Registers {
    let user_regs_struct { rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, rip, .. } = registers;
    let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, .. } = registers;
    [rax, rdx, rcx, rbx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, rip].map(Some)
}

/// The caller's registers, by a row of call frame information.
fn by_row(snapshot: &Snapshot, own: Registers, row: &UnwindTableRow<usize>) -> Option<Registers> {
    let value = |register: Register| *own.get(usize::from(register.0))?;
    let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else {
        // Expressions describe functions that realign their stack, and the linker's stubs.
        return match row.register(X86_64::RBP) {
            Some(_) => by_frame_pointer(snapshot, own),
            None => by_scanning(snapshot, own),
        };
    };
    let frame = value(register)?.wrapping_add_signed(offset);
    let mut caller = own;
    (caller[RSP], caller[RIP]) = (Some(frame), None);
    for (register, rule) in row.registers().filter(|(register, _)| *register <= X86_64::RA) {
        caller[usize::from(register.0)] = match *rule {
            RegisterRule::Offset(offset) => snapshot.word(frame.wrapping_add_signed(offset)),
            RegisterRule::ValOffset(offset) => Some(frame.wrapping_add_signed(offset)),
            RegisterRule::Register(other) => value(other),
            RegisterRule::SameValue => value(*register),
            _ => None,
        };
    }
    Some(caller)
}

/// The caller's registers, if `rbp` points to its saved value and to the return address.
fn by_frame_pointer(snapshot: &Snapshot, own: Registers) -> Option<Registers> {
    let (frame, mut caller) = (own[RBP].filter(|_| own[RBP] >= own[RSP])?, Registers::default());
    caller[RBP] = Some(snapshot.word(frame)?);
    (caller[RIP], caller[RSP]) = (snapshot.word(frame + WORD), Some(frame + 2 * WORD));
    Some(caller)
}

/// The caller's registers, for code that saves none and has only a few words on the stack.
fn by_scanning(snapshot: &Snapshot, own: Registers) -> Option<Registers> {
    let (top, mut caller) = (own[RSP]?, own);
    let is_return = |address| snapshot.is_code(address) && !snapshot.is_in_vdso(address);
    let mut slots = (0..STUB_WORDS).map(|index| top.wrapping_add(index * WORD));
    let slot = slots.find(|slot| snapshot.word(*slot).is_some_and(is_return))?;
    (caller[RIP], caller[RSP]) = (snapshot.word(slot), Some(slot + WORD));
    Some(caller)
}

/// The registers of the code that a signal has interrupted, from the `ucontext_t` on the stack.
fn by_signal_frame(snapshot: &Snapshot, own: Registers) -> Option<Registers> {
    use libc::{REG_R8, REG_R9, REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15};
    use libc::{REG_RAX, REG_RBP, REG_RBX, REG_RCX, REG_RDI, REG_RDX, REG_RIP, REG_RSI, REG_RSP};
    let saved = own[RSP]?.wrapping_add(std::mem::offset_of!(libc::ucontext_t, uc_mcontext) as u64);
    let indices = [
        REG_RAX, REG_RDX, REG_RCX, REG_RBX, REG_RSI, REG_RDI, REG_RBP, REG_RSP, REG_R8, REG_R9,
        REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15, REG_RIP,
    ];
    Some(indices.map(|index| snapshot.word(saved.wrapping_add(index as u64 * WORD))))
}

/// An address within the current instruction of each frame, the innermost first. The vDSO's frames
/// are left out. The shim has none, since it returns to the program for a call that may wait.
pub fn addresses(snapshot: &Snapshot, rule_at: &dyn Fn(u64) -> Option<Rule>) -> Vec<u64> {
    let mut addresses = Vec::new();
    let mut next = snapshot.registers.map(numbered);
    // In a call or a system call, `rip` may be in the next line already, or in the next function.
    let mut is_in_call = snapshot.registers.is_some_and(|it| it.orig_rax.cast_signed() >= 0);
    while let Some(own) = next.filter(|_| addresses.len() < FRAMES_MAX)
        && let Some(address) = own[RIP].map(|rip| rip.wrapping_sub(is_in_call.into()))
        && snapshot.is_code(address)
    {
        is_in_call = true;
        if snapshot.is_in_vdso(address) {
            next = by_scanning(snapshot, own);
            continue;
        }
        addresses.push(address);
        next = match rule_at(address) {
            Some(Rule::Row(row)) => by_row(snapshot, own, &row),
            Some(Rule::SignalFrame) => {
                is_in_call = false;
                by_signal_frame(snapshot, own)
            }
            None => by_frame_pointer(snapshot, own),
        };
    }
    addresses
}
