//! The reductions of an exhaustive search, and what they saved.

use std::collections::HashSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::world::{Instance, Renaming, World};

/// The most nodes and clients for sleep sets. Each of them, and each part of the world, has one bit.
pub(super) const ACTORS_MAX: u32 = 56;

/// Which reductions a search makes, where they are sound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum Reduce {
    /// None: it explores all states and all transitions.
    #[default]
    None,
    /// Symmetry: it explores one of all states that differ only in interchangeable names.
    Symmetry,
    /// Partial order: it takes independent steps in some of their orders only.
    Order,
    /// Both of these.
    Both,
}

impl Reduce {
    /// Whether this includes symmetry reduction.
    pub fn symmetry(self) -> bool {
        matches!(self, Reduce::Symmetry | Reduce::Both)
    }

    /// Whether this includes partial-order reduction.
    pub fn order(self) -> bool {
        matches!(self, Reduce::Order | Reduce::Both)
    }
}

/// A bug in a reduction. Tests inject it to show that they would notice it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InjectedBug {
    /// No bug.
    #[default]
    None,
    /// The representative of an orbit is not the least image, but the first image with the least
    /// parts, whatever is in flight.
    RoughImage,
    /// All steps of different nodes and clients are treated as independent.
    AllStepsCommute,
    /// Of two independent steps, each puts the other to sleep.
    BothOrders,
    /// A node stays in the sleep set although a message was sent to it.
    KeepsReceiversAsleep,
}

/// The reductions that a search makes: those that were requested and are sound in its world.
pub(super) struct Reductions {
    requested: Reduce,
    /// The renamings for symmetry reduction; empty without it.
    pub renamings: Vec<Renaming>,
    /// Whether partial-order reduction is on.
    pub sleeps: bool,
    pub injected_bug: InjectedBug,
    refused: Vec<String>,
}

impl Reductions {
    pub fn new(
        instance: &Arc<Instance>,
        requested: Reduce,
        by_fingerprint: bool,
        injected_bug: InjectedBug,
    ) -> Self {
        let mut refused = Vec::new();
        let renamings = if requested.symmetry() { renamings(instance) } else { Ok(Vec::new()) };
        let renamings =
            renamings.map_err(|why| refused.push(format!("symmetry: {why}"))).unwrap_or_default();
        let few = instance.params.nodes + instance.params.clients <= ACTORS_MAX;
        let sleeps = requested.order() && few && !by_fingerprint;
        if requested.order() && !sleeps {
            refused.push(format!(
                "order: it needs whole states, and at most {ACTORS_MAX} nodes and clients"
            ));
        }
        Reductions { requested, renamings, sleeps, injected_bug, refused }
    }

    /// The result, if a reduction was requested. The explored states represent this many states and
    /// transitions.
    pub fn result(&self, (states, transitions): (usize, usize)) -> Option<Reduction> {
        (self.requested != Reduce::None).then(|| Reduction {
            reduce: self.requested,
            names: self.renamings.len() + 1,
            states,
            transitions,
            refused: self.refused.clone(),
        })
    }
}

/// The renamings of an instance, if its set of initial states is the same under each of them.
///
/// # Errors
/// Why symmetry reduction is not possible.
#[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
fn renamings(instance: &Arc<Instance>) -> Result<Vec<Renaming>, String> {
    let renamings = instance.interchangeable()?;
    let starts: HashSet<World> = World::starts(instance).map(|(world, _)| world).collect();
    for by in renamings {
        if !starts.iter().all(|world| starts.contains(&world.renamed(by))) {
            return Err(format!("the initial states change with {by}"));
        }
    }
    Ok(renamings.to_vec())
}

/// The result of the reductions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reduction {
    /// The requested reductions.
    pub reduce: Reduce,
    /// The number of renamings, including the identity: 1 if nothing is interchangeable.
    pub names: usize,
    /// The distinct states that the explored ones represent.
    pub states: usize,
    /// The transitions between them, including the initial states.
    pub transitions: usize,
    /// Why a requested reduction was not possible.
    pub refused: Vec<String>,
}

impl std::fmt::Display for Reduction {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Reduction { names, states, transitions, refused, .. } = self;
        for reason in refused {
            writeln!(f, "  not reduced by {reason}")?;
        }
        write!(f, "  stands for {states} states and {transitions} transitions")?;
        if *names > 1 { write!(f, ", each under {names} names") } else { Ok(()) }
    }
}
