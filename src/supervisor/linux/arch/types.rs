//! The results of decoding and of traps, which are the same for all processors.

use super::flow::Flow;
use crate::SiteKind;

/// The number that makes Linux skip a system call, and that a thread has outside of one.
pub const NO_CALL: i64 = -1;

/// Where the code goes on after an instruction, as far as its [`Flow`] does not say so.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Successor {
    ByFlow,
    /// The instruction jumps to this address, or calls it.
    Target(u64),
    /// The next instruction follows, unless this one leaves early for this address.
    NextOr(u64),
    /// The instruction is invalid, or raises a signal.
    None,
    /// The bytes may be no instruction, but the padding after a call that does not return.
    Padding,
}

/// An instruction, as far as it is known without the registers.
#[derive(Clone, Copy)]
pub struct Decoded {
    pub address: u64,
    /// The address of the next instruction.
    pub next: u64,
    pub flow: Flow,
    pub successor: Successor,
    /// The kind of preemption point that the instruction is by itself, unless it is only a load.
    pub kind: Option<SiteKind>,
    /// Whether the instruction may be what a compiler makes of an atomic load.
    pub is_load: bool,
    /// The address of the operand, if the instruction itself has that.
    pub variable: Option<u64>,
}

/// A table with the targets of an indirect jump. A target is `base` plus an entry times `scale`.
#[derive(Clone, Copy)]
pub struct JumpTable {
    pub address: u64,
    pub base: u64,
    /// The bytes of an entry.
    pub entry_size: usize,
    pub is_signed: bool,
    pub scale: i64,
    /// The most entries that are read, since the table's length is unknown.
    pub entries_max: usize,
}

/// The code of a function that may have jump tables.
#[derive(Default)]
pub struct JumpTables {
    /// The addresses of the function's instructions, in ascending order.
    pub instructions: Vec<u64>,
    pub tables: Vec<JumpTable>,
}

/// Bytes of a file that are to be replaced, so that their instruction traps.
pub struct Patch {
    /// The position of the bytes in the file.
    pub offset: u64,
    /// The distance from the file's entry point to the bytes, once the file is loaded.
    pub from_entry: u64,
    pub trap: Vec<u8>,
}

/// What the result of an emulated instruction depends on.
#[derive(Clone, Copy, PartialEq)]
pub enum Source {
    /// The processor's counter of time, which runs at 1 GHz.
    Counter,
    Random,
    /// The result describes the processor, and is always the same.
    Fixed,
}

/// Reads bytes of a program's code, as they are without breakpoints.
pub type ReadCode<'a> = &'a dyn Fn(u64, usize) -> nix::Result<Vec<u8>>;
