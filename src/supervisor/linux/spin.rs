//! Recognises a thread that spins on memory, and stops it at a reproducible point.
//!
//! The watchdog interrupts a thread that has long made no system call, at a point that differs from
//! run to run. If single steps lead back to the same registers and memory, the thread is in a cycle
//! that it can't leave by itself. It is left in the least state of that cycle, which does not
//! depend on when it was interrupted. Otherwise the steps are only a slow way to run it.
//!
//! A cycle may take a lock to read its condition, and no other thread could change that if the
//! thread were left with the lock. So the least state is one of those in which locks seem free.
//! A semaphore is not recognised as such a lock, so the thread may be left with it.

use std::collections::{BTreeMap, BTreeSet};

use nix::Result;
use seedbed_support::small::SmallMap;

use super::arch::{Flow, OPERAND_MAX, Registers, State, floating_point_state};
use super::behaviours::Behaviours;
use super::breakpoints::Breakpoints;
use super::tracee::Tracee;

/// The size in bytes of the aligned blocks in which memory is compared.
const BLOCK: u64 = 64;

/// For each breakpoint, the registers with which a thread has last passed it, and how often in a
/// row. A thread that spins through a breakpoint stops too often for the watchdog to notice it.
#[derive(Default)]
pub(super) struct Repetitions(BTreeMap<u64, (State, u32)>);

impl Repetitions {
    /// Counts a pass with `registers`, and returns whether a probe is worth its cost now.
    pub fn are_suspicious(&mut self, registers: &Registers) -> bool {
        let state = registers.state();
        let count = match self.0.get(&registers.pc()) {
            Some((last, count)) if *last == state => count + 1,
            _ => 0,
        };
        self.0.insert(registers.pc(), (state, count));
        matches!(count, 16 | 256)
    }
}

/// How far a probe single-steps a thread.
#[derive(Clone, Copy)]
pub(super) struct Reach<'a> {
    /// The most instructions of a cycle.
    pub steps: usize,
    /// The breakpoints that the thread may pass uncounted. Such a probe must begin at the same
    /// instruction in each run.
    pub passed: Option<&'a Repetitions>,
}

/// The memory that a spinning thread uses: each block's address and contents.
pub(super) struct Spin(Vec<(u64, Vec<u8>)>);

impl Spin {
    fn of(tracee: Tracee, blocks: &BTreeSet<u64>) -> Self {
        let read = |block: &u64| Some((*block, tracee.read(*block, BLOCK as usize).ok()?));
        Self(blocks.iter().filter_map(read).collect())
    }

    pub fn has_changed(&self, tracee: Tracee) -> bool {
        self.0.iter().any(|(block, bytes)| tracee.read(*block, bytes.len()).as_ref() != Ok(bytes))
    }
}

/// The result of single-stepping a thread to find out whether it spins.
pub(super) enum Probe {
    /// The thread spins until this memory changes.
    Spins(Spin),
    /// The thread seems to make progress, or is in an endless loop.
    Computes,
    /// The thread has stopped for another reason, with this wait status.
    Stopped(i32),
}

/// One iteration of a loop in which a thread may be spinning.
#[derive(Default)]
struct Round {
    /// The registers before each instruction of the iteration.
    states: Vec<State>,
    /// The addresses of the blocks that hold the instructions' operands, or the top of the stack.
    blocks: BTreeSet<u64>,
    /// Whether an instruction of the iteration has an operand in readable memory.
    has_operand: bool,
    /// For the address of each atomic variable, the indices of its atomic instructions.
    atomics: SmallMap<u64, Vec<usize>>,
    /// For the address of each watched variable, its lowest byte before each instruction.
    values: BTreeMap<u64, Vec<u8>>,
}

impl Round {
    /// The number of watched variables that seem to be held locks before the instruction `index`.
    fn held_locks(&self, index: usize) -> usize {
        let is_held = |(address, values): &(&u64, &Vec<u8>)| {
            let free = match self.atomics.get(address).map(Vec::as_slice) {
                // A plain store releases such a lock.
                Some(&[acquisition]) => values.get(acquisition),
                _ => values.iter().min(),
            };
            values.get(index) != free
        };
        self.values.iter().filter(is_held).count()
    }
}

