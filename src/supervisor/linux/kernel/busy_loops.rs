//! Finds the loop in which a thread makes no system call, and ends time slices in the known ones.
//!
//! [`BusyLoops`] explains how a run that needs this still repeats.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use nix::Result;
use nix::time::clock_getcpuclockid;
use seedbed_support::small::SmallMap;

use super::Kernel;
use super::scheduler::Iteration;
use super::thread::{Id, Priority, Thread};
use crate::busy_loops::{BusyLoops, Moment, Observation};
use crate::linux::arch::{self, Flow, Registers};
use crate::linux::sites::{self, Location};
use crate::linux::symbols::Symbols;
use crate::time::SECOND;
use crate::{Failure, Site, SiteKind};

/// The number of single steps in which a loop is looked for.
const PROBE_STEPS: u32 = 8_000;
/// The fewest iterations within these steps by which a loop is recognised. So an iteration may have
/// about 2,600 instructions. Of a longer loop, an inner loop may get the time slices instead. That
/// helps only if the outer loop ends before the inner one is taken to compute.
const ITERATIONS_MIN: u32 = 3;
/// The CPU time without a system call after which a thread is suspected of a busy loop.
const LOOP_TIME: Duration = Duration::from_millis(300);
/// The number of unobserved system calls, such as those of `malloc`, after which the tracer looks
/// at a computation. A thread that makes many of them stops too often for the watchdog.
const CALLS_PER_LOOK: u32 = 256;

/// A search for a loop by single steps, which goes on across unobserved system calls.
struct LoopProbe {
    moment: Moment,
    steps: u32,
    /// The calls since the first step that have not returned, and that the stack does not show.
    depth: i64,
    counts: Counts,
}

/// What the running thread has done in its time slice, since its last observed system call.
#[derive(Default)]
struct Computation {
    unobserved_calls: u32,
    /// The CPU time of the thread's process at the tracer's first look.
    first_cpu_time: Option<Duration>,
    /// The number of probes that have begun.
    probes: u32,
    probe: Option<LoopProbe>,
}

/// The busy loops of one program.
#[derive(Default)]
pub(super) struct LoopHeads {
    /// The loops of the run, during a step.
    pub of_run: Option<BusyLoops>,
    /// For the address of each breakpoint, the index of its loop among those of the run.
    indices: SmallMap<u64, usize>,
    computation: Computation,
}

impl LoopHeads {
    pub fn is_probing(&self) -> bool {
        self.computation.probe.is_some()
    }

    pub fn end_probe(&mut self) {
        self.computation.probe = None;
    }

    /// Counts an unobserved system call, and returns whether a look at the computation is due.
    pub fn count_unobserved_call(&mut self) -> bool {
        self.computation.unobserved_calls += 1;
        self.computation.unobserved_calls.is_multiple_of(CALLS_PER_LOOK)
    }

    pub fn is_at(&self, address: u64) -> bool {
        self.indices.contains_key(&address)
    }
}

/// How often a thread has executed each instruction, by its frame and its address. An inner
/// frame has a lower number.
type Counts = BTreeMap<(u64, Reverse<u64>), u32>;

/// The addresses of the outermost loop's instructions in ascending order. They hardly depend on
/// where the counting began, since those of rare branches are left out.
fn outermost_loop(counts: &Counts) -> Vec<u64> {
    let repeated = counts.iter().rev().filter(|(_, count)| **count >= ITERATIONS_MIN);
    let outermost = repeated.clone().next().map(|((frame, _), _)| *frame);
    let own = repeated.take_while(|((frame, _), _)| Some(*frame) == outermost);
    let most = own.clone().map(|(_, count)| *count).max().unwrap_or(0);
    own.filter(|(_, count)| 7 * **count > 5 * most).map(|((_, address), _)| address.0).collect()
}

impl Kernel {
    /// Sets a breakpoint in each known loop that the program has.
    pub(super) fn set_breakpoints_in_loops(&mut self) {
        let Some(loops) = &self.busy_loops.of_run else { return };
        for (index, site) in loops.known.clone().iter().enumerate() {
            let addresses = self.set_breakpoints_at(site);
            self.busy_loops.indices.extend(addresses.into_iter().map(|address| (address, index)));
        }
    }

    /// Counts that the thread `id` passes `address`. Returns whether that ends its time slice.
    pub(super) fn count_iteration(&mut self, id: Id, address: u64) -> Result<bool> {
        let Some(&index) = self.busy_loops.indices.get(&address) else { return Ok(false) };
        self.count_usage();
        let thread = self.tasks.threads.get_mut(&id).ok_or(nix::Error::ESRCH)?;
        let iteration = self.scheduler.count_iteration(thread, self.clock.now());
        if iteration == Iteration::EndsSlice && thread.busy_loop.is_none() {
            thread.busy_loop = Some(index);
            self.busy_loops
                .of_run
                .iter_mut()
                .for_each(|loops| loops.enter(index, self.clock.now()));
        } else if iteration == Iteration::Computes {
            self.busy_loops.indices.remove(&address);
            if let Some(loops) = self.busy_loops.of_run.as_mut().filter(|it| it.is_on_trial(index))
            {
                loops.observation = Some(Observation::Computes(index));
                self.failure = Some(Failure::Spinning(self.step.cpu_max));
                return Ok(true);
            }
        }
        Ok(iteration == Iteration::EndsSlice)
    }

