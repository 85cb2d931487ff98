//! The model of ZooKeeper's store against a real ZooKeeper, which runs on a loopback port in a
//! temporary folder. The test that needs the server runs with
//! `cargo test zookeeper -- --ignored`.
//!
//! The real server is a single one, so the model's follower catches up after each step, and no
//! connection is lost.

mod real;
mod wire;

use std::collections::{BTreeMap, BTreeSet};

use models::zookeeper::store::versioned::{Path, Request, Response, Versioned};
use models::zookeeper::store::{Request as Basic, Session, Timer, Znode};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use seedbed::prelude::*;
use seedbed::protocol::{Chooser, Effect, StepBuffer};

use real::Real;

const STEPS: u16 = 3_000;
const CLIENTS: usize = 4;

#[derive(Clone, Debug)]
enum Action {
    Ask(Session, Request),
    Expire(Session),
}

#[derive(Clone, Debug, PartialEq)]
struct Stat {
    version: u32,
    cversion: u32,
    ephemeral_owner: Option<Session>,
    num_children: u32,
}

/// What a client learns, in a form that the model and the real server have in common.
#[derive(Clone, Debug, PartialEq)]
enum Answer {
    Names(Vec<String>),
    Data(u32, Stat),
    NoNode,
    BadVersion,
    SessionExpired,
}

impl Answer {
    const DONE: Answer = Answer::Names(Vec::new());
}

/// The answers that arrive in one step, by the step of their request. A watch is answered later.
type Answers = BTreeMap<u16, Answer>;

/// The name of a znode without its sequence number.
fn prefix(call: CallId, is_shared: bool) -> String {
    format!("{call}-{}-", if is_shared { "read" } else { "write" })
}

fn name(znode: &Znode) -> String {
    format!("{}{:010}", prefix(znode.call, znode.is_shared), znode.number)
}

fn call(step: u16) -> CallId {
    CallId { process: ProcessId(0), number: step }
}

fn answer(outcome: Outcome<Response>) -> Answer {
    match outcome {
        Outcome::Ok(Response::Basic(znodes)) => Answer::Names(znodes.iter().map(name).collect()),
        Outcome::Ok(Response::Data { data, stat }) => {
            let stat = Stat {
                version: stat.version,
                cversion: stat.cversion,
                ephemeral_owner: stat.ephemeral_owner,
                num_children: stat.num_children,
            };
            Answer::Data(data, stat)
        }
        Outcome::Ok(Response::Deleted) => Answer::DONE,
        Outcome::Ok(Response::NoNode) => Answer::NoNode,
        Outcome::Ok(Response::BadVersion) => Answer::BadVersion,
        Outcome::Failed => Answer::SessionExpired,
        other => panic!("the test does not know {other:?}"),
    }
}

/// The model's store, with its armed timers.
#[derive(Default)]
struct Model {
    store: Versioned,
    timers: Vec<Timer>,
}

impl Model {
    fn step(&mut self, input: Input<Versioned>) -> Answers {
        let (mut buffer, mut chooser) = (StepBuffer::new(), Chooser::default());
        self.store.step(input, &mut buffer.context((NodeId(0), 1), &0, &(), &mut chooser));
        let mut answers = Answers::new();
        for effect in buffer.effects {
            match effect {
                Effect::Arm(timer, _) if !self.timers.contains(&timer) => self.timers.push(timer),
                Effect::Disarm(timer) => self.timers.retain(|it| *it != timer),
                Effect::Reply(call, outcome) => _ = answers.insert(call.number, answer(outcome)),
                _ => {}
            }
        }
        answers
    }

    /// Fires a timer, if it is armed.
    fn fire(&mut self, timer: Timer) -> Answers {
        let armed = self.timers.extract_if(.., |it| *it == timer).next();
        armed.map(|timer| self.step(Fired(timer))).unwrap_or_default()
    }

    fn perform(&mut self, step: u16, action: Action) -> Answers {
        let mut answers = match action {
            Action::Ask(session, request) => self.step(Call(call(step), (session, request))),
            Action::Expire(session) => self.fire(Timer::Expire(session)),
        };
        answers.extend(self.fire(Timer::CatchUp));
        answers
    }
}

/// Draws actions that often name a znode that exists, and its current version.
struct Generator {
    rng: ChaCha8Rng,
    /// For each client, the number of its current session.
    sessions: [u8; CLIENTS],
    /// The sessions that have created a znode. In the model, only these expire.
    owners: BTreeSet<Session>,
    created: u32,
    /// How often the data of the parent was set.
    parent_version: u32,
}

impl Generator {
    fn below(&mut self, bound: u32) -> u32 {
        self.rng.next_u32() % bound
    }

    /// A recent sequence number, or the next one.
    fn number(&mut self) -> u32 {
        self.created.saturating_sub(self.below(8))
    }

    fn version(&mut self, near: u32) -> Option<u32> {
        [None, Some(near), Some(near), Some(near + 1), Some(near.saturating_sub(1))]
            [self.below(5) as usize]
    }

