//! The second run of a seed in a world with clocks, which aims at timeouts.
//!
//! A lease or a failover goes wrong in the short time after a timeout, in which some node has not
//! yet heard of it. In a first run, calls and faults ignore the timers: a few calls are spent while
//! a long fault lasts, and hardly one falls into that time. So a second run holds its calls back,
//! and makes them in bursts after timeouts. One node then gets its messages late, and others may
//! lose their memory.
//!
//! It follows a first run that has passed, so that a seed which fails keeps its run.

use rand_chacha::ChaCha8Rng;

use crate::protocol::NodeId;
use crate::simulate::faults::{Planned, below, chance, pick};
use crate::world::{Instance, Skip, Status, Timer, TransitionKind};

use super::setup::Setup;
use super::{Run, Simulator, events_afterwards};

/// How many calls of a burst fit into the longest delay of a message, at least.
const CALLS_IN_DELAY: u32 = 16;

/// The result of a seed with this first run. That is the second run if it has a violation. `run`
/// runs the seed under a setup.
pub(super) fn after(mut first: Run, seed: u64, run: &dyn Fn(Setup) -> Run) -> Run {
    if first.finding.is_some() || first.undecided.is_some() {
        return first;
    }
    let lacks_read = |skip: Skip| matches!(skip, Skip::NoResult | Skip::NoRead);
    let is_needed = first.skipped.iter().any(|(_, skip)| lacks_read(*skip));
    let Some(setup) = first.setup.of_second_run(&first.world, seed, is_needed) else {
        return first;
    };
    let second = run(setup);
    if second.finding.is_some() {
        return second;
    }
    if second.undecided.is_none() {
        let is_skipped_again = |name| second.skipped.iter().any(|(other, _)| *other == name);
        first.skipped.retain(|(name, skip)| !lacks_read(*skip) || is_skipped_again(*name));
    }
    first
}

/// The calls that the clients of a second run may make before the faults end.
pub(super) struct Bursts {
    /// The calls of each client in a burst.
    length: u32,
    clients: Vec<Allowance>,
}

#[derive(Clone, Copy)]
struct Allowance {
    /// The calls that the client has left for this burst, and for all bursts.
    in_burst: u32,
    in_all: u32,
    is_waiting: bool,
}

impl Bursts {
    /// Half of the calls are kept for the time after the recovery. In some runs each client begins
    /// with one call, without which many protocols arm no timer.
    pub(super) fn draw(instance: &Instance, rng: &mut ChaCha8Rng) -> Bursts {
        let in_all = instance.settings().calls.div_ceil(2);
        let in_burst = in_all.min(chance(rng, 500).into());
        let first = Allowance { in_burst, in_all, is_waiting: false };
        Bursts {
            length: if chance(rng, 500) { in_all } else { in_all.div_ceil(2) },
            clients: vec![first; instance.settings().clients as usize],
        }
    }

    /// Whether a client may make its next call. Otherwise it waits from now on.
    pub(super) fn admit(&mut self, client: usize) -> bool {
        let allowance = &mut self.clients[client];
        allowance.is_waiting = allowance.in_burst == 0;
        if !allowance.is_waiting {
            allowance.in_burst -= 1;
            allowance.in_all -= 1;
        }
        !allowance.is_waiting
    }

    /// Begins a burst, and returns the clients whose waiting it ends.
    fn begin(&mut self) -> Vec<usize> {
        for allowance in &mut self.clients {
            allowance.in_burst = self.length.min(allowance.in_all);
        }
        self.waiting().filter(|client| self.clients[*client].in_burst > 0).collect()
    }

    fn waiting(&self) -> impl Iterator<Item = usize> {
        (0..self.clients.len()).filter(|client| self.clients[*client].is_waiting)
    }

    /// Whether there are clients, and all wait for the recovery.
    fn are_spent(&self) -> bool {
        !self.clients.is_empty() && self.clients.iter().all(|it| it.is_waiting && it.in_all == 0)
    }
}

