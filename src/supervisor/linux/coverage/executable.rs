//! The coverage of one executable, with its libraries.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use nix::Result;
use seedbed_support::small::SmallMap;

use super::code::{Code, Entry, Found};
use super::optimisation::Optimisation;
use super::sharing::{Pass, Sharing, Use};
use super::{Progress, Target};
use crate::linux::arch::{HAS_OUTLINE_ATOMICS, Registers};
use crate::linux::mappings::FilePosition;
use crate::linux::sites::{self, Location};
use crate::linux::symbols::Symbols;
use crate::preemption::{SyncPoint, is_of_runtime, is_outline_atomic};
use crate::{Site, SiteKind};

/// The most passes of one synchronising instruction that are observed in a round.
const SYNCHRONISING_PASSES_MAX: u32 = 2_000;
/// The most passes of one plain load or store that are observed in a round.
const PLAIN_PASSES_MAX: u32 = 12;
/// The most passes of all plain loads and stores that are observed in a round.
const PLAIN_BUDGET: u32 = 4_000;
/// The number of synchronising passes without a new point, after which none is observed until there
/// is new code or a new process.
const PATIENCE: u32 = 2_000;
/// Parts of the names of the C library's functions whose passes are observed. Its other atomic
/// instructions, such as those of `malloc`, guard nothing of the program.
const LOCKS: [&str; 6] = ["_barrier_", "_cond_", "_mutex_", "_rwlock_", "_spin_", "sem_"];
/// The most frames of a thread from before the coverage that get a breakpoint.
const EARLIER_FRAMES_MAX: usize = 64;

/// An instruction that is a preemption point if it is executed.
#[derive(Clone)]
struct Candidate {
    found: Found,
    position: FilePosition,
    state: State,
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Unexecuted,
    /// The instruction's first operand was on the stack or constant, so it is no point.
    Private,
    /// The instruction is a point whose passes are not observed.
    Executed,
    /// The instruction is a plain load or store, in code that has seemed unoptimised so far.
    Unoptimised(Use),
    /// The instruction is a point, of which so many `passes` have been observed in this round.
    Observed {
        how: Use,
        passes: u32,
    },
}

/// The instructions that the processes of one executable have run, and how threads pass them.
#[derive(Clone, Default)]
pub(in crate::linux) struct Executable {
    code: Code,
    watches_goroutines: bool,
    candidates: BTreeMap<u64, Candidate>,
    /// The candidates whose passes are observed, or may be in a later round.
    observed: Vec<Location>,
    /// How often the `observed` candidates have come to need their breakpoints again.
    renewals: u32,
    sharing: Sharing,
    symbols: SmallMap<Arc<Path>, Arc<Symbols>>,
    plain_passes: u32,
    /// The number of synchronising passes since the last new point, new code or new process.
    stale_passes: u32,
    optimisation: Optimisation,
    /// The number of stops that coverage has caused.
    pub stops: u32,
    /// The number of stops after which coverage finds no further code.
    stops_max: u32,
}

impl Executable {
    pub fn new(stops_max: u32) -> Self {
        Self { stops_max, ..Self::default() }
    }

    pub fn is_exhausted(&self) -> bool {
        self.stops >= self.stops_max
    }

    pub fn begin_round(&mut self) {
        self.plain_passes = 0;
        self.renewals += 1;
        self.sharing.begin_round();
        for Location { address, .. } in &self.observed {
            let candidate = &self.candidates[address];
            let how = match candidate.state {
                State::Observed { how, .. } => how,
                State::Unoptimised(how) if !self.is_unoptimised(candidate) => how,
                _ => continue,
            };
            let state = State::Observed { how, passes: 0 };
            self.candidates.entry(*address).and_modify(|candidate| candidate.state = state);
        }
    }

    fn is_observed(&self, state: State) -> bool {
        match state {
            State::Unexecuted => true,
            State::Private | State::Executed | State::Unoptimised(_) => false,
            _ if self.stale_passes >= PATIENCE => false,
            State::Observed { how, passes } if how.is_synchronising => {
                passes < SYNCHRONISING_PASSES_MAX
            }
            State::Observed { passes, .. } => {
                passes < PLAIN_PASSES_MAX && self.plain_passes < PLAIN_BUDGET
            }
        }
    }

    /// Whether the coverage needs a breakpoint at `address`.
    pub fn is_watched(&self, address: u64) -> bool {
        !self.is_exhausted()
            && (self.candidates.get(&address).is_some_and(|it| self.is_observed(it.state))
                || self.code.is_watched(address))
    }

    fn renew_patience(&mut self) {
        self.renewals += u32::from(std::mem::take(&mut self.stale_passes) >= PATIENCE);
    }

