//! The registers of a stopped thread.
//!
//! Linux has three peculiarities here. The number of the current system call is a register set of
//! its own. `x0` is both the first argument of a call and its result, so Linux keeps a copy of that
//! argument, which ptrace can't set: seccomp filters see the copy, and a restarted call gets it.
//! And at the entry and the exit of `PTRACE_SYSCALL`, `x7` is neither read nor written.

use nix::{Result, libc};
use zerocopy::IntoBytes;

use crate::linux::sys::{read_register_set, write_register_set};
use crate::linux::tracee::{ProcFile, Tracee};

/// The kind of the register set with all floating-point and vector registers.
pub const VECTOR_REGISTERS: i32 = libc::NT_PRFPREG;
/// Whether a system call that replaces another one at its entry is like one of the thread itself.
/// Here, a container's filter would judge it by the first argument of the replaced call.
pub const CAN_REPLACE_ANY_CALL: bool = false;

const NT_ARM_SYSTEM_CALL: i32 = 0x404;
const NT_ARM_SVE: i32 = 0x405;
/// The flag of that set's header which says that the registers of SVE are in use.
const SVE_PT_REGS_SVE: u32 = 1;
/// The mask of the bits of `pstate` that instructions set: N, Z, C and V.
pub(super) const CONDITION_FLAGS: u64 = 0xf000_0000;
/// The results by which Linux restarts an interrupted call.
const RESTARTS: std::ops::RangeInclusive<i64> = -516..=-512;

// The indices in `CoreRegisters`. Those of `x0` to `x30` are their numbers.
const HIDDEN: usize = 7;
const NEXT_CALL: usize = 8;
/// The register in which the loop for injected calls leaves a result.
const INJECTED_RESULT: usize = 9;
/// The register from which that loop takes the first argument of its own call.
const ARGUMENT_OF_LOOP: usize = 10;
const FRAME_POINTER: usize = 29;
const LINK: usize = 30;
const SP: usize = 31;
const PC: usize = 32;
pub(super) const PSTATE: usize = 33;

/// The program counter, the flags, the stack pointer and the general registers.
pub type State = [u64; 34];
/// The registers in the order of a core file, which is that of `user_regs_struct`.
pub type CoreRegisters = [u64; 34];

/// The general registers of a stopped thread, and the number of its system call.
#[derive(Clone, Copy)]
pub struct Registers {
    pub(super) all: CoreRegisters,
    call: i32,
    has_64_bits: bool,
}

/// The floating-point registers of `tracee`, to be compared.
pub fn floating_point_state(tracee: Tracee) -> Result<impl PartialEq + use<>> {
    let mut vectors = [0_u128; 32];
    read_register_set(tracee.0, VECTOR_REGISTERS, vectors.as_mut_bytes()).map(|_| vectors)
}

/// The registers that Linux clears at each system call, and that [`Registers`] lacks: those of SVE,
/// if the thread is using them. That feature is hidden, but a build for one processor does not ask.
pub struct ClearedByCalls(Option<Vec<u8>>);

impl ClearedByCalls {
    pub fn of(tracee: Tracee) -> Self {
        let read = || {
            // This is `user_sve_header`. A processor without SVE refuses the request.
            let mut header = [0_u32; 4];
            read_register_set(tracee.0, NT_ARM_SVE, header.as_mut_bytes()).ok()?;
            let [size, _, _, flags] = header;
            let mut set = (flags & SVE_PT_REGS_SVE != 0).then(|| vec![0; size as usize])?;
            read_register_set(tracee.0, NT_ARM_SVE, &mut set).ok().map(|_| set)
        };
        Self(read())
    }

    pub fn store(self, tracee: Tracee) -> Result<()> {
        self.0.map_or(Ok(()), |set| write_register_set(tracee.0, NT_ARM_SVE, &set))
    }
}

impl Registers {
    pub fn of(tracee: Tracee) -> Result<Self> {
        let (mut all, mut call) = ([0; 34], 0);
        let size = read_register_set(tracee.0, libc::NT_PRSTATUS, all.as_mut_bytes())?;
        read_register_set(tracee.0, NT_ARM_SYSTEM_CALL, call.as_mut_bytes())?;
        Ok(Self { all, call, has_64_bits: size == size_of_val(&all) })
    }

    pub fn store(self, tracee: Tracee) -> Result<()> {
        write_register_set(tracee.0, libc::NT_PRSTATUS, self.all.as_bytes())?;
        write_register_set(tracee.0, NT_ARM_SYSTEM_CALL, self.call.as_bytes())
    }

