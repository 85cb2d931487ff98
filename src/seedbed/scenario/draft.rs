//! A scenario without its protocol's type.
//!
//! Code that is generic over a protocol is compiled again for each protocol. So a [`Scenario`] has
//! fields of its own only for what is public or needs the protocol's types. All else is
//! [`Declared`], and the code that builds and instantiates scenarios works on a [`Draft`].

use std::any::Any;
use std::borrow::Cow;
use std::sync::Arc;

use seedbed_engine::machines::{Definition, Erased, Handlers, Hooks, Rename};

use crate::judge::Model;
use crate::protocol::files::RecordCodec;
use crate::protocol::identity::StateClasses;
use crate::protocol::{Bugs, NamedFault, NodeId, Protocol};
use crate::world::{self, Expect, HistoryForm, Params, Renaming, Schedule};

use super::assumption::Assumptions;
use super::handlers::Typed;
use super::{KnownBug, Liveness, Profile, Property, Scenario};

/// Converts the parameters of the small world to those of the large one.
type Enlarge = Arc<dyn Fn(Params) -> Params + Send + Sync>;

/// Changes a scenario after all its properties are known.
type LastChange = Arc<dyn Fn(&mut dyn Draft) + Send + Sync>;

/// Changes a scenario after its parameters are known.
pub(super) type Adapt = Arc<dyn Fn(Box<dyn Draft>) -> Box<dyn Draft> + Send + Sync>;

/// Returns the operations that the final phase calls at a node.
type FinalCalls = Arc<dyn Fn(NodeId) -> Vec<Box<dyn Erased>> + Send + Sync>;

