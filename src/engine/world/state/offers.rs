//! Offers: what may happen in a state, as far as that is known without running a handler.

use crate::protocol::NodeId;
use crate::world::step::{Action, ActionKind, Choices, Input};

/// An event that may happen now, and that runs a handler. Its actions differ in their choices and
/// crash points.
#[derive(Clone)]
#[doc(hidden)]
pub struct NodeStep {
    pub did: ActionKind,
    pub node: NodeId,
    pub input: Input,
    /// The workload's choices for a call. They come before those of the handler.
    pub drawn: Vec<u32>,
    /// Whether faults may happen in the middle of it, within the budgets.
    pub may_fail: bool,
}

impl NodeStep {
    pub fn new(did: ActionKind, node: NodeId, input: Input) -> NodeStep {
        NodeStep { did, node, input, drawn: Vec::new(), may_fail: true }
    }

    /// The handler's part of an action's choices.
    pub(super) fn handlers_part(&self, choices: &[u32]) -> Choices {
        let mut choices = Choices::of(choices);
        choices.own.drain(..self.drawn.len().min(choices.own.len()));
        choices
    }
}

/// Which calls are listed for a workload that makes choices. There may be very many.
#[derive(Clone, Copy, PartialEq, Eq)]
#[doc(hidden)]
pub enum Draws<'a> {
    /// One for each list of choices.
    All,
    /// The first one that is enabled.
    First,
    /// The one for the longest possible prefix of these choices.
    Near(&'a [u32]),
}

/// What may happen now, as far as that is known without running a handler.
#[doc(hidden)]
pub enum Offer {
    /// An action that runs no handler.
    Action(Action),
    /// A step of a node.
    Step(NodeStep),
}

impl Offer {
    /// The event.
    pub fn did(&self) -> ActionKind {
        match self {
            Offer::Action(action) => action.did,
            Offer::Step(step) => step.did,
        }
    }
}

/// A list of what is enabled: of actions, or of offers.
pub(crate) trait Listing: Extend<Action> {
    /// Adds an action.
    fn push(&mut self, action: Action);

    /// Adds a step of a node, if this list holds steps. Otherwise it needs the step's actions.
    fn takes_step(&mut self, step: &NodeStep) -> bool;

    /// The calls that it wants of a workload that makes choices.
    fn draws(&self) -> Draws<'_>;
}

impl Listing for Vec<Action> {
    #[inline]
    fn push(&mut self, action: Action) {
        Vec::push(self, action);
    }

    #[inline]
    fn takes_step(&mut self, _: &NodeStep) -> bool {
        false
    }

    fn draws(&self) -> Draws<'_> {
        Draws::All
    }
}

/// A list of offers.
pub(super) struct Offers<'a> {
    pub(super) list: Vec<Offer>,
    draws: Draws<'a>,
}

impl Offers<'_> {
    pub(super) fn new(draws: Draws<'_>) -> Offers<'_> {
        Offers { list: Vec::new(), draws }
    }
}

impl Extend<Action> for Offers<'_> {
    fn extend<I: IntoIterator<Item = Action>>(&mut self, actions: I) {
        self.list.extend(actions.into_iter().map(Offer::Action));
    }
}

impl Listing for Offers<'_> {
    fn push(&mut self, action: Action) {
        self.list.push(Offer::Action(action));
    }

    fn takes_step(&mut self, step: &NodeStep) -> bool {
        self.list.push(Offer::Step(step.clone()));
        true
    }

    fn draws(&self) -> Draws<'_> {
        self.draws
    }
}
