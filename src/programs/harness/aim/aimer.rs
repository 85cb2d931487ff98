//! Watches the points of a run's nodes, and strikes at them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;

use seedbed_supervisor::point::{CallKind, Decision, DiskError, Extent, Observer, Point};
use seedbed_support::small::{SmallMap, by_insertion};

use super::draw::{Choice, Draw, Visit};
use super::scope::Scope;
use super::{AimedFault, Aims, Effect, Hit, Source};
use crate::harness::points::{Context, CrashPoint, Pattern, Reached, Stage};
use crate::harness::settings::Nemesis;
use crate::harness::time::{MILLISECOND, Time};

/// The time for which a node's boot or recovery may go on after the node is ready. Many servers
/// listen first, and then write their files.
pub const BOOT_END: Time = 200 * MILLISECOND;

/// An aimed fault that has struck, and that the simulation has yet to carry out.
pub struct Strike {
    pub hit: Hit,
    /// The further nodes that the fault hits.
    pub others: Vec<usize>,
    /// The time at which the fault ends.
    pub end: Time,
}

/// The rules of disk errors, which depend on the revision of a run.
#[derive(Clone, Copy, Default)]
pub struct ErrorRules {
    /// A full disk first cuts a write short, and `sync` never fails.
    pub are_as_on_linux: bool,
    /// Creating, renaming, opening and reading a file can fail too.
    pub hit_names_and_reads: bool,
}

/// What is known about one node.
#[derive(Default)]
struct Node {
    starts: u32,
    context: Context,
    /// The time at which the node's recovery ends at the latest; `None` until the node is ready.
    recovered: Option<Time>,
    /// The error with which the node's calls fail, and the time until which they do.
    lasting_error: Option<(DiskError, Time)>,
    /// The write that a full disk has cut short, and the time until which its retry fails.
    short_write: Option<(Point, Time)>,
    /// The times of the node's visits to each point, by its key.
    visits: BTreeMap<CrashPoint, Vec<Time>>,
}

/// The aimed faults of a run so far, and all that decides about the next one.
struct State {
    scope: Scope,
    /// The source of new faults, unless the plan lists them.
    draw: Option<Draw>,
    /// The listed faults that have not struck yet, each with the visits that it has yet to skip.
    pending: Vec<AimedFault>,
    struck: Vec<AimedFault>,
    strikes: Vec<Strike>,
    errors: ErrorRules,
    nodes: SmallMap<usize, Node>,
    /// The kind and the period of each fault that an aimed one must not overlap.
    busy: Vec<(Nemesis, Range<Time>)>,
    /// The beginning of the load, once the clients have started.
    origin: Option<Time>,
    /// The time of the current step.
    now: Time,
    /// Whether the simulation allows a fault in the current step.
    is_open: bool,
    reached: Reached,
}

impl State {
    fn can_fail(&self, call: &Point) -> bool {
        match call.kind {
            CallKind::Create | CallKind::Rename | CallKind::Open | CallKind::Read => {
                self.errors.hit_names_and_reads
            }
            _ if self.errors.are_as_on_linux => call.can_fail_to_store(),
            kind => kind.stores_data(),
        }
    }

    /// The stage in which the node `index` makes `call`.
    fn stage_of(&mut self, index: usize, call: &Point) -> Stage {
        let node = self.nodes.entry(index).or_default();
        if call.kind == CallKind::Send && node.recovered.is_some() {
            node.recovered = Some(0);
        }
        match node.starts {
            1 if self.origin.is_none() => Stage::FirstBoot,
            2.. if node.recovered.is_none_or(|end| self.now < end) => Stage::Recovery,
            _ => Stage::Running,
        }
    }

    /// The time by which a fault of this `kind` that strikes at `call` now must have ended; `None`
    /// if it can't strike.
    fn deadline(&self, kind: Nemesis, call: &Point) -> Option<Time> {
        // A client may rely on its server until the load begins.
        let fits_call = match kind {
            Nemesis::DiskError => self.can_fail(call) && self.origin.is_some(),
            _ => !call.kind.only_reads(),
        };
        let is_possible =
            fits_call && self.is_open && self.origin.is_none_or(|origin| origin <= self.now);
        let others = self.busy.iter().filter(|(of, period)| *of == kind && self.now < period.end);
        let end_of_load = self.origin.map_or(Time::MAX, |origin| origin + self.scope.duration);
        let limit = others.map(|(_, period)| period.start).fold(end_of_load, Time::min);
        (is_possible && self.now + MILLISECOND < limit).then(|| limit - 1)
    }

    /// Counts a visit of `node` to the point `key` for the listed faults, and takes one that is
    /// due and can strike.
    fn take_listed(&mut self, node: usize, key: &CrashPoint) -> Option<Choice> {
        let mut due = None;
        for index in 0..self.pending.len() {
            let AimedFault { point, from, effect, .. } = &self.pending[index];
            let counts = self.pending[index].node == node
                && (point.stage, &point.call) == (key.stage, &key.call)
                && (point.after.is_none() || point.after == key.after)
                && from.is_none_or(|from| self.origin.is_some_and(|it| it + from <= self.now));
            let can_strike = counts && self.deadline(effect.kind(), &key.call).is_some();
            match &mut self.pending[index].skips {
                0 if can_strike => due = due.or(Some(index)),
                skips => *skips = skips.saturating_sub(counts.into()),
            }
        }
        let AimedFault { effect, length, others, .. } = self.pending.remove(due?);
        Some(Choice { effect, length, others })
    }

