//! Equality and hashes of effects. A derived implementation would ask them of the protocol itself.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use super::{Effect, Protocol};

impl<P: Protocol> PartialEq for Effect<P> {
    fn eq(&self, other: &Self) -> bool {
        use Effect::*;
        match (self, other) {
            (Save(one), Save(other)) => one == other,
            (Sync, Sync) => true,
            (Send(to, one), Send(other_to, other)) => (to, one) == (other_to, other),
            (Arm(one, delay), Arm(other, other_delay)) => (one, delay) == (other, other_delay),
            (Disarm(one), Disarm(other)) => one == other,
            (Item(call, one), Item(other_call, other)) => (call, one) == (other_call, other),
            (Reply(call, one), Reply(other_call, other)) => (call, one) == (other_call, other),
            (Mark(one), Mark(other)) => one == other,
            _ => false,
        }
    }
}

impl<P: Protocol> Eq for Effect<P> {}

impl<P: Protocol> Hash for Effect<P> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        discriminant(self).hash(hasher);
        match self {
            Effect::Save(disk) => disk.hash(hasher),
            Effect::Sync => {}
            Effect::Send(to, msg) => (to, msg).hash(hasher),
            Effect::Arm(timer, delay) => (timer, delay).hash(hasher),
            Effect::Disarm(timer) => timer.hash(hasher),
            Effect::Item(call, ret) => (call, ret).hash(hasher),
            Effect::Reply(call, outcome) => (call, outcome).hash(hasher),
            Effect::Mark(mark) => mark.hash(hasher),
        }
    }
}
