//! The local state of an actor, and its events: stateright's rules for a single actor. The rules
//! for messages in flight are in `worker`.

use std::borrow::Cow;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use stateright::actor::{
    Actor, ActorModelAction, ActorModelState, Command, Envelope, Id, Out, RandomChoices, Timers,
    is_no_op, is_no_op_with_timer,
};

use super::{Acting, ActionOf};

/// The local state of one actor.
pub struct Local<A: Actor> {
    state: Arc<A::State>,
    timers: Timers<A::Timer>,
    choices: RandomChoices<A::Random>,
    storage: Option<A::Storage>,
    /// Whether the actor is down. It then keeps its last state.
    pub down: bool,
}

/// The result of an event at an actor.
pub struct After<A: Actor> {
    /// The actor's new local state.
    pub local: Local<A>,
    /// The messages that the actor sent, in order.
    pub sent: Vec<Envelope<A::Msg>>,
    /// The timers that were armed, and that the actor armed anew or disarmed.
    pub replaced: Vec<A::Timer>,
}

impl<A: Acting> Local<A> {
    /// The local state of an actor in a system.
    pub fn of<H>(system: &ActorModelState<A, H>, actor: usize) -> Self {
        Local {
            state: Arc::clone(&system.actor_states[actor]),
            timers: system.timers_set[actor].clone(),
            choices: system.random_choices[actor].clone(),
            storage: system.actor_storages[actor].clone(),
            down: system.crashed[actor],
        }
    }

    /// Adds this actor to a system, as the next one.
    pub fn add_to<H>(&self, system: &mut ActorModelState<A, H>) {
        system.actor_states.push(Arc::clone(&self.state));
        system.timers_set.push(self.timers.clone());
        system.random_choices.push(self.choices.clone());
        system.actor_storages.push(self.storage.clone());
        system.crashed.push(self.down);
    }

    /// Delivers a message. Returns `None` if that changes nothing and sends nothing, unless other
    /// messages wait behind it.
    pub fn hear(
        &self,
        actor: &A,
        envelope: &Envelope<A::Msg>,
        is_awaited: bool,
    ) -> Option<After<A>> {
        if self.down {
            return None;
        }
        let (mut state, mut out) = (Cow::Borrowed(&*self.state), Out::new());
        actor.on_msg(envelope.dst, &mut state, envelope.src, envelope.msg.clone(), &mut out);
        let happens = is_awaited || !is_no_op(&state, &out);
        happens.then(|| self.with(state).done(envelope.dst, out))
    }

    /// All events of an actor that are not deliveries.
    pub fn own(&self, actor: &A, me: Id) -> Vec<(ActionOf<A>, After<A>)> {
        let mut all = Vec::new();
        let mut timers: Vec<_> = self.timers.iter().collect();
        timers.sort_unstable();
        for timer in timers {
            let after = self.fire(actor, me, timer);
            all.extend(after.map(|after| (ActorModelAction::Timeout(me, timer.clone()), after)));
        }
        let mut choices: Vec<_> = self.choices.map.iter().collect();
        choices.sort_unstable();
        for (key, randoms) in choices {
            for random in randoms {
                let (key, random) = (key.clone(), random.clone());
                let after = self.choose(actor, me, &key, &random);
                all.push((ActorModelAction::SelectRandom { actor: me, key, random }, after));
            }
        }
        all.push(match self.down {
            false => (ActorModelAction::Crash(me), self.crash()),
            true => (ActorModelAction::Recover(me), self.recover(actor, me)),
        });
        all
    }

    fn fire(&self, actor: &A, me: Id, timer: &A::Timer) -> Option<After<A>> {
        let (mut state, mut out) = (Cow::Borrowed(&*self.state), Out::new());
        actor.on_timeout(me, &mut state, timer, &mut out);
        if is_no_op_with_timer(&state, &out, timer) {
            return None;
        }
        let mut local = self.with(state);
        local.timers.cancel(timer);
        Some(local.done(me, out))
    }

    fn choose(&self, actor: &A, me: Id, key: &String, random: &A::Random) -> After<A> {
        let (mut state, mut out) = (Cow::Borrowed(&*self.state), Out::new());
        actor.on_random(me, &mut state, random, &mut out);
        let mut local = self.with(state);
        local.choices.remove(key);
        local.done(me, out)
    }

    fn crash(&self) -> After<A> {
        let mut local = Local { down: true, ..self.clone() };
        local.timers.cancel_all();
        local.choices = RandomChoices::default();
        After { local, sent: Vec::new(), replaced: Vec::new() }
    }

    fn recover(&self, actor: &A, me: Id) -> After<A> {
        let mut out = Out::new();
        let state = Arc::new(actor.on_start(me, &self.storage, &mut out));
        Local { state, down: false, ..self.clone() }.done(me, out)
    }

    /// Replaces the state, if it changed.
    fn with(&self, state: Cow<A::State>) -> Self {
        match state {
            Cow::Borrowed(_) => self.clone(),
            Cow::Owned(state) => Local { state: Arc::new(state), ..self.clone() },
        }
    }

    /// Performs the commands of an actor.
    fn done(mut self, me: Id, out: Out<A>) -> After<A> {
        let (mut sent, mut replaced) = (Vec::new(), Vec::new());
        for command in out {
            match command {
                Command::Send(dst, msg) => sent.push(Envelope { src: me, dst, msg }),
                Command::SetTimer(timer, _) => {
                    if !self.timers.set(timer.clone()) {
                        replaced.push(timer);
                    }
                }
                Command::CancelTimer(timer) => {
                    if self.timers.cancel(&timer) {
                        replaced.push(timer);
                    }
                }
                Command::ChooseRandom(key, randoms) if randoms.is_empty() => {
                    self.choices.remove(&key);
                }
                Command::ChooseRandom(key, randoms) => self.choices.insert(key, randoms),
                Command::Save(storage) => self.storage = Some(storage),
            }
        }
        After { local: self, sent, replaced }
    }
}

impl<A: Actor> Clone for Local<A> {
    fn clone(&self) -> Self {
        Local {
            state: Arc::clone(&self.state),
            timers: self.timers.clone(),
            choices: self.choices.clone(),
            storage: self.storage.clone(),
            down: self.down,
        }
    }
}

impl<A: Actor> PartialEq for Local<A> {
    fn eq(&self, other: &Self) -> bool {
        self.state == other.state
            && self.timers == other.timers
            && self.choices == other.choices
            && self.storage == other.storage
            && self.down == other.down
    }
}

impl<A: Actor> Hash for Local<A> {
    fn hash<S: Hasher>(&self, hasher: &mut S) {
        self.state.hash(hasher);
        self.timers.hash(hasher);
        self.choices.hash(hasher);
        self.storage.hash(hasher);
        self.down.hash(hasher);
    }
}

impl<A: Actor> Debug for Local<A> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.state.fmt(f)
    }
}