/// The most ticks that a client waits between two calls of a burst.
pub(super) fn burst_ticks(instance: &Instance) -> u64 {
    let longest_delay = instance.delay_bounds().map_or(0, |(_, longest)| longest);
    (instance.ticks(longest_delay.max(1)) / CALLS_IN_DELAY).into()
}

impl Simulator {
    /// Runs the fault phase of a second run.
    pub(super) fn aim_at_timeouts(&mut self) {
        let end = self.plan.window.expect("a second run has a window").events;
        while self.run.finding.is_none()
            && self.run.events < end
            && self.handled < 4 * end
            && !self.bursts.as_ref().is_some_and(Bursts::are_spent)
            && (self.next() || self.begin_burst() || self.fault_while_idle())
        {}
    }

    /// After the faults of a second run, gives the nodes the time of two timeouts to recover. The
    /// clients then make their remaining calls as usual.
    pub(super) fn end_bursts(&mut self) {
        if self.bursts.is_none() {
            return;
        }
        let recovered = self.queue.now + 2 * self.queue.longest_timer().unwrap_or(0);
        let handled_max = self.handled + events_afterwards(&self.instance);
        while self.run.finding.is_none()
            && self.queue.now < recovered
            && self.handled < handled_max
            && self.next()
        {}
        if let Some(bursts) = self.bursts.take() {
            bursts.waiting().for_each(|client| self.think(client));
        }
    }

    /// Lets the clients make calls. Returns whether one of them was waiting for that.
    fn begin_burst(&mut self) -> bool {
        let woken = self.bursts.as_mut().map(Bursts::begin).unwrap_or_default();
        woken.iter().for_each(|client| self.think(*client));
        !woken.is_empty()
    }

    /// Fires a timer in the fault phase of a second run.
    #[cold]
    pub(super) fn fire_in_second_run(&mut self, node: NodeId, timer: Timer) {
        let is_timeout = self.queue.timer_counts.as_mut().is_some_and(|it| it.fired(timer));
        if !is_timeout || self.run.faults.is_empty() {
            return self.rare_step(node, TransitionKind::Fire(node, timer));
        }
        // The faults have lasted just long enough, and what the node sends now gets through.
        let ends_faults = chance(&mut self.faults, 500);
        if ends_faults {
            self.end_partition();
        }
        let mut others =
            Vec::from_iter(NodeId::all(self.instance.nodes()).filter(|it| *it != node));
        if !others.is_empty() {
            let late = others.remove(pick(&mut self.faults, others.len()));
            self.queue.make_late(late);
        }
        let in_flight = self.queue.in_flight();
        self.rare_step(node, TransitionKind::Fire(node, timer));
        let has_sent = self.queue.in_flight() > in_flight;
        if ends_faults {
            NodeId::all(self.instance.nodes()).for_each(|other| self.recover(other));
        }
        for other in others {
            if chance(&mut self.faults, 500) && !self.instance.settings().is_crash_stop(other) {
                self.fault_at(Planned::Crash, other);
                self.recover(other);
            }
        }
        // A timeout of which other nodes hear is the more likely one to begin a failover.
        if has_sent || chance(&mut self.faults, 250) {
            self.begin_burst();
        }
    }

    /// Ends a node's pause or restarts it, before that is due.
    fn recover(&mut self, node: NodeId) {
        match self.system.node(node).status {
            Status::Paused => self.resume(node),
            Status::Down if !self.system.is_permanently_down(node) => {
                self.boot(node, TransitionKind::Restart(node));
            }
            Status::Down | Status::Up | Status::Absent => {}
        }
    }

    /// In a second run, the length of a fault that begins now: up to twice that of the longest
    /// timer that is armed, whatever the protocol's unit of time is.
    pub(super) fn length_by_timers(&mut self) -> Option<u64> {
        self.bursts.as_ref()?;
        let longest = self.queue.longest_timer()?;
        Some(below(&mut self.faults, 2 * longest + 1))
    }
}
