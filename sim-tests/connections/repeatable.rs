//! Random protocols that send for ever. The search that represents their endless queues
//! (`docs/internals/semantics.md`, *Retransmissions*) misses no state of the nodes that short
//! concrete queues reach, also after breaks and crashes.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::{CheckOptions, Verdict};
use seedbed::connections::BREAKS;
use seedbed::prelude::*;
use seedbed::world::World;

use super::{check, over_connections};
use crate::hashing::StateSet;
use crate::random_cases::times;

/// How many messages the concrete search keeps in flight.
const IN_FLIGHT_MAX: usize = 3;

/// What the nodes do.
#[derive(Clone, Debug)]
struct Table {
    /// The message that the timer of `n0` sends in each phase.
    beats: Vec<Option<u8>>,
    /// Whether `n0` also sends it as the phase begins.
    sends_at_once: bool,
    /// The message that `n1` answers.
    answered: u8,
}

/// `n0` repeats a message in each phase, until another timer ends the phase. Each node notes the
/// messages that differ from the one before, up to three.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Beacon {
    phase: usize,
    heard: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Beat,
    NextPhase,
}

impl Beacon {
    fn beat(&self, ctx: &mut Context<Self>) {
        if let Some(message) = ctx.config.beats[self.phase] {
            ctx.send(NodeId(1), message);
        }
    }
}

impl Protocol for Beacon {
    types!(Config = Table, Msg = u8, Timer = Timer);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.arm(Timer::Beat, 1);
            ctx.arm(Timer::NextPhase, 5);
        }
        Beacon::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(Timer::Beat) => {
                self.beat(ctx);
                ctx.arm(Timer::Beat, 1);
            }
            Fired(Timer::NextPhase) => {
                self.phase += 1;
                if ctx.config.sends_at_once {
                    self.beat(ctx);
                }
                if self.phase + 1 < ctx.config.beats.len() {
                    ctx.arm(Timer::NextPhase, 5);
                }
            }
            Recv(from, message) => {
                if self.heard.len() < 3 && self.heard.last() != Some(&message) {
                    self.heard.push(message);
                }
                if from == NodeId(0) && message == ctx.config.answered {
                    ctx.send(from, message);
                }
            }
            _ => {}
        }
    }
}

/// The state of each node; `None` if it is down.
type Nodes = [Option<Beacon>; 2];

fn nodes(system: &System<'_, Beacon>) -> Nodes {
    [0, 1].map(|node| system.state(NodeId(node)).cloned())
}

fn random_world(rng: &mut ChaCha8Rng) -> Scenario<Beacon> {
    let mut below = |n: u32| rng.next_u32() % n;
    let later = (0..1 + below(2)).map(|_| Some(below(4) as u8).filter(|message| *message < 3));
    let beats = std::iter::once(Some(0)).chain(later).collect();
    let table = Table { beats, sends_at_once: below(2) == 0, answered: below(6) as u8 };
    let world = over_connections(Scenario::<Beacon>::with_config(table).nodes(2).clients(0));
    if below(2) == 0 { world.fault_budget(BREAKS, 1) } else { world.crashes(1) }
}

/// What a search with short concrete queues reaches in its first few thousand states.
fn with_concrete_queues(world: &Scenario<Beacon>) -> BTreeSet<Nodes> {
    let instance = world.instance();
    let mut found = Vec::from_iter(World::starts(&instance).map(|(start, _)| start));
    #[expect(clippy::mutable_key_type, reason = "what is mutable is no part of the state")]
    let mut visited = StateSet::<World>::from_iter(found.clone());
    for next in 0..3_000 {
        let Some(state) = found.get(next).cloned() else { break };
        let successors = state.enabled().into_iter().map(|action| state.after(&action).unwrap());
        let short = successors.filter(|it| it.waiting.flights.len() <= IN_FLIGHT_MAX);
        found.extend(short.filter(|it| visited.insert(it.clone())));
    }
    found.iter().map(|state| nodes(&System::of(&state.system))).collect()
}

#[test]
fn endless_queues_cover_concrete_queues() {
    let mut rng = ChaCha8Rng::seed_from_u64(17);
    let mut reordered = 0;
    for _ in 0..8 * times() {
        let world = random_world(&mut rng);
        let concrete = with_concrete_queues(&world);
        let reached = Arc::new(Mutex::new(BTreeSet::new()));
        let record = Arc::clone(&reached);
        let recorded = world.always("any state", move |system| {
            record.lock().unwrap().insert(nodes(system));
            true
        });
        let report = check(&recorded.into(), CheckOptions::default());
        assert!(report.verdict == Verdict::Holds && report.has_standing, "{report}");
        let reached = reached.lock().unwrap();
        assert_eq!(concrete.difference(&reached).next(), None, "{report}");
        let is_reordered = |node: &Beacon| node.heard.iter().skip(1).any(|message| *message == 0);
        reordered += u32::from(concrete.iter().flatten().flatten().any(is_reordered));
    }
    assert!(reordered >= 3, "old messages are late in {reordered} worlds");
}
