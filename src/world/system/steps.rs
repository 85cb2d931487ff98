//! The steps of nodes: booting, handling an input, performing the effects, and crashing.

use crate::protocol::{NodeId, Outcome};
use crate::world::page_cache::{PageCache, choose_survivors};
use crate::world::{
    CrashPoint, Effect, EffectSink, Env, Event, InFlight, Input, Part, State, Tearing, Words,
    faults,
};

use super::{Status, System};

impl System {
    /// Chooses the clock skews, and then starts every node that does not join late, in order.
    pub(in crate::world) fn start(&mut self, env: &mut Env<'_, impl EffectSink>) {
        let skew = self.instance.params.skew;
        if skew > 0 {
            for node in NodeId::all(self.instance.nodes()) {
                self.node_mut(node).offset = env.out.chooser.choose(skew + 1).cast_signed();
            }
        }
        let there = self.instance.params.nodes - self.left.joins.min(self.instance.params.nodes);
        for node in NodeId::all(u8::try_from(there).expect("parameters are validated")) {
            self.boot(node, Tearing::Not, env);
        }
        self.eager_calls(env);
    }

    /// Starts a node: at the beginning, after a crash, or when it joins.
    pub(in crate::world) fn boot(
        &mut self,
        me: NodeId,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        self.stirred = true;
        // The context may still have the stopwatches of another step.
        env.out.timers.clear();
        self.node_mut(me).status = Status::Up;
        self.tell(Event::Booted(me));
        self.run(me, Input::Boot, tearing, env)
    }

    /// Passes an input to a node and performs the effects. A torn step ends in a crash.
    #[inline]
    pub(in crate::world) fn step(
        &mut self,
        me: NodeId,
        input: Input,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        if self.instance.stopwatches {
            env.pending.show_timers(me, env.out);
        }
        self.run(me, input, tearing, env)
    }

    #[inline]
    fn run(
        &mut self,
        me: NodeId,
        input: Input,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        // A step that panicked may have left some.
        env.out.effects.clear();
        env.out.clock = self.clock(me);
        let node = self.node_mut(me);
        env.out.disk = node.disk();
        // A node that boots has no state yet, and the machine ignores this one.
        let before = match input {
            Input::Boot => State(u32::from(me.0)),
            _ => node.state.expect("only a node that is up takes inputs"),
        };
        node.state = Some(env.machine.step(me, before, input, env.out));
        self.perform(me, tearing, env)
    }

    /// Performs the effects of a step in order; a torn step performs only a prefix.
    #[inline]
    fn perform(
        &mut self,
        me: NodeId,
        tearing: Tearing<'_>,
        env: &mut Env<'_, impl EffectSink>,
    ) -> Option<CrashPoint> {
        let torn = match tearing {
            Tearing::Not => None,
            Tearing::At(torn) => Some(torn),
            Tearing::Pick(pick) => {
                let options = self.tears(me, &env.out.effects);
                (!options.is_empty()).then(|| options[pick(options.len())])
            }
        };
        if let Some(torn) = torn {
            self.seen.note(Part::Left);
            self.left
                .pay(faults::tearing(torn.loses_saves))
                .expect("a torn step is within the budgets");
            self.tearing = Some(torn);
        }
        let all = env.out.effects.len();
        for n in 0..torn.map_or(all, |torn| all.min(torn.kept.into())) {
            self.perform_one(me, env.out.effects[n], env);
        }
        env.out.effects.clear();
        match torn {
            Some(torn) => {
                self.crash(me, torn.loses_saves, env);
                self.tearing = None;
            }
            None => self.tell_monitors(me, env.machine),
        }
        torn
    }

    #[inline]
    fn perform_one(&mut self, me: NodeId, effect: Effect, env: &mut Env<'_, impl EffectSink>) {
        match effect {
            Effect::Save(disk) if self.instance.params.faults.lost_saves == 0 => {
                self.node_mut(me).durable = disk;
            }
            Effect::Save(disk) => self.change_disk(me, |cache| cache.save(disk)),
            Effect::Sync if !self.has_unsynced_saves(me) => {}
            Effect::Sync => self.change_disk(me, PageCache::sync),
            Effect::Send(to, msg) if !self.exists(to) || !self.instance.links(me, to) => {
                let msg = env.machine.words(msg);
                let what = if self.exists(to) { "link" } else { "node" };
                self.ill_formed(format!("{me} sends {msg} to {to}, and there is no such {what}"));
            }
            Effect::Send(to, msg) => {
                self.tell(Event::Sent(me, to, msg));
                if !self.blocked(me, to) || self.instance.params.in_flight == InFlight::Held {
                    env.pending.sent(me, to, msg);
                }
            }
            Effect::Arm(timer, delay) => env.pending.armed(me, timer, delay),
            Effect::Disarm(timer) => env.pending.disarmed(me, timer),
            Effect::Item(call, ret) => {
                if self.may_answer(me, call) {
                    self.record(|history| history.item(call, ret));
                    self.tell(Event::Item(call, ret));
                }
            }
            Effect::Reply(call, outcome) => {
                if self.may_answer(me, call) {
                    self.end(call, outcome, env);
                }
            }
            Effect::Mark(mark) => {
                self.tell(Event::Marked(me, mark));
                env.pending.marked(me, mark);
            }
        }
    }

    /// Crashes a node: it loses its state and timers, and its open calls end with unknown outcomes.
    /// Its unsynced saves stay unsynced, unless the crash is a power loss that `loses_saves`.
    pub(in crate::world) fn crash(
        &mut self,
        me: NodeId,
        loses_saves: bool,
        env: &mut Env<'_, impl EffectSink>,
    ) {
        let node = self.node_mut(me);
        node.status = Status::Down;
        node.state = None;
        if loses_saves {
            self.change_disk(me, |cache| {
                cache.lose_power(choose_survivors(&mut env.out.chooser, cache.survivors_max()));
            });
        }
        env.pending.crashed(me);
        self.tell(Event::Crashed(me));
        self.seen.note(Part::Calls);
        for client in 0..self.clients.len() {
            if let Some((call, _)) = self.clients[client].open.filter(|(_, at)| *at == me) {
                self.end(call, Outcome::Unknown, env);
            }
        }
        self.tell_monitors(me, env.machine);
    }
}