    fn take_drawn(&mut self, node: usize, key: &CrashPoint) -> Option<Choice> {
        let allowed = match key.stage {
            Stage::FirstBoot => &self.scope.settings.nemesis,
            Stage::Running | Stage::Recovery => &self.scope.later_kinds,
        };
        let is_possible =
            |kind: &Nemesis| allowed.contains(kind) && self.deadline(*kind, &key.call).is_some();
        let kinds = Vec::from_iter(super::KINDS.into_iter().filter(is_possible));
        let visit = Visit {
            node,
            stage: key.stage,
            call: key.call.kind,
            time: self.origin.and_then(|origin| self.now.checked_sub(origin)),
            earlier: self.nodes[&node].visits.get(key).map_or(0, Vec::len) as u64,
            is_hit: self.reached.hit.contains(key),
            kinds,
        };
        self.draw.as_mut()?.choose(&self.scope, &visit)
    }

    /// Records that `choice` strikes `node` at `point`, as a fault that a plan can list.
    fn strike(&mut self, node: usize, point: CrashPoint, choice: Choice) {
        let key = point.key();
        let Choice { effect, length, others } = choice;
        let deadline = self.deadline(effect.kind(), &key.call).expect("the fault can strike");
        let end = deadline.min(self.now + length);
        let from = self.origin.map(|origin| {
            let earlier = self.scope.call_times.iter().filter(|time| origin + **time <= self.now);
            earlier.max().copied().unwrap_or(0)
        });
        let since = self.origin.zip(from).map_or(0, |(origin, from)| origin + from);
        let state = self.nodes.entry(node).or_default();
        // A listed point without `after` matches more visits, but no spared ones.
        let is_counted = |other: &CrashPoint| {
            let is_same_call = (other.stage, &other.call) == (key.stage, &key.call);
            *other == key
                || key.after.is_none() && is_same_call && !self.reached.spared.contains(other)
        };
        let visits = state.visits.iter().filter(|(other, _)| is_counted(other));
        let skips =
            visits.flat_map(|(_, times)| times).filter(|time| **time >= since).count() as u32;
        if let Effect::DiskError { error, is_lasting: true, .. } = effect {
            state.lasting_error = Some((error, end));
        }
        self.busy.push((effect.kind(), self.now..end));
        self.reached.hit.insert(key.clone());
        let hit = Hit { effect, point, short_write: None };
        self.strikes.push(Strike { hit, others: others.clone(), end });
        let length = end - self.now;
        self.struck.push(AimedFault { node, effect, point: key, from, skips, length, others });
    }

    fn decide(
        &mut self,
        node: usize,
        call: &Point,
        extent: &dyn Fn() -> Option<Extent>,
    ) -> Decision {
        let stage = self.stage_of(node, call);
        if stage == Stage::FirstBoot && call.kind.only_reads() {
            return Decision::Proceed;
        }
        let point = self.nodes.entry(node).or_default().context.point_of(stage, call);
        let key = point.key();
        let mut can_fail = self.can_fail(call);
        let choice = if self.scope.spared.iter().any(|pattern| pattern.matches(&key)) {
            self.reached.spared.insert(key.clone());
            // A lasting error still hits the spared calls that store data.
            can_fail &= call.kind.stores_data();
            None
        } else if self.draw.is_some() {
            self.take_drawn(node, &key)
        } else {
            self.take_listed(node, &key)
        };
        let effect = choice.as_ref().map(|choice| choice.effect);
        choice.into_iter().for_each(|choice| self.strike(node, point.clone(), choice));
        let state = self.nodes.entry(node).or_default();
        state.visits.entry(key).or_default().push(self.now);
        let retried = state.short_write.take_if(|(write, _)| write == call);
        if let Some(Effect::DiskError { error: DiskError::Enospc, .. }) = effect
            && let Some(strike) = self.strikes.last_mut()
            && self.errors.are_as_on_linux
            && let Some(length) = extent().and_then(|extent| extent.short_length)
        {
            strike.hit.short_write = Some(length);
            state.short_write = Some((call.clone(), strike.end));
            return Decision::Shorten(length);
        }
        match (effect, state.lasting_error.filter(|(_, end)| self.now < *end)) {
            (Some(Effect::Crash | Effect::PowerLoss), _) => Decision::Stop,
            (Some(Effect::DiskError { error, .. }), _) => Decision::Fail(error),
            (None, Some((DiskError::Enospc, _))) if call.kind.only_reads() => Decision::Proceed,
            (None, Some((error, _))) if can_fail => Decision::Fail(error),
            (None, _) if retried.is_some_and(|(_, end)| self.now < end) => {
                Decision::Fail(DiskError::Enospc)
            }
            (None, _) => Decision::Proceed,
        }
    }
}

