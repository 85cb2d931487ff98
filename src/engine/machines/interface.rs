//! What the engines ask of a scenario besides its steps and properties: how its values are shown,
//! ordered, renamed and serialized, and further machines for it.

use std::any::Any;
use std::cmp::Ordering;
use std::sync::Arc;

use crate::protocol::{Attempt, NodeId, Retries};
use crate::world::panics::{Author, by, catch};
use crate::world::{
    Annotations, ClockUse, Disk, FinalCall, Input, Machine, Model, Msg, Op, Renaming, Settings,
    Sort, State, System,
};

use super::clock::Clock;
use super::connected;
use super::definition::{Codecs, Definition, InputTest, home, node_count};
use super::handlers::Handlers;
use super::interned::Interned;
use super::live::Live;
use super::values::Values;

/// Tables that have only the initial values.
fn new_values(handlers: &dyn Handlers, definition: &Definition, is_audited: bool) -> Arc<Values> {
    let keeps_states = definition.hooks.erased_state.is_some();
    let mut values =
        Values::new(keeps_states, &*handlers.empty_disk(), &*handlers.fresh_monitors());
    values.set_audited(is_audited);
    Arc::new(values)
}

impl Interned {
    /// The model of a scenario, with connections if the scenario has them.
    pub fn model(handlers: Arc<dyn Handlers>, definition: Arc<Definition>) -> Arc<dyn Model> {
        let machine = Interned {
            values: new_values(&*handlers, &definition, true),
            clock: Arc::new(Clock::new(&definition.settings)),
            handlers,
            definition: Arc::clone(&definition),
            reads_budgets: Arc::default(),
            retries: Retries::Exact,
            repeated: Arc::default(),
        };
        connected::if_needed(Arc::new(machine), &definition.settings)
    }

    fn without_values_audited(&self, is_audited: bool) -> Arc<dyn Model> {
        let values = new_values(&*self.handlers, &self.definition, is_audited);
        Arc::new(Interned { values, retries: Retries::Exact, ..self.fresh_copy() })
    }

    /// A copy that has repeated no step, so that it may get other values or retries.
    fn fresh_copy(&self) -> Interned {
        Interned { repeated: Arc::default(), ..self.clone() }
    }

    /// A test that panics declares nothing, which can't turn a violation into a pass.
    fn is_declared(&self, tests: &[InputTest], input: Input) -> bool {
        let mut tests = tests.iter();
        tests.any(|test| catch(|| by(Author::Scenario, || test(&self.values, input))) == Ok(true))
    }

    fn codecs(&self) -> &Codecs {
        let codecs = self.definition.hooks.codecs.as_ref();
        codecs.expect("who runs a protocol asked whether it is deployable")
    }
}

impl Model for Interned {
    fn shown(&self, sort: Sort, n: u32) -> String {
        match self.handlers.shown(sort, self.values.table(sort).erased(n)) {
            Some(shown) => shown.to_string(),
            None => self.show(sort, n),
        }
    }

