//! The fault plan of a run, within the scenario's fault budgets.
//!
//! A run chooses its faults in two steps, as in swarm testing. First it chooses which kinds of
//! faults happen, and how many, so that some runs have no faults and some have only one kind. Then
//! it chooses when they happen, counted in events. Half of the runs put them among the first
//! events, where they meet the most calls. The other half spread them over a [`Window`] that covers
//! the whole run, also what follows the last reply. If the settings state a duration or
//! an interval between faults, the plan counts ticks instead of events.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::Rng;
use seedbed_support::small::by_insertion;
use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::protocol::named_fault::{ANY_SERIES, FaultId, FaultPoint};
use crate::world::{Budget, Budgets, Instance, NamedBudgets, Settings};

/// A fault that is planned for a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Planned {
    /// A node crashes.
    Crash,
    /// A node pauses.
    Pause,
    /// A partition begins.
    Partition,
    /// A clock jumps.
    Jump,
    /// A node joins.
    Join,
    /// A rare timer fires that has been due for a while.
    RareTimer,
    /// A client cancels a call that has been open for a while.
    Cancel,
    /// The named fault with this index happens at one of its next opportunities.
    Named(FaultId),
}

/// The events over which a run spreads its faults, if it spreads them over its whole length.
#[derive(Clone, Copy, Debug)]
pub struct Window {
    /// The number of events in the window.
    pub events: u64,
}

impl Window {
    /// Decides whether a run has a window. `pilot` tells how many events the run has without
    /// faults. Faults make a run longer, so some windows are larger, up to `events_max`.
    pub fn draw(
        rng: &mut ChaCha8Rng,
        instance: &Instance,
        events_max: u64,
        pilot: impl FnOnce() -> u64,
    ) -> Option<Window> {
        if !instance.has_faults() || chance(rng, 500) {
            return None;
        }
        let length = pilot().max(1);
        let doublings = if chance(rng, 250) { 1 + below(rng, 8) } else { 0 };
        Some(Window { events: (length << doublings).min(events_max.max(2 * length)) })
    }

    /// The window of a scheduler that chooses among the enabled steps. How long its run would be is
    /// not known, so its length is near any power of two up to `events_max`. Short windows are more
    /// likely, or else the longest ones would take nearly all the time.
    pub fn of_any_length(rng: &mut ChaCha8Rng, events_max: u64) -> Window {
        const POWER_MIN: u64 = 4;
        let powers = u64::from(events_max.ilog2()).saturating_sub(POWER_MIN) + 1;
        let power = POWER_MIN + below(rng, powers).min(below(rng, powers));
        Window { events: (1 << power) + below(rng, 1 << power) }
    }

    /// The number of steps that such a scheduler chooses. The last faults need time to show.
    pub fn steps_chosen(self) -> u64 {
        self.events + self.events / 2 + 30
    }
}

/// The budgets of the faults that happen when there is an opportunity: a message, a call, a timer.
const OPPORTUNISTIC: [Budget; 4] =
    [Budget::Losses, Budget::Duplicates, Budget::Cancels, Budget::RareTimers];

/// From which event on each unit of those budgets may be spent. If all were available from the
/// start, the first opportunities would use them up. By default all are.
#[derive(Clone, Debug, Default)]
pub struct Releases([Vec<u64>; OPPORTUNISTIC.len()]);

impl Releases {
    /// Releases each budget within a window: at once, for a burst, or unit by unit.
    fn draw(rng: &mut ChaCha8Rng, budgets: &Budgets, window: Window) -> Releases {
        Releases(OPPORTUNISTIC.map(|budget| {
            let units = budgets.get(budget) as usize;
            let mut events = match chance(rng, 500) {
                true => vec![below(rng, window.events + 1); units],
                false => (0..units).map(|_| below(rng, window.events + 1)).collect(),
            };
            events.sort_unstable();
            events
        }))
    }

    fn of(&self, budget: Budget) -> &[u64] {
        let place = OPPORTUNISTIC.iter().position(|other| *other == budget);
        place.map_or(&[], |place| &self.0[place])
    }

    fn release_all(&mut self, budget: Budget) {
        if let Some(place) = OPPORTUNISTIC.iter().position(|other| *other == budget) {
            self.0[place].clear();
        }
    }