    fn action(&mut self, step: u16) -> Action {
        let client = self.below(CLIENTS as u32) as usize;
        let session = (NodeId(client as u8), self.sessions[client]);
        let (number, data) = (self.number(), self.below(100));
        let (path, near) = match self.below(3) {
            0 => (Path::Parent, self.parent_version),
            _ => (Path::Child(number), self.below(2)),
        };
        let request = match self.below(200) {
            0 if self.owners.contains(&session) => {
                self.sessions[client] += 1;
                return Action::Expire(session);
            }
            0..5 => {
                self.sessions[client] += 1;
                Request::Basic(Basic::Close)
            }
            5..10 if session.1 > 0 => {
                return Action::Ask((session.0, session.1 - 1), Request::GetData { path });
            }
            5..40 => {
                self.created += 1;
                self.owners.insert(session);
                Request::Basic(Basic::Create(call(step), data < 50))
            }
            40..50 => Request::Basic(Basic::Delete(number)),
            50..65 => Request::Basic(Basic::Children),
            65..70 => Request::Basic(Basic::Sync),
            70..80 => Request::Basic(Basic::WatchChildren(None)),
            80..95 => Request::Basic(Basic::WatchNodes(vec![number, self.number()])),
            95..125 => Request::GetData { path },
            125..175 => Request::SetData { path, data, version: self.version(near) },
            _ => Request::Delete { number, version: self.version(0) },
        };
        Action::Ask(session, request)
    }
}

/// Random actions, each with the answers of the real server.
fn record() -> Vec<(Action, Answers)> {
    let mut real = Real::start();
    let mut generator = Generator {
        rng: ChaCha8Rng::seed_from_u64(1),
        sessions: [0; CLIENTS],
        owners: BTreeSet::new(),
        created: 0,
        parent_version: 0,
    };
    let perform = |step| {
        let action = generator.action(step);
        let answers = real.perform(step, &action);
        if let Some(Answer::Data(_, Stat { version, ephemeral_owner: None, .. })) =
            answers.get(&step)
        {
            generator.parent_version = *version;
        }
        (action, answers)
    };
    (0..STEPS).map(perform).collect()
}

/// The first step in which the model answers differently, if `distort` changes its actions.
fn first_difference(recorded: &[(Action, Answers)], distort: fn(&mut Action)) -> Option<String> {
    let mut model = Model::default();
    (0..).zip(recorded).find_map(|(step, (action, real))| {
        let mut action = action.clone();
        distort(&mut action);
        let ours = model.perform(step, action.clone());
        (ours != *real).then(|| format!("step {step}, {action:?}: {ours:?}, but really {real:?}"))
    })
}

/// The first word of a value's debug text.
fn kind(value: &impl std::fmt::Debug) -> String {
    format!("{value:?}").chars().take_while(char::is_ascii_alphabetic).collect()
}

/// The kinds of request with their kinds of answer. The prefix `late` marks a watch that waited.
fn kinds(recorded: &[(Action, Answers)]) -> BTreeSet<String> {
    let mut kinds = BTreeSet::new();
    for (now, (_, answers)) in (0..).zip(recorded) {
        for (step, answer) in answers {
            let request = match &recorded[usize::from(*step)].0 {
                Action::Ask(_, Request::Basic(request)) => format!("basic {}", kind(request)),
                Action::Ask(_, request) => kind(request),
                Action::Expire(_) => unreachable!("an expiry has no answer"),
            };
            let late = if *step < now { "late " } else { "" };
            kinds.insert(format!("{request}: {late}{}", kind(answer)));
        }
    }
    kinds
}

#[test]
#[ignore = "needs zookeeper"]
fn three_thousand_requests_have_the_same_answers() {
    let recorded = record();
    assert_eq!(first_difference(&recorded, |_| {}), None);
    let kinds = kinds(&recorded);
    assert_eq!(kinds.len(), 19, "each request has each of its answers: {kinds:#?}");

    // The comparison can fail: it notices a model that ignores versions, closes or expiries.
    let distortions: [fn(&mut Action); 4] = [
        |action| {
            if let Action::Ask(_, Request::SetData { version, .. }) = action {
                *version = None;
            }
        },
        |action| {
            if let Action::Ask(_, Request::Delete { version, .. }) = action {
                *version = None;
            }
        },
        |action| {
            if let Action::Ask(_, Request::Basic(request @ Basic::Close)) = action {
                *request = Basic::Sync;
            }
        },
        |action| {
            if let Action::Expire((node, _)) = action {
                *node = NodeId(CLIENTS as u8);
            }
        },
    ];
    for (place, distort) in distortions.into_iter().enumerate() {
        assert!(first_difference(&recorded, distort).is_some(), "distortion {place} is unnoticed");
    }
}

/// A single real server can't show this, because it has no follower that could lag.
#[test]
fn only_a_session_that_began_before_an_expiry_sees_the_expired_znode() {
    let [owner, old, new] = [1, 2, 3].map(|node| (NodeId(node), 0));
    let ask = |model: &mut Model, session, request| {
        model.step(Call(call(0), (session, Request::Basic(request)))).remove(&0)
    };
    let mut model = Model::default();
    ask(&mut model, old, Basic::Sync);
    let created = ask(&mut model, owner, Basic::Create(call(0), false));
    model.fire(Timer::Expire(owner));
    assert_eq!(ask(&mut model, old, Basic::Children), created);
    assert_eq!(ask(&mut model, new, Basic::Children), Some(Answer::DONE));
}