/// The observer of the points of one node.
struct NodeObserver {
    state: Rc<RefCell<State>>,
    node: usize,
}

impl Observer for NodeObserver {
    fn decide(&self, point: &Point, extent: &dyn Fn() -> Option<Extent>) -> Decision {
        match point.kind {
            CallKind::SyncFileRange => Decision::Proceed,
            _ => self.state.borrow_mut().decide(self.node, point, extent),
        }
    }

    fn observes_reads(&self) -> bool {
        let State { errors, scope, .. } = &*self.state.borrow();
        errors.hit_names_and_reads && scope.settings.nemesis.contains(&Nemesis::DiskError)
    }
}

/// The part of a simulation that aims faults. It does nothing in a run without aimed faults.
#[derive(Default)]
pub struct Aimer(Option<Rc<RefCell<State>>>);

impl Aimer {
    pub fn new(aims: &Aims, errors: ErrorRules, scope: impl FnOnce() -> Scope) -> Aimer {
        if aims.is_off() {
            return Aimer(None);
        }
        let scope = scope();
        let is_drawn = aims.source == Source::Drawn;
        Aimer(Some(Rc::new(RefCell::new(State {
            draw: if is_drawn { Some(Draw::new(&scope, &aims.inserted)) } else { None },
            scope,
            pending: aims.faults.clone(),
            struck: Vec::new(),
            strikes: Vec::new(),
            errors,
            nodes: SmallMap::new(),
            busy: Vec::new(),
            origin: None,
            now: 0,
            is_open: false,
            reached: Reached::default(),
        }))))
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        if let Some(state) = &self.0 {
            change(&mut state.borrow_mut());
        }
    }

    /// Notes that a process of `node` starts, and returns its observer if faults may hit it.
    pub fn start(&self, node: usize) -> Option<Rc<dyn Observer>> {
        let shared = self.0.as_ref().filter(|state| state.borrow().scope.nodes.contains(&node))?;
        let State { nodes, draw, .. } = &mut *shared.borrow_mut();
        let own = nodes.entry(node).or_default();
        own.starts += 1;
        own.context = Context::default();
        own.recovered = None;
        own.short_write = None;
        if let Some(draw) = draw
            && own.starts > 1
        {
            draw.note_restart(node);
        }
        Some(Rc::new(NodeObserver { state: Rc::clone(shared), node }))
    }

    pub fn note_ready(&self, node: usize, now: Time) {
        self.update(|state| {
            state.nodes.entry(node).or_default().recovered.get_or_insert(now + BOOT_END);
        });
    }

    /// Notes that the clients start, and that the load begins at `origin`.
    pub fn note_load(&self, origin: Time) {
        self.update(|state| {
            state.origin = Some(origin);
            let moved = |(kind, period): &(Nemesis, Range<Time>)| {
                (*kind, origin + period.start..origin + period.end)
            };
            state.busy.extend(state.scope.random_faults.iter().map(moved));
        });
    }

    /// Prepares for a node's step at the time `now`. Unless the step `is_open`, no fault strikes.
    pub fn begin_step(&self, now: Time, is_open: bool) {
        self.update(|state| {
            state.now = now;
            state.is_open = is_open;
        });
    }

    /// The faults that have struck in the last step. Only the last of them can have ended it.
    pub fn take_strikes(&self) -> Vec<Strike> {
        self.0.iter().flat_map(|state| std::mem::take(&mut state.borrow_mut().strikes)).collect()
    }

    /// Whether any fault has struck in the run.
    pub fn has_struck(&self) -> bool {
        self.0.as_ref().is_some_and(|state| !state.borrow().struck.is_empty())
    }

    /// The faults that have struck, with which a plan repeats the run, and the points of the run.
    pub fn finish(&self) -> (Aims, Reached) {
        let Some(state) = &self.0 else { return Default::default() };
        let state = state.borrow();
        let State { scope, struck, nodes, reached, origin, .. } = &*state;
        let end = origin.map_or(Time::MAX, |origin| origin + scope.duration);
        let only_errors = !scope.settings.nemesis.iter().any(|kind| kind.kills());
        let visits = nodes.values().flat_map(|node| &node.visits).filter(|(key, times)| {
            let can_be_hit =
                !only_errors || state.can_fail(&key.call) && key.stage != Stage::FirstBoot;
            times[0] < end
                && can_be_hit
                && !reached.hit.contains(key)
                && !reached.spared.contains(key)
        });
        let missed: BTreeSet<_> = by_insertion(visits.map(|(key, _)| key.clone()));
        let has_match = |pattern: &Pattern| reached.spared.iter().any(|key| pattern.matches(key));
        let patterns = by_insertion(scope.spared.iter().map(|it| (it.text.clone(), has_match(it))));
        (
            Aims { source: Source::Listed, faults: struck.clone(), ..Aims::default() },
            Reached { missed, patterns, ..reached.clone() },
        )
    }
}
