//! The registers of a stopped thread.

use nix::Result;
use nix::libc::user_regs_struct;
use nix::sys::ptrace::{self, regset::NT_PRFPREG};

use crate::linux::tracee::Tracee;

/// The kind of the register set with all floating-point and vector registers.
pub const VECTOR_REGISTERS: i32 = 0x202;
/// Whether a system call that replaces another one at its entry is like one of the thread itself.
pub const CAN_REPLACE_ANY_CALL: bool = true;
/// The mask of the bits of `eflags` that instructions set, without those for debugging.
const STATUS_FLAGS: u64 = 0xcd5;
const CODE_SEGMENT_64_BITS: u64 = 0x33;

/// The program counter, the flags and the general registers.
pub type State = [u64; 18];
/// The registers in the order of a core file.
pub type CoreRegisters = [u64; 27];

/// The general registers of a stopped thread, and the number of its system call.
#[derive(Clone, Copy)]
pub struct Registers(pub(super) user_regs_struct);

/// The floating-point registers of `tracee`, to be compared.
pub fn floating_point_state(tracee: Tracee) -> Result<impl PartialEq + use<>> {
    ptrace::getregset::<NT_PRFPREG>(tracee.0).map(|it| (it.st_space, it.xmm_space))
}

/// The registers that Linux clears at each system call, and that [`Registers`] lacks. There are
/// none.
pub struct ClearedByCalls;

impl ClearedByCalls {
    pub fn of(_tracee: Tracee) -> Self {
        Self
    }

    pub fn store(self, _tracee: Tracee) -> Result<()> {
        Ok(())
    }
}

impl Registers {
    pub fn of(tracee: Tracee) -> Result<Self> {
        ptrace::getregs(tracee.0).map(Self)
    }

    pub fn store(self, tracee: Tracee) -> Result<()> {
        ptrace::setregs(tracee.0, self.0)
    }

    pub fn has_64_bits(&self) -> bool {
        self.0.cs == CODE_SEGMENT_64_BITS
    }

    /// The program counter.
    pub fn pc(&self) -> u64 {
        self.0.rip
    }

    pub fn with_pc(self, rip: u64) -> Self {
        Self(user_regs_struct { rip, ..self.0 })
    }

    /// The stack pointer.
    pub fn sp(&self) -> u64 {
        self.0.rsp
    }

    pub fn with_sp(self, rsp: u64) -> Self {
        Self(user_regs_struct { rsp, ..self.0 })
    }

    pub fn frame_pointer(&self) -> u64 {
        self.0.rbp
    }

    /// The return address of a function that has not saved it, if calls leave that in a register.
    pub fn link(&self) -> Option<u64> {
        None
    }

    /// The number of the system call in which the thread is, or `NO_CALL`.
    pub fn call(&self) -> i64 {
        self.0.orig_rax.cast_signed()
    }

    /// Replaces the system call in which the thread is.
    pub fn with_call(self, number: i64) -> Self {
        Self(user_regs_struct { orig_rax: number.cast_unsigned(), ..self.0 })
    }

    /// Chooses the call that the thread makes if it now executes the instruction of system calls.
    pub fn with_next_call(self, number: i64) -> Self {
        self.with_result(number)
    }

    /// The arguments of the system call at whose entry the thread is.
    pub fn arguments(&self) -> [u64; 6] {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = self.0;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    /// Replaces the first arguments of a system call.
    pub fn with_arguments(mut self, arguments: &[u64]) -> Self {
        let user_regs_struct { rdi, rsi, rdx, r10, r8, r9, .. } = &mut self.0;
        for (register, argument) in [rdi, rsi, rdx, r10, r8, r9].into_iter().zip(arguments) {
            *register = *argument;
        }
        self
    }

    /// The first argument with which Linux would restart the call that `tracee` has just left.
    pub fn argument_of_restart(&self, _: Tracee) -> u64 {
        self.0.rdi
    }

    /// What the system call returns that the thread has just left.
    pub fn result(&self) -> i64 {
        self.0.rax.cast_signed()
    }

    pub fn with_result(self, result: i64) -> Self {
        Self(user_regs_struct { rax: result.cast_unsigned(), ..self.0 })
    }

    /// Takes the stack and the thread-local storage from the new thread `child`.
    pub fn with_memory_of(self, child: Registers) -> Self {
        let user_regs_struct { rsp, fs_base, .. } = child.0;
        Self(user_regs_struct { rsp, fs_base, ..self.0 })
    }

    /// Takes from the registers at a `later` stop what ptrace hides at the exit of a system call.
    pub fn with_hidden_of(self, _later: Registers) -> Self {
        self
    }

    /// Moves the thread to the loop for injected calls at `address`. Its next trapped call gets
    /// `first_argument`, if the processor does not [allow](CAN_REPLACE_ANY_CALL) any.
    pub fn in_injection_loop(self, address: u64, _first_argument: u64) -> Self {
        self.with_pc(address)
    }

    /// The result of the last injected call, for a thread that has stopped in the loop.
    pub fn injected_result(&self) -> i64 {
        self.0.rbx.cast_signed()
    }

    /// Whether a single step from `earlier` has done only a part of one instruction. A string
    /// instruction takes a step for each element, which it counts in `rcx`.
    pub fn is_within_instruction(&self, earlier: &Registers) -> bool {
        self.0.rip == earlier.0.rip && self.0.rcx != earlier.0.rcx
    }

    pub fn state(&self) -> State {
        let user_regs_struct { rip, rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, .. } = self.0;
        let user_regs_struct { r8, r9, r10, r11, r12, r13, r14, r15, eflags, .. } = self.0;
        let flags = eflags & STATUS_FLAGS;
        [rip, flags, rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
    }

    #[rustfmt::skip]
    pub fn for_core_file(&self) -> CoreRegisters {
        let user_regs_struct {
            r15, r14, r13, r12, rbp, rbx, r11, r10, r9, r8, rax, rcx, rdx, rsi, rdi, orig_rax, rip,
            cs, eflags, rsp, ss, fs_base, gs_base, ds, es, fs, gs,
        } = self.0;
        [
            r15, r14, r13, r12, rbp, rbx, r11, r10, r9, r8, rax, rcx, rdx, rsi, rdi, orig_rax, rip,
            cs, eflags, rsp, ss, fs_base, gs_base, ds, es, fs, gs,
        ]
    }
}
