//! Finds the instructions that a program executes, and among them the preemption points.
//!
//! New code is single-stepped. Known code runs at full speed, with breakpoints wherever it can lead
//! to new code: at the untaken side of each branch, at each return address, and for a while at each
//! indirect jump. So the cost grows with the amount of code, and not with how long it runs.
//!
//! Code that is generated at run time is left out, since its compiler may move or read it.

use std::collections::{BTreeMap, BTreeSet};

use nix::Result;
use nix::sys::ptrace;

use super::breakpoints::Breakpoints;
use super::instruction::Flow;
use super::mappings::{FilePosition, Mappings};
use super::sites::kind_of;
use super::symbols::Symbols;
use super::tracee::Tracee;
use crate::{Site, SiteKind};

/// An indirect jump keeps its breakpoint until it has led to known code `MISSES` times the square
/// of its number of targets in a row. So a dispatcher keeps it for long, and a linker's stub does
/// not.
const MISSES: u32 = 4;
const MISSES_MAX: u32 = 256;

/// What coverage knows about an instruction whose target varies: an indirect jump or call, or a
/// return to a call from before coverage began.
#[derive(Default)]
struct IndirectJump {
    /// The number of targets that were found, which are the first one and each that was new code.
    targets: u32,
    /// How many more times the jump may lead to known code before its breakpoint is removed.
    misses_left: u32,
}

/// A preemption point whose symbols have not been looked up.
struct Candidate {
    /// The eight bytes at the instruction's address.
    code: u64,
    position: FilePosition,
    kind: SiteKind,
}

/// A breakpoint that coverage needs in each process that has the eight bytes `code` at `address`.
struct WantedBreakpoint {
    address: u64,
    code: u64,
}

/// The instructions that the processes of one program have executed, and the breakpoints that lead
/// to further ones.
#[derive(Default)]
pub(crate) struct Coverage {
    /// Whether the warm-up is over, during which nothing is recorded.
    pub has_begun: bool,
    /// The addresses of the instructions that have been executed.
    known: BTreeSet<u64>,
    /// The return addresses of the calls that have been single-stepped.
    return_addresses: BTreeSet<u64>,
    /// The addresses of the instructions that follow a known system call.
    after_calls: BTreeSet<u64>,
    /// The instructions whose targets vary, by their addresses.
    jumps: BTreeMap<u64, IndirectJump>,
    /// The wanted breakpoints, in the order in which they became necessary. Each process sets those
    /// that are still necessary.
    wanted: Vec<WantedBreakpoint>,
    /// The preemption points that have been found, by their addresses.
    candidates: BTreeMap<u64, Candidate>,
    /// The number of stops that coverage has caused, at breakpoints and after single steps.
    stops: u32,
    /// The number of stops after which coverage finds no further code.
    pub stops_max: u32,
}

/// The state that coverage keeps for one process.
#[derive(Default)]
pub(super) struct Progress {
    mappings: Mappings,
    /// How many entries of `Coverage::wanted` the process has been offered.
    offered: usize,
}

/// A stopped thread, with the breakpoints and the coverage state of its process.
pub(super) struct Target<'a> {
    pub tracee: Tracee,
    pub breakpoints: &'a mut Breakpoints,
    pub progress: &'a mut Progress,
}

impl Coverage {
    pub fn is_exhausted(&self) -> bool {
        self.stops >= self.stops_max
    }

    fn is_watched(&self, address: u64) -> bool {
        !self.is_exhausted()
            && (!self.known.contains(&address)
                || self.jumps.get(&address).is_some_and(|jump| jump.misses_left > 0))
    }

    /// Asks for a breakpoint at `address`, if the instruction there is in a file and may lead to
    /// new code.
    pub(super) fn watch(&mut self, target: &mut Target<'_>, address: u64) {
        if self.is_watched(address)
            && target.progress.mappings.locate(target.tracee, address).is_some()
            && let Some(code) = target.breakpoints.code(target.tracee, address)
        {
            self.wanted.push(WantedBreakpoint { address, code });
        }
    }

