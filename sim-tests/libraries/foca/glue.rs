//! Hosts a member of a `foca` cluster. The parent module chooses the version of the crate.

use std::time::Duration;

use seedbed::library::{Context, Input, Library, Opaque};
use seedbed::prelude::*;

use super::foca::{self, Codec, Foca, NoCustomBroadcast, Notification, PostcardCodec};
use crate::foca::config::{CLOCK, Config, JOIN_INTERVAL, Join, SUSPICION, Timer};
use crate::foca::member::{self, Id, Member, View};

type Settings = Config<foca::Config>;
type OpaqueTimer = Opaque<Timer<foca::Timer<Id>>>;

pub struct Swim(Foca<Id, PostcardCodec, super::Rng, NoCustomBroadcast>);

impl Library for Swim {
    // The disk has the number of boots.
    types!(Config = Settings, Msg = Opaque<Vec<u8>>, Timer = OpaqueTimer, Disk = u8, Op = Join);
    type View = View;

    fn boot(ctx: &mut Context<Self>) -> Self {
        let restarts = *ctx.disk();
        ctx.save(restarts + 1);
        ctx.sync();
        let id = Id { node: ctx.me, restarts, renewals: ctx.config.renews.then_some(0) };
        let rng = super::rng(ctx, ctx.config.seeds);
        let mut swim = Swim(Foca::new(id, ctx.config.foca.clone(), rng, PostcardCodec));
        if ctx.me != NodeId(0) {
            swim.announce(NodeId(0), ctx);
        }
        swim
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(_, packet) => self.0.handle_data(&packet, Runtime(ctx)).expect("a valid packet"),
            Fired(timer) => match &*timer {
                // An error means that timers have fired out of order, from which foca recovers.
                Timer::Foca(timer) => drop(self.0.handle_timer(timer.clone(), Runtime(ctx))),
                Timer::Join(call) => self.join(*call, ctx),
            },
            Call(call, Join) => self.join(call, ctx),
            Cancel(call) => ctx.disarm(Opaque::new(Timer::Join(call))),
        }
    }

    fn view(&self) -> View {
        let members = self.0.iter_members().map(|member| Member {
            id: *member.id(),
            incarnation: member.incarnation(),
            is_suspected: member.state() == foca::State::Suspect,
        });
        let updates_backlog = self.0.updates_backlog();
        View { id: *self.0.identity(), members: members.collect(), updates_backlog }
    }
}

impl Swim {
    /// The receiver of an announcement compares only the node, and not the rest of its identity.
    fn announce(&mut self, node: NodeId, ctx: &mut Context<Self>) {
        let id = Id { node, restarts: 0, renewals: None };
        self.0.announce(id, Runtime(ctx)).expect("an announcement fits a packet");
    }

    fn join(&mut self, call: CallId, ctx: &mut Context<Self>) {
        if self.0.num_members() == ctx.others().count() {
            return ctx.reply(call, ());
        }
        ctx.others().for_each(|node| self.announce(node, ctx));
        ctx.arm(Opaque::new(Timer::Join(call)), JOIN_INTERVAL);
    }
}

struct Runtime<'a, 'b>(&'a mut Context<'b, Swim>);

impl foca::Runtime<Id> for Runtime<'_, '_> {
    fn notify(&mut self, notification: Notification<Id>) {
        match notification {
            Notification::MemberUp(id) => self.0.mark(member::MEMBER_UP, id.node),
            Notification::MemberDown(id) => self.0.mark(member::MEMBER_DOWN, id.node),
            Notification::Rejoin(_) => self.0.mark(member::REJOINS, 0),
            _ => {}
        }
    }

    fn send_to(&mut self, to: Id, packet: &[u8]) {
        let header: foca::Header<Id> = PostcardCodec.decode_header(packet).expect("a valid header");
        if header.message == foca::Message::TurnUndead {
            self.0.mark(member::SENDS_TURN_UNDEAD, 0);
        }
        let text = format!("{:?} {packet:?}", header.message);
        self.0.send(to.node, Opaque::with_text(packet.to_vec(), text));
    }

    fn submit_after(&mut self, timer: foca::Timer<Id>, after: Duration) {
        // No run lasts until a member that is down is forgotten.
        if !matches!(timer, foca::Timer::RemoveDown(_)) {
            self.0.arm(Opaque::new(Timer::Foca(timer)), CLOCK.units(after));
        }
    }
}

impl Default for Settings {
    fn default() -> Self {
        let mut foca = foca::Config::simple();
        foca.notify_down_members = true;
        foca.suspect_to_down_after = SUSPICION;
        Config { foca, renews: true, seeds: 1 }
    }
}