    fn with(mut self, index: usize, value: u64) -> Self {
        self.all[index] = value;
        self
    }

    /// The register `number` of an address, where 31 is the stack pointer.
    pub(super) fn base(&self, number: u16) -> u64 {
        self.all[usize::from(number)]
    }

    /// The register `number` of a value, where 31 is always 0.
    pub(super) fn value(&self, number: u16) -> u64 {
        self.all[..SP].get(usize::from(number)).copied().unwrap_or(0)
    }

    /// Sets the register `number` of a value, where 31 discards it.
    pub(super) fn with_value(self, number: u16, value: u64) -> Self {
        if usize::from(number) < SP { self.with(number.into(), value) } else { self }
    }

    pub fn has_64_bits(&self) -> bool {
        self.has_64_bits
    }

    /// The program counter.
    pub fn pc(&self) -> u64 {
        self.all[PC]
    }

    pub fn with_pc(self, pc: u64) -> Self {
        self.with(PC, pc)
    }

    /// The stack pointer.
    pub fn sp(&self) -> u64 {
        self.all[SP]
    }

    pub fn with_sp(self, sp: u64) -> Self {
        self.with(SP, sp)
    }

    pub fn frame_pointer(&self) -> u64 {
        self.all[FRAME_POINTER]
    }

    /// The return address of a function that has not saved it, if calls leave that in a register.
    pub fn link(&self) -> Option<u64> {
        Some(self.all[LINK])
    }

    /// The number of the system call in which the thread is, or `NO_CALL`.
    pub fn call(&self) -> i64 {
        self.call.into()
    }

    /// Replaces the system call in which the thread is.
    pub fn with_call(self, number: i64) -> Self {
        Self { call: number as i32, ..self }
    }

    /// Chooses the call that the thread makes if it now executes the instruction of system calls.
    pub fn with_next_call(self, number: i64) -> Self {
        self.with(NEXT_CALL, number.cast_unsigned())
    }

    /// The arguments of the system call at whose entry the thread is.
    pub fn arguments(&self) -> [u64; 6] {
        self.all.as_chunks().0[0]
    }

    /// Replaces the first arguments of a system call.
    pub fn with_arguments(mut self, arguments: &[u64]) -> Self {
        self.all[..arguments.len()].copy_from_slice(arguments);
        self
    }

    /// The first argument with which Linux would restart the call that `tracee` has just left.
    pub fn argument_of_restart(&self, tracee: Tracee) -> u64 {
        if self.call < 0 || !RESTARTS.contains(&self.result()) {
            return 0;
        }
        let text = ProcFile::read(tracee.0, "syscall").into_text();
        let argument = text.split(" 0x").nth(1);
        argument.and_then(|digits| u64::from_str_radix(digits, 16).ok()).unwrap_or(0)
    }

    /// What the system call returns that the thread has just left.
    pub fn result(&self) -> i64 {
        self.all[0].cast_signed()
    }

    pub fn with_result(self, result: i64) -> Self {
        self.with(0, result.cast_unsigned())
    }

    /// Takes the stack from the new thread `child`. Its thread-local storage is another register
    /// set.
    pub fn with_memory_of(self, child: Registers) -> Self {
        self.with_sp(child.sp())
    }

    /// Takes from the registers at a `later` stop what ptrace hides at the exit of a system call.
    pub fn with_hidden_of(self, later: Registers) -> Self {
        self.with(HIDDEN, later.all[HIDDEN])
    }

    /// Moves the thread to the loop for injected calls at `address`. Its next trapped call gets
    /// `first_argument`.
    pub fn in_injection_loop(self, address: u64, first_argument: u64) -> Self {
        self.with_pc(address).with(ARGUMENT_OF_LOOP, first_argument)
    }

    /// The result of the last injected call, for a thread that has stopped in the loop.
    pub fn injected_result(&self) -> i64 {
        self.all[INJECTED_RESULT].cast_signed()
    }

    /// Whether a single step from `earlier` has done only a part of one instruction.
    pub fn is_within_instruction(&self, _earlier: &Registers) -> bool {
        false
    }

    pub fn state(&self) -> State {
        let mut state = self.with(PSTATE, self.all[PSTATE] & CONDITION_FLAGS).all;
        state.rotate_left(PC);
        state
    }

    pub fn for_core_file(&self) -> CoreRegisters {
        self.all
    }
}