/// Makes a consistency model the only property of a scenario.
type JudgeBy = Arc<dyn Fn(&mut dyn Draft, &'static Model) + Send + Sync>;

/// Nodes with the same number are interchangeable. A node with `None` is not interchangeable.
type Kinds = Arc<dyn Fn(NodeId) -> Option<u8> + Send + Sync>;

/// Generates a group of renamings, if there is one, and says how they change values.
type NewSymmetry = fn(Vec<Renaming>) -> Option<(Vec<Renaming>, Rename)>;

/// Makes new classes of merged states, if the protocol is a library.
pub(crate) type NewStateClasses = fn() -> Option<Arc<dyn StateClasses>>;

/// What the builder methods of a scenario have declared, besides its public fields.
#[derive(Clone)]
pub(super) struct Declared {
    pub bugs: Bugs,
    pub profile: Option<(Arc<Profile>, JudgeBy)>,
    pub enlarge: Vec<Enlarge>,
    pub adapt: Vec<Adapt>,
    pub when_deployed: Vec<Adapt>,
    pub reuses_call_ids: bool,
    /// Why a `Deployment` refuses the scenario, if it always does.
    pub never_deployed: Option<&'static str>,
    pub last_changes: Vec<LastChange>,
    pub final_calls: Option<FinalCalls>,
    pub schedule: Schedule,
    pub servers: u32,
    pub steady_servers: bool,
    pub nodes_min: u32,
    pub eager: bool,
    pub in_full: bool,
    pub guide: Vec<String>,
    pub needs_guide: bool,
    pub node_names: Vec<String>,
    pub may_block: bool,
    pub final_calls_may_fail: bool,
    pub assumptions: Assumptions,
    /// The names of all properties that were ever added.
    pub added: Vec<&'static str>,
    /// The goals of the leads-to properties that `eventually_always` has added. A [`Liveness`] has
    /// no variant for these, so they are told by the address of their goal.
    pub persistence: Vec<Arc<dyn Any + Send + Sync>>,
    pub view: Option<world::View>,
    pub bounds: Vec<world::StateBound>,
    pub stopwatches: bool,
    pub history: Option<HistoryForm>,
    /// Whether the scenario has set the budget `rare_timers`.
    pub counts_rare: bool,
    pub symmetry: Option<(Kinds, NewSymmetry)>,
    /// The named faults that are neither those of files nor that of connections.
    pub faults: Vec<NamedFault>,
    /// The budgets of named faults that are stated for the large world.
    pub large_budgets: Vec<(&'static str, u32)>,
    pub reports_power_loss: bool,
    /// Whether a protocol without sockets gets a message when a connection breaks.
    pub reports_breaks: bool,
    pub record_codec: Option<RecordCodec>,
    pub new_state_classes: NewStateClasses,
    /// The classes in which the states of a library are merged.
    pub state_classes: Option<Arc<dyn StateClasses>>,
    pub hooks: Hooks,
}

impl Declared {
    pub(super) fn new(new_state_classes: NewStateClasses) -> Arc<Declared> {
        Arc::new(Declared {
            bugs: Bugs::default(),
            profile: None,
            enlarge: Vec::new(),
            adapt: Vec::new(),
            when_deployed: Vec::new(),
            reuses_call_ids: false,
            never_deployed: None,
            last_changes: Vec::new(),
            final_calls: None,
            schedule: Schedule::default(),
            servers: 0,
            steady_servers: false,
            nodes_min: 1,
            eager: false,
            in_full: false,
            guide: Vec::new(),
            needs_guide: false,
            node_names: Vec::new(),
            may_block: false,
            final_calls_may_fail: false,
            assumptions: Assumptions::default(),
            added: Vec::new(),
            persistence: Vec::new(),
            view: None,
            bounds: Vec::new(),
            stopwatches: false,
            history: None,
            counts_rare: false,
            symmetry: None,
            faults: Vec::new(),
            large_budgets: Vec::new(),
            reports_power_loss: false,
            reports_breaks: false,
            record_codec: None,
            new_state_classes,
            state_classes: None,
            hooks: Hooks::default(),
        })
    }

    /// The declarations of one scenario, which no longer shares them with its copies.
    #[inline(never)]
    pub(super) fn edit(shared: &mut Arc<Declared>) -> &mut Declared {
        Arc::make_mut(shared)
    }

    /// Records that a property is added.
    #[inline(never)]
    pub(super) fn note_added(shared: &mut Arc<Declared>, name: &'static str) {
        let declared = Declared::edit(shared);
        if !declared.added.contains(&name) {
            declared.added.push(name);
        }
    }

    /// The number of nodes that suffer no faults.
    pub(super) fn steady(&self) -> u32 {
        if self.steady_servers { self.servers } else { 0 }
    }
}

/// The fields of a scenario that don't depend on its protocol.
pub(super) struct Fields<'a> {
    pub name: &'a mut Cow<'static, str>,
    pub about: &'static str,
    pub params: &'a mut Params,
    pub covers: &'a mut Vec<&'static str>,
    pub expect: &'a mut Expect,
    pub known_bugs: &'a mut Vec<KnownBug>,
    pub missing_bugs: &'a mut Vec<KnownBug>,
    pub unaffected: &'a [(&'static str, &'static str)],
    pub declared: &'a mut Arc<Declared>,
}

/// The properties of a scenario, without their conditions.
#[derive(Default)]
pub(super) struct Outline {
    pub checked: Vec<world::Property>,
    /// The most that any of the properties reads of the history.
    pub history: HistoryForm,
    /// The names of the properties that are set aside.
    pub set_aside: Vec<&'static str>,
    /// The indices of the checked properties that `eventually_always` has added.
    pub persistence: Vec<usize>,
}

impl Outline {
    /// Notes that the next checked property is a leads-to property with the goal at this address.
    fn note_goal(&mut self, goal: *const (), declared: &Declared) {
        if declared.persistence.iter().any(|other| std::ptr::addr_eq(Arc::as_ptr(other), goal)) {
            self.persistence.push(self.checked.len());
        }
    }

    fn add_checked(&mut self, property: world::Property, history: HistoryForm) {
        self.checked.push(property);
        self.history = self.history.max(history);
    }
}

/// A [`Scenario`] whose protocol type is erased, and which can still be changed.
pub(super) trait Draft: Any + Send + Sync {
    fn copy(&self) -> Box<dyn Draft>;

    /// Takes over the protocol's configuration from another draft; `None` if the types differ.
    fn copy_config(&mut self, other: &dyn Draft) -> Option<()>;

    fn fields(&mut self) -> Fields<'_>;

    fn outline(&self) -> Outline;

    /// Sets all properties aside, except those with the chosen names.
    fn keep(&mut self, is_kept: &dyn Fn(&str) -> bool);

    /// Checks the properties that were set aside again, after the others.
    fn restore_properties(&mut self);

    fn into_handlers(self: Box<Self>, definition: Arc<Definition>) -> Arc<dyn Handlers>;
}

impl<P: Protocol> Scenario<P> {
    /// Restores the type of a draft that was made from a scenario of this protocol.
    pub(super) fn of_draft(draft: &mut dyn Draft) -> &mut Self {
        (draft as &mut dyn Any).downcast_mut().expect("it is a draft of this scenario")
    }
}

impl<P: Protocol> Draft for Scenario<P> {
    fn copy(&self) -> Box<dyn Draft> {
        Box::new(self.clone())
    }

    fn copy_config(&mut self, other: &dyn Draft) -> Option<()> {
        self.config = (other as &dyn Any).downcast_ref::<Self>()?.config.clone();
        Some(())
    }

    fn fields(&mut self) -> Fields<'_> {
        Fields {
            name: &mut self.name,
            about: self.about,
            params: &mut self.params,
            covers: &mut self.covers,
            expect: &mut self.expect,
            known_bugs: &mut self.known_bugs,
            missing_bugs: &mut self.missing_bugs,
            unaffected: &self.unaffected,
            declared: &mut self.declared,
        }
    }

    fn outline(&self) -> Outline {
        let mut outline = Outline::default();
        for property in &self.properties {
            if let Property::Liveness(_, Liveness::LeadsTo(_, goal)) = property {
                outline.note_goal(Arc::as_ptr(goal).cast(), &self.declared);
            }
            outline.add_checked(property.outline(), property.history_form());
        }
        for property in &self.set_aside {
            outline.set_aside.push(property.name());
        }
        outline
    }

    fn keep(&mut self, is_kept: &dyn Fn(&str) -> bool) {
        let mut index = 0;
        while let Some(property) = self.properties.get(index) {
            if is_kept(property.name()) {
                index += 1;
            } else {
                self.set_aside.push(self.properties.remove(index));
            }
        }
    }

    fn restore_properties(&mut self) {
        self.properties.append(&mut self.set_aside);
    }

    fn into_handlers(self: Box<Self>, definition: Arc<Definition>) -> Arc<dyn Handlers> {
        // The settings are validated later, and a world with more nodes takes no step.
        let nodes = u8::try_from(definition.settings.nodes).unwrap_or(u8::MAX);
        Arc::new(Typed { scenario: self, definition, nodes })
    }
}