    pub(super) fn end_computation(&mut self) {
        self.busy_loops.computation = Computation::default();
        self.children.shared_state.end_computation();
    }

    /// Notes that the thread `id` makes an observed system call, and so is in no busy loop.
    pub(super) fn leave_loops(&mut self, id: Id) -> Result<()> {
        self.end_computation();
        self.thread(id)?.iterations = 0;
        if let Some(index) = self.thread(id)?.busy_loop.take()
            && let Some(BusyLoops { entered, .. }) = &mut self.busy_loops.of_run
            && let Some(position) = entered.iter().position(|it| *it == index)
        {
            entered.swap_remove(position);
        }
        Ok(())
    }

    /// Notes whether the long computation of the thread `id` starves another one, and begins a
    /// probe if one is due. The first probe comes early if the program might reach one of its
    /// limits.
    pub(super) fn look_at_computation(&mut self, id: Id) -> Result<()> {
        if !self.behaviours.ends_slices_in_busy_loops || !self.tasks.has_contenders() {
            return Ok(());
        }
        let state = &self.children.shared_state;
        // The clock stands still during a computation, so a brief sleep would have ended by now.
        let could_run = |it: &Thread| {
            matches!(it.priority, Priority::Preempted { .. })
                || self.is_ready(it)
                || it.wake(&self.clock).is_some_and(|wake| wake <= self.clock.now() + SECOND)
        };
        let own = self.tasks.threads[&id].process;
        let mut siblings =
            self.tasks.threads.iter().filter(|(other, it)| **other != id && it.process == own);
        state.is_starving.store(siblings.any(|(_, it)| could_run(it)), Relaxed);
        let LoopHeads { of_run, computation, .. } = &mut self.busy_loops;
        let Some(moment) = of_run.as_ref().and_then(|it| it.moment_for_new_loop(self.clock.now()))
        else {
            return Ok(());
        };
        let process = self.tasks.processes[&self.tasks.threads[&id].process].real;
        let now = Duration::from(clock_getcpuclockid(process)?.now()?);
        let spent = now.saturating_sub(*computation.first_cpu_time.get_or_insert(now));
        let due = LOOP_TIME.min(self.step.cpu_max / 8) * 8_u32.saturating_pow(computation.probes);
        if spent >= due || computation.probes == 0 && state.is_memory_filling.load(Relaxed) {
            computation.probes += 1;
            computation.probe =
                Some(LoopProbe { moment, steps: 0, depth: 0, counts: Counts::new() });
        }
        Ok(())
    }

    /// Goes on with the probe of the thread `id`, and ends the program if it finds a new loop.
    /// Returns the wait status if the thread stops for another reason.
    pub(super) fn probe_for_loop(&mut self, id: Id) -> Result<Option<i32>> {
        let (tracee, mut last) = (self.thread(id)?.tracee, None);
        let probe = self.busy_loops.computation.probe.take().filter(|_| !self.may_end_process);
        let Some(LoopProbe { moment, steps, mut depth, mut counts }) = probe else {
            return Ok(None);
        };
        for steps in steps + 1..=PROBE_STEPS {
            let registers = Registers::of(tracee)?;
            if !last.replace(registers).is_some_and(|it| registers.is_within_instruction(&it)) {
                let frame = registers.sp().wrapping_add_signed(-depth);
                *counts.entry((frame, Reverse(registers.pc()))).or_default() += 1;
            }
            self.children.shared_state.discount_stop();
            let Some(change) = arch::hidden_depth_change(tracee, registers.pc()) else {
                return Ok(None);
            };
            depth += change;
            if let Some(status) = arch::step(tracee, registers.pc())? {
                self.busy_loops.computation.probe =
                    Some(LoopProbe { moment, steps, depth, counts });
                return Ok(Some(status));
            }
        }
        if let Some(site) = outermost_loop(&counts).into_iter().find_map(|it| self.loop_at(id, it))
            && let Some(loops) = &mut self.busy_loops.of_run
            && loops.is_new(&site)
        {
            loops.observation = Some(Observation::Loop(site, moment));
            self.failure = Some(Failure::Spinning(self.step.cpu_max));
        }
        Ok(None)
    }

    /// The site at `address` in the process of the thread `id`, if it can keep a breakpoint.
    fn loop_at(&mut self, id: Id, address: u64) -> Option<Site> {
        let (tracee, process) = (self.tasks.threads[&id].tracee, self.tasks.threads[&id].process);
        let image = &mut self.process(process).ok()?.image;
        image.breakpoints.instruction(tracee, address).filter(|it| it.flow() == Flow::Direct)?;
        let location =
            Location { address, code: image.breakpoints.breakable_code(tracee, address)? };
        let position = image.unwinder.mappings.locate(tracee, address)?;
        Some(sites::describe(&Symbols::of(&position.path), &position, location, SiteKind::Loop))
    }
}