    /// Whether one more fault may happen at this event, after `spent` of its kind.
    pub fn allow(&self, budget: Budget, spent: u32, event: u64) -> bool {
        self.of(budget).get(spent as usize).is_none_or(|first| *first <= event)
    }
}

/// The fault plan of a run.
#[derive(Debug, Default)]
pub struct Plan {
    /// Where the faults are; `None` if they are among the first events.
    pub window: Option<Window>,
    /// The tick at which the plan ends, if its steps are ticks and not events.
    pub ends_at: Option<u64>,
    /// Among how many steps the faults are.
    steps: u64,
    /// When the budgets of the faults without a planned step become available.
    pub releases: Releases,
    /// For each crash in the middle of a step, the first step that it may hit; the earliest last.
    pub tears: Vec<u64>,
    /// The planned faults other than `tears`, by the number of the step after which they happen,
    /// with the earliest last.
    pub by_step: Vec<(u64, Vec<Planned>)>,
    /// How many of 1,000 messages are lost, while the budget lasts.
    pub losses_in_1000: u32,
    /// How many of 1,000 messages are duplicated, while the budget lasts.
    pub duplicates_in_1000: u32,
    /// How many of 1,000 calls are cancelled, while the budget lasts.
    pub cancels_in_1000: u32,
    /// How many of 1,000 crashes lose the unsynced saves, while the budget lasts.
    pub lost_saves_in_1000: u32,
}

impl Plan {
    /// Chooses the plan of a run.
    pub fn draw(rng: &mut ChaCha8Rng, settings: &Settings, window: Option<Window>) -> Plan {
        let budget = &settings.faults;
        let first_events =
            10 + u64::from(settings.clients * settings.calls) * u64::from(settings.nodes);
        let steps = window.map_or(first_events, |window| window.events + 1);
        let mut by_step: BTreeMap<u64, Vec<Planned>> = BTreeMap::new();
        let torn = budget.torn.min(budget.crashes);
        let tears = some_of(rng, torn);
        let crashes = some_of(rng, budget.crashes - tears);
        let mut tears: Vec<_> = (0..tears).map(|_| below(rng, steps)).collect();
        tears.compact_sort_by(|a, b| b.cmp(a));
        for (fault, count) in [
            (Planned::Crash, crashes),
            (Planned::Pause, some_of(rng, budget.pauses)),
            (Planned::Partition, some_of(rng, budget.partitions)),
            (Planned::Jump, some_of(rng, budget.jumps)),
            // A late node that never joins would test nothing.
            (Planned::Join, budget.joins),
        ] {
            for _ in 0..count {
                by_step.entry(below(rng, steps)).or_default().push(fault);
            }
        }
        let releases = window.map(|window| Releases::draw(rng, budget, window)).unwrap_or_default();
        // These take an opportunity that has come before the release, and has not passed.
        for (fault, budget) in
            [(Planned::RareTimer, Budget::RareTimers), (Planned::Cancel, Budget::Cancels)]
        {
            if !releases.of(budget).is_empty() && chance(rng, 333) {
                for step in releases.of(budget) {
                    by_step.entry(*step).or_default().push(fault);
                }
            }
        }
        let mut rate = |budget: u32| if budget > 0 { [0, 20, 100, 400][pick(rng, 4)] } else { 0 };
        Plan {
            window,
            ends_at: None,
            steps,
            releases,
            tears,
            by_step: by_step.into_iter().rev().collect(),
            losses_in_1000: rate(budget.losses),
            duplicates_in_1000: rate(budget.duplicates),
            cancels_in_1000: rate(budget.cancels),
            lost_saves_in_1000: if budget.lost_saves > 0 { 700 } else { 0 },
        }
    }

    /// Chooses a plan in ticks, if the settings state a duration or an interval between faults.
    pub fn in_time(rng: &mut ChaCha8Rng, instance: &Instance) -> Option<Plan> {
        let settings = instance.settings();
        let duration = settings.duration.filter(|units| *units > 0);
        let duration = duration.map(|units| u64::from(instance.ticks(units)));
        let paced = settings.fault_interval.as_ref().map(|it| paced_faults(rng, instance, it));
        let last_fault = paced.iter().flatten().map(|(tick, _)| *tick).max();
        let end = duration.or(last_fault)?;
        let mut plan = Plan::draw(rng, settings, Some(Window { events: end }));
        if let Some(paced) = paced {
            plan.replace_faults(paced.into_iter().filter(|(tick, _)| *tick <= end));
        }
        Some(Plan { window: None, ends_at: Some(end), ..plan })
    }

