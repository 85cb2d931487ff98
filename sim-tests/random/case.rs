//! A random case: a table, the settings of its world, and its properties.

use std::fmt;

use seedbed::files::Files;
use seedbed::library::Adapter;
use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::Assumption::{NoCrash, NoDuplication, NoLoss, NoPartition, NoPause};
use seedbed::scenario::{AnyScenario, CALLS_RETURN, FINAL_CALLS, Property};
use seedbed::world::{HistoryForm, World};

use super::automaton::{ALARM, Node, Op, READ, Tabular};
use super::excuse::Excuse;
use super::features::Feature::{self, *};
use super::features::{Dice, Features};
use super::table::{HORIZON, Size, Table, random_table};

const NODES: u8 = 2;
const PHASES: u8 = 3;

/// The size of the cases on which all engines are compared. Their settings may add calls.
pub const SMALL: Size =
    Size { nodes: NODES, clients: 1, calls: 1, phases: PHASES, messages: 2, timers: 2 };

pub const INVARIANT: &str = "the phases are allowed";
pub const MONITOR: &str = "no mark is forbidden";
pub const ENDS_WELL: &str = "it ends well";
pub const PROGRESS: &str = "some node leaves its first phase";
pub const STABLE: &str = "a phase is left for good";

/// The phase of each node that runs.
pub type Phases = [Option<u8>; NODES as usize];

/// What the properties forbid. Each may name a phase that does not exist, and then always holds.
#[derive(Clone, Copy, Debug)]
pub struct Forbidden {
    pub always: Phases,
    /// The phase of node 1 at quiescence.
    pub in_the_end: u8,
    /// The phase that a final call finds.
    pub read: u8,
}

impl Forbidden {
    pub fn ends_badly(self, phases: Phases) -> bool {
        phases[1] == Some(self.in_the_end)
    }

    /// Whether the goal of `eventually_always` is false.
    pub fn is_unstable(self, phases: Phases) -> bool {
        phases[0] == Some(self.in_the_end % PHASES)
    }
}

pub fn has_progressed(phases: Phases) -> bool {
    phases.iter().any(|phase| *phase > Some(0))
}

#[derive(Clone)]
pub struct Case {
    pub features: Features,
    pub size: Size,
    pub table: Table,
    /// As after `--set`.
    pub settings: Vec<&'static str>,
    pub forbidden: Forbidden,
    pub excuse: Option<Excuse>,
    /// The node that each client calls.
    pub callees: [NodeId; 2],
    /// The steps with which every run of a check begins.
    pub guide: Vec<String>,
}

impl Case {
    /// Draws cases with the given features until seedbed accepts the settings of one.
    pub fn random(dice: &mut Dice, given: &[Feature]) -> Case {
        let draw = || {
            let features = dice.features(given);
            let table = random_table(dice, &features, SMALL);
            // Only a second call is made within another action.
            let is_eager = features.contains(&Eager);
            let calls: &[_] =
                if is_eager { &["calls=2"] } else { &["calls=1", "calls=1", "calls=2"] };
            let calls = if dice.one_in(5) { "clients=2" } else { dice.pick(calls) };
            let mut case = Case::around(dice, features, SMALL, table);
            case.settings.insert(0, calls);
            case
        };
        let mut cases = std::iter::repeat_with(draw).take(100);
        cases.find(|case| case.scenario().is_some()).expect("most settings are accepted")
    }

