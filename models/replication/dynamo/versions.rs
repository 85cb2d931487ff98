//! The versions of a cart, and their reconciliation by vector clocks.
//!
//! A version keeps its coordinator's counter apart from the context that the client had read, and
//! supersedes only what that context covers. So two concurrent puts at one coordinator both
//! survive, which `Bug::PlainClocks` breaks. Clocks are never truncated, and carts are not merged.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::vector_clock::{self, Clock};
use models_parts::words::by_node;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::{Bug, Cart, Dynamo};

/// The result of one put.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Version {
    coordinator: NodeId,
    /// The number of this put among those of its coordinator, from 1.
    counter: u32,
    /// The versions that the client had read.
    context: Clock,
    cart: Cart,
}

impl Version {
    /// The vector clock: the context, and the put itself.
    fn clock(&self) -> Clock {
        let mut own = vec![0; self.coordinator.index()];
        own.push(self.counter);
        vector_clock::merge(&mut own, &self.context);
        own
    }

    fn supersedes(&self, other: &Version, ctx: &Context<Dynamo>) -> bool {
        if ctx.has(Bug::PlainClocks) {
            return self != other && vector_clock::covers(&self.clock(), &other.clock());
        }
        vector_clock::of(&self.context, other.coordinator) >= other.counter
    }
}

/// A set of concurrent versions.
///
/// Nodes exchange only whole sets. So a set that has a put of some coordinator also has or
/// supersedes all earlier puts of that coordinator, and one vector clock can summarize the set.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Versions(BTreeSet<Version>);

impl Versions {
    /// The version that a put creates at a coordinator that has stored these versions.
    pub(super) fn next(&self, coordinator: NodeId, context: Clock, cart: Cart) -> Versions {
        let counter = vector_clock::of(&self.context(), coordinator) + 1;
        Versions(BTreeSet::from([Version { coordinator, counter, context, cart }]))
    }

    /// Syntactic reconciliation: adds the other versions, and forgets all that are superseded.
    pub(super) fn merge(&mut self, other: &Versions, ctx: &Context<Dynamo>) {
        let all = &self.0 | &other.0;
        let is_kept = |old: &&Version| {
            ctx.has(Bug::KeepsAncestors) || !all.iter().any(|new| new.supersedes(old, ctx))
        };
        self.0 = all.iter().filter(is_kept).cloned().collect();
    }

    /// The least vector clock that covers all versions.
    pub(super) fn context(&self) -> Clock {
        let mut context = Clock::new();
        for version in &self.0 {
            vector_clock::merge(&mut context, &version.clock());
        }
        context
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn carts(&self) -> impl Iterator<Item = &Cart> {
        self.0.iter().map(|version| &version.cart)
    }

    /// The versions as counterexamples show them.
    pub(super) fn shown(&self) -> Vec<Shown> {
        let show = |Version { coordinator, counter, context, cart }: &Version| {
            let version = show!(Version { cart, coordinator, counter });
            version.field_if(!context.is_empty(), "context", &by_node(context))
        };
        self.0.iter().map(show).collect()
    }
}
