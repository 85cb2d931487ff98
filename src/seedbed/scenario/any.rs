//! Type-erased scenarios, so that the command line and tests can take one list for several
//! protocols.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use crate::check::Engine;
use crate::judge::Model;
use crate::protocol::identity::StateClasses;
use crate::protocol::{Bugs, NamedFault, Protocol};
use crate::world::panics::{Author, by, catch};
use crate::world::{CALLS_RETURN, FINAL_CALLS, Instance, Params, SettingRow, Settings};

use super::assumption::Assumptions;
use super::draft::{Declared, Draft, NewStateClasses};
use super::instance::{Overrides, instance_under};
use super::{KnownBug, Profile, Scenario};

/// A [`Scenario`] whose protocol type is erased, so that it can be listed with scenarios of other
/// protocols.
#[doc(alias = "type-erased scenario")]
#[derive(Clone)]
pub struct AnyScenario {
    /// The name, as `protocol/variant`.
    pub name: String,
    /// A one-sentence description of the variant and its result.
    pub about: &'static str,
    /// The settings of the small world, which the model checker explores.
    pub small: Params,
    /// The settings of the large world, which the simulator samples.
    pub large: Params,
    /// The known bugs that this scenario reproduces.
    pub known_bugs: Vec<KnownBug>,
    /// The known bugs that no scenario of this protocol reproduces yet.
    pub missing_bugs: Vec<KnownBug>,
    /// The kinds of fault that are declared to change no call's outcome, each with the reason.
    pub unaffected: Vec<(&'static str, &'static str)>,
    /// Whether a search has no reduction by default.
    pub(crate) in_full: bool,
    /// Which search checks its worlds.
    pub(crate) engine: Engine,
    /// The steps with which every run of a search begins.
    pub(crate) guide: Vec<String>,
    needs_guide: bool,
    /// The scenario's consistency and cost claims, if it makes any.
    pub profile: Option<Arc<Profile>>,
    /// The model of `NAME@MODEL`.
    pub(crate) model: Option<&'static Model>,
    /// The only property that is checked, if one was selected.
    pub(crate) property: Option<&'static str>,
    /// Whether the faults that the selected `property` excludes never happen.
    excludes_faults: bool,
    /// The optional settings that replace the scenario's own in each of its worlds.
    pub(crate) overrides: Settings,
    /// The budgets of the named faults in the large world.
    large_budgets: Settings,
    bugs: Bugs,
    assumptions: Assumptions,
    /// Makes new classes of merged states, if the protocol is a library.
    pub(crate) new_state_classes: NewStateClasses,
    /// The classes in which its instances merge states.
    pub(crate) state_classes: Option<Arc<dyn StateClasses>>,
    /// Why the large world has no settings, if the code that derives them has panicked.
    ill_formed: Option<String>,
    /// Changes each instance, in the tests of regression traces.
    edit: Option<InstanceEdit>,
    typed: Arc<dyn Draft>,
}

type InstanceEdit = Arc<dyn Fn(&Instance) -> Instance + Send + Sync>;

/// The complete settings of a scenario's two worlds.
#[cfg(feature = "cli")]
#[derive(serde::Serialize)]
pub(crate) struct DeclaredSettings {
    pub small: Settings,
    pub large: Settings,
}

impl AnyScenario {
    fn new(mut scenario: Box<dyn Draft>) -> AnyScenario {
        let fields = scenario.fields();
        let (small, declared) = (fields.params.clone(), &**fields.declared);
        let large = catch(|| by(Author::Scenario, || declared.large_params(&small)));
        AnyScenario {
            name: fields.name.to_string(),
            about: fields.about,
            ill_formed: large.as_ref().err().map(|panic| panic.reason.clone()),
            large: large.unwrap_or_else(|_| small.clone()),
            small,
            known_bugs: fields.known_bugs.clone(),
            missing_bugs: fields.missing_bugs.clone(),
            unaffected: fields.unaffected.to_vec(),
            in_full: declared.in_full,
            engine: Engine::default(),
            guide: declared.guide.clone(),
            needs_guide: declared.needs_guide,
            bugs: declared.bugs.clone(),
            assumptions: declared.assumptions.clone(),
            profile: declared.profile.as_ref().map(|(profile, _)| Arc::clone(profile)),
            new_state_classes: declared.new_state_classes,
            state_classes: None,
            model: None,
            property: None,
            excludes_faults: false,
            overrides: Settings::default(),
            large_budgets: declared.large_budgets(),
            edit: None,
            typed: scenario.into(),
        }
    }

    /// A copy for which a search makes exactly the reductions that its options name.
    pub(crate) fn without_own_reduction(&self) -> AnyScenario {
        let scenario = AnyScenario { in_full: false, ..self.clone() };
        if self.small_settings().subsumption != Some(true) {
            return scenario;
        }
        scenario.with_schedule(&["subsumption=false".to_owned()]).expect("it is a setting")
    }

    /// The name of the protocol, for example `lock` for the scenario `lock/fenced`.
    pub fn protocol(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }

