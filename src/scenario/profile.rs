//! What a memory or a replicated object claims to give and to cost. `seedbed models` tests that
//! against every consistency model.

use std::sync::Arc;

use crate::judge::object::Object;
use crate::judge::{Model, Need, history, model_named};
use crate::protocol::Protocol;

use super::{Expect, Property, Scenario};

/// The claims of a scenario.
#[derive(Clone, Debug, Default)]
pub struct Profile {
    /// The strongest models that hold. Each one that they don't imply is violated.
    pub gives: Vec<&'static str>,
    /// What its operations cost at most.
    pub bounds: Vec<Bound>,
    /// Whether some calls synchronise.
    pub is_labelled: bool,
}

/// The most that an operation costs in the large world, without faults and concurrent calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bound {
    /// The name of the operation: `Read` for `Read(1)`.
    pub op: &'static str,
    /// The messages that a call causes, also after it has returned.
    pub messages: usize,
    /// The messages that it waits for, one after the other. A round trip has two.
    pub delays: usize,
    /// The bound for any number of nodes, and who proves it.
    pub source: &'static str,
}

/// Makes the property that every history satisfies a model.
pub(super) type NewJudge<P> = Arc<dyn Fn(&'static Model) -> Property<P> + Send + Sync>;

/// A call of a protocol as a call of an object, or `None` to leave it out.
pub type AsObject<P, O> = fn(
    &<P as Protocol>::Op,
    Option<&<P as Protocol>::Ret>,
) -> Option<(<O as Object>::Op, Option<<O as Object>::Ret>)>;

/// How a call synchronises, if it does.
pub type Label<P> = fn(&<P as Protocol>::Op) -> Option<history::Sync>;

impl Profile {
    /// What a model needs to know, and the histories of this scenario don't say.
    pub fn lacks(&self, model: &Model) -> Option<Need> {
        let has = |need: &Need| *need == Need::Timing || *need == Need::Labels && self.is_labelled;
        model.needs.iter().copied().rfind(|need| !has(need))
    }

    /// Whether it claims that a model holds.
    pub fn claims(&self, model: &Model) -> bool {
        let mut implied = self.gives.iter().flat_map(|it| model_named(it)).flat_map(Model::implied);
        self.gives.contains(&model.name) || implied.any(|it| it.name == model.name)
    }
}

/// Claims for `seedbed models`. A variant does not inherit them.
impl<P: Protocol> Scenario<P> {
    /// Claims that these are the strongest consistency models of the calls: they hold, and some run
    /// violates each model that they don't imply. `NAME@MODEL` is then the scenario that is judged
    /// by one model, as in `seedbed check pram/mixed@causal`.
    ///
    /// # Panics
    /// If there is no such model.
    pub fn gives<O: Object>(
        self,
        models: &[&'static str],
        object: O,
        call: AsObject<P, O>,
    ) -> Self {
        self.gives_labelled(models, object, call, None)
    }

    /// The same where some calls synchronise.
    ///
    /// # Panics
    /// If there is no such model.
    pub fn gives_labelled<O: Object>(
        self,
        models: &[&'static str],
        object: O,
        call: AsObject<P, O>,
        label: Option<Label<P>>,
    ) -> Self {
        for name in models {
            assert!(model_named(name).is_some(), "there is no model {name}");
        }
        let profile =
            Profile { gives: models.to_vec(), is_labelled: label.is_some(), ..Profile::default() };
        let label = label.unwrap_or(|_| None);
        let judge = move |model| Property::judged_by(model, object.clone(), call, label);
        Scenario { profile: Some((Arc::new(profile), Arc::new(judge))), ..self }
    }

    /// Claims that an operation costs at most so many messages and delays: see [`Bound`].
    ///
    /// # Panics
    /// If [`Scenario::gives`] was not called before.
    pub fn costs(
        mut self,
        op: &'static str,
        (messages, delays): (usize, usize),
        source: &'static str,
    ) -> Self {
        let (profile, _) = self.profile.as_mut().expect("`costs` comes after `gives`");
        Arc::make_mut(profile).bounds.push(Bound { op, messages, delays, source });
        self
    }

    /// The same with this model as its only property.
    pub(super) fn judged_by(mut self, model: &'static Model) -> Self {
        let (profile, judge) = self.profile.take().expect("only a profile has models");
        let holds = profile.claims(model);
        self.expect = if holds { Expect::Holds } else { Expect::Violates(model.name) };
        (self.properties, self.history) = (vec![judge(model)], None);
        self
    }
}
