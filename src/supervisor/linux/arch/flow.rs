//! The kinds of control flow, for all processors.

/// How an instruction passes control on.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Flow {
    /// The instruction has one successor, which a single step reaches.
    Direct,
    /// The instruction is a conditional branch to one of these two addresses.
    Branch([u64; 2]),
    Call,
    IndirectCall,
    IndirectJump,
    Return,
    /// The instruction makes a system call.
    SystemCall {
        /// The address of the next instruction.
        next: u64,
    },
    /// The instruction can't be single-stepped: the step would show in its result, or do only one
    /// of its iterations.
    Unsteppable {
        /// The address of the next instruction.
        next: u64,
    },
}