    /// Begins to follow the thread of `target`, and returns its number.
    pub fn add_thread(&mut self, target: &mut Target<'_>) -> Result<usize> {
        let registers = Registers::of(target.tracee)?;
        let mut addresses = vec![registers.pc()];
        target.unwinder.unwind(target.tracee, &registers, &mut |return_address, _| {
            addresses.push(return_address);
            addresses.len() < EARLIER_FRAMES_MAX
        });
        for address in addresses {
            self.code.watch(target, Entry { address, has_known_caller: false });
        }
        if !self.watches_goroutines {
            self.watch_goroutines(target, registers.pc());
        }
        self.explore(target);
        Ok(self.sharing.add_thread())
    }

    /// Asks for a breakpoint at each of the program's own functions, if the file with the code at
    /// `address` is a Go program. A goroutine that waits is on the stack of no thread, so it is
    /// found when it calls one of them.
    fn watch_goroutines(&mut self, target: &mut Target<'_>, address: u64) {
        let Some(position) = target.locate(address) else { return };
        let symbols = Symbols::of(&position.path);
        if !symbols.is_go {
            return;
        }
        self.watches_goroutines = true;
        let base = address.wrapping_sub(symbols.address(position.offset));
        for function in symbols.own_go_functions() {
            let address = base.wrapping_add(function);
            self.code.watch(target, Entry { address, has_known_caller: false });
        }
    }

    /// Sets the breakpoints that the process of `target` needs before it runs freely.
    pub fn set_breakpoints(&mut self, target: &mut Target<'_>) {
        let Progress { offered, renewals, .. } = target.progress;
        if *offered == 0 {
            self.renew_patience();
        }
        let renewed = if *renewals == self.renewals { &[][..] } else { &self.observed };
        for &Location { address, code } in self.code.wanted[*offered..].iter().chain(renewed) {
            if self.is_watched(address) {
                target.breakpoints.insert(target.tracee, address, code);
            }
        }
        (*offered, *renewals) = (self.code.wanted.len(), self.renewals);
    }

    /// Decodes the code that has been reached, and takes its candidates.
    fn explore(&mut self, target: &mut Target<'_>) {
        if self.code.explore(target) {
            self.renew_patience();
        }
        for mut found in std::mem::take(&mut self.code.found) {
            // A thread can't step over a breakpoint at a system call, but over one after it.
            if found.kind == SiteKind::SystemCall
                && let Some((location, kind)) = found.follower.take()
            {
                let after =
                    Found { location, kind, instruction: found.instruction.clone(), ..found };
                self.add_candidate(target, after, State::Unexecuted);
            }
            let is_call = found.kind == SiteKind::SystemCall;
            self.add_candidate(
                target,
                found,
                if is_call { State::Executed } else { State::Unexecuted },
            );
        }
    }

    fn add_candidate(&mut self, target: &mut Target<'_>, found: Found, state: State) {
        if let Some(position) = target.locate(found.location.address) {
            let path = &position.path;
            self.symbols.entry(path.clone()).or_insert_with(|| Symbols::of(path));
            self.code.wanted.push(found.location);
            let address = found.location.address;
            if found.kind == SiteKind::Atomic
                && let Some(function) = self.function_at(&position)
            {
                self.optimisation.note_instruction(&function, address);
            }
            self.candidates.entry(address).or_insert(Candidate { found, position, state });
        }
    }

    fn function_at(&self, position: &FilePosition) -> Option<String> {
        let symbols = &self.symbols[&position.path];
        symbols.function(symbols.address(position.offset))
    }

    fn is_in_atomic_access(&self, position: &FilePosition) -> bool {
        let symbols = &self.symbols[&position.path];
        symbols.is_in_atomic_access(symbols.address(position.offset))
    }

    fn is_unoptimised(&self, Candidate { found, position, .. }: &Candidate) -> bool {
        self.function_at(position)
            .is_some_and(|function| self.optimisation.rules_out(&function, found.location.address))
    }

    /// The state of `candidate`, which a thread with `registers` executes for the first time.
    fn classify(
        &self,
        target: &Target<'_>,
        Candidate { found, position, .. }: &Candidate,
        registers: &Registers,
    ) -> State {
        let symbols = &self.symbols[&position.path];
        let offset = symbols.address(position.offset);
        let is_lock = || {
            let is_shared_by_locks = HAS_OUTLINE_ATOMICS && found.kind == SiteKind::Atomic;
            symbols.function(offset).map_or(is_shared_by_locks, |name| {
                LOCKS.iter().any(|part| name.contains(part)) || is_outline_atomic(&name)
            })
        };
        let is_synchronising = !matches!(found.kind, SiteKind::Load | SiteKind::Store)
            || found.instruction.is_ordered()
            || self.is_in_atomic_access(position);
        let operand = found.instruction.operand_address(registers);
        let is_constant = operand.is_some_and(|it| target.unwinder.mappings.is_constant(it));
        match found.kind {
            SiteKind::Load if is_constant => State::Private,
            _ if !is_synchronising && found.instruction.is_on_stack(registers) => State::Private,
            SiteKind::Load | SiteKind::Store | SiteKind::Atomic
                if is_of_runtime(&position.path.to_string_lossy(), None)
                    && !(is_synchronising && is_lock()) =>
            {
                State::Executed
            }
            kind => {
                let how = Use { writes: kind != SiteKind::Load, is_synchronising };
                State::Observed { how, passes: 0 }
            }
        }
    }