/// Single-steps `tracee` until its registers are as they were, within `reach`, and reads the
/// `watched` variables. If the registers don't recur, the inner error is the result of the probe.
fn go_round(
    tracee: Tracee,
    breakpoints: &Breakpoints,
    reach: Reach<'_>,
    watched: &[u64],
) -> Result<std::result::Result<Round, Probe>> {
    let (mut round, mut has_sequence) = (Round::default(), false);
    loop {
        let registers = Registers::of(tracee)?;
        if round.states.first() == Some(&registers.state()) {
            return Ok(Ok(round));
        }
        let instruction = breakpoints.instruction(tracee, registers.pc()).filter(|instruction| {
            !matches!(instruction.flow(), Flow::SystemCall { .. } | Flow::Unsteppable { .. })
                && !instruction.has_hidden_operand()
                && (reach.passed.is_some_and(|it| it.0.contains_key(&registers.pc()))
                    || !breakpoints.contains(registers.pc()))
                && round.states.len() < reach.steps
        });
        let Some(instruction) = instruction else { return Ok(Err(Probe::Computes)) };
        // The thread may have been interrupted within such a sequence, where no step ends again.
        if instruction.begins_sequence() && !std::mem::replace(&mut has_sequence, true) {
            round = Round::default();
        }
        round.states.push(registers.state());
        let operand = instruction.operand_address(&registers);
        if let Some(address) = operand.filter(|_| instruction.is_atomic()) {
            round.atomics.entry(address).or_default().push(round.states.len() - 1);
        }
        for &address in watched {
            round.values.entry(address).or_default().push(tracee.read_value(address).unwrap_or(0));
        }
        round.has_operand =
            round.has_operand || operand.is_some_and(|it| tracee.read(it, 1).is_ok());
        for address in operand.into_iter().chain([registers.sp()]) {
            let ends = [address, address.wrapping_add(OPERAND_MAX)];
            round.blocks.extend(ends.map(|end| end / BLOCK * BLOCK));
        }
        if let Some(status) = breakpoints.step(tracee, registers.pc())? {
            return Ok(Err(Probe::Stopped(status)));
        }
    }
}

/// Finds out whether `tracee` spins in a cycle within `reach`.
pub(super) fn probe(
    tracee: Tracee,
    breakpoints: &Breakpoints,
    reach: Reach<'_>,
    behaviours: &Behaviours,
) -> Result<Probe> {
    let floats = || floating_point_state(tracee);
    let first = match go_round(tracee, breakpoints, reach, &[])? {
        Ok(round) if round.has_operand => round,
        // No other thread could end this loop.
        Ok(_) => return Ok(Probe::Computes),
        Err(probe) => return Ok(probe),
    };
    let memory = Spin::of(tracee, &first.blocks);
    let floats_before = floats()?;
    let locks = if behaviours.spins_wait_outside_locks {
        Vec::from_iter(first.atomics.into_keys())
    } else {
        Vec::new()
    };
    let second = match go_round(tracee, breakpoints, reach, &locks)? {
        Ok(second) if second.states == first.states => second,
        Ok(_) => return Ok(Probe::Computes),
        Err(probe) => return Ok(probe),
    };
    if memory.has_changed(tracee) || floats()? != floats_before {
        return Ok(Probe::Computes);
    }
    let rank = |index: &usize| (second.held_locks(*index), first.states[*index]);
    let least = (0..first.states.len()).min_by_key(rank).unwrap_or(0);
    for [address, ..] in &first.states[..least] {
        if let Some(status) = breakpoints.step(tracee, *address)? {
            return Ok(Probe::Stopped(status));
        }
    }
    Ok(Probe::Spins(Spin::of(tracee, &first.blocks)))
}
