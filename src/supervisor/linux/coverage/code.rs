//! Finds the code that a program executes, with few stops.
//!
//! When a thread reaches new code, all that must follow is decoded: straight on, through direct
//! jumps, and into and past calls. Breakpoints catch where it can lead to further code: at both
//! sides of each branch, for a while at each indirect jump, and then at the targets of its jump
//! table. So the cost grows with the amount of code, and not with how long it runs.
//!
//! Code that is generated at run time is left out, since its compiler may move or read it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{Target, jump_tables};
use crate::SiteKind;
use crate::linux::arch::{self, Decoded, Flow, Instruction, LENGTH_MAX, Successor};
use crate::linux::sites::{Location, kind_after};
use crate::linux::source_coverage;
use crate::linux::sys::PAGE;

/// An indirect jump keeps its breakpoint until it has led to known code `MISSES` times the square
/// of its number of targets in a row. So a dispatcher keeps it for long, and a callback does not.
const MISSES: u32 = 4;
const MISSES_MAX: u32 = 256;
/// The number of bytes of code that are read at once.
const PIECE: usize = if LENGTH_MAX > 32 { 8 * LENGTH_MAX } else { 256 };

/// An instruction whose target varies: an indirect jump or call, or a return to an unknown caller.
#[derive(Clone)]
struct IndirectJump {
    /// The number of targets that were new code.
    targets: u32,
    /// How many more times the jump may lead to known code before its breakpoint is removed.
    misses_left: u32,
    flow: Flow,
}

/// An address from which code is yet to be decoded.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub address: u64,
    /// Whether the code to which its function returns is known.
    pub has_known_caller: bool,
}

/// A decoded instruction that may be a preemption point.
#[derive(Clone)]
pub(super) struct Found {
    pub location: Location,
    pub instruction: Instruction,
    /// The address of the operand, if that is a static variable.
    pub variable: Option<u64>,
    /// The kind of point that the instruction is, if it is executed and its operand is shared.
    pub kind: SiteKind,
    /// The next instruction, if that is a point because it follows this one.
    pub follower: Option<(Location, SiteKind)>,
}

/// The known code of a program, and the ways out of it.
#[derive(Clone, Default)]
pub(super) struct Code {
    /// The addresses of the counters of source coverage, once they have been looked for. Their
    /// increments are atomic, but synchronise nothing.
    counters: Option<Range<u64>>,
    /// The addresses of the decoded instructions.
    known: BTreeSet<u64>,
    /// The unknown code to which known code can lead, by its addresses.
    frontier: BTreeMap<u64, Entry>,
    jumps: BTreeMap<u64, IndirectJump>,
    /// The first addresses of the functions whose jump tables are watched.
    with_tables: BTreeSet<u64>,
    /// The entries that are decoded before the thread goes on.
    reached: Vec<Entry>,
    /// The instructions that have needed a breakpoint, in this order.
    pub wanted: Vec<Location>,
    /// The possible preemption points that the coverage has yet to take.
    pub found: Vec<Found>,
}

impl Code {
    pub fn is_watched(&self, address: u64) -> bool {
        self.frontier.contains_key(&address) || self.is_open_jump(address)
    }

    /// Whether the instruction at `address` is an indirect jump that may still lead to new code.
    pub fn is_open_jump(&self, address: u64) -> bool {
        self.jumps.get(&address).is_some_and(|jump| jump.misses_left > 0)
    }

    /// Asks for a breakpoint at `entry`, if that is new code of a file. Code that can't have a
    /// breakpoint is taken to be reached.
    pub fn watch(&mut self, target: &mut Target<'_>, entry: Entry) {
        let address = entry.address;
        if !self.frontier.contains_key(&address) && self.is_new(target, address) {
            match target.breakpoints.breakable_code(target.tracee, address) {
                Some(code) => {
                    self.frontier.insert(address, entry);
                    self.wanted.push(Location { address, code });
                }
                None => self.reached.push(entry),
            }
        }
    }

    fn is_new(&self, target: &mut Target<'_>, address: u64) -> bool {
        !self.known.contains(&address) && target.locate(address).is_some()
    }

    /// Notes that a thread has stopped at `address`.
    pub fn note_arrival(&mut self, address: u64) {
        self.reached.extend(self.frontier.remove(&address));
    }

    /// Notes that the open jump at `from` has led to the address `to`.
    pub fn note_jump(&mut self, target: &mut Target<'_>, from: u64, to: u64) {
        let is_new = self.is_new(target, to);
        let jump = self.jumps.get_mut(&from).expect("the jump is open");
        if is_new {
            jump.targets += 1;
            jump.misses_left =
                MISSES_MAX.min(MISSES.saturating_mul(jump.targets.saturating_pow(2)));
            self.reached.push(Entry {
                address: to,
                has_known_caller: matches!(jump.flow, Flow::IndirectCall),
            });
        } else {
            jump.misses_left -= 1;
            if jump.misses_left == 0 && matches!(jump.flow, Flow::IndirectJump) {
                self.watch_jump_tables(target, from);
            }
        }
    }