    /// Draws all of a case but its protocol.
    pub fn around(dice: &mut Dice, features: Features, size: Size, table: Table) -> Case {
        Case {
            settings: random_settings(dice, &features),
            forbidden: Forbidden {
                always: [Some(1 + dice.below(2 * PHASES)), Some(dice.below(PHASES))],
                in_the_end: dice.below(2 * PHASES),
                read: dice.below(3 * PHASES),
            },
            callees: [NodeId(dice.one_in(4).into()), NodeId(dice.below(size.nodes))],
            excuse: None,
            guide: Vec::new(),
            features,
            size,
            table,
        }
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    /// Whether runs are brought to quiescence, or to a final phase.
    pub fn needs_ending(&self) -> bool {
        self.has(InTheEnd) || self.has(FinalPhase)
    }

    pub fn without(&self, feature: Feature) -> Case {
        let mut case = self.clone();
        case.features.remove(&feature);
        case
    }

    /// The scenario, whose two worlds are the same; `None` if seedbed refuses the settings.
    pub fn scenario(&self) -> Option<AnyScenario> {
        self.scenario_with(false)
    }

    /// The scenario of this case; `None` if seedbed refuses the settings. With `calls_return`, it
    /// has the property that every call returns in every fair run.
    pub fn scenario_with(&self, calls_return: bool) -> Option<AnyScenario> {
        let scenario: AnyScenario = match (self.has(Library), self.has(Files)) {
            (false, false) => self.typed::<Node<u8>>(calls_return).into(),
            (false, true) => self.typed::<Node<Files<u8>>>(calls_return).files().into(),
            (true, false) => self.typed::<Adapter<Node<u8>>>(calls_return).into(),
            (true, true) => self.typed::<Adapter<Node<Files<u8>>>>(calls_return).files().into(),
        };
        self.with_settings(&scenario)
    }

    /// A scenario with the settings of this case in both worlds; `None` if seedbed refuses them.
    pub fn with_settings(&self, scenario: &AnyScenario) -> Option<AnyScenario> {
        let mut settings = Vec::from_iter(self.settings.iter().map(|it| (*it).to_owned()));
        settings.extend(self.has(Library).then(|| "identity=complete-view".to_owned()));
        settings.extend(self.has(Horizon).then(|| format!("horizon={HORIZON}")));
        settings.extend(self.has(Prompt).then(|| "prompt=true".to_owned()));
        let mut scenario = scenario.with_schedule(&settings).ok()?;
        scenario.small = scenario.with_settings(&scenario.small, &settings).ok()?;
        scenario.large = scenario.small.clone();
        Some(scenario)
    }

    /// The protocol with its clients, but without the settings and the properties of the case.
    pub fn bare<P: Tabular + Checkable>(&self) -> Scenario<P> {
        let (Size { nodes, clients, calls, .. }, callees) = (self.size, self.callees);
        let draws = self.has(DrawnCalls);
        let mut scenario = Scenario::<P>::with_config(self.table.clone())
            .named("random")
            .begins_with(self.guide.clone())
            .small(|world| world.nodes(nodes.into()).clients(clients.into()).calls(calls.into()))
            .workload(move |client| {
                let drawn = draws.then(|| NodeId(client.choose(nodes.into()) as u8));
                (drawn.unwrap_or(callees[usize::from(client.id)]), Op::Work)
            });
        for feature in &self.features {
            scenario = match feature {
                Stopwatches => scenario.stopwatches(),
                Eager => scenario.eager(),
                Blocking => scenario.may_block(),
                Prompt => scenario.servers(1),
                FinalPhase => scenario.final_calls(|_| [Op::Final]),
                HomeCalls => scenario.workload(|client| (client.node(), Op::Work)),
                History => scenario.history(HistoryForm::RealTime),
                _ => scenario,
            };
        }
        scenario
    }

    fn typed<P: Tabular + Checkable>(&self, calls_return: bool) -> Scenario<P> {
        let Case { forbidden, excuse, .. } = *self;
        let excuses = move |system: &System<'_, P>| excuse.is_some_and(|it| it.applies(system));
        let mut scenario = self
            .bare::<P>()
            .always(INVARIANT, move |it| phases(it) != forbidden.always || excuses(it))
            .monitor(MONITOR, (), move |(), event| match event {
                Event::Marked(_, mark) if is_forbidden(*mark, forbidden) => Err(mark.name.into()),
                _ => Ok(()),
            });
        if self.has(InTheEnd) {
            scenario = scenario
                .in_the_end(ENDS_WELL, move |it| !forbidden.ends_badly(phases(it)) || excuses(it));
        }
        if self.has(Eventually) {
            scenario =
                scenario.eventually(PROGRESS, move |it| has_progressed(phases(it)) || excuses(it));
        }
        if self.has(EventuallyAlways) {
            scenario = scenario.eventually_always(STABLE, move |it| {
                !forbidden.is_unstable(phases(it)) || excuses(it)
            });
        }
        if self.has(Bound) {
            scenario =
                scenario.bound("low phases", |it| phases(it).iter().flatten().sum::<u8>() < 3);
        }
        if self.has(Assumes) {
            let names = scenario.properties.iter().map(Property::name);
            for name in Vec::from_iter(names.chain([CALLS_RETURN, FINAL_CALLS])) {
                scenario =
                    scenario.assumes(name, &[NoLoss, NoDuplication, NoPartition, NoPause, NoCrash]);
            }
            // Otherwise no property is left after a fault, and every pass is vacuous.
            scenario = scenario.always("nothing is assumed", |_| true);
        }
        if calls_return { scenario.calls_return() } else { scenario }
    }

    /// The phases in a world of this case, which must be no library.
    pub fn phases(&self, world: &World) -> Phases {
        match self.has(Files) {
            true => phases(&System::<Node<Files<u8>>>::of(&world.system)),
            false => phases(&System::<Node<u8>>::of(&world.system)),
        }
    }

    /// The cases that lack one feature, setting, reaction or instruction of this one.
    pub fn simpler(&self) -> Vec<Case> {
        let mut cases = Vec::from_iter(self.features.iter().map(|it| self.without(*it)));
        let mut add = |change: &dyn Fn(&mut Case)| {
            cases.push(self.clone());
            change(cases.last_mut().expect("it was just added"));
        };
        (0..self.settings.len()).for_each(|n| add(&|case| _ = case.settings.remove(n)));
        for (row, _) in self.table.iter().filter(|(_, reaction)| reaction.len() > 1) {
            add(&|case| _ = case.table.insert(*row, Vec::new()));
        }
        for (row, reaction) in &self.table {
            for n in 0..reaction.len() {
                let rest = [&reaction[..n], &reaction[n + 1..]].concat();
                add(&|case| _ = case.table.insert(*row, rest.clone()));
            }
        }
        cases
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Case { features, table, settings, forbidden, callees, .. } = self;
        writeln!(f, "{features:?}\n{settings:?}\n{forbidden:?}, clients call {callees:?}")?;
        self.excuse.iter().try_for_each(|excuse| writeln!(f, "excuse: {excuse:?}"))?;
        let mut rows = table.iter().filter(|(_, reaction)| !reaction.is_empty());
        rows.try_for_each(|(row, reaction)| writeln!(f, "  {row:?}: {reaction:?}"))
    }
}

fn phases<P: Tabular>(system: &System<'_, P>) -> Phases {
    [0, 1].map(|node| system.state(NodeId(node)).map(Tabular::phase))
}

fn is_forbidden(mark: Mark, forbidden: Forbidden) -> bool {
    mark.name == ALARM || mark.name == READ && mark.value == u64::from(forbidden.read)
}

fn random_settings(dice: &mut Dice, features: &Features) -> Vec<&'static str> {
    let has = |feature| features.contains(&feature);
    let mut all = Vec::new();
    if has(Clocks) {
        let drifts = dice.one_in(if has(Stopwatches) { 2 } else { 6 });
        all.extend(if drifts { &["clocks=bounded", "drift=1"][..] } else { &["clocks=perfect"] });
        if !dice.one_in(6) {
            all.push(dice.pick(&["delay=[0,1]", "delay=[1,1]", "delay=[0,2]", "delay=[1,2]"]));
            all.extend((has(FinalPhase) && dice.one_in(3)).then_some("final_delay=2"));
        }
    }
    all.extend(has(Fifo).then_some("links=fifo"));
    all.extend(has(Connections).then_some("connections=true"));
    all.extend(has(LateJoins).then_some("joins=1"));
    if has(Faults) {
        all.extend(dice.pick(&faults(features)));
    }
    all.extend(has(Deferred).then_some("ignored=deferred"));
    all.extend(has(Losses).then_some("losses=1"));
    all.extend(has(Duplicates).then_some("duplicates=1"));
    all.extend(has(Cancels).then_some("cancels=1"));
    if has(Partitions) {
        let kinds = ["partition_kinds=[split,isolate]", "partition_kinds=[isolate,one-way]"];
        let in_flight = dice.pick(&["in_flight=held", "in_flight=dropped"]);
        all.extend(["partitions=1", dice.pick(&kinds), in_flight]);
    }
    if has(Crashes) {
        all.push("crashes=1");
        all.extend(dice.one_in(4).then_some("torn=1"));
    }
    if has(Pauses) {
        all.push("pauses=1");
        all.extend((has(Clocks) && dice.one_in(2)).then_some("pause=1"));
    }
    all
}

