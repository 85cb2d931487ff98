//! Claims about the consistency and the cost of a shared memory or a replicated object. `seedbed
//! models` tests the claims against every consistency model.

use std::sync::Arc;

use crate::judge::object::Object;
use crate::judge::{Model, Need, history, model_named};
use crate::protocol::Protocol;

use super::draft::{Declared, Draft};
use super::{Expect, Property, Scenario};

/// The consistency and cost claims of a scenario: see [`Scenario::gives`] and [`Scenario::costs`].
#[doc(alias = "consistency guarantees")]
#[derive(Clone, Debug, Default)]
pub struct Profile {
    /// The strongest consistency models that hold. Every model that they don't imply is violated.
    pub gives: Vec<&'static str>,
    /// Upper bounds on the cost of the operations.
    pub bounds: Vec<Bound>,
    /// Whether some operations have synchronisation labels.
    pub is_labelled: bool,
}

/// An upper bound on the cost of an operation in the large world, without faults or concurrent
/// calls.
#[doc(alias = "message complexity")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bound {
    /// The name of the operation: `Read` for `Read(1)`.
    pub op: &'static str,
    /// The number of messages that a call causes, including those sent after it has returned.
    pub messages: usize,
    /// The number of consecutive message delays that a call waits for. A round trip has two.
    pub delays: usize,
    /// The bound for any number of nodes, and the source that proves it.
    pub source: &'static str,
}

/// A function that converts a protocol's operation and return value to those of a sequential
/// object, or returns `None` to leave the call out of the history.
pub type AsObject<P, O> = fn(
    &<P as Protocol>::Op,
    Option<&<P as Protocol>::Ret>,
) -> Option<(<O as Object>::Op, Option<<O as Object>::Ret>)>;

/// A function that returns the synchronisation label of an operation, if it has one.
pub type Label<P> = fn(&<P as Protocol>::Op) -> Option<history::Sync>;

impl Profile {
    fn giving(models: &[&'static str], is_labelled: bool) -> Arc<Profile> {
        for name in models {
            assert!(model_named(name).is_some(), "there is no consistency model {name}");
        }
        Arc::new(Profile { gives: models.to_vec(), is_labelled, ..Profile::default() })
    }

    /// Returns data that `model` needs and this scenario's histories do not record, if there is
    /// any.
    pub fn lacks(&self, model: &Model) -> Option<Need> {
        let has = |need: &Need| *need == Need::Timing || *need == Need::Labels && self.is_labelled;
        model.needs.iter().copied().rfind(|need| !has(need))
    }

    /// Whether the profile claims that `model` holds, directly or by implication.
    pub fn claims(&self, model: &Model) -> bool {
        let mut implied = self.gives.iter().flat_map(|it| model_named(it)).flat_map(Model::implied);
        self.gives.contains(&model.name) || implied.any(|it| it.name == model.name)
    }
}

/// Claims that `seedbed models` tests. A variant does not inherit them.
impl<P: Protocol> Scenario<P> {
    /// Claims that `models` are the strongest consistency models that the protocol provides: they
    /// hold, and some run violates each model that they don't imply.
    ///
    /// `NAME@MODEL` then names the scenario whose only property is one model, as in `seedbed check
    /// pram/mixed@causal`.
    ///
    /// # Panics
    /// If there is no such model.
    #[doc(alias = "guarantees")]
    pub fn gives<O: Object>(
        self,
        models: &[&'static str],
        object: O,
        call: AsObject<P, O>,
    ) -> Self {
        self.gives_labelled(models, object, call, None)
    }

    /// Claims the strongest consistency models, like [`gives`](Self::gives), for a protocol with
    /// synchronisation operations. `label` returns the label of an operation.
    ///
    /// # Panics
    /// If there is no such model.
    pub fn gives_labelled<O: Object>(
        mut self,
        models: &[&'static str],
        object: O,
        call: AsObject<P, O>,
        label: Option<Label<P>>,
    ) -> Self {
        let profile = Profile::giving(models, label.is_some());
        let label = label.unwrap_or(|_| None);
        let judge_by = move |draft: &mut dyn Draft, model| {
            let property = Property::judged_by(model, object.clone(), call, label);
            Self::of_draft(draft).properties = vec![property];
        };
        self.declare().profile = Some((profile, Arc::new(judge_by)));
        self
    }

    /// Claims an upper bound on the messages and the message delays of an operation: see [`Bound`].
    ///
    /// # Panics
    /// If [`Scenario::gives`] was not called before.
    #[doc(alias = "message complexity")]
    pub fn costs(
        mut self,
        op: &'static str,
        (messages, delays): (usize, usize),
        source: &'static str,
    ) -> Self {
        let (profile, _) = self.declare().profile.as_mut().expect("call `gives` before `costs`");
        Arc::make_mut(profile).bounds.push(Bound { op, messages, delays, source });
        self
    }
}

/// Makes a consistency model of its profile the only property of a scenario.
pub(super) fn judge_by(scenario: &mut dyn Draft, model: &'static Model) {
    let fields = scenario.fields();
    let declared = Declared::edit(fields.declared);
    let (profile, set_property) = declared.profile.take().expect("only a profile has models");
    declared.history = None;
    *fields.expect =
        if profile.claims(model) { Expect::Holds } else { Expect::Violates(model.name) };
    set_property(scenario, model);
}