    /// Asks for breakpoints at the new targets of the jump tables in the function with `address`.
    fn watch_jump_tables(&mut self, target: &mut Target<'_>, address: u64) {
        if let Some(function) = jump_tables::function_around(target, address)
            && self.with_tables.insert(function.start)
        {
            for address in jump_tables::targets(target, &function) {
                self.watch(target, Entry { address, has_known_caller: false });
            }
        }
    }

    /// Decodes all code that must follow what has been reached. Returns whether any is new.
    pub fn explore(&mut self, target: &mut Target<'_>) -> bool {
        let known = self.known.len();
        while let Some(entry) = self.reached.pop() {
            if self.is_new(target, entry.address) {
                self.decode_piece(target, entry);
            }
        }
        self.known.len() > known
    }

    /// Decodes consecutive instructions from `entry` on.
    fn decode_piece(&mut self, target: &mut Target<'_>, entry: Entry) {
        let start = entry.address;
        let read = |length| target.breakpoints.read(target.tracee, start, length);
        let Ok(bytes) = read(PIECE).or_else(|_| read(PAGE - start as usize % PAGE)) else { return };
        let (mut instructions, mut next) = (arch::instructions(start, &bytes), start);
        let mut previous = None;
        let find = || source_coverage::counters(target.tracee).unwrap_or_default();
        let counters = self.counters.get_or_insert_with(find).clone();
        loop {
            let (address, rest) = (next, &bytes[(next - start) as usize..]);
            // A point and its follower must be in the same piece.
            if rest.len() < if previous.is_some() { LENGTH_MAX } else { 2 * LENGTH_MAX } {
                return self
                    .reached
                    .extend((address > start).then_some(Entry { address, ..entry }));
            }
            let decoded = instructions.next().filter(|it| it.successor != Successor::Padding);
            let Some(decoded @ Decoded { variable, .. }) = decoded else { return };
            next = decoded.next;
            let location = Location { address, code: u64::from_le_bytes(rest.as_chunks().0[0]) };
            let is_counter = variable.is_some_and(|it| counters.contains(&it));
            let own = decoded.kind.filter(|_| !is_counter);
            if let Some(kind) = kind_after(previous, &decoded) {
                self.found.last_mut().expect("it is a point").follower = Some((location, kind));
            }
            if !self.known.insert(address) {
                return;
            }
            self.frontier.remove(&address);
            // The instruction after an increment follows the same point.
            previous = if is_counter { previous } else { own };
            let is_constant = variable.is_some_and(|it| target.unwinder.mappings.is_constant(it));
            if let Some(kind) = own.or((decoded.is_load && !is_constant).then_some(SiteKind::Load))
            {
                let instruction = Instruction::decode(address, rest);
                self.found.push(Found { location, instruction, variable, kind, follower: None });
            }
            if !self.follow(target, &decoded, location, entry.has_known_caller) {
                return;
            }
        }
    }

    /// Notes where the instruction at `location` leads. Returns whether the next one must follow.
    fn follow(
        &mut self,
        target: &mut Target<'_>,
        &Decoded { flow, successor, variable, .. }: &Decoded,
        location: Location,
        has_known_caller: bool,
    ) -> bool {
        let is_call = matches!(flow, Flow::Call | Flow::IndirectCall);
        let entry = |address| Entry { address, has_known_caller: has_known_caller || is_call };
        match (flow, successor) {
            (_, Successor::None) => return false,
            (_, Successor::Target(address)) => self.reached.push(entry(address)),
            (_, Successor::NextOr(exit)) => {
                self.watch(target, entry(exit));
                return true;
            }
            (Flow::Branch(sides), _) => {
                sides.into_iter().for_each(|it| self.watch(target, entry(it)))
            }
            // The slot is one of the linker's table, which does not change any more.
            (Flow::IndirectCall | Flow::IndirectJump, _)
                if let Some(slot) =
                    variable.filter(|it| target.unwinder.mappings.is_constant(*it)) =>
            {
                self.reached.extend(target.tracee.read_value(slot).map(entry));
            }
            (Flow::Return, _) if has_known_caller => {}
            (Flow::IndirectCall | Flow::IndirectJump | Flow::Return, _) => {
                let jump = IndirectJump { targets: 0, misses_left: MISSES, flow };
                self.jumps.insert(location.address, jump);
                self.wanted.push(location);
            }
            _ => return true,
        }
        is_call
    }
}
