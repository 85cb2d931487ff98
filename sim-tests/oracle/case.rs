//! A random protocol of two nodes with its world, and its scenario.

use seedbed::prelude::*;
use seedbed::scenario::{Assumption, Clocks, InFlight};

use crate::random::Dice;

const PHASES: u8 = 3;
/// The phase that stands for a node that is down.
pub const DOWN: u8 = PHASES;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trigger {
    Message(u8),
    Timer(u8),
    Call,
    Boot,
}

#[derive(Clone, Copy, Debug)]
pub struct Rule {
    pub next: u8,
    pub sends: Option<u8>,
    /// For each timer, the length with which it is armed. The length 0 disarms it.
    pub timers: [Option<u8>; 2],
    pub saves: bool,
}

impl Rule {
    fn random(dice: &mut Dice, phase: u8, trigger: Trigger, quietness: u8) -> Rule {
        let is_boot = trigger == Trigger::Boot;
        let quietness = if matches!(trigger, Trigger::Message(_)) { 2 } else { quietness };
        Rule {
            next: if dice.one_in(2) || is_boot { phase } else { dice.below(PHASES) },
            sends: dice.one_in(quietness).then(|| dice.below(2)),
            timers: [0, 1].map(|timer| match is_boot || trigger == Trigger::Timer(timer) {
                true => dice.one_in(2).then(|| 2 + dice.below(2)),
                false => dice.one_in(8).then(|| dice.below(4)),
            }),
            saves: !is_boot && dice.one_in(4),
        }
    }

