//! Ends a search whose messages grow without bound, if it brings its states to quiescence or has
//! a property `eventually_always`.
//!
//! Such a search has no end, and each state takes longer than the one before it. Many equal
//! messages alone are no reason to stop, because a node may send them once. So the search also
//! needs what Karp and Miller's construction for Petri nets looks for: a path that comes back to
//! the same nodes and timers with the same messages in flight, and more. The steps in between must
//! be possible again and again, which a bound on a queue, a delay or a bandwidth would prevent.

use std::collections::HashSet;

use crate::check::Stop;
use crate::check::space::Space;
use crate::check::state::ids::id_at;
use crate::protocol::NodeId;
use crate::world::{Status, Transition, TransitionKind, World};

use super::Search;

/// With fewer equal messages on their way to a node, no path is examined.
const COPIES_MIN: usize = 4;

/// The work of a search is estimated by its states times the square of its longest inbox. This much
/// takes about a second, in which it may still find a violation.
const WORK_MIN: usize = 2_000_000;

/// How often the path must come back with more messages.
const RETURNS_MIN: usize = 2;

/// The greatest numbers of messages on their way to one node, in the local states so far.
#[derive(Default)]
pub(super) struct Inboxes {
    /// For each node, how many of its local states have been looked at.
    locals_seen: Vec<usize>,
    longest: usize,
    /// The greatest number of equal messages.
    copies: usize,
    /// The copies and the work when a path was last examined.
    examined: (usize, usize),
}

impl Search<'_> {
    /// The greatest number of equal messages in an inbox, and the longest inbox, in any process.
    pub(super) fn fullest_inboxes(&mut self) -> (usize, usize) {
        let Inboxes { locals_seen, longest, copies, .. } = &mut self.inboxes;
        locals_seen.resize(self.shared.layout.nodes, 0);
        for (node, seen) in locals_seen.iter_mut().enumerate() {
            let locals = self.shared.locals(node);
            for new in std::mem::replace(seen, locals.count())..*seen {
                let local = locals.get(id_at(new));
                *longest = local.inbox.len().max(*longest);
                if local.inbox.len() > *copies {
                    *copies = local.inbox.most_copies().max(*copies);
                }
            }
        }
        let all = self.peers.scale.all((*copies, *longest)).into_iter();
        all.fold((0, 0), |most, own| (most.0.max(own.0), most.1.max(own.1)))
    }

    /// Why the search stops after this level, if its messages pile up.
    pub(super) fn pile_up(&mut self, by_fingerprint: bool) -> Option<Stop> {
        let has_paths = !by_fingerprint && self.shared.reductions.proof_only.is_none();
        let is_persistent = self.shared.instance.persistence().next().is_some();
        if !(self.shared.needs_quiescence || is_persistent) || !has_paths {
            return None;
        }
        let (copies, longest) = self.fullest_inboxes();
        let work = self.counts.states.saturating_mul(longest * longest);
        // To find a path takes about as long as the search so far.
        let (copies_before, work_before) = self.inboxes.examined;
        if copies < COPIES_MIN.max(copies_before + 1) || work < WORK_MIN.max(2 * work_before) {
            return None;
        }
        if self.has_left_out_deliveries() {
            return Some(Stop::NoCounterexample);
        }
        self.inboxes.examined = (copies, work);
        let (level, space) = (self.bfs.depth() - 1, &self.shared.space);
        let crowded = self.most_crowded(level).ok()?;
        let goals = self.peers.union(crowded);
        let path = self.shortest(level, goals)?;
        let mut worlds = vec![space.last_state(&path[..1])?];
        for step in &path[1..] {
            worlds.push(space.next_state(worlds.last()?, step).ok()?);
        }
        let (before, after) = worlds.iter().enumerate().find_map(|(n, first)| {
            let mut returns = vec![n];
            for (place, next) in worlds.iter().enumerate().skip(n) {
                if repeats_with_more(&worlds[*returns.last()?], next) {
                    returns.push(place);
                }
            }
            let mut loops = returns.windows(2).filter(|_| returns.len() > RETURNS_MIN);
            let end =
                loops.find(|it| is_endless(space, &worlds[it[1]], &path[it[0] + 1..=it[1]]))?;
            Some((first, &worlds[end[1]]))
        })?;
        // Links are ordered by their nodes, so the same one is named on every run.
        let on = |world: &World, link| {
            world.waiting.flights.iter().filter(|it| (it.from, it.to) == link).count()
        };
        let links = after.waiting.flights.iter().map(|flight| (flight.from, flight.to));
        let (from, to) = links.max_by_key(|link| (on(after, *link) - on(before, *link), *link))?;
        let stop = Stop::UnboundedMessages { from: from.0, to: to.0 };
        Some(stop.explained("", &format!(", or {}", bounding_setting(after, to))))
    }

    /// The states of a level with the most messages in flight, in all processes.
    fn most_crowded(&mut self, level: usize) -> Result<HashSet<Vec<u8>>, Stop> {
        let shared = self.shared;
        let own = self.states().each_in(level..level + 1, &|_, share| {
            let (mut most, mut crowded) = (0, Vec::new());
            share.each(|packed| {
                let in_flight = shared.read(packed).1.len();
                if in_flight > most {
                    (most, crowded) = (in_flight, Vec::new());
                }
                if in_flight == most {
                    crowded.push(packed.to_vec());
                }
            })?;
            Ok((most, crowded))
        })?;
        let greatest = self.peers.scale.all(own.iter().map(|(most, _)| *most).max());
        let greatest = greatest.into_iter().flatten().max();
        Ok(own
            .into_iter()
            .filter(|(most, _)| Some(*most) == greatest)
            .flat_map(|it| it.1)
            .collect())
    }
}

