//! Instantiates a scenario with concrete settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_engine::machines::{
    Definition, Erased, Interned, Rename, Requirement, home, node_count,
};
use seedbed_support::sorting::CompactSort;
use seedbed_support::spelling::hint;

use crate::judge::Model;
use crate::protocol::identity::StateClasses;
use crate::protocol::{NodeId, Protocol};
use crate::world::panics::{Author, by, catch};
use crate::world::{Annotations, FINAL_CALLS, FINAL_PHASE, Settings};

use super::draft::{Declared, Draft, Fields};
use super::layers::over_connections;
use super::{Instance, Params, Renaming, Scenario, Schedule, conditional, profile};

/// What a command changes about a scenario, besides its parameters.
#[derive(Clone, Copy, Default)]
pub(super) struct Overrides<'a> {
    /// A consistency model of the scenario's profile, which is checked instead of its properties.
    pub(super) model: Option<&'static Model>,
    /// The name of the only property that is checked.
    pub(super) property: Option<&'static str>,
    /// Whether the faults that the selected `property` excludes never happen.
    pub(super) excludes_faults: bool,
    /// Optional settings that replace the scenario's own.
    pub(super) optional: Option<&'a Settings>,
    /// The classes in which the states of a library are merged.
    pub(super) state_classes: Option<&'a Arc<dyn StateClasses>>,
}

impl<P: Protocol> Scenario<P> {
    /// The settings of the large world, which `simulate` samples.
    pub fn large_params(&self) -> Params {
        self.declared.large_params(&self.params)
    }

    /// Instantiates the scenario with the settings of the small world, which `check` explores.
    pub fn instance(&self) -> Arc<Instance> {
        self.instance_with(&self.params)
    }

    /// Instantiates the scenario with the given settings.
    ///
    /// If the code that builds the scenario panics, every run of the instance violates the built-in
    /// property *well-formed steps*.
    pub fn instance_with(&self, params: &Params) -> Arc<Instance> {
        instance_under(self, params, Overrides::default())
    }
}

impl Declared {
    /// The settings of the large world, given those of the small one.
    pub(super) fn large_params(&self, small: &Params) -> Params {
        // Only the model checker supports prompt servers.
        let small = small.clone().prompt(false);
        if self.enlarge.is_empty() {
            return small.tenfold();
        }
        self.enlarge.iter().fold(small, |params, change| change(params))
    }

    /// All settings of a world.
    pub(super) fn settings(&self, params: &Params) -> Settings {
        Settings::from(params).with(|it| it.overlay(self.schedule.settings()))
    }

    /// Refuses the world at hand, because it lacks `what`.
    pub(super) fn refuse(&mut self, what: &'static str) {
        self.hooks.requirements.push(Requirement { what, is_met: Arc::new(|_, _| false) });
    }

    /// Whether rare timers may fire in the small world or in the large one.
    fn has_budget_for_rare(&self, small: &Params) -> bool {
        let large = || catch(|| by(Author::Scenario, || self.large_params(small)));
        let has_rare = self.hooks.is_rare.is_some();
        small.faults.rare_timers > 0
            || has_rare && large().is_ok_and(|it| it.faults.rare_timers > 0)
    }

    /// The calls of the final phase, in order.
    fn list_final_calls(&self, params: &Params) -> Vec<(NodeId, Box<dyn Erased>)> {
        let Some(calls) = &self.final_calls else { return Vec::new() };
        let at = |node| calls(node).into_iter().map(move |op| (node, op));
        NodeId::all(node_count(params.nodes)).flat_map(at).collect()
    }

    /// The renamings that the interchangeable nodes make, and how values are renamed.
    fn renamings(&self, params: &Params) -> Option<(Vec<Renaming>, Rename)> {
        let (kinds, generate) = self.symmetry.as_ref()?;
        let nodes = node_count(params.nodes);
        let homes: Vec<_> =
            (0..params.clients).map(|client| home(client, self.servers, params.nodes)).collect();
        let mut alike: BTreeMap<u8, Vec<NodeId>> = BTreeMap::new();
        for node in NodeId::all(nodes) {
            if let Some(kind) = kinds(node) {
                alike.entry(kind).or_default().push(node);
            }
        }
        let exchanges = alike.values().flat_map(|alike| Renaming::exchanges(alike, nodes, &homes));
        generate(exchanges.collect())
    }
}