    pub fn has_effect(self, phase: u8) -> bool {
        self.next != phase || self.sends.is_some() || self.timers != [None; 2] || self.saves
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Budgets {
    pub crashes: u32,
    pub losses: u32,
    pub duplicates: u32,
    pub partitions: u32,
    pub pauses: u32,
}

#[derive(Clone, Debug)]
pub struct Case {
    /// By node, phase and trigger, the rules from which the node chooses one.
    pub rules: std::collections::BTreeMap<(usize, u8, Trigger), Vec<Rule>>,
    pub is_timed: bool,
    pub is_fifo: bool,
    /// Whether a partition drops messages, instead of holding them.
    pub drops: bool,
    pub calls: u32,
    pub budgets: Budgets,
    pub has_fair_choices: bool,
    /// Whether the choices for messages are random, and whether those for timers are.
    pub has_random_messages: bool,
    pub has_random_timers: bool,
    /// Whether the nodes count their steps, which nothing reads.
    pub counts: bool,
    /// The observation of the states that a declared bound cuts off.
    pub beyond_bound: Option<Observation>,
}

/// What the properties read: both phases, the disk of node 0, and whether a fault has happened.
pub type Observation = ([u8; 2], u8, bool);

pub fn observed(system: &System<'_, Machine>) -> Observation {
    let phases = [0, 1].map(|node| system.state(NodeId(node)).map_or(DOWN, |it| it.phase));
    (phases, *system.durable(NodeId(0)), system.left != system.instance.params.faults)
}

impl Case {
    pub fn random(dice: &mut Dice, chooses: bool) -> Case {
        use Trigger::*;
        let (mut rules, quietness) = (std::collections::BTreeMap::new(), 2 + dice.below(6));
        for (node, phase) in (0..2).flat_map(|node| (0..PHASES).map(move |phase| (node, phase))) {
            for trigger in [Message(0), Message(1), Timer(0), Timer(1), Call, Boot] {
                let count = if chooses && trigger != Boot && dice.one_in(2) { 2 } else { 1 };
                let own = (0..count).map(|_| Rule::random(dice, phase, trigger, quietness));
                rules.insert((node, phase, trigger), own.collect());
            }
        }
        let (is_timed, mut budgets) = (dice.one_in(2), Budgets::default());
        for _ in 0..dice.below(4) {
            match dice.below(5) {
                0 => budgets.crashes += 1,
                1 => budgets.losses += 1,
                2 => budgets.duplicates += u32::from(!is_timed),
                3 => budgets.partitions += 1,
                _ => budgets.pauses += 1,
            }
        }
        Case {
            rules,
            is_timed,
            is_fifo: dice.one_in(3),
            drops: dice.one_in(2) && budgets.partitions > 0,
            calls: dice.below(3).into(),
            budgets,
            has_fair_choices: chooses && dice.one_in(2),
            has_random_messages: false,
            has_random_timers: false,
            counts: false,
            beyond_bound: None,
        }
    }

    /// This case without the faults that some assumptions exclude.
    pub fn assuming(&self, assumptions: &[Assumption]) -> Case {
        let mut case = self.clone();
        for assumption in assumptions {
            match assumption {
                Assumption::NoCrash => case.budgets.crashes = 0,
                Assumption::NoLoss if case.drops => {
                    (case.budgets.losses, case.budgets.partitions) = (0, 0)
                }
                Assumption::NoLoss | Assumption::NoRandomLoss => case.budgets.losses = 0,
                Assumption::NoDuplication => case.budgets.duplicates = 0,
                Assumption::NoPartition => case.budgets.partitions = 0,
                Assumption::NoPause => case.budgets.pauses = 0,
                Assumption::NoReordering => case.is_fifo = true,
                other => unreachable!("no case has {other}"),
            }
        }
        case
    }

    /// The scenario without properties. Its two worlds are the same.
    pub fn scenario(&self) -> Scenario<Machine> {
        let (Budgets { crashes, losses, duplicates, partitions, pauses }, is_fair) =
            (self.budgets, self.has_fair_choices);
        let mut scenario = Scenario::<Machine>::with_config(self.clone())
            .small(|world| world.nodes(2).crashes(crashes).losses(losses).duplicates(duplicates))
            .small(|world| world.partitions(partitions).pauses(pauses))
            .in_flight(if self.drops { InFlight::Dropped } else { InFlight::Held })
            .fair_choices(move |_| is_fair)
            .large(|world| world);
        if self.calls > 0 {
            scenario = scenario.clients(1).calls(self.calls).workload(|_| (NodeId(0), ()));
        }
        if self.has_random_messages {
            scenario = scenario.random_choices(|input| matches!(input, Recv(..)));
        }
        if self.has_random_timers {
            scenario = scenario.random_choices(|input| matches!(input, Fired(_)));
        }
        if let Some(beyond) = self.beyond_bound {
            scenario = scenario.bound("the bound", move |system| observed(system) != beyond);
        }
        if self.is_timed {
            scenario = scenario.clocks(Clocks::Perfect).delay(1..=2);
        }
        if self.is_fifo { scenario.fifo() } else { scenario }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Machine {
    phase: u8,
    steps: u32,
}

impl Machine {
    fn react(&mut self, trigger: Trigger, ctx: &mut Context<Self>) {
        let rules = &ctx.config.rules[&(ctx.me.index(), self.phase, trigger)];
        let rule = rules[if rules.len() > 1 { ctx.choose(2) as usize } else { 0 }];
        self.steps += u32::from(ctx.config.counts && rule.has_effect(self.phase));
        self.phase = rule.next;
        if rule.saves {
            ctx.save(rule.next);
            ctx.sync();
        }
        rule.sends.into_iter().for_each(|message| ctx.send(NodeId(1 - ctx.me.0), message));
        for (timer, length) in (0..).zip(rule.timers) {
            match length {
                Some(0) => ctx.disarm(timer),
                Some(length) => ctx.arm(timer, u32::from(length)),
                None => {}
            }
        }
    }
}

impl Protocol for Machine {
    types!(Config = Case, Msg = u8, Timer = u8, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut node = Machine { phase: *ctx.disk(), steps: 0 };
        node.react(Trigger::Boot, ctx);
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(_, message) => self.react(Trigger::Message(message), ctx),
            Fired(timer) => self.react(Trigger::Timer(timer), ctx),
            Call(call, ()) => {
                ctx.reply(call, ());
                self.react(Trigger::Call, ctx);
            }
            Cancel(_) => {}
        }
    }
}