    fn properties_set_aside(&self) -> Vec<&'static str> {
        self.definition.set_aside.clone()
    }

    fn may_have_read_budgets(&self) -> bool {
        self.reads_budgets.load(std::sync::atomic::Ordering::Relaxed)
    }

    fn annotations(&self) -> &Annotations {
        &self.definition.annotations
    }

    fn is_fair(&self, input: Input) -> bool {
        self.is_declared(&self.definition.hooks.fair_inputs, input) || self.is_random(input)
    }

    fn is_random(&self, input: Input) -> bool {
        self.is_declared(&self.definition.hooks.random_inputs, input)
    }

    fn node_roles(&self) -> Vec<Option<String>> {
        let names = &self.definition.node_names;
        let role = |node: NodeId| match names.get(node.index()).or(names.last()) {
            Some(name) => Some(name.clone()),
            None => self.handlers.node_role(node).map(str::to_owned),
        };
        NodeId::all(node_count(self.definition.settings.nodes)).map(role).collect()
    }

    fn settings(&self) -> &Settings {
        &self.definition.settings
    }

    fn schedule(&self) -> &crate::released::Schedule {
        &self.definition.schedule
    }

    fn final_calls(&self) -> usize {
        self.definition.final_calls.len()
    }

    fn final_call(&self, index: usize) -> Option<FinalCall> {
        let Definition { final_calls, servers, settings, .. } = &*self.definition;
        let (node, op) = final_calls.get(index)?;
        let is_at_home = |client: &u32| home(*client, *servers, settings.nodes) == *node;
        let client = (0..settings.clients).find(is_at_home).unwrap_or(0) as usize;
        Some(FinalCall { client, node: *node, op: Op(self.values.ops.adopt(&**op)) })
    }

    fn failure_at_end(&self, property: usize, system: &System) -> Option<String> {
        let name = self.definition.properties[property].name;
        let mut end_checks = self.definition.hooks.end_checks.iter();
        let (_, end_check) = end_checks.find(|(other, _)| *other == name)?;
        let monitors = self.values.monitors.erased(system.monitors.0);
        by(Author::Property(name), || end_check(monitors)).err()
    }

    fn compare(&self, sort: Sort, one: u32, other: u32) -> Ordering {
        self.values.table(sort).compare(one, other)
    }

    fn same_kind(&self, sort: Sort, one: u32, other: u32) -> bool {
        self.values.table(sort).same_variant(one, other)
    }

    fn renamed(&self, sort: Sort, n: u32, by: &Renaming) -> u32 {
        let rename = self.definition.rename.as_ref();
        let rename = rename.expect("who declares renamings says how to rename");
        rename(&*self.handlers, &self.values, sort, n, by)
    }

    fn live(&self, nodes: u8, finds_equals: bool) -> Box<dyn Machine> {
        Box::new(Live::new(self.clone(), nodes, finds_equals))
    }

    fn without_values(&self) -> Arc<dyn Model> {
        self.without_values_audited(true)
    }

    fn without_audit(&self) -> Arc<dyn Model> {
        self.without_values_audited(false)
    }

    fn sharing(&self, other: &dyn Model) -> Arc<dyn Model> {
        let values = Arc::clone(&Interned::behind(other).values);
        Arc::new(Interned { values, ..self.fresh_copy() })
    }

    fn with_retries(&self, retries: Retries) -> Option<Arc<dyn Model>> {
        self.definition.hooks.attempt?;
        Some(Arc::new(Interned { retries, ..self.fresh_copy() }))
    }

    fn retries(&self) -> Retries {
        self.retries
    }

    fn attempt(&self, msg: Msg, ends: [Option<State>; 2]) -> Option<Attempt<Msg>> {
        self.definition.hooks.attempt?(&self.values, msg, ends)
    }

    fn lacks(&self) -> Option<&'static str> {
        let Definition { hooks, settings, layers_lack, .. } = &*self.definition;
        let unmet = hooks.requirements.iter().find(|it| !(it.is_met)(self.config(), settings));
        unmet.map(|requirement| requirement.what).or(*layers_lack)
    }

    fn keeps_states(&self) -> bool {
        self.values.keeps_states()
    }

    fn disagreement(&self) -> Option<String> {
        self.values.disagreement()
    }

    fn clock_use(&self) -> ClockUse {
        self.clock.known()
    }

    fn depends_on_horizon(&self) -> bool {
        self.clock.depends_on_horizon()
    }

    fn is_deployable(&self) -> bool {
        self.definition.hooks.codecs.is_some()
    }

    fn write(&self, sort: Sort, n: u32) -> Vec<u8> {
        let write = match sort {
            Sort::Msg => self.codecs().msg.write,
            Sort::Disk => self.codecs().disk.write,
            _ => unreachable!("only messages and disks leave a process"),
        };
        write(self.values.table(sort).erased(n))
    }

    fn read(&self, sort: Sort, bytes: &[u8]) -> Option<u32> {
        let read = match sort {
            Sort::Msg => self.codecs().msg.read,
            Sort::Disk => self.codecs().disk.read,
            _ => unreachable!("only messages and disks leave a process"),
        };
        read(bytes).map(|value| self.values.table(sort).number_boxed(value))
    }

    fn msg_types(&self, msg: Msg) -> u64 {
        (self.codecs().msg.types)(self.values.msgs.erased(msg.0))
    }

    fn disk_types(&self, disk: Disk) -> String {
        (self.codecs().disk.types)(self.values.disks.erased(disk.0))
    }

    fn as_any(&self) -> &dyn Any {
        self
    }
}
