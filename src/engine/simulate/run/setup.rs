//! What a seed draws before its run begins: the window of its faults, their plan, and the policy of
//! its scheduler.

use std::sync::{Arc, OnceLock};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;

use crate::simulate::faults::{Plan, Window, chance};
use crate::simulate::queue::Queue;
use crate::simulate::scheduler::{Extent, Policy, Scheduler};
use crate::simulate::streams::Stream;
use crate::simulate::timers::TimerCounts;
use crate::world::{Instance, Settings};

use super::{Simulator, events_afterwards, events_until_done};

/// The seeds whose pilot runs calibrate a world.
const CALIBRATION_SEEDS: [u64; 3] = [0, 1, 2];

/// What determines a run, besides its world and its seed.
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
pub struct Setup {
    /// The run's scheduler, which is never [`Scheduler::Mix`].
    pub(super) scheduler: Scheduler,
    window: Option<Window>,
    /// Whether the run is a [`bounded_walk`](super::bounded_walk).
    pub(super) is_bounded: bool,
    /// If this is the second run of its seed, the number from which it draws in place of the seed.
    pub(super) second_seed: Option<u64>,
}

/// The usual length of one world's runs without faults, once [`Scheduler::Calibrated`] has needed
/// it. It follows from the world alone.
#[derive(Clone, Default)]
#[doc(hidden)]
pub struct Calibration(OnceLock<u64>);

impl Calibration {
    /// The median of the events of some pilot runs.
    pub(super) fn events(&self, instance: &Arc<Instance>) -> u64 {
        *self.0.get_or_init(|| {
            let mut lengths = CALIBRATION_SEEDS.map(|seed| pilot(instance, seed));
            lengths.sort_unstable();
            lengths[lengths.len() / 2]
        })
    }
}

/// The number of events that a seed has without faults.
fn pilot(instance: &Arc<Instance>, seed: u64) -> u64 {
    Simulator::calm(instance, seed, Setup::default()).events_without_faults()
}

/// The window over which a seed of the scheduler `latency` spreads its faults, if it has one.
#[doc(hidden)]
pub fn window(instance: &Arc<Instance>, seed: u64) -> Option<Window> {
    measured_window(instance, seed, &|| pilot(instance, seed))
}

/// The window of a seed whose run without faults has about as many events as `events` returns.
fn measured_window(instance: &Instance, seed: u64, events: &dyn Fn() -> u64) -> Option<Window> {
    let settings = instance.settings();
    if settings.duration.is_some_and(|units| units > 0) || settings.fault_interval.is_some() {
        return None;
    }
    Window::draw(&mut Stream::FaultWindow.of(seed), instance, events_until_done(instance), events)
}

/// Whether the settings say when calls or faults happen, or how long faults last.
fn states_times(settings: &Settings) -> bool {
    let Settings {
        call_interval, fault_interval, partition_length, pause_length, downtime, ..
    } = settings;
    let ranges = [call_interval, fault_interval, partition_length, pause_length, downtime];
    settings.duration.is_some_and(|units| units > 0) || ranges.iter().any(|range| range.is_some())
}

impl Setup {
    pub(super) fn draw(
        instance: &Arc<Instance>,
        seed: u64,
        scheduler: Scheduler,
        calibrated_events: &dyn Fn() -> u64,
    ) -> Setup {
        let window = match scheduler {
            Scheduler::Latency => window(instance, seed),
            Scheduler::Calibrated => measured_window(instance, seed, calibrated_events),
            _ => Some(Window::of_any_length(
                &mut Stream::FaultWindow.of(seed),
                events_until_done(instance),
            )),
        };
        Setup { scheduler, window, is_bounded: false, second_seed: None }
    }

    /// The setup of the second run that follows a run with this one. Half of the seeds have one,
    /// and all for which it `is_needed`. It would not keep to any times that the settings state.
    pub(super) fn of_second_run(
        self,
        instance: &Instance,
        seed: u64,
        is_needed: bool,
    ) -> Option<Setup> {
        if !self.scheduler.follows_due_times()
            || !instance.timed()
            || !instance.has_faults()
            || states_times(instance.settings())
        {
            return None;
        }
        let mut rng = Stream::SecondRun.of(seed);
        let is_drawn = chance(&mut rng, 500);
        let window = Some(Window { events: events_afterwards(instance) });
        (is_drawn || is_needed).then(|| Setup { window, second_seed: Some(rng.next_u64()), ..self })
    }

    pub(super) fn plan(self, instance: &Instance, rng: &mut ChaCha8Rng) -> Plan {
        let plan = match self.scheduler.follows_due_times() {
            true => Plan::in_time(rng, instance)
                .unwrap_or_else(|| Plan::draw(rng, instance.settings(), self.window)),
            false => Plan::draw(rng, instance.settings(), self.window).with_rare_timers_released(),
        };
        plan.with_named_faults(rng, instance)
    }

    pub(super) fn queue(self, instance: &Arc<Instance>, seed: u64) -> Queue {
        let streams = [Stream::MessageDelays, Stream::TimerDelays, Stream::OverdueOrder];
        let mut queue = Queue::new(instance, streams.map(|stream| stream.of(seed)));
        queue.timer_counts = self.second_seed.map(|_| TimerCounts::default());
        if let Some(window) = self.window.filter(|_| !self.scheduler.follows_due_times()) {
            let Settings { nodes, clients, .. } = *instance.settings();
            let extent =
                Extent { nodes: nodes as usize, clients: clients as usize, steps: window.events };
            let mut rng = Stream::Scheduler.of(seed);
            let policy = Policy::draw(self.scheduler, extent, &mut rng);
            queue.choose_by(policy.expect("this scheduler chooses"), rng);
        }
        queue
    }
}
