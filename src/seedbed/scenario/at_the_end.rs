//! Monitors whose state decides a property of a whole run: one that is asked at quiescence, and
//! leads-to between marks.
//!
//! Each is a monitor and further properties that read its state. All have the same name, so that a
//! variant or `--property` keeps them together.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::sync::Arc;

use seedbed_engine::machines::downcast;

use crate::protocol::Protocol;

use super::monitor::{Fold, Watches};
use super::{Event, Monitor, Node, Property, Scenario, System};

/// A monitor that a property can find by its name.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Named<M> {
    name: &'static str,
    monitor: M,
}

impl<M: Debug> Debug for Named<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.monitor.fmt(f)
    }
}

impl<P: Protocol, M: Monitor<P>> Monitor<P> for Named<M> {
    fn observe(
        &mut self,
        cfg: &P::Config,
        event: &Event<'_, P>,
        node: Option<&Node<'_, P>>,
    ) -> Result<(), String> {
        self.monitor.observe(cfg, event, node)
    }

    fn end_step(&mut self) {
        self.monitor.end_step();
    }
}

/// The current state of the monitor with this name.
fn find<'a, P: Protocol, M: Monitor<P>>(monitors: &'a Watches<P>, name: &str) -> &'a M {
    let mut named = monitors.iter().filter_map(|it| it.as_any().downcast_ref::<Named<M>>());
    &named.find(|it| it.name == name).expect("a property is kept with its monitor").monitor
}

/// The subjects whose first mark has come, and whose second one has not.
///
/// It is not enough to ask whether that set becomes empty: under a steady load it never does. So
/// the subjects are served in rounds, as in the breakpoint construction for Büchi automata. A
/// round ends when all subjects that were pending at its beginning are served. A subject starves if
/// and only if some round never ends.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pending {
    from: &'static str,
    to: &'static str,
    subjects: BTreeSet<u64>,
    /// The subjects on which the current round waits.
    round: BTreeSet<u64>,
    is_odd_round: bool,
}

impl<P: Protocol> Monitor<P> for Pending {
    fn observe(
        &mut self,
        _: &P::Config,
        event: &Event<'_, P>,
        _: Option<&Node<'_, P>>,
    ) -> Result<(), String> {
        let Event::Marked(_, mark) = event else { return Ok(()) };
        if mark.name == self.from {
            self.subjects.insert(mark.value);
        }
        if mark.name == self.to {
            self.subjects.remove(&mark.value);
            self.round.remove(&mark.value);
        }
        Ok(())
    }

    /// Rounds change only between steps, so that each change shows in a state.
    fn end_step(&mut self) {
        if self.round.is_empty() {
            self.round = self.subjects.clone();
            self.is_odd_round = !self.round.is_empty() && !self.is_odd_round;
        }
    }
}

/// Properties of whole runs that a monitor decides.
impl<P: Protocol> Scenario<P> {
    /// Adds a [monitor](Self::monitor) that is also asked at the end of each run, for example
    /// whether every acknowledged message was delivered.
    ///
    /// `at_end` gets the monitor's state at quiescence, as for [`in_the_end`](Self::in_the_end),
    /// and returns an error with the reason if the property is violated.
    #[doc(alias("final check", "end-of-run monitor"))]
    pub fn monitor_to_the_end<S: Clone + Eq + Hash + Debug + Send + Sync + 'static>(
        self,
        name: &'static str,
        state: S,
        next: impl Fn(&mut S, &Event<'_, P>) -> Result<(), String> + Send + Sync + 'static,
        at_end: impl Fn(&S) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        let observe =
            move |state: &mut S, event: &Event<'_, P>, _: Option<&Node<'_, P>>| next(state, event);
        self.asked_at_the_end(name, Fold::new(state, observe), move |fold| at_end(fold.state()))
    }

    fn asked_at_the_end<M: Monitor<P>>(
        mut self,
        name: &'static str,
        monitor: M,
        at_end: impl Fn(&M) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        let end_check =
            Arc::new(move |monitors: &dyn Any| at_end(find::<P, M>(downcast(monitors), name)));
        self.declare().hooks.end_checks.push((name, end_check.clone()));
        self.watched(name, Named { name, monitor })
            .in_the_end(name, move |system| end_check(system.watches()).is_ok())
    }

    /// Adds a leads-to property between marks: in every weakly fair run, each mark `from` is
    /// followed by a mark `to` with the same subject, at any node.
    ///
    /// Only `check` proves liveness properties.
    #[doc(alias("response property", "starvation freedom"))]
    pub fn mark_leads_to(self, name: &'static str, from: &'static str, to: &'static str) -> Self {
        let (subjects, round) = Default::default();
        let monitor = Pending { from, to, subjects, round, is_odd_round: false };
        let round_ends = |is_odd: bool| {
            // Without a round, the parity is even. So one round triggers both properties.
            let has_parity = move |system: &System<'_, P>| {
                find::<P, Pending>(system.watches(), name).is_odd_round == is_odd
            };
            Property::leads_to(name, has_parity, move |system| {
                !has_parity(system) || find::<P, Pending>(system.watches(), name).round.is_empty()
            })
        };
        self.property(round_ends(true))
            .property(round_ends(false))
            .watched(name, Named { name, monitor })
    }
}
