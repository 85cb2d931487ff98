//! Walks a stack by call frame information, or else by frame pointers.

use gimli::{CfaRule, Register, RegisterRule, UnwindTableRow};
use nix::libc;

use super::call_frames::Rule;
use super::snapshot::Snapshot;
use crate::linux::arch::frames::{
    self, FRAME_POINTER, Frame, PROGRAM_COUNTER, RETURN_ADDRESS, STACK_POINTER,
};

/// The most frames of a stack that are unwound.
const FRAMES_MAX: usize = 256;
const WORD: u64 = 8;
/// The most words that the vDSO or a stub of the linker has on the stack, with its return address.
const STUB_WORDS: u64 = 5;

const FP: usize = FRAME_POINTER.0 as usize;
const SP: usize = STACK_POINTER.0 as usize;
const RA: usize = RETURN_ADDRESS.0 as usize;
const PC: usize = PROGRAM_COUNTER;
const UNKNOWN: Frame = [None; PC + 1];

/// The caller's registers, by a row of call frame information.
fn by_row(snapshot: &Snapshot, own: Frame, row: &UnwindTableRow<usize>) -> Option<Frame> {
    let value = |register: Register| *own.get(usize::from(register.0))?;
    let &CfaRule::RegisterAndOffset { register, offset } = row.cfa() else {
        // Expressions describe functions that realign their stack, and the linker's stubs.
        return match row.register(FRAME_POINTER) {
            Some(_) => by_frame_pointer(snapshot, own),
            None => of_stub(snapshot, own),
        };
    };
    let frame = value(register)?.wrapping_add_signed(offset);
    let mut caller = own;
    (caller[SP], caller[RA]) = (Some(frame), frames::link(&own));
    for (register, rule) in row.registers().filter(|(register, _)| *register <= RETURN_ADDRESS) {
        caller[usize::from(register.0)] = match *rule {
            RegisterRule::Offset(offset) => snapshot.word(frame.wrapping_add_signed(offset)),
            RegisterRule::ValOffset(offset) => Some(frame.wrapping_add_signed(offset)),
            RegisterRule::Register(other) => value(other),
            RegisterRule::SameValue => value(*register),
            _ => None,
        };
    }
    caller[PC] = caller[RA].take();
    Some(caller)
}

/// The caller's registers, if the frame pointer points to its saved value and to the return
/// address.
fn by_frame_pointer(snapshot: &Snapshot, own: Frame) -> Option<Frame> {
    let (frame, mut caller) = (own[FP].filter(|_| own[FP] >= own[SP])?, UNKNOWN);
    caller[FP] = Some(snapshot.word(frame)?);
    (caller[PC], caller[SP]) = (snapshot.word(frame + WORD), Some(frame + 2 * WORD));
    Some(caller)
}

/// The caller's registers, for code that saves none and has at most a few words on the stack.
fn of_stub(snapshot: &Snapshot, own: Frame) -> Option<Frame> {
    let (top, mut caller) = (own[SP]?, own);
    if frames::link(&own).is_some() {
        caller[PC] = caller[RA].take();
        return Some(caller);
    }
    let is_return = |address| snapshot.is_code(address) && !snapshot.is_in_vdso(address);
    let mut slots = (0..STUB_WORDS).map(|index| top.wrapping_add(index * WORD));
    let slot = slots.find(|slot| snapshot.word(*slot).is_some_and(is_return))?;
    (caller[PC], caller[SP]) = (snapshot.word(slot), Some(slot + WORD));
    Some(caller)
}

/// The registers of the code that a signal has interrupted, from the `ucontext_t` on the stack.
fn by_signal_frame(snapshot: &Snapshot, own: Frame) -> Option<Frame> {
    let top = own[SP]?;
    Some(frames::offsets_in_signal_frame().map(|offset| snapshot.word(top.wrapping_add(offset))))
}

/// An address within the current instruction of each frame, the innermost first. The vDSO's frames
/// are left out. The shim has none, since it returns to the program for a call that may wait.
pub fn addresses(snapshot: &Snapshot, rule_at: &dyn Fn(u64) -> Option<Rule>) -> Vec<u64> {
    let mut addresses = Vec::new();
    let mut next = snapshot.registers.map(frames::innermost);
    // After a call or a system call, the next instruction may be of another line or function.
    let mut is_in_call = snapshot.registers.is_some_and(|it| it.call() >= 0);
    while let Some(own) = next.filter(|_| addresses.len() < FRAMES_MAX)
        && let Some(address) = own[PC].map(|pc| pc.wrapping_sub(is_in_call.into()))
        && snapshot.is_code(address)
    {
        is_in_call = true;
        if snapshot.is_in_vdso(address) {
            next = of_stub(snapshot, own);
            continue;
        }
        addresses.push(address);
        let is_trampoline =
            frames::SIGNALS_RETURN_TO_VDSO && snapshot.is_in_vdso_of_kernel(address);
        let is_of_file = snapshot.position_in_file(address).is_some();
        // glibc's `clone` has no call frame information at its system call.
        let is_in_clone = addresses.len() == 1
            && snapshot.registers.is_some_and(|it| it.call() == libc::SYS_clone);
        next = match rule_at(address).or(is_trampoline.then_some(Rule::SignalFrame)) {
            Some(Rule::Row(row)) => by_row(snapshot, own, &row),
            Some(Rule::SignalFrame) => {
                is_in_call = false;
                by_signal_frame(snapshot, own)
            }
            None if is_of_file && (frames::link(&own).is_some() || is_in_clone) => {
                of_stub(snapshot, own)
            }
            None => by_frame_pointer(snapshot, own),
        };
    }
    addresses
}