/// The faults from which a case with these features gets one.
fn faults(features: &Features) -> Vec<&'static [&'static str]> {
    let has = |feature| features.contains(&feature);
    if has(AimedFaults) {
        let link = if has(Connections) {
            ["breaks=1", "faulty_links=[n0->n1]"].as_slice()
        } else {
            &["losses=1", "faulty_links=[n0->n1]"]
        };
        return vec![
            link,
            &["crashes=1", "faulty_nodes=[n1]", "crash_stop=[n1]"],
            &["crashes=1", "torn=1", "spared_nodes=[n1]"],
            &["partitions=1", "faulty_links=[n1->n0]"],
        ];
    }
    let mut all: Vec<&[&str]> = vec![&["crashes=1"], &["crashes=1", "torn=1"], &["pauses=1"]];
    all.extend([&["cancels=1"][..], &["partitions=1"], &["partitions=1", "lasting=true"]]);
    if has(Connections) {
        all.extend([&["breaks=1"][..]; 4]);
    } else {
        all.extend([&["losses=1"][..], &["losses=1"], &["duplicates=1"]]);
    }
    if has(Disks) {
        all.extend([&["crashes=1", "power_losses=1"][..]; 5]);
    }
    if has(Files) {
        all.extend([&["fsync_failures=1"][..], &["full_disks=1"], &["corruptions=1"]]);
    }
    all
}
