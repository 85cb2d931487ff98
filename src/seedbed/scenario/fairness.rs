//! The builder methods that say which infinite runs count for the liveness properties.

use std::hash::Hash;
use std::sync::Arc;

use crate::protocol::{Input, Protocol};
use crate::world::{self, digest_of};

use super::{Scenario, System};

/// Fair choices, and views for protocols that count.
impl<P: Protocol> Scenario<P> {
    /// Declares the choices in the steps for some messages or timers fair, as random ones are.
    ///
    /// Without this, a run may take the same value of a choice for ever, so gossip with a random
    /// peer need not converge. With it, a node that gets such an input infinitely often takes each
    /// list of choices infinitely often that the input keeps offering: TLA+'s strong fairness.
    ///
    /// That is less than probability 1: two nodes may still always draw the same backoff. Nor does
    /// it require a choice with which a node ignores a message that may stay in flight.
    #[doc(alias("strong fairness", "random peer", "probabilistic"))]
    pub fn fair_choices(
        mut self,
        is_fair: impl Fn(&Input<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.declare().hooks.fair_inputs.push(Arc::new(move |values, input| match input {
            world::Input::Recv(from, msg) => {
                is_fair(&Input::Recv(from, values.msgs.get::<P::Msg>(msg.0).clone()))
            }
            world::Input::Fired(timer) => {
                is_fair(&Input::Fired(values.timers.get::<P::Timer>(timer.0).clone()))
            }
            _ => false,
        }));
        self
    }

    /// Declares a view of the state that leaves out counters such as terms and ballots, or makes
    /// them relative to each other.
    ///
    /// In a livelock that counts, no state repeats, so the verdict is only *incomplete*. With a
    /// view it is *violated* if a real, fair run misses its goal in 100 to 1,000 repetitions of a
    /// cycle of views. That assumes that nothing which the view leaves out ends the cycle later.
    /// Messages and timers must repeat too, except for their numbers.
    ///
    /// Unlike TLC's `VIEW`, this merges no states, so a wrong view can't make a property hold.
    #[doc(alias("view", "abstraction", "livelock"))]
    pub fn liveness_view<V: Hash>(
        mut self,
        view: impl Fn(&System<'_, P>) -> V + Send + Sync + 'static,
    ) -> Self {
        self.declare().view = Some(Arc::new(move |system| digest_of(&view(&System::of(system)))));
        self
    }
}