/// Instantiates a scenario with the changes of a command.
pub(super) fn instance_under(
    scenario: &dyn Draft,
    params: &Params,
    overrides: Overrides<'_>,
) -> Arc<Instance> {
    let mut plain = scenario.copy();
    let fields = plain.fields();
    let declared = Declared::edit(fields.declared);
    declared.counts_rare |= declared.has_budget_for_rare(fields.params);
    let adds_connections = overrides.optional.is_some_and(|it| it.connections == Some(true));
    *fields.params = match adds_connections && !declared.has_connections() {
        true => over_connections(params.clone()),
        false => params.clone(),
    };
    let excluding = overrides.property.filter(|_| overrides.excludes_faults);
    if let Some(property) = excluding {
        conditional::exclude_reordering(&mut *plain, property);
    }
    let build = || {
        let refusal = misspelt(scenario, &*plain);
        let mut adapted = adapted(&*plain);
        let is_whole = overrides.model.is_none() && overrides.property.is_none();
        let dropped = if is_whole { conditional::dropped(&mut *adapted) } else { Vec::new() };
        let mut draft = overridden(adapted, overrides);
        let set_aside = conditional::set_aside(&mut *draft, overrides.property);
        let of_property = |property| {
            let overrides =
                Overrides { property: Some(property), excludes_faults: true, ..overrides };
            instance_under(scenario, params, overrides)
        };
        let has_all = overrides.property.is_none();
        let conditional = set_aside.into_iter().filter(|_| has_all).map(of_property).collect();
        let exclusion =
            excluding.and_then(|it| conditional::exclude_faults(&mut *draft, it, params));
        built(
            draft,
            Annotations { conditional, exclusion, dropped, refusal, ..Annotations::default() },
        )
    };
    catch(|| by(Author::Scenario, build)).unwrap_or_else(|panic| {
        // These are the functions of the scenario that `built` calls.
        let declared = Declared::edit(plain.fields().declared);
        (declared.symmetry, declared.final_calls) = (None, None);
        let instance = built(plain, Annotations::default());
        Arc::new(Instance { ill_formed: Some(panic.reason), ..Instance::clone(&instance) })
    })
}

/// A copy of a scenario with the changes that depend on its settings.
pub(super) fn adapted(scenario: &dyn Draft) -> Box<dyn Draft> {
    let mut copy = scenario.copy();
    let changes = std::mem::take(&mut Declared::edit(copy.fields().declared).adapt);
    changes.iter().fold(copy, |scenario, change| change(scenario))
}

/// The refusal if `assumes` names a property that the scenario has neither with the settings of
/// `current`, nor in its two own worlds.
fn misspelt(own: &dyn Draft, current: &dyn Draft) -> Option<String> {
    let mut plain = own.copy();
    let mut known = conditional::known_names(&mut *plain);
    let Fields { params, declared, .. } = plain.fields();
    let declared = Arc::clone(declared);
    let unknown = |known: &[&str]| declared.assumptions.properties().find(|it| !known.contains(it));
    unknown(&known)?;
    *params = declared.large_params(params);
    for scenario in [own, &*plain, current] {
        known.extend(conditional::known_names(&mut *adapted(scenario)));
    }
    let name = unknown(&known)?;
    known.compact_sort();
    known.dedup();
    let hint = hint(name, "properties", known);
    Some(format!("`assumes` names the unknown property \"{name}\"; {hint}"))
}

fn overridden(mut scenario: Box<dyn Draft>, overrides: Overrides<'_>) -> Box<dyn Draft> {
    if let Some(model) = overrides.model {
        profile::judge_by(&mut *scenario, model);
    }
    for change in std::mem::take(&mut Declared::edit(scenario.fields().declared).last_changes) {
        change(&mut *scenario);
    }
    let declared = Declared::edit(scenario.fields().declared);
    if let Some(optional) = overrides.optional {
        declared.schedule.settings_mut().overlay(optional);
    }
    declared.state_classes = overrides.state_classes.cloned();
    if let Some(property) = overrides.property {
        conditional::focus_on(&mut *scenario, property);
    }
    scenario
}

/// The instance of a scenario that nothing changes any more.
fn built(mut scenario: Box<dyn Draft>, mut annotations: Annotations) -> Arc<Instance> {
    let outline = scenario.outline();
    let Fields { params, covers, expect, declared, .. } = scenario.fields();
    let (params, mut covers, expect) = (params.clone(), covers.clone(), *expect);
    let declared = Arc::clone(declared);
    let final_calls = declared.list_final_calls(&params);
    // Some run must get to the final phase.
    if !final_calls.is_empty() && declared.schedule.settings().final_phase != Some(false) {
        covers.push(FINAL_PHASE.name);
    }
    // A broken variant must show the violation that it declares.
    let expects_other = expect.violated().is_some_and(|property| property != FINAL_CALLS);
    annotations.final_calls_may_fail = declared.final_calls_may_fail || expects_other;
    annotations.persistence = outline.persistence;
    annotations.view = declared.view.clone();
    annotations.declares_random_choices = !declared.hooks.random_inputs.is_empty();
    annotations.bounds = declared.bounds.clone();
    annotations.lacks_final_calls = declared.final_calls.is_some() && final_calls.is_empty();
    let layers = declared.layers(&params);
    let (renamings, rename) = declared.renamings(&params).unzip();
    let settings = Arc::new(declared.settings(&params));
    let definition = Arc::new(Definition {
        schedule: Schedule::of(&settings),
        settings,
        layers_lack: declared.lack(&layers, &params),
        layers,
        hooks: declared.hooks.clone(),
        servers: declared.servers,
        node_names: declared.node_names.clone(),
        properties: outline.checked.clone(),
        set_aside: outline.set_aside,
        annotations,
        final_calls,
        rename,
    });
    Arc::new(Instance {
        params,
        eager: declared.eager,
        history: declared.history.unwrap_or(outline.history),
        properties: outline.checked,
        covers,
        may_block: declared.may_block,
        stopwatches: declared.stopwatches,
        has_rare: declared.hooks.is_rare.is_some(),
        counts_rare: declared.counts_rare,
        expect,
        nodes_min: declared.nodes_min.max(declared.servers + 1),
        servers: declared.servers,
        steady: declared.steady(),
        renamings: renamings.unwrap_or_default(),
        ill_formed: None,
        prefix: Vec::new(),
        machine: Interned::model(scenario.into_handlers(Arc::clone(&definition)), definition),
    })
}