    /// Whether another scenario's protocol has the same type. All client programs (recipes) of one
    /// service share a type.
    pub fn has_type_of(&self, other: &AnyScenario) -> bool {
        let type_of = |scenario: &AnyScenario| (&*scenario.typed as &dyn Any).type_id();
        type_of(self) == type_of(other)
    }

    /// The settings of the small world, which the model checker explores. The optional ones are
    /// unstated, so the scenario's own values apply.
    pub fn small_settings(&self) -> Settings {
        Settings::from(&self.small)
    }

    /// The settings of the large world, which the simulator samples.
    pub fn large_settings(&self) -> Settings {
        Settings::from(&self.large)
    }

    /// The settings of both worlds, with the scenario's own values of the optional ones, and of
    /// those that it computes.
    #[cfg(feature = "cli")]
    pub(crate) fn declared_settings(&self) -> DeclaredSettings {
        let complete = |scenario: &AnyScenario, settings: Settings| {
            scenario.instantiate(&settings).settings().clone()
        };
        DeclaredSettings {
            small: complete(self, self.small_settings()),
            large: complete(&self.with_large_budgets(), self.large_settings()),
        }
    }

    /// Instantiates the scenario. An optional setting that is not stated has the scenario's value.
    pub(crate) fn instantiate(&self, settings: &Settings) -> Arc<Instance> {
        let AnyScenario { model, property, excludes_faults, .. } = *self;
        let optional = self.overrides.with(|it| it.overlay(settings));
        let state_classes = self.state_classes.as_ref();
        let overrides = Overrides {
            model,
            property,
            excludes_faults,
            optional: Some(&optional),
            state_classes,
        };
        let mut instance = instance_under(&*self.typed, &settings.into(), overrides);
        if let Some(edit) = &self.edit {
            instance = Arc::new(edit(&instance));
        }
        match self.ill_formed.clone() {
            None => instance,
            ill_formed => Arc::new(Instance { ill_formed, ..Instance::clone(&instance) }),
        }
    }

    /// Instantiates the scenario for a simulation. Unless `world` is the small world, named faults
    /// have the budgets of the large one. `settings` are those of `world` for the simulator.
    pub(crate) fn simulated(&self, world: &Settings, settings: &Settings) -> Arc<Instance> {
        let world = Params::from(world);
        if world != self.large && world.prompt(self.small.prompt) == self.small {
            return self.instantiate(settings);
        }
        self.with_large_budgets().instantiate(settings)
    }

    /// The scenario with the large world's budgets of named faults, except those that are set.
    pub(crate) fn with_large_budgets(&self) -> AnyScenario {
        let overrides = self.large_budgets.with(|it| it.overlay(&self.overrides));
        AnyScenario { overrides, ..self.clone() }
    }

    /// Whether the scenario declares assumptions for a property.
    pub(crate) fn has_assumptions_for(&self, property: &str) -> bool {
        self.assumptions.properties().any(|name| name == property)
    }

    /// The scenario that checks a conditional property alone, in the runs without the faults that
    /// it excludes.
    pub(crate) fn until_excluded_fault(&self, property: &'static str) -> AnyScenario {
        AnyScenario { property: Some(property), excludes_faults: true, ..self.clone() }
    }