    /// Replaces the crashes, pauses, partitions and jumps. `None` is a crash within a step.
    fn replace_faults(&mut self, faults: impl Iterator<Item = (u64, Option<Planned>)>) {
        use Planned::*;
        let mut by_step: BTreeMap<_, _> = by_insertion(self.by_step.drain(..));
        by_step
            .values_mut()
            .for_each(|due| due.retain(|it| matches!(it, Join | RareTimer | Cancel)));
        self.tears.clear();
        for (step, fault) in faults {
            match fault {
                Some(fault) => by_step.entry(step).or_default().push(fault),
                None => self.tears.push(step),
            }
        }
        self.tears.reverse();
        self.by_step = by_step.into_iter().rev().collect();
    }

    /// Adds the named faults of a scenario, like crashes.
    pub fn with_named_faults(mut self, rng: &mut ChaCha8Rng, instance: &Instance) -> Plan {
        if instance.layers().faults.is_empty() {
            return self;
        }
        let mut by_step: BTreeMap<_, _> = by_insertion(self.by_step.drain(..));
        let layers = instance.layers();
        let budgets = NamedBudgets::of(layers, instance.settings());
        for fault in layers.fault_ids().filter(|fault| layers.is_possible(*fault)) {
            for _ in 0..some_of(rng, budgets.left(fault)) {
                by_step.entry(below(rng, self.steps)).or_default().push(Planned::Named(fault));
            }
        }
        Plan { by_step: by_step.into_iter().rev().collect(), ..self }
    }

    /// Returns this plan, changed so that the scheduler alone decides when rare timers fire.
    pub fn with_rare_timers_released(mut self) -> Plan {
        self.releases.release_all(Budget::RareTimers);
        self
    }

    /// Returns this plan without faults. Late joins stay, and all choices are the same.
    pub fn without_faults(mut self) -> Plan {
        let planned = self.by_step.iter_mut().map(|(_, planned)| planned);
        planned.for_each(|planned| planned.retain(|p| *p == Planned::Join));
        let Plan { window, ends_at, by_step, .. } = self;
        Plan { window, ends_at, by_step, ..Plan::default() }
    }

    /// Whether a fault may still happen, with these budgets left.
    pub fn has_faults_left(&self, left: &Budgets) -> bool {
        let rates = [
            (self.losses_in_1000, left.losses),
            (self.duplicates_in_1000, left.duplicates),
            (self.cancels_in_1000, left.cancels),
        ];
        !self.by_step.is_empty()
            || !self.tears.is_empty()
            || left.rare_timers > 0
            || rates.into_iter().any(|(rate, left)| rate > 0 && left > 0)
    }
}

/// The whole budgets of crashes, pauses, partitions and jumps in a random order, each with its
/// tick. `None` is a crash within a step.
fn paced_faults(
    rng: &mut ChaCha8Rng,
    instance: &Instance,
    interval: &RangeInclusive<u32>,
) -> Vec<(u64, Option<Planned>)> {
    let budget = &instance.settings().faults;
    let tears = some_of(rng, budget.torn.min(budget.crashes));
    let counts = [
        (None, tears),
        (Some(Planned::Crash), budget.crashes - tears),
        (Some(Planned::Pause), budget.pauses),
        (Some(Planned::Partition), budget.partitions),
        (Some(Planned::Jump), budget.jumps),
    ];
    let mut left = Vec::from_iter(counts.into_iter().flat_map(|(it, n)| (0..n).map(move |_| it)));
    let (mut tick, mut faults) = (0, Vec::new());
    while !left.is_empty() {
        tick += ticks_within(rng, instance, interval);
        faults.push((tick, left.swap_remove(pick(rng, left.len()))));
    }
    faults
}