    /// Sets the breakpoints that the process of `target` needs before it runs freely.
    pub(super) fn set_breakpoints(&self, target: &mut Target<'_>) {
        for &WantedBreakpoint { address, code } in &self.wanted[target.progress.offered..] {
            if self.is_watched(address) {
                target.breakpoints.insert(target.tracee, address, code);
            }
        }
        target.progress.offered = self.wanted.len();
    }

    /// Single-steps the thread of `target` from a breakpoint through new code, until it can run
    /// freely again.
    ///
    /// Returns the wait status if the thread stops for another reason.
    pub(super) fn explore(&mut self, target: &mut Target<'_>) -> Result<Option<i32>> {
        let tracee = target.tracee;
        let mut registers = ptrace::getregs(tracee.0)?;
        let mut previous =
            self.after_calls.contains(&registers.rip).then_some(SiteKind::SystemCall);
        loop {
            let address = registers.rip;
            self.stops += 1;
            let position = target.progress.mappings.locate(tracee, address);
            let (true, Some(position), Some(instruction)) = (
                self.is_watched(address),
                position,
                target.breakpoints.instruction(tracee, address),
            ) else {
                target.breakpoints.remove(tracee, address);
                return Ok(None);
            };
            let flow = instruction.flow();
            let kind = kind_of(&instruction, instruction.is_shared_store(&registers), previous);
            if let Some((kind, code)) = kind.zip(target.breakpoints.code(tracee, address)) {
                self.candidates.insert(address, Candidate { code, position, kind });
            }
            previous = kind;
            if self.known.insert(address) {
                target.breakpoints.remove(tracee, address);
            }
            if let Flow::SystemCall { next } = flow {
                self.after_calls.insert(next);
            }
            if let Flow::SystemCall { next } | Flow::Unsteppable { next } = flow {
                self.watch(target, next);
                return Ok(None);
            }
            if let Some(status) = target.breakpoints.step(tracee, address)? {
                // A signal has come first, or the instruction is emulated.
                self.known.remove(&address);
                self.watch(target, address);
                return Ok(Some(status));
            }
            registers = ptrace::getregs(tracee.0)?;
            self.watch_successors(target, address, flow, &registers)?;
        }
    }

    /// Asks for breakpoints at the other successors of the instruction at `address`, which has just
    /// been executed.
    fn watch_successors(
        &mut self,
        target: &mut Target<'_>,
        address: u64,
        flow: Flow,
        registers: &nix::libc::user_regs_struct,
    ) -> Result<()> {
        if let Flow::Branch(sides) = flow {
            let untaken = if sides[0] == registers.rip { sides[1] } else { sides[0] };
            self.watch(target, untaken);
        }
        if matches!(flow, Flow::Call | Flow::IndirectCall) {
            let return_address: u64 = target.tracee.read_value(registers.rsp)?;
            if self.return_addresses.insert(return_address) {
                self.watch(target, return_address);
            }
        }
        // No other breakpoint catches a return to a call that was made before coverage began.
        let is_early_return =
            flow == Flow::Return && !self.return_addresses.contains(&registers.rip);
        let is_first = !self.jumps.contains_key(&address);
        if is_early_return || !is_first || matches!(flow, Flow::IndirectCall | Flow::IndirectJump) {
            let is_new_target = !self.known.contains(&registers.rip)
                && target.progress.mappings.locate(target.tracee, registers.rip).is_some();
            let jump = self.jumps.entry(address).or_default();
            if is_first || is_new_target {
                jump.targets += 1;
                jump.misses_left = MISSES_MAX.min(MISSES * jump.targets.saturating_pow(2));
            } else {
                jump.misses_left -= 1;
            }
        }
        if is_first {
            self.watch(target, address);
        }
        Ok(())
    }

    pub fn sites(&self) -> Vec<Site> {
        let mut files = BTreeMap::new();
        let site = |(address, Candidate { code, position, kind }): (&u64, &Candidate)| {
            let path = &position.path;
            let symbols = files.entry(path.clone()).or_insert_with(|| Symbols::of(path));
            let offset = symbols.address(position.offset);
            Site {
                address: *address,
                code: *code,
                file: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
                offset,
                function: symbols.function(offset),
                kind: *kind,
            }
        };
        self.candidates.iter().map(site).collect()
    }
}