/// Whether the steps of a loop can be taken for ever from the world after it, with more messages
/// each time.
///
/// The repetitions must outlast each bound that could end the growth: the present contents of a
/// FIFO queue, the longest delay, and the number of copies that a search keeps.
fn is_endless(space: &Space, after_loop: &World, steps: &[Transition]) -> bool {
    let (instance, settings) = (&space.instance, space.instance.settings());
    let bounds = settings.resends + instance.ticks(settings.longest_delay());
    let repetitions = after_loop.waiting.flights.len() + steps.len() + bounds as usize;
    let repeated = |before: World, _| {
        let after =
            steps.iter().try_fold(before.clone(), |world, step| taken(space, world, step))?;
        let has_more = after.waiting.flights.len() > before.waiting.flights.len();
        (has_more && differ_only_in_messages(&before, &after)).then_some(after)
    };
    (0..repetitions).try_fold(after_loop.clone(), repeated).is_some()
}

/// The world after a step of a loop. Before time can pass, the further copies that are due must
/// arrive, and may change nothing but the messages in flight.
fn taken(space: &Space, mut world: World, step: &Transition) -> Option<World> {
    for _ in 0..=world.waiting.flights.len() {
        let enabled = space.transitions(&world);
        if enabled.contains(step) {
            return space.next_state(&world, step).ok();
        }
        let is_tick = matches!(step.kind, TransitionKind::Tick(_));
        let mut flights = world.waiting.flights.iter();
        let (from, to, msg) = flights.find(|it| is_tick && world.ticks_allowed_by(it) == 0)?.what();
        let delivery = TransitionKind::Deliver(from, to, msg);
        let listed = enabled.into_iter().find(|it| it.kind == delivery && !it.is_fault());
        let next = space.next_state(&world, &listed.or(world.no_op_delivery_of(delivery))?).ok()?;
        if !differ_only_in_messages(&world, &next) {
            return None;
        }
        world = next;
    }
    None
}

/// The setting that bounds the time in which messages wait for a node.
fn bounding_setting(world: &World, receiver: NodeId) -> &'static str {
    let system = &world.system;
    if !system.instance.timed() {
        "their time in flight with `clocks` and `delay`"
    } else if system.node(receiver).status == Status::Paused {
        "the length of a pause with `pause`"
    } else if system.node(receiver).status == Status::Absent {
        "the wait for a late node with `joins=0`"
    } else if system.partition.is_some() {
        "what a partition holds with `in_flight=dropped`"
    } else if system.instance.settings().delay.is_none() {
        "their time in flight with `delay`"
    } else {
        "the rate at which nodes send, since `delay` bounds the time in flight already"
    }
}

/// Whether a later world differs from an earlier one only by further copies of its messages. A
/// message with another remaining time is no copy: it may be one of few within a long delay. Nor
/// does a world repeat while a pause or the patience of a client runs out.
fn repeats_with_more(earlier: &World, later: &World) -> bool {
    let (fewer, more) = (&earlier.waiting.flights, &later.waiting.flights);
    let copies = |all: &[_], one| all.iter().filter(|other| *other == one).count();
    fewer.len() < more.len()
        && differ_only_in_messages(earlier, later)
        && more.iter().all(|flight| fewer.contains(flight))
        && fewer.iter().all(|flight| copies(fewer, flight) <= copies(more, flight))
}

fn differ_only_in_messages(one: &World, other: &World) -> bool {
    let (ours, theirs) = (&one.waiting, &other.waiting);
    one.system == other.system
        && (&ours.timers, &ours.pauses, &ours.patience)
            == (&theirs.timers, &theirs.pauses, &theirs.patience)
        && ours.links.heals == theirs.links.heals
}