/// The opportunities in the next step at which these due faults happen, if the step has them: the
/// first one in half of the cases, the second one in a quarter, and so on. A fault that is due
/// twice has its second opportunity chosen among the later ones.
pub fn fault_points(rng: &mut ChaCha8Rng, due: &[FaultId]) -> Vec<FaultPoint> {
    let mut points: Vec<FaultPoint> = Vec::new();
    for &fault in due {
        let earlier = points.iter().rfind(|point| point.fault == fault);
        let first = earlier.map_or(ANY_SERIES, |point| point.ordinal + 1);
        points.push(FaultPoint { fault, ordinal: first + rng.next_u32().trailing_zeros() as u16 });
    }
    points
}

/// The node that fails after a step of the node `last`. That one is the most interesting. If no
/// node may fail, the result is `last`.
pub fn victim(rng: &mut ChaCha8Rng, instance: &Instance, last: NodeId) -> NodeId {
    if chance(rng, 500) && instance.may_fail(last) {
        return last;
    }
    let faulty = || NodeId::all(instance.nodes()).filter(|node| instance.may_fail(*node));
    faulty().nth(pick(rng, faulty().count())).unwrap_or(last)
}

/// How many ticks a pause lasts.
pub fn pause_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    let is_bounded = instance.timed() && instance.settings().pause > 0;
    let longest = u64::from(instance.ticks(instance.settings().pause));
    match &instance.settings().pause_length {
        Some(length) if is_bounded => ticks_within(rng, instance, length).min(longest),
        Some(length) => ticks_within(rng, instance, length),
        None if is_bounded => below(rng, longest + 1),
        None => some_units(rng, instance, 60),
    }
}

/// How many ticks a partition lasts. The shortest one is as likely as any other.
pub fn partition_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    if let Some(length) = &instance.settings().partition_length {
        return ticks_within(rng, instance, length).max(instance.shortest_partition().into());
    }
    let least = instance.settings().shortest_partition.max(1) - 1;
    u64::from(instance.ticks(least)) + some_units(rng, instance, 60)
}

/// How many ticks a crashed node is down.
pub fn down_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    match &instance.settings().downtime {
        Some(length) => ticks_within(rng, instance, length),
        None => some_units(rng, instance, 40),
    }
}

/// The ticks of a time within a range of units.
fn ticks_within(rng: &mut ChaCha8Rng, instance: &Instance, units: &RangeInclusive<u32>) -> u64 {
    let [least, most] = [units.start(), units.end()].map(|it| u64::from(instance.ticks(*it)));
    least + below(rng, most - least + 1)
}

/// After how many ticks a client gives up.
pub fn patience_ticks(rng: &mut ChaCha8Rng, instance: &Instance) -> u64 {
    u64::from(instance.ticks(instance.settings().patience)) + some_units(rng, instance, 30)
}

/// By how many units a clock jumps; never 0, unless clocks do not jump.
pub fn jump(rng: &mut ChaCha8Rng, settings: &Settings) -> i32 {
    let most = i32::try_from(settings.jump).expect("numbers are validated");
    if most == 0 {
        return 0;
    }
    let width = u64::try_from(2 * most).expect("it is positive");
    let drawn = i32::try_from(below(rng, width)).expect("below a number");
    if drawn < most { drawn - most } else { drawn - most + 1 }
}

/// A random duration of 1 to `most` whole units, in ticks.
fn some_units(rng: &mut ChaCha8Rng, instance: &Instance, most: u64) -> u64 {
    (1 + below(rng, most)) * u64::from(instance.scale())
}

/// No faults in a third of the runs, and otherwise between one and the whole budget.
fn some_of(rng: &mut ChaCha8Rng, budget: u32) -> u32 {
    let (present, count) = (chance(rng, 667), below(rng, budget.into()));
    if present && budget > 0 { u32::try_from(count).expect("below a u32") + 1 } else { 0 }
}

/// A number below `n`; 0 if `n` is 0.
pub fn below(rng: &mut ChaCha8Rng, n: u64) -> u64 {
    let wide = u128::from(rng.next_u64()) * u128::from(n);
    u64::try_from(wide >> 64).expect("the upper half of a product")
}

/// An index below `n`.
pub fn pick(rng: &mut ChaCha8Rng, n: usize) -> usize {
    usize::try_from(below(rng, n as u64)).expect("below a usize")
}

/// True in `in_1000` of 1,000 cases.
pub fn chance(rng: &mut ChaCha8Rng, in_1000: u32) -> bool {
    u64::from(rng.next_u32()) * 1000 < u64::from(in_1000) << 32
}