    /// The names of the faults that the scenario defines itself. They are read from its world,
    /// because `adapt` may add some.
    pub(crate) fn own_faults(&self) -> Vec<&'static str> {
        let world = self.instantiate(&self.small_settings());
        let names = world.layers().faults.iter().map(|declared| declared.fault.name);
        names.filter(|name| SettingRow::named(name).is_none()).collect()
    }

    /// The named faults that have a budget in one of the two worlds.
    pub fn named_faults(&self) -> Vec<NamedFault> {
        let worlds = [
            self.instantiate(&self.small_settings()),
            self.with_large_budgets().instantiate(&self.large_settings()),
        ];
        let has_budget = |fault: &NamedFault| {
            worlds.iter().any(|world| world.layers().possible_faults().any(|it| it == *fault))
        };
        worlds[0].layers().faults.iter().map(|it| it.fault).filter(has_budget).collect()
    }

    /// The scenario in which no named fault but this one happens. Both worlds have the small one's
    /// budget for it, and at least 1.
    pub(crate) fn with_only_fault(&self, only: Option<NamedFault>) -> AnyScenario {
        let (mut scenario, small) = (self.clone(), self.instantiate(&self.small_settings()));
        for fault in self.named_faults() {
            let budget = small.settings().budget(fault.name).unwrap_or(0).max(1);
            let budget = if Some(fault) == only { budget } else { 0 };
            scenario.overrides.state_budget(fault.name, budget);
        }
        scenario
    }

    /// The scenario with only one of its properties, in addition to the built-in ones that calls
    /// return and that steps are well-formed. A variant also has the properties of its protocol
    /// that it does not check by default.
    ///
    /// # Errors
    /// If the scenario has no property of that name. The error lists the names that it has.
    pub fn with_only_property(&self, name: &str) -> Result<AnyScenario, Vec<&'static str>> {
        let mut names = Vec::new();
        for instance in
            [&self.small_settings(), &self.large_settings()].map(|it| self.instantiate(it))
        {
            let aside = instance.machine.properties_set_aside();
            let final_calls = instance.has_final_phase().then_some(FINAL_CALLS);
            let others = aside.into_iter().chain([CALLS_RETURN]).chain(final_calls);
            for known in instance.property_names().into_iter().chain(others) {
                if !names.contains(&known) {
                    names.push(known);
                }
            }
        }
        match names.iter().find(|known| **known == name) {
            Some(property) => Ok(AnyScenario { property: Some(property), ..self.clone() }),
            None => Err(names),
        }
    }

    /// The scenario `NAME@MODEL`, whose only property is the given consistency model.
    ///
    /// Returns `None` if the scenario has no [profile](Scenario::gives), or if the model needs data
    /// that the scenario's histories do not record.
    pub fn under(&self, model: &'static Model) -> Option<AnyScenario> {
        self.profile.as_ref().filter(|profile| profile.lacks(model).is_none())?;
        let name = format!("{}@{}", self.name, model.name);
        Some(AnyScenario { name, model: Some(model), profile: None, ..self.clone() })
    }

    /// The scenario's seeded bugs that no step of any run so far has tested for with
    /// [`Context::has`](crate::protocol::Context::has). Such a bug has no effect, so the variant
    /// behaves like the correct protocol.
    pub fn unread_bugs(&self) -> Vec<&str> {
        self.bugs.unread().collect()
    }

    /// A copy that has the seeded bugs of `other` in place of its own. Its worlds, workload,
    /// properties and expected result stay, so a check shows whether it would notice these bugs.
    #[doc(hidden)]
    #[must_use]
    pub fn with_bugs_of(&self, other: &AnyScenario) -> AnyScenario {
        let mut typed = self.typed.copy();
        Declared::edit(typed.fields().declared).bugs = other.bugs.clone();
        AnyScenario { bugs: other.bugs.clone(), typed: typed.into(), ..self.clone() }
    }

    /// A copy whose protocol has the configuration of `other`; `None` if the types differ.
    #[doc(hidden)]
    pub fn with_config_of(&self, other: &AnyScenario) -> Option<AnyScenario> {
        let mut typed = self.typed.copy();
        typed.copy_config(&*other.typed)?;
        Some(AnyScenario { typed: typed.into(), ..self.clone() })
    }

    /// A copy in which each instance is edited, for example by a wrapper around its machine.
    #[doc(hidden)]
    #[must_use]
    pub fn with_edit(&self, edit: InstanceEdit) -> AnyScenario {
        AnyScenario { edit: Some(edit), ..self.clone() }
    }

    /// A copy that is checked by one of seedbed's searches. By default, a test chooses by itself,
    /// and [`model_check`](Self::model_check) is explicit.
    #[must_use]
    pub fn with_engine(&self, engine: Engine) -> AnyScenario {
        AnyScenario { engine, ..self.clone() }
    }

    /// Whether `check` covers only the runs with a [given beginning](Scenario::begins_with).
    pub fn is_guided(&self) -> bool {
        !self.guide.is_empty()
    }

    /// Whether its bug is [declared](Scenario::needs_guide) to be found only with its guide.
    pub fn needs_guide(&self) -> bool {
        self.needs_guide && self.is_guided()
    }

    /// A copy whose searches begin at the initial state.
    #[must_use]
    pub fn without_guide(&self) -> AnyScenario {
        AnyScenario { guide: Vec::new(), ..self.clone() }
    }

    /// Whether the scenario can be model-checked. If not, it can only be simulated.
    pub fn checkable(&self) -> bool {
        self.instantiate(&self.small_settings()).machine.keeps_states()
    }
}

impl<P: Protocol> From<Scenario<P>> for AnyScenario {
    fn from(scenario: Scenario<P>) -> Self {
        AnyScenario::new(Box::new(scenario))
    }
}

impl fmt::Debug for AnyScenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Erases the protocol type of some scenarios, so that they can join a list of several protocols.
pub fn any<P: Protocol>(scenarios: impl IntoIterator<Item = Scenario<P>>) -> Vec<AnyScenario> {
    let mut erased = Vec::new();
    for scenario in scenarios {
        erased.push(AnyScenario::from(scenario));
    }
    erased
}

/// Collects scenarios, possibly of several protocols, into a list with unique names.
///
/// # Panics
/// If two scenarios have the same name.
#[doc(alias = "test suite")]
pub fn catalogue(scenarios: impl IntoIterator<Item: Into<AnyScenario>>) -> Vec<AnyScenario> {
    with_unique_names(scenarios.into_iter().map(Into::into).collect())
}

fn with_unique_names(catalogue: Vec<AnyScenario>) -> Vec<AnyScenario> {
    for (n, scenario) in catalogue.iter().enumerate() {
        let is_new = catalogue[..n].iter().all(|other| other.name != scenario.name);
        assert!(is_new, "two scenarios have the name {}", scenario.name);
    }
    catalogue
}

/// Finds the scenario with the given name in a list.
pub fn named<'a>(scenarios: &'a [AnyScenario], name: &str) -> Option<&'a AnyScenario> {
    scenarios.iter().find(|scenario| scenario.name == name)
}