    /// Notes that the thread with the number `thread` has stopped at a breakpoint with `registers`,
    /// and executes that instruction next.
    pub fn visit(&mut self, target: &mut Target<'_>, thread: usize, registers: &Registers) {
        let address = registers.pc();
        if !self.is_watched(address) {
            return;
        }
        self.stops += 1;
        self.code.note_arrival(address);
        self.explore(target);
        let Some(candidate) = self.candidates.get(&address) else { return };
        let mut state = candidate.state;
        if state == State::Unexecuted {
            state = self.classify(target, candidate, registers);
            let is_observed = matches!(state, State::Observed { .. });
            self.observed.extend(is_observed.then_some(candidate.found.location));
        }
        if let State::Observed { how, passes: 0 } = state
            && !how.is_synchronising
            && self.is_unoptimised(candidate)
        {
            state = State::Unoptimised(how);
        } else if let State::Observed { passes, .. } = &mut state
            && candidate.found.kind == SiteKind::AfterSystemCall
            && address != target.handover.next
        {
            *passes += 1;
            self.stale_passes += 1;
        } else if let State::Observed { how, passes } = state {
            state = State::Observed { how, passes: passes + 1 };
            let Found { instruction, kind, variable, .. } = &candidate.found;
            let has_operand = *kind != SiteKind::AfterSystemCall;
            let operand =
                variable.or(instruction.operand_address(registers)).filter(|_| has_operand);
            let callers =
                how.is_synchronising.then(|| target.unwinder.callers(target.tracee, registers));
            if matches!(kind, SiteKind::Load | SiteKind::Store)
                && let Some(callers) = callers.as_ref().filter(|it| !it.names.is_empty())
                && (!instruction.is_ordered() || self.is_in_atomic_access(&candidate.position))
            {
                self.optimisation.note_call(&callers.names[0], callers.addresses[0]);
            }
            let follows_wake_up = !has_operand && !target.handover.has_waited;
            let pass = Pass {
                follows_wake_up,
                thread,
                address,
                callers: callers.unwrap_or_default(),
                how,
                operand,
            };
            if self.sharing.note(&mut target.progress.history, pass) {
                self.renew_patience();
            }
            *(if how.is_synchronising {
                &mut self.stale_passes
            } else {
                &mut self.plain_passes
            }) += 1;
        }
        self.note_outline_atomic(target, registers);
        self.candidates.entry(address).and_modify(|candidate| candidate.state = state);
    }

    /// If a thread with `registers` is in an outline atomic, notes that its caller has that call in
    /// the place of an atomic instruction.
    fn note_outline_atomic(&mut self, target: &mut Target<'_>, registers: &Registers) {
        if let Some(caller) = registers.link()
            && let Some(Candidate { found, position, .. }) = self.candidates.get(&registers.pc())
            && found.kind == SiteKind::Atomic
            && self.function_at(position).is_some_and(|it| is_outline_atomic(&it))
            && let Some(call) = target.locate(caller).filter(|it| it.path == position.path)
            && let Some(function) = self.function_at(&call)
        {
            self.optimisation.note_instruction(&function, caller);
        }
    }

    /// Notes that the thread of `target` has just executed the instruction at `address`.
    pub fn note_step(&mut self, target: &mut Target<'_>, address: u64) -> Result<()> {
        if self.code.is_open_jump(address) {
            self.code.note_jump(target, address, Registers::of(target.tracee)?.pc());
            self.explore(target);
        }
        Ok(())
    }

    /// The site of `candidate` itself, or of its `follower`.
    fn site(&self, candidate: &Candidate, follower: Option<(Location, SiteKind)>) -> Site {
        let Candidate { found, position, .. } = candidate;
        let (location, kind) = follower.unwrap_or((found.location, found.kind));
        let offset = position.offset + (location.address - found.location.address);
        let position = FilePosition { offset, path: position.path.clone() };
        sites::describe(&self.symbols[&position.path], &position, location, kind)
    }

    pub fn sites(&self) -> Vec<Site> {
        let mut sites = Vec::new();
        for candidate in self.candidates.values() {
            if !matches!(candidate.state, State::Unexecuted | State::Private) {
                // A store that follows another one is a point only once.
                sites.pop_if(|last: &mut Site| {
                    last.address == candidate.found.location.address
                        && candidate.found.kind == SiteKind::Store
                });
                sites.push(self.site(candidate, None));
                sites.extend(candidate.found.follower.map(|it| self.site(candidate, Some(it))));
            }
        }
        sites
    }

    pub fn sync_points(&self) -> Vec<SyncPoint> {
        self.sharing.points(&|address| self.site(&self.candidates[&address], None))
    }
}
