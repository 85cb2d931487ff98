//! The builder methods that say which infinite runs count for the liveness properties.

use std::hash::Hash;
use std::sync::Arc;

use seedbed_engine::machines::InputTest;

use crate::protocol::{Input, Protocol};
use crate::world::{self, digest_of};

use super::{Scenario, System};

/// A test of a protocol's messages and timers, for their ids.
fn erased<P: Protocol>(test: impl Fn(&Input<P>) -> bool + Send + Sync + 'static) -> InputTest {
    Arc::new(move |values, input| match input {
        world::Input::Recv(from, msg) => {
            test(&Input::Recv(from, values.msgs.get::<P::Msg>(msg.0).clone()))
        }
        world::Input::Fired(timer) => {
            test(&Input::Fired(values.timers.get::<P::Timer>(timer.0).clone()))
        }
        _ => false,
    })
}

/// Fair and random choices, and views for protocols that count.
impl<P: Protocol> Scenario<P> {
    /// Declares the choices in the steps for some messages or timers fair.
    ///
    /// Without this, a run may take the same value of a choice for ever, so gossip with a random
    /// peer need not converge. With it, a node that gets such an input infinitely often takes each
    /// list of choices infinitely often that the input keeps offering: TLA+'s strong fairness.
    ///
    /// That is less than probability 1: two nodes may still always draw the same backoff. Nor does
    /// it require a choice with which a node ignores a message that may stay in flight. See
    /// [`random_choices`](Self::random_choices) for independent draws.
    #[doc(alias("strong fairness", "random peer"))]
    pub fn fair_choices(
        mut self,
        is_fair: impl Fn(&Input<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.declare().hooks.fair_inputs.push(erased(is_fair));
        self
    }

    /// Declares the choices in the steps for some messages or timers random: each value has a
    /// probability above 0, whatever was drawn before.
    ///
    /// A liveness property then has to hold with probability 1, under every fair scheduler that
    /// knows the past draws, but not the future ones. So a cycle is a violation only if a run can
    /// stay in it whatever is drawn. Two nodes that always draw the same backoff are none. Safety
    /// properties are still checked for every value.
    ///
    /// The length of a timer that is armed with a range is no such choice. The declaration is
    /// refused with stopwatches and with `fsync_failures`, which add choices that are not random.
    #[doc(alias("probabilistic", "almost surely", "probability 1", "random backoff", "jitter"))]
    pub fn random_choices(
        mut self,
        is_random: impl Fn(&Input<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.declare().hooks.random_inputs.push(erased(is_random));
        self
    }

    /// Declares a view of the state that leaves out counters such as terms and ballots, or makes
    /// them relative to each other.
    ///
    /// In a livelock that counts, no state repeats, so the verdict is only *incomplete*. With a
    /// view it is *violated* if a real, fair run misses its goal in 100 to 1,000 repetitions of a
    /// cycle of views. That assumes that nothing which the view leaves out ends the cycle later.
    /// Messages and timers must repeat too, except for their numbers, unless those count down. If
    /// the view panics, the search for a cycle ends, and the report says so.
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
